//! The site settings that affect how events are applied.

use ringtail_proto::{Text, UnixMillis, stored};

use crate::{
    Dimension, Zone,
    goal::{Goal, GoalRules},
};

/// All settings of a site that are used when applying events.
#[derive(Clone, Debug, PartialEq)]
pub struct AppliedSettings {
    /// Commands with a lower revision are ignored.
    pub revision: u64,
    /// The site's time zone. It is fixed once the site has events.
    pub zone: Zone,
    /// A gap longer than this ends a visit.
    pub visit_timeout_ms: i64,
    /// Goals, evaluated when an event is applied.
    pub goals: Vec<Goal>,
    /// The property keys that have cells. A key's index is its slot in [`Dimension::Property`], and an empty key is a
    /// free slot.
    pub property_keys: Vec<Text>,
    /// Key of the site's unique-visitor hashes.
    pub sketch_key: u64,
    /// Whether a sale or goal that opens a visit without a source keeps the source of the visitor's previous visit.
    pub keeps_source: bool,
}

impl Default for AppliedSettings {
    fn default() -> Self {
        Self {
            revision: 0,
            zone: Zone::utc(),
            visit_timeout_ms: 30 * 60_000,
            goals: Vec::new(),
            property_keys: Vec::new(),
            sketch_key: 0,
            keeps_source: false,
        }
    }
}

impl AppliedSettings {
    /// The maximum number of goals that are evaluated.
    pub const GOALS_MAX: usize = 1_000;
    /// The maximum number of property keys that get a slot automatically when events carry them. These slots follow
    /// those of declared keys, which can still hold cells of a key that is no longer declared.
    pub const PROPERTY_KEYS_DISCOVERED_MAX: usize = 16;
    /// The maximum number of declared keys that get a slot. A key keeps its slot.
    pub const PROPERTY_KEYS_DECLARED_MAX: usize =
        Dimension::PROPERTY_SLOTS as usize - Self::PROPERTY_KEYS_DISCOVERED_MAX;
    /// Limits of the visit timeout, in minutes.
    pub const VISIT_TIMEOUT_MINUTES: std::ops::RangeInclusive<u32> = 1..=240;

    /// Converts a settings command, clamping values to their limits.
    #[must_use]
    pub fn from_command(command: &stored::SiteSettings) -> Self {
        let minutes = match command.visit_timeout_minutes {
            0 => 30,
            minutes => minutes.clamp(
                *Self::VISIT_TIMEOUT_MINUTES.start(),
                *Self::VISIT_TIMEOUT_MINUTES.end(),
            ),
        };
        let zone_name = String::from_utf8_lossy(&command.timezone).into_owned();
        Self {
            revision: command.revision,
            zone: Zone::from_settings(&zone_name, &command.transitions),
            visit_timeout_ms: i64::from(minutes) * 60_000,
            goals: command
                .goals
                .iter()
                .take(Self::GOALS_MAX)
                .filter_map(Goal::from_command)
                .collect(),
            property_keys: command
                .property_keys
                .iter()
                .take(usize::from(Dimension::PROPERTY_SLOTS))
                .map(|key| Text::from_bytes(key.clone()))
                .collect(),
            sketch_key: command.sketch_key,
            keeps_source: command.keeps_source,
        }
    }

    /// Preserves existing slot assignments. A declared key for which no slot is left has no cells.
    pub(crate) fn keep_property_slots(&mut self, known: &[Text]) {
        let declared = std::mem::replace(&mut self.property_keys, known.to_vec());
        for key in declared {
            if self.property_slot(key.as_bytes()).is_some() {
                continue;
            }
            if let Some(free) = self.property_keys.iter_mut().find(|key| key.is_empty()) {
                *free = key;
            } else if self.property_keys.len() < usize::from(Dimension::PROPERTY_SLOTS) {
                self.property_keys.push(key);
            }
        }
    }

    /// Returns whether a key has no slot yet and would get one if an event carried it.
    pub(crate) fn can_add_property_key(&self, key: &[u8]) -> bool {
        !key.is_empty()
            && self.property_keys.len() < usize::from(Dimension::PROPERTY_SLOTS)
            && self.property_slot(key).is_none()
    }

    /// Assigns a slot to a key found in an event.
    pub(crate) fn add_property_key(&mut self, key: Text) {
        let declared = self
            .property_keys
            .len()
            .max(Self::PROPERTY_KEYS_DECLARED_MAX);
        self.property_keys.resize(declared, Text::default());
        self.property_keys.push(key);
    }

    /// Returns the slot of a property key.
    #[must_use]
    pub fn property_slot(&self, key: &[u8]) -> Option<u8> {
        self.property_keys
            .iter()
            .position(|known| !key.is_empty() && known.as_bytes() == key)
            .map(|slot| slot as u8)
    }

    /// Returns the goals that an event meets.
    pub(crate) fn goals_met<'a>(
        &'a self,
        name: &'a str,
        page: &'a str,
        time: UnixMillis,
        rules: GoalRules,
    ) -> impl Iterator<Item = &'a Goal> {
        self.goals
            .iter()
            .filter(move |goal| goal.is_met(name, page, time, rules))
    }
}

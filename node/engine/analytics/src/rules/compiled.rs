//! Compiled rule sets.

use bytes::Bytes;
use ringtail_proto::{
    EventFlags, UnixMillis,
    stored::{self, EventBatch, SiteEvents, SiteSettings, ZoneTransition},
};

use super::{
    GoalRule, RewrittenEvents, RuleSet, RuleSetError, SettingsRules, ZoneRule,
    bots::BotMatcher,
    channels::ChannelTable,
    error::{check_list_len, check_text_len},
    pages::PageRewriter,
    pattern::RegexBudget,
    rewriter::Rewriter,
    subjects::ExcludedSubjects,
};
use crate::{AppliedSettings, GoalTrigger};

/// A compiled rule set. Applying it is a pure function of the rules, the entry's leader timestamp and the events.
/// Compiling takes milliseconds and up to a few megabytes, so all sites and replicas on a node that have the same rules
/// should share one instance.
#[derive(Clone, Debug)]
pub struct CompiledRules {
    pub(super) from_ms: i64,
    pub(super) bots: Option<BotMatcher>,
    pub(super) channels: Option<ChannelTable>,
    pub(super) pages: Option<PageRewriter>,
    pub(super) subjects: ExcludedSubjects,
    rewrite_settings: SettingsRules,
    flags: u32,
}

impl Default for CompiledRules {
    fn default() -> Self {
        Self {
            from_ms: i64::MIN,
            bots: None,
            channels: None,
            pages: None,
            subjects: ExcludedSubjects::default(),
            rewrite_settings: SettingsRules::default(),
            flags: 0,
        }
    }
}

impl CompiledRules {
    /// Compiles a rule set that was accepted by [`RuleSet::check`] or [`RuleSet::encode`], possibly in an older binary.
    ///
    /// # Errors
    ///
    /// Fails if a rule exceeds a limit or does not compile.
    pub fn new(rules: &RuleSet) -> Result<Self, RuleSetError> {
        Self::compile(rules, RegexBudget::Lenient)
    }

    /// Decodes and compiles a rule set. Returns `None` for empty input.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a rule set of a supported version, or if a rule does not compile.
    pub fn decode(bytes: &[u8]) -> Result<Option<Self>, RuleSetError> {
        if bytes.is_empty() {
            Ok(None)
        } else {
            Self::new(&RuleSet::decode(bytes)?).map(Some)
        }
    }

    pub(super) fn compile(rules: &RuleSet, budget: RegexBudget) -> Result<Self, RuleSetError> {
        check_settings(&rules.settings)?;
        let bots = rules.bots.as_ref();
        let channels = (!rules.channels.is_empty()).then_some(&rules.channels);
        let pages = (!rules.pages.is_empty()).then_some(&rules.pages);
        Ok(Self {
            from_ms: rules.from.map_or(i64::MIN, |from| from.0),
            bots: bots
                .map(|bots| BotMatcher::compile(bots, budget))
                .transpose()?,
            channels: channels
                .map(|rows| ChannelTable::compile(rows, budget))
                .transpose()?,
            pages: pages
                .map(|rows| PageRewriter::compile(rows, budget))
                .transpose()?,
            subjects: ExcludedSubjects::compile(&rules.exclusions)?,
            rewrite_settings: rules.settings.clone(),
            flags: if rules.uses_keyed_orders {
                EventFlags::EVENT_LISTS | EventFlags::ORDER_RECORDS | EventFlags::KEYED_ORDERS
            } else if rules.uses_order_records {
                EventFlags::EVENT_LISTS | EventFlags::ORDER_RECORDS
            } else if rules.uses_event_lists {
                EventFlags::EVENT_LISTS
            } else {
                0
            } | (u32::from(rules.keeps_many_values) * EventFlags::MANY_VALUES),
        })
    }

    /// Returns the [`EventFlags`] that are set on all events.
    pub(super) const fn flags(&self) -> u32 {
        self.flags
    }

    /// Applies the rules to a site's events of one entry.
    #[must_use]
    pub fn rewrite_events<'a>(
        &self,
        leader_time: UnixMillis,
        batch: &'a EventBatch,
        events: &'a SiteEvents,
    ) -> RewrittenEvents<'a> {
        if self.subjects.excludes_slice(events) {
            return RewrittenEvents::filter(batch, events, |_, _| false);
        }
        if self.changes_events() {
            Rewriter::new(self, batch, events.events.len()).run(leader_time, events)
        } else {
            RewrittenEvents::unchanged(batch, events)
        }
    }

    /// Returns the position and the channel of the rule that applies to an event at `time`, if any.
    #[must_use]
    pub fn channel_rule(
        &self,
        acquisition: &stored::Acquisition,
        time: UnixMillis,
    ) -> Option<(usize, &Bytes)> {
        let channels = self.channels.as_ref().filter(|_| time.0 >= self.from_ms)?;
        channels.matching_row(acquisition)
    }

    /// Applies the rules to a settings command.
    #[must_use]
    pub fn rewrite_settings(&self, command: &SiteSettings) -> SiteSettings {
        let mut settings = command.clone();
        let is_overridden = command.revision <= self.rewrite_settings.revision_max;
        if let Some(zone) = &self.rewrite_settings.zone
            && (is_overridden
                || self.rewrite_settings.is_zone_fixed && command.timezone != zone.name)
        {
            settings.timezone = Bytes::copy_from_slice(zone.name.as_bytes());
            settings.transitions = zone.transitions.iter().map(stored_transition).collect();
        }
        if !is_overridden {
            return settings;
        }
        if let Some(minutes) = self.rewrite_settings.visit_timeout_minutes {
            settings.visit_timeout_minutes = minutes;
        }
        if let Some(goals) = &self.rewrite_settings.goals {
            settings.goals = goals.iter().map(stored_goal).collect();
        }
        if let Some(keeps_source) = self.rewrite_settings.keeps_source {
            settings.keeps_source = keeps_source;
        }
        settings
    }

    /// Returns the settings that apply before the first settings command.
    #[must_use]
    pub fn initial_settings(&self) -> AppliedSettings {
        let initial = SiteSettings {
            timezone: Bytes::from_static(b"UTC"),
            ..SiteSettings::default()
        };
        AppliedSettings::from_command(&self.rewrite_settings(&initial))
    }

    /// Returns whether an import was undone.
    #[must_use]
    pub fn excludes_imports(&self) -> bool {
        !self.subjects.imports.is_empty()
    }

    /// Returns whether the rules can change any event.
    #[must_use]
    pub fn changes_events(&self) -> bool {
        let is_any = [
            self.bots.is_some(),
            self.channels.is_some(),
            self.pages.is_some(),
            !self.subjects.is_empty(),
            self.excludes_imports(),
        ];
        is_any.contains(&true)
    }
}

fn stored_goal(goal: &GoalRule) -> stored::Goal {
    let bytes = |text: &String| Bytes::copy_from_slice(text.as_bytes());
    stored::Goal {
        id: goal.id,
        name: bytes(&goal.name),
        // The goal applies to all events, however old.
        since_ms: i64::MIN,
        condition: Some(match &goal.condition {
            GoalTrigger::EventName(name) => stored::goal::Condition::EventName(bytes(name)),
            GoalTrigger::PagePattern(pattern) => {
                stored::goal::Condition::PagePattern(bytes(pattern))
            }
        }),
    }
}

fn stored_transition((from_ms, offset_seconds): &(i64, i32)) -> ZoneTransition {
    ZoneTransition {
        from_ms: *from_ms,
        offset_seconds: *offset_seconds,
    }
}

fn check_settings(rules: &SettingsRules) -> Result<(), RuleSetError> {
    let limits = AppliedSettings::VISIT_TIMEOUT_MINUTES;
    if let Some(minutes) = rules.visit_timeout_minutes
        && !limits.contains(&minutes)
    {
        return Err(RuleSetError::OutOfRange {
            path: "settings.visit_timeout_minutes".to_owned(),
            found: minutes.to_string(),
            allowed: format!("{} to {}", limits.start(), limits.end()),
        });
    }
    let goals = rules.goals.as_deref().unwrap_or_default();
    check_list_len("settings.goals", goals.len(), RuleSet::GOALS_MAX)?;
    for (position, goal) in goals.iter().enumerate() {
        check_goal(&format!("settings.goals[{position}]"), goal)?;
        let is_repeated = goals.iter().take(position).any(|known| known.id == goal.id);
        if is_repeated {
            return Err(RuleSetError::OutOfRange {
                path: format!("settings.goals[{position}].id"),
                found: goal.id.to_string(),
                allowed: "an id that no earlier goal uses".to_owned(),
            });
        }
    }
    rules.zone.as_ref().map_or(Ok(()), check_zone)
}

fn check_goal(path: &str, goal: &GoalRule) -> Result<(), RuleSetError> {
    check_text_len(
        &format!("{path}.name"),
        &goal.name,
        RuleSet::GOAL_TEXT_BYTES_MAX,
    )?;
    match &goal.condition {
        GoalTrigger::EventName(name) => {
            check_text_len(&format!("{path}.event"), name, RuleSet::GOAL_TEXT_BYTES_MAX)
        }
        GoalTrigger::PagePattern(pattern) => {
            let path = format!("{path}.page");
            check_text_len(&path, pattern, RuleSet::GOAL_TEXT_BYTES_MAX)?;
            if pattern.starts_with(['/', '*']) {
                Ok(())
            } else {
                Err(RuleSetError::Pattern {
                    path,
                    message: format!("{pattern:?} does not begin with / or *"),
                })
            }
        }
    }
}

fn check_zone(zone: &ZoneRule) -> Result<(), RuleSetError> {
    const OFFSET_SECONDS_MAX: i32 = 64_800;
    const NAME_BYTES_MAX: usize = 100;
    check_text_len("settings.zone.name", &zone.name, NAME_BYTES_MAX)?;
    let path = "settings.zone.transitions";
    check_list_len(path, zone.transitions.len(), RuleSet::TRANSITIONS_MAX)?;
    if zone.transitions.is_empty() {
        return Err(RuleSetError::Empty {
            path: path.to_owned(),
        });
    }
    let out_of_range = |found: String, allowed: &str| RuleSetError::OutOfRange {
        path: path.to_owned(),
        found,
        allowed: allowed.to_owned(),
    };
    if !zone.transitions.is_sorted_by(|a, b| a.0 < b.0) {
        return Err(out_of_range(
            "out of order".to_owned(),
            "strictly ascending times",
        ));
    }
    let is_out_of_range =
        |(_, offset): &&(i64, i32)| offset.unsigned_abs() > OFFSET_SECONDS_MAX as u32;
    match zone.transitions.iter().find(is_out_of_range) {
        Some((_, offset)) => Err(out_of_range(
            format!("{offset} s"),
            "at most 18 hours from UTC",
        )),
        None => Ok(()),
    }
}

impl RuleSet {
    /// Validates every rule.
    ///
    /// # Errors
    ///
    /// Returns the error of the first rule that exceeds a limit or does not compile.
    pub fn check(&self) -> Result<(), RuleSetError> {
        CompiledRules::compile(self, RegexBudget::Strict).map(|_| ())
    }
}

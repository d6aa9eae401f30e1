//! Matching of events against excluded subjects.

use std::ops::RangeInclusive;

use hashbrown::{HashMap, HashSet};
use ringtail_proto::{
    UnixMillis, VisitorId,
    stored::{EventBatch, SiteEvents, StoredEvent},
    subject_hash,
};

use super::{
    Exclusion, ExclusionSubject, RuleSet, RuleSetError, error::check_list_len,
    position_cache::PositionCache,
};

/// The excluded subjects by hash, each with the latest event time that is excluded.
#[derive(Clone, Debug, Default)]
pub(super) struct ExcludedSubjects {
    visitors: HashMap<u64, i64>,
    users: HashMap<[u8; 16], i64>,
    /// Visitors that are excluded only for events without a user id.
    anonymous: HashMap<u64, i64>,
    /// Like `anonymous`, for visitors that are excluded only in some periods.
    shared_devices: HashMap<u64, Vec<RangeInclusive<i64>>>,
    pub(super) imports: HashSet<u64>,
}

/// A compiled set of exclusions for code that reads events from rows rather than from batches.
#[derive(Clone, Debug)]
pub struct ExclusionFilter(ExcludedSubjects);

impl ExclusionFilter {
    /// Compiles a list of exclusions.
    ///
    /// # Errors
    ///
    /// Fails if there are too many.
    pub fn new(rules: &[Exclusion]) -> Result<Self, RuleSetError> {
        ExcludedSubjects::compile(rules).map(Self)
    }

    /// Returns whether the import with this source is excluded.
    #[must_use]
    pub fn contains_import(&self, source: &str) -> bool {
        let imports = &self.0.imports;
        !imports.is_empty() && imports.contains(&subject_hash::import(source.as_bytes()))
    }

    /// Returns whether an event with these identifiers and this time is excluded. `previous` is the visitor id of the
    /// previous day.
    #[must_use]
    pub fn contains(
        &self,
        visitor: VisitorId,
        previous: Option<VisitorId>,
        user_id: Option<&str>,
        time: UnixMillis,
    ) -> bool {
        let subjects = &self.0;
        let previous = previous.map_or(0, |previous| previous.0);
        let by_visitor = visitor_excluded_until(&subjects.visitors, visitor.0, previous);
        let by_user = match user_id {
            None => visitor_excluded_until(&subjects.anonymous, visitor.0, previous),
            Some(_) if subjects.users.is_empty() => None,
            Some(user) => subjects
                .users
                .get(&subject_hash::user(user.as_bytes()))
                .copied(),
        };
        by_visitor.max(by_user).is_some_and(|until| time.0 <= until)
            || user_id.is_none() && subjects.excludes_device([visitor.0, previous], time.0)
    }
}

/// Caches the exclusion end time for each user id of a batch.
pub(super) type UserExclusionCache = PositionCache<Option<i64>>;

impl ExcludedSubjects {
    pub(super) fn compile(rules: &[Exclusion]) -> Result<Self, RuleSetError> {
        check_list_len("without", rules.len(), RuleSet::EXCLUSIONS_MAX)?;
        let mut subjects = Self::default();
        rules.iter().for_each(|rule| subjects.add(rule));
        Ok(subjects)
    }

    pub(super) fn add(&mut self, rule: &Exclusion) {
        let until = rule.until.map_or(i64::MAX, |until| until.0);
        match &rule.subject {
            ExclusionSubject::Visitor(visitor) => extend(&mut self.visitors, *visitor, until),
            ExclusionSubject::SharedDevice { visitor, from } => self
                .shared_devices
                .entry(*visitor)
                .or_default()
                .push(from.0..=until),
            ExclusionSubject::Import(source) => _ = self.imports.insert(*source),
            ExclusionSubject::User { id, visitors } => {
                extend(&mut self.users, *id, until);
                for visitor in visitors {
                    extend(&mut self.anonymous, *visitor, until);
                }
            }
        }
    }

    /// Returns true if the slice belongs to an undone import.
    pub(super) fn excludes_slice(&self, events: &SiteEvents) -> bool {
        let mark = events.import.as_ref();
        mark.is_some_and(|mark| self.imports.contains(&subject_hash::import(&mark.source)))
    }

    /// Returns true if no person is excluded.
    pub(super) fn is_empty(&self) -> bool {
        self.visitors.is_empty() && self.users.is_empty() && self.shared_devices.is_empty()
    }

    /// Returns whether an event at `time_ms` is excluded.
    pub(super) fn excludes(
        &self,
        event: &StoredEvent,
        time_ms: i64,
        batch: &EventBatch,
        users: &mut UserExclusionCache,
    ) -> bool {
        let until = self.excluded_until(event, batch, users);
        until.is_some_and(|until| time_ms <= until)
            || event.user_id_plus_one == 0
                && self.excludes_device([event.visitor, event.visitor_previous], time_ms)
    }

    fn excludes_device(&self, visitors: [u64; 2], time_ms: i64) -> bool {
        let periods = visitors
            .into_iter()
            .filter_map(|id| self.shared_devices.get(&subject_hash::visitor(id)));
        !self.shared_devices.is_empty() && periods.flatten().any(|period| period.contains(&time_ms))
    }

    fn excluded_until(
        &self,
        event: &StoredEvent,
        batch: &EventBatch,
        users: &mut UserExclusionCache,
    ) -> Option<i64> {
        let (visitor, previous) = (event.visitor, event.visitor_previous);
        let by_visitor = visitor_excluded_until(&self.visitors, visitor, previous);
        let by_user = match event.user_id_plus_one.checked_sub(1) {
            None => visitor_excluded_until(&self.anonymous, visitor, previous),
            Some(_) if self.users.is_empty() => None,
            Some(position) => users.get_or_insert_with(position, || {
                let user_id = batch.texts.get(position as usize)?;
                self.users.get(&subject_hash::user(user_id)).copied()
            }),
        };
        by_visitor.max(by_user)
    }
}

fn extend<K: std::hash::Hash + Eq>(exclusions: &mut HashMap<K, i64>, key: K, until: i64) {
    let current = exclusions.entry(key).or_insert(until);
    *current = until.max(*current);
}

/// Returns the exclusion end time of a visitor. `previous` is 0 if there is no previous id.
fn visitor_excluded_until(
    exclusions: &HashMap<u64, i64>,
    visitor: u64,
    previous: u64,
) -> Option<i64> {
    if exclusions.is_empty() {
        return None;
    }
    let previous = (previous != 0).then_some(previous);
    std::iter::once(visitor)
        .chain(previous)
        .filter_map(|visitor| exclusions.get(&subject_hash::visitor(visitor)).copied())
        .max()
}

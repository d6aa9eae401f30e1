//! The conditions under which an import can be undone in place.
//!
//! An erasure removes all events of a person. An import's events can share their ids, orders, users and property keys with events
//! that remain, and only a replay of the whole history shows how those count without it.

use std::collections::BTreeSet;

use ringtail_proto::{
    EventFlags, Generation, LogIndex, UnixMillis, Verdict,
    stored::{EventBatch, SiteEvents},
    subject_hash,
};

use super::{PlanError, excerpt::order_keys};
use crate::{
    AppliedSettings, Dimension, Exclusion, ExclusionSubject, RuleSet,
    id_hash::IdSet,
    state::{BatchTables, effective_time, event_fields::EventFields},
};

/// The maximum number of events and of users. Beyond these, looking up each one can cost more than a replay.
const EVENTS_MAX: usize = 20_000;
const USERS_MAX: usize = 1_000;
/// The number of property keys that are remembered. Visitors can send any number of them.
const PROPERTY_KEYS_MAX: usize = 1_000;

/// The facts about the imports that an erasure undoes. An erasure of people has none.
#[derive(Default)]
pub(super) struct UndoneImports {
    sources: BTreeSet<u64>,
    /// The imports that were undone before. Their events stay in the history until they are purged.
    earlier_sources: BTreeSet<u64>,
    /// Whether the generation can count events that the archive records as duplicates.
    may_count_duplicates: bool,
    events: usize,
    pub(super) users: BTreeSet<[u8; 16]>,
    has_shared_user: bool,
    ids: IdSet<u64>,
    orders: IdSet<u64>,
    /// The first entry with one of the orders.
    pub(super) first_order_at: Option<LogIndex>,
    undone_property_keys: BTreeSet<Vec<u8>>,
    kept_property_keys: BTreeSet<Vec<u8>>,
}

impl UndoneImports {
    pub(super) fn new(
        generation: Generation,
        exclusions: &[Exclusion],
        old_rules: &RuleSet,
    ) -> Self {
        let sources = exclusions.iter().filter_map(|it| match it.subject {
            ExclusionSubject::Import(source) => Some(source),
            _ => None,
        });
        Self {
            sources: sources.collect(),
            earlier_sources: old_rules.excluded_imports().collect(),
            may_count_duplicates: generation.0 > 0,
            ..Self::default()
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sources.is_empty()
    }

    fn contains(&self, source: Option<&[u8]>) -> bool {
        !self.is_empty()
            && source.is_some_and(|it| self.sources.contains(&subject_hash::import(it)))
    }

    /// Records an event if it is undone, and returns whether it is.
    pub(super) fn inspect(&mut self, source: Option<&str>, user_id: Option<&str>) -> bool {
        let is_undone = self.contains(source.map(str::as_bytes));
        if is_undone && self.is_small() {
            self.events += 1;
            self.users
                .extend(user_id.map(|it| subject_hash::user(it.as_bytes())));
        }
        is_undone
    }

    /// Records whether an event that remains has the user of an undone one.
    pub(super) fn inspect_user(&mut self, source: Option<&str>, user_id: &str) {
        self.has_shared_user |= self.users.contains(&subject_hash::user(user_id.as_bytes()))
            && !self.contains(source.map(str::as_bytes));
    }

    pub(super) fn is_small(&self) -> bool {
        self.events <= EVENTS_MAX && self.users.len() <= USERS_MAX
    }

    pub(super) fn check_search(&self) -> Result<(), PlanError> {
        require(self.is_small(), "the import is large")?;
        require(
            !self.has_shared_user,
            "a user of the import has other events",
        )
    }

    /// Reads a slice of the history. Fails if one of its events repeats or changes an undone one.
    pub(super) fn read(
        &mut self,
        (index, leader_time): (LogIndex, UnixMillis),
        (batch, slice): (&EventBatch, &SiteEvents),
        codes: &[u8],
        rule_flags: u32,
    ) -> Result<(), PlanError> {
        if self.is_empty() {
            return Ok(());
        }
        let source = slice.import.as_ref().map(|mark| &*mark.source);
        let is_undone = self.contains(source);
        let was_undone =
            source.is_some_and(|it| self.earlier_sources.contains(&subject_hash::import(it)));
        let tables = BatchTables::from_batch(batch);
        for (position, event) in slice.events.iter().enumerate() {
            let (id, flags) = (
                event.id().hash(),
                EventFlags(event.flags).with_rules(rule_flags),
            );
            let Some(fields) =
                EventFields::validate(event, id, flags, tables, effective_time(event, leader_time))
            else {
                continue;
            };
            let (orders, property_keys) = (
                order_keys(&fields),
                fields.properties.iter().map(|(key, _)| *key),
            );
            if !is_undone {
                require(
                    !self.ids.contains(&id),
                    "a later event repeats an event of the import",
                )?;
                require(
                    !orders.iter().any(|it| self.orders.contains(it)),
                    "a later event names an order of the import",
                )?;
                let is_counted = codes.get(position).is_none_or(|code| {
                    [Verdict::Accepted.code(), Verdict::Late.code()].contains(code)
                });
                if is_counted && event.dropped == 0 && !was_undone {
                    add_keys(&mut self.kept_property_keys, property_keys);
                }
            } else if codes.get(position) == Some(&Verdict::Duplicate.code()) {
                // The ledger records the repetition of an order too.
                require(orders.is_empty(), "the import repeats an order")?;
                require(
                    !self.may_count_duplicates,
                    "the original of a duplicate may have been removed",
                )?;
            } else {
                self.ids.insert(id);
                self.first_order_at = self
                    .first_order_at
                    .or((!orders.is_empty()).then_some(index));
                self.orders.extend(orders);
                add_keys(&mut self.undone_property_keys, property_keys);
            }
        }
        Ok(())
    }

    /// Fails if a property key could keep one of the site's slots although no event has it, or could have displaced another key.
    pub(super) fn check_property_keys(&self, settings: &AppliedSettings) -> Result<(), PlanError> {
        let (undone, kept) = (&self.undone_property_keys, &self.kept_property_keys);
        let has_free_slot = settings.property_keys.len() < usize::from(Dimension::PROPERTY_SLOTS);
        require(
            has_free_slot || undone.is_empty(),
            "all property slots are in use",
        )?;
        require(
            undone.len() < PROPERTY_KEYS_MAX && undone.is_subset(kept),
            "a property key may occur only in the import",
        )
    }
}

fn add_keys<'a>(known: &mut BTreeSet<Vec<u8>>, keys: impl Iterator<Item = &'a [u8]>) {
    for key in keys {
        if known.len() < PROPERTY_KEYS_MAX && !known.contains(key) {
            known.insert(key.to_vec());
        }
    }
}

pub(super) fn require(condition: bool, reason: &'static str) -> Result<(), PlanError> {
    condition
        .then_some(())
        .ok_or(PlanError::Unsupported(reason))
}

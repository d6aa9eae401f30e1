//! The part of a site's history around its erased events, counted with and without them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{
    EventFlags, EventRole, HourStart, LogIndex, RowReader, SiteGeneration, SiteRow, UnixMillis,
    Verdict,
    stored::{
        EventBatch, Expiry, SiteCommand, SiteErasure, SiteEvents, StoredEvent,
        site_command::Change, site_erasure::Stage,
    },
};

use super::{
    PlanError,
    apply::without_drops,
    step::{MinuteChange, RunOutline},
};
use crate::{
    AppliedSettings, CompiledRules, GenerationState, RewrittenEvents, SiteState, Values,
    block::absent_id,
    dedup::ErasedIds,
    id_hash::IdSet,
    ledger::{LedgerErasure, LedgerKeys, key_of, spellings},
    rows::minute::minute_number,
    state::{
        BatchTables, duplicates::markers_of, effective_time, event_fields::EventFields,
        hot_runs::HotRuns,
    },
    visit::{event_run::EventRun, hit_sum::HitKind},
    zone::MINUTE_MS,
};

/// The rows of a state that is never checkpointed.
static NO_ROWS: BTreeMap<SiteRow, Bytes> = BTreeMap::new();
/// The maximum number of events in an excerpt. It keeps their ids in memory.
const EVENTS_MAX: u64 = 4_000_000;
/// The number of events after which the runs of other visitors are evicted.
const EVICTION_EVENTS: u64 = 100_000;

/// Two states that count the events of the affected runs and all events in the minutes with an erased event.
pub(super) struct Excerpt {
    /// The state with the erased events.
    old: GenerationState,
    /// The state without them.
    new: GenerationState,
    /// The settings of the stored data.
    settings: Arc<AppliedSettings>,
    /// The visitor ids of the affected runs.
    visitors: IdSet<u64>,
    /// The start of each minute with an erased event.
    minutes: BTreeSet<i64>,
    /// The number of selected events.
    pub(super) events: u64,
    /// The visitor and time of each erased event that is counted in a visit.
    erased: Vec<(u64, i64)>,
    pub(super) erased_ids: ErasedIds,
    ledger_keys: LedgerKeys,
}

impl Excerpt {
    pub(super) fn new(
        site: SiteGeneration,
        base: &SiteState,
        rules: [Arc<CompiledRules>; 2],
        affected: &HotRuns,
        minutes: BTreeSet<i64>,
    ) -> Self {
        let [old, new] = rules.map(|rules| GenerationState::new(site, Some(rules)));
        let mut excerpt = Self {
            old,
            new,
            settings: Arc::clone(&base.settings),
            visitors: affected.iter().flat_map(|run| run.ids.clone()).collect(),
            minutes,
            events: 0,
            erased: Vec::new(),
            erased_ids: ErasedIds::default(),
            ledger_keys: LedgerKeys::default(),
        };
        excerpt.use_stored_settings();
        excerpt
    }

    /// Returns the state without the erased events.
    pub(super) const fn without_erased(&self) -> &SiteState {
        self.new.state()
    }

    /// Adopts the settings that depend on events outside the excerpt.
    fn use_stored_settings(&mut self) {
        for generation in [&mut self.old, &mut self.new] {
            let settings = Arc::make_mut(&mut generation.state_mut().settings);
            settings
                .property_keys
                .clone_from(&self.settings.property_keys);
            settings.zone = self.settings.zone.clone();
            settings.sketch_key = self.settings.sketch_key;
        }
    }

    pub(super) fn apply(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<(), PlanError> {
        // A reset would move the replayed runs out of memory.
        if self.old.state().leader_time.is_far_ahead_of(leader_time) {
            return Err(PlanError::Unsupported("the site's time was set back"));
        }
        match item {
            HistoryItem::Command(command) => {
                let command = without_stored_data(command);
                for generation in [&mut self.old, &mut self.new] {
                    generation.apply_command(index, leader_time, &command, &NO_ROWS)?;
                }
                self.use_stored_settings();
                Ok(())
            }
            HistoryItem::Events {
                batch,
                events,
                codes,
            } => {
                let selected = RewrittenEvents::filter(batch, events, |position, event| {
                    // The excerpt has neither the originals of duplicates nor the stored exclusions.
                    let skipped = [
                        Verdict::Duplicate,
                        Verdict::Dropped(ringtail_proto::DropReason::Erased),
                    ]
                    .map(Verdict::code);
                    codes
                        .get(position)
                        .is_none_or(|code| !skipped.contains(code))
                        && !EventFlags(event.flags).is_summary()
                        && self.contains(event, leader_time)
                });
                self.apply_events(index, leader_time, batch, selected.events())
            }
        }
    }

    fn is_affected(&self, event: &StoredEvent) -> bool {
        self.visitors.contains(&event.visitor) || self.visitors.contains(&absent_id(event.visitor))
    }

    fn contains(&self, event: &StoredEvent, leader_time: UnixMillis) -> bool {
        let minute = minute_of(effective_time(event, leader_time));
        self.is_affected(event) || self.minutes.contains(&minute)
    }

    fn apply_events(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
    ) -> Result<(), PlanError> {
        let [old, new] = [&mut self.old, &mut self.new]
            .map(|state| state.apply_events(index, leader_time, batch, events, &NO_ROWS));
        let is_counted = |verdict| matches!(verdict, Verdict::Accepted | Verdict::Late);
        for ((old, new), event) in old?.into_iter().zip(new?).zip(&events.events) {
            match (is_counted(old), is_counted(new)) {
                (true, false) => {
                    if let Some(fields) = self.record_ledger_keys(event, batch, leader_time) {
                        self.record_erased(event, &fields, leader_time, events.import.is_some());
                    }
                }
                (true, true) if self.is_affected(event) => {
                    self.record_ledger_keys(event, batch, leader_time);
                }
                (false, true) => {
                    return Err(PlanError::Unsupported(
                        "an erased event has a duplicate that is not erased",
                    ));
                }
                _ => {}
            }
        }
        let evictions = self.events / EVICTION_EVENTS;
        self.events += events.events.len() as u64;
        if self.events > EVENTS_MAX {
            return Err(PlanError::Unsupported("too many events are affected"));
        }
        if self.events / EVICTION_EVENTS > evictions {
            self.evict_other_visitors();
        }
        Ok(())
    }

    /// Records the order and the user of a counted event, and returns its fields.
    fn record_ledger_keys<'b>(
        &mut self,
        event: &StoredEvent,
        batch: &'b EventBatch,
        leader_time: UnixMillis,
    ) -> Option<EventFields<'b>> {
        let (flags, tables) = (
            EventFlags(event.flags).with_rules(self.old.state().flags),
            BatchTables::from_batch(batch),
        );
        let time_ms = effective_time(event, leader_time);
        let fields = EventFields::validate(event, event.id().hash(), flags, tables, time_ms)?;
        if !fields.user_id.is_empty() {
            self.ledger_keys.people.insert(key_of(fields.user_id));
        }
        self.ledger_keys.orders.extend(order_keys(&fields));
        Some(fields)
    }

    /// Returns the changes to the stored orders and people.
    pub(super) fn ledger_erasure(&self, rows: &dyn RowReader) -> Result<LedgerErasure, PlanError> {
        let replays = [&self.old, &self.new].map(|generation| &*generation.state().ledger);
        LedgerErasure::plan(&self.ledger_keys, replays, rows)
    }

    fn record_erased(
        &mut self,
        event: &StoredEvent,
        fields: &EventFields<'_>,
        leader_time: UnixMillis,
        is_import: bool,
    ) {
        let id = event.id().hash();
        if fields.role().is_counted() {
            self.erased
                .push((event.visitor, effective_time(event, leader_time)));
        }
        if is_import {
            self.erased_ids.add_line(id, event, leader_time)
        } else {
            for id in markers_of(fields).chain([id]) {
                self.erased_ids.add_event(id, event, leader_time);
            }
        }
    }

    /// Evicts the runs that are only needed for the totals of their minutes.
    fn evict_other_visitors(&mut self) {
        for generation in [&mut self.old, &mut self.new] {
            let runs = &mut generation.state_mut().runs;
            runs.evict(|run| !run.ids.iter().any(|id| self.visitors.contains(id)));
        }
    }

    /// Merges the late events, and checks that the replay with the erased events reproduces the affected runs.
    pub(super) fn finish(&mut self, base: &SiteState, affected: &HotRuns) -> Result<(), PlanError> {
        for generation in [&mut self.old, &mut self.new] {
            generation.state_mut().merge_late(&NO_ROWS)?;
        }
        let deleted_before = base.expiry.applied.deleted_before().0;
        let is_missing = |(visitor, time_ms): &(u64, i64)| {
            *time_ms >= deleted_before
                && !affected.covers(&[*visitor, absent_id(*visitor)], *time_ms, *time_ms)
        };
        if self.erased.iter().any(is_missing) {
            return Err(PlanError::Unsupported(
                "an erased event is in no stored visit",
            ));
        }
        let SiteState { runs, interner, .. } = self.old.state();
        let is_reproduced = |stored: &EventRun| {
            let mut replayed = runs.for_visitor(&stored.ids);
            let expected = outline(stored, base.interner.values());
            replayed.any(|run| outline(run, interner.values()) == expected)
        };
        if affected.iter().all(is_reproduced) {
            Ok(())
        } else {
            Err(PlanError::Unsupported(
                "a stored visit does not match its replayed events",
            ))
        }
    }

    /// Returns the runs that the remaining events of the affected runs form.
    pub(super) fn kept_runs<'a>(
        &self,
        affected: impl Iterator<Item = &'a EventRun>,
    ) -> Vec<&EventRun> {
        let runs = &self.new.state().runs;
        let mut kept = BTreeMap::new();
        for whole in affected {
            for part in runs.for_visitor(&whole.ids) {
                if whole.covers(&part.ids, part.first_ms(), part.last_ms()) {
                    kept.insert(part.segments.first().map(|segment| segment.first), part);
                }
            }
        }
        kept.into_values().collect()
    }

    /// Returns the start of each minute with an erased event in these hours, and the changes of those minutes.
    pub(super) fn minute_changes(
        &self,
        hours: &BTreeSet<HourStart>,
    ) -> (BTreeSet<i64>, BTreeMap<HourStart, Vec<MinuteChange>>) {
        let (mut starts, mut changes) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
        for start in &self.minutes {
            let hour = self.settings.zone.hour_of(UnixMillis(*start));
            let number = minute_number(hour, *start);
            let [before, after] = [&self.old, &self.new].map(|generation| {
                let sums = generation.state().hours.get(&hour)?;
                sums.minutes.get(number)
            });
            if let Some(before) =
                before.filter(|before| hours.contains(&hour) && Some(*before) != after)
            {
                starts.insert(*start);
                changes.entry(hour).or_default().push(MinuteChange {
                    number,
                    before: before.fingerprint(),
                    after: after.map(|after| after.to_stored(number)),
                });
            }
        }
        (starts, changes)
    }

    /// Returns the number of erased events that were dropped, by reason.
    pub(super) fn erased_drops(&self) -> BTreeMap<u8, u64> {
        without_drops(&self.old.state().dropped, &self.new.state().dropped)
    }
}

/// Returns the keys of the ledger's orders that an event can change.
pub(super) fn order_keys(fields: &EventFields<'_>) -> Vec<u64> {
    let mut keys = Vec::from_iter(
        fields
            .plain_sale()
            .map(|sale| key_of(sale.record_id().as_bytes())),
    );
    if let Some(extras) = &fields.extras
        && !matches!(fields.role(), EventRole::Plain | EventRole::Identify)
    {
        let other_ids = extras
            .order
            .as_ref()
            .map_or(&[][..], |order| &order.other_ids);
        keys.extend(spellings(&extras.order_id, other_ids).map(|id| key_of(id.as_bytes())));
    }
    keys
}

/// Returns the start of the minute that contains a time.
pub(super) const fn minute_of(time_ms: i64) -> i64 {
    time_ms.div_euclid(MINUTE_MS).saturating_mul(MINUTE_MS)
}

/// Returns a run's outline, and the sorted dimensions in which the goals and properties of its events are counted.
fn outline(run: &EventRun, values: &Values) -> (RunOutline, Vec<HitKind>) {
    let events = run
        .segments
        .iter()
        .flat_map(|segment| segment.list.events());
    let details = events.filter_map(|event| values.details(event.details));
    let details = details.flat_map(|details| &details.values);
    let mut dimensions: Vec<HitKind> = details.map(|detail| detail.kind).collect();
    dimensions.sort_unstable();
    (RunOutline::of(run), dimensions)
}

/// Returns a command without the parts that only change stored data: expired and imported totals, and the steps and
/// rows of earlier erasures.
fn without_stored_data(command: &SiteCommand) -> SiteCommand {
    let change = match &command.change {
        Some(Change::Expiry(expiry)) => Some(Change::Expiry(Expiry {
            closed_before_ms: expiry.closed_before_ms,
            expired_before_ms: expiry.expired_before_ms,
            ..Expiry::default()
        })),
        Some(Change::Erasure(SiteErasure {
            stage: Some(Stage::Step(_)),
            ..
        })) => None,
        Some(Change::ImportedTotals(_) | Change::RemoveTotals(_) | Change::StoreExclusions(_)) => {
            None
        }
        other => other.clone(),
    };
    SiteCommand {
        site: command.site,
        change,
    }
}

/// A site's part of one log entry.
#[derive(Clone, Copy, Debug)]
pub enum HistoryItem<'a> {
    /// Events of the site.
    Events {
        /// The batch with the tables that the events refer to.
        batch: &'a EventBatch,
        /// The events.
        events: &'a SiteEvents,
        /// The recorded verdict code of each event. Empty if they are unknown.
        codes: &'a [u8],
    },
    /// A command of the site.
    Command(&'a SiteCommand),
}

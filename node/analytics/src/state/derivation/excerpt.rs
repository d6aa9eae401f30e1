//! The part of a site's history around its erased events, counted with and without them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{
    EventId, HourStart, LogIndex, SiteRow, Text, UnixMillis, Verdict,
    stored::{EventBatch, Expiry, SiteCommand, SiteEvents, StoredEvent, site_command::Change},
};

use super::{DeriveError, HistoryItem};
use crate::{
    CompiledRules, GenerationState, SiteState, Values,
    dedup::ErasedIds,
    rows::minute::Minutes,
    state::{effective_time, hot_runs::HotRuns, id_hash::IdSet, is_invalid_mark},
    visit::{event_run::EventRun, hit_sum::HitKind, segment::FirstEvent},
};

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const RETRIED: &str = "an erased event has a duplicate that is not erased";
/// The rows of a state that is never checkpointed.
pub(super) static NO_ROWS: BTreeMap<SiteRow, Bytes> = BTreeMap::new();
/// The maximum number of events in an excerpt. It keeps their ids in memory.
const EVENTS_MAX: u64 = 4_000_000;
/// The number of events after which the runs of other visitors are evicted.
const EVICTION_EVENTS: u64 = 100_000;

/// Two states that count the events of the affected runs and all events in the minutes with an erased event.
pub(super) struct Excerpt {
    /// The state under the base generation's rules.
    old: GenerationState,
    /// The state under the new rules.
    new: GenerationState,
    /// The base generation's property keys. Both states use their slots.
    property_keys: Vec<Text>,
    /// The visitor ids of the affected runs.
    visitors: IdSet<u64>,
    /// The start of each minute with an erased event.
    pub(super) minutes: BTreeSet<i64>,
    /// The ids of all selected events.
    ids: IdSet<u64>,
    /// The number of selected events.
    pub(super) events: u64,
    /// The visitor and time of each erased event that the old rules count.
    erased: Vec<(u64, i64)>,
    pub(super) erased_ids: ErasedIds,
    /// The highest property slot that an erased event uses.
    pub(super) last_erased_slot: Option<u8>,
}

impl Excerpt {
    pub(super) fn new(
        base: &SiteState,
        rules: [Arc<CompiledRules>; 2],
        affected: &[EventRun],
        minutes: BTreeSet<i64>,
    ) -> Self {
        let [old, new] = rules.map(|rules| GenerationState::new(base.site, Some(rules)));
        let mut excerpt = Self {
            old,
            new,
            property_keys: base.settings.property_keys.clone(),
            visitors: affected.iter().flat_map(|run| run.ids.clone()).collect(),
            minutes,
            ids: IdSet::default(),
            events: 0,
            erased: Vec::new(),
            erased_ids: ErasedIds::default(),
            last_erased_slot: None,
        };
        excerpt.use_base_slots();
        excerpt
    }

    /// Returns the state under the new rules.
    pub(super) const fn without_erased(&self) -> &SiteState {
        self.new.state()
    }

    fn use_base_slots(&mut self) {
        for generation in [&mut self.old, &mut self.new] {
            let settings = Arc::make_mut(&mut generation.state_mut().settings);
            settings.property_keys.clone_from(&self.property_keys);
        }
    }

    pub(super) fn apply(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        item: HistoryItem<'_>,
    ) -> Result<(), DeriveError> {
        match item {
            HistoryItem::Command(command) => {
                let command = without_totals(command);
                for generation in [&mut self.old, &mut self.new] {
                    generation.apply_command(index, leader_time, &command, &NO_ROWS)?;
                }
                self.use_base_slots();
                Ok(())
            }
            HistoryItem::Events {
                batch,
                events,
                codes,
            } => {
                let selected = select_events(events, |position, event| {
                    let is_duplicate = codes.get(position) == Some(&Verdict::Duplicate.code());
                    self.select(event, leader_time, is_duplicate)
                });
                self.apply_events(index, leader_time, batch, &selected)
            }
        }
    }

    /// Returns whether an event belongs to the excerpt. A duplicate belongs to it only if its original does, because it
    /// would otherwise be counted.
    fn select(&mut self, event: &StoredEvent, leader_time: UnixMillis, is_duplicate: bool) -> bool {
        let minute = minute_of(effective_time(event, leader_time));
        if !self.visitors.contains(&event.visitor) && !self.minutes.contains(&minute) {
            return false;
        }
        if is_duplicate {
            return self.ids.contains(&id_of(event));
        }
        self.ids.insert(id_of(event));
        true
    }

    fn apply_events(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
    ) -> Result<(), DeriveError> {
        let [old, new] = [&mut self.old, &mut self.new]
            .map(|state| state.apply_events(index, leader_time, batch, events, &NO_ROWS));
        let is_counted = |verdict| matches!(verdict, Verdict::Accepted | Verdict::Late);
        for ((old, new), event) in old?.into_iter().zip(new?).zip(&events.events) {
            match (is_counted(old), is_counted(new)) {
                (true, false) => self.record_erased(event, leader_time, batch, events),
                (false, true) => return Err(DeriveError::Unsupported(RETRIED)),
                _ => {}
            }
        }
        let evictions = self.events / EVICTION_EVENTS;
        self.events += events.events.len() as u64;
        if self.events > EVENTS_MAX {
            return Err(DeriveError::Unsupported("too many events are affected"));
        }
        if self.events / EVICTION_EVENTS > evictions {
            self.evict_other_visitors();
        }
        Ok(())
    }

    fn record_erased(
        &mut self,
        event: &StoredEvent,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
    ) {
        let id = id_of(event);
        self.erased
            .push((event.visitor, effective_time(event, leader_time)));
        match events.import {
            Some(_) => self.erased_ids.add_line(id, event.time_ms, leader_time),
            None => self.erased_ids.add_event(id, leader_time),
        }
        let settings = &self.old.state().settings;
        let keys = event.properties.iter();
        let keys = keys.filter_map(|property| batch.texts.get(property.key as usize));
        let last_slot = keys.filter_map(|key| settings.property_slot(key)).max();
        self.last_erased_slot = self.last_erased_slot.max(last_slot);
    }

    /// Evicts the runs that are only needed for the totals of their minutes.
    fn evict_other_visitors(&mut self) {
        for generation in [&mut self.old, &mut self.new] {
            let runs = &mut generation.state_mut().runs;
            runs.evict(|run| !run.ids.iter().any(|id| self.visitors.contains(id)));
        }
    }

    /// Merges the late events, and checks that the old rules reproduce the affected runs.
    pub(super) fn finish(
        &mut self,
        base: &SiteState,
        affected: &[EventRun],
    ) -> Result<(), DeriveError> {
        for generation in [&mut self.old, &mut self.new] {
            generation.state_mut().merge_late(&NO_ROWS)?;
        }
        // A site's first event fixes these settings, and it may be an erased one.
        let (settings, expected) = (&self.new.state().settings, &base.settings);
        if (settings.zone.name(), settings.sketch_key)
            != (expected.zone.name(), expected.sketch_key)
        {
            return Err(DeriveError::Unsupported("the time zone may change"));
        }
        let mut found = HotRuns::default();
        affected.iter().for_each(|run| found.adopt(run.clone()));
        let deleted_before = base.expiry.applied.deleted_before().0;
        let is_missing = |(visitor, time_ms): &(u64, i64)| {
            *time_ms >= deleted_before && !found.covers(&[*visitor], *time_ms, *time_ms)
        };
        if self.erased.iter().any(is_missing) {
            return Err(DeriveError::Unsupported(
                "an erased event is in no stored visit",
            ));
        }
        let SiteState { runs, interner, .. } = self.old.state();
        let is_reproduced = |stored: &EventRun| {
            let mut replayed = runs.for_visitor(&stored.ids);
            let expected = outline(stored, base.interner.values());
            replayed.any(|run| run.ids == stored.ids && outline(run, interner.values()) == expected)
        };
        match affected.iter().all(is_reproduced) {
            true => Ok(()),
            false => Err(DeriveError::Unsupported(
                "a stored visit does not match its replayed events",
            )),
        }
    }

    /// Returns the runs that the remaining events of the affected runs form.
    pub(super) fn kept_runs(&self, affected: &[EventRun]) -> Vec<EventRun> {
        let runs = &self.new.state().runs;
        let mut seen = BTreeSet::new();
        let kept = affected.iter().flat_map(|whole| {
            let parts = runs.for_visitor(&whole.ids);
            parts.filter(|part| whole.covers(&part.ids, part.first_ms(), part.last_ms()))
        });
        kept.filter(|run| seen.insert(run.segments.first().map(|segment| segment.first)))
            .cloned()
            .collect()
    }

    /// Replaces the minutes of an hour that had an erased event.
    pub(super) fn correct_minutes(
        &self,
        hour: HourStart,
        minutes: &mut Minutes,
    ) -> Result<(), DeriveError> {
        let none = Minutes::default();
        let [old, new] = [&self.old, &self.new].map(|generation| {
            let sums = generation.state().hours.get(&hour);
            sums.map_or(&none, |sums| &*sums.minutes)
        });
        for (number, before) in old.iter() {
            let after = new.get(number);
            if after.is_some_and(|after| after.events == before.events) {
                continue;
            }
            if !minutes
                .get(number)
                .is_some_and(|stored| stored.is_same(before))
            {
                return Err(DeriveError::Unsupported(
                    "a stored minute does not match its replayed events",
                ));
            }
            minutes.set(number, after.cloned());
        }
        Ok(())
    }

    /// Returns the base generation's counts of dropped events without the erased ones.
    pub(super) fn remaining_drops(&self, dropped: &BTreeMap<u8, u64>) -> BTreeMap<u8, u64> {
        let remaining = dropped.iter().map(|(reason, count)| {
            let [old, new] = [&self.old, &self.new]
                .map(|generation| generation.state().dropped.get(reason).copied().unwrap_or(0));
            (*reason, (count + new).saturating_sub(old))
        });
        remaining.filter(|(_, count)| *count > 0).collect()
    }
}

/// Returns the start of the minute that contains a time.
pub(super) const fn minute_of(time_ms: i64) -> i64 {
    time_ms.div_euclid(MINUTE_MS).saturating_mul(MINUTE_MS)
}

fn id_of(event: &StoredEvent) -> u64 {
    EventId(u128::from(event.id_high) << 64 | u128::from(event.id_low)).hash()
}

/// A segment without its values, which the caps of a whole hour can have changed.
#[derive(PartialEq)]
struct SegmentOutline {
    first: FirstEvent,
    last_ms: i64,
    listed_events: usize,
    /// The sorted dimensions in which the goals and properties of the events are counted.
    details: Vec<HitKind>,
}

fn outline(run: &EventRun, values: &Values) -> Vec<SegmentOutline> {
    let outlines = run.segments.iter().map(|segment| {
        let events = segment.list.events().iter();
        let details = events.filter_map(|event| values.details(event.details));
        let details = details.flat_map(|details| &details.values);
        let mut details: Vec<HitKind> = details.map(|detail| detail.kind).collect();
        details.sort_unstable();
        SegmentOutline {
            first: segment.first,
            last_ms: segment.last_ms,
            listed_events: segment.list.len(),
            details,
        }
    });
    outlines.collect()
}

/// Returns the command without the totals of expired days, which are large and do not affect later events.
fn without_totals(command: &SiteCommand) -> SiteCommand {
    let mut command = command.clone();
    if let Some(Change::Expiry(Expiry { totals, .. })) = &mut command.change {
        totals.clear();
    }
    command
}

/// Returns the selected events of a slice. Its import mark still covers the same lines.
pub(super) fn select_events(
    events: &SiteEvents,
    mut is_selected: impl FnMut(usize, &StoredEvent) -> bool,
) -> SiteEvents {
    let mut import = events.import.clone();
    if import
        .as_ref()
        .is_some_and(|mark| is_invalid_mark(mark, events.events.len()))
    {
        // The slice is rejected as a whole. Removing some of its events could make it valid.
        return events.clone();
    }
    let all = events.events.iter().enumerate();
    let selected: Vec<_> = all
        .filter(|(position, event)| is_selected(*position, event))
        .collect();
    if let Some(mark) = &mut import {
        let lines = selected
            .iter()
            .filter_map(|(position, _)| mark.lines.get(*position));
        mark.lines = lines.copied().collect();
    }
    SiteEvents {
        site: events.site,
        events: selected
            .into_iter()
            .map(|(_, event)| event.clone())
            .collect(),
        import,
    }
}

//! A site's in-memory state and the application of log entries to it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{
    DropReason, EventFlags, EventRole, HourStart, LogIndex, RowReader, SiteId, Text, UnixMillis,
    Verdict,
    stored::{self, EventBatch, SiteCommand, SiteEvents},
};

use super::{
    batch_tables::BatchTables,
    erasure::SiteErasures,
    error::StateError,
    event_fields::EventFields,
    expiry::ExpiryState,
    hot_runs::{AddOutcome, HotRuns},
    hour_sums::HourSums,
    imports::{Imports, MarkVerdict},
    journal::Journal,
    kept_sources::HourVisitors,
    orders::OrderUpdate,
    recent::RecentMinutes,
    resolve::{BatchPositions, decide_time, resolve},
    rewrite_log::RewriteLog,
};
use crate::{
    AppliedSettings, RewrittenEvents, Zone,
    cell::Uniques,
    dedup::{Dedup, ImportedLines},
    interner::Interner,
    ledger::Ledger,
    rows::minute::minute_number,
    visit::{applied_event::AppliedEvent, event_kind::EventKind},
    zone::MINUTE_MS,
};

/// With this many pending late events, a checkpoint is due immediately.
pub const LATE_EVENTS_MAX: usize = 50_000;
/// With this many pending late events, they are merged before applying the entry returns.
pub const LATE_EVENTS_HARD_MAX: usize = 200_000;
/// A dictionary of this size requests a checkpoint, which drops unused values.
pub const DICTIONARY_BYTES_MAX: usize = 64 << 20;
/// A smaller dictionary is not worth rebuilding.
pub(super) const REBUILD_BYTES_MIN: usize = 64 << 10;

/// The complete analytics state of one site.
///
/// The counts are a function of the set of accepted events and the settings under which each was accepted. They depend
/// neither on the order of arrival nor on the timing of checkpoints.
#[derive(Clone, Debug)]
pub struct SiteState {
    pub(super) site: SiteId,
    /// The [`EventFlags`] that the rules of the site's generation set on all events.
    pub(crate) flags: u32,
    pub(super) index: LogIndex,
    pub(super) leader_time: UnixMillis,
    pub(super) settings: Arc<AppliedSettings>,
    pub(super) interner: Interner,
    pub(super) runs: HotRuns,
    /// The in-memory hours, and the stored hours whose minutes have grown since they were stored.
    pub(super) hours: BTreeMap<HourStart, HourSums>,
    /// The first hour held in memory. Earlier hours are in rows. `None` before the first accepted event.
    pub(super) hot_from: Option<HourStart>,
    /// The stored hours whose rows are out of date.
    pub(super) stale: BTreeSet<HourStart>,
    /// The log indexes at which stored hours were last rewritten.
    pub(super) rewrite_log: RewriteLog,
    /// Accepted events that belong to stored hours. Every checkpoint empties this list.
    pub(super) late: Vec<AppliedEvent>,
    /// The first entry with an event that the stored rows should reflect but do not yet.
    pub(super) incomplete_since: Option<LogIndex>,
    pub(super) dedup: Dedup,
    pub(super) lines: ImportedLines,
    pub(super) ledger: Arc<Ledger>,
    pub(super) imports: Arc<Imports>,
    pub(super) dropped: Arc<BTreeMap<u8, u64>>,
    pub(super) recent: RecentMinutes,
    /// The earliest hour with an accepted event.
    pub(super) first_hour: Option<HourStart>,
    pub(super) expiry: ExpiryState,
    pub(super) erasures: Arc<SiteErasures>,
    pub(super) dirty_since: Option<LogIndex>,
    pub(super) is_checkpoint_requested: bool,
    /// The hot rows in the store, oldest first.
    pub(super) hot_slots: Vec<u8>,
    /// The longest visit timeout that was ever in effect.
    pub(super) timeout_ms_max: i64,
    /// Whether [`AppliedSettings::keeps_source`] was ever enabled.
    pub(super) ever_kept_source: bool,
    pub(super) hour_visitors: HourVisitors,
    /// The dictionary size at which unused values are dropped.
    pub(super) rebuild_at_bytes: usize,
    /// The approximate number of events in `hours`.
    pub(super) hot_events: usize,
    /// Present while the site is cold. `interner`, `runs`, `hours` and `recent`, the hot state, are then empty.
    pub(super) journal: Option<Box<Journal>>,
    /// Whether the ring is known to have feature level 7, which journals require.
    pub(super) has_seen_level_7: bool,
}

/// The data that the events of one slice share while they are applied.
struct SliceState {
    positions: BatchPositions,
    order_updates: Vec<OrderUpdate>,
}

impl SiteState {
    /// Creates the state of a new site.
    #[must_use]
    pub fn new(site: SiteId) -> Self {
        Self {
            site,
            flags: 0,
            index: LogIndex(0),
            leader_time: UnixMillis(i64::MIN),
            settings: Arc::default(),
            interner: Interner::default(),
            runs: HotRuns::default(),
            hours: BTreeMap::new(),
            hot_from: None,
            stale: BTreeSet::new(),
            rewrite_log: RewriteLog::default(),
            late: Vec::new(),
            incomplete_since: None,
            dedup: Dedup::default(),
            lines: ImportedLines::default(),
            ledger: Arc::default(),
            imports: Arc::default(),
            dropped: Arc::default(),
            recent: RecentMinutes::default(),
            first_hour: None,
            expiry: ExpiryState::default(),
            erasures: Arc::default(),
            dirty_since: None,
            is_checkpoint_requested: false,
            hot_slots: Vec::new(),
            timeout_ms_max: 0,
            ever_kept_source: false,
            hour_visitors: HourVisitors::default(),
            rebuild_at_bytes: REBUILD_BYTES_MIN,
            hot_events: 0,
            journal: None,
            has_seen_level_7: false,
        }
    }

    /// Creates the state of a new site with non-default initial settings.
    pub(crate) fn with_settings(site: SiteId, settings: AppliedSettings) -> Self {
        Self {
            ever_kept_source: settings.keeps_source,
            settings: Arc::new(settings),
            ..Self::new(site)
        }
    }

    /// Returns the site's id.
    #[must_use]
    pub const fn site(&self) -> SiteId {
        self.site
    }

    /// Returns the index of the last applied entry.
    #[must_use]
    pub const fn index(&self) -> LogIndex {
        self.index
    }

    pub(crate) fn zone(&self) -> &Zone {
        &self.settings.zone
    }

    /// Returns the highest leader timestamp applied.
    pub(crate) const fn leader_time(&self) -> UnixMillis {
        self.leader_time
    }

    /// Returns the first entry that is not yet reflected in the store.
    #[must_use]
    pub const fn dirty_since(&self) -> Option<LogIndex> {
        self.dirty_since
    }

    /// Returns the number of late events that wait for the next checkpoint.
    #[must_use]
    pub fn pending_late(&self) -> usize {
        self.late.len()
    }

    /// Returns whether a checkpoint is due now, because the late event list, the ledger, the journal or the dictionary
    /// is full or an import has finished.
    #[must_use]
    pub fn needs_checkpoint(&self) -> bool {
        self.is_checkpoint_requested
            || self.late.len() >= LATE_EVENTS_MAX
            || self.ledger.needs_checkpoint()
            || self
                .journal
                .as_deref()
                .is_some_and(Journal::needs_checkpoint)
            || self.interner.bytes() >= DICTIONARY_BYTES_MAX.max(self.rebuild_at_bytes)
    }

    /// Returns the approximate memory usage of the state, excluding its visits.
    #[must_use]
    pub fn dictionary_bytes(&self) -> usize {
        self.interner.bytes() + self.dedup.bytes() + self.lines.bytes()
    }

    /// Applies the site's events of one entry and returns one verdict per event, in order.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn apply_events(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.apply_slice(
            index,
            leader_time,
            BatchTables::from_batch(batch),
            events,
            rows,
        )
    }

    /// Applies events that a generation's rules have rewritten, and returns one verdict per remaining event.
    pub(crate) fn apply_rewritten(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        rewritten: &RewrittenEvents<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.apply_slice(
            index,
            leader_time,
            rewritten.tables(),
            rewritten.events(),
            rows,
        )
    }

    fn apply_slice(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        tables: BatchTables<'_>,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.begin(index, leader_time);
        let applied_up_to = match &events.import {
            None => None,
            Some(mark) => {
                self.load_hot_state(rows)?;
                let imports = Arc::make_mut(&mut self.imports);
                match imports.advance(mark, events.events.len()) {
                    MarkVerdict::AppliedUpTo(line) => Some((mark, line)),
                    MarkVerdict::Rejected => return Ok(self.reject(events.events.len())),
                }
            }
        };
        let mut slice = SliceState {
            positions: BatchPositions::new(tables, events.events.len()),
            order_updates: Vec::new(),
        };
        let mut verdicts = Vec::with_capacity(events.events.len());
        for (position, event) in events.events.iter().enumerate() {
            let verdict = match applied_up_to {
                Some((mark, line))
                    if line_of(mark, position) <= line
                        && !EventFlags(event.flags).is_from_event_file() =>
                {
                    Verdict::Duplicate
                }
                mark => self.apply_event(event, tables, mark.is_some(), &mut slice, rows)?,
            };
            verdicts.push(verdict);
        }
        self.update_orders(&slice.order_updates, rows)?;
        if self.late.len() >= LATE_EVENTS_HARD_MAX {
            self.merge_late(rows)?;
            self.is_checkpoint_requested = true;
        }
        Ok(verdicts)
    }

    /// Applies a change of the site's settings, the end of an import, an expiry or a change of imported totals.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn apply_command(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        command: &SiteCommand,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        self.load_hot_state(rows)?;
        self.begin(index, leader_time);
        match &command.change {
            Some(stored::site_command::Change::Settings(settings)) => {
                self.change_settings(settings, rows)
            }
            Some(stored::site_command::Change::ImportFinished(source)) => {
                Arc::make_mut(&mut self.imports).finish(source);
                self.is_checkpoint_requested = true;
                Ok(())
            }
            Some(stored::site_command::Change::Expiry(expiry)) => self.expire(expiry, rows),
            Some(stored::site_command::Change::ImportedTotals(totals)) => {
                self.is_checkpoint_requested = true;
                self.ledger_mut().imported.add(totals, rows)
            }
            Some(stored::site_command::Change::RemoveTotals(import)) => {
                self.is_checkpoint_requested = true;
                self.ledger_mut().imported.remove(*import, rows)
            }
            // An erasure changes the rules, so the `GenerationState` applies it.
            Some(stored::site_command::Change::Erasure(_)) | None => Ok(()),
        }
    }

    /// Skips an entry that could not be applied. It counts as one drop, because its number of events can be unknown.
    pub fn skip_poisoned(&mut self, index: LogIndex, leader_time: UnixMillis) {
        self.begin(index, leader_time);
        self.count_dropped(DropReason::Poisoned, 1);
    }

    fn begin(&mut self, index: LogIndex, leader_time: UnixMillis) {
        self.index = self.index.max(index);
        self.leader_time = self.leader_time.max(leader_time);
        self.dirty_since.get_or_insert(index);
    }

    fn change_settings(
        &mut self,
        command: &stored::SiteSettings,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if command.revision < self.settings.revision {
            return Ok(());
        }
        let mut settings = AppliedSettings::from_command(command);
        if command.keeps_property_slots {
            settings.keep_property_slots(&self.settings.property_keys);
        }
        let has_events = self.first_hour.is_some();
        let soon = UnixMillis(self.leader_time.0.saturating_add(2 * MINUTE_MS));
        if has_events && !settings.zone.agrees_until(&self.settings.zone, soon) {
            settings.zone = self.settings.zone.clone();
        }
        if has_events {
            // Keep the key with which existing events were hashed. A new key would count every visitor twice.
            settings.sketch_key = self.settings.sketch_key;
        }
        let is_timeout_changed = settings.visit_timeout_ms != self.settings.visit_timeout_ms;
        if is_timeout_changed {
            // On every replica, an event must join visits under the timeout that was in effect when it was accepted.
            self.merge_late(rows)?;
        }
        let is_longer = settings.visit_timeout_ms > self.settings.visit_timeout_ms;
        self.timeout_ms_max = self.timeout_ms_max.max(self.settings.visit_timeout_ms);
        self.ever_kept_source |= settings.keeps_source;
        self.settings = Arc::new(settings);
        if is_longer {
            self.load_reachable_runs(rows)?;
        }
        Ok(())
    }

    fn reject(&mut self, events: usize) -> Vec<Verdict> {
        self.count_dropped(DropReason::Malformed, events as u64);
        vec![Verdict::Dropped(DropReason::Malformed); events]
    }

    fn apply_event(
        &mut self,
        event: &stored::StoredEvent,
        tables: BatchTables<'_>,
        is_import: bool,
        slice: &mut SliceState,
        rows: &dyn RowReader,
    ) -> Result<Verdict, StateError> {
        if event.dropped != 0 {
            let code = u8::try_from(event.dropped).ok();
            let reason = code.and_then(DropReason::from_code);
            return Ok(self.drop_event(reason.unwrap_or(DropReason::Malformed)));
        }
        let time_ms = match decide_time(event, self.leader_time, is_import) {
            Ok(time_ms) => time_ms,
            Err(reason) => return Ok(self.drop_event(reason)),
        };
        let id = event.id().hash();
        if !is_import && self.dedup.find(id, self.leader_time, rows)?.is_some() {
            return Ok(Verdict::Duplicate);
        }
        let names_line = is_import && EventFlags(event.flags).names_line();
        let is_closed = time_ms < self.expiry.applied.closed_before.0;
        // A checkpoint deletes the permanent ids of closed hours, and a verdict must not depend on its timing.
        if names_line
            && !(is_closed && EventFlags(event.flags).is_from_event_file())
            && self
                .lines
                .contains(id, event.time_ms, self.leader_time, rows)?
        {
            return Ok(Verdict::Duplicate);
        }
        if is_closed {
            return Ok(self.drop_event(DropReason::TooLate));
        }
        let flags = EventFlags(event.flags | self.flags);
        if flags.is_level_5() {
            self.discover_property_keys(event, tables);
        } else {
            // Older events depend on the property keys of their time, so they cannot be replayed from a journal.
            self.load_hot_state(rows)?;
        }
        self.has_seen_level_7 |= EventFlags(event.flags).is_level_7();
        let Some(fields) = EventFields::validate(event, id, flags, tables, time_ms) else {
            return Ok(self.drop_event(DropReason::Malformed));
        };
        let role = fields.role();
        if let (EventRole::Refund, Some(extras)) = (role, &fields.extras) {
            match self.add_refund(&fields, extras, rows)? {
                Verdict::Dropped(reason) => return Ok(self.drop_event(reason)),
                Verdict::Duplicate => return Ok(Verdict::Duplicate),
                Verdict::Accepted | Verdict::Late => {}
            }
        }
        if !is_import {
            self.dedup.insert(id, self.leader_time, self.index);
        }
        if names_line {
            self.lines.insert(id, event, self.leader_time);
        }
        let is_in_visit = matches!(role, EventRole::Plain | EventRole::Order);
        if is_in_visit {
            self.add_to_visit(&fields, role, slice, rows)?;
        }
        if role != EventRole::Refund && !fields.user_id.is_empty() {
            self.link_user(&fields, rows)?;
        }
        // The verdict depends only on the leader timestamp, because the in-memory hours differ between replicas.
        if is_in_visit && time_ms < self.hot_window_start().0 {
            Ok(Verdict::Late)
        } else {
            Ok(Verdict::Accepted)
        }
    }

    fn add_to_visit(
        &mut self,
        fields: &EventFields<'_>,
        role: EventRole,
        slice: &mut SliceState,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if role == EventRole::Plain && self.append_to_journal(fields) {
            return Ok(());
        }
        self.load_hot_state(rows)?;
        let mut event = resolve(
            fields,
            &self.settings,
            &mut self.interner,
            &mut slice.positions,
        );
        if let (EventRole::Order, Some(extras)) = (role, &fields.extras) {
            let update = self.add_order(fields, extras, &mut event, rows)?;
            slice.order_updates.extend(update);
        }
        self.accept(event);
        Ok(())
    }

    /// Returns the ledger for modification by the current entry.
    pub(super) fn ledger_mut(&mut self) -> &mut Ledger {
        let ledger = Arc::make_mut(&mut self.ledger);
        ledger.changed_at = self.index;
        ledger
    }

    /// Returns the first hour that a checkpoint at the leader timestamp keeps in memory.
    pub(super) fn hot_window_start(&self) -> HourStart {
        let zone = &self.settings.zone;
        zone.previous_hour(zone.hour_of(self.leader_time))
    }

    /// Assigns slots to new property keys in order of appearance, so reports include a key from its first event on. The
    /// log order is the same on all replicas.
    fn discover_property_keys(&mut self, event: &stored::StoredEvent, tables: BatchTables<'_>) {
        for property in &event.properties {
            if let Some(key) = tables.text(property.key)
                && self.settings.can_add_property_key(key)
            {
                // Copy the key, because a slice of the entry would keep the whole entry in memory.
                let key = Text::from_bytes(Bytes::copy_from_slice(key));
                Arc::make_mut(&mut self.settings).add_property_key(key);
            }
        }
    }

    /// Adds an accepted event to the hot state.
    pub(super) fn accept(&mut self, event: AppliedEvent) {
        let settings = self.settings.clone();
        let zone = &settings.zone;
        let hour = zone.hour_of(UnixMillis(event.time_ms));
        if event.kind != EventKind::Engagement
            && RecentMinutes::is_recent(event.time_ms, self.leader_time)
        {
            let hash = self.visitor_hash(event.visitor);
            self.recent.add(&event, hash, self.leader_time);
        }
        let hot_from = self.hot_from.unwrap_or_else(|| self.hot_window_start());
        self.hot_from = Some(hot_from);
        if event.begins_ms >= hour.0 {
            self.add(hour, event, hot_from)
        } else {
            // A sample of the Web Vitals must count once.
            let details = self
                .interner
                .change_details(event.details, |details| details.values.clear());
            for (hour, hour_event) in event.split_by_hour(zone, details) {
                self.add(hour, hour_event, hot_from);
            }
        }
    }

    /// Adds an event within one hour to the visits, either now or when late events are merged.
    fn add(&mut self, hour: HourStart, event: AppliedEvent, hot_from: HourStart) {
        self.first_hour = Some(self.first_hour.map_or(hour, |first| first.min(hour)));
        let outcome = if hour < hot_from {
            AddOutcome::NeedsStore
        } else {
            self.add_to_runs(hour, &event, false)
        };
        match outcome {
            AddOutcome::NeedsStore => {
                self.incomplete_since.get_or_insert(self.index);
                self.late.push(event);
            }
            AddOutcome::InRun { .. } => {
                if event.keeps_source && self.runs.opens_visit(&event) {
                    // Reports show its source once a checkpoint has looked it up.
                    self.incomplete_since.get_or_insert(self.index);
                }
                self.count(hour, &event, false);
            }
        }
    }

    /// Adds an event to the runs and marks the stored hours that it changed as stale.
    pub(super) fn add_to_runs(
        &mut self,
        hour: HourStart,
        event: &AppliedEvent,
        is_store_loaded: bool,
    ) -> AddOutcome {
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        let timeout_ms = self.settings.visit_timeout_ms;
        let values = self.interner.values();
        let outcome = self
            .runs
            .add(hour, event, timeout_ms, hot_from, is_store_loaded, values);
        if let AddOutcome::InRun { stale } = &outcome {
            if !stale.is_empty() {
                // Reports read those hours from rows that do not include this event yet.
                self.incomplete_since.get_or_insert(self.index);
            }
            self.stale.extend(stale.iter().copied());
        }
        outcome
    }

    /// Counts an event in the minutes of its hour, and its values against the caps.
    pub(super) fn count(&mut self, hour: HourStart, event: &AppliedEvent, is_late: bool) {
        if event.is_join {
            return;
        }
        let hash = self.visitor_hash(event.visitor);
        let sums = self.hours.entry(hour).or_default();
        self.hot_events += 1;
        if event.kind != EventKind::Engagement {
            let is_pageview = event.kind == EventKind::Pageview;
            Arc::make_mut(&mut sums.minutes)
                .get_or_insert(minute_number(hour, event.time_ms))
                .add(hash, is_pageview);
        }
        if is_late {
            return;
        }
        sums.caps.record_event(event, self.interner.values());
        if sums.caps.tables_over_cap().next().is_some() {
            self.fold_rarest_values(hour);
        }
    }

    pub(super) fn visitor_hash(&self, visitor: u64) -> u64 {
        Uniques::hash(visitor.into(), self.settings.sketch_key)
    }

    fn drop_event(&mut self, reason: DropReason) -> Verdict {
        self.count_dropped(reason, 1);
        Verdict::Dropped(reason)
    }

    fn count_dropped(&mut self, reason: DropReason, events: u64) {
        let dropped = Arc::make_mut(&mut self.dropped);
        *dropped.entry(reason.code()).or_default() += events;
    }
}

/// Returns the line number of an imported event. Marks without exactly one line per event were already rejected.
fn line_of(mark: &stored::ImportMark, position: usize) -> u64 {
    let offset = mark.lines.get(position).copied().unwrap_or(0);
    mark.first_line.saturating_add(u64::from(offset))
}

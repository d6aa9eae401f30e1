//! A read-only view of a site's state for queries.

mod hot_hours;

use std::{
    collections::BTreeMap,
    ops::ControlFlow,
    sync::{Arc, OnceLock},
};

use ringtail_proto::{
    DropReason, EventFlags, EventId, HourStart, LogIndex, RowReader, SiteId, SiteRow, Text,
    UnixMillis, VisitorId,
};

use super::{
    erasure::SiteErasures,
    error::StateError,
    expiry::ExpiryBounds,
    hot_runs::RunChunk,
    imports::{ImportProgress, Imports},
    recent::{RecentCell, RecentMinutes, RecentTable},
    rewrite_log::RewriteLog,
    site_state::SiteState,
};
use crate::{
    AppliedSettings, Dimension, HitSelection, Sale, ValueId, Values, Zone,
    dedup::DedupView,
    ledger::Ledger,
    rows::{
        HourRows, Minute, decode_minutes, hour_rows::RemainderCounts, minute::Minutes,
        stored_hour::StoredHour,
    },
    visit::{
        derive::{VISIT_HOURS_MAX, visits},
        event_run::EventRun,
        segment::VisitSegment,
    },
    zone::{HOUR_MS, MINUTE_MS},
};

/// A snapshot of the state at one log index. It is cheap to take because it shares the state's chunks until they
/// change.
///
/// The view holds the hours from [`Self::hot_from`] on, and earlier hours are in rows and rollups, so each event is in
/// exactly one place. The late events counted by [`Self::pending_late`] are in neither yet.
#[derive(Clone, Debug)]
pub struct SiteView {
    site: SiteId,
    /// The flags that the rules of the generation set on all events.
    flags: u32,
    index: LogIndex,
    leader_time: UnixMillis,
    settings: Arc<AppliedSettings>,
    timeout_ms_max: i64,
    values: Values,
    chunks: Vec<Arc<RunChunk>>,
    /// The result of [`Self::stored_until_ms`].
    stored_until_ms: OnceLock<i64>,
    hours: BTreeMap<HourStart, (Arc<Minutes>, RemainderCounts)>,
    hot_from: Option<HourStart>,
    first_hour: Option<HourStart>,
    expiry: ExpiryBounds,
    erasures: Arc<SiteErasures>,
    rewrite_log: RewriteLog,
    /// Whether a checkpoint can still change the in-memory data.
    is_dirty: bool,
    pending_late: usize,
    incomplete_since: Option<LogIndex>,
    imports: Arc<Imports>,
    dropped: Arc<BTreeMap<u8, u64>>,
    recent: RecentMinutes,
    ids: DedupView,
    pub(crate) ledger: Arc<Ledger>,
}

/// The visitor and time span of the visit that contains an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VisitSpan {
    /// The visitor to whom the visit is attributed.
    pub visitor: VisitorId,
    /// The time of the first event, including engagement events.
    pub first: UnixMillis,
    /// The time of the last event.
    pub last: UnixMillis,
}

/// Identifies the version of the data in a time range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RangeVersion {
    /// The log index at which stored hours were last rewritten.
    stored: LogIndex,
    /// The last applied entry and whether a checkpoint is pending, or `None` if no data of the range is in memory.
    in_memory: Option<(LogIndex, bool)>,
}

impl RangeVersion {
    /// Returns true if no visit of the range is in memory. Otherwise every event changes the version.
    #[must_use]
    pub const fn is_stored(&self) -> bool {
        self.in_memory.is_none()
    }
}

impl SiteState {
    /// Returns a snapshot that later changes do not affect.
    ///
    /// # Panics
    ///
    /// Panics if the site is cold.
    #[must_use]
    pub fn view(&self) -> SiteView {
        assert!(!self.is_cold(), "a view needs the hot state");
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        SiteView {
            site: self.site,
            flags: self.flags,
            index: self.index,
            leader_time: self.leader_time,
            settings: self.settings.clone(),
            timeout_ms_max: self.timeout_ms_max,
            values: self.interner.values().clone(),
            chunks: self.runs.chunks().to_vec(),
            stored_until_ms: OnceLock::new(),
            hours: self
                .hours
                .range(hot_from..)
                .map(|(hour, sums)| (*hour, (sums.minutes.clone(), sums.remainder_counts.clone())))
                .collect(),
            hot_from: self.hot_from,
            first_hour: self.first_hour,
            expiry: self.expiry.stored,
            erasures: self.erasures.clone(),
            rewrite_log: self.rewrite_log.clone(),
            is_dirty: self.dirty_since.is_some(),
            pending_late: self.pending_late(),
            incomplete_since: self.incomplete_since,
            imports: self.imports.clone(),
            dropped: self.dropped.clone(),
            recent: self.recent.clone(),
            ids: self.dedup.view(),
            ledger: self.ledger.clone(),
        }
    }
}

impl SiteView {
    /// Returns the site's id.
    #[must_use]
    pub const fn site(&self) -> SiteId {
        self.site
    }

    /// Returns the flags with which this generation counts an event.
    #[must_use]
    pub const fn flags_of(&self, event: EventFlags) -> EventFlags {
        event.with_rules(self.flags)
    }

    /// Returns the erasures that changed this generation in place.
    #[must_use]
    pub fn erasures(&self) -> &SiteErasures {
        &self.erasures
    }

    /// Returns the index of the last entry that the view includes.
    #[must_use]
    pub const fn index(&self) -> LogIndex {
        self.index
    }

    /// Returns the leader timestamp of that entry.
    #[must_use]
    pub const fn leader_time(&self) -> UnixMillis {
        self.leader_time
    }

    /// Returns the site's settings.
    #[must_use]
    pub fn settings(&self) -> &AppliedSettings {
        &self.settings
    }

    /// Returns the longest visit timeout that the site has had.
    #[must_use]
    pub fn timeout_ms_max(&self) -> i64 {
        self.timeout_ms_max.max(self.settings.visit_timeout_ms)
    }

    /// Returns the site's time zone.
    #[must_use]
    pub fn zone(&self) -> &Zone {
        &self.settings.zone
    }

    /// Returns the first hour held in memory. Earlier hours are in rows and rollups.
    #[must_use]
    pub fn hot_from(&self) -> HourStart {
        self.hot_from.unwrap_or(HourStart(i64::MIN))
    }

    /// Returns the earliest hour with an accepted event.
    #[must_use]
    pub const fn first_hour(&self) -> Option<HourStart> {
        self.first_hour
    }

    /// Returns how far the site's days have expired in the stored rows.
    #[must_use]
    pub const fn expiry(&self) -> ExpiryBounds {
        self.expiry
    }

    /// Returns the hour before which only totals remain.
    #[must_use]
    pub const fn expired_before(&self) -> HourStart {
        self.expiry.expired_before
    }

    /// Returns the number of accepted events that are not visible yet because they belong to stored hours.
    #[must_use]
    pub const fn pending_late(&self) -> usize {
        self.pending_late
    }

    /// Returns the first entry with an event that is accepted but not visible yet.
    #[must_use]
    pub const fn incomplete_since(&self) -> Option<LogIndex> {
        self.incomplete_since
    }

    /// Returns the time before which no run in memory has an event.
    #[must_use]
    pub fn stored_until_ms(&self) -> i64 {
        *self.stored_until_ms.get_or_init(|| {
            self.runs()
                .map(EventRun::first_ms)
                .fold(self.hot_from().0, i64::min)
        })
    }

    /// Returns a version that changes whenever the visits with an event in the range may have changed.
    #[must_use]
    pub fn version(&self, from: UnixMillis, to: UnixMillis) -> RangeVersion {
        let is_in_range = |run: &EventRun| run.first_ms() < to.0 && run.last_ms() >= from.0;
        let is_hot = to.0 > self.hot_from().0
            || to.0 > self.stored_until_ms() && self.runs().any(is_in_range);
        // A visit can continue in later hours.
        let visits_end = HourStart(to.0.saturating_add(VISIT_HOURS_MAX * HOUR_MS));
        RangeVersion {
            stored: self.rewrite_log.last_rewrite_before(visits_end),
            in_memory: is_hot.then_some((self.index, self.is_dirty)),
        }
    }

    /// Returns a version that changes whenever an order, a refund or a link to a user may have changed.
    #[must_use]
    pub fn ledger_version(&self) -> LogIndex {
        self.ledger.changed_at
    }

    /// Visits the orders and refunds in `from..to`, in no particular order, until `each` breaks.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn for_each_sale(
        &self,
        (from, to): (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        each: &mut dyn FnMut(&Sale) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        self.ledger.for_each_sale((from.0, to.0), rows, each)
    }

    /// Returns a log index that changes whenever a stored hour before `end` is rewritten.
    #[must_use]
    pub fn last_rewrite_before(&self, end: HourStart) -> LogIndex {
        self.rewrite_log.last_rewrite_before(end)
    }

    /// Returns the time before which the site has no stored visits.
    #[must_use]
    pub fn visits_from_ms(&self) -> i64 {
        self.first_hour()
            .map_or(i64::MAX, |hour| hour.max(self.expiry().expired_before).0)
    }

    /// Returns the number of dropped events by reason.
    pub fn dropped(&self) -> impl Iterator<Item = (DropReason, u64)> + '_ {
        self.dropped
            .iter()
            .filter_map(|(code, events)| Some((DropReason::from_code(*code)?, *events)))
    }

    /// Returns the import progress of a source.
    #[must_use]
    pub fn import(&self, source: &[u8]) -> Option<&ImportProgress> {
        self.imports.get(source)
    }

    /// Returns the progress of all imports, by source.
    pub fn imports(&self) -> impl Iterator<Item = (Text, &ImportProgress)> {
        self.imports.iter()
    }

    /// Returns the in-memory hours that have events, in order.
    pub fn hot_hours(&self) -> impl Iterator<Item = HourStart> + '_ {
        self.hours.keys().copied()
    }

    /// Returns the rows of an in-memory hour, or no rows for any other hour.
    #[must_use]
    pub fn hour_rows(&self, hour: HourStart, selection: HitSelection) -> HourRows {
        self.hot_rows(hour, selection, |_| true)
    }

    /// Returns the rows of an hour's visits that have an event before `until`, with only the hits of `dimension`. The
    /// hour can be in memory or in the store.
    ///
    /// # Errors
    ///
    /// Fails if the rows of a stored hour cannot be read.
    pub fn hour_rows_until(
        &self,
        hour: HourStart,
        until: UnixMillis,
        dimension: Dimension,
        rows: &dyn RowReader,
    ) -> Result<HourRows, StateError> {
        let has_begun = |segment: &VisitSegment| matches!(segment.origin, Some(origin) if origin.time_ms < until.0);
        let selection = HitSelection::Of(dimension);
        if hour >= self.hot_from() {
            return Ok(self.hot_rows(hour, selection, has_begun));
        }
        let row = SiteRow::Rows(hour);
        let Some(bytes) = rows.get(row)? else {
            return Ok(HourRows::default());
        };
        HourRows::decode_selected(&bytes, selection, has_begun)
            .map_err(|source| StateError::Row { row, source })
    }

    /// Returns the minutes in `from..to` that have events, with their start times.
    ///
    /// # Errors
    ///
    /// Fails if the rows of a stored hour cannot be read.
    pub fn minutes(
        &self,
        from: UnixMillis,
        to: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<(UnixMillis, Minute)>, StateError> {
        let mut minutes = Vec::new();
        let mut push = |hour: HourStart, number: u8, minute: &Minute| {
            let start = UnixMillis(hour.0 + i64::from(number) * MINUTE_MS);
            if start >= from && start < to {
                minutes.push((start, minute.clone()));
            }
        };
        let first = self.zone().hour_of(from);
        let mut row_error = None;
        let last_stored = HourStart(self.hot_from().0.saturating_sub(1).min(to.0));
        if first <= last_stored {
            rows.range(
                SiteRow::Rows(first),
                SiteRow::Rows(last_stored),
                &mut |row, bytes| {
                    let SiteRow::Rows(hour) = row else {
                        return ControlFlow::Continue(());
                    };
                    match decode_minutes(&bytes) {
                        Ok(rows) => {
                            for (number, minute) in &rows {
                                push(hour, *number, minute);
                            }
                            ControlFlow::Continue(())
                        }
                        Err(source) => {
                            row_error = Some(StateError::Row { row, source });
                            ControlFlow::Break(())
                        }
                    }
                },
            )?;
        }
        if let Some(error) = row_error {
            return Err(error);
        }
        for (hour, (hot, _)) in self.hours.range(first..) {
            for (number, minute) in hot.iter() {
                push(*hour, number, minute);
            }
        }
        Ok(minutes)
    }

    /// Returns the site's totals for each minute of the last half hour.
    pub fn recent_minutes(
        &self,
        now: UnixMillis,
    ) -> impl Iterator<Item = (UnixMillis, &RecentCell)> {
        self.recent
            .minutes(now)
            .map(|(start, minute)| (start, &minute.total))
    }

    /// Returns the values of the recent minutes from `since` on, sorted by event count and then by text, and the
    /// remainder.
    #[must_use]
    pub fn recent(
        &self,
        table: RecentTable,
        since: UnixMillis,
        now: UnixMillis,
    ) -> (Vec<(Text, RecentCell)>, RecentCell) {
        let mut cells: BTreeMap<Text, RecentCell> = BTreeMap::new();
        let mut remainder = RecentCell::default();
        for (_, minute) in self
            .recent
            .minutes(now)
            .filter(|(start, _)| *start >= since)
        {
            let values = minute.table(table.into());
            remainder.merge(&values.remainder);
            for (value, cell) in &values.cells {
                let text = self.recent_text(table, *value);
                cells.entry(text).or_default().merge(cell);
            }
        }
        let mut cells: Vec<(Text, RecentCell)> = cells.into_iter().collect();
        cells.sort_by(|(one_text, one), (other_text, other)| {
            (other.events, one_text).cmp(&(one.events, other_text))
        });
        (cells, remainder)
    }

    /// Returns the log index at which an event was first accepted, unless its id has expired.
    ///
    /// # Errors
    ///
    /// Fails if the id rows cannot be read.
    pub fn find_event(
        &self,
        id: EventId,
        rows: &dyn RowReader,
    ) -> Result<Option<LogIndex>, StateError> {
        self.ids.find(id.hash(), self.leader_time, rows)
    }

    /// Returns a visitor's visit that contains an instant. This searches all in-memory runs, so it can take
    /// milliseconds.
    ///
    /// # Errors
    ///
    /// Fails if the rows of the hour cannot be read.
    pub fn visit_at(
        &self,
        visitor: VisitorId,
        time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<VisitSpan>, StateError> {
        for run in self.runs().filter(|run| run.ids.contains(&visitor.0)) {
            for visit in visits(run) {
                let first = visit
                    .segments
                    .first()
                    .map_or(i64::MAX, |segment| segment.first.time_ms);
                let last = visit
                    .segments
                    .last()
                    .map_or(i64::MIN, |segment| segment.last_ms);
                if (first..=last).contains(&time.0) {
                    return Ok(Some(VisitSpan {
                        visitor: VisitorId(visit.visitor),
                        first: UnixMillis(first),
                        last: UnixMillis(last),
                    }));
                }
            }
        }
        let hour = self.zone().hour_of(time);
        let row = SiteRow::Rows(hour);
        let Some(bytes) = rows.get(row)? else {
            return Ok(None);
        };
        let stored =
            StoredHour::decode(&bytes).map_err(|source| StateError::Row { row, source })?;
        let found = stored.rows.iter().find(|row| {
            row.ids.contains(&visitor.0) && (row.run_first_ms..=row.run_last_ms).contains(&time.0)
        });
        Ok(found.map(|row| VisitSpan {
            visitor: row
                .sums_and_facts(stored.interner.values(), HitSelection::Of(Dimension::Total))
                .map_or(visitor, |(_, facts)| facts.visitor_id()),
            first: UnixMillis(row.run_first_ms),
            last: UnixMillis(row.run_last_ms),
        }))
    }

    pub(crate) const fn values(&self) -> &Values {
        &self.values
    }

    pub(crate) fn runs(&self) -> impl Iterator<Item = &EventRun> {
        self.chunks
            .iter()
            .flat_map(|chunk| chunk.values().flatten())
    }

    fn recent_text(&self, table: RecentTable, value: ValueId) -> Text {
        let text = match table {
            RecentTable::Pages => self.values.text(value).cloned(),

            RecentTable::Countries => self.values.geo(value).map(|geo| geo.country.clone()),
        };
        text.unwrap_or_default()
    }
}

//! Accumulation of a scan's result rows.

use std::{
    mem::{replace, take},
    ops::Range,
};

use ringtail_analytics::{
    Cell, Precision,
    block::{IdMap, SegmentTotals},
};
use ringtail_proto::{Reservation, Text, UnixMillis};

use crate::{
    distinct::DistinctIds,
    groups::Groups,
    measures::VitalSamples,
    query::{ScanError, ScanRow},
};

/// The counters that every event updates. A query by page jumps between rows, so they are kept small to stay in the CPU
/// cache.
#[derive(Clone, Copy, Default)]
struct Counts {
    events: u64,
    pageviews: u64,
    visits: u32,
    /// The number of the last visit that was counted, or 0 if none.
    visit: u32,
    bucket: u32,
}

/// The less frequently used fields of a row.
struct RowDetails {
    group: u32,
    extra: Option<Box<ExtraSums>>,
}

/// The sums that few queries need.
#[derive(Clone)]
pub(crate) struct ExtraSums {
    pub(crate) cell: Cell,
    pub(crate) bounce_base_visits: u64,
    pub(crate) engaged_time_visits: u64,
    pub(crate) vitals: VitalSamples,
    pub(crate) order_marks: Vec<u64>,
}

impl Default for ExtraSums {
    fn default() -> Self {
        Self {
            cell: Cell::new(Precision::Value),
            bounce_base_visits: 0,
            engaged_time_visits: 0,
            vitals: VitalSamples::default(),
            order_marks: Vec::new(),
        }
    }
}

impl ExtraSums {
    #[inline]
    fn into_row(mut self, counts: Counts, values: Vec<Option<Text>>) -> ScanRow {
        self.cell.events += counts.events;
        self.cell.pageviews += counts.pageviews;
        self.cell.visits += u64::from(counts.visits);
        ScanRow {
            bucket: counts.bucket as usize,
            values,
            cell: self.cell,
            // This is the count for a single visit. A scan replaces it with that of the ids.
            visitors: (counts.visit > 0).into(),
            bounce_base_visits: self.bounce_base_visits,
            engaged_time_visits: self.engaged_time_visits,
            users: 0,
            vitals: self.vitals,
            order_marks: self.order_marks,
        }
    }
}

/// A row of one thread. It is much smaller than a [`ScanRow`].
#[derive(Clone)]
pub(crate) struct PartialRow {
    counts: Counts,
    pub(crate) values: Vec<Option<Text>>,
    extra: Option<Box<ExtraSums>>,
}

impl PartialRow {
    pub(crate) const fn bucket(&self) -> usize {
        self.counts.bucket as usize
    }

    /// Returns the row without its distinct ids.
    pub(crate) fn into_row(self) -> ScanRow {
        let extra = self.extra.map_or_else(ExtraSums::default, |it| *it);
        ScanRow {
            visitors: 0,
            ..extra.into_row(self.counts, self.values)
        }
    }
}

/// All result rows, by time bucket and group.
pub(crate) struct RowAccumulator {
    buckets: Vec<Range<UnixMillis>>,
    /// For each bucket, the bucket whose rows it is counted in. If this is empty, each has its own rows.
    pub(super) merged_into: Vec<u32>,
    pub(crate) lists_visitors: bool,
    /// Each row has two consecutive sets: its visitors and its users.
    pub(crate) ids: DistinctIds,
    /// The bucket of the last event. The next event is nearly always in the same one.
    last_bucket: usize,
    /// Row indexes by bucket and group.
    index_by_key: IdMap<u64, u32>,
    /// For each group, the row in which it was last counted. It is nearly always counted there again.
    latest: Vec<u32>,
    /// The number of visits begun so far.
    visits: u32,
    visitor: u64,
    /// The people of the current events, if users are counted. There are several only on a shared device.
    pub(super) users: Vec<u64>,
    /// Whether they can change within the current visit.
    pub(super) has_users_by_event: bool,
    /// Whether the current events count as a visit of a visitor.
    is_attended: bool,
    /// The first entry is a placeholder for groups that have not been counted yet.
    counts: Vec<Counts>,
    rows: Vec<RowDetails>,
    /// The number of rows that are not part of the result.
    hidden_rows: usize,
    /// The result of [`Self::take_total`], and whether it has more than counts.
    total: (ScanRow, bool),
}

/// The bucket for all times outside the range. A visit that begins there is not counted in any result row.
const OUTSIDE: u32 = u32::MAX;
/// The bucket of the placeholder row.
const NEVER: u32 = u32::MAX - 1;

impl RowAccumulator {
    pub(crate) fn new(buckets: &[Range<UnixMillis>]) -> Self {
        let mut rows = Self {
            buckets: buckets.to_vec(),
            merged_into: Vec::new(),
            lists_visitors: false,
            ids: DistinctIds::new(),
            last_bucket: 0,
            index_by_key: IdMap::default(),
            latest: Vec::new(),
            visits: 0,
            visitor: 0,
            users: Vec::new(),
            has_users_by_event: false,
            is_attended: true,
            counts: Vec::new(),
            rows: Vec::new(),
            hidden_rows: 0,
            total: (
                ExtraSums::default().into_row(Counts::default(), Vec::new()),
                false,
            ),
        };
        rows.row_index(NEVER, 0);
        rows
    }

    pub(crate) const fn len(&self) -> usize {
        self.rows.len() - self.hidden_rows
    }

    /// Returns the bucket in which an instant is counted, or `None` if it is outside the range.
    #[inline]
    pub(crate) fn bucket(&mut self, time_ms: i64) -> Option<u32> {
        let has_time =
            |bucket: &Range<UnixMillis>| bucket.start.0 <= time_ms && time_ms < bucket.end.0;
        if !self.buckets.get(self.last_bucket).is_some_and(has_time) {
            let position = self
                .buckets
                .partition_point(|bucket| bucket.end.0 <= time_ms);
            self.buckets
                .get(position)
                .filter(|bucket| has_time(bucket))?;
            self.last_bucket = position;
        }
        let merged = self.merged_into.get(self.last_bucket).copied();
        Some(merged.unwrap_or(self.last_bucket as u32))
    }

    /// Starts a new visit for the following calls to [`Self::count`].
    pub(crate) const fn begin_visit(&mut self, visitor: u64, is_attended: bool) {
        (self.visitor, self.is_attended) = (visitor, is_attended);
        self.visits += 1;
    }

    /// Counts events and page views of the current visit.
    #[inline(always)]
    pub(crate) fn count(
        &mut self,
        bucket: Option<u32>,
        group: u32,
        (events, pageviews): (u32, u32),
    ) {
        if !self.is_attended {
            return self.count_without_visit(bucket, group, events);
        }
        let mut index = self.latest.get(group as usize).copied().unwrap_or_default() as usize;
        let latest = self.counts.get(index).copied().unwrap_or_default();
        if latest.bucket != bucket.unwrap_or(OUTSIDE) {
            index = self.move_group(bucket.unwrap_or(OUTSIDE), group);
        }
        let Some(counts) = self.counts.get_mut(index) else {
            return;
        };
        if self.lists_visitors && counts.visit != self.visits {
            self.ids.add(self.visitor, 2 * index as u32);
        }
        if counts.visit != self.visits || self.has_users_by_event {
            for user in &self.users {
                self.ids.add(*user, 2 * index as u32 + 1);
            }
        }
        counts.events += u64::from(events);
        counts.pageviews += u64::from(pageviews);
        // A visit counts only in its first bucket, so this tests the group's previous row.
        counts.visits += u32::from(latest.visit != self.visits);
        counts.visit = self.visits;
    }

    /// Returns the index of a row, and creates the row if necessary.
    #[inline]
    pub(crate) fn index_of(&mut self, bucket: u32, group: u32) -> u32 {
        let latest = self.latest.get(group as usize).copied().unwrap_or_default();
        match self.counts.get(latest as usize) {
            Some(counts) if counts.bucket == bucket => latest,
            _ => self.move_group(bucket, group) as u32,
        }
    }

    /// Counts whole visits, given their visitors. Each event has the index of its visit, its rows, and whether it is a page view.
    /// The events of a visit must be adjacent.
    pub(crate) fn count_in_rows<'a>(
        &mut self,
        visitors: &[u64],
        events: impl Iterator<Item = (u32, &'a [u32], bool)>,
    ) {
        for (visit, rows, is_pageview) in events {
            let visitor = visitors.get(visit as usize).copied().unwrap_or_default();
            let number = self.visits + 1 + visit;
            // No branch depends on a row, so that the loads of several rows overlap.
            for &index in rows {
                let Some(counts) = self.counts.get_mut(index as usize) else {
                    continue;
                };
                let is_first = replace(&mut counts.visit, number) != number;
                counts.events += 1;
                counts.pageviews += u64::from(is_pageview);
                counts.visits += u32::from(is_first);
                if self.lists_visitors {
                    self.ids.add_if(is_first, visitor, 2 * index);
                }
            }
        }
        self.visits += visitors.len() as u32;
    }

    #[inline(never)]
    fn count_without_visit(&mut self, bucket: Option<u32>, group: u32, events: u32) {
        if let Some(extra) = self.extra(bucket, group) {
            extra.cell.events += u64::from(events);
        }
    }

    /// Makes the row of another bucket the group's latest, and returns its index.
    #[inline(never)]
    fn move_group(&mut self, bucket: u32, group: u32) -> usize {
        let (index, group) = (self.row_index(bucket, group), group as usize);
        if self.latest.len() <= group {
            self.latest.resize((group + 1).next_power_of_two(), 0);
        }
        if let Some(latest) = self.latest.get_mut(group) {
            *latest = index;
        }
        index as usize
    }

    /// Reserves the memory of the ids and of the samples. If the ids need too much, it drops some of their bins.
    pub(crate) fn limit_ids(
        &mut self,
        memory: &Reservation,
        bytes_max: usize,
    ) -> Result<(), ScanError> {
        let extras = self.rows.iter().filter_map(|row| row.extra.as_ref());
        let samples_bytes: usize = extras
            .map(|extra| {
                let vitals: usize = extra.vitals.0.iter().map(Vec::capacity).sum();
                vitals * size_of::<u32>() + extra.order_marks.capacity() * size_of::<u64>()
            })
            .sum();
        let mut is_compact = false;
        loop {
            let bytes = self.ids.memory_bytes();
            // Compacted lists must leave room, or every further window would compact them again.
            if bytes <= bytes_max - usize::from(is_compact) * (bytes_max / 4)
                && memory.resize(bytes + samples_bytes).is_ok()
            {
                return Ok(());
            }
            if !is_compact {
                self.ids.compact();
            } else if !self.ids.narrow() {
                return Err(ScanError::TooManyEvents);
            }
            is_compact = true;
        }
    }

    /// Returns the extra sums of a row, or `None` outside the range.
    #[inline]
    pub(crate) fn extra(&mut self, bucket: Option<u32>, group: u32) -> Option<&mut ExtraSums> {
        let bucket = bucket?;
        let latest = self.latest.get(group as usize).copied();
        let latest = latest.unwrap_or_default() as usize;
        let known = self.counts.get(latest);
        let index = if known.is_some_and(|known| known.bucket == bucket) {
            latest
        } else {
            self.row_index(bucket, group) as usize
        };
        let row = self.rows.get_mut(index)?;
        Some(row.extra.get_or_insert_default())
    }

    /// Returns the index of a row, creating the row if necessary.
    fn row_index(&mut self, bucket: u32, group: u32) -> u32 {
        let next = self.rows.len() as u32;
        let key = u64::from(bucket) << 32 | u64::from(group);
        let index = *self.index_by_key.entry(key).or_insert(next);
        if index == next {
            self.hidden_rows += usize::from(bucket >= NEVER);
            self.rows.push(RowDetails { group, extra: None });
            self.counts.push(Counts {
                bucket,
                ..Counts::default()
            });
        }
        index
    }

    /// Returns the ids, and the rows in the order of their sets. A row outside the range is `None`.
    pub(crate) fn finish(
        self,
        groups: &Groups,
    ) -> (DistinctIds, impl Iterator<Item = Option<PartialRow>>) {
        let rows = self.rows.into_iter().zip(self.counts).map(|(row, counts)| {
            (counts.bucket < NEVER).then(|| PartialRow {
                counts,
                values: groups.values(row.group),
                extra: row.extra,
            })
        });
        (self.ids, rows)
    }

    /// Returns and resets the only row of a query with one bucket and no groups.
    #[inline]
    pub(crate) fn take_total(&mut self) -> &ScanRow {
        let found = self
            .rows
            .iter_mut()
            .zip(&mut self.counts)
            .find(|(_, counts)| counts.bucket == 0);
        let (extra, counts) = found
            .map(|(row, counts)| (row.extra.take(), take(counts)))
            .unwrap_or_default();
        self.set_total(extra, counts)
    }

    /// Returns the row that [`Self::take_total`] would return after one visit with these sums and no other measure.
    #[inline]
    pub(crate) fn total_of_visit(&mut self, totals: &SegmentTotals) -> &ScanRow {
        let visits = u32::from(totals.events > 0);
        let counts = Counts {
            events: totals.events.into(),
            pageviews: totals.pageviews.into(),
            visits,
            visit: visits,
            bucket: 0,
        };
        self.set_total(None, counts)
    }

    #[inline(always)]
    fn set_total(&mut self, extra: Option<Box<ExtraSums>>, counts: Counts) -> &ScanRow {
        let (total, had_extra) = &mut self.total;
        if replace(had_extra, extra.is_some()) || *had_extra {
            *total = extra.unwrap_or_default().into_row(counts, Vec::new());
        } else {
            // Building a whole row takes as long as counting its visit.
            let cell = &mut total.cell;
            (cell.events, cell.pageviews, cell.visits) =
                (counts.events, counts.pageviews, counts.visits.into());
            total.visitors = (counts.visit > 0).into();
        }
        total
    }
}

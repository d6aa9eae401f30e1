//! Accumulation of a scan's result rows.

use std::{mem::take, ops::Range};

use ringtail_analytics::{Cell, Precision, block::IdMap};
use ringtail_proto::{Text, UnixMillis};

use crate::{
    groups::Groups,
    measures::{UserCount, VitalSamples},
    query::ScanRow,
};

/// The counters that every event updates. A query by page jumps between rows, so they are kept small to stay in the CPU
/// cache.
#[derive(Clone, Copy, Default)]
struct Counts {
    events: u64,
    pageviews: u64,
    visits: u32,
    visitors: u32,
    /// The number of the last visit that was counted, or 0 if none.
    visit: u32,
    bucket: u32,
}

impl Counts {
    /// Adds events of a visit. `first_visit` is the number of the visitor's first visit.
    fn add(
        &mut self,
        (events, pageviews): (u32, u32),
        is_first: bool,
        (visit, first_visit): (u32, u32),
    ) {
        self.events += u64::from(events);
        self.pageviews += u64::from(pageviews);
        self.visits += u32::from(is_first);
        self.visitors += u32::from(self.visit < first_visit);
        self.visit = visit;
    }
}

/// The less frequently used fields of a row.
struct RowDetails {
    group: u32,
    extra: Option<Box<ExtraSums>>,
}

/// The sums that few queries need.
pub(crate) struct ExtraSums {
    pub(crate) cell: Cell,
    pub(crate) bounce_base_visits: u64,
    pub(crate) engaged_time_visits: u64,
    pub(crate) vitals: VitalSamples,
    users: UserCount,
    /// The last visitor that was counted in `users`.
    linked_visitor: Option<u64>,
}

impl Default for ExtraSums {
    fn default() -> Self {
        Self {
            cell: Cell::new(Precision::Value),
            bounce_base_visits: 0,
            engaged_time_visits: 0,
            vitals: VitalSamples::default(),
            users: UserCount::default(),
            linked_visitor: None,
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
            visitors: counts.visitors.into(),
            bounce_base_visits: self.bounce_base_visits,
            engaged_time_visits: self.engaged_time_visits,
            users: self.users,
            vitals: self.vitals,
        }
    }
}

/// All result rows, by time bucket and group.
pub(crate) struct RowAccumulator<'a> {
    buckets: &'a [Range<UnixMillis>],
    /// For each bucket, the bucket whose rows it is counted in. If this is empty, each has its own rows.
    pub(super) merged_into: &'a [u32],
    /// The bucket of the last event. The next event is nearly always in the same one.
    last_bucket: usize,
    /// Row indexes by bucket and group.
    index_by_key: IdMap<u64, u32>,
    /// For each group, the row in which it was last counted. It is nearly always counted there again.
    latest: Vec<u32>,
    /// The number of visits begun so far, and the number of the current visitor's first visit.
    visits: u32,
    first_visit: u32,
    visitor: Option<u64>,
    /// The users of the current visit, if users are counted. It has several only on a shared device.
    pub(super) users: Vec<u64>,
    /// Whether the current events count as a visit of a visitor.
    is_attended: bool,
    /// The first entry is a placeholder for groups that have not been counted yet.
    counts: Vec<Counts>,
    rows: Vec<RowDetails>,
    /// The number of rows that are not part of the result.
    hidden_rows: usize,
}

/// The bucket for all times outside the range. A visit that begins there is not counted in any result row.
const OUTSIDE: u32 = u32::MAX;
/// The bucket of the placeholder row.
const NEVER: u32 = u32::MAX - 1;

impl<'a> RowAccumulator<'a> {
    pub(crate) fn new(buckets: &'a [Range<UnixMillis>]) -> Self {
        let mut rows = Self {
            buckets,
            merged_into: &[],
            last_bucket: 0,
            index_by_key: IdMap::default(),
            latest: Vec::new(),
            visits: 0,
            first_visit: 0,
            visitor: None,
            users: Vec::new(),
            is_attended: true,
            counts: Vec::new(),
            rows: Vec::new(),
            hidden_rows: 0,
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

    /// Starts a new visit for the following calls to [`Self::count`]. The visits of a visitor must be consecutive.
    pub(crate) fn begin_visit(&mut self, visitor: u64, is_attended: bool) {
        self.is_attended = is_attended;
        self.visits += 1;
        if self.visitor != Some(visitor) {
            (self.visitor, self.first_visit) = (Some(visitor), self.visits);
        }
    }

    /// Counts events and page views of the current visit.
    #[inline]
    pub(crate) fn count(&mut self, bucket: Option<u32>, group: u32, counted: (u32, u32)) {
        if !self.is_attended {
            return self.count_without_visit(bucket, group, counted);
        }
        if !self.users.is_empty() {
            self.count_users(bucket, group);
        }
        let bucket = bucket.unwrap_or(OUTSIDE);
        let latest = self.latest.get(group as usize).copied();
        let latest = latest.unwrap_or_default() as usize;
        let (visit, first_visit) = (self.visits, self.first_visit);
        let mut is_first = true;
        if let Some(counts) = self.counts.get_mut(latest) {
            is_first = counts.visit != visit;
            if counts.bucket == bucket {
                return counts.add(counted, is_first, (visit, first_visit));
            }
        }
        self.count_in_other_row(bucket, group, counted, is_first);
    }

    #[inline(never)]
    fn count_without_visit(&mut self, bucket: Option<u32>, group: u32, (events, _): (u32, u32)) {
        if let Some(extra) = self.extra(bucket, group) {
            extra.cell.events += u64::from(events);
        }
    }

    #[inline(never)]
    fn count_users(&mut self, bucket: Option<u32>, group: u32) {
        let (visitor, users) = (self.visitor, take(&mut self.users));
        if let Some(extra) = self.extra(bucket, group) {
            extra.users.linked_visitors += u64::from(extra.linked_visitor != visitor);
            extra.linked_visitor = visitor;
            extra.users.people.extend(&users);
        }
        self.users = users;
    }

    /// Counts in a row other than the one in which the group was last counted.
    #[inline(never)]
    fn count_in_other_row(&mut self, bucket: u32, group: u32, counted: (u32, u32), is_first: bool) {
        let (visit, first_visit) = (self.visits, self.first_visit);
        let index = self.row_index(bucket, group);
        let group = group as usize;
        if self.latest.len() <= group {
            self.latest.resize((group + 1).next_power_of_two(), 0);
        }
        if let (Some(latest), Some(counts)) = (
            self.latest.get_mut(group),
            self.counts.get_mut(index as usize),
        ) {
            *latest = index;
            counts.add(counted, is_first, (visit, first_visit));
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

    pub(crate) fn finish(self, groups: &Groups) -> impl Iterator<Item = ScanRow> {
        let rows = self.rows.into_iter().zip(self.counts);
        let rows = rows.filter(|(_, counts)| counts.bucket < NEVER);
        rows.map(|(row, counts)| {
            row.extra
                .unwrap_or_default()
                .into_row(counts, groups.values(row.group))
        })
    }

    /// Returns and resets the only row of a query with one bucket and no groups.
    #[inline]
    pub(crate) fn take_total(&mut self) -> ScanRow {
        let found = self
            .rows
            .iter_mut()
            .zip(&mut self.counts)
            .find(|(_, counts)| counts.bucket == 0);
        let (extra, counts) = found
            .map(|(row, counts)| (row.extra.as_deref_mut(), take(counts)))
            .unwrap_or_default();
        extra
            .map(take)
            .unwrap_or_default()
            .into_row(counts, Vec::new())
    }
}

//! The rows of an answer while they grow.

use std::ops::Range;

use ringtail_proto::UnixMillis;

use crate::{Cell, Precision, state::id_hash::IdMap};

use super::{groups::Groups, question::Tally};

/// What each event adds to. A question by page jumps from one to the other, so that few bytes keep them at hand.
#[derive(Clone, Copy, Default)]
struct Counts {
    events: u64,
    pageviews: u64,
    visits: u32,
    visitors: u32,
    /// The latest visit that was counted; 0 before any.
    visit: u32,
    bucket: u32,
}

impl Counts {
    /// For a visit, and the first one of its visitor.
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

/// The rest of a row.
struct Row {
    group: u32,
    more: Option<Box<More>>,
}

/// What few questions ask for.
pub(super) struct More {
    pub(super) cell: Cell,
    pub(super) entered: u64,
    pub(super) readers: u64,
}

impl More {
    fn new() -> Box<Self> {
        Box::new(Self {
            cell: Cell::new(Precision::Value),
            entered: 0,
            readers: 0,
        })
    }
}

/// All rows, by time and group.
pub(super) struct Rows<'a> {
    buckets: &'a [Range<UnixMillis>],
    /// Where the last event was: the next one is there, too, nearly always.
    last_bucket: usize,
    /// By bucket and group.
    places: IdMap<u64, u32>,
    /// By group, where its row is in which it was counted last: it is counted there again, nearly always.
    latest: Vec<u32>,
    /// How many visits have begun, and which of them was the visitor's first.
    visits: u32,
    first_visit: u32,
    visitor: Option<u64>,
    /// The first ones are nobody's: those of groups that were not counted yet.
    counts: Vec<Counts>,
    rows: Vec<Row>,
    /// How many rows are no part of the answer.
    left_out: usize,
}

/// Stands for all time out of the range: a visit that begins there is counted nowhere.
const OUTSIDE: u32 = u32::MAX;
/// No time at all.
const NEVER: u32 = u32::MAX - 1;

impl<'a> Rows<'a> {
    pub(super) fn new(buckets: &'a [Range<UnixMillis>]) -> Self {
        let mut rows = Self {
            buckets,
            last_bucket: 0,
            places: IdMap::default(),
            latest: Vec::new(),
            visits: 0,
            first_visit: 0,
            visitor: None,
            counts: Vec::new(),
            rows: Vec::new(),
            left_out: 0,
        };
        rows.place(NEVER, 0);
        rows
    }

    pub(super) const fn len(&self) -> usize {
        self.rows.len() - self.left_out
    }

    /// The bucket of an instant; none outside of the range.
    #[inline]
    pub(super) fn bucket(&mut self, time_ms: i64) -> Option<u32> {
        let has_time =
            |bucket: &Range<UnixMillis>| bucket.start.0 <= time_ms && time_ms < bucket.end.0;
        if self.buckets.get(self.last_bucket).is_some_and(has_time) {
            return Some(self.last_bucket as u32);
        }
        let position = self
            .buckets
            .partition_point(|bucket| bucket.end.0 <= time_ms);
        let is_inside = self.buckets.get(position).is_some_and(has_time);
        is_inside.then(|| {
            self.last_bucket = position;
            position as u32
        })
    }

    /// What [counts](Self::count) from now on is another visit; those of a visitor follow each other.
    pub(super) fn begin_visit(&mut self, visitor: u64) {
        self.visits += 1;
        if self.visitor != Some(visitor) {
            (self.visitor, self.first_visit) = (Some(visitor), self.visits);
        }
    }

    /// Counts events and page views of the visit.
    #[inline]
    pub(super) fn count(&mut self, bucket: Option<u32>, group: u32, counted: (u32, u32)) {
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
        self.count_elsewhere(bucket, group, counted, is_first);
    }

    /// In another row than the group was counted in last.
    #[inline(never)]
    fn count_elsewhere(&mut self, bucket: u32, group: u32, counted: (u32, u32), is_first: bool) {
        let (visit, first_visit) = (self.visits, self.first_visit);
        let place = self.place(bucket, group);
        let group = group as usize;
        if self.latest.len() <= group {
            self.latest.resize((group + 1).next_power_of_two(), 0);
        }
        if let (Some(latest), Some(counts)) = (
            self.latest.get_mut(group),
            self.counts.get_mut(place as usize),
        ) {
            *latest = place;
            counts.add(counted, is_first, (visit, first_visit));
        }
    }

    /// The rest of a row; none outside of the range.
    #[inline]
    pub(super) fn more(&mut self, bucket: Option<u32>, group: u32) -> Option<&mut More> {
        let bucket = bucket?;
        let latest = self.latest.get(group as usize).copied();
        let latest = latest.unwrap_or_default() as usize;
        let known = self.counts.get(latest);
        let place = match known.is_some_and(|known| known.bucket == bucket) {
            true => latest,
            false => self.place(bucket, group) as usize,
        };
        let row = self.rows.get_mut(place)?;
        Some(row.more.get_or_insert_with(More::new))
    }

    /// Where a row is, made when it is missing.
    fn place(&mut self, bucket: u32, group: u32) -> u32 {
        let next = self.rows.len() as u32;
        let key = u64::from(bucket) << 32 | u64::from(group);
        let place = *self.places.entry(key).or_insert(next);
        if place == next {
            self.left_out += usize::from(bucket >= NEVER);
            self.rows.push(Row { group, more: None });
            self.counts.push(Counts {
                bucket,
                ..Counts::default()
            });
        }
        place
    }

    pub(super) fn finish(self, groups: &Groups) -> impl Iterator<Item = Tally> {
        let rows = self.rows.into_iter().zip(self.counts);
        let rows = rows.filter(|(_, counts)| counts.bucket < NEVER);
        rows.map(|(row, counts)| {
            let mut more = row.more.unwrap_or_else(More::new);
            more.cell.events += counts.events;
            more.cell.pageviews += counts.pageviews;
            more.cell.visits += u64::from(counts.visits);
            Tally {
                bucket: counts.bucket as usize,
                values: groups.values(row.group),
                cell: more.cell,
                visitors: counts.visitors.into(),
                entered: more.entered,
                readers: more.readers,
            }
        })
    }
}

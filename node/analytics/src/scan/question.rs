//! What can be asked of visits, and what comes back.

use std::ops::Range;

use hashbrown::HashMap;
use ringtail_proto::{HourStart, Text, UnixMillis};

use crate::{Cell, Dimension, Goal, StateError, rows::event_columns::EventColumn, zone::HOUR_MS};

use super::{block::ColumnSet, field::Field, filter::Filter};

/// What is to be counted.
#[derive(Clone, Debug)]
pub struct Question {
    /// Which events count.
    pub filter: Filter,
    /// What their numbers are broken down by.
    pub by: Vec<Field>,
    /// Spans of time in order, without gaps.
    pub buckets: Vec<Range<UnixMillis>>,
    /// The site's goals.
    pub goals: Vec<Goal>,
    /// What is wanted beside events, page views, visits and visitors.
    pub measures: Vec<Measure>,
}

/// Numbers that cost a look at more of each event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// Money.
    Revenue,
    /// Bounces, durations and page views of whole visits.
    WholeVisits,
    /// Engaged visits among them.
    EngagedVisits,
    /// Scroll depth and engaged time.
    Reading,
}

/// What a scan may take.
pub struct ScanLimits<'a> {
    /// Most rows.
    pub rows_max: usize,
    /// Asked now and then, and may block: true ends the scan.
    pub is_over: &'a (dyn Fn() -> bool + Sync),
}

impl ScanLimits<'_> {
    /// Fails when the scan is to end, or has too many rows.
    pub(super) fn check(&self, rows: usize) -> Result<(), ScanError> {
        if (self.is_over)() {
            return Err(ScanError::Ended);
        }
        match rows > self.rows_max {
            true => Err(ScanError::TooManyRows),
            false => Ok(()),
        }
    }
}

/// Why there is no answer.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ScanError {
    /// More rows than wanted.
    #[error("the answer has too many rows")]
    TooManyRows,
    /// Nobody waits for the answer, or it took too long.
    #[error("the scan was ended")]
    Ended,
    /// A row is damaged.
    #[error(transparent)]
    Rows(#[from] StateError),
}

/// The numbers of one bucket and one combination of values.
#[derive(Clone, Debug)]
pub struct Tally {
    /// Position of the bucket.
    pub bucket: usize,
    /// One for each field; none for values that a cap has put together.
    pub values: Vec<Option<Text>>,
    /// The sums; its visitors are left empty.
    pub cell: Cell,
    /// Exactly so many distinct visitors had an event.
    pub visitors: u64,
    /// Visits behind the bounces: under a filter on pages those that enter by one of them.
    pub entered: u64,
    /// Visits behind the engaged time.
    pub readers: u64,
}

/// Bucket and values of a row.
type Place = (usize, Vec<Option<Text>>);

/// The answer to a question.
#[derive(Clone, Debug, Default)]
pub struct Scanned {
    /// Rows in which something happened.
    pub rows: Vec<Tally>,
    /// Events in the range that the question could not look at, beyond the first thousand of a visit's hour.
    pub unlisted_events: u64,
    /// The last hour in the range with events from before they were listed, if the question has to look at them.
    pub last_unlisted_hour: Option<HourStart>,
}

impl Question {
    /// True when a measure is wanted.
    pub(super) fn wants(&self, measure: Measure) -> bool {
        self.measures.contains(&measure)
    }

    /// True when it looks at the pages by which visits enter or end.
    pub(super) fn looks_at_entries(&self) -> bool {
        let looks = |field: &Field| {
            field.is_of_entries() || self.wants(Measure::WholeVisits) && field.is_of_pages()
        };
        self.by.iter().any(looks) || self.filter.looks_at(looks)
    }

    /// True when one of the hours from one instant to another lies in several buckets, or only in part in one.
    pub(super) fn cuts(&self, hours: &Range<i64>) -> bool {
        let ends_before = |bucket: &Range<UnixMillis>| bucket.end.0 <= hours.start;
        let next = self.buckets.partition_point(ends_before);
        let buckets = self.buckets.iter().skip(next);
        let mut buckets = buckets.take_while(|bucket| bucket.start.0 < hours.end);
        let is_within = |edge: UnixMillis| {
            let is_between = hours.start < edge.0 && edge.0 < hours.end;
            is_between && (edge.0 - hours.start) % HOUR_MS != 0
        };
        buckets.any(|bucket| is_within(bucket.start) || is_within(bucket.end))
    }

    /// What it looks at in a block of these hours.
    pub(super) fn columns(&self, hours: &Range<i64>) -> ColumnSet {
        let mut columns = ColumnSet::default();
        if self.cuts(hours) || self.looks_at_entries() {
            columns.add_times();
        }
        let mut add_field = |field: &Field| {
            columns.add(match field {
                Field::Goal => &[EventColumn::Name, EventColumn::Page],
                Field::Property(_) | Field::PropertyName | Field::Revenue | Field::Currency => {
                    &[EventColumn::Details]
                }
                Field::EntryHostname | Field::ExitHostname => {
                    &[EventColumn::Page, EventColumn::Hostname]
                }
                Field::Dimension(dimension) => match dimension {
                    Dimension::Page | Dimension::EntryPage | Dimension::ExitPage => {
                        &[EventColumn::Page]
                    }
                    Dimension::Hostname => &[EventColumn::Page, EventColumn::Hostname],
                    Dimension::EventName => &[EventColumn::Name],
                    _ => &[],
                },
            });
        };
        self.by.iter().for_each(&mut add_field);
        self.filter.each_field(&mut add_field);
        for measure in &self.measures {
            match measure {
                Measure::WholeVisits => {}
                Measure::Revenue => columns.add(&[EventColumn::Details]),
                Measure::EngagedVisits => columns.add(&[
                    EventColumn::Name,
                    EventColumn::Page,
                    EventColumn::Details,
                    EventColumn::Engaged,
                ]),
                Measure::Reading => {
                    columns.add(&[EventColumn::Page, EventColumn::Engaged, EventColumn::Scroll])
                }
            }
        }
        columns
    }
}

impl Scanned {
    /// The answer of all shards: each visitor is in one of them.
    ///
    /// # Errors
    /// When a limit is reached.
    pub fn merge(mut shards: Vec<Self>, limits: &ScanLimits<'_>) -> Result<Self, ScanError> {
        if shards.len() <= 1 {
            return Ok(shards.pop().unwrap_or_default());
        }
        let mut whole = Self::default();
        let most = shards.iter().map(|shard| shard.rows.len()).max();
        let mut places: HashMap<Place, usize> = HashMap::with_capacity(most.unwrap_or(0));
        for shard in shards {
            whole.unlisted_events += shard.unlisted_events;
            whole.last_unlisted_hour = whole.last_unlisted_hour.max(shard.last_unlisted_hour);
            for row in shard.rows {
                let next = whole.rows.len();
                let place = *places
                    .entry((row.bucket, row.values.clone()))
                    .or_insert(next);
                match whole.rows.get_mut(place) {
                    Some(known) => known.merge(&row),
                    None => whole.rows.push(row),
                }
                limits.check(whole.rows.len())?;
            }
        }
        Ok(whole)
    }
}

impl Tally {
    fn merge(&mut self, other: &Self) {
        self.cell.merge(&other.cell);
        self.visitors += other.visitors;
        self.entered += other.entered;
        self.readers += other.readers;
    }
}

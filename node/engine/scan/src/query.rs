//! Scan queries and their results.

use std::ops::Range;

use hashbrown::HashMap;
use ringtail_analytics::{
    Cell, Dimension, Goal, HOUR_MS, StateError,
    block::{ColumnSet, EventColumn},
};
use ringtail_proto::{HourStart, Text, UnixMillis};

use crate::{
    field::Field,
    filter::Filter,
    measures::{UserCount, VitalSamples},
};

/// A query over a site's visits.
#[derive(Clone, Debug)]
pub struct ScanQuery {
    /// The filter that selects the events to count.
    pub filter: Filter,
    /// The fields to group by.
    pub group_by: Vec<Field>,
    /// The time buckets, in order and without gaps.
    pub buckets: Vec<Range<UnixMillis>>,
    /// The site's goals.
    pub goals: Vec<Goal>,
    /// The measures to compute in addition to events, page views, visits and visitors.
    pub measures: Vec<Measure>,
}

/// An optional group of metrics that needs more columns of each event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// Revenue sums.
    Revenue,
    /// Bounces, durations and page views of whole visits.
    WholeVisits,
    /// The number of engaged visits.
    EngagedVisits,
    /// Scroll depth and engaged time.
    Engagement,
    /// Distinct users. The scan needs [`People`](super::People).
    Users,
    /// The samples of the Web Vitals.
    WebVitals,
}

/// The resource limits of a scan.
pub struct ScanLimits<'a> {
    /// The maximum number of result rows.
    pub rows_max: usize,
    /// Polled periodically and allowed to block. Returning `true` cancels the scan.
    pub is_cancelled: &'a (dyn Fn() -> bool + Sync),
}

impl ScanLimits<'_> {
    /// Fails if the scan is cancelled or has too many rows.
    pub(crate) fn check(&self, rows: usize) -> Result<(), ScanError> {
        if (self.is_cancelled)() {
            return Err(ScanError::Cancelled);
        }
        if rows > self.rows_max {
            Err(ScanError::TooManyRows)
        } else {
            Ok(())
        }
    }
}

/// The reason why a scan failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ScanError {
    /// The result exceeds the row limit.
    #[error("the result has too many rows")]
    TooManyRows,
    /// An analysis exceeds its memory limit.
    #[error("the period has too many events")]
    TooManyEvents,
    /// An analysis needs the events of an hour that predates event lists.
    #[error("an hour is stored only as totals")]
    OnlyTotals,
    /// The caller went away or the scan timed out.
    #[error("the scan was cancelled")]
    Cancelled,
    /// A stored row is corrupt.
    #[error(transparent)]
    Rows(#[from] StateError),
}

/// The metrics of one bucket and one combination of values.
#[derive(Clone, Debug)]
pub struct ScanRow {
    /// The index of the bucket.
    pub bucket: usize,
    /// One value per field, or `None` for values folded into the remainder.
    pub values: Vec<Option<Text>>,
    /// The sums. The cell's visitor set is empty.
    pub cell: Cell,
    /// The exact number of distinct visitors with an event.
    pub visitors: u64,
    /// The denominator of the bounce rate. Under a page filter, only visits that enter on a matching page count.
    pub bounce_base_visits: u64,
    /// The number of visits that contribute to the engaged time.
    pub engaged_time_visits: u64,
    /// The distinct users, if they were requested.
    pub users: UserCount,
    /// The samples of the Web Vitals, if they were requested.
    pub vitals: VitalSamples,
}

/// The bucket and values of a row.
type RowKey = (usize, Vec<Option<Text>>);

/// The result of a scan.
#[derive(Clone, Debug, Default)]
pub struct ScanResult {
    /// The non-empty rows.
    pub rows: Vec<ScanRow>,
    /// The number of events in the range that the query could not inspect, because only the first thousand of a visit's
    /// hour are listed.
    pub unlisted_events: u64,
    /// The last hour in the range with events that predate event lists, if the query needs individual events.
    pub last_unlisted_hour: Option<HourStart>,
}

impl ScanQuery {
    /// Returns whether the query requests a measure.
    pub(crate) fn has_measure(&self, measure: Measure) -> bool {
        self.measures.contains(&measure)
    }

    /// Returns whether the query needs the entry or exit pages of visits.
    pub(crate) fn needs_entry_or_exit_pages(&self) -> bool {
        let is_needed = |field: &Field| {
            field.is_entry_or_exit_field()
                || self.has_measure(Measure::WholeVisits) && field.is_page_field()
        };
        self.group_by.iter().any(is_needed) || self.filter.uses_field(is_needed)
    }

    /// Returns whether a bucket boundary falls inside one of these hours.
    pub(crate) fn splits_an_hour(&self, hours: &Range<i64>) -> bool {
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

    /// Returns the columns that the query needs from a block of these hours.
    pub(crate) fn columns(&self, hours: &Range<i64>) -> ColumnSet {
        let mut columns = ColumnSet::default();
        if self.splits_an_hour(hours) || self.needs_entry_or_exit_pages() {
            columns.add_times();
        }
        let mut add_field = |field: &Field| {
            columns.add(match field {
                Field::Goal => &[EventColumn::Name, EventColumn::Page, EventColumn::Details],
                Field::Property(_)
                | Field::PropertyName
                | Field::Revenue
                | Field::Currency
                | Field::Title
                | Field::SearchTerm
                | Field::Item(_)
                | Field::WholeItem
                | Field::OrderMark => &[EventColumn::Details],
                Field::History(_) => &[],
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
        self.group_by.iter().for_each(&mut add_field);
        self.filter.for_each_field(&mut add_field);
        for measure in &self.measures {
            match measure {
                Measure::WholeVisits | Measure::Users => {}
                Measure::Revenue => columns.add(&[EventColumn::Details]),
                Measure::WebVitals => columns.add(&[EventColumn::Details, EventColumn::Page]),
                Measure::EngagedVisits => columns.add(&[
                    EventColumn::Name,
                    EventColumn::Page,
                    EventColumn::Details,
                    EventColumn::Engaged,
                ]),
                Measure::Engagement => {
                    columns.add(&[EventColumn::Page, EventColumn::Engaged, EventColumn::Scroll])
                }
            }
        }
        columns
    }
}

impl ScanResult {
    /// Merges the results of all shards. Each visitor belongs to exactly one shard.
    ///
    /// # Errors
    ///
    /// Fails if a limit is reached.
    pub fn merge(mut shards: Vec<Self>, limits: &ScanLimits<'_>) -> Result<Self, ScanError> {
        if shards.len() <= 1 {
            return Ok(shards.pop().unwrap_or_default());
        }
        let mut merged = Self::default();
        let largest_shard_rows = shards.iter().map(|shard| shard.rows.len()).max();
        let mut index_by_key: HashMap<RowKey, usize> =
            HashMap::with_capacity(largest_shard_rows.unwrap_or(0));
        for shard in shards {
            merged.unlisted_events += shard.unlisted_events;
            merged.last_unlisted_hour = merged.last_unlisted_hour.max(shard.last_unlisted_hour);
            for row in shard.rows {
                let next = merged.rows.len();
                let index = *index_by_key
                    .entry((row.bucket, row.values.clone()))
                    .or_insert(next);
                match merged.rows.get_mut(index) {
                    Some(known) => known.merge(&row),
                    None => merged.rows.push(row),
                }
                limits.check(merged.rows.len())?;
            }
        }
        Ok(merged)
    }
}

impl ScanRow {
    fn merge(&mut self, other: &Self) {
        self.cell.merge(&other.cell);
        self.visitors += other.visitors;
        self.bounce_base_visits += other.bounce_base_visits;
        self.engaged_time_visits += other.engaged_time_visits;
        self.users.merge(&other.users);
        self.vitals.merge(&other.vitals);
    }
}

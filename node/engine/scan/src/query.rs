//! Scan queries and their results.

use std::ops::Range;

use ringtail_analytics::{
    Cell, Dimension, Goal, HOUR_MS, StateError,
    block::{ColumnSet, Description, EventColumn},
};
use ringtail_proto::{HourStart, OutOfMemory, Reservation, Text, UnixMillis};
use xxhash_rust::xxh3::xxh3_128;

use crate::{field::Field, filter::Filter, measures::VitalSamples, windows::BlockForm};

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
    /// The [marks](ringtail_analytics::SaleOrigin::mark) of the orders.
    OrderMarks,
}

/// The reason why a scan failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ScanError {
    /// The result exceeds the row limit.
    #[error("the result has too many rows")]
    TooManyRows,
    /// The query exceeds the memory budget, or reads too much for a short query.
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
    /// The distinct users, if they were requested. A visitor who is not linked to a user counts as one.
    pub users: u64,
    /// The samples of the Web Vitals, if they were requested.
    pub vitals: VitalSamples,
    /// The marks of the orders in no particular order, if they were requested.
    pub order_marks: Vec<u64>,
}

/// The result of a scan.
#[derive(Debug, Default)]
pub struct ScanResult {
    /// The non-empty rows.
    pub rows: Vec<ScanRow>,
    /// The number of events in the range that the query could not inspect, because only the first thousand of a visit's
    /// hour are listed.
    pub unlisted_events: u64,
    /// The last hour in the range with events that predate event lists, if the query needs individual events.
    pub last_unlisted_hour: Option<HourStart>,
    /// Whether an hour has folded some values that the query needs into its remainder.
    pub lacks_values: bool,
    pub(crate) memory: Vec<Reservation>,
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
        self.uses_field(is_needed)
    }

    /// Returns whether the filter or the groups use a field that satisfies `predicate`.
    pub fn uses_field(&self, predicate: impl Fn(&Field) -> bool) -> bool {
        self.group_by.iter().any(&predicate) || self.filter.uses_field(predicate)
    }

    /// Returns whether the filter and the groups use no field of events.
    pub(crate) fn has_only_visit_fields(&self) -> bool {
        self.filter.split().1.is_everything() && !self.group_by.iter().any(Field::is_event_field)
    }

    /// Returns one of the descriptions that the query reads.
    pub(crate) fn description(&self) -> Option<Description> {
        let mut found = self.group_by.iter().find_map(Field::description);
        self.filter
            .for_each_field(&mut |field| found = found.or(field.description()));
        self.has_measure(Measure::WebVitals)
            .then_some(Description::WebVitals)
            .or(found)
    }

    /// Returns the fastest form of blocks that has all values of the query.
    pub(crate) fn block_form(&self) -> BlockForm {
        let needs_other_details = |only| {
            let reads_details = |field: &Field| {
                field.column() == Some(EventColumn::Details)
                    || matches!(field, Field::Goal | Field::PropertyName)
            };
            self.uses_field(|field| reads_details(field) && field.description() != Some(only))
                || [
                    Measure::Revenue,
                    Measure::OrderMarks,
                    Measure::EngagedVisits,
                ]
                .into_iter()
                .any(|it| self.has_measure(it))
        };
        match self.description() {
            _ if self.needs_only_sales() => BlockForm::Sales,
            None => BlockForm::Joined,
            Some(description) if needs_other_details(description) => BlockForm::Hours,
            Some(description) => BlockForm::Described(description),
        }
    }

    /// Returns a hash of everything but the buckets, if the filter has a [key](Filter::key).
    pub(crate) fn key(&self) -> Option<u128> {
        let Self {
            filter,
            group_by,
            goals,
            measures,
            buckets: _,
        } = self;
        Some(xxh3_128(
            format!("{} {group_by:?} {goals:?} {measures:?}", filter.key()?).as_bytes(),
        ))
    }

    /// Returns whether the events with revenue or an order, and the attributes of their visits, decide the result.
    fn needs_only_sales(&self) -> bool {
        self.filter.result_without_sale(&self.goals) == Some(false)
            && !self.filter.tests_other_events()
            && !self.needs_entry_or_exit_pages()
            && self
                .measures
                .iter()
                .all(|it| matches!(it, Measure::Revenue | Measure::Users | Measure::OrderMarks))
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
    pub(crate) fn columns(&self, hours: &Range<i64>, goals_need_pages: bool) -> ColumnSet {
        let mut columns = ColumnSet::default();
        if self.splits_an_hour(hours) || self.needs_entry_or_exit_pages() {
            columns.add_times();
        }
        let mut add_field = |field: &Field| {
            columns.add(match field {
                Field::Goal if goals_need_pages => {
                    &[EventColumn::Name, EventColumn::Page, EventColumn::Details]
                }
                Field::Goal => &[EventColumn::Name, EventColumn::Details],
                Field::Property(_)
                | Field::PropertyName
                | Field::Revenue
                | Field::Currency
                | Field::Title
                | Field::SearchTerm
                | Field::Item(_)
                | Field::WholeItem
                | Field::OrderMark => &[EventColumn::Details],
                Field::History(_) => return,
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
                Measure::Revenue | Measure::OrderMarks => columns.add(&[EventColumn::Details]),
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
    /// Returns a copy of the rows that have events. It holds no reservation, so the result must be small.
    #[must_use]
    pub fn rows_with_events(&self) -> Self {
        Self {
            rows: self
                .rows
                .iter()
                .filter(|row| row.cell.events > 0)
                .cloned()
                .collect(),
            memory: Vec::new(),
            ..*self
        }
    }
}

impl From<OutOfMemory> for ScanError {
    fn from(_: OutOfMemory) -> Self {
        Self::TooManyEvents
    }
}

impl ScanRow {
    pub(crate) fn add_sums(&mut self, other: &Self) {
        self.cell.merge(&other.cell);

        self.bounce_base_visits += other.bounce_base_visits;
        self.engaged_time_visits += other.engaged_time_visits;

        self.vitals.merge(&other.vitals);
        self.order_marks.extend(&other.order_marks);
    }
}

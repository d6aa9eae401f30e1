//! Computes result rows from stored sums: hour, day and month cells, per-minute totals, and recent per-value counts.

use std::sync::Arc;

use ringtail_analytics::{
    Cell, CellTable, Dimension, HOUR_MS, Minute, Precision, RecentCell, RecentTable,
};
use ringtail_proto::{Text, UnixMillis};

use crate::{
    buckets::Bucket,
    cells::CellReader,
    count::{Labeler, RowValue, SpanResult},
    error::{QueryError, invalid},
    filter::SingleValueFilter,
    groups::GroupVisitors,
    metric::{Denominators, MetricInputs, VisitorCount},
    plan::{Grain, QueryPlan, Span},
};

/// The length of the day on which clocks go forward.
const SHORTEST_DAY_MS: i64 = 23 * HOUR_MS;

impl SpanResult {
    /// Counts a span from the sums of the given granularity.
    pub(crate) fn from_sums(
        plan: &QueryPlan,
        span: &Span,
        grain: Grain,
        cells: &CellReader<'_>,
    ) -> Result<Self, QueryError> {
        let dimension = plan.cell_dimension().and_then(|value| value.dimension);
        let minutes = match grain {
            Grain::Hours => Vec::new(),
            Grain::Minutes | Grain::Recent(_) => {
                let range = span.range;
                cells.source.minutes(range.start, range.end, cells.rows)?
            }
        };
        let counter = SumCounter {
            plan,
            span,
            grain,
            cells,
            minutes,
        };
        let bounds = (span.range.start, span.range.end);
        let range_total = if plan.metrics.iter().any(|metric| metric.is_share()) {
            Some(counter.total(bounds.0, bounds.1)?)
        } else {
            None
        };
        let range = range_total
            .as_ref()
            .map_or_else(VisitorCount::default, |total| {
                VisitorCount::from_cell(total, None, spans_a_day(bounds.0, bounds.1))
            });
        let denominators = Denominators {
            range,
            converting: range,
            group: VisitorCount::default(),
        };
        let labeler = Labeler::new(plan, cells.source);
        let mut result = Self::empty(plan, denominators, GroupVisitors::default());
        for (position, bucket) in span.buckets.iter().enumerate() {
            let spans_day = spans_a_day(bucket.start, bucket.end);
            let table = match dimension {
                Some(dimension) => Some(counter.table(bucket, dimension)?),
                None => None,
            };
            // A value's visitors can count once for each expired day, but the total is still distinct.
            let is_expired = bucket.start.0 < cells.source.expired_before().0;
            let is_estimated = (is_expired
                || table.as_ref().is_some_and(BucketValues::has_estimates))
                && plan.metrics.iter().any(|metric| metric.is_visitor_metric());
            let total = match table.is_none() || is_estimated {
                true if range_total.is_some() && (bucket.start, bucket.end) == bounds => {
                    range_total.clone()
                }
                true => Some(counter.total(bucket.start, bucket.end)?),
                false => None,
            };
            let total_visitors = total
                .as_ref()
                .map(|total| VisitorCount::from_cell(total, None, spans_day));
            let visitors = |cell: &Cell| {
                let visitors_max = total_visitors.map(|total| total.count);
                let mut visitors = VisitorCount::from_cell(cell, visitors_max, spans_day);
                if is_expired {
                    visitors.count = visitors.count.min(visitors_max.unwrap_or(u64::MAX));
                }
                visitors
            };
            let mut add = |values: Vec<RowValue>, cell: &Cell| {
                let inputs = MetricInputs::new(cell, visitors(cell));
                result.add(&labeler, position, values, inputs)
            };
            match (table, total) {
                (Some(table), _) => match &plan.filters.single {
                    Some(filter) => {
                        let cell = table.matching_cell(filter)?;
                        if !is_empty(&cell) {
                            add(Vec::new(), &cell)?;
                        }
                    }
                    None => {
                        for (value, cell) in table.cells() {
                            if !is_empty(cell) {
                                add(vec![RowValue::Text(value.clone())], cell)?;
                            }
                        }
                        if let Some((values, cell)) = table.remainder() {
                            add(vec![RowValue::Remainder], cell)?;
                            result.remainder_values += values;
                        }
                    }
                },
                (None, Some(total)) if !is_empty(&total) => add(Vec::new(), &total)?,
                _ => {}
            }
        }
        result.add_missing_total(plan);
        Ok(result)
    }
}

const fn spans_a_day(start: UnixMillis, end: UnixMillis) -> bool {
    end.0 - start.0 >= SHORTEST_DAY_MS
}

/// The per-value cells of one bucket.
enum BucketValues {
    Cells(Arc<CellTable>),
    /// The cells of the recent minutes, and their remainder.
    Recent(Vec<(Text, Cell)>, Cell),
}

impl BucketValues {
    fn cells(&self) -> &[(Text, Cell)] {
        match self {
            Self::Cells(table) => table.cells(),
            Self::Recent(cells, _) => cells,
        }
    }

    /// Returns an upper bound on the number of values in the remainder, and its cell.
    fn remainder(&self) -> Option<(u64, &Cell)> {
        match self {
            Self::Cells(table) => table.remainder().map(|rest| (rest.values, &rest.cell)),
            Self::Recent(_, rest) => (!is_empty(rest)).then_some((1, rest)),
        }
    }

    fn has_estimates(&self) -> bool {
        let mut cells = self.cells().iter();
        cells.any(|(_, cell)| !cell.visitors.is_exact())
    }

    /// Returns the cell of the requested value, merging the cells of different spellings of a page.
    fn matching_cell(&self, filter: &SingleValueFilter) -> Result<Cell, QueryError> {
        let cells = self.cells().iter();
        let mut cells = cells.filter(|(value, _)| (filter.predicate)(value));
        match cells.next() {
            Some((_, first)) => Ok(cells.fold(first.clone(), |mut sum, (_, cell)| {
                sum.merge(cell);
                sum
            })),
            None if self.remainder().is_some() => invalid(format!(
                "{:?} is not among the values that are counted individually in this range",
                filter.text
            )),
            None => Ok(Cell::new(Precision::Value)),
        }
    }
}

fn recent_to_cell(recent: &RecentCell) -> Cell {
    Cell {
        events: recent.events,
        visitors: recent.visitors.clone(),
        ..Cell::new(Precision::Value)
    }
}

/// Counts the buckets of one span from sums.
struct SumCounter<'a> {
    plan: &'a QueryPlan,
    span: &'a Span,
    grain: Grain,
    cells: &'a CellReader<'a>,
    /// The span's per-minute totals. Empty if the span is counted from hours.
    minutes: Vec<(UnixMillis, Minute)>,
}

impl SumCounter<'_> {
    /// Returns the per-value cells of a bucket.
    fn table(&self, bucket: &Bucket, dimension: Dimension) -> Result<BucketValues, QueryError> {
        match self.grain {
            Grain::Hours => {
                let table = self.cells.table(bucket.start, bucket.end, dimension)?;
                Ok(BucketValues::Cells(table))
            }
            Grain::Recent(table) => Ok(self.recent(table)),
            Grain::Minutes => invalid("per-minute data is only stored for the site as a whole"),
        }
    }

    /// Returns the per-value cells of the recent minutes.
    fn recent(&self, table: RecentTable) -> BucketValues {
        let since = self.span.range.start;
        let (cells, remainder) = self.cells.source.recent(table, since, self.plan.now);
        let cells = cells
            .into_iter()
            .map(|(value, cell)| (value, recent_to_cell(&cell)));
        BucketValues::Recent(cells.collect(), recent_to_cell(&remainder))
    }

    /// Returns the site total over `start..end`.
    fn total(&self, start: UnixMillis, end: UnixMillis) -> Result<Cell, QueryError> {
        if self.grain == Grain::Hours {
            return self.cells.total(start, end);
        }
        let first = self
            .minutes
            .partition_point(|(minute_start, _)| *minute_start < start);
        let within = self.minutes.iter().skip(first);
        let mut total = Cell::new(Precision::Total);
        for (_, minute) in within.take_while(|(minute_start, _)| *minute_start < end) {
            total.events += minute.events;
            total.pageviews += minute.pageviews;
            total.visitors.merge(&minute.visitors);
        }
        Ok(total)
    }
}

/// Returns true if the cell has no activity. Such rows are omitted.
fn is_empty(cell: &Cell) -> bool {
    cell.events == 0
        && cell.visits == 0
        && cell.entrances == 0
        && cell.engaged_ms == 0
        && cell.scroll_count == 0
        && cell.revenue.is_empty()
        && cell.visitors.is_empty()
}

//! Computes result rows from stored sums: hour, day and month cells, per-minute totals, and recent per-value counts.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_analytics::{
    Cell, CellTable, Dimension, GoalRules, GoalTrigger, HOUR_MS, Minute, Precision, RecentCell,
    RecentTable, ReportingCurrency, RevenueSum, SalesTotal,
};
use ringtail_proto::{Text, UnixMillis};
use ringtail_scan::ScanRow;

use crate::{
    cells::{CellReader, day_end},
    count::{RowValue, SpanResult},
    error::{QueryError, invalid},
    filter::SingleValueFilter,
    groups::GroupVisitors,
    metric::{Denominators, MetricInputs, VisitorCount},
    plan::{Grain, QueryPlan, Span},
};

/// The length of the day on which clocks go forward.
const SHORTEST_DAY_MS: i64 = 23 * HOUR_MS;
/// A shorter period contains no month.
const SHORTEST_MONTH_MS: i64 = 28 * SHORTEST_DAY_MS;

impl SpanResult {
    /// Counts a span from the sums of the given granularity. With `retained`, the sums cover only the expired days, and
    /// those rows of a scan cover the rest.
    pub(crate) fn from_sums(
        plan: &QueryPlan,
        span: &Span,
        grain: Grain,
        cells: &CellReader<'_>,
        currency: Option<&ReportingCurrency>,
        retained: Option<Vec<ScanRow>>,
    ) -> Result<Self, QueryError> {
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

        let mut result = Self::empty(plan, denominators, GroupVisitors::default());
        let expired_before = UnixMillis(cells.source.expired_before().0);
        let sums_end = if retained.is_some() {
            expired_before
        } else {
            UnixMillis(i64::MAX)
        };
        let mut scanned: BTreeMap<usize, BTreeMap<Vec<RowValue>, ScanRow>> = BTreeMap::new();
        for row in retained.into_iter().flatten() {
            let values = row.values.iter().cloned().map(RowValue::from).collect();
            scanned.entry(row.bucket).or_default().insert(values, row);
        }
        for (position, bucket) in span.buckets.iter().enumerate() {
            let (summed, spans_day) = (
                (bucket.start, bucket.end.min(sums_end)),
                spans_a_day(bucket.start, bucket.end),
            );
            let (mut rows, bounds) = counter.rows(summed)?;
            result.remainder_values += bounds.values;
            result.missing_events_max = result.missing_events_max.max(bounds.events_per_row);
            if let Some(target) = currency
                && rows
                    .values()
                    .flat_map(|cell| &cell.revenue)
                    .any(|sum| sum.currency != target.code)
            {
                result.has_other_currencies = true;
                counter.convert_revenue(&mut rows, summed, target)?;
            }
            // A value's visitors can count once for each expired day, but the total is still distinct.
            let is_expired = bucket.start < expired_before;
            let is_estimated = (is_expired || rows.values().any(|cell| !cell.visitors.is_exact()))
                && plan.metrics.iter().any(|metric| metric.is_visitor_metric());
            let needs_total = is_estimated
                && (is_expired || summed.1 < bucket.end || counter.may_exceed_total(&rows, summed));
            let total = needs_total
                .then(|| counter.total(bucket.start, bucket.end))
                .transpose()?;
            let visitors_max =
                total.map(|total| VisitorCount::from_cell(&total, None, spans_day).count);
            let scanned = scanned.remove(&position).unwrap_or_default();
            for values in scanned.keys() {
                rows.entry(values.clone())
                    .or_insert(Cell::new(Precision::Value));
            }
            for (values, mut cell) in rows {
                let mut visitors = VisitorCount::from_cell(&cell, visitors_max, spans_day);
                let (mut entry_visits, mut visits_with_engagement) =
                    (cell.entrances, cell.scroll_count);
                if let Some(row) = scanned.get(&values) {
                    cell.merge(&row.cell);
                    visitors.count += row.visitors;
                    entry_visits += row.bounce_base_visits;
                    visits_with_engagement += row.engaged_time_visits;
                }
                if is_expired {
                    visitors.count = visitors.count.min(visitors_max.unwrap_or(u64::MAX));
                }
                let inputs = MetricInputs {
                    entry_visits,
                    visits_with_engagement,
                    ..MetricInputs::new(&cell, visitors)
                };
                result.add(plan, position, values, inputs)?;
            }
        }
        result.add_missing_total(plan);
        Ok(result)
    }
}

const fn spans_a_day(start: UnixMillis, end: UnixMillis) -> bool {
    end.0 - start.0 >= SHORTEST_DAY_MS
}

/// A start and an exclusive end.
type Times = (UnixMillis, UnixMillis);
/// The non-empty cells of a period, by the values of their rows.
type RowCells = BTreeMap<Vec<RowValue>, Cell>;

/// Upper bounds on the data of a bucket that is in its remainder.
#[derive(Default)]
struct RemainderBounds {
    values: u64,
    /// The events that belong to one named row.
    events_per_row: u64,
}

/// The per-value cells of one bucket.
enum BucketValues {
    Cells(Arc<CellTable>),
    /// Cells that are not stored as a table, and their remainder.
    Listed(Vec<(Text, Cell)>, Cell),
}

impl BucketValues {
    fn cells(&self) -> &[(Text, Cell)] {
        match self {
            Self::Cells(table) => table.cells(),
            Self::Listed(cells, _) => cells,
        }
    }

    /// Returns an upper bound on the number of values in the remainder, and its cell.
    fn remainder(&self) -> Option<(u64, &Cell)> {
        match self {
            Self::Cells(table) => table.remainder().map(|rest| (rest.values, &rest.cell)),
            Self::Listed(_, rest) => (!is_empty(rest)).then_some((1, rest)),
        }
    }

    /// Returns the bounds of the remainder. Without the number of truncated `levels`, a row can lack the whole remainder.
    fn bounds(&self, levels: Option<u64>) -> RemainderBounds {
        let Some((values, rest)) = self.remainder() else {
            return RemainderBounds::default();
        };
        let events_per_row = match (self, levels) {
            (Self::Cells(table), Some(levels)) => table.missing_events_max(levels),
            _ => rest.events,
        };
        RemainderBounds {
            values,
            events_per_row,
        }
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
    /// Returns the rows of a period, and the bounds of their remainder.
    fn rows(&self, (start, end): Times) -> Result<(RowCells, RemainderBounds), QueryError> {
        let (mut rows, mut bounds) = (RowCells::new(), RemainderBounds::default());
        match (
            self.plan.cell_dimension().and_then(|value| value.dimension),
            &self.plan.filters.single,
        ) {
            _ if start >= end => {}
            (None, _) => _ = rows.insert(Vec::new(), self.total(start, end)?),
            (Some(dimension), Some(filter)) => {
                let table = self.table((start, end), dimension)?;
                rows.insert(Vec::new(), table.matching_cell(filter)?);
                // The row sums an unknown number of spellings.
                bounds = table.bounds(None);
            }
            (Some(dimension), None) => {
                let table = self.table((start, end), dimension)?;
                rows.extend(
                    table
                        .cells()
                        .iter()
                        .map(|(value, cell)| (vec![RowValue::Text(value.clone())], cell.clone())),
                );
                if let Some((_, cell)) = table.remainder() {
                    rows.insert(vec![RowValue::Remainder], cell.clone());
                }
                // Hours, days and months are truncated one after another. An expired day can keep fewer values.
                let levels = 2 + u64::from(end.0 - start.0 >= SHORTEST_MONTH_MS);
                bounds = table
                    .bounds((start.0 >= self.cells.source.expired_before().0).then_some(levels));
            }
        }
        rows.retain(|_, cell| !is_empty(cell));
        Ok((rows, bounds))
    }

    /// Replaces each day's revenue in other currencies with its value at the mean rate of that day's orders, or else at the table's.
    fn convert_revenue(
        &self,
        rows: &mut RowCells,
        (start, end): Times,
        target: &ReportingCurrency,
    ) -> Result<(), QueryError> {
        let source = self.cells.source;
        let mut start = start.max(UnixMillis(source.first_hour().unwrap_or_default().0));
        let (mut totals, _) = source.expired_sales(start..end, self.cells.rows)?;
        totals.sort_unstable();
        while start < end && start <= source.leader_time() {
            let next = UnixMillis(day_end(source.zone(), source.zone().hour_of(start)).0).min(end);
            let of_day = totals.partition_point(|it| it.hour.0 < start.0)
                ..totals.partition_point(|it| it.hour.0 < next.0);
            let of_day = totals.get(of_day).unwrap_or_default();
            for (values, day) in self.rows((start, next))?.0 {
                let Some(cell) = rows.get_mut(&values) else {
                    continue;
                };
                for sum in day.revenue {
                    let amount = (sum.currency, sum.amount_micros);
                    let (currency, amount_micros) =
                        SalesTotal::convert_like(of_day, amount, target).unwrap_or_else(|| {
                            target.convert(amount, None, UnixMillis(start.0.midpoint(next.0)))
                        });
                    cell.exchange(
                        sum,
                        RevenueSum {
                            currency,
                            amount_micros,
                            ..sum
                        },
                    );
                }
            }
            start = next;
        }
        Ok(())
    }

    /// Returns the cells of the goals. A goal has no sums from before its creation, so those of its event or its pages stand
    /// in.
    fn goals(&self, (start, end): Times) -> Result<BucketValues, QueryError> {
        let mut cells = BTreeMap::from_iter(
            self.cells
                .table(start, end, Dimension::Goal)?
                .cells()
                .iter()
                .cloned(),
        );
        for goal in self
            .cells
            .source
            .settings()
            .goals
            .iter()
            .filter(|goal| goal.since > start)
        {
            let is_page_goal = matches!(goal.condition(), GoalTrigger::PagePattern(_));
            let table = self.cells.table(
                start,
                end,
                if is_page_goal {
                    Dimension::Page
                } else {
                    Dimension::EventName
                },
            )?;
            let mut sum = Cell::new(Precision::Value);
            for (value, cell) in table.cells() {
                if goal.matches_name(value, GoalRules::Lenient)
                    || goal.matches_page(value, GoalRules::Lenient)
                {
                    sum.merge(cell);
                }
            }
            if is_page_goal {
                sum.events = sum.pageviews;
                sum.revenue.clear();
            }
            let own = cells
                .entry(Text::from(goal.id.to_string()))
                .or_insert(Cell::new(Precision::Value));
            if sum.events > own.events {
                *own = sum;
            }
        }
        Ok(BucketValues::Listed(
            cells.into_iter().collect(),
            Cell::new(Precision::Value),
        ))
    }

    /// Returns the per-value cells of a period.
    fn table(&self, (start, end): Times, dimension: Dimension) -> Result<BucketValues, QueryError> {
        let is_expired = start.0 < self.cells.source.expired_before().0;
        match self.grain {
            Grain::Hours if dimension == Dimension::Goal && is_expired => self.goals((start, end)),
            Grain::Hours => Ok(BucketValues::Cells(
                self.cells.table(start, end, dimension)?,
            )),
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
        BucketValues::Listed(cells.collect(), recent_to_cell(&remainder))
    }

    /// Returns whether the estimated visitors of a row may exceed those of the whole site. It reads only stored totals, because
    /// folding the hours in memory would take as long again as the rows did.
    fn may_exceed_total(&self, rows: &RowCells, (start, end): Times) -> bool {
        if self.plan.cell_dimension().is_none() {
            return false;
        }
        let stored = (self.grain == Grain::Hours)
            .then(|| self.cells.stored_total(start, end).ok())
            .flatten();
        let stored = stored.map_or(0, |(total, _)| {
            VisitorCount::from_cell(&total, None, spans_a_day(start, end)).count
        });
        // The margin is many times the error of the total.
        rows.values()
            .any(|cell| cell.visitors.estimate() > stored - stored / 8)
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

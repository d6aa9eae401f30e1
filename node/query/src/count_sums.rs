//! Rows of numbers from the sums that are kept: cells of hours, days and months, minutes, and the last minutes by value.

use std::sync::Arc;

use ringtail_analytics::{
    Cell, CellTable, Dimension, HOUR_MS, Minute, Precision, RecentCell, RecentTable,
};
use ringtail_proto::{Text, UnixMillis};

use crate::{
    buckets::Bucket,
    cells::Cells,
    count::{Counted, Naming, RowValue},
    error::{QueryError, invalid},
    filter::SingleValue,
    metric::{Numbers, Shares, Visitors},
    plan::{Grain, Plan, Span},
};

/// On the day on which clocks go forward.
const SHORTEST_DAY_MS: i64 = 23 * HOUR_MS;

impl Counted {
    /// Counts a span from what is summed by this grain.
    pub(crate) fn from_sums(
        plan: &Plan,
        span: &Span,
        grain: Grain,
        cells: &Cells<'_>,
    ) -> Result<Self, QueryError> {
        let dimension = plan.counted().and_then(|value| value.dimension);
        let minutes = match grain {
            Grain::Hours => Vec::new(),
            Grain::Minutes | Grain::Recent(_) => {
                let range = span.range;
                cells.source.minutes(range.start, range.end, cells.rows)?
            }
        };
        let counter = Counter {
            plan,
            span,
            grain,
            cells,
            minutes,
        };
        let whole = (span.range.start, span.range.end);
        let range_total = match plan.metrics.iter().any(|metric| metric.is_share()) {
            true => Some(counter.total(whole.0, whole.1)?),
            false => None,
        };
        let range = range_total
            .as_ref()
            .map_or_else(Visitors::default, |total| {
                Visitors::of(total, None, is_of_days(whole.0, whole.1))
            });
        let shares = Shares {
            range,
            converting: range,
            group: range,
        };
        let naming = Naming::new(plan, cells.source);
        let mut counted = Self::nothing(plan);
        for (position, bucket) in span.buckets.iter().enumerate() {
            let is_of_days = is_of_days(bucket.start, bucket.end);
            let table = match dimension {
                Some(dimension) => Some(counter.table(bucket, dimension)?),
                None => None,
            };
            let is_estimated = table.as_ref().is_some_and(Values::has_estimates)
                && plan.metrics.iter().any(|metric| metric.is_of_visitors());
            let total = match table.is_none() || is_estimated {
                true if range_total.is_some() && (bucket.start, bucket.end) == whole => {
                    range_total.clone()
                }
                true => Some(counter.total(bucket.start, bucket.end)?),
                false => None,
            };
            let total_visitors = total
                .as_ref()
                .map(|total| Visitors::of(total, None, is_of_days));
            let visitors = |cell: &Cell| {
                let visitors_max = total_visitors.map(|total| total.count);
                Visitors::of(cell, visitors_max, is_of_days)
            };
            let mut add = |values: Vec<RowValue>, cell: &Cell| {
                let numbers = Numbers::new(cell, visitors(cell));
                counted.add(&naming, position, values, numbers, &shares)
            };
            match (table, total) {
                (Some(table), _) => match &plan.filters.single {
                    Some(filter) => {
                        let cell = table.pick(filter)?;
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
                            counted.remainder_values += values;
                        }
                    }
                },
                (None, Some(total)) if !is_empty(&total) => add(Vec::new(), &total)?,
                _ => {}
            }
        }
        counted.add_missing_total(&naming)?;
        Ok(counted)
    }
}

const fn is_of_days(start: UnixMillis, end: UnixMillis) -> bool {
    end.0 - start.0 >= SHORTEST_DAY_MS
}

/// The values of one bucket.
enum Values {
    Cells(Arc<CellTable>),
    /// Of the last minutes, and what was counted together.
    Recent(Vec<(Text, Cell)>, Cell),
}

impl Values {
    fn cells(&self) -> &[(Text, Cell)] {
        match self {
            Self::Cells(table) => table.cells(),
            Self::Recent(cells, _) => cells,
        }
    }

    /// What was counted together, and how many values at most.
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

    /// The cell of the value that is asked for; two spellings of a page may have one each.
    fn pick(&self, wanted: &SingleValue) -> Result<Cell, QueryError> {
        let cells = self.cells().iter();
        let mut cells = cells.filter(|(value, _)| (wanted.is_wanted)(value));
        match cells.next() {
            Some((_, first)) => Ok(cells.fold(first.clone(), |mut sum, (_, cell)| {
                sum.merge(cell);
                sum
            })),
            None if self.remainder().is_some() => invalid(format!(
                "{:?} is not among the values that are counted apart in this range",
                wanted.text
            )),
            None => Ok(Cell::new(Precision::Value)),
        }
    }
}

fn cell_of(recent: &RecentCell) -> Cell {
    Cell {
        events: recent.events,
        visitors: recent.visitors.clone(),
        ..Cell::new(Precision::Value)
    }
}

/// Counts parts of one span.
struct Counter<'a> {
    plan: &'a Plan,
    span: &'a Span,
    grain: Grain,
    cells: &'a Cells<'a>,
    /// The span's minutes, unless it is counted from hours.
    minutes: Vec<(UnixMillis, Minute)>,
}

impl Counter<'_> {
    /// What a bucket says by value.
    fn table(&self, bucket: &Bucket, dimension: Dimension) -> Result<Values, QueryError> {
        match self.grain {
            Grain::Hours => {
                let table = self.cells.table(bucket.start, bucket.end, dimension)?;
                Ok(Values::Cells(table))
            }
            Grain::Recent(table) => Ok(self.recent(table)),
            Grain::Minutes => invalid("minutes are kept for the site as a whole"),
        }
    }

    /// What the last minutes say by value.
    fn recent(&self, table: RecentTable) -> Values {
        let since = self.span.range.start;
        let (cells, rest) = self.cells.source.recent(table, since, self.plan.now);
        let cells = cells
            .into_iter()
            .map(|(value, cell)| (value, cell_of(&cell)));
        Values::Recent(cells.collect(), cell_of(&rest))
    }

    /// The site as a whole.
    fn total(&self, start: UnixMillis, end: UnixMillis) -> Result<Cell, QueryError> {
        if self.grain == Grain::Hours {
            return self.cells.total(start, end);
        }
        let first = self.minutes.partition_point(|(known, _)| *known < start);
        let within = self.minutes.iter().skip(first);
        let mut total = Cell::new(Precision::Total);
        for (_, minute) in within.take_while(|(known, _)| *known < end) {
            total.events += minute.events;
            total.pageviews += minute.pageviews;
            total.visitors.merge(&minute.visitors);
        }
        Ok(total)
    }
}

/// True when nothing happened: such rows are left out.
fn is_empty(cell: &Cell) -> bool {
    cell.events == 0
        && cell.visits == 0
        && cell.entrances == 0
        && cell.engaged_ms == 0
        && cell.scroll_count == 0
        && cell.revenue.is_empty()
        && cell.visitors.is_empty()
}

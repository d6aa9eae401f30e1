//! Adds the daily totals that were imported from other products to a result.
//!
//! They are added after the site's own rows are counted and cached, so no cached result depends on them. A day on which
//! the site has its own page views never uses them.

mod coverage;
mod day;
mod metrics;
mod selection;

use std::collections::BTreeMap;

use jiff::{ToSpan, civil::Date};
use ringtail_analytics::{TotalsColumn, TotalsRow};
use ringtail_api_model::Metric;

pub(crate) use self::{coverage::ImportCoverage, metrics::tallies};
use self::{day::ImportedDay, selection::TotalsSelection};
use crate::{
    cells::CellReader,
    count::{CountedRow, RowValue, SpanResult},
    count_visits::VisitCounter,
    engine::Attempt,
    error::QueryError,
    plan::{QueryPlan, Span},
};

const EPOCH: Date = Date::constant(1970, 1, 1);
/// A query that reads more imported rows, times its filter conditions, restarts at low priority.
const URGENT_TESTS_MAX: usize = 200_000;

/// Returns the number under which the totals of a date are stored, or 0 for a date before 1970.
#[must_use]
pub fn day_number(date: Date) -> u32 {
    u32::try_from((date - EPOCH).get_days()).unwrap_or(0)
}

/// The inverse of [`day_number`], for the days that a site can store.
pub(crate) fn date_of(day: u32) -> Date {
    EPOCH.saturating_add(i64::from(day).days())
}

/// Counts the imported totals of one span.
pub(crate) struct TotalsCounter<'a> {
    pub(crate) plan: &'a QueryPlan,
    pub(crate) span: &'a Span,
    pub(crate) cells: &'a CellReader<'a>,
    pub(crate) visits: &'a VisitCounter<'a>,
}

/// The imported part of a result.
#[derive(Default)]
struct ImportedSums {
    /// The rows by bucket and dimension value.
    rows: BTreeMap<(usize, Vec<RowValue>), TotalsRow>,
    /// The denominator of `percentage`.
    selected_visitors: u64,
    /// The site's visitors by bucket, which are the denominators of the conversion rates.
    site_visitors: BTreeMap<usize, u64>,
    rows_read: usize,
    coverage: ImportCoverage,
}

impl TotalsCounter<'_> {
    /// Adds the totals to the site's own result, and records in it what they could not answer.
    pub(crate) fn add_to(&self, result: &mut SpanResult) -> Result<(), QueryError> {
        let days = ImportedDay::all_in(self.plan, self.span, self.cells)?;
        if days.is_empty() {
            return Ok(());
        }
        let Some(selection) = TotalsSelection::new(self.plan, self.cells.source) else {
            result.imports.is_unsupported = true;
            return Ok(());
        };
        let visits = self.visits;
        visits.enter_lane(None)?;
        let mut sums = ImportedSums::default();
        for day in &days {
            match day.bucket {
                Some(bucket) => selection.add_day(day, bucket, &mut sums)?,
                None => sums.coverage.has_partial_days = true,
            }
            self.check_limits(&sums)?;
        }
        if !sums.coverage.days.is_empty() {
            self.merge_rows(&mut sums, result);
            self.recompute(&sums, result);
        }
        result.imports = sums.coverage;
        Ok(())
    }

    fn check_limits(&self, sums: &ImportedSums) -> Result<(), QueryError> {
        let rows_max = self.visits.lane.limits.rows_max;
        let tests = sums
            .rows_read
            .saturating_mul(self.plan.filters.conditions.max(1));
        if self.visits.poll() {
            Err(QueryError::TimedOut)
        } else if sums.rows.len() > rows_max {
            Err(QueryError::TooManyRows(rows_max))
        } else if tests > URGENT_TESTS_MAX && self.visits.attempt == Attempt::Fast {
            Err(QueryError::TooManyEvents)
        } else {
            Ok(())
        }
    }

    /// Moves the imported rows into the tallies of the result, and creates the rows that it lacks.
    fn merge_rows(&self, sums: &mut ImportedSums, result: &mut SpanResult) {
        result.is_empty_total &= sums.rows.is_empty();
        // The zero row of an empty total has no tallies.
        result
            .tallies
            .resize(result.rows.len(), TotalsRow::default());
        for (row, tallies) in result.rows.iter().zip(&mut result.tallies) {
            if let Some(imported) = sums.rows.remove(&(row.bucket, row.values.clone())) {
                tallies.add(&imported);
            }
        }

        for ((bucket, values), tallies) in std::mem::take(&mut sums.rows) {
            result.tallies.push(tallies);
            result.rows.push(CountedRow {
                bucket,
                metrics: result.empty_metrics(self.plan, bucket, &values),
                values,
            });
        }
    }

    /// Computes the metrics of all rows from their combined tallies.
    fn recompute(&self, sums: &ImportedSums, result: &mut SpanResult) {
        result.add_denominators(sums.selected_visitors, &sums.site_visitors);
        // A conversion rate would be too high if only its numerator included some days.
        let keeps_own_value = |metric: &Metric| {
            metrics::is_conversion_rate(*metric) && sums.coverage.missing_metrics.contains(metric)
        };
        let mut rows = std::mem::take(&mut result.rows);
        for (row, tallies) in rows.iter_mut().zip(&result.tallies) {
            let denominators = result.denominators_of(row.bucket, &row.values);
            for (metric, value) in self.plan.metrics.iter().zip(&mut row.metrics) {
                if let Some(column) = metrics::column_of(*metric)
                    && !keeps_own_value(metric)
                {
                    *value = metrics::compute(
                        *metric,
                        tallies[column],
                        &denominators,
                        self.plan.rounding(),
                    );
                }
            }
        }
        result.rows = rows;
    }
}

fn add_visitors(sum: &mut u64, row: &TotalsRow) {
    *sum = sum.saturating_add(row[TotalsColumn::Visitors].sum);
}

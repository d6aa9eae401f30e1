//! Computes the result rows for one span of a plan.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use ringtail_analytics::{Cell, Precision, ROLLUP_VALUES_MAX, SiteView, TotalsRow};
use ringtail_proto::Text;
use ringtail_scan::Field;

use crate::{
    cells::CellReader,
    count_sales::SalesCounter,
    count_visits::{ScanOutcome, VisitCounter},
    dimension::ValueDimension,
    error::QueryError,
    groups::GroupVisitors,
    imported::{ImportCoverage, TotalsCounter, tallies},
    metric::{Denominators, MetricInputs, VisitorCount, compute, relative_error},
    metric_value::MetricValue,
    plan::{Grain, QueryPlan, Span},
    source::GoalInfo,
};

/// The maximum number of rows that a query may produce before pagination.
pub(crate) const ROWS_MAX: usize = 1_000_000;
/// The label of the remainder row.
pub(crate) const REMAINDER_LABEL: &str = "(other)";
/// The number of hot events that can be folded into sums in under a millisecond.
const HOT_EVENTS_FOLDED_MAX: u64 = 2_000;
/// The cost of folding one hot event, relative to scanning one stored event.
const FOLD_COST: u64 = 4;
/// With more visitors, a rollup has an estimate or a remainder.
const EXACT_TABLE_VISITORS_MAX: u64 =
    (ROLLUP_VALUES_MAX * Precision::Value.exact_hashes_max()) as u64;

/// A result row: a time bucket, dimension values and metrics.
#[derive(Clone, Debug)]
pub(crate) struct CountedRow {
    /// The index into the span's buckets.
    pub(crate) bucket: usize,
    /// One value for each non-time dimension.
    pub(crate) values: Vec<RowValue>,
    pub(crate) metrics: Vec<MetricValue>,
}

/// The value of a non-time dimension. The remainder sorts last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum RowValue {
    /// An empty text means that there is no value.
    Text(Text),
    /// The values beyond a cap, merged into one row.
    Remainder,
}

impl RowValue {
    /// Returns the text, or `None` for the remainder.
    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Remainder => None,
        }
    }
}

impl From<Option<Text>> for RowValue {
    /// Converts a value of a scan, in which `None` is the remainder.
    fn from(value: Option<Text>) -> Self {
        value.map_or(Self::Remainder, Self::Text)
    }
}

/// The rows of a span and their accuracy.
#[derive(Clone, Debug)]
pub(crate) struct SpanResult {
    pub(crate) rows: Vec<CountedRow>,
    /// The largest relative standard error of each metric across all rows.
    pub(crate) errors: Vec<f64>,
    /// An upper bound on the number of values in remainder rows.
    pub(crate) remainder_values: u64,
    /// An upper bound on the events that a named row has lost to the remainder.
    pub(crate) missing_events_max: u64,
    /// The number of overflow events that the filters could not examine.
    pub(crate) overflow_events: u64,
    /// True if the scan found more visitors than the sums can count exactly.
    pub(crate) exceeds_exact_sums: bool,
    /// True if the only row is a total without any activity.
    pub(crate) is_empty_total: bool,
    /// True if the span includes expired hours with data.
    pub(crate) has_expired_days: bool,
    /// True if the expired visits could have given other numbers than their totals.
    pub(crate) lacks_visits: bool,
    /// True if stored visits lack some values that the query needs.
    pub(crate) lacks_values: bool,
    /// True if the span is so large that sums were used, although a scan could have given other numbers.
    pub(crate) replaces_scan: bool,
    /// True if sums have revenue outside the reporting currency. They lack the senders' own exchange rates.
    pub(crate) has_other_currencies: bool,
    /// The numerators and denominators of the rows before sorting. Kept only if the site has imported totals.
    pub(crate) tallies: Vec<TotalsRow>,
    pub(crate) imports: ImportCoverage,
    /// The denominators that all rows share.
    denominators: Denominators,
    groups: GroupVisitors,
}

impl SpanResult {
    /// Computes all metrics of a span.
    pub(crate) fn new(
        plan: &QueryPlan,
        span: &Span,
        cells: &CellReader<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<Arc<Self>, QueryError> {
        let mut result = Self::traffic(plan, span, cells, visits)?;
        if !plan.imports.is_empty() {
            TotalsCounter {
                plan,
                span,
                cells,
                visits,
            }
            .add_to(Arc::make_mut(&mut result))?;
        }
        if plan.has_sales() {
            SalesCounter { visits, plan, span }.add_to(Arc::make_mut(&mut result))?;
        }
        Ok(result)
    }

    /// Counts the visits and events of a span: from the sums if they give an exact result, and by a scan otherwise.
    fn traffic(
        plan: &QueryPlan,
        span: &Span,
        cells: &CellReader<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<Arc<Self>, QueryError> {
        if let Some(result) = Self::from_expired(plan, span, cells, visits)? {
            return Ok(Arc::new(result));
        }
        if plan.metrics.iter().all(|metric| metric.is_sales_metric()) {
            let mut result = Self::empty(plan, Denominators::default(), GroupVisitors::default());
            result.add_missing_total(plan);
            return Ok(Arc::new(result));
        }

        let currency = visits.target_currency(plan);
        let sum = |grain| Self::from_sums(plan, span, grain, cells, currency, None);
        let events = || cells.events(span.range.start, span.range.end);
        let may_estimate = |events: u64| !plan.include.exact && events > visits.exact_events_max;
        let prefers_sums = || events().map(|events| visits.prefers_sums(plan, events));
        let scan = || visits.count(plan, span, cells);
        let grain = match &span.grain {
            Ok(grain) if !plan.prefers_visits() && !plan.is_imprecise_in_sums() => *grain,
            grain => {
                if matches!(grain, Ok(Grain::Hours))
                    && plan.sums_approximate_scan(span, cells.source)
                    && prefers_sums().unwrap_or(false)
                    && let Ok(result) = sum(Grain::Hours)
                    && !result.has_other_currencies
                    && !result.has_removed_goal(plan, cells.source)
                {
                    return Ok(Arc::new(Self {
                        replaces_scan: true,
                        ..result
                    }));
                }
                return match (scan()?, grain) {
                    (ScanOutcome::Counted(result), _) => Ok(result),
                    (_, Ok(grain)) => sum(*grain).map(Arc::new),
                    (ScanOutcome::Unavailable(reason), Err(_)) => Err(reason),
                };
            }
        };
        let from_visits = match grain {
            Grain::Hours => Self::scan_before_sums(plan, span, cells, visits)?,
            _ => None,
        };
        let from_visits = match from_visits {
            Some(Ok(ScanOutcome::Counted(result))) if result.exceeds_exact_sums => {
                return Ok(result);
            }
            other => other,
        };
        let from_sums = sum(grain)?;
        // A value is missing from each hour, day or month in which it was not among the most frequent ones.
        let needs_all_values = from_sums.remainder_values > 0 && !prefers_sums()?;
        if !from_sums.has_other_currencies
            && !needs_all_values
            && (from_sums.errors.iter().all(|error| *error == 0.0) || may_estimate(events()?))
        {
            return Ok(Arc::new(from_sums));
        }
        match from_visits.unwrap_or_else(scan)? {
            ScanOutcome::Counted(result) => Ok(result),
            ScanOutcome::Unavailable(_) => Ok(Arc::new(from_sums)),
        }
    }

    /// Scans a span if a scan would probably replace its sums anyway. The inner error can be ignored if the sums suffice.
    fn scan_before_sums(
        plan: &QueryPlan,
        span: &Span,
        cells: &CellReader<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<Option<Result<ScanOutcome, QueryError>>, QueryError> {
        if !plan.metrics.iter().any(|metric| metric.is_visitor_metric()) {
            return Ok(None);
        }
        let (start, end) = (span.range.start, span.range.end);
        let scan = || visits.count(plan, span, cells);
        let visitors = match plan.interval {
            None => cells
                .stored_total(start, end)
                .map_or(0, |(total, _)| total.visitors.estimate()),
            Some(_) => 0,
        };
        if plan.include.exact && visitors > EXACT_TABLE_VISITORS_MAX {
            return Ok(Some(Ok(scan()?)));
        }
        // If the total is an estimate, the other sums probably are too.
        if visitors > Precision::Total.exact_hashes_max() as u64
            && cells.events(start, end)? <= visits.exact_events_max
        {
            return Ok(Some(scan()));
        }
        // Hot hours have no rollups. If they make up much of the range, folding sums costs more than scanning visits,
        // and the scan may show that the sums would only give an estimate.
        let hot = cells.hot_events(start, end)?;
        if hot <= HOT_EVENTS_FOLDED_MAX {
            return Ok(None);
        }
        let events = cells.events(start, end)?;
        let must_be_exact = plan.include.exact || events <= visits.exact_events_max;
        Ok((must_be_exact && events / FOLD_COST <= hot).then(scan))
    }

    /// Returns whether a row is of a goal that no longer exists. Only sums have such rows.
    fn has_removed_goal(&self, plan: &QueryPlan, source: &SiteView) -> bool {
        let ids = Vec::from_iter(
            source
                .settings()
                .goals
                .iter()
                .map(|goal| RowValue::Text(goal.id.to_string().into())),
        );
        plan.values.iter().any(|value| value.field == Field::Goal)
            && self
                .rows
                .iter()
                .flat_map(|row| &row.values)
                .any(|id| !ids.contains(id))
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        let texts = self
            .rows
            .iter()
            .flat_map(|row| &row.values)
            .filter_map(RowValue::text)
            .map(str::len);
        let rows = self.rows.iter().map(|row| {
            size_of_val(row)
                + size_of_val(row.values.as_slice())
                + size_of_val(row.metrics.as_slice())
        });
        let rows = rows.chain(texts).sum::<usize>();
        size_of::<Self>() + rows + self.groups.memory_bytes() + size_of_val(self.tallies.as_slice())
    }

    pub(crate) fn empty(
        plan: &QueryPlan,
        denominators: Denominators,
        groups: GroupVisitors,
    ) -> Self {
        Self {
            rows: Vec::new(),
            errors: vec![0.0; plan.metrics.len()],
            remainder_values: 0,
            missing_events_max: 0,
            overflow_events: 0,
            exceeds_exact_sums: false,
            is_empty_total: false,
            has_expired_days: false,
            lacks_visits: false,
            lacks_values: false,
            replaces_scan: false,
            has_other_currencies: false,
            tallies: Vec::new(),
            imports: ImportCoverage::default(),
            denominators,
            groups,
        }
    }

    pub(crate) fn add(
        &mut self,
        plan: &QueryPlan,
        bucket: usize,
        values: Vec<RowValue>,
        inputs: MetricInputs<'_>,
    ) -> Result<(), QueryError> {
        if self.rows.len() == ROWS_MAX {
            return Err(QueryError::TooManyRows(ROWS_MAX));
        }
        if !plan.imports.is_empty() {
            self.tallies.push(tallies(inputs));
        }
        let denominators = &self.denominators_of(bucket, &values);
        let metrics = plan.metrics.iter();
        for (metric, error) in metrics.zip(&mut self.errors) {
            *error = error.max(relative_error(
                *metric,
                inputs.capped_visitors,
                denominators,
            ));
        }
        let metrics = plan.metrics.iter();
        self.rows.push(CountedRow {
            bucket,
            values,
            metrics: metrics
                .map(|metric| compute(*metric, inputs, denominators, plan.rounding()))
                .collect(),
        });
        Ok(())
    }

    /// Adds a zero row to an empty total. Time series and breakdowns omit empty rows, but a total is always returned.
    pub(crate) fn add_missing_total(&mut self, plan: &QueryPlan) {
        if self.rows.is_empty() && plan.values.is_empty() && plan.interval.is_none() {
            self.is_empty_total = true;
            self.rows.push(self.empty_row(plan, 0));
        }
    }

    /// Adds a row for each time bucket that has none. Time must be the only dimension.
    pub(crate) fn add_empty_buckets(&mut self, plan: &QueryPlan, span: &Span) {
        let filled: HashSet<usize> = self.rows.iter().map(|row| row.bucket).collect();
        for bucket in (0..span.buckets.len()).filter(|bucket| !filled.contains(bucket)) {
            self.rows.push(self.empty_row(plan, bucket));
        }
    }

    /// Returns the metrics of a row without any activity. Its rates are zero if they have a denominator.
    pub(crate) fn empty_metrics(
        &self,
        plan: &QueryPlan,
        bucket: usize,
        values: &[RowValue],
    ) -> Vec<MetricValue> {
        let cell = Cell::new(Precision::Value);
        let inputs = MetricInputs::new(&cell, VisitorCount::default());
        let denominators = self.denominators_of(bucket, values);
        let metrics = plan.metrics.iter();
        metrics
            .map(|metric| compute(*metric, inputs, &denominators, plan.rounding()))
            .collect()
    }

    fn empty_row(&self, plan: &QueryPlan, bucket: usize) -> CountedRow {
        CountedRow {
            bucket,
            values: Vec::new(),
            metrics: self.empty_metrics(plan, bucket, &[]),
        }
    }

    /// Adds imported visitors to the denominators: those that the filters select, and all of each bucket.
    pub(crate) fn add_denominators(&mut self, selected: u64, by_bucket: &BTreeMap<usize, u64>) {
        let add = |sum: &mut u64, visitors| *sum = sum.saturating_add(visitors);
        add(&mut self.denominators.range.count, selected);
        for (&bucket, &visitors) in by_bucket {
            add(&mut self.denominators.converting.count, visitors);
            add(
                self.groups
                    .visitors
                    .entry((bucket, Vec::new()))
                    .or_default(),
                visitors,
            );
        }
    }

    pub(crate) fn denominators_of(&self, bucket: usize, values: &[RowValue]) -> Denominators {
        Denominators {
            group: self.groups.get(bucket, values),
            ..self.denominators
        }
    }
}

/// Converts dimension values to display labels.
pub(crate) struct Labeler<'a> {
    dimensions: &'a [ValueDimension],
    goals: Vec<GoalInfo>,
}

impl<'a> Labeler<'a> {
    pub(crate) fn new(plan: &'a QueryPlan, source: &SiteView) -> Self {
        Self {
            dimensions: &plan.values,
            goals: GoalInfo::all(source),
        }
    }

    /// Returns the label of each of a row's values.
    pub(crate) fn labels<'r>(&'r self, row: &'r CountedRow) -> impl Iterator<Item = &'r str> {
        let values = self.dimensions.iter().zip(&row.values);
        values.map(|(dimension, value)| value_label(dimension, value.text(), &self.goals))
    }
}

/// Returns the label of a dimension's value, or of its remainder if `value` is `None`.
pub(crate) fn value_label<'a>(
    dimension: &ValueDimension,
    value: Option<&'a str>,
    goals: &'a [GoalInfo],
) -> &'a str {
    match value {
        None => REMAINDER_LABEL,
        Some(id) if dimension.field == Field::Goal => GoalInfo::name_of(goals, id),
        Some(value) => dimension.label(value),
    }
}

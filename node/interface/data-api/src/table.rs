//! Collects the report engine's rows for one range under Google's labels.

use std::collections::HashMap;

use jiff::civil::DateTime;
use ringtail_api_model::{Aggregation, Metric, MetricCell, StatsRow};
use tonic::Code;

use crate::{
    calendar::TimeGrain,
    condition::Condition,
    dimensions::{DimensionSource, EngineLabels, ReportDimension},
    error::DataApiError,
    metrics::{Formula, ReportMetric, Subset},
    plan::ReportPlan,
    ranges::NamedRange,
    reader::{EngineReader, Findings, ReportBackend},
};

const SUMMED_CAVEAT: &str =
    "some numbers are sums of several rows, so a user or session may count more than once";

/// The rows of one range. Rows of the engine that get the same labels are summed.
pub(crate) struct RangeTable<'a> {
    plan: &'a ReportPlan,
    /// True if one visit can be in several rows of the engine.
    is_by_event: bool,
    pub(crate) rows: HashMap<Vec<String>, Vec<Fraction>>,
}

/// The numerator and denominator of one metric. Unlike their quotient, they can be summed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Fraction(f64, f64);

impl<'a> RangeTable<'a> {
    /// Queries a range, grouped by these dimensions.
    pub(crate) async fn read(
        reader: &mut EngineReader<'_, impl ReportBackend>,
        plan: &'a ReportPlan,
        range: &NamedRange,
        dimensions: &[ReportDimension],
    ) -> Result<Self, DataApiError> {
        let grouping = Grouping::new(plan, dimensions);
        let mut table = Self {
            plan,
            is_by_event: grouping.is_by_event,
            rows: HashMap::new(),
        };
        for (subset, metrics) in engine_metrics(plan) {
            for (start, period) in range.slices(grouping.grain)? {
                let mut query = reader.query(&metrics, period);
                query.dimensions.clone_from(&grouping.names);
                query.filters.clone_from(&plan.engine_filters);
                query.filters.extend(subset.filter());
                query.include.exact = plan.is_realtime;
                query.include.empty_buckets =
                    plan.keeps_empty_rows && grouping.has_time && grouping.names.len() == 1;
                for row in reader.read(query).await? {
                    let labels = EngineLabels {
                        names: &grouping.names,
                        labels: &row.dimensions,
                        start: if grouping.has_time {
                            bucket_start(&row)?
                        } else {
                            start
                        },
                        origin: range.origin,
                        range_name: &range.name,
                    };
                    if passes_row_filters(plan, &labels) {
                        let key = dimensions
                            .iter()
                            .map(|dimension| dimension.source.label(&labels));
                        let fractions =
                            fractions(plan, &subset, &metrics, &row, &mut reader.findings);
                        table.add(key.collect(), &fractions, &mut reader.findings);
                    }
                }
            }
        }
        Ok(table)
    }

    /// Returns the sum of all rows.
    pub(crate) fn sum(&self, findings: &mut Findings) -> Vec<Fraction> {
        let mut total = Self {
            rows: HashMap::new(),
            ..*self
        };
        for fractions in self.rows.values() {
            total.add(Vec::new(), fractions, findings);
        }
        let total = total.rows.into_values().next();
        total.unwrap_or_else(|| vec![Fraction::default(); self.plan.metrics.len()])
    }

    fn add(&mut self, labels: Vec<String>, fractions: &[Fraction], findings: &mut Findings) {
        let metrics = &self.plan.metrics;
        let sums = self
            .rows
            .entry(labels)
            .or_insert_with(|| vec![Fraction::default(); metrics.len()]);
        // A visit or an order can have events with several values.
        let is_distinct = |metric: Option<Metric>| match metric {
            Some(Metric::Visits | Metric::EngagedVisits | Metric::Orders) => self.is_by_event,
            Some(metric) => metric.aggregation() == Aggregation::Distinct,
            None => false,
        };
        for ((metric, sum), fraction) in metrics.iter().zip(sums).zip(fractions) {
            let (numerator, denominator) = match metric.formula {
                Formula::Sum(metric) => (Some(metric), None),
                Formula::Ratio(numerator, denominator) => (Some(numerator), Some(denominator)),
                Formula::PerVisit(_) => (None, Some(Metric::Visits)),
            };
            if is_distinct(numerator) && sum.0 * fraction.0 != 0.0
                || is_distinct(denominator) && sum.1 * fraction.1 != 0.0
            {
                findings.caveats.insert(SUMMED_CAVEAT.to_owned());
            }
            *sum = Fraction(sum.0 + fraction.0, sum.1 + fraction.1);
        }
    }
}

impl Fraction {
    /// Returns the value of a metric. A quotient without a denominator is zero, as in Google's reports.
    pub(crate) fn value(self, metric: &ReportMetric) -> f64 {
        // The engine's amounts and durations have at most six decimals, so rounding removes only the error of summing.
        let numerator = if self.0.abs() < 1e9 {
            (self.0 * 1e6).round() / 1e6 + 0.0
        } else {
            (self.0 * 1e3).round() / 1e3
        };
        match metric.formula {
            Formula::Sum(_) => numerator,
            _ if self.1 == 0.0 => 0.0,
            _ => numerator / self.1,
        }
    }
}

/// The engine's dimensions for a table: those of its columns and those of the row filters.
struct Grouping {
    names: Vec<String>,
    grain: Option<TimeGrain>,
    /// True if the first name is a time dimension.
    has_time: bool,
    is_by_event: bool,
}

impl Grouping {
    fn new(plan: &ReportPlan, dimensions: &[ReportDimension]) -> Self {
        let filtered = plan.row_filters.iter().flat_map(Condition::fields);
        let sources: Vec<_> = dimensions
            .iter()
            .chain(filtered)
            .map(|dimension| &dimension.source)
            .collect();
        let grains = sources.iter().filter_map(|source| match source {
            DimensionSource::Time(part) => Some(part.grain()),
            _ => None,
        });
        let grain = grains.reduce(TimeGrain::common);
        let time = grain.and_then(TimeGrain::engine_dimension);
        let mut names = Vec::from_iter(time.map(String::from));
        for name in sources.iter().flat_map(|source| source.engine_names()) {
            if !names.iter().any(|known| known == name) {
                names.push(name.to_owned());
            }
        }
        let is_by_event = sources.iter().any(|source| source.is_event_scoped());
        Self {
            names,
            grain,
            has_time: time.is_some(),
            is_by_event,
        }
    }
}

/// Returns each subset of events that needs a query, with the engine's metrics for it.
fn engine_metrics(plan: &ReportPlan) -> Vec<(Subset, Vec<Metric>)> {
    let mut queries: Vec<(Subset, Vec<Metric>)> = Vec::new();
    for subset in
        std::iter::once(&Subset::All).chain(plan.metrics.iter().map(|metric| &metric.subset))
    {
        let queried = plan
            .metrics
            .iter()
            .flat_map(|metric| metric.engine_metrics(subset));
        let mut queried: Vec<Metric> = queried.collect();
        // Counting events yields a row for every value, also for those without sales or key events.
        if plan.keeps_empty_rows && *subset == Subset::All {
            queried.push(Metric::Events);
        }
        queried.sort_unstable_by_key(|metric| metric.name());
        queried.dedup();
        if !queried.is_empty() && queries.iter().all(|(known, _)| known != subset) {
            queries.push((subset.clone(), queried));
        }
    }
    queries
}

fn passes_row_filters(plan: &ReportPlan, labels: &EngineLabels<'_>) -> bool {
    let mut conditions = plan.row_filters.iter();
    conditions.all(|condition| {
        condition.matches(&|dimension, predicate| {
            predicate.matches_text(&dimension.source.label(labels))
        })
    })
}

fn bucket_start(row: &StatsRow) -> Result<DateTime, DataApiError> {
    let label = row.dimensions.first().map_or("", String::as_str);
    let error = |_| {
        DataApiError::new(
            Code::Internal,
            format!("the time label {label:?} is invalid"),
        )
    };
    label.parse().map_err(error)
}

/// Returns the contribution of an engine's row to each metric, and records the currencies of its amounts. The caller
/// must reject a report that has several.
fn fractions(
    plan: &ReportPlan,
    subset: &Subset,
    queried: &[Metric],
    row: &StatsRow,
    findings: &mut Findings,
) -> Vec<Fraction> {
    let mut number = |counted: Metric| {
        let position = queried.iter().position(|known| *known == counted);
        let cell = position.and_then(|position| row.cell(position));
        if let Some(number) = cell.and_then(MetricCell::number) {
            return number;
        }
        let amounts = cell.map(MetricCell::amounts).unwrap_or_default();
        let amounts = amounts.iter().filter(|amount| amount.value != 0.0);
        findings
            .currencies
            .extend(amounts.clone().map(|amount| amount.currency.clone()));
        amounts.map(|amount| amount.value).next().unwrap_or(0.0)
    };
    let fractions = plan.metrics.iter().map(|metric| {
        let mut number_if =
            |is_wanted: bool, counted| if is_wanted { number(counted) } else { 0.0 };
        let (is_own, is_all) = (*subset == metric.subset, *subset == Subset::All);
        match metric.formula {
            Formula::Sum(counted) => Fraction(number_if(is_own, counted), 0.0),
            Formula::Ratio(numerator, denominator) => {
                Fraction(number_if(is_own, numerator), number_if(is_all, denominator))
            }
            Formula::PerVisit(mean) => {
                let [rounded, total, visits] = [mean.metric, mean.total, Metric::Visits]
                    .map(|counted| number_if(is_own, counted));
                Fraction(mean.numerator(rounded, total, visits), visits)
            }
        }
    });
    fractions.collect()
}

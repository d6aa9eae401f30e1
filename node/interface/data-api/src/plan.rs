//! Validates a report request.

use ringtail_api_model::{StatsDimension, StatsFilter};
use ringtail_proto::CurrencyCode;

use crate::{
    condition::Condition,
    dimensions::{DATE_RANGE, DimensionSource, ReportDimension},
    engine_filter::engine_filter,
    error::{DataApiError, check_count, invalid},
    metrics::ReportMetric,
    order::RowOrder,
    predicate::Predicate,
    ranges::NamedRange,
    wire::{MetricAggregation, RunReportRequest},
};

/// Google's limits.
const DIMENSIONS_MAX: usize = 9;
const METRICS_MAX: usize = 10;
const LIMIT_DEFAULT: usize = 10_000;

/// A validated request.
pub(crate) struct ReportPlan {
    pub(crate) ranges: Vec<NamedRange>,
    /// The columns of the response, including `dateRange` if there are several ranges.
    pub(crate) dimensions: Vec<ReportDimension>,
    /// The requested metrics, followed by those that only the metric filter names.
    pub(crate) metrics: Vec<ReportMetric>,
    /// The parts of the dimension filter that the report engine applies to events.
    pub(crate) engine_filters: Vec<StatsFilter>,
    /// The other parts, which are applied to the engine's rows.
    pub(crate) row_filters: Vec<Condition<ReportDimension>>,
    /// Conditions on positions in `metrics`.
    pub(crate) metric_filters: Vec<Condition<usize>>,
    pub(crate) order: RowOrder,
    pub(crate) aggregations: Vec<MetricAggregation>,
    pub(crate) offset: usize,
    pub(crate) limit: usize,
    pub(crate) currency: Option<CurrencyCode>,
    pub(crate) keeps_empty_rows: bool,
    pub(crate) is_realtime: bool,
}

impl ReportPlan {
    /// Validates everything except the property and the ranges, which differ between the kinds of reports.
    pub(crate) fn new(
        request: &RunReportRequest,
        ranges: Vec<NamedRange>,
        is_realtime: bool,
    ) -> Result<Self, DataApiError> {
        if request.dimensions.is_empty() && request.metrics.is_empty() {
            return invalid("the request needs a dimension or a metric");
        }
        let dimensions = parse_dimensions(request, ranges.len(), is_realtime)?;
        let mut metrics = parse_metrics(request)?;
        let order = RowOrder::parse(&request.order_bys, &dimensions, &metrics)?;
        let metric_filters =
            Condition::parse(request.metric_filter.as_ref(), &mut |name, predicate| {
                metric_position(&mut metrics, name, predicate)
            })?;
        check_compatible(&dimensions, &metrics)?;
        let conditions = Condition::parse(request.dimension_filter.as_ref(), &mut |name, _| {
            ReportDimension::parse(name, is_realtime)
        })?;
        let (mut engine_filters, mut row_filters) = (Vec::new(), Vec::new());
        for condition in conditions {
            match engine_filter(&condition) {
                Some(filter) => engine_filters.push(filter),
                None => {
                    check_row_filter(&condition, &dimensions)?;
                    row_filters.push(condition);
                }
            }
        }
        Ok(Self {
            aggregations: parse_aggregations(&request.metric_aggregations)?,
            offset: parse_count("offset", request.offset)?,
            limit: match parse_count("limit", request.limit)? {
                0 => LIMIT_DEFAULT,
                limit => limit,
            },
            currency: parse_currency(&request.currency_code)?,
            keeps_empty_rows: request.keep_empty_rows || request.metrics.is_empty(),
            ranges,
            dimensions,
            metrics,
            engine_filters,
            row_filters,
            metric_filters,
            order,
            is_realtime,
        })
    }
}

fn parse_dimensions(
    request: &RunReportRequest,
    ranges: usize,
    is_realtime: bool,
) -> Result<Vec<ReportDimension>, DataApiError> {
    check_count("dimensions", request.dimensions.len(), DIMENSIONS_MAX)?;
    let mut names: Vec<&str> = request
        .dimensions
        .iter()
        .map(|dimension| dimension.name.as_str())
        .collect();
    check_distinct(&names)?;
    if ranges > 1 && !names.contains(&DATE_RANGE) {
        names.push(DATE_RANGE);
    }
    names
        .into_iter()
        .map(|name| ReportDimension::parse(name, is_realtime))
        .collect()
}

fn parse_metrics(request: &RunReportRequest) -> Result<Vec<ReportMetric>, DataApiError> {
    check_count("metrics", request.metrics.len(), METRICS_MAX)?;
    let names: Vec<&str> = request
        .metrics
        .iter()
        .map(|metric| metric.name.as_str())
        .collect();
    check_distinct(&names)?;
    let metrics = request.metrics.iter().map(|metric| {
        if metric.expression.is_empty() {
            ReportMetric::parse(&metric.name, !metric.invisible)
        } else {
            invalid(format!(
                "the expression of metric {:?} is not supported",
                metric.name
            ))
        }
    });
    metrics.collect()
}

fn check_distinct(names: &[&str]) -> Result<(), DataApiError> {
    for (position, name) in names.iter().enumerate() {
        if names.iter().take(position).any(|earlier| earlier == name) {
            return invalid(format!("{name:?} is listed twice"));
        }
    }
    Ok(())
}

/// Returns the position of a metric that a filter names, and adds the metric if the request does not list it.
fn metric_position(
    metrics: &mut Vec<ReportMetric>,
    name: &str,
    predicate: &Predicate,
) -> Result<usize, DataApiError> {
    let metric = ReportMetric::parse(name, false)?;
    if !matches!(predicate, Predicate::Number(_)) {
        return invalid(format!(
            "metric {name:?} needs a numericFilter or betweenFilter"
        ));
    }
    if let Some(position) = metrics.iter().position(|known| known.name == name) {
        return Ok(position);
    }
    metrics.push(metric);
    check_count(
        "metrics, including those in metricFilter",
        metrics.len(),
        METRICS_MAX,
    )?;
    Ok(metrics.len() - 1)
}

/// Applies a rule of the report engine in advance, so that the message has Google's names.
fn check_compatible(
    dimensions: &[ReportDimension],
    metrics: &[ReportMetric],
) -> Result<(), DataApiError> {
    let is_page = |dimension| matches!(dimension, StatsDimension::Page | StatsDimension::Hostname);
    let dimension = dimensions.iter().find(|dimension| {
        dimension.source.is_event_scoped() && !dimension.source.engine_dimensions().all(is_page)
    });
    match (
        dimension,
        metrics
            .iter()
            .find(|metric| metric.describes_whole_visits()),
    ) {
        (Some(dimension), Some(metric)) => invalid(format!(
            "metric {:?} is incompatible with dimension {:?}",
            metric.name, dimension.name
        )),
        _ => Ok(()),
    }
}

/// Fails if the condition tests an event dimension that the report does not show. The matching rows would have to be
/// summed, and a visit can be in several of them.
fn check_row_filter(
    condition: &Condition<ReportDimension>,
    shown: &[ReportDimension],
) -> Result<(), DataApiError> {
    let is_shown =
        |source: &DimensionSource| shown.iter().any(|dimension| dimension.source == *source);
    let mut fields = condition.fields().into_iter();
    match fields.find(|field| field.source.is_event_scoped() && !is_shown(&field.source)) {
        Some(field) => invalid(format!(
            "this filter on {:?} is supported only if that is a dimension of the request",
            field.name
        )),
        None => Ok(()),
    }
}

fn parse_aggregations(numbers: &[i32]) -> Result<Vec<MetricAggregation>, DataApiError> {
    let aggregations = numbers
        .iter()
        .map(|number| match MetricAggregation::try_from(*number) {
            Ok(known @ (MetricAggregation::Unspecified | MetricAggregation::Count)) => {
                invalid(format!(
                    "metric aggregation {} is not supported",
                    known.as_str_name()
                ))
            }
            Ok(known) => Ok(known),
            Err(_) => invalid(format!("metric aggregation {number} is unknown")),
        });
    aggregations.collect()
}

fn parse_count(field: &str, value: i64) -> Result<usize, DataApiError> {
    usize::try_from(value)
        .or_else(|_| invalid(format!("{field} is {value}, but must not be negative")))
}

fn parse_currency(code: &str) -> Result<Option<CurrencyCode>, DataApiError> {
    match CurrencyCode::parse(code.as_bytes()) {
        None if !code.is_empty() => {
            invalid(format!("currencyCode {code:?} is not an ISO 4217 code"))
        }
        currency => Ok(currency),
    }
}

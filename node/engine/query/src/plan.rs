//! Validates a query and turns it into a plan that is ready to be counted.

use jiff::civil::Date;
use ringtail_analytics::{DAY_MS, Dimension, RecentTable, SiteView, TotalsCatalog};
use ringtail_api_model::{Metric, MetricScope, StatsOptions, StatsPagination, StatsRequest};
use ringtail_proto::UnixMillis;
use ringtail_scan::Field;

use crate::{
    buckets::{Bucket, buckets, default_interval},
    calendar::Calendar,
    comparison::{CompareOption, comparison_range},
    dimension::{Interval, QueryDimension, ValueDimension},
    error::{QueryError, invalid},
    expired,
    filter::Filters,
    imported::date_of,
    metric::{Rounding, StoredSums, stored_sums},
    paired_buckets::PairedBuckets,
    period::{Period, PeriodContext, TimeRange, parse_date},
    source::{GoalInfo, SiteInfo},
};

/// Minutes are kept for three days.
const MINUTES_KEPT_MS: i64 = 3 * DAY_MS;
/// Generous: time and three other dimensions are enough for any report that fits on a page.
const DIMENSIONS_MAX: usize = 8;
const METRICS_MAX: usize = 32;
/// The metrics that `*` selects. Clients rely on the columns, so new metrics are not added.
const WILDCARD_METRICS: [Metric; 14] = [
    Metric::Visitors,
    Metric::Visits,
    Metric::Pageviews,
    Metric::ViewsPerVisit,
    Metric::BounceRate,
    Metric::VisitDuration,
    Metric::Events,
    Metric::ScrollDepth,
    Metric::Percentage,
    Metric::ConversionRate,
    Metric::AverageRevenue,
    Metric::TotalRevenue,
    Metric::TimeOnPage,
    Metric::EngagedVisits,
];

/// A validated query.
pub(crate) struct QueryPlan {
    pub(crate) calendar: Calendar,
    pub(crate) metrics: Vec<Metric>,
    pub(crate) dimensions: Vec<QueryDimension>,
    /// The non-time dimensions.
    pub(crate) values: Vec<ValueDimension>,
    pub(crate) filters: Filters,
    pub(crate) interval: Option<Interval>,
    pub(crate) main: Span,
    pub(crate) comparison: Option<Span>,
    /// For each bucket of the main span, the index of the comparison span's bucket that it is compared with.
    pub(crate) partners: Vec<Option<usize>>,
    pub(crate) order: Vec<OrderKey>,
    pub(crate) include: StatsOptions,
    /// Empty if the query excludes imported totals.
    pub(crate) imports: TotalsCatalog,
    pub(crate) pagination: StatsPagination,
    /// The time at which the query was received.
    pub(crate) now: UnixMillis,
}

/// A range with its buckets and its data source.
pub(crate) struct Span {
    pub(crate) range: TimeRange,
    /// A single bucket for the whole range if there is no time dimension.
    pub(crate) buckets: Vec<Bucket>,
    /// The sums that can answer the span, or the reason why none can. In that case visits are scanned.
    pub(crate) grain: Result<Grain, QueryError>,
}

/// The granularity of the sums that a span is counted from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Grain {
    /// Cells of hours, days and months.
    Hours,
    /// The site's per-minute totals.
    Minutes,
    /// Pages or countries of the last minutes.
    Recent(RecentTable),
}

/// A sort key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OrderKey {
    pub(crate) by: OrderBy,
    pub(crate) is_descending: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OrderBy {
    Time,
    /// An index into the non-time dimensions.
    Value(usize),
    /// Like `Value`, for a dimension whose values are integers.
    Number(usize),
    /// An index into the metrics.
    Metric(usize),
}

impl QueryPlan {
    /// Returns the dimension whose cells would be counted, or `None` for the site total.
    pub(crate) fn cell_dimension(&self) -> Option<&ValueDimension> {
        cell_dimension(&self.values, &self.filters)
    }

    /// Returns true if visits give a more complete result than sums: for filters, several dimensions, goals (which also
    /// count from before they were set) and properties (which some events lack).
    pub(crate) fn prefers_visits(&self) -> bool {
        let needs_visits = |value: &ValueDimension| !matches!(value.field, Field::Dimension(_));
        !self.filters.is_empty() || self.values.len() > 1 || self.values.iter().any(needs_visits)
    }

    /// Returns true if a metric is more accurate when computed from visits than from sums.
    pub(crate) fn is_imprecise_in_sums(&self) -> bool {
        self.metrics
            .iter()
            .any(|metric| stored_sums(*metric) == StoredSums::Imprecise)
    }

    /// Returns true if the sums of a span give nearly the result of a scan. The sums of a goal begin with its creation.
    pub(crate) fn sums_approximate_scan(&self, span: &Span, source: &SiteView) -> bool {
        let has_all_goals = source
            .settings()
            .goals
            .iter()
            .all(|goal| goal.since <= span.range.start);
        self.filters.is_empty()
            && (has_all_goals || !self.metrics.contains(&Metric::EngagedVisits))
            && self.values.iter().all(|value| match value.field {
                Field::Dimension(_) => true,
                Field::Goal => has_all_goals,
                _ => false,
            })
    }

    pub(crate) fn has_sales(&self) -> bool {
        self.metrics.iter().any(|metric| metric.is_sales_metric())
    }

    /// Returns true if the totals that remain of expired orders can answer the query.
    pub(crate) fn has_expired_sales_totals(&self) -> bool {
        self.values.is_empty() && self.filters.is_empty() && !self.metrics.contains(&Metric::Buyers)
    }

    /// Returns true if a metric sums the revenue of events.
    pub(crate) fn has_event_revenue(&self) -> bool {
        self.metrics
            .iter()
            .any(|metric| metric.is_money() && !metric.is_sales_metric())
    }

    /// Returns true if a dimension or a filter depends on earlier visits.
    pub(crate) fn needs_history(&self) -> bool {
        self.values
            .iter()
            .any(|value| value.field.is_history_field())
            || self.filters.to_filter().uses_field(Field::is_history_field)
    }

    /// Returns true if the query needs the links between visitors and users.
    pub(crate) fn needs_people(&self) -> bool {
        self.metrics.contains(&Metric::Users) || self.needs_history()
    }

    pub(crate) const fn rounding(&self) -> Rounding {
        if self.include.unrounded {
            Rounding::None
        } else {
            Rounding::TwoDecimals
        }
    }

    /// Returns the start and the end of a span as a response shows them.
    pub(crate) fn bounds(&self, span: &Span) -> [String; 2] {
        [span.range.start, span.range.end].map(|end| self.calendar.rfc3339(end))
    }

    pub(crate) fn new(
        request: &StatsRequest,
        site: &SiteInfo,
        source: &SiteView,
        imports: TotalsCatalog,
        now: UnixMillis,
        compare_option: CompareOption,
    ) -> Result<Self, QueryError> {
        let (limit, limit_max) = (request.pagination.limit, StatsRequest::ROWS_MAX);
        if !(1..=limit_max).contains(&limit) {
            return invalid(format!(
                "pagination.limit is {limit}, but must be from 1 to {limit_max}"
            ));
        }
        let calendar = Calendar::new(site.timezone_in(source))?;
        let dimensions = parse_dimensions(&request.dimensions, source)?;
        let values: Vec<ValueDimension> = dimensions
            .iter()
            .filter_map(|dimension| match dimension {
                QueryDimension::Value(value) => Some(value.clone()),
                QueryDimension::Time(_) => None,
            })
            .collect();
        let property_slot = |key: &str| source.settings().property_slot(key.as_bytes());
        let filters = Filters::parse(&request.filters, &GoalInfo::all(source), &property_slot)?;
        let check_metric = |metric| incompatibility(metric, &dimensions, &values, &filters);
        let metrics = parse_metrics(&request.metrics, &values, check_metric)?;

        let period = Period::parse(&request.date_range)?;
        let first_own = source.first_hour().map(|hour| UnixMillis(hour.0));
        let first_imported = imports
            .first_day()
            .map(|day| calendar.start_of(date_of(day)));
        let context = PeriodContext {
            calendar: &calendar,
            zone: source.zone(),
            now,
            date: parse_today(request.date.as_deref())?,
            first_hour: first_own
                .into_iter()
                .chain(first_imported.transpose()?)
                .min(),
        };
        let range = period.resolve(&context)?;
        let interval = dimensions.iter().find_map(|dimension| match dimension {
            QueryDimension::Time(interval) => {
                Some(interval.unwrap_or_else(|| default_interval(&range)))
            }
            QueryDimension::Value(_) => None,
        });
        let other_range = match &request.include.compare {
            Some(compare) => {
                let mut other =
                    comparison_range(compare, period, &range, &context, compare_option)?;
                let has_dimension = cell_dimension(&values, &filters).is_some();
                other.range = expired::round_end(other.range, has_dimension, source);
                Some(other)
            }
            None => None,
        };
        if request.include.empty_buckets && (interval.is_none() || !values.is_empty()) {
            return invalid("include.empty_buckets requires time as the only dimension");
        }
        let range = if request.include.trim_relative_date_range {
            period.trim(range, &context)?
        } else {
            range
        };
        let zone = source.zone();
        let span = |range: TimeRange, buckets: Vec<Bucket>| {
            // Shifted buckets can start within an hour even if their range does not.
            let starts_an_hour = |bucket: &Bucket| zone.hour_of(bucket.start).0 == bucket.start.0;
            let is_hour_aligned = range.is_hour_aligned(zone)
                && (interval == Some(Interval::Minute) || buckets.iter().all(starts_an_hour));
            let grain = if has_cells(&values, &filters, &metrics) {
                let cell_dimension = cell_dimension(&values, &filters);
                choose_grain(
                    &range,
                    is_hour_aligned,
                    interval,
                    cell_dimension,
                    &metrics,
                    now,
                )
            } else {
                Err(QueryError::Invalid(
                    "no sums are stored for this combination of metrics, dimensions and filters"
                        .to_owned(),
                ))
            };
            Span {
                range,
                buckets,
                grain,
            }
        };
        let main = match interval {
            Some(interval) => span(range, buckets(&range, interval, &calendar, zone)?),
            None => span(range, vec![Bucket::whole(&range)]),
        };
        let (comparison, partners) = match other_range {
            Some(other) => {
                let paired = PairedBuckets::new(&main.buckets, &other, interval, &calendar, zone)?;
                (Some(span(other.range, paired.buckets)), paired.partners)
            }
            None => (None, Vec::new()),
        };
        Ok(Self {
            main,
            comparison,
            partners,
            order: parse_order(request, &metrics, &dimensions, &values, interval)?,
            calendar,
            metrics,
            dimensions,
            values,
            filters,
            interval,
            include: request.include.clone(),
            imports,
            pagination: request.pagination,
            now,
        })
    }
}

/// Returns the dimension whose cells are relevant to the query.
fn cell_dimension<'a>(
    values: &'a [ValueDimension],
    filters: &'a Filters,
) -> Option<&'a ValueDimension> {
    let filter_dimension = filters.single.as_ref().map(|filter| &filter.dimension);
    values.first().or(filter_dimension)
}

/// Returns true if sums are stored for the query: one dimension, or a single value of one dimension over time.
fn has_cells(values: &[ValueDimension], filters: &Filters, metrics: &[Metric]) -> bool {
    let is_filtered_by_one = filters.single.is_some() && values.is_empty();
    let has_dimension =
        cell_dimension(values, filters).is_none_or(|value| value.dimension.is_some());
    values.len() <= 1
        && has_dimension
        && (filters.is_empty() || is_filtered_by_one)
        && metrics.iter().all(|metric| has_sums(*metric, values))
}

/// Returns false if the sums of these dimensions do not include the metric.
fn has_sums(metric: Metric, values: &[ValueDimension]) -> bool {
    let is_hostname = |value: &ValueDimension| value.dimension == Some(Dimension::Hostname);
    let needs_whole_visits = metric.is_entry_metric() && values.iter().any(is_hostname);
    stored_sums(metric) != StoredSums::None && !needs_whole_visits
}

fn parse_metrics(
    names: &[String],
    values: &[ValueDimension],
    incompatibility: impl Fn(Metric) -> Option<String>,
) -> Result<Vec<Metric>, QueryError> {
    if names.is_empty() {
        return invalid("metrics must not be empty");
    }
    if let [name] = names
        && name == StatsRequest::ALL_METRICS
    {
        let all = WILDCARD_METRICS.into_iter();
        let all = all.filter(|metric| has_sums(*metric, values));
        return Ok(all
            .filter(|metric| incompatibility(*metric).is_none())
            .collect());
    }
    if names.len() > METRICS_MAX {
        return invalid(format!("the query has more than {METRICS_MAX} metrics"));
    }
    let mut metrics = Vec::with_capacity(names.len());
    for name in names {
        let metric: Metric = name.parse()?;
        if metrics.contains(&metric) {
            return invalid(format!("metric {name:?} is listed twice"));
        }
        if let Some(reason) = incompatibility(metric) {
            return invalid(reason);
        }
        metrics.push(metric);
    }
    Ok(metrics)
}

fn parse_dimensions(
    names: &[String],
    source: &SiteView,
) -> Result<Vec<QueryDimension>, QueryError> {
    // Reject oversized lists before parsing any name.
    if names.len() > DIMENSIONS_MAX {
        return invalid(format!(
            "the query has more than {DIMENSIONS_MAX} dimensions"
        ));
    }
    let mut dimensions: Vec<QueryDimension> = Vec::with_capacity(names.len());
    for name in names {
        let property_slot = |key: &str| source.settings().property_slot(key.as_bytes());
        dimensions.push(QueryDimension::parse(name, &property_slot)?);
    }
    let times = dimensions
        .iter()
        .filter(|dimension| matches!(dimension, QueryDimension::Time(_)))
        .count();
    if times > 1 {
        return invalid("only one time dimension is allowed");
    }
    let has_duplicate = dimensions.iter().enumerate().any(|(index, dimension)| {
        dimensions
            .iter()
            .take(index)
            .any(|earlier| earlier == dimension)
    });
    if has_duplicate {
        return invalid("a dimension is listed twice");
    }
    Ok(dimensions)
}

/// Returns the reason why Plausible's rules forbid a metric with these dimensions and filters, or `None` if it is
/// allowed.
fn incompatibility(
    metric: Metric,
    dimensions: &[QueryDimension],
    values: &[ValueDimension],
    filters: &Filters,
) -> Option<String> {
    let name = metric.name();
    let is_page = |field: &Field| *field == Field::Dimension(Dimension::Page);
    let is_goal = |field: &Field| *field == Field::Goal;
    let is_requested = |predicate: &dyn Fn(&Field) -> bool| {
        values.iter().any(|value| predicate(&value.field)) || filters.tests_field(predicate)
    };
    let requirement = |needed: &str| format!("metric {name:?} requires {needed}");
    match metric.scope() {
        MetricScope::Event => (metric == Metric::Percentage && dimensions.is_empty()).then(|| requirement("a dimension")),
        MetricScope::Visit => {
            let mut fields = values.iter().map(|value| &value.field);
            fields.any(|field| field.is_event_field() && !field.is_page_field()).then(|| {
                format!("metric {name:?} cannot be used with event dimensions except event:page and event:hostname")
            })
        }
        MetricScope::Page => (!is_requested(&is_page)).then(|| requirement("dimension event:page")),
        MetricScope::Goal => {
            // A filter by amount selects the sales of a site that has no goal.
            let selects_sales = metric.is_money() && is_requested(&|field| *field == Field::Revenue);
            let has_goal = is_requested(&is_goal) || filters.has_done_goal();
            (!has_goal && !selects_sales).then(|| requirement("dimension event:goal"))
        }
        MetricScope::Order => is_requested(&Field::is_item_field).then(|| {
            format!("metric {name:?} refers to whole orders; with items, use item_revenue or a has_done filter")
        }),
        MetricScope::Item => None,
    }
}

fn choose_grain(
    range: &TimeRange,
    is_hour_aligned: bool,
    interval: Option<Interval>,
    value: Option<&ValueDimension>,
    metrics: &[Metric],
    now: UnixMillis,
) -> Result<Grain, QueryError> {
    if is_hour_aligned && interval != Some(Interval::Minute) {
        return Ok(Grain::Hours);
    }
    if range.start.0 < now.0 - MINUTES_KEPT_MS {
        return invalid(if is_hour_aligned {
            "per-minute data is kept for 72 hours; use time:hour or a more recent range"
        } else {
            "per-minute data is kept for 72 hours; a range that starts earlier must start and end on a full \
             hour in the site's time zone"
        });
    }
    if let Some(metric) = metrics
        .iter()
        .find(|metric| stored_sums(**metric) != StoredSums::Minutes)
    {
        return invalid(format!(
            "metric {:?} is stored per hour; use a range that starts and ends on a full hour in the site's \
             time zone, and do not use time:minute",
            metric.name()
        ));
    }
    match value {
        None => Ok(Grain::Minutes),
        Some(value) if !range.is_realtime || interval.is_some() => invalid(format!(
            "{} is stored per hour; use a range that starts and ends on a full hour in the site's time zone, \
             and do not use time:minute",
            value.name
        )),
        Some(value) => match value.dimension.unwrap_or(Dimension::Total) {
            _ if metrics.contains(&Metric::Pageviews) => invalid(
                "realtime reports by page or country support visitors and events, but not pageviews",
            ),
            Dimension::Page => Ok(Grain::Recent(RecentTable::Pages)),
            Dimension::Country => Ok(Grain::Recent(RecentTable::Countries)),
            // The recent sources are those of single events, so a report by source must scan visits.
            _ => invalid(format!(
                "realtime sums are stored for event:page and visit:country, but not for {}",
                value.name
            )),
        },
    }
}

fn parse_order(
    request: &StatsRequest,
    metrics: &[Metric],
    dimensions: &[QueryDimension],
    values: &[ValueDimension],
    interval: Option<Interval>,
) -> Result<Vec<OrderKey>, QueryError> {
    let Some(requested) = &request.order_by else {
        return Ok(default_order(interval, values));
    };
    let mut order = Vec::new();
    for (name, direction) in requested {
        let is_descending = match direction.as_str() {
            "asc" => false,
            "desc" => true,
            _ => {
                return invalid(format!(
                    "order_by direction {direction:?} must be asc or desc"
                ));
            }
        };
        let metric = metrics.iter().position(|metric| metric.name() == name);
        let is_time = |dimension: &QueryDimension| {
            matches!(dimension, QueryDimension::Time(_)) && dimension.name() == name
        };
        let value = values
            .iter()
            .zip(0..)
            .find(|(value, _)| value.name == *name);
        let by = match (metric, value) {
            (Some(position), _) => OrderBy::Metric(position),
            (None, Some((value, position))) if value.is_numeric() => OrderBy::Number(position),
            (None, Some((_, position))) => OrderBy::Value(position),
            (None, None) if dimensions.iter().any(is_time) => OrderBy::Time,
            (None, None) => {
                return invalid(format!(
                    "order_by {name:?} is neither a metric nor a dimension of the query"
                ));
            }
        };
        if order.iter().any(|earlier: &OrderKey| earlier.by == by) {
            return invalid(format!("order_by lists {name:?} twice"));
        }
        order.push(OrderKey { by, is_descending });
    }
    if order.is_empty() {
        return Ok(default_order(interval, values));
    }
    Ok(order)
}

/// Returns the default order: time and cycles ascending, then the first metric descending.
fn default_order(interval: Option<Interval>, values: &[ValueDimension]) -> Vec<OrderKey> {
    let time = interval.map(|_| OrderKey {
        by: OrderBy::Time,
        is_descending: false,
    });
    let metric = OrderKey {
        by: OrderBy::Metric(0),
        is_descending: true,
    };
    let cycles = values
        .iter()
        .enumerate()
        .filter(|(_, value)| value.cycle.is_some());
    let cycles = cycles.map(|(position, _)| OrderKey {
        by: OrderBy::Number(position),
        is_descending: false,
    });
    time.into_iter().chain(cycles).chain([metric]).collect()
}

fn parse_today(date: Option<&str>) -> Result<Option<Date>, QueryError> {
    let Some(text) = date else {
        return Ok(None);
    };
    match parse_date(text) {
        Some(date) => Ok(Some(date)),
        None => invalid(format!("date {text:?} is not a date such as 2024-01-31")),
    }
}

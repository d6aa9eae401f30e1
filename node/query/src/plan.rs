//! A query whose every word is understood: what remains is to count.

use jiff::civil::Date;
use ringtail_analytics::{DAY_MS, Dimension, Field, RecentTable};
use ringtail_proto::UnixMillis;

use crate::{
    buckets::{Bucket, buckets, suitable_interval},
    calendar::Calendar,
    comparison::comparison_range,
    dimension::{Interval, QueryDimension, ValueDimension},
    error::{QueryError, invalid},
    filter::Filters,
    metric::Metric,
    period::{Now, Period, Range, parse_date},
    request::{Include, Pagination, QueryRequest},
    source::{SiteInfo, SiteSource},
};

/// Minutes are kept for three days.
const MINUTES_KEPT_MS: i64 = 3 * DAY_MS;
/// Time and three more answer any question that fits on a page.
const DIMENSIONS_MAX: usize = 8;

/// A validated query.
pub(crate) struct Plan {
    pub(crate) calendar: Calendar,
    pub(crate) metrics: Vec<Metric>,
    pub(crate) dimensions: Vec<QueryDimension>,
    /// The dimensions beside time.
    pub(crate) values: Vec<ValueDimension>,
    pub(crate) filters: Filters,
    pub(crate) interval: Option<Interval>,
    pub(crate) main: Span,
    pub(crate) comparison: Option<Span>,
    pub(crate) order: Vec<OrderKey>,
    pub(crate) include: Include,
    pub(crate) pagination: Pagination,
    /// The instant at which the question was asked.
    pub(crate) now: UnixMillis,
}

/// A range, its buckets, and where its numbers may come from.
pub(crate) struct Span {
    pub(crate) range: Range,
    /// The range itself when time is no dimension.
    pub(crate) buckets: Vec<Bucket>,
    /// Which sums answer it; why none does. Then its visits are looked at.
    pub(crate) grain: Result<Grain, QueryError>,
}

/// From what a span is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Grain {
    /// Cells of hours, days and months.
    Hours,
    /// The site's minutes.
    Minutes,
    /// Pages, sources or countries of the last minutes.
    Recent(RecentTable),
}

/// By what rows are ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OrderKey {
    pub(crate) by: OrderBy,
    pub(crate) is_descending: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OrderBy {
    Time,
    /// Position among the dimensions beside time.
    Value(usize),
    /// Position among the metrics.
    Metric(usize),
}

impl Plan {
    /// The dimension whose cells would be counted; none for the site as a whole.
    pub(crate) fn counted(&self) -> Option<&ValueDimension> {
        counted(&self.values, &self.filters)
    }

    /// True for questions that sums answer with less than is known: filters, several dimensions, goals from before they were
    /// set, and events without a property.
    pub(crate) fn prefers_visits(&self) -> bool {
        let is_of_visits = |value: &ValueDimension| !matches!(value.field, Field::Dimension(_));
        !self.filters.is_empty() || self.values.len() > 1 || self.values.iter().any(is_of_visits)
    }

    pub(crate) fn new(
        request: &QueryRequest,
        site: &SiteInfo,
        source: &dyn SiteSource,
        now: UnixMillis,
    ) -> Result<Self, QueryError> {
        let calendar = Calendar::new(source.timezone().unwrap_or(&site.timezone))?;
        let dimensions = parse_dimensions(&request.dimensions, source)?;
        let values: Vec<ValueDimension> = dimensions
            .iter()
            .filter_map(|dimension| match dimension {
                QueryDimension::Value(value) => Some(value.clone()),
                QueryDimension::Time(_) => None,
            })
            .collect();
        let property_slot = |key: &str| source.property_slot(key);
        let filters = Filters::parse(&request.filters, &source.goals(), &property_slot)?;
        let goes_with = |metric| obstacle(metric, &dimensions, &values, &filters);
        let metrics = parse_metrics(&request.metrics, &values, goes_with)?;

        let period = Period::parse(&request.date_range)?;
        let present = Now {
            calendar: &calendar,
            zone: source.zone(),
            now,
            date: parse_today(request.date.as_deref())?,
            first: source.first_hour().map(|hour| UnixMillis(hour.0)),
        };
        let range = period.resolve(&present)?;
        let interval = dimensions.iter().find_map(|dimension| match dimension {
            QueryDimension::Time(interval) => {
                Some(interval.unwrap_or_else(|| suitable_interval(&range)))
            }
            QueryDimension::Value(_) => None,
        });
        let other_range = match &request.include.compare {
            Some(compare) => Some(comparison_range(compare, period, &range, &present)?),
            None => None,
        };
        let span = |range: Range| -> Result<Span, QueryError> {
            let grain = match has_cells(&values, &filters, &metrics) {
                true => {
                    let counted = counted(&values, &filters);
                    choose_grain(&range, interval, counted, &metrics, source, now)
                }
                false => Err(QueryError::Invalid(
                    "no sums are kept of such combinations".to_owned(),
                )),
            };
            Ok(Span {
                range,
                buckets: cut(&range, interval, &calendar, source)?,
                grain,
            })
        };
        Ok(Self {
            main: span(range)?,
            comparison: other_range.map(span).transpose()?,
            order: parse_order(request, &metrics, &dimensions, &values, interval)?,
            calendar,
            metrics,
            dimensions,
            values,
            filters,
            interval,
            include: request.include.clone(),
            pagination: request.pagination,
            now,
        })
    }
}

/// The dimension whose cells say something about the query.
fn counted<'a>(values: &'a [ValueDimension], filters: &'a Filters) -> Option<&'a ValueDimension> {
    let of_filter = filters.single.as_ref().map(|filter| &filter.dimension);
    values.first().or(of_filter)
}

/// True for what sums are kept of: one dimension, or a single value of one by time.
fn has_cells(values: &[ValueDimension], filters: &Filters, metrics: &[Metric]) -> bool {
    let is_filtered_by_one = filters.single.is_some() && values.is_empty();
    let has_dimension = counted(values, filters).is_none_or(|value| value.dimension.is_some());
    values.len() <= 1
        && has_dimension
        && (filters.is_empty() || is_filtered_by_one)
        && metrics.iter().all(|metric| has_sums(*metric, values))
}

/// False for metrics that no sum of the dimension has.
fn has_sums(metric: Metric, values: &[ValueDimension]) -> bool {
    let is_hostname = |value: &ValueDimension| value.dimension == Some(Dimension::Hostname);
    let is_of_whole_visits = metric.is_of_entrances() && values.iter().any(is_hostname);
    metric != Metric::GroupConversionRate && !is_of_whole_visits
}

fn cut(
    range: &Range,
    interval: Option<Interval>,
    calendar: &Calendar,
    source: &dyn SiteSource,
) -> Result<Vec<Bucket>, QueryError> {
    match interval {
        Some(interval) => buckets(range, interval, calendar, source.zone()),
        None => Ok(vec![Bucket {
            start: range.start,
            end: range.end,
            label: String::new(),
        }]),
    }
}

fn parse_metrics(
    names: &[String],
    values: &[ValueDimension],
    obstacle: impl Fn(Metric) -> Option<String>,
) -> Result<Vec<Metric>, QueryError> {
    if names.is_empty() {
        return invalid("metrics is empty");
    }
    if let [name] = names
        && name == QueryRequest::ALL_METRICS
    {
        let all = Metric::ALL.into_iter();
        let all = all.filter(|metric| has_sums(*metric, values));
        return Ok(all.filter(|metric| obstacle(*metric).is_none()).collect());
    }
    if names.len() > QueryRequest::METRICS_MAX {
        return invalid(format!("more than {} metrics", QueryRequest::METRICS_MAX));
    }
    let mut metrics = Vec::with_capacity(names.len());
    for name in names {
        if name == "exit_rate" {
            return Err(QueryError::NotBuilt(format!("metric {name:?}")));
        }
        let Some(metric) = Metric::parse(name) else {
            return invalid(format!("metric {name:?} is not known"));
        };
        if metrics.contains(&metric) {
            return invalid(format!("metric {name:?} is named twice"));
        }
        if let Some(why) = obstacle(metric) {
            return invalid(why);
        }
        metrics.push(metric);
    }
    Ok(metrics)
}

fn parse_dimensions(
    names: &[String],
    source: &dyn SiteSource,
) -> Result<Vec<QueryDimension>, QueryError> {
    // Hostile lists are refused before any of their names is looked at.
    if names.len() > DIMENSIONS_MAX {
        return invalid(format!("more than {DIMENSIONS_MAX} dimensions"));
    }
    let mut dimensions: Vec<QueryDimension> = Vec::with_capacity(names.len());
    for name in names {
        let property_slot = |key: &str| source.property_slot(key);
        dimensions.push(QueryDimension::parse(name, &property_slot)?);
    }
    let times = dimensions
        .iter()
        .filter(|dimension| matches!(dimension, QueryDimension::Time(_)))
        .count();
    if times > 1 {
        return invalid("only one dimension of time is possible");
    }
    let is_twice = dimensions
        .iter()
        .enumerate()
        .any(|(at, dimension)| dimensions.iter().take(at).any(|known| known == dimension));
    if is_twice {
        return invalid("a dimension is named twice");
    }
    Ok(dimensions)
}

/// Why a metric does not go with the dimensions and filters, by Plausible's rules; none when it does.
fn obstacle(
    metric: Metric,
    dimensions: &[QueryDimension],
    values: &[ValueDimension],
    filters: &Filters,
) -> Option<String> {
    let name = metric.name();
    let is_page = |field: &Field| *field == Field::Dimension(Dimension::Page);
    let is_goal = |field: &Field| *field == Field::Goal;
    let is_asked = |is_wanted: &dyn Fn(&Field) -> bool| {
        values.iter().any(|value| is_wanted(&value.field)) || filters.test(is_wanted)
    };
    let mut fields = values.iter().map(|value| &value.field);
    if metric.is_of_entrances() && fields.any(|field| field.is_event_field() && !field.is_page_field())
    {
        return Some(format!(
            "metric {name:?} does not go with dimensions of events except event:page and event:hostname"
        ));
    }
    if metric == Metric::ViewsPerVisit && filters.single.is_none() && filters.test(&is_page) {
        return Some(format!(
            "metric {name:?} does not go with a filter on event:page"
        ));
    }
    let needed = match metric {
        Metric::ScrollDepth | Metric::TimeOnPage => (!is_asked(&is_page), "dimension event:page"),
        Metric::ConversionRate | Metric::GroupConversionRate | Metric::AverageRevenue => {
            (!is_asked(&is_goal), "dimension event:goal")
        }
        Metric::Percentage => (dimensions.is_empty(), "a dimension"),
        _ => (false, ""),
    };
    let (is_missing, needs) = needed;
    is_missing.then(|| format!("metric {name:?} needs {needs}"))
}

fn choose_grain(
    range: &Range,
    interval: Option<Interval>,
    value: Option<&ValueDimension>,
    metrics: &[Metric],
    source: &dyn SiteSource,
    now: UnixMillis,
) -> Result<Grain, QueryError> {
    let is_of_hours = range.is_of_hours(source.zone());
    if is_of_hours && interval != Some(Interval::Minute) {
        return Ok(Grain::Hours);
    }
    if range.start.0 < now.0 - MINUTES_KEPT_MS {
        return invalid(if is_of_hours {
            "minutes are kept for 72 hours: take time:hour or a later range"
        } else {
            "minutes are kept for 72 hours: a range that starts earlier has to begin and end at a full hour of the \
             site's zone"
        });
    }
    if let Some(metric) = metrics.iter().find(|metric| !metric.is_of_minutes()) {
        return invalid(format!(
            "metric {:?} is kept by hour: take a range that begins and ends at a full hour of the site's zone, and no \
             time:minute",
            metric.name()
        ));
    }
    match value {
        None => Ok(Grain::Minutes),
        Some(value) if !range.is_realtime || interval.is_some() => invalid(format!(
            "{} is kept by hour: take a range that begins and ends at a full hour of the site's zone, and no \
             time:minute",
            value.name
        )),
        Some(value) => match value.dimension.unwrap_or(Dimension::Total) {
            _ if metrics.contains(&Metric::Pageviews) => {
                invalid("realtime reports by page, source or country count visitors and events")
            }
            Dimension::Page => Ok(Grain::Recent(RecentTable::Pages)),
            Dimension::Source => Ok(Grain::Recent(RecentTable::Sources)),
            Dimension::Country => Ok(Grain::Recent(RecentTable::Countries)),
            _ => invalid(format!(
                "realtime reports go with event:page, visit:source and visit:country, not with {}",
                value.name
            )),
        },
    }
}

fn parse_order(
    request: &QueryRequest,
    metrics: &[Metric],
    dimensions: &[QueryDimension],
    values: &[ValueDimension],
    interval: Option<Interval>,
) -> Result<Vec<OrderKey>, QueryError> {
    let Some(asked) = &request.order_by else {
        return Ok(default_order(interval));
    };
    let mut order = Vec::new();
    for (name, direction) in asked {
        let is_descending = match direction.as_str() {
            "asc" => false,
            "desc" => true,
            _ => {
                return invalid(format!(
                    "order_by direction {direction:?} is not asc or desc"
                ));
            }
        };
        let metric = metrics.iter().position(|metric| metric.name() == name);
        let is_time = |dimension: &QueryDimension| {
            matches!(dimension, QueryDimension::Time(_)) && dimension.name() == name
        };
        let value = values.iter().position(|value| value.name == *name);
        let by = match (metric, value) {
            (Some(position), _) => OrderBy::Metric(position),
            (None, Some(position)) => OrderBy::Value(position),
            (None, None) if dimensions.iter().any(is_time) => OrderBy::Time,
            (None, None) => {
                return invalid(format!(
                    "order_by {name:?} is neither a metric nor a dimension of the query"
                ));
            }
        };
        if order.iter().any(|known: &OrderKey| known.by == by) {
            return invalid(format!("order_by names {name:?} twice"));
        }
        order.push(OrderKey { by, is_descending });
    }
    if order.is_empty() {
        return Ok(default_order(interval));
    }
    Ok(order)
}

/// Time ascending, then the first metric descending.
fn default_order(interval: Option<Interval>) -> Vec<OrderKey> {
    let time = interval.map(|_| OrderKey {
        by: OrderBy::Time,
        is_descending: false,
    });
    let metric = OrderKey {
        by: OrderBy::Metric(0),
        is_descending: true,
    };
    time.into_iter().chain([metric]).collect()
}

fn parse_today(date: Option<&str>) -> Result<Option<Date>, QueryError> {
    let Some(text) = date else {
        return Ok(None);
    };
    match parse_date(text) {
        Some(date) => Ok(Some(date)),
        None => invalid(format!("date {text:?} is not a date like 2024-01-31")),
    }
}

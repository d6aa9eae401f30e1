//! `ringtail query`

use clap::Args;
use reqwest::{Method, header::ACCEPT};
use ringtail_api_model::{
    DateRangeSpec, FilterValue, MetricCell, SegmentDocument, SegmentList, StatsDimension,
    StatsFilter, StatsMetadata, StatsOptions, StatsPagination, StatsRequest, StatsResponse,
    StatsRow,
};
use serde_json::{Value, json};

use super::{
    client::{Client, encoded},
    filter::{Filters, segment_filter},
    output::{Output, print_note, table},
};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct QueryArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN", required_unless_present = "body")]
    site: Option<String>,
    /// The metrics to report, separated by commas.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "visitors,visits,pageviews"
    )]
    metrics: Vec<String>,
    /// The time range: `day`, `7d`, `month`, `all`, …, or two dates separated by a comma.
    #[arg(long, value_name = "RANGE", default_value = "7d")]
    range: String,
    /// The dimensions to group by, separated by commas: `time:day`, `event:page`, `visit:source`, ….
    #[arg(long, value_delimiter = ',')]
    by: Vec<String>,
    #[command(flatten)]
    filters: Filters,
    /// Filter by a segment of the site, given by name or id. Can be repeated.
    #[arg(long = "segment", value_name = "NAME|ID")]
    segments: Vec<String>,
    /// The range to compare with: `previous_period`, `year_over_year`, or two dates separated by a comma.
    #[arg(long, value_name = "RANGE")]
    compare: Option<String>,
    /// The metrics and dimensions to sort by, separated by commas. Each may be followed by `asc` or `desc`.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    order_by: Vec<String>,
    /// The maximum number of rows.
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// The number of rows to skip.
    #[arg(long, value_name = "N")]
    offset: Option<u32>,
    /// Leave out the daily totals imported from Plausible or GA4.
    #[arg(long, conflicts_with = "body")]
    no_imports: bool,
    /// The complete JSON body of `POST /api/v2/query`, used instead of the other options.
    #[arg(long, value_name = "JSON", conflicts_with_all = [
        "site", "by", "filters", "segments", "compare", "order_by", "limit", "offset",
    ])]
    body: Option<String>,
    /// Print the result as CSV.
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

pub(super) async fn run(
    arguments: QueryArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let is_csv = arguments.csv;
    let request = build_request(arguments, client).await?;
    let path = "/api/v2/query";
    if is_csv {
        let request = client.request(Method::POST, path).json(&request);
        return client.print(request.header(ACCEPT, "text/csv")).await;
    }
    let report = client.post::<StatsResponse>(path, &request).await?;
    warn_if_stale(report.body.meta.is_fresh, &report.body.meta.as_of);
    note_imports(&report.body.meta);
    output.show(&report, |StatsResponse { query, results, .. }| {
        render(&query.dimensions, &query.metrics, results)
    })
}

pub(super) fn warn_if_stale(is_fresh: bool, as_of: &str) {
    if !is_fresh {
        print_note(&format!(
            "warning: the results may be stale; they are as of {as_of}"
        ));
    }
}

fn note_imports(meta: &StatsMetadata) {
    if let (Some([first, _]), Some([_, last])) =
        (meta.imported_dates.first(), meta.imported_dates.last())
    {
        print_note(&format!(
            "note: the results include imported totals between {first} and {last}"
        ));
    }
    if let Some(warning) = &meta.imports_warning {
        print_note(&format!("warning: {warning}"));
    }
}

async fn build_request(arguments: QueryArguments, client: &Client) -> Result<Value, ExitError> {
    if let Some(body) = arguments.body {
        return serde_json::from_str(&body).map_err(|error| {
            ExitError::new(ExitKind::Usage, format!("--body is not JSON: {error}"))
        });
    }
    let site = arguments.site.unwrap_or_default();
    let mut filters = arguments.filters.filters;
    let segments = arguments.segments.iter();
    filters.extend(segments.map(|segment| segment_filter(segment)));
    resolve_segment_names(&mut filters, &site, client).await?;
    let order_by = arguments.order_by.iter().map(|text| order_key(text));
    let order_by: Vec<_> = order_by.collect();
    Ok(json!(StatsRequest {
        site_id: site,
        metrics: arguments.metrics,
        date_range: DateRangeSpec::parse(&arguments.range),
        date: None,
        dimensions: arguments.by,
        filters,
        order_by: (!order_by.is_empty()).then_some(order_by),
        include: StatsOptions {
            imports: arguments.no_imports.then_some(false),
            compare: arguments.compare.as_deref().map(DateRangeSpec::parse),
            ..StatsOptions::default()
        },
        pagination: StatsPagination {
            limit: arguments.limit.map_or(StatsRequest::ROWS_MAX, u64::from),
            offset: arguments.offset.map_or(0, u64::from),
        },
        session: None,
        generation: None,
    }))
}

/// Converts a range name, or two dates separated by a comma, to the API's format.
#[must_use]
pub fn date_range(text: &str) -> Value {
    json!(DateRangeSpec::parse(text))
}

/// Parses a sort key. By default, metrics are descending, and times and dimensions are ascending.
fn order_key(text: &str) -> (String, String) {
    let text = text.trim();
    let key = match text.rsplit_once(' ') {
        Some((name, direction @ ("asc" | "desc"))) => [name.trim_end(), direction],
        _ if text == StatsDimension::Time.name() || text.contains(':') => [text, "asc"],
        _ => [text, "desc"],
    };
    key.map(str::to_owned).into()
}

/// Replaces segment names in filters with segment ids.
pub(super) async fn resolve_segment_names(
    filters: &mut [StatsFilter],
    site: &str,
    client: &Client,
) -> Result<(), ExitError> {
    let ids = filters.iter_mut().flat_map(|filter| match filter {
        StatsFilter::Segment { ids, .. } => ids.as_mut_slice(),
        _ => &mut [],
    });
    let named: Vec<_> = ids
        .filter(|id| matches!(id, FilterValue::Text(_)))
        .collect();
    if named.is_empty() {
        return Ok(());
    }
    let path = format!("/api/v1/sites/{}/segments", encoded(site));
    let segments = client.get::<SegmentList>(&path).await?.body.segments;
    for segment in named {
        let name = segment.to_string();
        *segment = segment_id(&segments, &name).ok_or_else(|| {
            let message = format!("{site} has no segment {name:?}; see `ringtail segment list`");
            ExitError::new(ExitKind::Usage, message)
        })?;
    }
    Ok(())
}

/// Finds a segment's id. Names take precedence over ids, because a name may be a number.
fn segment_id(segments: &[SegmentDocument], name_or_id: &str) -> Option<FilterValue> {
    let by_name = segments.iter().find(|segment| name_or_id == segment.name);
    let by_id = || {
        segments
            .iter()
            .find(|segment| name_or_id == segment.origin.id.to_string())
    };
    by_name
        .or_else(by_id)
        .map(|segment| FilterValue::Number(segment.origin.id.into()))
}

/// Renders a column for each dimension and metric. A compared metric also gets its previous value and the change.
fn render(dimensions: &[String], metrics: &[String], rows: &[StatsRow]) -> String {
    let is_compared = rows.iter().any(|row| row.comparison.is_some());
    let mut header = dimensions.to_vec();
    for metric in metrics {
        header.push(metric.clone());
        if is_compared {
            header.extend(["before", "change"].map(str::to_owned));
        }
    }
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| {
            let mut cells = row.dimensions.clone();
            for (index, metric) in row.metrics.iter().enumerate() {
                cells.push(format_cell(metric.as_ref()));
                if is_compared {
                    let before = row.comparison.as_ref();
                    cells.push(format_cell(
                        before.and_then(|before| before.metrics.get(index)?.as_ref()),
                    ));
                    cells.push(format_change(
                        before.and_then(|before| *before.change.get(index)?),
                    ));
                }
            }
            cells
        })
        .collect();
    let header: Vec<&str> = header.iter().map(String::as_str).collect();
    table(&header, &rows)
}

/// Formats a change with its sign. It is in percent, or in percentage points if the metric is a percentage.
fn format_change(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:+}"))
}

/// Formats a metric. Money in several currencies is written as `€116.27 + $9.80`.
pub(super) fn format_cell(value: Option<&MetricCell>) -> String {
    match value {
        None => "-".to_owned(),
        Some(MetricCell::Number(number)) => number.to_string(),
        Some(MetricCell::Money(money)) => money.long.clone(),
        Some(MetricCell::Currencies(amounts)) => {
            let amounts: Vec<&str> = amounts.iter().map(|money| money.long.as_str()).collect();
            amounts.join(" + ")
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::from_value;

    use super::*;

    fn render_json(report: &Value) -> String {
        let names = |name: &str| from_value::<Vec<String>>(report["query"][name].clone()).unwrap();
        let rows: Vec<StatsRow> = from_value(report["results"].clone()).unwrap();
        render(&names("dimensions"), &names("metrics"), &rows)
    }

    #[test]
    fn segments_are_found_by_name_and_by_id() {
        let segments = [(1, "Buyers"), (2, "1")].map(|(id, name)| {
            from_value(json!({"id": id, "name": name, "filters": [], "made_at": "0"})).unwrap()
        });
        for (name_or_id, expected) in [
            ("Buyers", Some(json!(1))),
            ("2", Some(json!(2))),
            ("1", Some(json!(2))),
            ("buyers", None),
        ] {
            assert_eq!(
                segment_id(&segments, name_or_id).map(|id| json!(id)),
                expected,
                "{name_or_id}"
            );
        }
    }

    #[test]
    fn revenue_is_shown_in_each_currency() {
        let money = |long: &str| json!({"value": 1, "currency": "-", "short": "-", "long": long});
        let query = json!({"dimensions": ["event:goal"], "metrics": ["total_revenue"]});
        let report = json!({"query": query, "results": [
            {"dimensions": ["Purchase"], "metrics": [[money("€116.27"), money("$9.80")]]},
            {"dimensions": ["Gift"], "metrics": [money("€5.00")]},
        ]});
        let expected = "\
event:goal  total_revenue
Purchase    €116.27 + $9.80
Gift        €5.00
";
        assert_eq!(render_json(&report), expected);
    }

    #[test]
    fn default_sort_direction_depends_on_the_key() {
        for (text, expected) in [
            ("visitors", json!(["visitors", "desc"])),
            (" visitors asc", json!(["visitors", "asc"])),
            ("time", json!(["time", "asc"])),
            (
                "event:props:plan name",
                json!(["event:props:plan name", "asc"]),
            ),
            ("visit:source  desc", json!(["visit:source", "desc"])),
        ] {
            assert_eq!(json!(order_key(text)), expected, "{text}");
        }
    }

    #[test]
    fn comparison_columns_follow_each_metric() {
        let query = json!({"dimensions": ["visit:source"], "metrics": ["visitors", "bounce_rate"]});
        let report = json!({"query": query, "results": [
            {"dimensions": ["Google"], "metrics": [7, 50],
             "comparison": {"dimensions": ["Google"], "metrics": [14, 45], "change": [-50.0, 5.0]}},
            {"dimensions": ["Bing"], "metrics": [1, null]},
        ]});
        let expected = "\
visit:source  visitors  before  change  bounce_rate  before  change
Google        7         14      -50     50           45      +5
Bing          1         -       -       -            -       -
";
        assert_eq!(render_json(&report), expected);
    }
}

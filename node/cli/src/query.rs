//! `ringtail query`

use clap::Args;
use reqwest::{Method, header::ACCEPT};
use ringtail_api_model::{
    DateRangeSpec, MetricCell, SegmentDocument, SegmentList, StatsMetadata, StatsOptions,
    StatsPagination, StatsRequest, StatsResponse, StatsRow,
};
use serde_json::{Value, json};

use super::{
    client::{Client, encoded},
    filter::Filters,
    output::{Output, remark, table},
};
use crate::exit::{Exit, ExitError};

#[derive(Args)]
pub struct Arguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN", required_unless_present = "body")]
    site: Option<String>,
    /// Metrics, with commas between.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "visitors,visits,pageviews"
    )]
    metrics: Vec<String>,
    /// `day`, `7d`, `month`, `all`, …, or two dates with a comma between.
    #[arg(long, value_name = "RANGE", default_value = "7d")]
    range: String,
    /// `time:day`, `event:page`, `visit:source`, …, with commas between.
    #[arg(long, value_delimiter = ',')]
    by: Vec<String>,
    #[command(flatten)]
    filters: Filters,
    /// A segment of the site, by name or id; may be given several times.
    #[arg(long = "segment", value_name = "NAME|ID")]
    segments: Vec<String>,
    /// What to compare with: `previous_period`, `year_over_year`, or two dates with a comma between.
    #[arg(long, value_name = "RANGE")]
    compare: Option<String>,
    /// Metrics and dimensions to order by, with commas between; `asc` or `desc` may stand behind each.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    order_by: Vec<String>,
    /// Rows at most.
    #[arg(long, value_name = "N")]
    limit: Option<u32>,
    /// Rows to skip.
    #[arg(long, value_name = "N")]
    offset: Option<u32>,
    /// The whole body of `POST /api/v2/query` instead.
    #[arg(long, value_name = "JSON", conflicts_with_all = [
        "site", "by", "filters", "segments", "compare", "order_by", "limit", "offset",
    ])]
    body: Option<String>,
    /// Print a table for spreadsheets.
    #[arg(long, conflicts_with = "json")]
    csv: bool,
}

pub(super) async fn run(
    arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let is_csv = arguments.csv;
    let request = request_of(arguments, client).await?;
    let path = "/api/v2/query";
    if is_csv {
        let request = client.request(Method::POST, path).json(&request);
        return client.print(request.header(ACCEPT, "text/csv")).await;
    }
    let report = client.post::<StatsResponse>(path, &request).await?;
    warn_of_age(&report.body.meta);
    output.show(&report, |StatsResponse { query, results, .. }| {
        render(&query.dimensions, &query.metrics, results)
    })
}

fn warn_of_age(meta: &StatsMetadata) {
    if !meta.is_fresh {
        let as_of = &meta.as_of;
        remark(&format!("warning: old numbers, they stand at {as_of}"));
    }
}

async fn request_of(arguments: Arguments, client: &Client) -> Result<Value, ExitError> {
    if let Some(body) = arguments.body {
        return serde_json::from_str(&body)
            .map_err(|error| ExitError::new(Exit::Usage, format!("--body is not JSON: {error}")));
    }
    let site = arguments.site.unwrap_or_default();
    let mut filters = arguments.filters.filters;
    let segments = arguments.segments.iter();
    filters.extend(segments.map(|segment| json!(["is", "segment", [segment]])));
    name_segments(&mut filters, &site, client).await?;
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
            compare: arguments.compare.as_deref().map(DateRangeSpec::parse),
            ..StatsOptions::default()
        },
        pagination: StatsPagination {
            limit: arguments.limit.map(u64::from),
            offset: arguments.offset.map(u64::from),
        },
        session: None,
        generation: None,
    }))
}

/// A range as reports take it: a name, or two dates with a comma between.
#[must_use]
pub fn date_range(text: &str) -> Value {
    json!(DateRangeSpec::parse(text))
}

/// Most first, but times and names from the first on, unless it is said.
fn order_key(text: &str) -> [String; 2] {
    let text = text.trim();
    let key = match text.rsplit_once(' ') {
        Some((name, direction @ ("asc" | "desc"))) => [name.trim_end(), direction],
        _ if text == "time" || text.contains(':') => [text, "asc"],
        _ => [text, "desc"],
    };
    key.map(str::to_owned)
}

/// Puts ids in place of the names of segments.
pub(super) async fn name_segments(
    filters: &mut [Value],
    site: &str,
    client: &Client,
) -> Result<(), ExitError> {
    let is_of_segments = |filter: &&mut Value| filter.get(1).is_some_and(|name| name == "segment");
    let of_segments = filters.iter_mut().filter(is_of_segments);
    let values = of_segments.filter_map(|filter| filter.get_mut(2)?.as_array_mut());
    let named = values.flatten().filter(|segment| segment.is_string());
    let named: Vec<&mut Value> = named.collect();
    if named.is_empty() {
        return Ok(());
    }
    let path = format!("/api/v1/sites/{}/segments", encoded(site));
    let segments = client.get::<SegmentList>(&path).await?.body.segments;
    for segment in named {
        *segment = segment_id(&segments, segment).ok_or_else(|| {
            let message = format!("{site} has no segment {segment}: `ringtail segment list`");
            ExitError::new(Exit::Usage, message)
        })?;
    }
    Ok(())
}

/// A name goes before an id: it may be a number.
fn segment_id(segments: &[SegmentDocument], wanted: &Value) -> Option<Value> {
    let by_name = segments.iter().find(|segment| *wanted == segment.name);
    let by_id = || {
        segments
            .iter()
            .find(|segment| wanted.as_str() == Some(&segment.origin.id.to_string()))
    };
    by_name
        .or_else(by_id)
        .map(|segment| segment.origin.id.into())
}

/// A column for each dimension and metric; beside a metric that is compared, what it was and by how much it changed.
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
            for (at, metric) in row.metrics.iter().enumerate() {
                cells.push(text(metric.as_ref()));
                if is_compared {
                    let before = row.comparison.as_ref();
                    cells.push(text(
                        before.and_then(|before| before.metrics.get(at)?.as_ref()),
                    ));
                    cells.push(change(before.and_then(|before| *before.change.get(at)?)));
                }
            }
            cells
        })
        .collect();
    let header: Vec<&str> = header.iter().map(String::as_str).collect();
    table(&header, &rows)
}

/// With its sign; percent, or points of what is a percentage itself.
fn change(value: Option<f64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:+}"))
}

/// Formats a metric. Money in several currencies is written as `€116.27 + $9.80`.
pub(super) fn text(value: Option<&MetricCell>) -> String {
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
    fn segments_are_known_by_name_and_by_id() {
        let segments = [(1, "Buyers"), (2, "1")].map(|(id, name)| {
            from_value(json!({"id": id, "name": name, "filters": [], "made_at": "0"})).unwrap()
        });
        for (wanted, expect) in [
            ("Buyers", Some(json!(1))),
            ("2", Some(json!(2))),
            ("1", Some(json!(2))),
            ("buyers", None),
        ] {
            assert_eq!(segment_id(&segments, &json!(wanted)), expect, "{wanted}");
        }
    }

    #[test]
    fn money_is_told_in_each_currency() {
        let money = |long: &str| json!({"value": 1, "currency": "-", "short": "-", "long": long});
        let query = json!({"dimensions": ["event:goal"], "metrics": ["total_revenue"]});
        let report = json!({"query": query, "results": [
            {"dimensions": ["Purchase"], "metrics": [[money("€116.27"), money("$9.80")]]},
            {"dimensions": ["Gift"], "metrics": [money("€5.00")]},
        ]});
        let expect = "\
event:goal  total_revenue
Purchase    €116.27 + $9.80
Gift        €5.00
";
        assert_eq!(render_json(&report), expect);
    }

    #[test]
    fn rows_are_ordered_as_people_expect() {
        for (text, expect) in [
            ("visitors", json!(["visitors", "desc"])),
            (" visitors asc", json!(["visitors", "asc"])),
            ("time", json!(["time", "asc"])),
            (
                "event:props:plan name",
                json!(["event:props:plan name", "asc"]),
            ),
            ("visit:source  desc", json!(["visit:source", "desc"])),
        ] {
            assert_eq!(json!(order_key(text)), expect, "{text}");
        }
    }

    #[test]
    fn a_comparison_stands_beside_each_metric() {
        let query = json!({"dimensions": ["visit:source"], "metrics": ["visitors", "bounce_rate"]});
        let report = json!({"query": query, "results": [
            {"dimensions": ["Google"], "metrics": [7, 50],
             "comparison": {"dimensions": ["Google"], "metrics": [14, 45], "change": [-50.0, 5.0]}},
            {"dimensions": ["Bing"], "metrics": [1, null]},
        ]});
        let expect = "\
visit:source  visitors  before  change  bounce_rate  before  change
Google        7         14      -50     50           45      +5
Bing          1         -       -       -            -       -
";
        assert_eq!(render_json(&report), expect);
    }
}

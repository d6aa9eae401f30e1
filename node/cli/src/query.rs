//! `ringtail query`

use clap::Args;
use reqwest::{Method, header::ACCEPT};
use serde_json::{Map, Value, json};

use super::{
    client::{Client, encoded},
    filter::Filters,
    output::{Output, field, remark, table},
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
    let report = client.post(path, &request).await?;
    warn_of_age(&report);
    output.print(&report, render)
}

fn warn_of_age(report: &Value) {
    let meta = &report["meta"];
    if meta["is_fresh"] == json!(false) {
        let as_of = field(meta, "as_of");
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
    let order_by: Vec<Value> = order_by.collect();
    let mut pagination = Map::new();
    for (name, rows) in [("limit", arguments.limit), ("offset", arguments.offset)] {
        pagination.extend(rows.map(|rows| (name.to_owned(), json!(rows))));
    }
    let mut request = json!({
        "site_id": site,
        "metrics": arguments.metrics,
        "date_range": date_range(&arguments.range),
        "dimensions": arguments.by,
        "filters": filters,
        "pagination": pagination,
    });
    if let Some(fields) = request.as_object_mut() {
        if !order_by.is_empty() {
            fields.insert("order_by".to_owned(), json!(order_by));
        }
        if let Some(compare) = &arguments.compare {
            let include = json!({"compare": date_range(compare)});
            fields.insert("include".to_owned(), include);
        }
    }
    Ok(request)
}

/// A range as reports take it: a name, or two dates with a comma between.
#[must_use]
pub fn date_range(text: &str) -> Value {
    match text.split_once(',') {
        Some((from, to)) => json!([from.trim(), to.trim()]),
        None => json!(text),
    }
}

/// Most first, but times and names from the first on, unless it is said.
fn order_key(text: &str) -> Value {
    let text = text.trim();
    match text.rsplit_once(' ') {
        Some((name, direction @ ("asc" | "desc"))) => json!([name.trim_end(), direction]),
        _ if text == "time" || text.contains(':') => json!([text, "asc"]),
        _ => json!([text, "desc"]),
    }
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
    let segments = client.get(&path).await?;
    for segment in named {
        *segment = segment_id(list(&segments, "/segments"), segment).ok_or_else(|| {
            let message = format!("{site} has no segment {segment}: `ringtail segment list`");
            ExitError::new(Exit::Usage, message)
        })?;
    }
    Ok(())
}

/// A name goes before an id: it may be a number.
fn segment_id(segments: &[Value], wanted: &Value) -> Option<Value> {
    let by = |name: &str| {
        let mut segments = segments.iter();
        segments.find(|segment| Some(field(segment, name).as_str()) == wanted.as_str())
    };
    by("name").or_else(|| by("id"))?.get("id").cloned()
}

/// A column for each dimension and metric; beside a metric that is compared, what it was and by how much it changed.
fn render(report: &Value) -> String {
    let rows = list(report, "/results");
    let is_compared = rows.iter().any(|row| row.get("comparison").is_some());
    let dimensions = list(report, "/query/dimensions");
    let mut header: Vec<String> = dimensions.iter().map(text).collect();
    for metric in list(report, "/query/metrics") {
        header.push(text(metric));
        if is_compared {
            header.extend(["before", "change"].map(str::to_owned));
        }
    }
    let rows: Vec<Vec<String>> = rows
        .iter()
        .map(|row| {
            let mut cells: Vec<String> = list(row, "/dimensions").iter().map(text).collect();
            for (at, metric) in list(row, "/metrics").iter().enumerate() {
                cells.push(text(metric));
                if is_compared {
                    let of = |name: &str| row.pointer(&format!("/comparison/{name}/{at}"));
                    cells.push(of("metrics").map_or_else(|| "-".to_owned(), text));
                    cells.push(of("change").map_or_else(|| "-".to_owned(), change));
                }
            }
            cells
        })
        .collect();
    let header: Vec<&str> = header.iter().map(String::as_str).collect();
    table(&header, &rows)
}

fn list<'a>(document: &'a Value, path: &str) -> &'a [Value] {
    let list = document.pointer(path).and_then(Value::as_array);
    list.map(Vec::as_slice).unwrap_or_default()
}

/// With its sign; percent, or points of what is a percentage itself.
fn change(value: &Value) -> String {
    match value.as_f64() {
        Some(value) => format!("{value:+}"),
        None => text(value),
    }
}

/// A name or a metric; money in several currencies as `€116.27 + $9.80`.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => "-".to_owned(),
        Value::Array(amounts) => amounts.iter().map(text).collect::<Vec<_>>().join(" + "),
        Value::Object(money) => match money.get("long") {
            Some(long) => text(long),
            None => value.to_string(),
        },
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_are_known_by_name_and_by_id() {
        let segments = [
            json!({"id": 1, "name": "Buyers"}),
            json!({"id": 2, "name": "1"}),
        ];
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
        assert_eq!(render(&report), expect);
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
            assert_eq!(order_key(text), expect, "{text}");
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
        assert_eq!(render(&report), expect);
    }
}

//! `ringtail forecast`

use clap::Args;
use serde_json::{Value, json};

use super::{
    client::Client,
    filter::Filters,
    output::{Output, field, table},
    query::{date_range, name_segments},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct Arguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// A metric of reports.
    #[arg(long, default_value = "visitors")]
    metric: String,
    /// The past that is judged: `7d`, `month`, …, or two dates with a comma between. The forecast begins behind it.
    #[arg(long, value_name = "RANGE", default_value = "14d")]
    range: String,
    /// The width of buckets.
    #[arg(long, default_value = "day", value_parser = ["day", "hour"])]
    interval: String,
    /// Buckets to forecast; without it, 7 days or 24 hours.
    #[arg(long, value_name = "N")]
    horizon: Option<u32>,
    /// Of a metric of money; without it, the one with the largest sum.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    #[command(flatten)]
    filters: Filters,
}

pub(super) async fn run(
    mut arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    name_segments(&mut arguments.filters.filters, &arguments.site, client).await?;
    let request = json!({
        "site_id": arguments.site,
        "metric": arguments.metric,
        "date_range": date_range(&arguments.range),
        "interval": arguments.interval,
        "horizon": arguments.horizon,
        "currency": arguments.currency,
        "filters": arguments.filters.filters,
        "explain": true,
    });
    output.print(&client.post("/api/v1/forecast", &request).await?, render)
}

/// A line for each bucket, then the odd ones in words.
fn render(answer: &Value) -> String {
    if let Some(message) = answer
        .pointer("/unavailable/message")
        .and_then(Value::as_str)
    {
        return message.to_owned();
    }
    let list = |name: &str| {
        answer
            .get(name)
            .and_then(Value::as_array)
            .into_iter()
            .flatten()
    };
    let columns = ["time", "value", "expected", "lower", "upper"];
    let row = |bucket: &Value| {
        columns
            .map(|name| field(bucket, name).trim_end_matches(".0").to_owned())
            .to_vec()
    };
    let rows: Vec<Vec<String>> = list("past").chain(list("forecast")).map(row).collect();
    let percent = |pointer: &str| {
        answer
            .pointer(pointer)
            .and_then(Value::as_f64)
            .unwrap_or_default()
            * 100.0
    };
    let mut lines = vec![table(&columns, &rows)];
    lines.extend(list("odd").map(|odd| field(odd, "reason")));
    lines.push(format!(
        "Expected values were off by {:.1}%; the value one season earlier by {:.1}%.",
        percent("/error/relative"),
        percent("/error/naive_relative")
    ));
    lines.join("\n")
}

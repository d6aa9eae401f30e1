//! `ringtail forecast`

use clap::Args;
use ringtail_api_model::{
    BucketInterval, DateRangeSpec, ExplainSelection, ForecastBucket, ForecastDocument,
    ForecastObstacle, ForecastRequestBody,
};

use super::{
    choice::choice,
    client::Client,
    filter::Filters,
    output::{Output, cells, table},
    query::resolve_segment_names,
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct ForecastArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The metric to forecast.
    #[arg(long, default_value = "visitors")]
    metric: String,
    /// The past range to check for anomalies: `7d`, `month`, …, or two dates separated by a comma. The forecast starts
    /// at its end.
    #[arg(long, value_name = "RANGE", default_value = "14d")]
    range: String,
    /// The length of each interval.
    #[arg(long, default_value = "day", value_parser = choice::<BucketInterval>(&["day", "hour"]))]
    interval: BucketInterval,
    /// The number of intervals to forecast. Defaults to 7 days or 24 hours.
    #[arg(long, value_name = "N")]
    horizon: Option<u32>,
    /// The currency of a revenue metric. Defaults to the reporting currency, or else the one with the largest total.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
    #[command(flatten)]
    filters: Filters,
}

pub(super) async fn run(
    mut arguments: ForecastArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    resolve_segment_names(&mut arguments.filters.filters, &arguments.site, client).await?;
    let request = ForecastRequestBody {
        site_id: arguments.site,
        metric: arguments.metric,
        date_range: DateRangeSpec::parse(&arguments.range),
        interval: Some(arguments.interval),
        horizon: arguments.horizon,
        currency: arguments.currency,
        filters: arguments.filters.filters,
        explain: Some(ExplainSelection::Latest(true)),
    };
    output.show(&client.post("/api/v1/forecast", &request).await?, render)
}

/// Renders one line per interval, followed by a description of each anomaly.
fn render(response: &ForecastDocument) -> String {
    if let Some(
        ForecastObstacle::TooLittleHistory { message, .. }
        | ForecastObstacle::TooSparse { message },
    ) = &response.unavailable
    {
        return message.clone();
    }
    let columns = ["time", "value", "expected", "lower", "upper"];
    let row = |bucket: &ForecastBucket| {
        let cells = cells![
            bucket.time,
            bucket.value,
            bucket.expected,
            bucket.lower,
            bucket.upper
        ];
        cells
            .iter()
            .map(|cell| cell.trim_end_matches(".0").to_owned())
            .collect()
    };
    let rows: Vec<Vec<String>> = response
        .past
        .iter()
        .chain(&response.forecast)
        .map(row)
        .collect();
    let error = response.error.as_ref();
    let mut lines = vec![table(&columns, &rows)];
    lines.extend(response.odd.iter().map(|anomaly| anomaly.reason.clone()));
    lines.push(format!(
        "Forecast error: {:.1}% (using the value one season earlier: {:.1}%).",
        error.map_or(0.0, |error| error.relative * 100.0),
        error.map_or(0.0, |error| error.naive_relative * 100.0)
    ));
    if let Some(currency) = &response.currency
        && !response.other_currencies.is_empty()
    {
        lines.push(format!(
            "Only amounts in {currency} are included. Those in {} are left out; select a currency with --currency.",
            response.other_currencies.join(", ")
        ));
    }
    lines.join("\n")
}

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
    query::name_segments,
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
    #[arg(long, default_value = "day", value_parser = choice::<BucketInterval>(&["day", "hour"]))]
    interval: BucketInterval,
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

/// A line for each bucket, then the odd ones in words.
fn render(answer: &ForecastDocument) -> String {
    if let Some(
        ForecastObstacle::TooLittleHistory { message, .. }
        | ForecastObstacle::TooSparse { message },
    ) = &answer.unavailable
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
    let rows: Vec<Vec<String>> = answer
        .past
        .iter()
        .chain(&answer.forecast)
        .map(row)
        .collect();
    let error = answer.error.as_ref();
    let mut lines = vec![table(&columns, &rows)];
    lines.extend(answer.odd.iter().map(|odd| odd.reason.clone()));
    lines.push(format!(
        "Expected values were off by {:.1}%; the value one season earlier by {:.1}%.",
        error.map_or(0.0, |error| error.relative * 100.0),
        error.map_or(0.0, |error| error.naive_relative * 100.0)
    ));
    lines.join("\n")
}

//! Explains an anomaly by finding the rows whose share of the difference is clearly larger than their usual share of
//! the total.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use serde_json::json;

use crate::{
    ForecastError, ReportSource, format, grid::Grid, measure::Measure, response::AnomalyCause,
};

/// The number of rows per dimension and bucket to examine, starting with those with the most visitors.
const ROWS_MAX: usize = 200;
const CAUSES_MAX: usize = 5;
const CAUSES_PER_DIMENSION_MAX: usize = 2;
/// The minimum share of the difference that a cause must have.
const SHARE_MIN: f64 = 0.2;
/// The minimum amount by which that share must exceed the row's usual share.
const EXCESS_MIN: f64 = 0.12;
/// The minimum number of standard deviations between a row's value and its value under a uniform change.
const DEVIATIONS_MIN: f64 = 3.0;
/// The minimum number of visitors for a mean to be meaningful.
const VISITORS_MIN: f64 = 5.0;

/// The totals of a row in one bucket, or averaged over several.
#[derive(Clone, Copy, Debug, Default)]
struct RowTotals {
    /// The value. For a mean it is multiplied by the number of visitors.
    sum: f64,
    visitors: f64,
}

type TotalsByRow = BTreeMap<String, RowTotals>;

/// An anomalous period and the ordinary periods that it is compared with. Periods are identified by their last buckets.
pub(crate) struct Comparison {
    pub(crate) grid: Grid,
    pub(crate) bucket: DateTime,
    pub(crate) comparable: Vec<DateTime>,
    /// The number of buckets in each period. It is 1 except within a level shift.
    pub(crate) length: usize,
    /// The actual and the expected value of `bucket`.
    pub(crate) values: (f64, f64),
}

/// Returns the rows that explain an anomaly, with their values per bucket. Runs at most 35 reports, sequentially.
pub(crate) async fn causes(
    source: &ReportSource,
    measure: &Measure,
    comparison: &Comparison,
) -> Result<Vec<AnomalyCause>, ForecastError> {
    let is_sum = measure.kind().is_sum();
    let page = match measure.metric.as_str() {
        "pageviews" | "events" | "scroll_depth" | "time_on_page" => "event:page",
        _ => "visit:entry_page",
    };
    let mut found = Vec::new();
    for dimension in [
        "visit:source",
        page,
        "visit:country",
        "visit:device",
        "visit:browser",
    ] {
        let now =
            totals_by_row(source, measure, comparison, dimension, &[comparison.bucket]).await?;
        let usual = totals_by_row(
            source,
            measure,
            comparison,
            dimension,
            &comparison.comparable,
        )
        .await?;
        let (all, before) = (total(&now), total(&usual));
        let values = match (comparison.length, is_sum) {
            (1, _) => comparison.values,
            (_, true) => (all.sum, before.sum),
            (_, false) => (all.sum / all.visitors, before.sum / before.visitors),
        };
        let mut rows = match is_sum {
            true => sum_causes(dimension, &now, &usual, values, comparison.length as f64),
            false => mean_causes(dimension, &now, &usual, values),
        };
        rows.sort_by(|a, b| b.0.total_cmp(&a.0));
        found.extend(rows.into_iter().take(CAUSES_PER_DIMENSION_MAX));
    }
    found.sort_by(|a, b| b.0.total_cmp(&a.0));
    let mut causes: Vec<AnomalyCause> = found
        .into_iter()
        .take(CAUSES_MAX)
        .map(|(_, cause)| cause)
        .collect();
    for cause in &mut causes {
        if cause.dimension == "visit:country" {
            cause.label = country_name(source, comparison, &cause.name).await?;
        }
    }
    Ok(causes)
}

/// Returns the name that reports use for a country code that occurs in one of the compared periods.
async fn country_name(
    source: &ReportSource,
    comparison: &Comparison,
    code: &str,
) -> Result<Option<String>, ForecastError> {
    for bucket in [&comparison.bucket]
        .into_iter()
        .chain(&comparison.comparable)
    {
        let query = json!({
            "metrics": ["visitors"],
            "date_range": comparison.grid.range(*bucket, comparison.length, &source.zone)?,
            "dimensions": ["visit:country_name"],
            "filters": [["is", "visit:country", [code]]],
        });
        if let Some(row) = source.run_query(query).await?.results.first() {
            return Ok(Some(format::sanitize(row.label())));
        }
    }
    Ok(None)
}

/// Returns true if the whole site, regardless of any filter, had no visitors in a bucket.
pub(crate) async fn has_no_visitors(
    source: &ReportSource,
    grid: Grid,
    bucket: DateTime,
) -> Result<bool, ForecastError> {
    let query =
        json!({"metrics": ["visitors"], "date_range": grid.range(bucket, 1, &source.zone)?});
    let report = source.run_query(query).await?;
    Ok(report.results.iter().all(|row| row.number(0) == 0.0))
}

async fn totals_by_row(
    source: &ReportSource,
    measure: &Measure,
    comparison: &Comparison,
    dimension: &str,
    buckets: &[DateTime],
) -> Result<TotalsByRow, ForecastError> {
    let mut by_row = TotalsByRow::new();
    for bucket in buckets {
        let range = comparison
            .grid
            .range(*bucket, comparison.length, &source.zone)?;
        let query = measure.query(&range, dimension, ROWS_MAX);
        for row in source.run_query(query).await?.results {
            let observation = measure.observation(Some(&row));
            let (Some(value), Some(visitors)) = (observation.value, observation.visitors) else {
                continue;
            };
            let totals = by_row.entry(row.label().to_owned()).or_default();
            let weight = if measure.kind().is_sum() {
                1.0
            } else {
                visitors
            };
            totals.sum += value * weight / buckets.len() as f64;
            totals.visitors += visitors / buckets.len() as f64;
        }
    }
    Ok(by_row)
}

fn total(by_row: &TotalsByRow) -> RowTotals {
    RowTotals {
        sum: by_row.values().map(|totals| totals.sum).sum(),
        visitors: by_row.values().map(|totals| totals.visitors).sum(),
    }
}

/// Returns each row that occurs in either map, with its name and its totals in both.
fn pairs<'a>(
    now: &'a TotalsByRow,
    usual: &'a TotalsByRow,
) -> impl Iterator<Item = (&'a str, RowTotals, RowTotals)> {
    let disappeared = usual.keys().filter(|name| !now.contains_key(*name));
    now.keys().chain(disappeared).map(move |name| {
        let [now, usual] = [now, usual].map(|by_row| by_row.get(name).copied().unwrap_or_default());
        (name.as_str(), now, usual)
    })
}

/// Returns the causes for a summed metric, each with its excess share. Usual rows are scaled to the expected total, so
/// that general growth is not reported as a cause.
fn sum_causes(
    dimension: &str,
    now: &TotalsByRow,
    usual: &TotalsByRow,
    (value, expected): (f64, f64),
    buckets: f64,
) -> Vec<(f64, AnomalyCause)> {
    let (all, before) = (total(now), total(usual));
    let typical = if before.sum == 0.0 { all } else { before };
    let per_visitor = typical.sum.abs() / typical.visitors;
    let evaluate = |(name, now, usual): (&str, RowTotals, RowTotals)| {
        let size = if before.sum == 0.0 {
            0.0
        } else {
            usual.sum / before.sum
        };
        let (usual, uniform) = (size * expected, size * value);
        let share = (now.sum - usual) / (value - expected);
        let noise = (per_visitor * now.sum.abs().midpoint(uniform.abs())).sqrt();
        let is_significant = (now.sum - uniform).abs() > DEVIATIONS_MIN * noise;
        cause(
            dimension,
            name,
            (now.sum / buckets, Some(usual / buckets)),
            (share, size),
        )
        .filter(|_| is_significant)
    };
    pairs(now, usual).filter_map(evaluate).collect()
}

/// Returns the causes for a mean. A row affects the mean through its own value and its share of the visitors.
fn mean_causes(
    dimension: &str,
    now: &TotalsByRow,
    usual: &TotalsByRow,
    (value, expected): (f64, f64),
) -> Vec<(f64, AnomalyCause)> {
    let (all, before) = (total(now), total(usual));
    let usual_mean = before.sum / before.visitors;
    let contribution = |totals: RowTotals, overall: RowTotals| {
        (totals.sum - usual_mean * totals.visitors) / overall.visitors
    };
    let evaluate = |(name, now, usual): (&str, RowTotals, RowTotals)| {
        let share = (contribution(now, all) - contribution(usual, before)) / (value - expected);
        let mean =
            |totals: RowTotals| (totals.visitors > 0.0).then(|| totals.sum / totals.visitors);
        let values = (mean(now).unwrap_or_default(), mean(usual));
        // Means are noisier than counts, so require twice the excess.
        let size = usual.visitors / before.visitors + EXCESS_MIN;
        let is_large = now.visitors.max(usual.visitors) >= VISITORS_MIN;
        cause(dimension, name, values, (share, size)).filter(|_| is_large)
    };
    pairs(now, usual).filter_map(evaluate).collect()
}

fn cause(
    dimension: &str,
    name: &str,
    (value, usual): (f64, Option<f64>),
    (share, size): (f64, f64),
) -> Option<(f64, AnomalyCause)> {
    let rounded = |number: f64| (number * 100.0).round() / 100.0;
    let excess = share - size;
    (share.is_finite() && share >= SHARE_MIN && excess >= EXCESS_MIN).then(|| {
        let cause = AnomalyCause {
            dimension: dimension.to_owned(),
            name: format::sanitize(name),
            label: None,
            value: rounded(value),
            usual: usual.map(rounded),
            share: rounded(share.min(1.0)),
        };
        (excess, cause)
    })
}

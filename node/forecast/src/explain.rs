//! Explains an anomaly by finding the rows whose share of the difference is clearly larger than their usual share of
//! the total.

use std::collections::BTreeMap;

use jiff::civil::DateTime;

use crate::{
    ForecastError, ReportSource, format,
    grid::Grid,
    measure::Measure,
    response::{Anomaly, AnomalyCause},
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

/// Returns the rows that explain an anomaly, relative to comparable buckets. Runs at most 25 reports, sequentially.
pub(crate) async fn causes(
    source: &ReportSource,
    measure: &Measure,
    grid: Grid,
    (bucket, anomaly): (DateTime, &Anomaly),
    comparable: &[DateTime],
) -> Result<Vec<AnomalyCause>, ForecastError> {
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
        let now = totals_by_row(source, measure, grid, dimension, &[bucket]).await?;
        let usual = totals_by_row(source, measure, grid, dimension, comparable).await?;
        let mut rows = match measure.kind().is_sum() {
            true => sum_causes(dimension, &now, &usual, anomaly),
            false => mean_causes(dimension, &now, &usual, anomaly),
        };
        rows.sort_by(|a, b| b.0.total_cmp(&a.0));
        found.extend(rows.into_iter().take(CAUSES_PER_DIMENSION_MAX));
    }
    found.sort_by(|a, b| b.0.total_cmp(&a.0));
    Ok(found
        .into_iter()
        .take(CAUSES_MAX)
        .map(|(_, cause)| cause)
        .collect())
}

async fn totals_by_row(
    source: &ReportSource,
    measure: &Measure,
    grid: Grid,
    dimension: &str,
    buckets: &[DateTime],
) -> Result<TotalsByRow, ForecastError> {
    let mut by_row = TotalsByRow::new();
    for bucket in buckets {
        let query = measure.query(&grid.range(*bucket, &source.zone)?, dimension, ROWS_MAX);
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
    anomaly: &Anomaly,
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
        let (usual, uniform) = (size * anomaly.band.expected, size * anomaly.value);
        let share = (now.sum - usual) / (anomaly.value - anomaly.band.expected);
        let noise = (per_visitor * now.sum.abs().midpoint(uniform.abs())).sqrt();
        let is_significant = (now.sum - uniform).abs() > DEVIATIONS_MIN * noise;
        cause(dimension, name, (now.sum, Some(usual)), (share, size)).filter(|_| is_significant)
    };
    pairs(now, usual).filter_map(evaluate).collect()
}

/// Returns the causes for a mean. A row affects the mean through its own value and its share of the visitors.
fn mean_causes(
    dimension: &str,
    now: &TotalsByRow,
    usual: &TotalsByRow,
    anomaly: &Anomaly,
) -> Vec<(f64, AnomalyCause)> {
    let (all, before) = (total(now), total(usual));
    let usual_mean = before.sum / before.visitors;
    let contribution = |totals: RowTotals, overall: RowTotals| {
        (totals.sum - usual_mean * totals.visitors) / overall.visitors
    };
    let evaluate = |(name, now, usual): (&str, RowTotals, RowTotals)| {
        let share = (contribution(now, all) - contribution(usual, before))
            / (anomaly.value - anomaly.band.expected);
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
            value: rounded(value),
            usual: usual.map(rounded),
            share: rounded(share.min(1.0)),
        };
        (excess, cause)
    })
}

//! Which rows make a bucket odd: those whose share of the difference is clearly larger than their usual share of the whole.

use std::collections::BTreeMap;

use jiff::civil::DateTime;

use crate::{
    ForecastError, Source,
    answer::{Cause, Odd},
    grid::Grid,
    measure::Measure,
    words,
};

/// Rows of a dimension that are looked at in each bucket, those with most visitors.
const ROWS_MAX: usize = 200;
const CAUSES_MAX: usize = 5;
const CAUSES_OF_DIMENSION_MAX: usize = 2;
/// Of the difference.
const SHARE_MIN: f64 = 0.2;
/// By so much that share is above the row's usual one.
const EXCESS_MIN: f64 = 0.12;
/// Standard deviations by which a row differs from what an even change would have made of it.
const SURPRISE_MIN: f64 = 3.0;
/// A mean of fewer says nothing.
const VISITORS_MIN: f64 = 5.0;

/// A row in one bucket, or in several together.
#[derive(Clone, Copy, Debug, Default)]
struct Part {
    /// The value; of a mean, times the visitors.
    sum: f64,
    visitors: f64,
}

type Parts = BTreeMap<String, Part>;

/// The rows that explain a bucket, given others that are like it. At most 25 reports, one after the other.
pub(crate) async fn causes(
    source: &Source,
    measure: &Measure,
    grid: Grid,
    (bucket, odd): (DateTime, &Odd),
    alike: &[DateTime],
) -> Result<Vec<Cause>, ForecastError> {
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
        let now = parts(source, measure, grid, dimension, &[bucket]).await?;
        let usual = parts(source, measure, grid, dimension, alike).await?;
        let mut rows = match measure.kind().is_sum() {
            true => of_sum(dimension, &now, &usual, odd),
            false => of_mean(dimension, &now, &usual, odd),
        };
        rows.sort_by(|a, b| b.0.total_cmp(&a.0));
        found.extend(rows.into_iter().take(CAUSES_OF_DIMENSION_MAX));
    }
    found.sort_by(|a, b| b.0.total_cmp(&a.0));
    Ok(found
        .into_iter()
        .take(CAUSES_MAX)
        .map(|(_, cause)| cause)
        .collect())
}

async fn parts(
    source: &Source,
    measure: &Measure,
    grid: Grid,
    dimension: &str,
    buckets: &[DateTime],
) -> Result<Parts, ForecastError> {
    let mut parts = Parts::new();
    for bucket in buckets {
        let query = measure.query(&grid.range(*bucket, &source.zone)?, dimension, ROWS_MAX);
        for row in source.ask(query).await?.results {
            let seen = measure.read(Some(&row));
            let (Some(value), Some(visitors)) = (seen.value, seen.visitors) else {
                continue;
            };
            let part = parts.entry(row.label().to_owned()).or_default();
            let times = if measure.kind().is_sum() {
                1.0
            } else {
                visitors
            };
            part.sum += value * times / buckets.len() as f64;
            part.visitors += visitors / buckets.len() as f64;
        }
    }
    Ok(parts)
}

fn total(parts: &Parts) -> Part {
    Part {
        sum: parts.values().map(|part| part.sum).sum(),
        visitors: parts.values().map(|part| part.visitors).sum(),
    }
}

/// Each row that either has: its name, and its part in both.
fn pairs<'a>(now: &'a Parts, usual: &'a Parts) -> impl Iterator<Item = (&'a str, Part, Part)> {
    let gone = usual.keys().filter(|name| !now.contains_key(*name));
    now.keys().chain(gone).map(move |name| {
        let [now, usual] = [now, usual].map(|parts| parts.get(name).copied().unwrap_or_default());
        (name.as_str(), now, usual)
    })
}

/// Causes with their excess. Usual rows are scaled to the expected total, so that growth explains nothing.
fn of_sum(dimension: &str, now: &Parts, usual: &Parts, odd: &Odd) -> Vec<(f64, Cause)> {
    let (all, before) = (total(now), total(usual));
    let typical = if before.sum == 0.0 { all } else { before };
    let of_one_visitor = typical.sum.abs() / typical.visitors;
    let judge = |(name, now, usual): (&str, Part, Part)| {
        let size = if before.sum == 0.0 {
            0.0
        } else {
            usual.sum / before.sum
        };
        let (usual, even) = (size * odd.band.expected, size * odd.value);
        let share = (now.sum - usual) / (odd.value - odd.band.expected);
        let noise = (of_one_visitor * now.sum.abs().midpoint(even.abs())).sqrt();
        let is_surprise = (now.sum - even).abs() > SURPRISE_MIN * noise;
        cause(dimension, name, (now.sum, Some(usual)), (share, size)).filter(|_| is_surprise)
    };
    pairs(now, usual).filter_map(judge).collect()
}

/// A row moves a mean by its own value, and by how many of the visitors it has.
fn of_mean(dimension: &str, now: &Parts, usual: &Parts, odd: &Odd) -> Vec<(f64, Cause)> {
    let (all, before) = (total(now), total(usual));
    let middle = before.sum / before.visitors;
    let pull = |part: Part, of: Part| (part.sum - middle * part.visitors) / of.visitors;
    let judge = |(name, now, usual): (&str, Part, Part)| {
        let share = (pull(now, all) - pull(usual, before)) / (odd.value - odd.band.expected);
        let mean = |part: Part| (part.visitors > 0.0).then(|| part.sum / part.visitors);
        let values = (mean(now).unwrap_or_default(), mean(usual));
        // Means are noisier than counts: twice the excess is asked for.
        let size = usual.visitors / before.visitors + EXCESS_MIN;
        let is_large = now.visitors.max(usual.visitors) >= VISITORS_MIN;
        cause(dimension, name, values, (share, size)).filter(|_| is_large)
    };
    pairs(now, usual).filter_map(judge).collect()
}

fn cause(
    dimension: &str,
    name: &str,
    (value, usual): (f64, Option<f64>),
    (share, size): (f64, f64),
) -> Option<(f64, Cause)> {
    let rounded = |number: f64| (number * 100.0).round() / 100.0;
    let excess = share - size;
    (share.is_finite() && share >= SHARE_MIN && excess >= EXCESS_MIN).then(|| {
        let cause = Cause {
            dimension: dimension.to_owned(),
            name: words::plain(name),
            value: rounded(value),
            usual: usual.map(rounded),
            share: rounded(share.min(1.0)),
        };
        (excess, cause)
    })
}

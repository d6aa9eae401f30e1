//! Builds report queries and parses their responses, for both a node's HTTP API and the simulator.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::{
    checkers::{HourCounts, PageCounts, SiteCounts},
    workload::WorkloadSite,
};

/// The metrics that are queried per hour and in total.
pub const SITE_METRICS: [&str; 4] = ["events", "pageviews", "visits", "visitors"];
/// The metrics that are queried per page.
pub const PAGE_METRICS: [&str; 2] = ["events", "pageviews"];

/// The maximum number of rows in one response.
const ROWS_MAX: usize = 10_000;

/// Builds a report query for a site.
pub fn report_query(
    site: &WorkloadSite,
    days: &[String; 2],
    metrics: &[&str],
    dimensions: &[&str],
) -> Value {
    json!({
        "site_id": site.domain,
        "date_range": days,
        "metrics": metrics,
        "dimensions": dimensions,
        "pagination": { "limit": ROWS_MAX },
    })
}

/// Returns the single metric of a response without dimensions.
pub fn parse_total(response: &Value) -> anyhow::Result<u64> {
    let rows = rows(response, 0, 1)?.into_iter();
    Ok(rows.flat_map(|(_, numbers)| numbers).sum())
}

/// Returns the counts of each page of a site.
pub fn parse_pages(
    site: &WorkloadSite,
    response: &Value,
) -> anyhow::Result<BTreeMap<(String, String), PageCounts>> {
    let rows = rows(response, 1, PAGE_METRICS.len())?;
    ensure!(
        rows.len() < ROWS_MAX,
        "{} has too many pages for one response",
        site.domain
    );
    let counts = rows.into_iter().filter_map(|(page, numbers)| {
        let [events, pageviews] = numbers[..] else {
            return None;
        };
        let page = (site.domain.clone(), page);
        Some((page, PageCounts { events, pageviews }))
    });
    Ok(counts.collect())
}

/// Returns a site's counts in total and by hour.
pub fn parse_site_counts(total: &Value, hours: &Value) -> anyhow::Result<SiteCounts> {
    let total = rows(total, 0, SITE_METRICS.len())?;
    let total = total.iter().find_map(|(_, numbers)| counts(numbers));
    let hours = rows(hours, 1, SITE_METRICS.len())?.into_iter();
    let hours = hours
        .filter_map(|(hour, numbers)| Some((hour, counts(&numbers)?)))
        .filter(|(_, counts)| *counts != HourCounts::default());
    Ok(SiteCounts {
        total: total.unwrap_or_default(),
        hours: hours.collect(),
    })
}

fn counts(numbers: &[u64]) -> Option<HourCounts> {
    let [events, pageviews, visits, visitors] = *numbers else {
        return None;
    };
    Some(HourCounts {
        events,
        pageviews,
        visits,
        visitors,
    })
}

/// Returns the rows of a response: the first dimension, if there is one, and the metrics as integers.
fn rows(
    response: &Value,
    dimensions: usize,
    metrics: usize,
) -> anyhow::Result<Vec<(String, Vec<u64>)>> {
    let results = response.get("results").and_then(Value::as_array);
    let results = results.with_context(|| format!("no results in {response}"))?;
    results
        .iter()
        .map(|row| {
            let numbers = list(row, "metrics").iter().filter_map(Value::as_u64);
            let numbers: Vec<u64> = numbers.collect();
            let names = list(row, "dimensions");
            ensure!(
                numbers.len() == metrics && names.len() == dimensions,
                "malformed row {row}"
            );
            let name = names.first().and_then(Value::as_str).unwrap_or_default();
            Ok((name.to_owned(), numbers))
        })
        .collect()
}

fn list<'a>(row: &'a Value, name: &str) -> &'a [Value] {
    row.get(name)
        .and_then(Value::as_array)
        .map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn row_with_a_missing_metric_is_an_error() {
        let response =
            |metrics: Value| json!({"results": [{"dimensions": [], "metrics": metrics}]});
        assert_eq!(parse_total(&response(json!([7]))).ok(), Some(7));
        assert!(parse_total(&response(json!([]))).is_err());
        assert!(parse_total(&response(json!(["7"]))).is_err());
        assert!(parse_total(&json!({"error": "gone"})).is_err());
    }
}

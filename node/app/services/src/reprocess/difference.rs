//! Comparison of two generations of a site.

use std::collections::BTreeMap;

use ringtail_api_model::{
    DateRangeSpec, DiffDocument, DiffParameters, DiffRow, StatsRequest, StatsResponse,
};
use serde_json::json;
use tokio::try_join;

use crate::{access::ApiCaller, error::ApiError, reports::ReportService};

/// Queries both generations for all metrics that are valid for the dimensions.
pub(super) async fn compare(
    parameters: &DiffParameters,
    reports: &ReportService,
    caller: &ApiCaller,
    domain: &str,
    [before, after]: [u32; 2],
) -> Result<DiffDocument, ApiError> {
    let (before_report, after_report) = try_join!(
        report(parameters, reports, caller, domain, before),
        report(parameters, reports, caller, domain, after)
    )?;
    let mut rows: BTreeMap<String, DiffRow> = BTreeMap::new();
    for (is_after, results) in [(false, before_report.results), (true, after_report.results)] {
        for row in results {
            let entry = rows.entry(json!(row.dimensions).to_string()).or_default();
            entry.dimensions = row.dimensions;
            if is_after {
                entry.after = Some(row.metrics)
            } else {
                entry.before = Some(row.metrics)
            }
            entry.is_changed = entry.before != entry.after;
        }
    }
    Ok(DiffDocument {
        before,
        after,
        dimensions: after_report.query.dimensions,
        metrics: after_report.query.metrics,
        rows: rows.into_values().collect(),
        drops_not_kept: 0,
    })
}

async fn report(
    parameters: &DiffParameters,
    reports: &ReportService,
    caller: &ApiCaller,
    domain: &str,
    generation: u32,
) -> Result<StatsResponse, ApiError> {
    let range = DateRangeSpec::parse(parameters.range.as_deref().unwrap_or("all"));
    let by = parameters.by.as_deref().unwrap_or_default();
    let dimensions = by.split(',').filter(|name| !name.is_empty());
    let request = StatsRequest {
        metrics: vec![StatsRequest::ALL_METRICS.to_owned()],
        dimensions: dimensions.map(str::to_owned).collect(),
        generation: Some(generation),
        ..StatsRequest::new(domain, &[], range)
    };
    reports.query(caller, request).await
}

//! The methods that run reports.

use tonic::Code;

use crate::{
    error::{DataApiError, check_count, invalid},
    plan::ReportPlan,
    ranges::NamedRange,
    reader::{EngineReader, PropertyInfo, ReportBackend},
    report,
    wire::{
        BatchRunReportsRequest, BatchRunReportsResponse, RunRealtimeReportRequest,
        RunRealtimeReportResponse, RunReportRequest, RunReportResponse,
    },
};

/// Google's limit.
const BATCH_REQUESTS_MAX: usize = 5;

/// Returns the id in a resource name of the form `properties/ID` followed by `suffix`.
///
/// # Errors
/// Fails if the name has another form.
pub fn property_id<'a>(name: &'a str, suffix: &str) -> Result<&'a str, DataApiError> {
    let id = name
        .strip_prefix("properties/")
        .and_then(|rest| rest.strip_suffix(suffix));
    match id.filter(|id| !id.is_empty() && !id.contains('/')) {
        Some(id) => Ok(id),
        None => invalid(format!(
            "expected a name such as properties/1234{suffix}, but found {name:?}"
        )),
    }
}

/// Runs `runReport`.
///
/// # Errors
/// Fails if the request is invalid or unsupported, if a query fails, or if the amounts are not in one currency.
pub async fn run_report(
    backend: &impl ReportBackend,
    request: &RunReportRequest,
) -> Result<RunReportResponse, DataApiError> {
    let plan = core_plan(request, backend.property())?;
    report::run(&mut EngineReader::new(backend), &plan).await
}

/// Runs `batchRunReports`. All requests are validated before the first one runs.
///
/// # Errors
/// Fails if any report fails, or if a request names another property than the batch.
pub async fn batch_run_reports(
    backend: &impl ReportBackend,
    batch: &BatchRunReportsRequest,
) -> Result<BatchRunReportsResponse, DataApiError> {
    if batch.requests.is_empty() {
        return invalid("the batch has no requests");
    }
    check_count("reports", batch.requests.len(), BATCH_REQUESTS_MAX)?;
    let mut plans = Vec::new();
    for request in &batch.requests {
        if !request.property.is_empty() && request.property != batch.property {
            return invalid(format!(
                "a request names {:?}, but its batch names {:?}",
                request.property, batch.property
            ));
        }
        plans.push(core_plan(request, backend.property())?);
    }
    let (mut reader, mut reports) = (EngineReader::new(backend), Vec::new());
    for plan in &plans {
        reports.push(report::run(&mut reader, plan).await?);
    }
    let kind = "analyticsData#batchRunReports".to_owned();
    Ok(BatchRunReportsResponse { reports, kind })
}

/// Runs `runRealtimeReport`.
///
/// # Errors
/// Fails like [`run_report`]. Also fails if the numbers are stale, because the response has no metadata to say so.
pub async fn run_realtime_report(
    backend: &impl ReportBackend,
    request: RunRealtimeReportRequest,
) -> Result<RunRealtimeReportResponse, DataApiError> {
    let ranges = NamedRange::from_minutes(&request.minute_ranges, &backend.property().now)?;
    let request = RunReportRequest {
        dimensions: request.dimensions,
        metrics: request.metrics,
        dimension_filter: request.dimension_filter,
        metric_filter: request.metric_filter,
        limit: request.limit,
        metric_aggregations: request.metric_aggregations,
        order_bys: request.order_bys,
        ..RunReportRequest::default()
    };
    let plan = ReportPlan::new(&request, ranges, true)?;
    let mut reader = EngineReader::new(backend);
    let report = report::run(&mut reader, &plan).await?;
    if reader.findings.is_stale {
        let message = "no replica with the site's latest events could be reached";
        return Err(DataApiError::new(Code::Unavailable, message));
    }
    Ok(RunRealtimeReportResponse {
        dimension_headers: report.dimension_headers,
        metric_headers: report.metric_headers,
        rows: report.rows,
        totals: report.totals,
        maximums: report.maximums,
        minimums: report.minimums,
        row_count: report.row_count,
        kind: "analyticsData#runRealtimeReport".to_owned(),
    })
}

fn core_plan(
    request: &RunReportRequest,
    property: &PropertyInfo,
) -> Result<ReportPlan, DataApiError> {
    let ranges = NamedRange::from_dates(&request.date_ranges, property.now.date())?;
    ReportPlan::new(request, ranges, false)
}

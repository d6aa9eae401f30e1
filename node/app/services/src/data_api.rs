//! Google's Data API: finds the site of a property, and runs the translated queries as ordinary reports.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use jiff::{Timestamp, tz::TimeZone};
use ringtail_api_model::{Metric, StatsRequest, StatsResponse};
use ringtail_data_api::{
    CustomDefinitions, DEVICES_NOTE, DataApiError, PropertyInfo, ReportBackend, batch_run_reports,
    list_fields, property_id, run_realtime_report, run_report,
    wire::{
        BatchRunReportsRequest, BatchRunReportsResponse, Metadata, RunRealtimeReportRequest,
        RunRealtimeReportResponse, RunReportRequest, RunReportResponse,
    },
};
use ringtail_metadata::Site;
use ringtail_proto::{ErrorKind, Vendor};
use tokio::time::{Instant, timeout_at};
use tonic::Code;

use crate::{access::ApiCaller, error::ApiError, reports::ReportService};

/// The time limit for all queries of one call. Google's clients wait for 60 seconds.
const CALL_TIMEOUT: Duration = Duration::from_secs(50);
/// The property whose metadata has the fields that all properties share.
const SHARED_PROPERTY: &str = "0";

/// Serves the methods of Google's Data API.
#[derive(Clone)]
pub struct DataApiService {
    pub(crate) reports: ReportService,
}

impl DataApiService {
    /// Runs a report.
    pub async fn run_report(
        &self,
        caller: &ApiCaller,
        request: RunReportRequest,
    ) -> Result<RunReportResponse, DataApiError> {
        let backend = self.authorize(caller, property_id(&request.property, "")?)?;
        backend
            .with_one_kind_of_user(|| run_report(&backend, &request))
            .await
    }

    /// Runs several reports on one property.
    pub async fn batch_run_reports(
        &self,
        caller: &ApiCaller,
        batch: BatchRunReportsRequest,
    ) -> Result<BatchRunReportsResponse, DataApiError> {
        let backend = self.authorize(caller, property_id(&batch.property, "")?)?;
        backend
            .with_one_kind_of_user(|| batch_run_reports(&backend, &batch))
            .await
    }

    /// Runs a report on the last minutes.
    pub async fn run_realtime_report(
        &self,
        caller: &ApiCaller,
        request: RunRealtimeReportRequest,
    ) -> Result<RunRealtimeReportResponse, DataApiError> {
        let backend = self.authorize(caller, property_id(&request.property, "")?)?;
        backend
            .with_one_kind_of_user(|| run_realtime_report(&backend, request.clone()))
            .await
    }

    /// Lists the dimensions and metrics. The name has the form `properties/1234/metadata`.
    pub async fn metadata(
        &self,
        caller: &ApiCaller,
        name: String,
    ) -> Result<Metadata, DataApiError> {
        let mut custom = CustomDefinitions::default();
        let id = property_id(&name, "/metadata")?;
        if id != SHARED_PROPERTY {
            let backend = self.authorize(caller, id)?;
            let settings = &backend.site.settings;
            custom
                .property_keys
                .extend(settings.property_keys.iter().cloned());
            custom
                .goals
                .extend(settings.goals.iter().map(|goal| goal.name.clone()));
            custom.add_recent_keys(&backend).await?;
        }
        Ok(list_fields(name, &custom))
    }

    /// Returns the site with this property number or domain, if the caller may view it.
    fn authorize(&self, caller: &ApiCaller, id: &str) -> Result<SiteBackend<'_>, ApiError> {
        let access = &self.reports.access;
        let view = &access.metadata_view;
        let source = view.cluster_records().source(Vendor::Ga4Property, id);
        let domain = source
            .and_then(|(_, site)| view.site(site))
            .map(|site| site.domain.to_string());
        let site = self
            .reports
            .authorize(caller, domain.as_deref().unwrap_or(id), None);
        // An unknown property and the property of another tenant get the same error, which names no domain.
        let site = site.map_err(|error| match error.kind {
            ErrorKind::NotFound => {
                ApiError::new(error.kind, format!("there is no property {id:?}"))
            }
            _ => error,
        })?;
        let now = Timestamp::from_millisecond(access.now().0).map_err(ApiError::internal)?;
        let zone = match &*site.timezone {
            "" => TimeZone::UTC,
            name => TimeZone::get(name).map_err(ApiError::internal)?,
        };
        Ok(SiteBackend {
            reports: &self.reports,
            caller: caller.clone(),
            property: PropertyInfo {
                domain: site.domain.to_string(),
                now: now.to_zoned(zone),
                currency: site.config.reporting_currency(),
            },
            site,
            deadline: Instant::now() + CALL_TIMEOUT,
            people_deadline: Instant::now() + CALL_TIMEOUT / 2,
            has_counted_people: AtomicBool::new(false),
            counts_visitors: AtomicBool::new(false),
        })
    }
}

/// Runs the queries of one authorized call.
struct SiteBackend<'a> {
    reports: &'a ReportService,
    caller: ApiCaller,
    site: Arc<Site>,
    property: PropertyInfo,
    deadline: Instant,
    /// Counting people needs a scan. It ends early enough to leave time for counting visitors instead.
    people_deadline: Instant,
    has_counted_people: AtomicBool,
    /// Set once a query could not count people.
    counts_visitors: AtomicBool,
}

impl ReportBackend for SiteBackend<'_> {
    fn property(&self) -> &PropertyInfo {
        &self.property
    }

    async fn query(&self, query: StatsRequest) -> Result<StatsResponse, DataApiError> {
        let Some(users_query) = with_users_for_visitors(&query) else {
            return self.run(query, self.deadline).await;
        };
        // Imported totals, expired days and periods beyond the limits of a scan have only visitors.
        if !self.counts_visitors.load(Relaxed)
            && let Ok(response) = self.run(users_query, self.people_deadline).await
            && !response.meta.imports_included
            && response.meta.imports_skip_reason.is_none()
        {
            self.has_counted_people.store(true, Relaxed);
            return Ok(response);
        }
        self.counts_visitors.store(true, Relaxed);
        let mut response = self.run(query, self.deadline).await?;
        response.meta.notes.push(DEVICES_NOTE.to_owned());
        Ok(response)
    }
}

/// Returns the query with `users` in place of `visitors`, or `None` if it does not have that metric.
fn with_users_for_visitors(query: &StatsRequest) -> Option<StatsRequest> {
    let mut query = query.clone();
    let metric = query
        .metrics
        .iter_mut()
        .find(|name| name.as_str() == Metric::Visitors.name())?;
    Metric::Users.name().clone_into(metric);
    Some(query)
}

impl SiteBackend<'_> {
    /// Runs a call, and repeats it with visitors if only some of its queries could count people.
    async fn with_one_kind_of_user<F: Future>(&self, call: impl Fn() -> F) -> F::Output {
        let response = call().await;
        if self.has_counted_people.load(Relaxed) && self.counts_visitors.load(Relaxed) {
            call().await
        } else {
            response
        }
    }

    async fn run(
        &self,
        query: StatsRequest,
        deadline: Instant,
    ) -> Result<StatsResponse, DataApiError> {
        let report = self.reports.query_for(&self.caller, &self.site, query);
        let Ok(report) = timeout_at(deadline, report).await else {
            let message =
                format!("the call did not finish within {CALL_TIMEOUT:?}; narrow the date range");
            return Err(DataApiError::new(Code::DeadlineExceeded, message));
        };
        Ok(report?)
    }
}

impl From<ApiError> for DataApiError {
    fn from(error: ApiError) -> Self {
        Self::from_kind(error.kind, error.message)
    }
}

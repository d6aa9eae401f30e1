//! Integration of forecasts, alerts and email reports: their configuration, data source and background job.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use async_trait::async_trait;
use ringtail_api_model::{
    AnalysisRequest, AnalysisResponse, ChangesResult, GuestReport, GuestScope, NodeFeature,
    StatsRequest, StatsResponse,
};
use ringtail_forecast::{
    ForecastError, ForecastRequest, Forecaster, NotificationSender, PartitionActivity,
    RecipientPolicy, ReportSource, SenderOptions,
};
use ringtail_metadata::Site;
use ringtail_notify::{NotificationTransport, NotifyError};
use ringtail_partition::Partitions;
use ringtail_proto::{ErrorKind, GroupId, SiteId, Tenant, UnixMillis};
use ringtail_runtime::{Clock, JobRunner};

use crate::{
    access::not_shared,
    accounts::{AccountMailer, AccountService, MailError},
    admin::AdminService,
    error::ApiError,
    registry::NodeServices,
    reports::ReportService,
    reports::guest_query::reveals_sales,
};

/// Provides forecasts and sends notifications. Clones share their state.
#[derive(Clone)]
pub struct ForecastService {
    /// Fits and caches forecasts.
    pub forecaster: Forecaster,
    /// Delivers mail and webhooks.
    pub transport: Arc<NotificationTransport>,
    interval: Duration,
}

/// Adapts the node's report service to the interface of the forecast crate.
struct ReportAdapter {
    reports: ReportService,
    clock: Arc<dyn Clock>,
}

/// Adapts the node's partitions to the interface of the forecast crate.
struct PartitionAdapter(Arc<Partitions>);

impl PartitionActivity for PartitionAdapter {
    fn led_groups(&self) -> BTreeSet<GroupId> {
        self.0.led()
    }

    fn take_written_sites(&self) -> Vec<SiteId> {
        self.0.take_written_sites()
    }
}

impl ForecastService {
    /// Creates the service. It looks for due alerts once per `interval`.
    pub fn new(post: NotificationTransport, interval: Duration) -> Self {
        Self {
            forecaster: Forecaster::default(),
            transport: Arc::new(post),
            interval,
        }
    }

    /// Returns the optional features that the dashboard can offer on this node.
    pub fn features(&self) -> Vec<NodeFeature> {
        let mail = self.transport.mailer.as_ref().map(|_| NodeFeature::Mail);
        [NodeFeature::Forecast].into_iter().chain(mail).collect()
    }

    /// Returns the sender of account emails, or `None` if no SMTP server is configured.
    pub fn account_mailer(&self) -> Option<Arc<dyn AccountMailer>> {
        self.transport
            .mailer
            .as_ref()
            .map(|_| Arc::clone(&self.transport) as _)
    }

    /// Starts the job that checks alerts and sends email reports.
    pub fn start(&self, jobs: &mut JobRunner, services: &NodeServices) {
        jobs.spawn(
            "alerts and email reports",
            NotificationSender::run(SenderOptions {
                metadata: services.deps.metadata.clone(),
                actor: services.deps.actor.clone(),
                clock: Arc::clone(&services.deps.clock),
                partitions: Arc::new(PartitionAdapter(Arc::clone(&services.deps.partitions))),
                reports: report_adapter(&services.reports, &services.admin),
                forecaster: self.forecaster.clone(),
                recipients: Arc::new(services.accounts.clone()),
                transport: Arc::clone(&self.transport),
                interval: self.interval,
            }),
        );
    }
}

fn report_adapter(
    reports: &ReportService,
    admin: &AdminService,
) -> Arc<dyn ringtail_forecast::ReportProvider> {
    let (reports, clock) = (reports.clone(), Arc::clone(&admin.clock));
    Arc::new(ReportAdapter { reports, clock })
}

/// Keeps the forecast of a guest within the published scope.
pub fn limit_to_scope(scope: &GuestScope, request: &mut ForecastRequest) -> Result<(), ApiError> {
    request.omit_explanations();
    match request.unfiltered_metric() {
        Some(metric)
            if scope.shows(GuestReport::Forecast)
                && !(scope.hide_sales && reveals_sales(metric)) =>
        {
            Ok(())
        }
        _ => Err(not_shared("this forecast")),
    }
}

/// Returns the forecast data source for a site that the caller is authorized to read.
pub fn source(
    reports: &ReportService,
    admin: &AdminService,
    site: Arc<Site>,
) -> Result<ReportSource, ApiError> {
    Ok(ReportSource::new(&report_adapter(reports, admin), site)?)
}

#[async_trait]
impl ringtail_forecast::ReportProvider for ReportAdapter {
    async fn report(
        &self,
        site: &Site,
        query: StatsRequest,
    ) -> Result<StatsResponse, ForecastError> {
        let report = self.reports.query_internal(site, query).await;
        report.map_err(|error| ForecastError::new(error.kind, error.message))
    }

    async fn changes(
        &self,
        site: &Site,
        request: AnalysisRequest,
    ) -> Result<ChangesResult, ForecastError> {
        let response = self.reports.analyze_internal(site, request).await;
        let result = response.and_then(|response| match response {
            AnalysisResponse::Changes(response) => Ok(response.result),
            _ => Err(ApiError::internal("the analysis does not explain changes")),
        });
        result.map_err(|error| ForecastError::new(error.kind, error.message))
    }

    fn tenant(&self, site: &Site) -> Tenant {
        self.reports.access.metadata_view.tenant_of(site.id)
    }

    fn now(&self) -> UnixMillis {
        self.clock.now()
    }
}

#[async_trait]
impl AccountMailer for NotificationTransport {
    async fn send(&self, id: &str, to: &str, subject: &str, text: String) -> Result<(), MailError> {
        let mailer = self.mailer.as_ref().ok_or_else(|| MailError {
            reason: "no SMTP server is configured".to_owned(),
            is_permanent: true,
        })?;
        mailer
            .send_text(id, to, subject, text)
            .await
            .map_err(|error| MailError {
                reason: error.message,
                is_permanent: error.is_permanent,
            })
    }
}

#[async_trait]
impl RecipientPolicy for AccountService {
    fn is_silenced(&self, site: SiteId) -> bool {
        !self.may_notify(site)
    }

    async fn admit(&self, site: &Site, address: &str) -> bool {
        self.admit_recipient(site, address).await
    }
}

impl From<ForecastError> for ApiError {
    fn from(error: ForecastError) -> Self {
        match error.kind {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}

impl From<NotifyError> for ApiError {
    fn from(error: NotifyError) -> Self {
        ForecastError::from(error).into()
    }
}

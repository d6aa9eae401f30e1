//! Forecasts, alerts and mailed reports in a node: their settings, their numbers and their duty.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use ringtail_api_model::NodeFeature;
use ringtail_forecast::{ForecastError, Forecaster, NotificationTransport, NotificationSender, SenderOptions, ReportSource};
use ringtail_metadata::Site;
use ringtail_proto::{ErrorKind, UnixMillis};
use ringtail_runtime::{Clock, JobRunner};

use crate::{admin::Admin, error::ApiError, registry::Services, reports::Reports};

/// Clones are the same.
#[derive(Clone)]
pub struct Forecasting {
    /// Fits and caches forecasts.
    pub forecaster: Forecaster,
    /// Delivers mail and webhooks.
    pub post: Arc<NotificationTransport>,
    interval: Duration,
}

/// The node's reports as forecasts ask them.
struct Numbers {
    reports: Reports,
    clock: Arc<dyn Clock>,
}

impl Forecasting {
    /// Creates the service. Alerts are checked once per `interval`.
    pub fn new(post: NotificationTransport, interval: Duration) -> Self {
        Self {
            forecaster: Forecaster::default(),
            post: Arc::new(post),
            interval,
        }
    }

    /// What the page may offer.
    pub fn features(&self) -> Vec<NodeFeature> {
        let mail = self.post.mailer.as_ref().map(|_| NodeFeature::Mail);
        [NodeFeature::Forecast].into_iter().chain(mail).collect()
    }

    /// Starts to look after alerts and mailed reports.
    pub fn start(&self, jobs: &mut JobRunner, services: &Services) {
        jobs.spawn(
            "alerts and email reports",
            NotificationSender::run(SenderOptions {
                metadata: services.deps.metadata.clone(),
                actor: services.deps.actor.clone(),
                reports: numbers(&services.reports, &services.admin),
                forecaster: self.forecaster.clone(),
                transport: Arc::clone(&self.post),
                interval: self.interval,
            }),
        );
    }
}

fn numbers(reports: &Reports, admin: &Admin) -> Arc<dyn ringtail_forecast::ReportProvider> {
    let (reports, clock) = (reports.clone(), Arc::clone(&admin.clock));
    Arc::new(Numbers { reports, clock })
}

/// The numbers of a site that the caller may read.
pub fn source(reports: &Reports, admin: &Admin, site: Arc<Site>) -> Result<ReportSource, ApiError> {
    Ok(ReportSource::new(&numbers(reports, admin), site)?)
}

#[async_trait]
impl ringtail_forecast::ReportProvider for Numbers {
    async fn report(&self, site: &Site, query: Vec<u8>) -> Result<Vec<u8>, ForecastError> {
        let report = self.reports.query_unasked(site, query.into()).await;
        report
            .map(Vec::from)
            .map_err(|error| ForecastError::new(error.kind, error.message))
    }

    fn now(&self) -> UnixMillis {
        self.clock.now()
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

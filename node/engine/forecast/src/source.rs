//! Access to the reports that forecasts are computed from.

use std::sync::Arc;

use async_trait::async_trait;
use jiff::{
    Timestamp,
    civil::{Date, DateTime},
    tz::TimeZone,
};
use ringtail_api_model::{
    AnalysisOptions, AnalysisRequest, AnalysisScope, ChangesOptions, ChangesResult, DateRangeSpec,
    Metric, StatsRequest, StatsResponse,
};
use ringtail_metadata::Site;
use ringtail_proto::{ErrorKind, Tenant, UnixMillis};

use crate::ForecastError;

/// The node's report engine and clock.
#[async_trait]
pub trait ReportProvider: Send + Sync + 'static {
    /// Runs a report query. The caller has already authorized access to the site.
    async fn report(
        &self,
        site: &Site,
        query: StatsRequest,
    ) -> Result<StatsResponse, ForecastError>;

    /// Like [`Self::report`], for an analysis of changes.
    async fn changes(
        &self,
        site: &Site,
        request: AnalysisRequest,
    ) -> Result<ChangesResult, ForecastError>;

    /// Returns the tenant whose share of forecasts a site uses.
    fn tenant(&self, site: &Site) -> Tenant;

    /// Returns the wall-clock time.
    fn now(&self) -> UnixMillis;
}

/// Runs reports for one site at a fixed current time.
#[derive(Clone)]
pub struct ReportSource {
    reports: Arc<dyn ReportProvider>,
    pub(crate) site: Arc<Site>,
    pub(crate) zone: TimeZone,
    pub(crate) now: Timestamp,
}

impl ReportSource {
    /// Creates a source for the site at the current time.
    ///
    /// # Errors
    ///
    /// Fails if the site's time zone is unknown.
    pub fn new(reports: &Arc<dyn ReportProvider>, site: Arc<Site>) -> Result<Self, ForecastError> {
        Ok(Self {
            reports: Arc::clone(reports),
            zone: TimeZone::get(&site.timezone)?,
            now: Timestamp::from_millisecond(reports.now().0)?,
            site,
        })
    }

    pub(crate) fn tenant(&self) -> Tenant {
        self.reports.tenant(&self.site)
    }

    /// Returns the site's local time at an instant.
    pub(crate) fn local(&self, at: Timestamp) -> DateTime {
        self.zone.to_datetime(at)
    }

    /// Returns the instant of a local time. A repeated time yields its first instant.
    pub(crate) fn instant(&self, local: DateTime) -> Result<Timestamp, ForecastError> {
        Ok(self.zone.to_timestamp(local)?)
    }

    /// Runs the query for a range of days. If it needs visits that the site's retention has deleted, the expired days
    /// are left out. Returns the report and its first day.
    pub(crate) async fn run_history_query(
        &self,
        [first, last]: [Date; 2],
        query: impl Fn(DateRangeSpec) -> StatsRequest,
    ) -> Result<(StatsResponse, Date), ForecastError> {
        let error = match self
            .run_query(query(DateRangeSpec::between([first, last])))
            .await
        {
            Err(error) if error.kind == ErrorKind::InvalidRequest => error,
            report => return Ok((report?, first)),
        };
        let today = self.run_query(self.query(&[Metric::Events], DateRangeSpec::named("day")));
        let kept = today
            .await
            .ok()
            .and_then(|today| today.meta.expired_before?.parse().ok());
        match kept.map(|kept| self.local(kept).date()) {
            Some(kept) if first < kept && kept <= last => Ok((
                self.run_query(query(DateRangeSpec::between([kept, last])))
                    .await?,
                kept,
            )),
            _ => Err(error),
        }
    }

    /// Returns a query for the site, without dimensions or filters.
    pub(crate) fn query(&self, metrics: &[Metric], range: DateRangeSpec) -> StatsRequest {
        StatsRequest::new(self.site.domain.as_str(), metrics, range)
    }

    pub(crate) async fn run_query(
        &self,
        query: StatsRequest,
    ) -> Result<StatsResponse, ForecastError> {
        self.reports.report(&self.site, query).await
    }

    /// Explains a difference. Returns `None` if the visits have expired or are too many.
    pub(crate) async fn explain_change(
        &self,
        scope: AnalysisScope,
        options: ChangesOptions,
    ) -> Result<Option<ChangesResult>, ForecastError> {
        let options = AnalysisOptions::Changes(Box::new(options));
        match self
            .reports
            .changes(&self.site, AnalysisRequest { scope, options })
            .await
        {
            Err(error) if error.kind == ErrorKind::InvalidRequest => Ok(None),
            result => result.map(Some),
        }
    }
}

//! Access to the reports that forecasts are computed from.

use std::sync::Arc;

use async_trait::async_trait;
use jiff::{
    Timestamp,
    civil::{Date, DateTime},
    tz::TimeZone,
};
use ringtail_api_model::ChangesResult;
use ringtail_metadata::Site;
use ringtail_proto::{ErrorKind, UnixMillis};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::ForecastError;

/// The node's report engine and clock.
#[async_trait]
pub trait ReportProvider: Send + Sync + 'static {
    /// Runs the body of a `POST /api/v2/query` request and returns the JSON response. The caller has already authorized
    /// access to the site.
    async fn report(&self, site: &Site, query: Vec<u8>) -> Result<Vec<u8>, ForecastError>;

    /// Like [`Self::report`], for `POST /api/v2/changes`.
    async fn changes(&self, site: &Site, request: Vec<u8>) -> Result<Vec<u8>, ForecastError>;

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

/// The parts of a query response that this crate uses.
#[derive(Debug, Deserialize)]
pub(crate) struct ReportResponse {
    pub(crate) results: Vec<ReportRow>,
    pub(crate) meta: ReportMeta,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ReportRow {
    metrics: Vec<Value>,
    dimensions: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ReportMeta {
    pub(crate) is_fresh: bool,
    /// The start (inclusive) and end (exclusive) of the range.
    pub(crate) date_range: [Timestamp; 2],
    expired_before: Option<Timestamp>,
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

    /// Returns the site's local time at an instant.
    pub(crate) fn local(&self, at: Timestamp) -> DateTime {
        self.zone.to_datetime(at)
    }

    /// Runs the query for a range of days. If it needs visits that the site's retention has deleted, the expired days
    /// are left out. Returns the report and its first day.
    pub(crate) async fn run_history_query(
        &self,
        [first, last]: [Date; 2],
        query: impl Fn(&Value) -> Value,
    ) -> Result<(ReportResponse, Date), ForecastError> {
        let error = match self.run_query(query(&json!([first, last]))).await {
            Err(error) if error.kind == ErrorKind::InvalidRequest => error,
            report => return Ok((report?, first)),
        };
        let today = self.run_query(json!({"metrics": ["events"], "date_range": "day"}));
        let kept = today.await.ok().and_then(|today| today.meta.expired_before);
        match kept.map(|kept| self.local(kept).date()) {
            Some(kept) if first < kept && kept <= last => {
                Ok((self.run_query(query(&json!([kept, last]))).await?, kept))
            }
            _ => Err(error),
        }
    }

    /// Adds the site to a query and runs it.
    pub(crate) async fn run_query(&self, query: Value) -> Result<ReportResponse, ForecastError> {
        let report = self.reports.report(&self.site, self.body(query)).await?;
        serde_json::from_slice(&report).map_err(ForecastError::internal)
    }

    /// Explains a difference. Returns `None` if the visits have expired or are too many.
    pub(crate) async fn explain_change(
        &self,
        request: Value,
    ) -> Result<Option<ChangesResult>, ForecastError> {
        match self.reports.changes(&self.site, self.body(request)).await {
            Err(error) if error.kind == ErrorKind::InvalidRequest => Ok(None),
            response => serde_json::from_slice(&response?).map_err(ForecastError::internal),
        }
    }

    fn body(&self, mut request: Value) -> Vec<u8> {
        if let Some(fields) = request.as_object_mut() {
            fields.insert("site_id".to_owned(), json!(self.site.domain.to_string()));
        }
        request.to_string().into_bytes()
    }
}

impl ReportRow {
    /// Returns the value of the first dimension.
    pub(crate) fn label(&self) -> &str {
        self.dimensions.first().map_or("", String::as_str)
    }

    /// Returns the metric at `index`, or null if there is none.
    pub(crate) fn metric(&self, index: usize) -> &Value {
        self.metrics.get(index).unwrap_or(&Value::Null)
    }

    /// Returns the metric at `index` as a number.
    pub(crate) fn number(&self, index: usize) -> f64 {
        self.metric(index).as_f64().unwrap_or_default()
    }
}

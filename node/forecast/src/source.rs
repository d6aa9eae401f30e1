//! Where numbers come from.

use std::sync::Arc;

use async_trait::async_trait;
use jiff::{Timestamp, civil::DateTime, tz::TimeZone};
use ringtail_metadata::Site;
use ringtail_proto::UnixMillis;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::ForecastError;

/// The node's reports, and its clock.
#[async_trait]
pub trait Reports: Send + Sync + 'static {
    /// Answers a body of `POST /api/v2/query`, as JSON. Whether the site may be read was decided before.
    async fn report(&self, site: &Site, query: Vec<u8>) -> Result<Vec<u8>, ForecastError>;

    /// The wall clock.
    fn now(&self) -> UnixMillis;
}

/// The numbers of one site, at one instant.
#[derive(Clone)]
pub struct Source {
    reports: Arc<dyn Reports>,
    pub(crate) site: Arc<Site>,
    pub(crate) zone: TimeZone,
    pub(crate) now: Timestamp,
}

/// An answer, as far as it is read here.
#[derive(Debug, Deserialize)]
pub(crate) struct Report {
    pub(crate) results: Vec<Row>,
    pub(crate) meta: Meta,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Row {
    metrics: Vec<Value>,
    dimensions: Vec<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Meta {
    pub(crate) is_fresh: bool,
    /// The first instant, and the first one after.
    pub(crate) date_range: [Timestamp; 2],
}

impl Source {
    /// The site as it is now.
    ///
    /// # Errors
    /// When its zone is not known.
    pub fn new(reports: &Arc<dyn Reports>, site: Arc<Site>) -> Result<Self, ForecastError> {
        Ok(Self {
            reports: Arc::clone(reports),
            zone: TimeZone::get(&site.timezone)?,
            now: Timestamp::from_millisecond(reports.now().0)?,
            site,
        })
    }

    /// What the site's clock shows at an instant.
    pub(crate) fn local(&self, at: Timestamp) -> DateTime {
        self.zone.to_datetime(at)
    }

    /// Asks a query that lacks only its site.
    pub(crate) async fn ask(&self, mut query: Value) -> Result<Report, ForecastError> {
        if let Some(fields) = query.as_object_mut() {
            fields.insert("site_id".to_owned(), json!(self.site.domain.to_string()));
        }
        let body = query.to_string().into_bytes();
        let report = self.reports.report(&self.site, body).await?;
        serde_json::from_slice(&report).map_err(ForecastError::internal)
    }
}

impl Row {
    /// Its value of the first dimension.
    pub(crate) fn label(&self) -> &str {
        self.dimensions.first().map_or("", String::as_str)
    }

    /// Its metric at this place; null when there is none.
    pub(crate) fn metric(&self, place: usize) -> &Value {
        self.metrics.get(place).unwrap_or(&Value::Null)
    }

    /// The same as a number.
    pub(crate) fn number(&self, place: usize) -> f64 {
        self.metric(place).as_f64().unwrap_or_default()
    }
}

//! The common interface of alerts and email reports, which are evaluated periodically and produce notices.

use async_trait::async_trait;
use ringtail_metadata::{Notice, Notifier, Outbox};
use ringtail_notify::Email;
use serde_json::Value;

use crate::{ForecastError, Forecaster, ReportSource};

/// A record that the [`NotificationSender`](crate::NotificationSender) evaluates and delivers.
#[async_trait]
pub trait Notification: Notifier {
    /// Rejects a record whose queries are invalid. Called before the record is stored.
    async fn check_reports(&self, source: &ReportSource) -> Result<(), ForecastError>;

    /// Updates the outbox, except for its notices. Returns the reason and content of a new notice, if any.
    async fn evaluate(
        &self,
        source: &ReportSource,
        forecaster: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Option<(String, Value)>, ForecastError>;

    /// Marks everything up to now as handled without sending a notice.
    fn skip(&self, source: &ReportSource, outbox: &mut Outbox) -> Result<(), ForecastError>;

    /// Renders a notice as an email.
    async fn email(
        &self,
        source: &ReportSource,
        forecaster: &Forecaster,
        notice: &Notice,
    ) -> Result<Email, ForecastError>;
}

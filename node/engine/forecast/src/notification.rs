//! The common interface of alerts and email reports, which are evaluated when they are due and produce notices.

use async_trait::async_trait;
use jiff::Timestamp;
use ringtail_metadata::{Notice, Notifier, Outbox};
use ringtail_notify::Email;
use serde_json::Value;

use crate::{ForecastError, Forecaster, ReportSource};

/// The earliest occasion on which another evaluation of an unchanged record can have a different result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NextCheck {
    /// A time, which may be in the past.
    At(Timestamp),
    /// The site's next event.
    OnEvent,
}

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

    /// Returns when to evaluate the record again, after an evaluation has left this outbox.
    async fn next_check(
        &self,
        source: &ReportSource,
        outbox: &Outbox,
    ) -> Result<NextCheck, ForecastError>;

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

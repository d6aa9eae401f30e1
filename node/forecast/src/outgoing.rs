//! What alerts and mailed reports have in common: they are looked at now and then, and what is found becomes a message.

use async_trait::async_trait;
use ringtail_metadata::{Notice, Outbox, Notifier};
use serde_json::Value;

use crate::{ForecastError, Forecaster, Letter, Source};

/// A record that the [`Sender`](crate::Sender) looks after.
#[async_trait]
pub trait Outgoing: Notifier {
    /// Refuses what no report could answer, before it is kept.
    async fn check_reports(&self, source: &Source) -> Result<(), ForecastError>;

    /// Brings an outbox up to date but for its notices. Gives reason and content of a new one.
    async fn look(
        &self,
        source: &Source,
        forecaster: &Forecaster,
        outbox: &mut Outbox,
    ) -> Result<Option<(String, Value)>, ForecastError>;

    /// Lets what has happened until now pass untold.
    fn skip(&self, source: &Source, outbox: &mut Outbox) -> Result<(), ForecastError>;

    /// A notice as a mail.
    async fn letter(
        &self,
        source: &Source,
        forecaster: &Forecaster,
        notice: &Notice,
    ) -> Result<Letter, ForecastError>;
}

//! The delivery state of an alert or mailed report. It is committed before anything is sent, so any node can continue
//! the delivery.

use jiff::{Timestamp, civil::DateTime};
use ringtail_proto::Feature;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    records::{
        alert::Alert,
        mailed_report::MailedReport,
        record::{Record, SiteRecords, Stored},
    },
};

/// The delivery state of the record with the same id. Only nodes write it; users can read it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outbox {
    /// The end of the last processed bucket or period, in the site's local time.
    pub covered_until: Option<DateTime>,
    /// True while an alert's condition is met.
    pub is_firing: bool,
    /// The reason why the record cannot be evaluated, if any.
    pub problem: Option<String>,
    /// The latest notifications, newest first.
    pub notices: Vec<Notice>,
}

/// One notification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// An id that is the same in every attempt, so that receivers can deduplicate.
    pub id: String,
    /// The time at which the notification was created.
    pub at: Timestamp,
    /// A one-sentence summary.
    pub reason: String,
    /// The data from which the messages are rendered.
    pub content: Value,
    /// One delivery per recipient.
    pub deliveries: Vec<Delivery>,
}

/// The delivery of a notification to one recipient.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Delivery {
    /// A mail address, or [`Self::WEBHOOK`].
    pub to: String,
    pub state: DeliveryState,
    /// The number of attempts started.
    pub attempts: u32,
    /// The earliest time of the next attempt, while the delivery is waiting.
    pub due: Timestamp,
    /// The error of the last attempt.
    pub error: Option<String>,
}

/// The progress of a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryState {
    /// The delivery is waiting for its next attempt, or an attempt is in progress.
    Waiting,
    /// The receiver has accepted the message.
    Sent,
    /// The delivery failed permanently.
    Failed,
    /// The record was muted, or this recipient was removed.
    Cancelled,
}

impl Delivery {
    /// The recipient name that stands for the webhook, whose URL is secret.
    pub const WEBHOOK: &'static str = "webhook";
}

impl Record for Outbox {
    const KIND: &'static str = "outbox";
    const COUNT_MAX: usize = Alert::COUNT_MAX + MailedReport::COUNT_MAX;
    const FEATURE: Feature = Feature::Notifications;

    fn name(&self) -> &str {
        ""
    }

    fn check(&self, _others: &[Stored<Self>]) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl SiteRecords {
    /// Returns a record's outbox, which is empty if none has been written yet.
    ///
    /// # Errors
    /// Fails if the outbox cannot be decoded.
    pub fn outbox(&self, id: u64) -> Result<Outbox, MetadataError> {
        match self.get::<Outbox>(id) {
            Err(MetadataError::UnknownRecord { .. }) => Ok(Outbox::default()),
            found => found.map(|found| found.record),
        }
    }
}

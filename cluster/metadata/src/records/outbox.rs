//! What an alert or a mailed report has come to. It is in the log before anything is sent, so any node can go on.

use jiff::{Timestamp, civil::DateTime};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    feature_level::LEVEL_6,
    records::{
        alert::Alert,
        mailed_report::MailedReport,
        record::{Record, Recorded, SiteRecords},
    },
};

/// The state of the record that has the same id. Nodes write it, people read it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Outbox {
    /// The end of the last bucket or period that was dealt with, on the clock of the site's zone.
    pub covered_until: Option<DateTime>,
    /// An alert's condition holds.
    pub is_firing: bool,
    /// Why nothing can be judged.
    pub problem: Option<String>,
    /// The latest ones, the newest first.
    pub notices: Vec<Notice>,
}

/// One thing to be told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// The same in each attempt, so that a receiver knows a repetition.
    pub id: String,
    /// When it was found.
    pub at: Timestamp,
    /// In a sentence.
    pub reason: String,
    /// What its messages are made of.
    pub content: Value,
    /// One for each recipient.
    pub deliveries: Vec<Delivery>,
}

/// A notice on its way to one recipient.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// A mail address, or [`Self::WEBHOOK`].
    pub to: String,
    /// How far it has come.
    pub state: DeliveryState,
    /// Attempts that were begun.
    pub attempts: u32,
    /// While it waits, the next attempt is not before this.
    pub due: Timestamp,
    /// Why the last attempt failed.
    pub error: Option<String>,
}

/// How far a delivery has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeliveryState {
    /// For its next attempt, or for the end of one.
    Waiting,
    /// The receiver has taken it.
    Sent,
    /// It was given up.
    Failed,
    /// The record was muted, or lost this recipient.
    Cancelled,
}

impl Delivery {
    /// Stands for the webhook, whose address is a secret.
    pub const WEBHOOK: &'static str = "webhook";
}

impl Record for Outbox {
    const KIND: &'static str = "outbox";
    const COUNT_MAX: usize = Alert::COUNT_MAX + MailedReport::COUNT_MAX;
    const LEVEL: u32 = LEVEL_6;

    fn name(&self) -> &str {
        ""
    }

    fn check(&self, _others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        Ok(())
    }
}

impl SiteRecords {
    /// The outbox of a record; an empty one before anything was written.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn outbox(&self, id: u64) -> Result<Outbox, MetadataError> {
        match self.get::<Outbox>(id) {
            Err(MetadataError::UnknownRecord { .. }) => Ok(Outbox::default()),
            found => found.map(|found| found.record),
        }
    }
}

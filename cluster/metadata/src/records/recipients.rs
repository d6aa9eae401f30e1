//! Whom alerts and mailed reports are sent to, and when they are not.

use jiff::Timestamp;
use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    fields::{list_fits, text_fits},
    records::record::Record,
};

/// Mail addresses of one record.
const ADDRESSES_MAX: usize = 10;
/// RFC 5321.
const ADDRESS_BYTES_MAX: usize = 254;
const WEBHOOK_BYTES_MAX: usize = 2_000;

/// A record that makes a node send something. What it has sent is in the [`Outbox`](crate::Outbox) of the same id.
pub trait Sending: Record + PartialEq + Send + Sync + 'static {
    /// Its mail addresses.
    fn mail(&self) -> &[String];

    /// The address of its webhook.
    fn webhook(&self) -> Option<&str>;

    /// Whether it is muted.
    fn muted(&self) -> Muted;

    /// The same record, muted otherwise.
    #[must_use]
    fn with_muted(self, muted: Muted) -> Self;
}

/// In JSON `false`, `true`, or an instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "muted is true, false, or the instant (RFC 3339) at which it ends"
)]
pub enum Muted {
    /// Until somebody says otherwise.
    Is(bool),
    /// Until then.
    Until(Timestamp),
}

impl Default for Muted {
    fn default() -> Self {
        Self::Is(false)
    }
}

impl Muted {
    /// True when nothing is to be sent at this instant.
    #[must_use]
    pub fn holds_at(self, now: UnixMillis) -> bool {
        match self {
            Self::Is(is_muted) => is_muted,
            Self::Until(end) => now.0 < end.as_millisecond(),
        }
    }
}

/// Their number and size. Whether they can be reached is known to who sends.
pub(crate) fn recipients_fit(record: &impl Sending) -> Result<(), MetadataError> {
    let mail = record.mail();
    if mail.is_empty() && record.webhook().is_none() {
        return Err(MetadataError::invalid("mail", "nobody would be told"));
    }
    list_fits("mail addresses", mail.len(), ADDRESSES_MAX)?;
    for (place, address) in mail.iter().enumerate() {
        text_fits("mail address", address, ADDRESS_BYTES_MAX)?;
        if mail.iter().take(place).any(|other| other == address) {
            return Err(MetadataError::invalid("mail", "one is given twice"));
        }
    }
    let webhook = record.webhook().unwrap_or_default();
    text_fits("webhook", webhook, WEBHOOK_BYTES_MAX)
}

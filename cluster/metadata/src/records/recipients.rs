//! The recipients and muting of alerts and mailed reports.

use jiff::Timestamp;
use ringtail_proto::{Feature, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    fields::{check_list_length, check_text},
    records::{alert::WebhookFormat, record::Record},
};

/// The maximum number of email addresses per record.
const ADDRESSES_MAX: usize = 10;
/// The maximum length of an email address according to RFC 5321.
const ADDRESS_BYTES_MAX: usize = 254;
const WEBHOOK_BYTES_MAX: usize = 2_000;

/// A record that causes notifications to be sent. Their state is in the [`Outbox`](crate::Outbox) with the same id.
pub trait Notifier: Record + PartialEq + Send + Sync + 'static {
    /// Returns the recipients' email addresses.
    fn mail(&self) -> &[String];

    /// Returns a mutable reference to the recipients' email addresses.
    fn mail_mut(&mut self) -> &mut Vec<String>;

    /// Returns the format that was chosen for the webhook, if any.
    fn webhook_format(&self) -> Option<WebhookFormat> {
        None
    }

    /// Returns the feature that all nodes need in order to read this record.
    fn feature(&self) -> Feature {
        Self::FEATURE
    }

    /// Returns the webhook URL.
    fn webhook(&self) -> Option<&str>;

    /// Returns the mute setting.
    fn muted(&self) -> Muted;

    /// Returns the record with a different mute setting.
    #[must_use]
    fn with_muted(self, muted: Muted) -> Self;
}

/// A mute setting. Its JSON form is `false`, `true` or an instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "muted must be true, false, or the instant (RFC 3339) at which muting ends"
)]
pub enum Muted {
    /// Muted or unmuted indefinitely.
    Is(bool),
    /// Muted until the given time.
    Until(Timestamp),
}

impl Default for Muted {
    fn default() -> Self {
        Self::Is(false)
    }
}

impl Muted {
    /// Returns true if notifications are muted at this instant.
    #[must_use]
    pub fn is_muted_at(self, now: UnixMillis) -> bool {
        match self {
            Self::Is(is_muted) => is_muted,
            Self::Until(end) => now.0 < end.as_millisecond(),
        }
    }
}

/// Checks the number and size of the recipients. Only the sender can check whether they are reachable.
/// A stored record has no recipients if the last one has unsubscribed.
pub(crate) fn check_recipients(record: &impl Notifier) -> Result<(), MetadataError> {
    let mail = record.mail();
    check_list_length("mail addresses", mail.len(), ADDRESSES_MAX)?;
    for (index, address) in mail.iter().enumerate() {
        check_text("mail address", address, ADDRESS_BYTES_MAX)?;
        if mail.iter().take(index).any(|other| other == address) {
            return Err(MetadataError::invalid("mail", "an address is listed twice"));
        }
    }
    let webhook = record.webhook().unwrap_or_default();
    check_text("webhook", webhook, WEBHOOK_BYTES_MAX)
}

//! Alerts: conditions on a site's traffic and their recipients.

use std::ops::RangeInclusive;

use ringtail_proto::Feature;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    fields::{NAME_BYTES_MAX, check_name, check_text},
    records::{
        recipients::{Muted, Notifier, check_recipients},
        record::{Record, Stored, check_name_unique},
        segment::check_filters,
    },
};

/// The allowed range of `silence_minutes`. The maximum is two days, because per-minute data is kept for three.
const SILENCE_MINUTES: RangeInclusive<u32> = 5..=2_880;
const CHANGE_PERCENT: RangeInclusive<u32> = 0..=10_000;

/// A condition, and the recipients that are notified when it starts and ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    /// The display name, which is unique within the site.
    pub name: String,
    /// The condition that triggers the alert.
    pub on: Trigger,
    /// The metric that drops or spikes.
    #[serde(default = "visitors")]
    pub metric: String,
    /// Filters in the syntax of report queries.
    #[serde(default)]
    pub filters: Vec<Value>,
    /// The currency of a revenue metric. Defaults to the currency with the largest sum.
    #[serde(default)]
    pub currency: Option<String>,
    /// The width of the evaluated buckets.
    #[serde(default)]
    pub interval: Interval,
    /// The minimum deviation from the expected value. Smaller deviations never trigger the alert, however unlikely they
    /// are.
    #[serde(default = "number::<20>")]
    pub change_percent_min: u32,
    /// The time without events that counts as silence.
    #[serde(default = "number::<60>")]
    pub silence_minutes: u32,
    /// The URL to which notifications are posted.
    #[serde(default)]
    pub webhook: Option<String>,
    /// The format of the webhook's body, or `None` to infer it from the URL. Nodes below level 7 reject this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook_format: Option<WebhookFormat>,
    /// The email addresses to which notifications are sent.
    #[serde(default)]
    pub mail: Vec<String>,
    /// Nothing is sent while the alert is muted.
    #[serde(default)]
    pub muted: Muted,
}

/// The condition that triggers an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// A bucket is far below its expected value.
    Drop,
    /// A bucket is far above its expected value.
    Spike,
    /// No events arrived for a given time.
    Silence,
}

/// The format of a webhook's body.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WebhookFormat {
    /// Ringtail's fields, which Slack and Mattermost also accept.
    #[serde(alias = "slack")]
    Json,
    /// A Discord message.
    Discord,
    /// Ringtail's fields and an Adaptive Card for Microsoft Teams.
    Teams,
    /// A Google Chat message.
    GoogleChat,
}

/// The width of buckets that have an expected value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Interval {
    /// An hour in the site's time zone.
    Hour,
    /// A day in the site's time zone.
    #[default]
    Day,
}

impl Record for Alert {
    const KIND: &'static str = "alert";
    const COUNT_MAX: usize = 20;
    const FEATURE: Feature = Feature::Notifications;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_name("alert name", &self.name)?;
        check_text("metric", &self.metric, NAME_BYTES_MAX)?;
        let currency = self.currency.as_deref().unwrap_or_default();
        check_text("currency", currency, "EUR".len())?;
        check_filters(&self.filters)?;
        check_range("silence_minutes", self.silence_minutes, SILENCE_MINUTES)?;
        check_range(
            "change_percent_min",
            self.change_percent_min,
            CHANGE_PERCENT,
        )?;
        check_recipients(self)?;
        check_name_unique(&self.name, others)
    }
}

impl Notifier for Alert {
    fn mail(&self) -> &[String] {
        &self.mail
    }

    fn mail_mut(&mut self) -> &mut Vec<String> {
        &mut self.mail
    }

    fn webhook_format(&self) -> Option<WebhookFormat> {
        self.webhook_format
    }

    fn feature(&self) -> Feature {
        self.webhook_format
            .map_or(Self::FEATURE, |_| Feature::WebhookFormats)
    }

    fn webhook(&self) -> Option<&str> {
        self.webhook.as_deref()
    }

    fn muted(&self) -> Muted {
        self.muted
    }

    fn with_muted(self, muted: Muted) -> Self {
        Self { muted, ..self }
    }
}

fn check_range(field: &str, value: u32, allowed: RangeInclusive<u32>) -> Result<(), MetadataError> {
    if allowed.contains(&value) {
        return Ok(());
    }
    let (min, max) = allowed.into_inner();
    let reason = format!("{value} is not between {min} and {max}");
    Err(MetadataError::invalid(field, reason))
}

fn visitors() -> String {
    "visitors".to_owned()
}

const fn number<const N: u32>() -> u32 {
    N
}

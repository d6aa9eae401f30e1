//! Alerts: what a site wants to be told of, and where.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    feature_level::LEVEL_6,
    fields::{NAME_BYTES_MAX, name_is_given, text_fits},
    records::{
        recipients::{Muted, Sending, recipients_fit},
        record::{Record, Recorded, name_is_free},
        segment::filters_fit,
    },
};

/// Two days at most: minutes are kept for three.
const SILENCE_MINUTES: RangeInclusive<u32> = 5..=2_880;
const CHANGE_PERCENT: RangeInclusive<u32> = 0..=10_000;

/// A condition, and whom to tell when it begins and ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    /// The name shown; unique within the site.
    pub name: String,
    /// What sets it off.
    pub on: Trigger,
    /// The metric that drops or spikes.
    #[serde(default = "visitors")]
    pub metric: String,
    /// In the language of reports.
    #[serde(default)]
    pub filters: Vec<Value>,
    /// Of a metric of money; without one, that with the largest sum.
    #[serde(default)]
    pub currency: Option<String>,
    /// The buckets that are judged.
    #[serde(default)]
    pub interval: Interval,
    /// A smaller difference from the expected value is not told, however unlikely it is.
    #[serde(default = "number::<20>")]
    pub change_percent_min: u32,
    /// So long without an event is silence.
    #[serde(default = "number::<60>")]
    pub silence_minutes: u32,
    /// Where notices are posted.
    #[serde(default)]
    pub webhook: Option<String>,
    /// To whom they are mailed.
    #[serde(default)]
    pub mail: Vec<String>,
    /// Nothing is sent meanwhile.
    #[serde(default)]
    pub muted: Muted,
}

/// What sets an alert off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// A bucket far below what was expected.
    Drop,
    /// One far above.
    Spike,
    /// No event for a while.
    Silence,
}

/// The width of buckets that have an expected value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Interval {
    /// An hour of the site's zone.
    Hour,
    /// A day of it.
    #[default]
    Day,
}

impl Record for Alert {
    const KIND: &'static str = "alert";
    const COUNT_MAX: usize = 20;
    const LEVEL: u32 = LEVEL_6;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        name_is_given("alert name", &self.name)?;
        text_fits("metric", &self.metric, NAME_BYTES_MAX)?;
        let currency = self.currency.as_deref().unwrap_or_default();
        text_fits("currency", currency, "EUR".len())?;
        filters_fit(&self.filters)?;
        is_within("silence_minutes", self.silence_minutes, SILENCE_MINUTES)?;
        is_within(
            "change_percent_min",
            self.change_percent_min,
            CHANGE_PERCENT,
        )?;
        recipients_fit(self)?;
        name_is_free(&self.name, others)
    }
}

impl Sending for Alert {
    fn mail(&self) -> &[String] {
        &self.mail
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

fn is_within(field: &str, value: u32, allowed: RangeInclusive<u32>) -> Result<(), MetadataError> {
    if allowed.contains(&value) {
        return Ok(());
    }
    let (least, most) = allowed.into_inner();
    let reason = format!("it is {value}, allowed is {least} to {most}");
    Err(MetadataError::invalid(field, reason))
}

fn visitors() -> String {
    "visitors".to_owned()
}

const fn number<const N: u32>() -> u32 {
    N
}

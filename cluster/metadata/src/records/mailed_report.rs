//! Reports that are mailed after each week or month.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    feature_level::LEVEL_6,
    fields::name_is_given,
    records::{
        recipients::{Muted, Sending, recipients_fit},
        record::{Record, Recorded, name_is_free},
        segment::filters_fit,
    },
};

/// Who reads about a site, and how often.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailedReport {
    /// The name shown; unique within the site.
    pub name: String,
    /// What one mail is about.
    pub every: Period,
    /// In the language of reports.
    #[serde(default)]
    pub filters: Vec<Value>,
    /// To whom it is mailed.
    pub mail: Vec<String>,
    /// Nothing is sent meanwhile.
    #[serde(default)]
    pub muted: Muted,
}

/// What one mailed report is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Period {
    /// Monday to Sunday.
    Week,
    /// A month of the calendar.
    Month,
}

impl Record for MailedReport {
    const KIND: &'static str = "report";
    const COUNT_MAX: usize = 10;
    const LEVEL: u32 = LEVEL_6;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        name_is_given("report name", &self.name)?;
        filters_fit(&self.filters)?;
        recipients_fit(self)?;
        name_is_free(&self.name, others)
    }
}

impl Sending for MailedReport {
    fn mail(&self) -> &[String] {
        &self.mail
    }

    fn webhook(&self) -> Option<&str> {
        None
    }

    fn muted(&self) -> Muted {
        self.muted
    }

    fn with_muted(self, muted: Muted) -> Self {
        Self { muted, ..self }
    }
}

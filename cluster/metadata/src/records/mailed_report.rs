//! Reports that are mailed after each week or month.

use ringtail_proto::Feature;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    fields::check_name,
    records::{
        recipients::{Muted, Notifier, check_recipients},
        record::{Record, Stored, check_name_unique},
        segment::check_filters,
    },
};

/// A periodic email report about a site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MailedReport {
    /// The display name, which is unique within the site.
    pub name: String,
    /// The period that each email covers.
    pub every: Period,
    /// Filters in the syntax of report queries.
    #[serde(default)]
    pub filters: Vec<Value>,
    /// The recipients' email addresses.
    pub mail: Vec<String>,
    /// Nothing is sent while the report is muted.
    #[serde(default)]
    pub muted: Muted,
}

/// The period that a mailed report covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Period {
    /// Monday to Sunday.
    Week,
    /// A calendar month.
    Month,
}

impl Record for MailedReport {
    const KIND: &'static str = "report";
    const COUNT_MAX: usize = 10;
    const FEATURE: Feature = Feature::Notifications;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_name("report name", &self.name)?;
        check_filters(&self.filters)?;
        check_recipients(self)?;
        check_name_unique(&self.name, others)
    }
}

impl Notifier for MailedReport {
    fn mail(&self) -> &[String] {
        &self.mail
    }

    fn mail_mut(&mut self) -> &mut Vec<String> {
        &mut self.mail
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

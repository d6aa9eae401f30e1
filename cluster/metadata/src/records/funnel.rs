//! A site's saved funnels.

use ringtail_proto::Feature;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    fields::check_name,
    records::{
        record::{Record, Stored, check_name_unique},
        segment::check_filters,
    },
};

/// A named funnel. The report engine validates its steps and its time limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedFunnel {
    /// The display name, which is unique within the site.
    pub name: String,
    /// The filter or filters of each step.
    pub steps: Vec<Value>,
    /// The longest time from the first step to the last, or `None` if all steps must be in one visit.
    pub within_seconds: Option<u64>,
    /// Whether another event between two steps ends an attempt.
    #[serde(default)]
    pub consecutive: bool,
}

impl Record for SavedFunnel {
    const KIND: &'static str = "funnel";
    const COUNT_MAX: usize = 100;
    const FEATURE: Feature = Feature::SavedFunnels;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_name("funnel name", &self.name)?;
        check_filters(&self.steps)?;
        check_name_unique(&self.name, others)
    }
}

//! Segments: filters that a site keeps under a name.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    fields::{list_fits, name_is_given},
    records::record::{Record, Recorded, name_is_free},
};

/// Bytes of a segment's filters, as JSON.
pub const SEGMENT_FILTERS_BYTES_MAX: usize = 8 << 10;
/// Lists in lists of a segment's filters. A filter in `and`, `or` or `not` is two deeper.
pub const SEGMENT_FILTERS_DEPTH_MAX: usize = 24;

/// Filters under a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Segment {
    /// The name shown; unique within the site.
    pub name: String,
    /// In the language of reports, which decides whether they make sense.
    pub filters: Vec<Value>,
}

impl Record for Segment {
    const KIND: &'static str = "segment";
    const COUNT_MAX: usize = 100;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Recorded<Self>]) -> Result<(), MetadataError> {
        name_is_given("segment name", &self.name)?;
        if self.filters.is_empty() {
            return Err(MetadataError::invalid("filters", "there are none"));
        }
        filters_fit(&self.filters)?;
        name_is_free(&self.name, others)
    }
}

/// Refuses filters that are too deep or too long to be kept.
pub(crate) fn filters_fit(filters: &[Value]) -> Result<(), MetadataError> {
    let depth = 1 + filters.iter().map(depth).max().unwrap_or(0);
    if depth > SEGMENT_FILTERS_DEPTH_MAX {
        let reason = format!("they are {depth} deep, {SEGMENT_FILTERS_DEPTH_MAX} are allowed");
        return Err(MetadataError::invalid("filters", reason));
    }
    let bytes = serde_json::to_vec(filters).map_or(usize::MAX, |json| json.len());
    list_fits("bytes of filters", bytes, SEGMENT_FILTERS_BYTES_MAX)
}

/// A reader of JSON goes no deeper than 128, so this does not either.
fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

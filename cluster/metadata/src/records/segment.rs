//! Segments: a site's saved filters.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    error::MetadataError,
    fields::{check_list_length, check_name},
    records::record::{Record, Stored, check_name_unique},
};

/// The maximum size of a segment's filters as JSON, in bytes.
pub const SEGMENT_FILTERS_BYTES_MAX: usize = 8 << 10;
/// The maximum nesting depth of a segment's filters. Each `and`, `or` or `not` adds two levels.
pub const SEGMENT_FILTERS_DEPTH_MAX: usize = 24;

/// A named set of filters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Segment {
    /// The display name, which is unique within the site.
    pub name: String,
    /// Filters in the syntax of report queries. The query parser validates their meaning.
    pub filters: Vec<Value>,
}

impl Record for Segment {
    const KIND: &'static str = "segment";
    const COUNT_MAX: usize = 100;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_name("segment name", &self.name)?;
        if self.filters.is_empty() {
            return Err(MetadataError::invalid(
                "filters",
                "at least one filter is required",
            ));
        }
        check_filters(&self.filters)?;
        check_name_unique(&self.name, others)
    }
}

/// Fails if the filters are too deeply nested or too large to store.
pub(crate) fn check_filters(filters: &[Value]) -> Result<(), MetadataError> {
    let depth = 1 + filters.iter().map(depth).max().unwrap_or(0);
    if depth > SEGMENT_FILTERS_DEPTH_MAX {
        let reason = format!(
            "they are nested {depth} levels deep; the maximum is {SEGMENT_FILTERS_DEPTH_MAX}"
        );
        return Err(MetadataError::invalid("filters", reason));
    }
    let bytes = serde_json::to_vec(filters).map_or(usize::MAX, |json| json.len());
    check_list_length("bytes of filters", bytes, SEGMENT_FILTERS_BYTES_MAX)
}

/// Returns the nesting depth. The recursion is bounded, because the JSON parser stops at 128 levels.
fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

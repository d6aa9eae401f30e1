//! The list of a site's imports.

use std::collections::BTreeMap;

use ringtail_proto::{Feature, UnixMillis};
use serde::{Deserialize, Serialize};

use crate::{
    error::MetadataError,
    fields::{NAME_BYTES_MAX, check_list_length, check_text},
    records::record::{Record, Stored},
};

pub(crate) const IMPORTS_MAX: usize = 1_000;
const SOURCE_BYTES_MAX: usize = 256;

/// The kind of an imported file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ImportKind {
    /// A file of events or orders.
    Events,
    /// An access log.
    AccessLog,
    /// Daily totals of Plausible.
    Plausible,
    /// Daily totals of GA4.
    Ga4,
}

impl ImportKind {
    /// Returns true for events, and false for daily totals.
    #[must_use]
    pub const fn has_events(self) -> bool {
        matches!(self, Self::Events | Self::AccessLog)
    }
}

/// The description of an import. Its data and its position are in the site's partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportRecord {
    /// The name that identifies the import in the partition's log.
    pub source: String,
    /// The kind of the file.
    pub kind: ImportKind,
    /// The name of the file.
    pub name: String,
    /// The detected format.
    pub format: String,
    /// The number of events or rows that it added. A failed request can leave some uncounted.
    pub count: u64,
    /// The earliest and the latest time in the file.
    pub span: Option<(UnixMillis, UnixMillis)>,
    /// A hash of the events of a finished event file, independent of their order and format.
    pub digest: Option<u64>,
    /// The options with which an event file was read, such as its date order.
    #[serde(default)]
    pub options: BTreeMap<String, String>,
    /// Whether the whole file was read.
    pub is_finished: bool,
    /// Whether its totals were removed. For events, the rules of the site's generation record that.
    pub is_removed: bool,
}

impl ImportRecord {
    /// Returns a text without control characters that is short enough for `name` or `format`.
    #[must_use]
    pub fn label(text: &str) -> String {
        let start = text.split_at(text.floor_char_boundary(NAME_BYTES_MAX)).0;
        start.replace(char::is_control, " ")
    }
}

impl Record for ImportRecord {
    const KIND: &'static str = "import";
    const COUNT_MAX: usize = IMPORTS_MAX;
    const FEATURE: Feature = Feature::ImportRecords;

    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, _: &[Stored<Self>]) -> Result<(), MetadataError> {
        check_list_length("bytes of the source", self.source.len(), SOURCE_BYTES_MAX)?;
        check_text("name", &self.name, NAME_BYTES_MAX)?;
        check_text("format", &self.format, NAME_BYTES_MAX)
    }
}

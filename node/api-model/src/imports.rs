//! Imports of access logs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Identifies an import.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct ImportReference {
    /// The domain of the site.
    pub site: String,
    /// The name of the log, up to 128 bytes.
    pub source: String,
}

/// The position that an import has reached.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ImportPositionDocument {
    /// The number of imported lines.
    pub line: u64,
    /// The hash of those lines as 64 hexadecimal digits.
    pub hash: String,
}

/// Confirms that an import is finished.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FinishedImport {
    /// The number of imported lines.
    pub line: u64,
}

/// Describes a chunk of log lines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct ImportChunkParameters {
    /// The domain of the site.
    pub site: String,
    /// The name of the log.
    pub source: String,
    /// The number of lines before this chunk.
    pub after_line: u64,
    /// The hash of the lines before this chunk.
    pub after_hash: String,
    /// The number of lines at the start of the body that were already imported and are repeated as context.
    #[serde(default)]
    pub recalled_lines: usize,
    /// The line format as an Apache `LogFormat` or nginx `log_format`. By default it is detected.
    pub format: Option<String>,
    /// Counts lines of all hosts for this site.
    #[serde(default)]
    pub all_hosts: bool,
    /// Counts the lines without storing them.
    #[serde(default)]
    pub dry_run: bool,
}

/// The outcome of a chunk of log lines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ImportChunkReceipt {
    /// Lines that were counted.
    pub accepted: u64,
    /// Lines that were already counted.
    pub duplicates: u64,
    /// The number of skipped lines for each reason.
    pub dropped: BTreeMap<String, u64>,
    /// The detected log format.
    pub form: Option<String>,
    /// The number of skipped lines for each other host.
    pub other_hosts: BTreeMap<String, u64>,
    /// The first line that could not be parsed.
    pub first_unread: Option<UnparsedLineDocument>,
}

/// A log line that could not be parsed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UnparsedLineDocument {
    /// The line number, starting at 1.
    pub line: u64,
    /// The start of the line.
    pub text: String,
    /// The required fields that the line lacks, and the fields that it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(nullable = false))]
    pub lack: Option<String>,
}

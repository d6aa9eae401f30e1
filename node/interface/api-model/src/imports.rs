//! Imports of access logs and event files, and the list of imports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// Identifies an import.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportReference {
    /// The domain of the site.
    pub site: String,
    /// The name of the log, up to 128 bytes.
    pub source: String,
}

/// The position that an import has reached.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ImportPositionDocument {
    /// The number of imported lines.
    pub line: u64,
    /// The hash of those lines as 64 hexadecimal digits.
    pub hash: String,
}

/// Confirms that an import is finished.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct FinishedImport {
    /// The number of imported lines.
    pub line: u64,
}

/// Describes a chunk of log lines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportChunkParameters {
    /// The domain of the site.
    pub site: String,
    /// The name of the log.
    pub source: String,
    /// The name of the file, for the list of imports.
    pub name: Option<String>,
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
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
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct UnparsedLineDocument {
    /// The line number, starting at 1.
    pub line: u64,
    /// The start of the line.
    pub text: String,
    /// The required fields that the line lacks, and the fields that it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub lack: Option<String>,
}

/// Describes a chunk of an event file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EventChunkParameters {
    /// The domain of the site.
    pub site: String,
    /// The name of the file, for the list of imports.
    #[serde(default)]
    pub name: String,
    /// Whether the body reaches the end of the file.
    pub last: bool,
    /// The cursor of the previous response. The first chunk has none.
    pub cursor: Option<String>,
    /// Counts the events without storing them.
    #[serde(default)]
    pub dry_run: bool,
    /// `dmy` or `mdy`, if the file's dates do not show their order.
    pub date_order: Option<String>,
    /// `point` or `comma`, if the file's numbers do not show their decimal mark.
    pub decimal_mark: Option<String>,
    /// The currency of amounts without one. The default is the site's.
    pub currency: Option<String>,
}

/// The outcome of a chunk of an event file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct EventChunkReceipt {
    /// The id of the import, or null while nothing is stored.
    pub import: Option<String>,
    /// The detected format.
    pub format: String,
    /// The next chunk to send. If it is null, the import is finished and its events are visible.
    pub next: Option<NextChunkDocument>,
    /// Events that were counted.
    pub accepted: u64,
    /// Events that were already counted.
    pub duplicates: u64,
    /// The number of skipped records for each reason.
    pub dropped: BTreeMap<String, u64>,
    /// The first 20 invalid records. All of them are counted as `malformed`.
    pub errors: Vec<LineProblemDocument>,
    /// The first 20 records that were imported without an invalid field.
    pub warnings: Vec<LineProblemDocument>,
    /// The columns that are not imported.
    pub ignored_columns: Vec<String>,
}

/// The chunk that an import needs next.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NextChunkDocument {
    /// The offset of its first byte in the decompressed file. It can be before the previous chunk.
    pub offset: u64,
    /// The `cursor` parameter of its request.
    pub cursor: String,
}

/// A problem in a line of a file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LineProblemDocument {
    /// The line number, starting at 1.
    pub line: u64,
    /// A description of the problem.
    pub cause: String,
}

/// The imports of a site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ImportList {
    /// The latest 1,000 imports, newest first.
    pub imports: Vec<ImportDocument>,
}

/// An imported file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ImportDocument {
    /// The id of the import.
    pub id: String,
    /// The kind of the file.
    pub kind: ImportedFileKind,
    /// The name of the file.
    pub name: String,
    /// The detected format.
    pub format: String,
    /// When the import started.
    pub started: ApiTime,
    /// The number of events or rows of totals that it added.
    pub count: u64,
    /// The earliest time in the file.
    pub from: Option<ApiTime>,
    /// The latest time in the file.
    pub to: Option<ApiTime>,
    /// The state of the import.
    pub state: ImportState,
    /// Why the latest undo has failed.
    pub undo_error: Option<String>,
}

/// The kind of an imported file.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ImportedFileKind {
    /// Events or orders.
    Events,
    /// An access log.
    AccessLog,
    /// Daily totals of Plausible.
    Plausible,
    /// Daily totals of GA4.
    Ga4,
}

/// The state of an import.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ImportState {
    /// It is running or was interrupted.
    Unfinished,
    /// The whole file was read.
    Finished,
    /// Its data is being removed.
    Undoing,
    /// Its data is removed, and the file can be imported again.
    Undone,
}

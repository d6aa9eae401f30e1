//! Parses files of events: JSON in the shape of `/api/v1/events`, Ringtail's export, GA4's BigQuery export, and tables
//! of events or orders.
//!
//! A file is read in chunks that may end anywhere. All state between chunks is in a [`FileCursor`], so any node can
//! read the next one. The crate does no I/O and knows nothing about sites; the gateway limits and enriches its output.

mod cursor;
mod export;
mod json;
mod reader;
mod record;
mod table;
#[cfg(test)]
mod tests;

pub use cursor::FileCursor;
pub use json::values::describe_json_error;
pub use reader::{ChunkEnd, FileOptions, read_chunk};
pub use record::{ExportedFields, FileEvent, FileRecord};

//! Direct reads of a group's log entries, independent of apply.

use ringtail_log::SegmentLog;
use ringtail_proto::{GroupId, LogIndex};
use ringtail_runtime::{boxed, spawn_blocking};
use std::sync::Arc;

use crate::convert;
use crate::error::RaftError;
use crate::machine::{CommittedEntry, LogPosition};
use ringtail_log::LogError;

/// Returns the entries `from..=to` of a group in the form that its state machine received. Returns fewer if some are
/// purged or not yet written, or if they exceed `bytes_max` bytes, but at least one if any exists.
///
/// Request only committed entries, because others may be replaced.
///
/// # Errors
/// Fails if the log cannot be read or contains an entry that this binary cannot decode.
#[boxed]
pub async fn read_entries(
    log: &Arc<SegmentLog>,
    group: GroupId,
    from: LogIndex,
    to: LogIndex,
    bytes_max: u64,
) -> Result<Vec<CommittedEntry>, RaftError> {
    let log = log.group(group);
    let end = LogIndex(to.0.saturating_add(1));
    let stored = spawn_blocking(move || log.read(from, end, bytes_max))
        .await
        .map_err(|_| RaftError::Log(LogError::Closed))??;
    stored
        .into_iter()
        .map(|stored| {
            let entry = convert::entry(stored)?;
            let position: LogPosition = convert::position(&entry.log_id);
            let (body, _) = convert::body(entry)?;
            Ok(CommittedEntry { position, body })
        })
        .collect()
}

//! Alignment of the log with a snapshot whose rows are installed in the state machine.

use ringtail_log::GroupLog;
use ringtail_proto::LogIndex;

use crate::convert;
use crate::error::RaftError;
use crate::log_store::durably;
use crate::types::LogId;

/// Makes the log continue after the snapshot, and truncates entries that are not known to lead up to it. Use this only
/// before the group is opened; afterwards openraft truncates the log.
pub(crate) async fn align_log_with_snapshot(log: &GroupLog, last: LogId) -> Result<(), RaftError> {
    let index = LogIndex(last.index);
    if log.purged().is_some_and(|purged| purged.index >= index) {
        return Ok(());
    }
    let reaches_snapshot = log.last().is_some_and(|last| last.index >= index);
    if reaches_snapshot {
        let entries = log.read(index, LogIndex(last.index + 1), u64::MAX)?;
        let is_match = entries
            .first()
            .is_some_and(|entry| convert::log_id(entry.position) == last);
        if !is_match {
            log.truncate_after(log.committed().map(|committed| committed.index))?;
        }
    }
    purge_durably(log, last).await
}

/// Aligns the log with the rows as if they were a snapshot. This is needed if the process exited after the rows reached
/// the disk but before the log replaced its conflicting tail with their entries.
pub(crate) async fn align_log_with_rows(
    log: &GroupLog,
    durable_index: LogId,
) -> Result<(), RaftError> {
    let last = log.last().map(convert::log_id);
    let has_conflicting_tail =
        last.is_some_and(|last| last < durable_index && last.index >= durable_index.index);
    // Committed entries are never replaced, so a conflict with them means that the log belongs to another node.
    let committed = log.committed();
    let is_uncommitted = committed.is_none_or(|committed| committed.index.0 < durable_index.index);
    if has_conflicting_tail && is_uncommitted {
        align_log_with_snapshot(log, durable_index).await
    } else {
        Ok(())
    }
}

/// Purges the log up to `last` and waits for the sync. Otherwise, after a crash, the log would appear to have lost
/// entries that the state machine has applied.
pub(crate) async fn purge_durably(log: &GroupLog, last: LogId) -> Result<(), RaftError> {
    let upto = convert::stored_position(&last);
    Ok(durably(|on_durable| log.purge_durably(upto, on_durable)).await?)
}

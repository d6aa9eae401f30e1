//! Validates a write of records before it enters the log.

use crate::{
    directory::Directory,
    error::MetadataError,
    fields::{list_fits, text_fits},
    machine::command::Command,
    records::{
        cluster_record::{CLUSTER_RECORD_NAME_BYTES_MAX, ClusterRecordWrite},
        kinds::KINDS,
        record::RECORD_BYTES_MAX,
    },
};

/// Rows that one change writes.
const ROWS_MAX: usize = 64;

/// Bytes of the name of a kind, which is part of a row's name.
const KIND_BYTES_MAX: usize = 32;

/// Bytes of what the audit log says about a change.
const WHAT_BYTES_MAX: usize = 2_000;

/// Checks what is to be written, on the node that was asked and on the leader. Of rows that were decided over an older state
/// only the size is checked: they will be refused, and decided anew.
pub(crate) fn check(directory: &Directory, command: &Command) -> Result<(), MetadataError> {
    let Command::WriteRecords {
        site,
        revision,
        rows,
        what,
    } = command
    else {
        return Ok(());
    };
    text_fits("what", what, WHAT_BYTES_MAX)?;
    list_fits("rows", rows.len(), ROWS_MAX)?;
    let records = directory.records(*site);
    let after = records.with(rows);
    for row in rows {
        text_fits("kind", &row.kind, KIND_BYTES_MAX)?;
        let bytes = row.value.as_ref().map_or(0, Vec::len);
        check_record_size(&row.kind, bytes)?;
        if records.revision > *revision {
            continue;
        }
        let known = KINDS.iter().find(|(kind, ..)| *kind == row.kind);
        let (_, level, check) = known
            .ok_or_else(|| MetadataError::invalid("kind", format!("{:?} is none", row.kind)))?;
        directory.check_known_everywhere(*level)?;
        check(&after, row.id)?;
    }
    Ok(())
}

/// Checks the limits that all kinds of cluster records share.
pub(crate) fn validate_cluster_write(
    kind: &str,
    write: &ClusterRecordWrite,
) -> Result<(), MetadataError> {
    text_fits("kind", kind, KIND_BYTES_MAX)?;
    let (ClusterRecordWrite::Insert { key, value, .. }
    | ClusterRecordWrite::Update { key, value, .. }) = write
    else {
        return Ok(());
    };
    let field = format!("{kind} name");
    if key.name.trim().is_empty() {
        return Err(MetadataError::invalid(&field, "it is empty"));
    }
    text_fits(&field, &key.name, CLUSTER_RECORD_NAME_BYTES_MAX)?;
    check_record_size(kind, value.len())
}

fn check_record_size(kind: &str, bytes: usize) -> Result<(), MetadataError> {
    if bytes > RECORD_BYTES_MAX {
        let reason = format!("it has {bytes} bytes, {RECORD_BYTES_MAX} are allowed");
        return Err(MetadataError::invalid(kind, reason));
    }
    Ok(())
}

//! Validates a write of records before it enters the log.

use crate::{
    error::MetadataError,
    fields::{check_list_length, check_text},
    machine::command::MetadataCommand,
    records::{
        cluster_record::{CLUSTER_RECORD_NAME_BYTES_MAX, ClusterRecordWrite},
        kinds::KINDS,
        record::RECORD_BYTES_MAX,
    },
    view::MetadataView,
};

/// The maximum number of rows in one change.
const ROWS_MAX: usize = 64;

/// The maximum length of a kind's name, which is part of the row key.
const KIND_BYTES_MAX: usize = 32;

/// The maximum length of a change's description in the audit log.
const SUMMARY_BYTES_MAX: usize = 2_000;

/// Validates a record change, on the proposer and on the leader. For rows computed from an older revision, only the
/// size is checked, because they will be rejected and recomputed.
pub(crate) fn check(view: &MetadataView, command: &MetadataCommand) -> Result<(), MetadataError> {
    let MetadataCommand::WriteRecords {
        site,
        revision,
        rows,
        summary,
    } = command
    else {
        return Ok(());
    };
    check_text("what", summary, SUMMARY_BYTES_MAX)?;
    check_list_length("rows", rows.len(), ROWS_MAX)?;
    let records = view.records(*site);
    let after = records.with_rows(rows);
    for row in rows {
        check_text("kind", &row.kind, KIND_BYTES_MAX)?;
        let bytes = row.value.as_ref().map_or(0, Vec::len);
        check_record_size(&row.kind, bytes)?;
        if records.revision > *revision {
            continue;
        }
        let known = KINDS.iter().find(|(kind, ..)| *kind == row.kind);
        let (_, feature, check) = known.ok_or_else(|| {
            MetadataError::invalid("kind", format!("{:?} is not a known kind", row.kind))
        })?;
        view.check_feature(*feature)?;
        check(&after, row.id)?;
    }
    Ok(())
}

/// Checks the limits that all kinds of cluster records share.
pub(crate) fn validate_cluster_write(
    kind: &str,
    write: &ClusterRecordWrite,
) -> Result<(), MetadataError> {
    check_text("kind", kind, KIND_BYTES_MAX)?;
    let (ClusterRecordWrite::Insert { key, value, .. }
    | ClusterRecordWrite::Update { key, value, .. }) = write
    else {
        return Ok(());
    };
    let field = format!("{kind} name");
    if key.name.trim().is_empty() {
        return Err(MetadataError::invalid(&field, "it is empty"));
    }
    check_text(&field, &key.name, CLUSTER_RECORD_NAME_BYTES_MAX)?;
    check_record_size(kind, value.len())
}

fn check_record_size(kind: &str, bytes: usize) -> Result<(), MetadataError> {
    if bytes > RECORD_BYTES_MAX {
        let reason = format!("it has {bytes} bytes; the maximum is {RECORD_BYTES_MAX}");
        return Err(MetadataError::invalid(kind, reason));
    }
    Ok(())
}

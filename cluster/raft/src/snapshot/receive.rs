//! The receiver's side of a snapshot.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{Stream, TryStreamExt as _};
use ringtail_proto::wire::peer::{self, snapshot_chunk::Part};
use tokio::time::timeout;
use tonic::Status;

use super::send::hash_rows;
use super::staged_file::PartHash;
use super::staging::IncomingSnapshot;
use super::{SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotStaging, StagedFile};

/// The maximum wait for the next chunk. After that, the sender is gone or cannot read its rows. This is longer than any
/// throttling pause.
const CHUNK_WAIT_MAX: Duration = Duration::from_secs(60);

/// Receives the rows that follow a snapshot's header and returns the complete file.
pub(crate) async fn receive_snapshot(
    staging: &SnapshotStaging,
    head: &peer::SnapshotHead,
    mut chunks: impl Stream<Item = Result<peer::SnapshotChunk, Status>> + Unpin,
) -> Result<Arc<StagedFile>, Status> {
    let group = ringtail_proto::GroupId(head.group);
    let started = staging.begin(group, head.meta.to_vec()).await;
    let mut incoming: IncomingSnapshot = started.map_err(io_error_status)?;
    let (mut rows, mut hasher) = (0, blake3::Hasher::new());
    let mut last_key = None;
    loop {
        let message = timeout(CHUNK_WAIT_MAX, chunks.try_next()).await;
        let chunk = message
            .map_err(|_| Status::deadline_exceeded("timed out waiting for snapshot rows"))??;
        let part = match chunk.and_then(|chunk| chunk.part) {
            Some(Part::Rows(part)) => pair_rows(part)?,
            Some(Part::Held(hashes)) => {
                let (returned, part) = incoming
                    .load_held_parts(parse_hashes(&hashes)?)
                    .await
                    .map_err(io_error_status)?;
                incoming = returned;
                part.ok_or_else(|| {
                    Status::failed_precondition("the referenced part is not held by this node")
                })?
            }
            Some(Part::End(end)) => {
                if end.rows != rows || end.hash != hasher.finalize().as_bytes()[..] {
                    return Err(Status::data_loss(
                        "the received rows do not match the sender's count or hash",
                    ));
                }
                return incoming.finish().await.map_err(io_error_status);
            }
            Some(Part::Head(_)) => {
                return Err(Status::invalid_argument("the snapshot has a second header"));
            }
            None => return Err(Status::data_loss("the snapshot ended early")),
        };
        check_order(&part, &mut last_key)?;
        hash_rows(&mut hasher, &part);
        rows += part.rows.len() as u64;
        incoming = incoming.put(part).await.map_err(io_error_status)?;
    }
}

fn parse_hashes(bytes: &[u8]) -> Result<Vec<PartHash>, Status> {
    match bytes.as_chunks() {
        (hashes, []) if !hashes.is_empty() => Ok(hashes.to_vec()),
        _ => Err(Status::invalid_argument(
            "a part hash must be 16 bytes long",
        )),
    }
}

/// Pairs keys with values. Fails if their counts differ or the part is too large.
fn pair_rows(part: peer::SnapshotRows) -> Result<SnapshotPart, Status> {
    if part.keys.len() != part.values.len() {
        return Err(Status::invalid_argument(
            "the numbers of keys and values differ",
        ));
    }
    let bytes = part.keys.iter().chain(&part.values).map(Bytes::len);
    if part.keys.len() > 1 && bytes.sum::<usize>() > 2 * SNAPSHOT_PART_BYTES_MAX {
        return Err(Status::invalid_argument("a part is too large"));
    }
    let rows = part.keys.into_iter().zip(part.values).collect();
    Ok(SnapshotPart { rows })
}

/// Fails unless the keys are ascending across all parts.
fn check_order(part: &SnapshotPart, last_key: &mut Option<Bytes>) -> Result<(), Status> {
    for (key, _) in &part.rows {
        if last_key.as_ref().is_some_and(|last| last >= key) {
            return Err(Status::invalid_argument("keys are not in order"));
        }
        *last_key = Some(key.clone());
    }
    Ok(())
}

fn io_error_status(error: io::Error) -> Status {
    match error.kind() {
        io::ErrorKind::ResourceBusy => Status::aborted(error.to_string()),
        io::ErrorKind::StorageFull => Status::resource_exhausted(error.to_string()),
        _ => Status::internal(error.to_string()),
    }
}

//! The sender's side of a snapshot.

use std::collections::HashSet;
use std::time::Duration;

use bytes::Bytes;
use ringtail_proto::GroupId;
use ringtail_proto::wire::peer::{self, raft_client::RaftClient, snapshot_chunk::Part};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::Channel;

use super::prefetch::row_hash;
use super::splitter::PartSplitter;
use super::staged_file::{PartHash, part_bytes, part_hash};
use super::{SnapshotData, SnapshotPart, SnapshotSource};
use crate::convert;
use crate::error::RaftError;
use crate::machine::{Machine, MachineError};
use crate::transport::{from_vote, to_vote};
use crate::types::{Snapshot, SnapshotMeta, Vote};

/// The maximum number of parts that are read ahead of the network.
const PARTS_AHEAD_MAX: usize = 2;

/// The time that the receiver has to list the parts it holds. Resending all of them would take longer.
const HELD_PARTS_WAIT_MAX: Duration = Duration::from_secs(30);

/// The maximum wait for the receiver's prefetch. The receiver stops much earlier if its source is too slow.
const PREFETCH_WAIT_MAX: Duration = Duration::from_secs(3_600);

/// Sends a snapshot of this node's state machine, and returns the receiver's vote once the snapshot is installed.
pub(crate) async fn send_snapshot(
    mut client: RaftClient<Channel>,
    group: GroupId,
    vote: Vote,
    snapshot: Snapshot,
) -> Result<Vote, RaftError> {
    let machine_error = |source| RaftError::Machine { group, source };
    let SnapshotData::Local(machine) = snapshot.snapshot else {
        return Err(machine_error(MachineError::new(
            "a received snapshot cannot be forwarded",
        )));
    };
    // Request the hashes first, so that the rows are current when they are sent.
    let held = held_parts(&mut client, group).await;
    let (meta, source) = open_source(&*machine, snapshot.meta)
        .await
        .map_err(machine_error)?;
    let head = peer::SnapshotHead {
        group: group.0,
        vote: Some(from_vote(&vote)),
        meta: convert::snapshot_meta_bytes(&meta)?,
    };
    let (chunks, outgoing) = mpsc::channel(PARTS_AHEAD_MAX);
    let reader_task = tokio::spawn(stream_rows(head, source, held, chunks));
    let sent = client.install_snapshot(ReceiverStream::new(outgoing)).await;
    // A read error is more informative than the resulting early end of the stream.
    if let Ok(Err(error)) = reader_task.await {
        return Err(machine_error(error));
    }
    let reply = sent.map_err(|status| machine_error(MachineError::new(status)))?;
    to_vote(reply.into_inner().vote)
}

/// Returns the hashes of the parts that the receiver has from an interrupted transfer or a prefetch. Returns an empty
/// set if the request fails, so that all rows are sent.
async fn held_parts(client: &mut RaftClient<Channel>, group: GroupId) -> HashSet<PartHash> {
    let started = Instant::now();
    loop {
        let request = client.held_parts(peer::HeldPartsRequest { group: group.0 });
        let response = timeout(HELD_PARTS_WAIT_MAX, request).await;
        match response.unwrap_or_else(|_| Err(Status::deadline_exceeded("the request timed out"))) {
            Ok(reply) => {
                let reply = reply.into_inner();
                if reply.is_gathering && started.elapsed() < PREFETCH_WAIT_MAX {
                    continue;
                }
                return reply.hashes.as_chunks().0.iter().copied().collect();
            }
            Err(status) => {
                tracing::debug!(%group, %status, "cannot list the receiver's snapshot parts; sending all rows");
                return HashSet::new();
            }
        }
    }
}

/// Opens the current rows and returns them with their metadata. The durable index may have advanced since openraft
/// requested the snapshot.
async fn open_source(
    machine: &dyn Machine,
    requested_meta: SnapshotMeta,
) -> Result<(SnapshotMeta, Box<dyn SnapshotSource>), MachineError> {
    let (durable_index, source) = machine.snapshot().await?;
    let position = durable_index
        .position
        .ok_or_else(|| MachineError::new("the state machine has no durable state yet"))?;
    let membership = match &durable_index.membership {
        Some(bytes) => convert::membership(bytes).map_err(MachineError::new)?,
        None => requested_meta.last_membership,
    };
    let meta = SnapshotMeta {
        last_log_id: Some(convert::position_log_id(position)),
        last_membership: membership,
    };
    Ok((meta, source))
}

/// Streams the snapshot's chunks. Returns early without an error if the receiver closes the stream.
pub(super) async fn stream_rows(
    head: peer::SnapshotHead,
    mut source: Box<dyn SnapshotSource>,
    held: HashSet<PartHash>,
    chunks: mpsc::Sender<peer::SnapshotChunk>,
) -> Result<(), MachineError> {
    let mut outgoing = SnapshotSender {
        chunks,
        held,
        skipped_bytes: 0,
        rows: 0,
        hasher: blake3::Hasher::new(),
    };
    let mut splitter = PartSplitter::default();
    let mut is_open = outgoing.send(Part::Head(head)).await;
    while is_open && let Some(part) = source.next().await? {
        for (key, value) in part.rows {
            for part in splitter.push(key, value) {
                is_open = is_open && outgoing.send_part(part).await?;
            }
        }
        source.record_skipped_bytes(std::mem::take(&mut outgoing.skipped_bytes));
    }
    if let Some(part) = splitter.flush() {
        is_open = is_open && outgoing.send_part(part).await?;
    }
    if is_open {
        outgoing.send_end().await;
    }
    Ok(())
}

/// The concatenated hashes of skipped rows or parts, and their total size.
#[derive(Default)]
struct SkippedRows {
    hashes: Vec<u8>,
    bytes: u64,
}

/// The state of an outgoing snapshot.
struct SnapshotSender {
    chunks: mpsc::Sender<peer::SnapshotChunk>,
    /// The hashes of the parts and rows that the receiver already has.
    held: HashSet<PartHash>,
    /// The bytes skipped since the last report to the source.
    skipped_bytes: u64,
    rows: u64,
    hasher: blake3::Hasher,
}

impl SnapshotSender {
    /// Sends one chunk. Returns false if the receiver has closed the stream.
    async fn send(&self, part: Part) -> bool {
        let chunk = peer::SnapshotChunk { part: Some(part) };
        self.chunks.send(chunk).await.is_ok()
    }

    async fn send_part(&mut self, part: SnapshotPart) -> Result<bool, MachineError> {
        self.rows += part.rows.len() as u64;
        hash_rows(&mut self.hasher, &part);
        let encoded = (!self.held.is_empty())
            .then(|| part_bytes(&part))
            .transpose()
            .map_err(MachineError::new)?;
        if let Some(hash) = encoded
            .as_deref()
            .map(part_hash)
            .filter(|it| self.held.contains(it))
        {
            metrics::counter!("ringtail_replicate_snapshot_parts_held_total").increment(1);
            let skipped = SkippedRows {
                hashes: hash.to_vec(),
                bytes: payload_bytes(&part),
            };
            return Ok(self.send_skipped(skipped).await);
        }
        metrics::counter!("ringtail_replicate_snapshot_parts_sent_total").increment(1);
        if self.held.is_empty() {
            return Ok(self.send_rows(part).await);
        }
        // Alternate between runs of rows that the receiver has and runs that it lacks, preserving key order.
        let (mut skipped, mut missing) = (SkippedRows::default(), SnapshotPart::default());
        for (key, value) in part.rows {
            let hash = row_hash(&key, &value).map_err(MachineError::new)?;
            let held = hash.filter(|hash| self.held.contains(hash));
            let is_open = match held {
                Some(hash) => {
                    skipped.hashes.extend_from_slice(&hash);
                    skipped.bytes += (key.len() + value.len()) as u64;
                    self.send_rows(std::mem::take(&mut missing)).await
                }
                None => {
                    missing.rows.push((key, value));
                    self.send_skipped(std::mem::take(&mut skipped)).await
                }
            };
            if !is_open {
                return Ok(false);
            }
        }
        Ok(self.send_skipped(skipped).await && self.send_rows(missing).await)
    }

    async fn send_skipped(&mut self, skipped: SkippedRows) -> bool {
        if skipped.hashes.is_empty() {
            return true;
        }
        metrics::counter!("ringtail_replicate_snapshot_held_bytes_total").increment(skipped.bytes);
        self.skipped_bytes += skipped.bytes;
        self.send(Part::Held(skipped.hashes.into())).await
    }

    async fn send_rows(&self, part: SnapshotPart) -> bool {
        if part.rows.is_empty() {
            return true;
        }
        metrics::counter!("ringtail_replicate_snapshot_sent_bytes_total")
            .increment(payload_bytes(&part));
        let (keys, values) = part.rows.into_iter().unzip();
        self.send(Part::Rows(peer::SnapshotRows { keys, values }))
            .await
    }

    /// Sends the final chunk. The receiver's response reports whether it arrived.
    async fn send_end(&self) {
        let end = peer::SnapshotEnd {
            rows: self.rows,
            hash: Bytes::copy_from_slice(self.hasher.finalize().as_bytes()),
        };
        self.send(Part::End(end)).await;
    }
}

fn payload_bytes(part: &SnapshotPart) -> u64 {
    let bytes = part.rows.iter().map(|(key, value)| key.len() + value.len());
    bytes.sum::<usize>() as u64
}

/// Hashes the rows, including their lengths, so that moving bytes between rows changes the hash.
pub(super) fn hash_rows(hasher: &mut blake3::Hasher, part: &SnapshotPart) {
    // BLAKE3 is several times faster on one long input than on many short ones.
    let mut bytes = Vec::with_capacity(payload_bytes(part) as usize + 16 * part.rows.len());
    for field in part.rows.iter().flat_map(|(key, value)| [key, value]) {
        bytes.extend_from_slice(&(field.len() as u64).to_le_bytes());
        bytes.extend_from_slice(field);
    }
    hasher.update(&bytes);
}

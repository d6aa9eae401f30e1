//! Tests that an interrupted transfer resumes and sends the rows that changed in the meantime.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::collections::{HashSet, VecDeque};
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt as _, stream, stream::BoxStream};
use ringtail_log::FaultDisk;
use ringtail_proto::GroupId;
use ringtail_proto::wire::peer::{self, snapshot_chunk::Part};
use tokio::sync::mpsc;
use tonic::Status;

use super::send::stream_rows;
use super::staged_file::PartHash;
use super::{
    HeldParts, SnapshotPart, SnapshotPrefetch, SnapshotSource, SnapshotStaging, StagedFile,
    receive_snapshot,
};
use crate::machine::MachineError;
use ringtail_runtime::block_inline_on_this_thread;

const GROUP: GroupId = GroupId(3);

struct TestSource(VecDeque<(Bytes, Bytes)>);

#[async_trait]
impl SnapshotSource for TestSource {
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError> {
        let rows: Vec<_> = (0..100).map_while(|_| self.0.pop_front()).collect();
        Ok((!rows.is_empty()).then_some(SnapshotPart { rows }))
    }
}

/// Returns rows of 20 bytes. Rows with a key of at least `changed_from` have a changed value.
fn rows(changed_from: u32) -> VecDeque<(Bytes, Bytes)> {
    let row = |key: u32| {
        let value = format!("value {key:8} {}", u8::from(key >= changed_from));
        (
            Bytes::copy_from_slice(&key.to_be_bytes()),
            Bytes::from(value),
        )
    };
    (0..20_000).map(row).collect()
}

fn head() -> peer::SnapshotHead {
    peer::SnapshotHead {
        group: GROUP.0,
        vote: None,
        meta: Bytes::from_static(b"meta"),
    }
}

/// Returns the hashes that a receiver holds once its prefetch has finished.
async fn held_parts(staging: &SnapshotStaging) -> HashSet<PartHash> {
    loop {
        if let HeldParts::Hashes(parts) = staging.held_parts(GROUP).await.unwrap() {
            return parts.into_iter().collect();
        }
    }
}

/// Returns the chunks that a sender would send to this receiver, without the header, which the service reads.
async fn chunks_to_send(
    staging: &SnapshotStaging,
    rows: VecDeque<(Bytes, Bytes)>,
) -> Vec<peer::SnapshotChunk> {
    let held = held_parts(staging).await;
    let (chunks, mut outgoing) = mpsc::channel(100_000);
    stream_rows(head(), Box::new(TestSource(rows)), held, chunks)
        .await
        .unwrap();
    let mut sent = Vec::new();
    while let Some(chunk) = outgoing.recv().await {
        sent.push(chunk);
    }
    sent.remove(0);
    sent
}

async fn receive(
    staging: &SnapshotStaging,
    chunks: &[peer::SnapshotChunk],
) -> Result<Arc<StagedFile>, Status> {
    let chunks = stream::iter(chunks.iter().cloned().map(Ok));
    receive_snapshot(staging, &head(), chunks).await
}

fn count_sent_and_held(chunks: &[peer::SnapshotChunk]) -> (usize, usize) {
    let count = |predicate: fn(&Part) -> bool| {
        let parts = chunks.iter().filter_map(|chunk| chunk.part.as_ref());
        parts.filter(|part| predicate(part)).count()
    };
    (
        count(|part| matches!(part, Part::Rows(_))),
        count(|part| matches!(part, Part::Held(_))),
    )
}

fn read(file: &StagedFile) -> VecDeque<(Bytes, Bytes)> {
    let mut rows = VecDeque::new();
    let mut offset = file.parts_offset();
    while let Some((part, next)) = file.part_at(offset).unwrap() {
        rows.extend(part.rows);
        offset = next;
    }
    rows
}

fn staging(disk: &FaultDisk) -> SnapshotStaging {
    SnapshotStaging::open(Arc::new(disk.clone()), Path::new("/snapshots")).unwrap()
}

#[tokio::test]
async fn parts_received_before_an_interruption_are_not_resent() {
    let disk = FaultDisk::new();
    let receiver = staging(&disk);
    let full = chunks_to_send(&receiver, rows(u32::MAX)).await;
    let (parts, none) = count_sent_and_held(&full);
    assert!(parts > 20 && none == 0);
    let interrupted = receive(&receiver, &full[..parts / 2]).await;
    assert!(interrupted.is_err());
    // The node restarts and resumes the transfer, which is interrupted again at an earlier point.
    let receiver = staging(&disk);
    let again = chunks_to_send(&receiver, rows(u32::MAX)).await;
    assert_eq!(count_sent_and_held(&again), (parts - parts / 2, parts / 2));
    assert!(receive(&receiver, &again[..3]).await.is_err());
    let last = chunks_to_send(&receiver, rows(u32::MAX)).await;
    assert_eq!(count_sent_and_held(&last), (parts - parts / 2, parts / 2));
    let file = receive(&receiver, &last).await.unwrap();
    assert_eq!(read(&file), rows(u32::MAX));
    drop(file);
    assert!(held_parts(&receiver).await.is_empty());
}

#[tokio::test]
async fn rows_that_changed_meanwhile_are_sent() {
    let receiver = staging(&FaultDisk::new());
    let full = chunks_to_send(&receiver, rows(u32::MAX)).await;
    assert!(receive(&receiver, &full[..full.len() - 1]).await.is_err());
    let again = chunks_to_send(&receiver, rows(10_000)).await;
    let (new, held) = count_sent_and_held(&again);
    assert!(new > 10 && held > 10, "{new} new, {held} held");
    let file = receive(&receiver, &again).await.unwrap();
    assert_eq!(read(&file), rows(10_000));
}

#[tokio::test]
async fn unknown_and_malformed_part_hashes_are_rejected() {
    let receiver = staging(&FaultDisk::new());
    for (hash, expect) in [(vec![7; 16], "not held"), (vec![7; 15], "16 bytes")] {
        let part = Part::Held(hash.into());
        let forged = [peer::SnapshotChunk { part: Some(part) }];
        let error = receive(&receiver, &forged).await.err().unwrap();
        assert!(error.message().contains(expect), "{error}");
    }
}

#[tokio::test]
async fn only_one_snapshot_per_group_is_received_at_a_time() {
    let receiver = staging(&FaultDisk::new());
    let full = chunks_to_send(&receiver, rows(u32::MAX)).await;
    let (sender, chunks) = mpsc::channel(1_000);
    sender.send(Ok(full[0].clone())).await.unwrap();
    let first = tokio::spawn({
        let receiver = receiver.clone();
        let chunks = tokio_stream::wrappers::ReceiverStream::new(chunks);
        async move { receive_snapshot(&receiver, &head(), chunks).await }
    });
    // Wait until the first transfer has started and consumed the chunk.
    while sender.capacity() < sender.max_capacity() {
        tokio::task::yield_now().await;
    }
    let second = receive(&receiver, &full).await.err().unwrap();
    assert_eq!(second.code(), tonic::Code::Aborted, "{second}");
    drop(sender);
    assert!(first.await.unwrap().is_err());
    // A transfer is also rejected while a received snapshot is being installed.
    let arrived = receive(&receiver, &full).await.unwrap();
    let third = receive(&receiver, &full).await.err().unwrap();
    assert_eq!(third.code(), tonic::Code::Aborted, "{third}");
    drop(arrived);
    assert!(receive(&receiver, &full).await.is_ok());
}

/// A prefetch source that yields fixed batches. If `is_stalled` is set, the stream hangs after the last batch.
struct TestPrefetch {
    batches: Vec<Vec<(Bytes, Bytes)>>,
    is_stalled: bool,
}

impl SnapshotPrefetch for TestPrefetch {
    fn may_contain(&self, group: GroupId) -> bool {
        group == GROUP
    }

    fn rows(&self, _: GroupId) -> BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>> {
        let batches = stream::iter(self.batches.clone()).map(Ok);
        if self.is_stalled {
            batches.chain(stream::pending()).boxed()
        } else {
            batches.boxed()
        }
    }
}

/// Returns rows of 1,000 bytes, except for every seventh row, which has 20.
fn large_rows(changed_from: u32) -> VecDeque<(Bytes, Bytes)> {
    let row = |(key, value): (Bytes, Bytes)| {
        let is_small = key.last().is_some_and(|byte| byte % 7 == 0);
        let repeated = if is_small { 1 } else { 60 };
        (key, Bytes::from(value.repeat(repeated)))
    };
    rows(changed_from)
        .into_iter()
        .take(3_000)
        .map(row)
        .collect()
}

fn bytes_sent(chunks: &[peer::SnapshotChunk]) -> usize {
    let values = chunks.iter().filter_map(|chunk| match &chunk.part {
        Some(Part::Rows(rows)) => Some(rows.values.iter().map(Bytes::len).sum::<usize>()),
        _ => None,
    });
    values.sum()
}

#[tokio::test]
async fn prefetched_rows_are_not_sent_and_wrong_rows_are_harmless() {
    let receiver = staging(&FaultDisk::new());
    let full: usize = large_rows(2_700).iter().map(|(_, value)| value.len()).sum();
    let unrelated = rows(5)
        .into_iter()
        .map(|(key, _)| (key, Bytes::from(vec![7; 300])));
    // The source has the rows in reverse order and from before the last tenth changed, plus rows that are not in the
    // group.
    let old: Vec<_> = large_rows(u32::MAX).into_iter().rev().collect();
    let mut batches: Vec<Vec<_>> = old.chunks(100).map(<[_]>::to_vec).collect();
    batches.push(unrelated.collect());
    let is_stalled = false;
    receiver.set_prefetch_source(Arc::new(TestPrefetch {
        batches,
        is_stalled,
    }));
    let chunks = chunks_to_send(&receiver, large_rows(2_700)).await;
    let sent_bytes = bytes_sent(&chunks);
    assert!(
        sent_bytes * 8 < full,
        "{sent_bytes} of {full} bytes were sent"
    );
    // The prefetched rows are still used after an interruption.
    assert!(
        receive(&receiver, &chunks[..chunks.len() / 2])
            .await
            .is_err()
    );
    let chunks = chunks_to_send(&receiver, large_rows(2_700)).await;
    assert!(bytes_sent(&chunks) <= sent_bytes);
    let file = receive(&receiver, &chunks).await.unwrap();
    assert_eq!(read(&file), large_rows(2_700));
}

#[tokio::test(start_paused = true)]
async fn stalled_prefetch_source_delays_only_the_first_transfer_briefly() {
    // Otherwise the paused clock does not advance while another thread is working.
    block_inline_on_this_thread();
    let receiver = staging(&FaultDisk::new());
    let batches = vec![large_rows(u32::MAX).into_iter().take(100).collect()];
    let is_stalled = true;
    receiver.set_prefetch_source(Arc::new(TestPrefetch {
        batches,
        is_stalled,
    }));
    let begin = tokio::time::Instant::now();
    let chunks = chunks_to_send(&receiver, large_rows(u32::MAX)).await;
    let waited = begin.elapsed().as_secs();
    assert!((3..5).contains(&waited), "{waited} s");
    // The rows prefetched before the stall are used.
    assert!(count_sent_and_held(&chunks).1 > 0);
    receive(&receiver, &chunks).await.unwrap();
    let begin = tokio::time::Instant::now();
    let chunks = chunks_to_send(&receiver, large_rows(u32::MAX)).await;
    assert_eq!(
        (begin.elapsed().as_secs(), count_sent_and_held(&chunks).1),
        (0, 0)
    );
}

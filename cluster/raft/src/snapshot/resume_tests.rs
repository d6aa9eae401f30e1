//! A transfer that breaks goes on where it was, and what changed meanwhile is sent.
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
    Held, RowsElsewhere, SnapshotPart, SnapshotSource, StagedFile, Staging, receive_snapshot,
};
use crate::machine::MachineError;
use ringtail_runtime::block_inline_on_this_thread;

const GROUP: GroupId = GroupId(3);

struct Rows(VecDeque<(Bytes, Bytes)>);

#[async_trait]
impl SnapshotSource for Rows {
    async fn next(&mut self) -> Result<Option<SnapshotPart>, MachineError> {
        let rows: Vec<_> = (0..100).map_while(|_| self.0.pop_front()).collect();
        Ok((!rows.is_empty()).then_some(SnapshotPart { rows }))
    }
}

/// Rows of 20 bytes; the value of every one from a key on says whether it changed.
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

/// What a receiver holds, once it has read what it can.
async fn held_parts(staging: &Staging) -> HashSet<PartHash> {
    loop {
        if let Held::Parts(parts) = staging.held_parts(GROUP).await.unwrap() {
            return parts.into_iter().collect();
        }
    }
}

/// What a sender sends to a receiver that holds what this one holds; without the head, which the service reads.
async fn sent(staging: &Staging, rows: VecDeque<(Bytes, Bytes)>) -> Vec<peer::SnapshotChunk> {
    let held = held_parts(staging).await;
    let (chunks, mut outgoing) = mpsc::channel(100_000);
    stream_rows(head(), Box::new(Rows(rows)), held, chunks)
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
    staging: &Staging,
    chunks: &[peer::SnapshotChunk],
) -> Result<Arc<StagedFile>, Status> {
    let chunks = stream::iter(chunks.iter().cloned().map(Ok));
    receive_snapshot(staging, &head(), chunks).await
}

fn kinds(chunks: &[peer::SnapshotChunk]) -> (usize, usize) {
    let count = |is_it: fn(&Part) -> bool| {
        let parts = chunks.iter().filter_map(|chunk| chunk.part.as_ref());
        parts.filter(|part| is_it(part)).count()
    };
    (
        count(|part| matches!(part, Part::Rows(_))),
        count(|part| matches!(part, Part::Held(_))),
    )
}

fn read(file: &StagedFile) -> VecDeque<(Bytes, Bytes)> {
    let mut rows = VecDeque::new();
    let mut offset = file.parts_at();
    while let Some((part, next)) = file.part_at(offset).unwrap() {
        rows.extend(part.rows);
        offset = next;
    }
    rows
}

fn staging(disk: &FaultDisk) -> Staging {
    Staging::open(Arc::new(disk.clone()), Path::new("/snapshots")).unwrap()
}

#[tokio::test]
async fn what_arrived_before_a_break_is_not_sent_again() {
    let disk = FaultDisk::new();
    let receiver = staging(&disk);
    let whole = sent(&receiver, rows(u32::MAX)).await;
    let (parts, none) = kinds(&whole);
    assert!(parts > 20 && none == 0);
    let broke = receive(&receiver, &whole[..parts / 2]).await;
    assert!(broke.is_err());
    // Another process of the same node goes on with it, and it breaks again, earlier.
    let receiver = staging(&disk);
    let again = sent(&receiver, rows(u32::MAX)).await;
    assert_eq!(kinds(&again), (parts - parts / 2, parts / 2));
    assert!(receive(&receiver, &again[..3]).await.is_err());
    let last = sent(&receiver, rows(u32::MAX)).await;
    assert_eq!(kinds(&last), (parts - parts / 2, parts / 2));
    let file = receive(&receiver, &last).await.unwrap();
    assert_eq!(read(&file), rows(u32::MAX));
    drop(file);
    assert!(held_parts(&receiver).await.is_empty());
}

#[tokio::test]
async fn rows_that_changed_meanwhile_are_sent() {
    let receiver = staging(&FaultDisk::new());
    let whole = sent(&receiver, rows(u32::MAX)).await;
    assert!(receive(&receiver, &whole[..whole.len() - 1]).await.is_err());
    let again = sent(&receiver, rows(10_000)).await;
    let (new, held) = kinds(&again);
    assert!(new > 10 && held > 10, "{new} new, {held} held");
    let file = receive(&receiver, &again).await.unwrap();
    assert_eq!(read(&file), rows(10_000));
}

#[tokio::test]
async fn parts_that_are_not_held_and_forged_ones_are_refused() {
    let receiver = staging(&FaultDisk::new());
    for (hash, expect) in [(vec![7; 16], "not held"), (vec![7; 15], "16 bytes")] {
        let part = Part::Held(hash.into());
        let forged = [peer::SnapshotChunk { part: Some(part) }];
        let refused = receive(&receiver, &forged).await.err().unwrap();
        assert!(refused.message().contains(expect), "{refused}");
    }
}

#[tokio::test]
async fn one_snapshot_of_a_group_arrives_at_a_time() {
    let receiver = staging(&FaultDisk::new());
    let whole = sent(&receiver, rows(u32::MAX)).await;
    let (sender, chunks) = mpsc::channel(1_000);
    sender.send(Ok(whole[0].clone())).await.unwrap();
    let first = tokio::spawn({
        let receiver = receiver.clone();
        let chunks = tokio_stream::wrappers::ReceiverStream::new(chunks);
        async move { receive_snapshot(&receiver, &head(), chunks).await }
    });
    // Taken by the first one, so that it has begun.
    while sender.capacity() < sender.max_capacity() {
        tokio::task::yield_now().await;
    }
    let second = receive(&receiver, &whole).await.err().unwrap();
    assert_eq!(second.code(), tonic::Code::Aborted, "{second}");
    drop(sender);
    assert!(first.await.unwrap().is_err());
    // Nor while one that has arrived is being taken over.
    let arrived = receive(&receiver, &whole).await.unwrap();
    let third = receive(&receiver, &whole).await.err().unwrap();
    assert_eq!(third.code(), tonic::Code::Aborted, "{third}");
    drop(arrived);
    assert!(receive(&receiver, &whole).await.is_ok());
}

/// What is given elsewhere, piece by piece; after the last one nothing comes, not even the end, if it is to be silent.
struct Elsewhere {
    pieces: Vec<Vec<(Bytes, Bytes)>>,
    is_silent: bool,
}

impl RowsElsewhere for Elsewhere {
    fn knows(&self, group: GroupId) -> bool {
        group == GROUP
    }

    fn rows(&self, _: GroupId) -> BoxStream<'static, Result<Vec<(Bytes, Bytes)>, MachineError>> {
        let pieces = stream::iter(self.pieces.clone()).map(Ok);
        match self.is_silent {
            true => pieces.chain(stream::pending()).boxed(),
            false => pieces.boxed(),
        }
    }
}

/// Rows of 1,000 bytes; every seventh has only 20.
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
async fn rows_that_are_read_elsewhere_are_not_sent_and_wrong_ones_do_no_harm() {
    let receiver = staging(&FaultDisk::new());
    let whole: usize = large_rows(2_700).iter().map(|(_, value)| value.len()).sum();
    let foreign = rows(5)
        .into_iter()
        .map(|(key, _)| (key, Bytes::from(vec![7; 300])));
    // From the last to the first, as they were before the last tenth changed, and others that are no rows of the group.
    let old: Vec<_> = large_rows(u32::MAX).into_iter().rev().collect();
    let mut pieces: Vec<Vec<_>> = old.chunks(100).map(<[_]>::to_vec).collect();
    pieces.push(foreign.collect());
    let is_silent = false;
    receiver.set_elsewhere(Arc::new(Elsewhere { pieces, is_silent }));
    let chunks = sent(&receiver, large_rows(2_700)).await;
    let sent_bytes = bytes_sent(&chunks);
    assert!(
        sent_bytes * 8 < whole,
        "{sent_bytes} of {whole} bytes were sent"
    );
    // It breaks, and what was read elsewhere still counts.
    assert!(
        receive(&receiver, &chunks[..chunks.len() / 2])
            .await
            .is_err()
    );
    let chunks = sent(&receiver, large_rows(2_700)).await;
    assert!(bytes_sent(&chunks) <= sent_bytes);
    let file = receive(&receiver, &chunks).await.unwrap();
    assert_eq!(read(&file), large_rows(2_700));
}

#[tokio::test(start_paused = true)]
async fn who_falls_silent_elsewhere_is_waited_for_once_and_shortly() {
    // Else the clock stands still while another thread works.
    block_inline_on_this_thread();
    let receiver = staging(&FaultDisk::new());
    let pieces = vec![large_rows(u32::MAX).into_iter().take(100).collect()];
    let is_silent = true;
    receiver.set_elsewhere(Arc::new(Elsewhere { pieces, is_silent }));
    let begin = tokio::time::Instant::now();
    let chunks = sent(&receiver, large_rows(u32::MAX)).await;
    let waited = begin.elapsed().as_secs();
    assert!((3..5).contains(&waited), "{waited} s");
    // What came before counts.
    assert!(kinds(&chunks).1 > 0);
    receive(&receiver, &chunks).await.unwrap();
    let begin = tokio::time::Instant::now();
    let chunks = sent(&receiver, large_rows(u32::MAX)).await;
    assert_eq!((begin.elapsed().as_secs(), kinds(&chunks).1), (0, 0));
}

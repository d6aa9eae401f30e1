//! Tests of apply batch sizes and of snapshot recovery at startup.
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::path::Path;

use async_trait::async_trait;
use bytes::Bytes;
use openraft::{Entry, EntryPayload};
use ringtail_log::{FaultDisk, LogOptions, SegmentLog};
use ringtail_proto::{ErrorKind, GroupId, LogIndex};

use super::*;
use crate::machine::{DurableIndex, LogPosition, MachineError};
use crate::snapshot::{SnapshotPart, SnapshotSink, SnapshotSource};
use crate::types::{Command, LeaderId};

const GROUP: GroupId = GroupId(1);

/// A state machine whose fields are the batch sizes it saw, the durable index set by a snapshot, and the number of
/// snapshots left to reject.
#[derive(Default)]
struct RecordingMachine(Mutex<Vec<usize>>, Arc<Mutex<DurableIndex>>, Mutex<usize>);

#[async_trait]
impl Machine for RecordingMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(self.1.lock().clone())
    }

    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        self.0.lock().push(entries.len());
        Ok(vec![Bytes::new(); entries.len()])
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        Err(MachineError::new("the test machine has no durable state"))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        let mut rejections = self.2.lock();
        if *rejections > 0 {
            *rejections -= 1;
            return Err(MachineError::with_kind(
                ErrorKind::StorageFull,
                "no free space",
            ));
        }
        Ok(Box::new(DurableIndexSink(self.1.clone())))
    }
}

/// A sink that uses the key of the last row as the durable index.
struct DurableIndexSink(Arc<Mutex<DurableIndex>>);

#[async_trait]
impl SnapshotSink for DurableIndexSink {
    async fn put(&mut self, part: SnapshotPart) -> Result<(), MachineError> {
        let (key, _) = part.rows.last().unwrap();
        self.0.lock().position = Some(position(u64::from(key[0])));
        Ok(())
    }

    async fn finish(self: Box<Self>) -> Result<DurableIndex, MachineError> {
        Ok(self.0.lock().clone())
    }
}

fn position(index: u64) -> LogPosition {
    convert::position(&log_id(index))
}

fn log_id(index: u64) -> LogId {
    let leader = LeaderId {
        term: 1,
        node_id: 1,
    };
    LogId::new(leader, index)
}

fn log_on(disk: &FaultDisk) -> Arc<SegmentLog> {
    let disk = Arc::new(disk.clone());
    SegmentLog::open(disk, Path::new("/log"), LogOptions::default())
        .unwrap()
        .0
}

fn staging_on(disk: &FaultDisk) -> SnapshotStaging {
    SnapshotStaging::open(Arc::new(disk.clone()), Path::new("/snapshots")).unwrap()
}

async fn batch_sizes(sizes: Vec<usize>) -> Vec<usize> {
    let machine = Arc::new(RecordingMachine::default());
    let log = log_on(&FaultDisk::new());
    let mut adapter = MachineAdapter::open(log.group(GROUP), machine.clone(), None)
        .await
        .expect("the machine has no durable state to recover");
    let entries = (1..).zip(sizes).map(|(index, size)| {
        let entry = Entry {
            log_id: log_id(index),
            payload: EntryPayload::Normal(Command::from(Bytes::from(vec![0; size]))),
        };
        Ok((entry, None))
    });
    let applied = adapter.apply(futures::stream::iter(entries)).await;
    applied.expect("the machine accepts all entries");
    let batches = machine.0.lock();
    batches.clone()
}

#[tokio::test]
async fn batches_are_limited_by_entry_count_and_bytes() {
    assert_eq!(batch_sizes(vec![1; 600]).await, [256, 256, 88]);
    let large = APPLY_BYTES_MAX / 4;
    assert_eq!(batch_sizes(vec![large; 10]).await, [4, 4, 2]);
    assert_eq!(batch_sizes(vec![1, APPLY_BYTES_MAX, 1]).await, [2, 1]);
}

/// Returns a disk that had fully received a snapshot at index 7 before a power loss.
async fn disk_with_snapshot() -> FaultDisk {
    let disk = FaultDisk::new();
    let meta = SnapshotMeta {
        last_log_id: Some(log_id(7)),
        last_membership: StoredMembership::default(),
    };
    let meta = convert::snapshot_meta_bytes(&meta).unwrap().to_vec();
    let rows = vec![(Bytes::from_static(&[7]), Bytes::new())];
    let arriving = staging_on(&disk).begin(GROUP, meta).await.unwrap();
    let arriving = arriving.put(SnapshotPart { rows }).await.unwrap();
    drop(arriving.finish().await.unwrap());
    disk.lose_power_and_everything_unsynced()
}

#[tokio::test]
async fn snapshot_missing_from_the_log_is_recorded_at_startup() {
    // In one case the rows were replaced before the crash; in the other they were not.
    for durable_index in [None, Some(position(7))] {
        let disk = disk_with_snapshot().await;
        let machine = Arc::new(RecordingMachine::default());
        machine.1.lock().position = durable_index;
        let log = log_on(&disk);
        let adapter =
            MachineAdapter::open(log.group(GROUP), machine.clone(), Some(staging_on(&disk)));
        adapter.await.unwrap();
        assert_eq!(machine.1.lock().position, Some(position(7)));
        // The purge must be durable by now, because the file is gone.
        let disk = disk.lose_power_and_everything_unsynced();
        assert!(staging_on(&disk).leftover(GROUP).await.unwrap().is_none());
        let purged = log_on(&disk).group(GROUP).purged().unwrap();
        assert_eq!(purged.index, LogIndex(7));
    }
}

#[tokio::test]
async fn snapshot_installation_waits_for_free_space() {
    let disk = disk_with_snapshot().await;
    let machine = Arc::new(RecordingMachine::default());
    *machine.2.lock() = 2;
    let log = log_on(&disk);
    let opened = MachineAdapter::open(log.group(GROUP), machine.clone(), Some(staging_on(&disk)));
    opened.await.unwrap();
    assert_eq!(*machine.2.lock(), 0);
    assert_eq!(machine.1.lock().position, Some(position(7)));
}

#[tokio::test]
async fn snapshot_file_is_kept_until_the_log_records_it() {
    let disk = disk_with_snapshot().await;
    let log = log_on(&disk);
    disk.fail_syncs();
    let machine = Arc::new(RecordingMachine::default());
    let failed = MachineAdapter::open(log.group(GROUP), machine, Some(staging_on(&disk))).await;
    assert!(failed.is_err());
    let disk = disk.lose_power_and_everything_unsynced();
    assert!(staging_on(&disk).leftover(GROUP).await.unwrap().is_some());
}

#[tokio::test]
async fn an_older_snapshot_changes_nothing() {
    let disk = disk_with_snapshot().await;
    let machine = Arc::new(RecordingMachine::default());
    machine.1.lock().position = Some(position(9));
    let log = log_on(&disk);
    let opened = MachineAdapter::open(log.group(GROUP), machine.clone(), Some(staging_on(&disk)));
    opened.await.unwrap();
    assert_eq!(machine.1.lock().position, Some(position(9)));
    assert_eq!(log.group(GROUP).purged(), None);
    assert!(staging_on(&disk).leftover(GROUP).await.unwrap().is_none());
}

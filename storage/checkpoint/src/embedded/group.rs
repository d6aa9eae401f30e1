//! One group's keyspace.

use std::{
    io,
    ops::{Bound, ControlFlow},
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;
use fjall::Readable;
use ringtail_proto::GroupId;
use rustix::io::Errno;

use super::{
    SharedStoreState,
    engine::{Changes, KeyspaceView},
    read_error,
};
use crate::{GroupBatch, GroupKey, GroupSnapshot, GroupStore, RawRow, StoreError};

/// Batches up to this size are accepted while the disk is nearly full, because durable indexes let the log be purged,
/// which frees space.
const SMALL_BATCH_BYTES_MAX: u64 = 4 << 10;

/// The metadata may use the reserve.
pub(super) const METADATA: GroupId = GroupId(0);

pub(super) struct EmbeddedGroup {
    shared: Arc<SharedStoreState>,
    group: GroupId,
    generation: u64,
}

impl EmbeddedGroup {
    pub(super) const fn new(
        shared: Arc<SharedStoreState>,
        group: GroupId,
        generation: u64,
    ) -> Self {
        Self {
            shared,
            group,
            generation,
        }
    }
}

impl GroupStore for EmbeddedGroup {
    fn group(&self) -> GroupId {
        self.group
    }

    fn snapshot(&self) -> Arc<dyn GroupSnapshot> {
        let engine = self.shared.engine();
        let view = engine.and_then(|engine| {
            self.shared
                .generations
                .resolve(self.group, self.generation, |it| {
                    engine.view(self.group, it)
                })
        });
        Arc::new(EmbeddedSnapshot {
            view,
            shared: self.shared.clone(),
            group: self.group,
            generation: self.generation,
        })
    }

    fn commit(&self, batch: GroupBatch) -> Result<(), StoreError> {
        batch.check_sizes()?;
        let shared = &self.shared;
        shared.check_poison()?;
        let engine = shared.engine()?;
        let _current = shared
            .generations
            .lock_current(self.group, self.generation)?;
        let value_bytes = batch.value_bytes();
        let is_small = value_bytes <= SMALL_BATCH_BYTES_MAX && !shared.is_waiting();
        if !is_small && self.group != METADATA {
            shared.check_free_space(&engine)?;
        }
        let keyspace = shared.find(&engine, self.group, self.generation)?;
        let changes: Changes = batch.into_changes().collect();
        let named = changes
            .iter()
            .take_while(|(key, _)| GroupKey::is_named(key));
        let named: Changes = named.cloned().collect();
        let keys = Vec::from_iter(changes.iter().map(|(key, _)| key.clone()));
        shared.write(&engine, &keyspace, changes)?;
        // This follows the write, so that a purge either sees the new values or gets their keys later.
        shared.changed_keys.record(self.group, keys);
        if let Some(copy) = shared.copy.get() {
            copy.record(self.group, &named);
        }
        shared
            .written_bytes
            .fetch_add(value_bytes, Ordering::Relaxed);
        metrics::counter!("ringtail_checkpoint_commits_total").increment(1);
        metrics::counter!("ringtail_checkpoint_value_bytes_total").increment(value_bytes);
        Ok(())
    }

    fn disk_bytes(&self) -> u64 {
        let engine = self.shared.engine.try_read();
        let keyspace = engine.as_ref().and_then(|it| {
            self.shared
                .find(it.as_ref()?, self.group, self.generation)
                .ok()
        });
        keyspace.map_or(0, |it| it.disk_space())
    }

    fn check_free_space(&self) -> Result<(), StoreError> {
        if self.group == METADATA {
            return self.shared.check_poison();
        }
        let engine = self.shared.engine()?;
        self.shared.check_free_space(&engine)
    }
}

struct EmbeddedSnapshot {
    /// An error if the keyspace was deleted.
    view: Result<KeyspaceView, StoreError>,
    /// A reader keeps the store open.
    shared: Arc<SharedStoreState>,
    group: GroupId,
    generation: u64,
}

impl EmbeddedSnapshot {
    fn view(&self) -> Result<&KeyspaceView, StoreError> {
        self.view.as_ref().map_err(StoreError::clone)
    }

    /// Converts the error of a read, and records it if it reveals damage.
    fn failed(&self, error: fjall::Error) -> StoreError {
        self.shared
            .record_damage(self.group, self.generation, &error);
        read_error(error)
    }
}

/// Returns false for an error that may pass, such as too many open files.
pub(super) fn is_damage(error: &fjall::Error) -> bool {
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(fjall::LsmError::Io(error)) => {
            use io::ErrorKind::{InvalidData, NotFound, UnexpectedEof};
            matches!(error.kind(), InvalidData | NotFound | UnexpectedEof)
                || Errno::from_io_error(error) == Some(Errno::IO)
        }
        fjall::Error::Storage(_) => true,
        _ => false,
    }
}

impl GroupSnapshot for EmbeddedSnapshot {
    fn get(&self, key: &GroupKey) -> Result<Option<Bytes>, StoreError> {
        let view = self.view()?;
        let value = view.snapshot.get(&view.keyspace, key.encode());
        Ok(value.map_err(|error| self.failed(error))?.map(Bytes::from))
    }

    fn range(
        &self,
        from: &GroupKey,
        to: &GroupKey,
        visit: &mut dyn FnMut(GroupKey, Bytes) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        // An inverted range is empty here; the engine would panic.
        if from > to {
            return Ok(());
        }
        let view = self.view()?;
        let range = from.encode()..=to.encode();
        for row in view.snapshot.range(&view.keyspace, range) {
            let (key, value) = row.into_inner().map_err(|error| self.failed(error))?;
            if visit(GroupKey::decode(&key)?, Bytes::from(value)).is_break() {
                break;
            }
        }
        Ok(())
    }

    fn fingerprint(&self, after: &[u8], through: &[u8]) -> Result<Option<u128>, StoreError> {
        let fingerprint = self
            .view()?
            .sources
            .as_ref()
            .map(|it| it.fingerprint(after, through));
        fingerprint
            .transpose()
            .map_err(|error| self.failed(error.into()))
    }

    fn rows_after(&self, after: Option<&[u8]>, bytes_max: u64) -> Result<Vec<RawRow>, StoreError> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let range: (Bound<&[u8]>, Bound<&[u8]>) = (from, Bound::Unbounded);
        let mut rows = Vec::new();
        let mut bytes = 0;
        let view = self.view()?;
        for row in view.snapshot.range::<&[u8], _>(&view.keyspace, range) {
            let (key, value) = row.into_inner().map_err(|error| self.failed(error))?;
            bytes += (key.len() + value.len()) as u64;
            if bytes > bytes_max && !rows.is_empty() {
                break;
            }
            rows.push((Bytes::from(key), Bytes::from(value)));
        }
        Ok(rows)
    }
}

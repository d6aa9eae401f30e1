//! The rows of one group, and the bookkeeping of each write to them.

mod adoption;
mod release;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::AtomicU64},
};

use parking_lot::{Mutex, RwLock};
use ringtail_archive::{BuiltObject, SealedReader};
use ringtail_checkpoint::{
    CheckpointStore, GroupBatch, GroupKey, GroupSnapshot, GroupStore, StoreError,
};
use ringtail_proto::{GroupId, SiteGeneration, UnixMillis};

use crate::{
    FileOrigin, FileRecord, FileState, RowSet,
    file::FileWriter,
    file_record::{HAS_FILES, current_mark},
    months::site_and_time,
    pointer::Pointer,
    snapshot::SealedSnapshot,
};

/// The size of the values that are exchanged in one step, during which checkpoints wait.
const STEP_BYTES: u32 = 256 << 10;

/// The rows of one group. The handle rejects writes once the rows were replaced.
#[derive(Clone)]
pub struct SealedGroup {
    /// The rows as they are stored, with their pointers.
    pub(crate) rows: Arc<dyn GroupStore>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) reader: Arc<SealedReader>,
    pub(crate) shared: Arc<SharedGroupState>,
}

/// The state that all handles of a group share.
#[derive(Default)]
pub(crate) struct SharedGroupState {
    /// Held during an adoption or a release.
    changing_files: Mutex<()>,
    /// Held exclusively while values and pointers are exchanged, so that this cannot undo another write.
    writing: RwLock<()>,
    old_writes: Mutex<OldWrites>,
    pub(crate) replaced_bytes: AtomicU64,
}

/// The sites that have changed rows from before a time.
#[derive(Default)]
struct OldWrites {
    before: Option<UnixMillis>,
    sites: BTreeSet<SiteGeneration>,
}

impl SealedGroup {
    /// Returns the records of the files, by number.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn files(&self) -> Result<BTreeMap<u64, FileRecord>, StoreError> {
        FileRecord::load_all(&*self.rows.snapshot())
    }

    /// Returns true if a row points to each value of a file.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn is_current(&self, file: u64) -> Result<bool, StoreError> {
        let stored = self.rows.snapshot();
        let is_adopted =
            FileRecord::load(&*stored, file)?.is_some_and(|it| it.state == FileState::Adopted);
        Ok(is_adopted && stored.get(&current_mark(file))?.is_some())
    }

    /// Returns the sites that have changed old rows since the last call. From now on, rows are old if they precede `before`.
    #[must_use]
    pub fn take_changed_sites(&self, before: Option<UnixMillis>) -> BTreeSet<SiteGeneration> {
        let mut old_writes = self.shared.old_writes.lock();
        old_writes.before = before;
        std::mem::take(&mut old_writes.sites)
    }

    /// Builds a file from the present values of some rows. Returns `None` if none of them exists any more.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn build(
        &self,
        rows: RowSet,
        origin: FileOrigin,
    ) -> Result<Option<BuiltObject>, StoreError> {
        let (snapshot, mut writer) = (self.snapshot(), FileWriter::default());
        for key in rows.into_keys_by_site() {
            if let Some(value) = snapshot.get(&key)? {
                writer.push(&key, &value);
            }
        }
        Ok(writer.finish(self.group(), origin))
    }
}

/// Splits the entries of a file into steps.
fn steps(entries: &[(GroupKey, Pointer)]) -> impl Iterator<Item = &[(GroupKey, Pointer)]> {
    entries.chunk_by(|(_, one), (_, other)| one.offset / STEP_BYTES == other.offset / STEP_BYTES)
}

fn stored_pointer(
    stored: &dyn GroupSnapshot,
    key: &GroupKey,
) -> Result<Option<Pointer>, StoreError> {
    Ok(stored.get(key)?.and_then(|value| Pointer::decode(&value)))
}

impl GroupStore for SealedGroup {
    fn group(&self) -> GroupId {
        self.rows.group()
    }

    fn snapshot(&self) -> Arc<dyn GroupSnapshot> {
        Arc::new(SealedSnapshot {
            stored: self.rows.snapshot(),
            reader: Arc::clone(&self.reader),
        })
    }

    fn commit(&self, mut batch: GroupBatch) -> Result<(), StoreError> {
        let keys = batch.keys().filter_map(|key| GroupKey::decode(key).ok());
        let keys = Vec::from_iter(keys.filter(|key| site_and_time(key).is_some()));
        if keys.is_empty() {
            return self.rows.commit(batch);
        }
        let _writing = self.shared.writing.read();
        let stored = self.rows.snapshot();
        if stored.get(&HAS_FILES)?.is_some() {
            for key in &keys {
                if let Some(replaced) = stored_pointer(&*stored, key)? {
                    batch.remove(&current_mark(replaced.file));
                }
            }
        }
        // After a full disk, the store blocks commits until all snapshots are gone.
        drop(stored);
        self.rows.commit(batch)?;
        let OldWrites { before, sites } = &mut *self.shared.old_writes.lock();
        let old = keys
            .iter()
            .filter_map(site_and_time)
            .filter(|(_, time)| Some(*time) < *before);
        sites.extend(old.map(|(site, _)| site));
        Ok(())
    }

    fn disk_bytes(&self) -> u64 {
        self.rows.disk_bytes()
    }

    fn check_free_space(&self) -> Result<(), StoreError> {
        self.rows.check_free_space()
    }
}

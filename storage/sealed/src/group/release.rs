//! The end of a replica's use of a file.

use std::ops::ControlFlow;

use ringtail_archive::ArchiveError;
use ringtail_checkpoint::{GroupBatch, GroupKey, StoreError};
use ringtail_proto::{LogIndex, SiteGeneration, stored::ArchiveObject};

use super::{SealedGroup, steps, stored_pointer};
use crate::{
    FileRecord, FileState, RowSet, SealError,
    file::read_index,
    file_number,
    file_record::{current_mark, record_key},
    months::key_ranges,
    pointer::Pointer,
};

impl SealedGroup {
    /// Returns the rows that point to a file.
    ///
    /// # Errors
    /// Fails if the archive is unavailable or the store cannot be read.
    pub fn rows_in(&self, object: &ArchiveObject) -> Result<RowSet, SealError> {
        let mut rows = RowSet::default();
        for (key, pointer) in self.pointers_to(object)? {
            rows.push(key, pointer.bytes.into());
        }
        Ok(rows)
    }

    /// Copies the values that rows still need from a file to the store, and durably records that no row may point to it again.
    ///
    /// # Errors
    /// Fails if such a value cannot be read, or if the store fails.
    pub fn release(&self, object: &ArchiveObject, applied: LogIndex) -> Result<(), SealError> {
        self.release_as(FileState::Released, object, applied)
    }

    /// Releases a file that the manifest as of `applied` no longer lists.
    ///
    /// # Errors
    /// See [`Self::release`].
    pub fn release_removed(
        &self,
        object: &ArchiveObject,
        applied: LogIndex,
    ) -> Result<(), SealError> {
        self.release_as(FileState::Removed, object, applied)
    }

    /// Deletes the record of a file in the state [`FileState::Removed`].
    ///
    /// # Errors
    /// Fails if the store cannot be written.
    pub fn forget(&self, record: &FileRecord) -> Result<(), StoreError> {
        assert_eq!(
            record.state,
            FileState::Removed,
            "rows may point to the file"
        );
        let mut batch = GroupBatch::new();
        batch.remove(&record_key(file_number(&record.object)));
        self.rows.commit(batch)
    }

    fn release_as(
        &self,
        state: FileState,
        object: &ArchiveObject,
        applied: LogIndex,
    ) -> Result<(), SealError> {
        let (_changing, file) = (self.shared.changing_files.lock(), file_number(object));
        let record = FileRecord::load(&*self.rows.snapshot(), file)?;
        if let Some(used) = record.as_ref().filter(|it| it.state < FileState::Released) {
            let pointers = self.pointers_to(&used.object)?;
            steps(&pointers).try_for_each(|step| self.restore_values(&used.object, step))?;
        }
        if record.is_none_or(|it| it.state < state) {
            self.rows
                .commit(FileRecord::batch(object, state, applied))?;
        }
        self.reader.evict(object);
        Ok(self.store.persist()?)
    }

    fn restore_values(
        &self,
        object: &ArchiveObject,
        entries: &[(GroupKey, Pointer)],
    ) -> Result<(), SealError> {
        let values = entries
            .iter()
            .map(|(_, pointer)| pointer.read(&self.reader, object));
        let values = values.collect::<Result<Vec<_>, _>>()?;
        let _writing = self.shared.writing.write();
        let (stored, mut batch) = (self.rows.snapshot(), GroupBatch::new());
        batch.remove(&current_mark(file_number(object)));
        for ((key, pointer), value) in entries.iter().zip(values) {
            if stored_pointer(&*stored, key)? == Some(*pointer) {
                batch.put(key, value);
            }
        }
        drop(stored);
        Ok(self.rows.commit(batch)?)
    }

    fn pointers_to(&self, object: &ArchiveObject) -> Result<Vec<(GroupKey, Pointer)>, SealError> {
        let entries = match read_index(&self.reader, object) {
            // A lost file does not matter if all rows have moved to other files.
            Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) => {
                return Ok(self.scan_for(file_number(object))?);
            }
            entries => entries?,
        };
        let (stored, mut used) = (self.rows.snapshot(), Vec::new());
        for (key, pointer) in entries {
            if stored_pointer(&*stored, &key)? == Some(pointer) {
                used.push((key, pointer));
            }
        }
        Ok(used)
    }

    fn scan_for(&self, file: u64) -> Result<Vec<(GroupKey, Pointer)>, StoreError> {
        let (stored, mut used) = (self.rows.snapshot(), Vec::new());
        for (first, last) in key_ranges(&(SiteGeneration::MIN..=SiteGeneration::MAX)) {
            stored.range(&first, &last, &mut |key, value| {
                used.extend(
                    Pointer::decode(&value)
                        .filter(|it| it.file == file)
                        .map(|it| (key, it)),
                );
                ControlFlow::Continue(())
            })?;
        }
        Ok(used)
    }
}

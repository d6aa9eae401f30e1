//! The replacement of values by pointers to a file.

use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupKey, StoreError};
use ringtail_proto::{LogIndex, stored::ArchiveObject};

use super::{SealedGroup, steps};
use crate::{
    FileRecord, FileState, SealError,
    file::read_index,
    file_number,
    file_record::{HAS_FILES, current_mark},
    pointer::Pointer,
};

impl SealedGroup {
    /// Points each row whose value is in the file to it, unless the row points to a newer file. The manifest as of `applied` must list
    /// the file. Repeating the call picks up the rows that have become equal since. A released file is ignored.
    ///
    /// # Errors
    /// Fails if the file's index cannot be read, or if the store fails.
    pub fn adopt(&self, object: &ArchiveObject, applied: LogIndex) -> Result<(), SealError> {
        let (_changing, file) = (self.shared.changing_files.lock(), file_number(object));
        let record = FileRecord::load(&*self.rows.snapshot(), file)?;
        if record.is_some_and(|it| it.state >= FileState::Released || it.object != *object) {
            return Ok(());
        }
        let entries = read_index(&self.reader, object)?;
        let mut batch = FileRecord::batch(object, FileState::Adopting, applied);
        batch.put(&HAS_FILES, Bytes::new());
        // The mark comes first, so that a concurrent write to an adopted row removes it.
        batch.put(&current_mark(file), Bytes::new());
        self.rows.commit(batch)?;
        steps(&entries).try_for_each(|step| self.adopt_rows(step))?;
        Ok(self
            .rows
            .commit(FileRecord::batch(object, FileState::Adopted, applied))?)
    }

    fn adopt_rows(&self, entries: &[(GroupKey, Pointer)]) -> Result<(), StoreError> {
        let _writing = self.shared.writing.write();
        let (stored, mut batch, mut replaced_bytes) = (self.rows.snapshot(), GroupBatch::new(), 0);
        for (key, new) in entries {
            let value = stored.get(key)?;
            match value.as_deref().and_then(Pointer::decode) {
                Some(old) if old == *new => {}
                Some(old)
                    if old.file < new.file
                        && (old.bytes, old.checksum) == (new.bytes, new.checksum) =>
                {
                    batch.put(key, new.encode());
                    batch.remove(&current_mark(old.file));
                }
                None if value.is_some_and(|value| new.matches(&value)) => {
                    batch.put(key, new.encode());
                    replaced_bytes += u64::from(new.bytes);
                }
                _ => batch.remove(&current_mark(new.file)),
            }
        }
        drop(stored);
        self.rows.commit(batch)?;
        self.shared
            .replaced_bytes
            .fetch_add(replaced_bytes, Relaxed);
        metrics::counter!("ringtail_sealed_bytes_total").increment(replaced_bytes);
        Ok(())
    }
}

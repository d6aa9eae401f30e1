//! A snapshot that follows pointers.

use std::{ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_archive::SealedReader;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, RawRow, StoreError};

use crate::{FileRecord, SealError, months::site_and_time, pointer::Pointer};

pub(crate) struct SealedSnapshot {
    pub(crate) stored: Arc<dyn GroupSnapshot>,
    pub(crate) reader: Arc<SealedReader>,
}

impl SealedSnapshot {
    fn resolve(&self, key: &GroupKey, stored: Bytes) -> Result<Bytes, StoreError> {
        let Some(pointer) = site_and_time(key).and_then(|_| Pointer::decode(&stored)) else {
            return Ok(stored);
        };
        let record =
            FileRecord::load(&*self.stored, pointer.file)?.ok_or_else(|| StoreError::Corrupt {
                message: format!("sealed file {} has no record", pointer.file),
            })?;
        pointer.read(&self.reader, &record.object).map_err(|error| {
            metrics::counter!("ringtail_sealed_read_failures_total").increment(1);
            SealError::File(error).into()
        })
    }
}

impl GroupSnapshot for SealedSnapshot {
    fn get(&self, key: &GroupKey) -> Result<Option<Bytes>, StoreError> {
        self.stored
            .get(key)?
            .map(|stored| self.resolve(key, stored))
            .transpose()
    }

    fn range(
        &self,
        from: &GroupKey,
        to: &GroupKey,
        visit: &mut dyn FnMut(GroupKey, Bytes) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        let mut outcome = Ok(());
        self.stored.range(
            from,
            to,
            &mut |key, stored| match self.resolve(&key, stored) {
                Ok(value) => visit(key, value),
                Err(error) => {
                    outcome = Err(error);
                    ControlFlow::Break(())
                }
            },
        )?;
        outcome
    }

    fn keys(
        &self,
        from: &GroupKey,
        to: &GroupKey,
        visit: &mut dyn FnMut(GroupKey) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        self.stored.keys(from, to, visit)
    }

    fn fingerprint(&self, after: &[u8], through: &[u8]) -> Result<Option<u128>, StoreError> {
        self.stored.fingerprint(after, through)
    }

    fn rows_after(&self, after: Option<&[u8]>, bytes_max: u64) -> Result<Vec<RawRow>, StoreError> {
        self.stored.rows_after(after, bytes_max)
    }
}

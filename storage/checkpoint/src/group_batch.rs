//! An atomic batch of changes to a group's rows.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::{RowWrite, SiteGeneration};

use crate::{GROUP_NAME_BYTES_MAX, GroupKey, StoreError, VALUE_BYTES_MAX};

/// Changes to a group's rows that are applied atomically. The last change to a row wins.
#[derive(Clone, Debug, Default)]
pub struct GroupBatch {
    changes: BTreeMap<Bytes, Option<Bytes>>,
}

impl GroupBatch {
    /// Creates an empty batch.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets a row.
    pub fn put(&mut self, key: &GroupKey, value: Bytes) {
        self.changes.insert(key.encode(), Some(value));
    }

    /// Removes a row, present or not.
    pub fn remove(&mut self, key: &GroupKey) {
        self.changes.insert(key.encode(), None);
    }

    /// Adds a change to one of a site's rows.
    pub fn write(&mut self, site: SiteGeneration, write: RowWrite) {
        let key = GroupKey::Site(site, write.row);
        match write.value {
            Some(value) => self.put(&key, value),
            None => self.remove(&key),
        }
    }

    /// Returns the number of changed rows.
    #[must_use]
    pub fn len(&self) -> usize {
        self.changes.len()
    }

    /// Returns true if the batch has no changes.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty()
    }

    /// Returns the total size of the new values in bytes.
    #[must_use]
    pub fn value_bytes(&self) -> u64 {
        self.changes.values().flatten().map(size).sum()
    }

    /// Returns the encoded keys of the changed rows.
    pub fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.changes.keys()
    }

    /// Returns the encoded keys with their new values (`None` for a removal), sorted by key.
    pub(crate) fn into_changes(self) -> impl Iterator<Item = (Bytes, Option<Bytes>)> {
        self.changes.into_iter()
    }

    /// Fails if a name exceeds [`GROUP_NAME_BYTES_MAX`] or a value exceeds [`VALUE_BYTES_MAX`].
    pub(crate) fn check_sizes(&self) -> Result<(), StoreError> {
        // The encoded key has one kind byte before the name.
        let names = self.changes.keys().map(|key| size(key).saturating_sub(1));
        check_size(names, GROUP_NAME_BYTES_MAX as u64)?;
        check_size(self.changes.values().flatten().map(size), VALUE_BYTES_MAX)
    }
}

fn check_size(sizes: impl Iterator<Item = u64>, bytes_max: u64) -> Result<(), StoreError> {
    match sizes.max() {
        Some(bytes) if bytes > bytes_max => Err(StoreError::TooLarge { bytes, bytes_max }),
        _ => Ok(()),
    }
}

fn size(value: &Bytes) -> u64 {
    value.len() as u64
}

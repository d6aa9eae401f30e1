//! The checkpoint store with its sealed values.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
};

use parking_lot::Mutex;
use ringtail_archive::SealedReader;
use ringtail_checkpoint::{
    CheckpointStore, GroupReplacement, GroupStore, PurgeScope, RawRow, StoreError,
};
use ringtail_proto::GroupId;

use crate::{SealedGroup, group::SharedGroupState};

/// A checkpoint store whose readers see sealed values like any others. All writers must use it instead of the inner store.
pub struct SealedStore {
    inner: Arc<dyn CheckpointStore>,
    reader: Arc<SealedReader>,
    groups: Mutex<BTreeMap<GroupId, Arc<SharedGroupState>>>,
}

impl SealedStore {
    /// Wraps a store.
    #[must_use]
    pub fn new(inner: Arc<dyn CheckpointStore>, reader: SealedReader) -> Self {
        Self {
            inner,
            reader: Arc::new(reader),
            groups: Mutex::default(),
        }
    }

    /// Returns the reader of the files.
    #[must_use]
    pub fn reader(&self) -> &SealedReader {
        &self.reader
    }

    /// Like [`CheckpointStore::group`], with the operations on files.
    ///
    /// # Errors
    /// Fails if the group's rows cannot be opened or created.
    pub fn sealed_group(&self, group: GroupId) -> Result<SealedGroup, StoreError> {
        Ok(SealedGroup {
            rows: self.inner.group(group)?,
            store: Arc::clone(&self.inner),
            reader: Arc::clone(&self.reader),
            shared: Arc::clone(self.groups.lock().entry(group).or_default()),
        })
    }

    /// Returns the size of the values that pointers have replaced since the last call, for each group with any. They occupy the
    /// disk until the group is compacted.
    #[must_use]
    pub fn take_replaced_bytes(&self) -> Vec<(GroupId, u64)> {
        let groups = self.groups.lock();
        let sizes = groups
            .iter()
            .map(|(group, shared)| (*group, shared.replaced_bytes.swap(0, Relaxed)));
        sizes.filter(|(_, bytes)| *bytes > 0).collect()
    }
}

impl CheckpointStore for SealedStore {
    fn group(&self, group: GroupId) -> Result<Arc<dyn GroupStore>, StoreError> {
        Ok(Arc::new(self.sealed_group(group)?))
    }

    fn replace_group(&self, group: GroupId) -> Result<Box<dyn GroupReplacement>, StoreError> {
        self.inner.replace_group(group)
    }

    fn remove_group(&self, group: GroupId) -> Result<(), StoreError> {
        self.inner.remove_group(group)
    }

    fn persist(&self) -> Result<(), StoreError> {
        self.inner.persist()
    }

    fn purge(&self, scopes: &BTreeMap<GroupId, PurgeScope>) -> Result<bool, StoreError> {
        self.inner.purge(scopes)
    }

    fn delete_leftovers(&self) -> Result<(), StoreError> {
        self.inner.delete_leftovers()
    }

    fn rewrite_named_copy(&self) -> Result<(), StoreError> {
        self.inner.rewrite_named_copy()
    }

    fn named_copy(&self, group: GroupId) -> Result<Option<Vec<RawRow>>, StoreError> {
        self.inner.named_copy(group)
    }

    fn is_damaged(&self, group: GroupId) -> bool {
        self.inner.is_damaged(group)
    }

    fn mark_damaged(&self, group: GroupId) {
        self.inner.mark_damaged(group);
    }

    fn written_bytes(&self) -> u64 {
        self.inner.written_bytes()
    }

    fn disk_bytes(&self) -> u64 {
        self.inner.disk_bytes()
    }

    fn required_bytes(&self) -> u64 {
        self.inner.required_bytes()
    }
}

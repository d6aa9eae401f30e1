//! A store that loses the last row of every snapshot that it receives.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_checkpoint::{
    CheckpointStore, GroupReplacement, GroupStore, PurgeScope, RawRow, StoreError,
};
use ringtail_proto::GroupId;

pub(super) struct TruncatesSnapshots(pub(super) Arc<dyn CheckpointStore>);

impl CheckpointStore for TruncatesSnapshots {
    fn group(&self, group: GroupId) -> Result<Arc<dyn GroupStore>, StoreError> {
        self.0.group(group)
    }

    fn replace_group(&self, group: GroupId) -> Result<Box<dyn GroupReplacement>, StoreError> {
        Ok(Box::new(TruncatingReplacement {
            inner: self.0.replace_group(group)?,
            last: Vec::new(),
        }))
    }

    fn remove_group(&self, group: GroupId) -> Result<(), StoreError> {
        self.0.remove_group(group)
    }

    fn persist(&self) -> Result<(), StoreError> {
        self.0.persist()
    }

    fn purge(&self, scopes: &BTreeMap<GroupId, PurgeScope>) -> Result<bool, StoreError> {
        self.0.purge(scopes)
    }

    fn written_bytes(&self) -> u64 {
        self.0.written_bytes()
    }

    fn disk_bytes(&self) -> u64 {
        self.0.disk_bytes()
    }
}

struct TruncatingReplacement {
    inner: Box<dyn GroupReplacement>,
    last: Vec<RawRow>,
}

impl GroupReplacement for TruncatingReplacement {
    fn put(&mut self, rows: Vec<RawRow>) -> Result<(), StoreError> {
        let before = std::mem::replace(&mut self.last, rows);
        self.inner.put(before)
    }

    fn finish(mut self: Box<Self>) -> Result<(), StoreError> {
        self.last.pop();
        self.inner.put(self.last)?;
        self.inner.finish()
    }
}

//! The traits that a checkpoint store implements.

use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_proto::GroupId;

use crate::{GroupBatch, GroupKey, PurgeScope, StoreError, group_key::NAMED_RANGE};

/// The maximum size of a value in bytes.
pub const VALUE_BYTES_MAX: u64 = 1 << 30;
/// The bytes of rows that a copy reads in one step.
const COPY_STEP_BYTES: u64 = 1 << 20;

/// The rows of all groups on one node. Calls block on disk I/O.
pub trait CheckpointStore: Send + Sync {
    /// Returns a handle on the rows of one group, which are initially empty.
    ///
    /// # Errors
    /// Fails if the group's rows cannot be opened or created.
    fn group(&self, group: GroupId) -> Result<Arc<dyn GroupStore>, StoreError>;

    /// Starts replacing all rows of a group. The new rows are stored next to the old ones and are invisible until
    /// [`GroupReplacement::finish`]. A crash or dropping the replacement leaves the old rows unchanged.
    ///
    /// # Errors
    /// Fails if storage for the new rows cannot be created.
    fn replace_group(&self, group: GroupId) -> Result<Box<dyn GroupReplacement>, StoreError>;

    /// Replaces all rows of a group in one step. Their encoded keys must ascend.
    ///
    /// # Errors
    /// See [`GroupReplacement`].
    fn replace_rows(&self, group: GroupId, rows: Vec<RawRow>) -> Result<(), StoreError> {
        let mut replacement = self.replace_group(group)?;
        replacement.put(rows)?;
        replacement.finish()
    }

    /// Durably removes all rows of a group. Earlier snapshots keep their rows, and earlier handles reject further
    /// batches.
    ///
    /// # Errors
    /// Fails if the disk cannot be written. Either all rows or none are then removed.
    fn remove_group(&self, group: GroupId) -> Result<(), StoreError>;

    /// Makes all batches that were committed before the call durable.
    ///
    /// # Errors
    /// A failure poisons the store: its state on disk is unknown until it is reopened.
    fn persist(&self) -> Result<(), StoreError>;

    /// Rewrites files so that none holds a value in these scopes that was removed or replaced before the call. Returns
    /// false if a snapshot still references such values; call it again later.
    ///
    /// # Errors
    /// Returns [`StoreError::Full`] with the required space, or another error if the disk cannot be written.
    fn purge(&self, scopes: &BTreeMap<GroupId, PurgeScope>) -> Result<bool, StoreError>;

    /// Purges all rows of these groups. This takes as long as reading and writing the rows.
    ///
    /// # Errors
    /// See [`Self::purge`].
    fn purge_removed(&self, groups: &[GroupId]) -> Result<bool, StoreError> {
        self.purge(
            &groups
                .iter()
                .map(|group| (*group, PurgeScope::All))
                .collect(),
        )
    }

    /// Deletes the rows that an interrupted replacement or removal left behind. Call this only once the store is known
    /// to match the log. In a store that has lost its latest changes, current rows look like such leftovers.
    ///
    /// # Errors
    /// Fails if the disk cannot be written.
    fn delete_leftovers(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Rewrites the second copy of all named rows, if the store keeps one.
    ///
    /// # Errors
    /// Fails if the disk cannot be written.
    fn rewrite_named_copy(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns the second copy of a group's named rows, if the store keeps one. It may be outdated.
    ///
    /// # Errors
    /// Fails if the copy is damaged.
    fn named_copy(&self, _group: GroupId) -> Result<Option<Vec<RawRow>>, StoreError> {
        Ok(None)
    }

    /// Returns true if a read has found damage in a group's current rows since the store was opened.
    fn is_damaged(&self, _group: GroupId) -> bool {
        false
    }

    /// Records damage that no checksum reveals in a group's current rows. [`Self::is_damaged`] then reports it.
    fn mark_damaged(&self, _group: GroupId) {}

    /// Returns the total size of the values written since the store was opened, for computing write amplification.
    fn written_bytes(&self) -> u64;

    /// Returns the store's size on disk in bytes.
    fn disk_bytes(&self) -> u64;

    /// Returns the free disk space that the store needs to continue, or 0 if it is not waiting for space.
    fn required_bytes(&self) -> u64 {
        0
    }
}

/// An encoded [`GroupKey`] and its value, as stored.
pub type RawRow = (Bytes, Bytes);

/// The rows that will replace a group's rows. Calls block on disk I/O.
pub trait GroupReplacement: Send {
    /// Adds rows. Their encoded keys must ascend, both within a call and across calls.
    ///
    /// # Errors
    /// Returns [`StoreError::BadRow`] or [`StoreError::TooLarge`] before writing any row of the call. After any error
    /// the replacement must be dropped.
    fn put(&mut self, rows: Vec<RawRow>) -> Result<(), StoreError>;

    /// Replaces the old rows with the new ones, atomically and durably. Handles on the old rows reject further batches,
    /// but their snapshots stay valid.
    ///
    /// # Errors
    /// Fails if the disk cannot be written. The next open then finds either all old or all new rows.
    fn finish(self: Box<Self>) -> Result<(), StoreError>;
}

/// The rows of one group.
pub trait GroupStore: Send + Sync {
    /// Returns the group id.
    fn group(&self) -> GroupId;

    /// Returns a snapshot that later commits do not affect. This is cheap, but old versions stay on disk while the
    /// snapshot exists.
    fn snapshot(&self) -> Arc<dyn GroupSnapshot>;

    /// Applies the batch atomically. It is visible immediately and durable after the next [`CheckpointStore::persist`].
    /// Batches become durable in commit order, so a crash never keeps a batch without the earlier ones.
    ///
    /// # Errors
    /// See [`StoreError::is_before_the_write`]. Returns [`StoreError::Replaced`] if the group's rows were replaced.
    fn commit(&self, batch: GroupBatch) -> Result<(), StoreError>;

    /// Checks that a batch of ordinary size would be accepted now. Call this before work whose result would otherwise
    /// be lost.
    ///
    /// # Errors
    /// Returns [`StoreError::Full`] or [`StoreError::Poisoned`].
    fn check_free_space(&self) -> Result<(), StoreError>;

    /// Returns the size of the group's files, or 0 if it is unknown. This does not block.
    fn disk_bytes(&self) -> u64 {
        0
    }
}

/// A point-in-time view of one group's rows.
pub trait GroupSnapshot: Send + Sync {
    /// Returns the value of a row.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged. A missing row is not an error.
    fn get(&self, key: &GroupKey) -> Result<Option<Bytes>, StoreError>;

    /// Visits the rows `from..=to` in the order of [`GroupKey`] until `visit` breaks.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged.
    fn range(
        &self,
        from: &GroupKey,
        to: &GroupKey,
        visit: &mut dyn FnMut(GroupKey, Bytes) -> ControlFlow<()>,
    ) -> Result<(), StoreError>;

    /// Like [`Self::range`], without the values.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged.
    fn keys(
        &self,
        from: &GroupKey,
        to: &GroupKey,
        visit: &mut dyn FnMut(GroupKey) -> ControlFlow<()>,
    ) -> Result<(), StoreError> {
        self.range(from, to, &mut |key, _| visit(key))
    }

    /// Returns the rows after a key, or from the start, ordered by encoded key. Keys and values total at most
    /// `bytes_max` bytes, but at least one row is returned if there is any. Keys are not decoded, and a sealed value is
    /// returned as the pointer that the store holds.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged.
    fn rows_after(&self, after: Option<&[u8]>, bytes_max: u64) -> Result<Vec<RawRow>, StoreError>;

    /// Returns a fingerprint of the rows after one encoded key and up to another, without reading them. Equal fingerprints
    /// of a range imply equal rows, but equal rows can have different ones. Returns `None` if this snapshot has none.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged.
    fn fingerprint(&self, _after: &[u8], _through: &[u8]) -> Result<Option<u128>, StoreError> {
        Ok(None)
    }

    /// Returns the rows that belong to no site, ordered by encoded key.
    ///
    /// # Errors
    /// Fails if the disk cannot be read or its content is damaged.
    fn named_rows(&self) -> Result<Vec<RawRow>, StoreError> {
        let [first, last] = NAMED_RANGE;
        let mut rows = Vec::new();
        self.range(&first, &last, &mut |key, value| {
            rows.push((key.encode(), value));
            ControlFlow::Continue(())
        })?;
        Ok(rows)
    }
}

/// Replaces a group's rows with converted copies of `rows`. `convert` returns `None` to omit a row.
///
/// # Errors
/// Fails if a row cannot be read, converted or written.
pub fn copy_rows<E: From<StoreError>>(
    rows: &dyn GroupSnapshot,
    store: &dyn CheckpointStore,
    group: GroupId,
    mut convert: impl FnMut(RawRow) -> Result<Option<RawRow>, E>,
) -> Result<(), E> {
    let mut replacement = store.replace_group(group)?;
    let mut last = None;
    loop {
        let read = rows.rows_after(last.as_deref(), COPY_STEP_BYTES)?;
        let Some((key, _)) = read.last() else {
            return Ok(replacement.finish()?);
        };
        last = Some(key.clone());
        let converted = read.into_iter().filter_map(|row| convert(row).transpose());
        replacement.put(converted.collect::<Result<_, _>>()?)?;
    }
}

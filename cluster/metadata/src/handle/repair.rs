//! The comparison and replacement of this node's rows of the metadata. Calls block on disk I/O.

use std::sync::Arc;

use ringtail_checkpoint::{GroupKey, GroupSnapshot, RawRow};
use ringtail_proto::LogIndex;

use crate::{
    METADATA_GROUP, Metadata, MetadataError,
    machine::{
        index_of,
        rows::{self, RowFamily},
    },
    versioned::decode,
};

impl Metadata {
    /// Returns the rows on this node, and the last entry that they include.
    #[must_use]
    pub fn local_rows(&self) -> (LogIndex, Arc<dyn GroupSnapshot>) {
        let state = self.machine.shared.apply_state.lock();
        (state.index(), state.rows.snapshot())
    }

    /// Returns a hash that is equal for intact replicas at one index. It omits the audit log and its counters, whose
    /// content depends on the version that applied an entry.
    ///
    /// # Errors
    /// Fails if the rows cannot be read.
    pub fn hash_rows(snapshot: &dyn GroupSnapshot) -> Result<[u8; 32], MetadataError> {
        let audit = GroupKey::Group(RowFamily::Audit.prefix().into());
        let omitted = [rows::HEAD, rows::MEMBERSHIP, audit].map(|key| key.encode());
        let mut hasher = blake3::Hasher::new();
        for (key, value) in snapshot.named_rows().map_err(MetadataError::storage)? {
            if !omitted.iter().any(|prefix| key.starts_with(prefix)) {
                hasher.update(&key).update(&value);
            }
        }
        Ok(hasher.finalize().into())
    }

    /// Replaces this node's rows by intact ones. They may be ahead of its log, whose entries are then skipped.
    ///
    /// # Errors
    /// Fails if the rows lack an entry that this node has applied, or cannot be written.
    pub fn replace_rows(&self, intact: Vec<RawRow>) -> Result<(), MetadataError> {
        let head_key = rows::HEAD.encode();
        let head = intact.iter().find(|(key, _)| *key == head_key);
        let (_, head) = head.ok_or(MetadataError::NotInitialised)?;
        let index = index_of(&decode("head row", head)?);
        let shared = &self.machine.shared;
        let mut state = shared.apply_state.lock();
        if index < state.index() {
            return Err(MetadataError::storage("the intact rows are outdated"));
        }
        shared
            .store
            .replace_rows(METADATA_GROUP, intact)
            .map_err(MetadataError::storage)?;
        shared.reload(&mut state).map(drop)
    }
}

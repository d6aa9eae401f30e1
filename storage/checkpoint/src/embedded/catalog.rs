//! Upkeep of the tree in which the engine lists its keyspaces.
//!
//! The engine never drops the entries of deleted keyspaces, and keeps every former version of the tree until it is closed.
//! The files therefore grow with the square of the number of purges.

use std::{fs::File, path::Path, time::Duration};

use lsm_tree::{AbstractTree, AnyTree, SeqNo, SequenceNumberCounter};

use super::{
    SharedStoreState,
    directory::{ENGINE_KEYSPACES, ENGINE_LOCK},
    engine::Engine,
};
use crate::StoreError;

/// The id of the catalog's keyspace.
pub(super) const CATALOG: u64 = 0;
/// The catalog's files may take this much space, or a hundredth of the store if that is more.
const ALLOWED_BYTES: u64 = 16 << 20;
/// How long other callers may wait for the readers to end. After that, the next purge tries again.
const READERS_TIMEOUT: Duration = Duration::from_millis(250);

/// Opens a catalog, which deletes its former versions.
pub(super) fn open(directory: &Path) -> lsm_tree::Result<AnyTree> {
    lsm_tree::Config::new(
        directory,
        SequenceNumberCounter::default(),
        SequenceNumberCounter::default(),
    )
    .open()
}

/// Drops the entries of deleted keyspaces, unless the engine is new or in use. Returns the highest sequence number.
pub(super) fn compact(engine: &Path) -> lsm_tree::Result<Option<SeqNo>> {
    let Some(lock) = File::open(engine.join(ENGINE_LOCK))
        .ok()
        .filter(|it| it.try_lock().is_ok())
    else {
        return Ok(None);
    };
    let highest = open(&engine.join(ENGINE_KEYSPACES).join(CATALOG.to_string())).map(|catalog| {
        // The store must open on a full disk too.
        if catalog.tombstone_count() > 0
            && let Err(error) = catalog.major_compact(u64::MAX, SeqNo::MAX)
        {
            tracing::warn!(%error, "checkpoint: cannot compact the list of keyspaces");
        }
        catalog.get_highest_seqno()
    });
    // Closing the file is not enough if a child process has just inherited it.
    lock.unlock()?;
    highest
}

impl SharedStoreState {
    /// Reopens the engine if its catalog is too large. This is quick after a purge, which leaves little in the journal.
    pub(super) fn shrink_catalog(&self) -> Result<(), StoreError> {
        if !should_reopen(&*self.engine()?) {
            return Ok(());
        }
        if let Some(mut engine) = self.engine.try_write_for(READERS_TIMEOUT)
            && let Some(old) = engine
                .as_ref()
                .filter(|it| it.wait_for_readers(READERS_TIMEOUT))
        {
            self.persist(old)?;
            *engine = None;
            *engine = Some(self.open_again()?);
        }
        Ok(())
    }
}

fn should_reopen(engine: &Engine) -> bool {
    // A deleted keyspace adds about 2 KiB to each later version.
    let bytes = engine.deleted.lock().count.pow(2) << 10;
    let allowed_bytes = ALLOWED_BYTES.max(engine.database.disk_space().unwrap_or_default() / 100);
    // Closing the engine would wait for a compaction.
    bytes > allowed_bytes && engine.database.active_compactions() == 0
}

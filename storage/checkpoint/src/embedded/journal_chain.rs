//! Detection of a missing journal. The engine deletes its oldest journals itself, so it cannot notice that one is lost.
//!
//! The first persist in each journal writes a row with that journal's number and the previous one. The row reaches a table
//! only when the engine is about to delete the journal, so a lost journal leaves a gap in the chain.

use bytes::Bytes;
use fjall::{Database, Keyspace, KeyspaceCreateOptions};

use super::{SharedStoreState, directory, engine::Engine, read_error};
use crate::StoreError;

const KEYSPACE: &str = "journals";

impl SharedStoreState {
    /// Adds the newest journal to the chain, unless it is there already.
    pub(super) fn link_journal(&self, engine: &Engine) -> Result<(), StoreError> {
        self.check_durable()?;
        let (path, failed) = (self.generations.path(), |error| self.fail_if_full(error));
        let newest = directory::journals(path)?.pop_last().unwrap_or_default();
        let newest = Bytes::copy_from_slice(&newest.to_be_bytes());
        let chain = open(&engine.database).map_err(failed)?;
        let last = chain.last_key_value().map(|row| row.key()).transpose();
        let last = last.map_err(failed)?.map(Bytes::from).unwrap_or_default();
        if last >= newest {
            return Ok(());
        }
        directory::sync_keyspaces(path)?;
        self.write(engine, &chain, vec![(newest, Some(last))])
    }
}

/// Fails if the chain has a gap.
pub(super) fn check(database: &Database) -> Result<(), StoreError> {
    if !database.keyspace_exists(KEYSPACE) {
        return Ok(());
    }
    let chain = open(database).map_err(read_error)?;
    for row in chain.iter() {
        let previous = row.value().map_err(read_error)?;
        if !previous.is_empty() && !chain.contains_key(previous).map_err(read_error)? {
            let message = "a journal is missing".to_owned();
            return Err(StoreError::Corrupt { message });
        }
    }
    Ok(())
}

fn open(database: &Database) -> fjall::Result<Keyspace> {
    database.keyspace(KEYSPACE, KeyspaceCreateOptions::default)
}

//! Detection of missing files before the engine opens. The engine takes a missing marker file for an interrupted
//! creation or deletion, and deletes all rows that depend on it.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use lsm_tree::{AbstractTree as _, SeqNo, SequenceNumberCounter};

use super::{
    directory::{self, ENGINE_COMPLETE, ENGINE_KEYSPACES},
    io_error, read_error,
};
use crate::StoreError;

/// The file that names a keyspace's current tables.
const CURRENT: &str = "current";
/// The keyspace in which the engine lists the others.
const CATALOG: u64 = 0;
/// The first byte of the catalog's key for the name of a keyspace. The keyspace's id follows.
const NAME_PREFIX: u8 = b'n';
const LOCK: &str = "lock";
/// The directory for a temporary copy of the catalog.
const SCRATCH: &str = "catalog.copy";

/// Fails if the engine has keyspaces and lacks a file that it needs to find their rows.
pub(super) fn check(store: &Path, engine: &Path) -> Result<(), StoreError> {
    let keyspaces = engine.join(ENGINE_KEYSPACES);
    let ids = keyspace_ids(&keyspaces).map_err(|error| io_error(&error))?;
    if ids.is_empty() {
        return Ok(());
    }
    let marker = |id: u64| keyspaces.join(id.to_string()).join(CURRENT);
    let exists = |path: &Path| path.try_exists().map_err(|error| io_error(&error));
    let missing = |path: &Path| StoreError::Corrupt {
        message: format!("{} is missing", path.display()),
    };
    for path in [engine.join(ENGINE_COMPLETE), marker(CATALOG)] {
        if !exists(&path)? {
            return Err(missing(&path));
        }
    }
    // Another process may be in the middle of a change. The engine then reports that the store is in use.
    let lock = File::open(engine.join(LOCK)).map_err(|error| io_error(&error))?;
    if lock.try_lock().is_err() {
        return Ok(());
    }
    let checked = (|| {
        if directory::journals(store)?.is_empty() {
            return Err(missing(&engine.join("*.jnl")));
        }
        for id in ids {
            if !exists(&marker(id))? && is_listed(store, &keyspaces, id)? {
                return Err(missing(&marker(id)));
            }
        }
        Ok(())
    })();
    // Closing the file is not enough if a child process has just inherited it.
    lock.unlock().map_err(|error| io_error(&error))?;
    checked
}

/// Returns the ids of the keyspaces that have a directory, without the catalog.
fn keyspace_ids(keyspaces: &Path) -> io::Result<Vec<u64>> {
    let entries = match fs::read_dir(keyspaces) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut ids = Vec::new();
    for entry in entries {
        let name = entry?.file_name();
        let id = name.to_str().and_then(|name| name.parse::<u64>().ok());
        ids.extend(id.filter(|id| *id != CATALOG));
    }
    Ok(ids)
}

/// Returns true if the catalog lists a keyspace. It does so only after the keyspace's creation and until its deletion
/// begins.
fn is_listed(store: &Path, keyspaces: &Path, id: u64) -> Result<bool, StoreError> {
    // Opening a tree deletes its outdated files, so open a copy.
    let scratch = store.join(SCRATCH);
    if scratch.exists() {
        fs::remove_dir_all(&scratch).map_err(|error| io_error(&error))?;
    }
    let copied = copy_directory(&keyspaces.join(CATALOG.to_string()), &scratch);
    copied.map_err(|error| io_error(&error))?;
    let config = lsm_tree::Config::new(
        &scratch,
        SequenceNumberCounter::default(),
        SequenceNumberCounter::default(),
    );
    let key = [&[NAME_PREFIX][..], &id.to_be_bytes()].concat();
    let name = config
        .open()
        .and_then(|catalog| catalog.get(key, SeqNo::MAX));
    fs::remove_dir_all(&scratch).map_err(|error| io_error(&error))?;
    Ok(name.map_err(|error| read_error(error.into()))?.is_some())
}

fn copy_directory(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_directory(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

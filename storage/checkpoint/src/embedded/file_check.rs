//! Detection of missing and damaged files before the engine opens. The engine takes a missing marker file for an
//! interrupted creation or deletion, and deletes all rows that depend on it. It also trusts its lists of tables.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use lsm_tree::{AbstractTree as _, SeqNo};
use xxhash_rust::xxh3::xxh3_128;

use super::{
    catalog::{self, CATALOG},
    directory::{self, ENGINE_COMPLETE, ENGINE_KEYSPACES},
    io_error,
    journal_check::{self, JournalTail},
    open_error, read_error,
};
use crate::StoreError;

/// The file that names a keyspace's current tables.
const CURRENT: &str = "current";

/// The first byte of the catalog's key for the name of a keyspace. The keyspace's id follows.
const NAME_PREFIX: u8 = b'n';

/// The directory for a temporary copy of the catalog.
const SCRATCH: &str = "catalog.copy";

/// Fails if the engine has keyspaces and a file that it needs to find their rows is missing or damaged. Returns the part
/// of the journal that the engine will cut off.
pub(super) fn check(store: &Path, engine: &Path) -> Result<Option<JournalTail>, StoreError> {
    let keyspaces = engine.join(ENGINE_KEYSPACES);
    let ids = keyspace_ids(&keyspaces).map_err(|error| io_error(&error))?;
    if ids.is_empty() {
        return Ok(None);
    }
    let marker = |id: u64| keyspaces.join(id.to_string()).join(CURRENT);
    let exists = |path: &Path| path.try_exists().map_err(|error| io_error(&error));
    let missing = |path: &Path| StoreError::Corrupt {
        message: format!("{} is missing", path.display()),
    };
    for path in [
        engine.join(ENGINE_COMPLETE),
        engine.join(directory::ENGINE_LOCK),
        marker(CATALOG),
    ] {
        if !exists(&path)? {
            return Err(missing(&path));
        }
    }
    // Another process may be in the middle of a change. The engine then reports that the store is in use.
    let lock = File::open(engine.join(directory::ENGINE_LOCK)).map_err(|error| io_error(&error))?;
    if lock.try_lock().is_err() {
        return Ok(None);
    }
    let checked = (|| {
        if directory::journals(store)?.is_empty() {
            return Err(missing(&engine.join("*.jnl")));
        }
        let failed = |error: io::Error| open_error(store, error.into());
        for id in [CATALOG].into_iter().chain(ids.iter().copied()) {
            let checked = if exists(&marker(id))? {
                check_table_list(&marker(id)).map_err(failed)
            } else {
                Err(missing(&marker(id)))
            };
            if checked.is_err() && (id == CATALOG || is_listed(store, &keyspaces, id)?) {
                checked?;
            }
        }
        journal_check::check(engine, &ids).map_err(failed)
    })();
    // Closing the file is not enough if a child process has just inherited it.
    lock.unlock().map_err(|error| io_error(&error))?;
    checked
}

/// Compares a keyspace's list of tables with its marker file, which has the number of that list and its checksum.
fn check_table_list(marker: &Path) -> io::Result<()> {
    if let Some((number, checksum)) = fs::read(marker)?.split_first_chunk() {
        let list = marker.with_file_name(format!("v{}", u64::from_le_bytes(*number)));
        if list.try_exists()? && checksum.starts_with(&xxh3_128(&fs::read(list)?).to_le_bytes()) {
            return Ok(());
        }
    }
    let message = format!("{} does not match its list of tables", marker.display());
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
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
    let key = [&[NAME_PREFIX][..], &id.to_be_bytes()].concat();
    let name = catalog::open(&scratch).and_then(|catalog| catalog.get(key, SeqNo::MAX));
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

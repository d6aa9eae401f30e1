//! The store's directory and its format marker.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use super::{JournalTail, file_check, io_error};
use crate::StoreError;

/// The file that records the directory's format version.
const MARKER: &str = "format";
const MARKER_NEW: &str = "format.new";
/// The file that marks a store whose writes have failed. A compaction may have met a damaged table, so the next start
/// reads all rows.
pub(super) const FAILED: &str = "failed";
/// The engine's own directory.
const ENGINE: &str = "engine";
/// The engine's directory of keyspaces, with one subdirectory each.
pub(super) const ENGINE_KEYSPACES: &str = "keyspaces";
/// The directory of a keyspace's tables.
const ENGINE_TABLES: &str = "tables";
/// The file that the engine writes last when it is created. No data is stored before it exists.
pub(super) const ENGINE_COMPLETE: &str = "version";

/// The file that the engine locks while it is open.
pub(super) const ENGINE_LOCK: &str = "lock";
/// The suffix of the engine's journal files.
const ENGINE_JOURNAL: &str = ".jnl";

const NAME: &str = "ringtail-checkpoint";
/// The format version of new directories.
const FORMAT: u32 = 3;
/// Released binaries write this version once a group's rows were replaced. This binary treats both versions alike.
const FORMAT_MAX: u32 = 4;

/// Checks the format marker, or writes one in a new directory. Returns the engine's directory, and the part of its
/// journal that it will cut off.
pub(super) fn prepare(path: &Path) -> Result<(PathBuf, Option<JournalTail>), StoreError> {
    fs::create_dir_all(path).map_err(|error| io_error(&error))?;
    match fs::read_to_string(path.join(MARKER)) {
        Ok(marker) => check_marker(path, &marker)?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            check_empty(path)?;
            write_marker(path).map_err(|error| io_error(&error))?;
        }
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(not_a_store(path, "its format file is not valid UTF-8"));
        }
        Err(error) => return Err(io_error(&error)),
    }
    let engine = path.join(ENGINE);
    let tail = file_check::check(path, &engine)?;
    remove_incomplete_engine(&engine).map_err(|error| io_error(&error))?;
    Ok((engine, tail))
}

/// Makes the directory entries of new keyspaces durable. The engine syncs a keyspace's contents, but not its parent
/// directory.
pub(super) fn sync_keyspaces(path: &Path) -> Result<(), StoreError> {
    let folder = File::open(path.join(ENGINE).join(ENGINE_KEYSPACES));
    let synced = folder.and_then(|folder| folder.sync_all());
    synced.map_err(|error| io_error(&error))
}

/// Returns the numbers of the journal files of a store.
pub(super) fn journals(path: &Path) -> Result<BTreeSet<u64>, StoreError> {
    journal_numbers(&path.join(ENGINE)).map_err(|error| io_error(&error))
}

pub(super) fn journal_numbers(engine: &Path) -> io::Result<BTreeSet<u64>> {
    let mut numbers = BTreeSet::new();
    for entry in fs::read_dir(engine)? {
        let name = entry?.file_name();
        let number = name
            .to_str()
            .and_then(|name| name.strip_suffix(ENGINE_JOURNAL));
        numbers.extend(number.and_then(|number| number.parse::<u64>().ok()));
    }
    Ok(numbers)
}

pub(super) fn journal_path(engine: &Path, number: u64) -> PathBuf {
    engine.join(format!("{number}{ENGINE_JOURNAL}"))
}

/// Replaces the engine's journal with an empty one for the next open. The tables must already hold all rows. After a
/// failed write or sync the journal may have a gap, and rows after it would be lost. The old files may still be open.
pub(super) fn reset_journal(engine: &Path) -> io::Result<()> {
    let folder = File::open(engine)?;
    let old = journal_numbers(engine)?;
    let journal = |number| journal_path(engine, number);
    // Skip a number, because the engine may be about to create the next journal.
    let new = old.last().map_or(0, |last| last + 2);
    File::create_new(journal(new))?.sync_all()?;
    folder.sync_all()?;
    // Delete the oldest first, as the engine does, so that a deleted row cannot reappear from an older journal.
    for number in old {
        match fs::remove_file(journal(number)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => folder.sync_all()?,
        }
    }
    Ok(())
}

/// Returns the total size of the tables of the largest keyspace.
pub(super) fn largest_keyspace_bytes(engine: &Path) -> io::Result<u64> {
    let mut largest = 0_u64;
    for keyspace in fs::read_dir(engine.join(ENGINE_KEYSPACES))? {
        let Ok(tables) = fs::read_dir(keyspace?.path().join(ENGINE_TABLES)) else {
            // The keyspace was deleted concurrently.
            continue;
        };
        let sizes = tables.flatten().flat_map(|table| table.metadata());
        largest = largest.max(sizes.map(|table| table.len()).sum());
    }
    Ok(largest)
}

/// Returns the number of keyspaces in a store's directory, or 0 if they cannot be listed.
pub(super) fn keyspace_count(store: &Path) -> usize {
    fs::read_dir(store.join(ENGINE).join(ENGINE_KEYSPACES)).map_or(0, Iterator::count)
}

fn parse_format(marker: &str) -> Option<u32> {
    let format = marker.trim_end().strip_prefix(NAME)?;
    format.trim().parse().ok()
}

fn check_marker(path: &Path, marker: &str) -> Result<(), StoreError> {
    match parse_format(marker) {
        Some(FORMAT..=FORMAT_MAX) => Ok(()),
        Some(found) if found > FORMAT_MAX => Err(StoreError::Newer {
            path: path.into(),
            found,
            known: FORMAT_MAX,
        }),
        _ => Err(not_a_store(path, &format!("its format reads {marker:?}"))),
    }
}

fn check_empty(path: &Path) -> Result<(), StoreError> {
    for entry in fs::read_dir(path).map_err(|error| io_error(&error))? {
        let name = entry.map_err(|error| io_error(&error))?.file_name();
        if name != MARKER_NEW {
            let message = format!("it contains {name:?} but no file {MARKER:?}");
            return Err(not_a_store(path, &message));
        }
    }
    Ok(())
}

/// Writes the marker atomically: to a temporary file, which is synced and renamed.
fn write_marker(path: &Path) -> io::Result<()> {
    let temporary = path.join(MARKER_NEW);
    let mut file = File::create(&temporary)?;
    file.write_all(format!("{NAME} {FORMAT}\n").as_bytes())?;
    file.sync_all()?;
    fs::rename(&temporary, path.join(MARKER))?;
    File::open(path)?.sync_all()
}

/// Removes the files left by a crash during the engine's creation, because the engine would fail to create them again.
fn remove_incomplete_engine(engine: &Path) -> io::Result<()> {
    if engine.try_exists()? && !engine.join(ENGINE_COMPLETE).try_exists()? {
        tracing::warn!(path = %engine.display(), "checkpoint: recreating a store whose creation was interrupted");
        fs::remove_dir_all(engine)?;
    }
    Ok(())
}

fn not_a_store(path: &Path, message: &str) -> StoreError {
    StoreError::NotAStore {
        path: path.into(),
        message: message.to_owned(),
    }
}

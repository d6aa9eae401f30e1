//! File system support for local archives: reading and syncing files, and removing the leftovers of interrupted writes.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use bytes::Bytes;
use object_store::{GetResult, GetResultPayload};

use crate::{cluster_file::ARCHIVE_PATH, error::ArchiveError};

/// Returns the content of a whole object.
///
/// A file's buffer is allocated on the calling thread. The allocator returns memory to the thread that requested it, so each idle
/// thread of the blocking pool would keep the largest files that it has read.
pub(crate) async fn content(object: GetResult) -> object_store::Result<Bytes> {
    let GetResultPayload::File(file, _) = object.payload else {
        return object.bytes().await;
    };
    let size = object.meta.size;
    let mut buffer = Vec::with_capacity(size as usize);
    let read = ringtail_runtime::spawn_blocking(move || {
        file.take(size)
            .read_to_end(&mut buffer)
            .map(|_| buffer.into())
    });
    let content = read.await.map_err(io::Error::from).flatten();
    content.map_err(|error| object_store::Error::Generic {
        store: "archive",
        source: error.into(),
    })
}

/// Syncs a file and all folders between it and the archive's directory. The object store writes and renames files
/// without syncing them.
pub(crate) async fn sync(
    directory: &Path,
    file: &object_store::path::Path,
) -> Result<(), ArchiveError> {
    let path: PathBuf = file.parts().map(|part| part.as_ref().to_owned()).collect();
    let root = directory.to_owned();
    run_blocking("sync", file.as_ref(), move || {
        path.ancestors()
            .try_for_each(|ancestor| File::open(root.join(ancestor))?.sync_all())
    })
    .await
}

/// Removes staging files (`name#1`, `name#2`, …). Complete files have been renamed, so these are partial writes.
///
/// Only this process writes objects to the directory, so no such write is in progress while it opens the archive.
/// Another one may be trying to claim the directory, so the staging files of the claim are left alone.
pub(crate) async fn sweep(directory: &Path) -> Result<(), ArchiveError> {
    let root = directory.to_owned();
    let shown = directory.display().to_string();
    run_blocking("sweep", &shown, move || sweep_folder(&root.join("v1"))).await
}

fn sweep_folder(folder: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            sweep_folder(&entry.path())?;
        } else if entry.file_name().to_str().is_some_and(is_staged_object) {
            tracing::info!(path = %entry.path().display(), "removing a partial file left by a crash");
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

fn is_staged_object(name: &str) -> bool {
    name.rsplit_once('#').is_some_and(|(target, number)| {
        let is_number = !number.is_empty() && number.bytes().all(|digit| digit.is_ascii_digit());
        is_number && !Path::new(ARCHIVE_PATH).ends_with(target)
    })
}

async fn run_blocking(
    action: &'static str,
    path: &str,
    work: impl FnOnce() -> io::Result<()> + Send + 'static,
) -> Result<(), ArchiveError> {
    let done = ringtail_runtime::spawn_blocking(work).await;
    let outcome = done.unwrap_or_else(|error| Err(io::Error::other(error)));
    outcome.map_err(|error| match error.kind() {
        io::ErrorKind::StorageFull => ArchiveError::Full {
            path: path.to_owned(),
            message: error.to_string(),
        },
        _ => ArchiveError::Unavailable {
            action,
            path: path.to_owned(),
            attempts: 1,
            message: error.to_string(),
        },
    })
}

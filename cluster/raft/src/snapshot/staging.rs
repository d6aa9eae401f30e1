//! The staging directory, which holds incoming snapshots until they are complete and installed.

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ringtail_log::{Disk, GroupLog};
use ringtail_proto::GroupId;
use ringtail_runtime::spawn_blocking;

use parking_lot::Mutex;

use super::prefetch::{PrefetchedRows, Prefetcher};
use super::staged_file::{PartHash, PartialFile, StagedWriter};
use super::{SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotPrefetch, StagedFile};
use crate::machine::LogPosition;

/// A directory for incoming snapshots.
#[derive(Clone)]
pub struct SnapshotStaging {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// The groups that are receiving a snapshot. Each receives only one at a time, because the file name depends only
    /// on the group.
    receiving: Arc<Mutex<HashSet<GroupId>>>,
    /// The partial file of each group, cached between the `held_parts` request and the transfer that follows.
    partial_files: Arc<Mutex<HashMap<GroupId, PartialFile>>>,
    prefetcher: Arc<Prefetcher>,
}

/// The parts of a group's snapshot that the sender can skip.
pub(crate) enum HeldParts {
    /// The hashes of the parts.
    Hashes(Vec<PartHash>),
    /// The prefetch is still running, so the sender should repeat the request.
    Prefetching,
}

impl SnapshotStaging {
    /// Creates the directory. Blocks.
    ///
    /// # Errors
    /// Fails if the directory cannot be created.
    pub fn open(disk: Arc<dyn Disk>, directory: &Path) -> io::Result<Self> {
        disk.create_directory(directory)?;
        Ok(Self {
            prefetcher: Prefetcher::new(Arc::clone(&disk), directory.to_owned()),
            disk,
            directory: directory.to_owned(),
            receiving: Arc::default(),
            partial_files: Arc::default(),
        })
    }

    /// Sets a source from which rows are prefetched, so that peers send only the remaining ones. Only the first call
    /// has an effect.
    pub(crate) fn set_prefetch_source(&self, source: Arc<dyn SnapshotPrefetch>) {
        self.prefetcher.set_source(source);
    }

    /// Returns the hashes of the parts left by an interrupted transfer and of the prefetched rows. Returns no hashes
    /// while the group is receiving a snapshot.
    pub(crate) async fn held_parts(&self, group: GroupId) -> io::Result<HeldParts> {
        if self.receiving.lock().contains(&group) {
            return Ok(HeldParts::Hashes(Vec::new()));
        }
        let Some(prefetched) = self.prefetcher.rows(group).await else {
            return Ok(HeldParts::Prefetching);
        };
        let Ok(permit) = ReceivePermit::acquire(self.clone(), group) else {
            return Ok(HeldParts::Hashes(Vec::new()));
        };
        spawn_blocking(move || {
            let staging = &permit.staging;
            staging.keep_partial_file(group)?;
            let partial = staging.read_partial_file(group)?;
            let hashes = partial.hashes().chain(prefetched.hashes());
            let hashes = hashes.copied().collect();
            staging.partial_files.lock().insert(group, partial);
            Ok(HeldParts::Hashes(hashes))
        })
        .await?
    }

    /// Deletes the partial transfers of a group that was removed from this node.
    pub(crate) async fn delete_partial_files(&self, group: GroupId) -> io::Result<()> {
        self.prefetcher.discard(group);
        let permit = ReceivePermit::acquire(self.clone(), group)?;
        spawn_blocking(move || {
            let staging = &permit.staging;
            staging.partial_files.lock().remove(&group);
            for path in [staging.incoming_path(group), staging.partial_path(group)] {
                staging.remove_if_exists(&path)?;
            }
            Ok(())
        })
        .await?
    }

    /// Removes a file if it exists. Blocks.
    fn remove_if_exists(&self, path: &Path) -> io::Result<()> {
        match self.disk.remove(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Keeps the file of an interrupted transfer for the next transfer. If there are two such files, keeps the larger.
    /// Blocks.
    fn keep_partial_file(&self, group: GroupId) -> io::Result<()> {
        let bytes = |path: &Path| match self.disk.open(path) {
            Ok(file) => file.bytes(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(error) => Err(error),
        };
        let (incoming, partial) = (self.incoming_path(group), self.partial_path(group));
        match bytes(&incoming)? {
            0 => Ok(()),
            new if new >= bytes(&partial)? => self.disk.rename(&incoming, &partial),
            _ => self.disk.remove(&incoming),
        }
    }

    /// Reads the group's partial file, and deletes it if it is corrupt. Blocks.
    fn read_partial_file(&self, group: GroupId) -> io::Result<PartialFile> {
        let path = self.partial_path(group);
        match PartialFile::read(&*self.disk, &path) {
            Ok(partial) => Ok(partial),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(PartialFile::default()),
            Err(error) if is_corruption(&error) => {
                self.disk.remove(&path).map(|()| PartialFile::default())
            }
            Err(error) => Err(error),
        }
    }

    /// Starts receiving a group's snapshot. Parts of an interrupted transfer can be reused.
    pub(crate) async fn begin(
        &self,
        group: GroupId,
        meta: Vec<u8>,
    ) -> io::Result<IncomingSnapshot> {
        let permit = ReceivePermit::acquire(self.clone(), group)?;
        let prefetched = self.prefetcher.take(group);
        spawn_blocking(move || {
            let staging = &permit.staging;
            let cached = staging.partial_files.lock().remove(&group);
            let partial = match cached {
                Some(partial) => partial,
                None => {
                    staging.keep_partial_file(group)?;
                    staging.read_partial_file(group)?
                }
            };
            let path = staging.incoming_path(group);
            let writer = StagedWriter::create(&*staging.disk, &path, &meta)?;
            Ok(IncomingSnapshot {
                writer,
                partial,
                prefetched,
                permit,
            })
        })
        .await?
    }

    /// Returns the snapshot that was fully received before the process exited, if any.
    pub(crate) async fn leftover(&self, group: GroupId) -> io::Result<Option<Arc<StagedFile>>> {
        let staging = self.clone();
        spawn_blocking(move || {
            let name = complete_file_name(group);
            let names = staging.disk.list_files(&staging.directory)?;
            if !names.contains(&name) {
                return Ok(None);
            }
            let path = staging.directory.join(name);
            match StagedFile::open(&*staging.disk, path.clone()) {
                Ok(file) => Ok(Some(Arc::new(file))),
                // The state machine is either unchanged or reports by itself that it is not initialized.
                Err(error) if is_corruption(&error) => {
                    tracing::error!(%error, ?path, "deleting a corrupt staged snapshot");
                    staging.disk.remove(&path).map(|()| None)
                }
                Err(error) => Err(error),
            }
        })
        .await?
    }

    /// Returns true if a group's log has purged entries that neither its rows nor a received snapshot include.
    ///
    /// # Errors
    /// Fails if the directory cannot be read.
    pub async fn is_state_missing(
        &self,
        log: &GroupLog,
        durable_index: Option<LogPosition>,
    ) -> io::Result<bool> {
        let is_behind = durable_index.map(|it| it.index) < log.purged().map(|it| it.index);
        Ok(is_behind && self.leftover(log.group()).await?.is_none())
    }

    /// Deletes a snapshot file that is installed or no longer needed.
    pub(crate) async fn delete(&self, file: &StagedFile) -> io::Result<()> {
        let (staging, path) = (self.clone(), file.path().clone());
        spawn_blocking(move || {
            staging.remove_if_exists(&path)?;
            staging.disk.sync_directory(&staging.directory)
        })
        .await?
    }

    fn incoming_path(&self, group: GroupId) -> PathBuf {
        self.directory.join(format!("{group}.arriving"))
    }

    fn partial_path(&self, group: GroupId) -> PathBuf {
        self.directory.join(format!("{group}.broken"))
    }
}

/// The exclusive right to receive and install a group's snapshot.
pub(super) struct ReceivePermit {
    staging: SnapshotStaging,
    group: GroupId,
}

impl ReceivePermit {
    fn acquire(staging: SnapshotStaging, group: GroupId) -> io::Result<Self> {
        let is_free = staging.receiving.lock().insert(group);
        if is_free {
            Ok(Self { staging, group })
        } else {
            Err(io::Error::new(
                io::ErrorKind::ResourceBusy,
                format!("a snapshot of group {group} is already being received"),
            ))
        }
    }
}

impl Drop for ReceivePermit {
    fn drop(&mut self) {
        self.staging.receiving.lock().remove(&self.group);
    }
}

fn is_corruption(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
    )
}

fn complete_file_name(group: GroupId) -> String {
    format!("{group}.whole")
}

/// A snapshot that is being received.
pub(crate) struct IncomingSnapshot {
    writer: StagedWriter,
    partial: PartialFile,
    prefetched: Arc<PrefetchedRows>,
    permit: ReceivePermit,
}

impl IncomingSnapshot {
    pub(crate) async fn put(mut self, part: SnapshotPart) -> io::Result<Self> {
        spawn_blocking(move || {
            let written = self.writer.put(&part);
            self.discard_prefetch_on_error(written)?;
            Ok(self)
        })
        .await?
    }

    /// Loads parts of an interrupted transfer or prefetched rows and combines them into one part. Returns `None` if a
    /// hash is unknown or the combined part exceeds the size limit.
    pub(crate) async fn load_held_parts(
        self,
        hashes: Vec<PartHash>,
    ) -> io::Result<(Self, Option<SnapshotPart>)> {
        spawn_blocking(move || {
            let (mut combined, mut bytes) = (SnapshotPart::default(), 0);
            for hash in &hashes {
                let part = match self.partial.part(hash)? {
                    None => self.discard_prefetch_on_error(self.prefetched.part(hash))?,
                    part => part,
                };
                let Some(part) = part else {
                    return Ok((self, None));
                };
                let rows = part.rows.iter();
                bytes += rows
                    .map(|(key, value)| key.len() + value.len())
                    .sum::<usize>();
                if hashes.len() > 1 && bytes > SNAPSHOT_PART_BYTES_MAX {
                    return Ok((self, None));
                }
                combined.rows.extend(part.rows);
            }
            Ok((self, Some(combined)))
        })
        .await?
    }

    /// Discards the prefetched rows if `outcome` is an error. They may be corrupt or occupy disk space that the next
    /// transfer needs.
    fn discard_prefetch_on_error<T>(&self, outcome: io::Result<T>) -> io::Result<T> {
        outcome.inspect_err(|_| self.permit.staging.prefetcher.discard(self.permit.group))
    }

    /// Syncs the complete file, verifies it by reading it back, and gives it its final name.
    pub(crate) async fn finish(self) -> io::Result<Arc<StagedFile>> {
        spawn_blocking(move || {
            let Self {
                writer,
                partial,
                prefetched,
                permit,
            } = self;
            let (staging, group) = (permit.staging.clone(), permit.group);
            drop(prefetched);
            staging.prefetcher.discard(group);
            writer.finish()?;
            let incoming_path = staging.incoming_path(group);
            let file = StagedFile::open(&*staging.disk, incoming_path.clone())?;
            let complete = staging.directory.join(complete_file_name(group));
            staging.disk.rename(&incoming_path, &complete)?;
            drop(partial);
            staging.remove_if_exists(&staging.partial_path(group))?;
            staging.disk.sync_directory(&staging.directory)?;
            Ok(Arc::new(file.with_final_path(complete, permit)))
        })
        .await?
    }
}

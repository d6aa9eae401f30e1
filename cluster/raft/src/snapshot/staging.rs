//! Where snapshots wait until they are whole, and until they are in their machine.

use std::collections::{HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ringtail_log::Disk;
use ringtail_proto::GroupId;
use ringtail_runtime::spawn_blocking;

use parking_lot::Mutex;

use super::elsewhere::{GatheredRows, Gatherings};
use super::staged_file::{BrokenFile, PartHash, StagedWriter};
use super::{RowsElsewhere, SNAPSHOT_PART_BYTES_MAX, SnapshotPart, StagedFile};

/// A directory for snapshots on their way in.
#[derive(Clone)]
pub struct Staging {
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// Groups whose snapshot is on its way: one at a time, as all have the same file.
    arriving: Arc<Mutex<HashSet<GroupId>>>,
    /// What is held of a group, between the question for it and the transfer that follows.
    read: Arc<Mutex<HashMap<GroupId, BrokenFile>>>,
    gatherings: Arc<Gatherings>,
}

/// What need not be sent of a group.
pub(crate) enum Held {
    /// These parts.
    Parts(Vec<PartHash>),
    /// It is still being read elsewhere; it is worth asking again.
    Gathering,
}

impl Staging {
    /// Makes the directory. Blocks.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn open(disk: Arc<dyn Disk>, directory: &Path) -> io::Result<Self> {
        disk.create_directory(directory)?;
        Ok(Self {
            gatherings: Gatherings::new(Arc::clone(&disk), directory.to_owned()),
            disk,
            directory: directory.to_owned(),
            arriving: Arc::default(),
            read: Arc::default(),
        })
    }

    /// From now on rows are read there first, and peers send the others; only the first one counts.
    pub(crate) fn set_elsewhere(&self, elsewhere: Arc<dyn RowsElsewhere>) {
        self.gatherings.set_elsewhere(elsewhere);
    }

    /// The parts that a broken transfer has left of a group, and rows that were read elsewhere. Nothing is held of a group
    /// whose snapshot is arriving.
    pub(crate) async fn held_parts(&self, group: GroupId) -> io::Result<Held> {
        if self.arriving.lock().contains(&group) {
            return Ok(Held::Parts(Vec::new()));
        }
        let Some(gathered) = self.gatherings.rows(group).await else {
            return Ok(Held::Gathering);
        };
        let Ok(turn) = Turn::take(self.clone(), group) else {
            return Ok(Held::Parts(Vec::new()));
        };
        spawn_blocking(move || {
            let staging = &turn.staging;
            staging.keep_broken(group)?;
            let broken = staging.broken(group)?;
            let hashes = broken.hashes().chain(gathered.hashes());
            let hashes = hashes.copied().collect();
            staging.read.lock().insert(group, broken);
            Ok(Held::Parts(hashes))
        })
        .await?
    }

    /// Drops what is left of transfers of a group that is no longer here.
    pub(crate) async fn drop_group(&self, group: GroupId) -> io::Result<()> {
        self.gatherings.forget(group);
        let turn = Turn::take(self.clone(), group)?;
        spawn_blocking(move || {
            let staging = &turn.staging;
            staging.read.lock().remove(&group);
            for path in [staging.arriving_path(group), staging.broken_path(group)] {
                staging.remove_if_there(&path)?;
            }
            Ok(())
        })
        .await?
    }

    /// Blocks.
    fn remove_if_there(&self, path: &Path) -> io::Result<()> {
        match self.disk.remove(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// What is left of a transfer that broke is kept for the next one: of two, the larger. Blocks.
    fn keep_broken(&self, group: GroupId) -> io::Result<()> {
        let bytes = |path: &Path| match self.disk.open(path) {
            Ok(file) => file.bytes(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(error) => Err(error),
        };
        let (arriving, broken) = (self.arriving_path(group), self.broken_path(group));
        match bytes(&arriving)? {
            0 => Ok(()),
            new if new >= bytes(&broken)? => self.disk.rename(&arriving, &broken),
            _ => self.disk.remove(&arriving),
        }
    }

    /// Blocks.
    fn broken(&self, group: GroupId) -> io::Result<BrokenFile> {
        let path = self.broken_path(group);
        match BrokenFile::read(&*self.disk, &path) {
            Ok(broken) => Ok(broken),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(BrokenFile::default()),
            Err(error) if is_damage(&error) => {
                self.disk.remove(&path).map(|()| BrokenFile::default())
            }
            Err(error) => Err(error),
        }
    }

    /// Begins a file of a group; parts of a transfer that broke can be taken over.
    pub(crate) async fn begin(&self, group: GroupId, meta: Vec<u8>) -> io::Result<Arriving> {
        let turn = Turn::take(self.clone(), group)?;
        let gathered = self.gatherings.take(group);
        spawn_blocking(move || {
            let staging = &turn.staging;
            let read = staging.read.lock().remove(&group);
            let broken = match read {
                Some(broken) => broken,
                None => {
                    staging.keep_broken(group)?;
                    staging.broken(group)?
                }
            };
            let path = staging.arriving_path(group);
            let writer = StagedWriter::create(&*staging.disk, &path, &meta)?;
            Ok(Arriving {
                writer,
                broken,
                gathered,
                turn,
            })
        })
        .await?
    }

    /// The snapshot that had arrived whole when the process ended.
    pub(crate) async fn leftover(&self, group: GroupId) -> io::Result<Option<Arc<StagedFile>>> {
        let staging = self.clone();
        spawn_blocking(move || {
            let name = whole_name(group);
            let names = staging.disk.list_files(&staging.directory)?;
            if !names.contains(&name) {
                return Ok(None);
            }
            let path = staging.directory.join(name);
            match StagedFile::open(&*staging.disk, path.clone()) {
                Ok(file) => Ok(Some(Arc::new(file))),
                // The machine is as it was before, or says itself that it is not whole.
                Err(error) if is_damage(&error) => {
                    tracing::error!(%error, ?path, "what is left of a snapshot is dropped");
                    staging.disk.remove(&path).map(|()| None)
                }
                Err(error) => Err(error),
            }
        })
        .await?
    }

    /// The snapshot is in its machine, or will never be.
    pub(crate) async fn forget(&self, file: &StagedFile) -> io::Result<()> {
        let (staging, path) = (self.clone(), file.path().clone());
        spawn_blocking(move || {
            staging.remove_if_there(&path)?;
            staging.disk.sync_directory(&staging.directory)
        })
        .await?
    }

    fn arriving_path(&self, group: GroupId) -> PathBuf {
        self.directory.join(format!("{group}.arriving"))
    }

    fn broken_path(&self, group: GroupId) -> PathBuf {
        self.directory.join(format!("{group}.broken"))
    }
}

/// The right to receive a group's snapshot, and to take it over.
pub(super) struct Turn {
    staging: Staging,
    group: GroupId,
}

impl Turn {
    fn take(staging: Staging, group: GroupId) -> io::Result<Self> {
        let is_free = staging.arriving.lock().insert(group);
        match is_free {
            true => Ok(Self { staging, group }),
            false => Err(io::Error::new(
                io::ErrorKind::ResourceBusy,
                format!("a snapshot of group {group} is arriving already"),
            )),
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.staging.arriving.lock().remove(&self.group);
    }
}

fn is_damage(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof
    )
}

fn whole_name(group: GroupId) -> String {
    format!("{group}.whole")
}

/// A snapshot on its way in.
pub(crate) struct Arriving {
    writer: StagedWriter,
    broken: BrokenFile,
    gathered: Arc<GatheredRows>,
    turn: Turn,
}

impl Arriving {
    pub(crate) async fn put(mut self, part: SnapshotPart) -> io::Result<Self> {
        spawn_blocking(move || {
            let written = self.writer.put(&part);
            self.without_gathered_after(written)?;
            Ok(self)
        })
        .await?
    }

    /// Parts that a broken transfer has left, or rows from elsewhere, as one part; none when one of them is not held, or
    /// together they are larger than parts are.
    pub(crate) async fn held(
        self,
        hashes: Vec<PartHash>,
    ) -> io::Result<(Self, Option<SnapshotPart>)> {
        spawn_blocking(move || {
            let (mut whole, mut bytes) = (SnapshotPart::default(), 0);
            for hash in &hashes {
                let part = match self.broken.part(hash)? {
                    None => self.without_gathered_after(self.gathered.part(hash))?,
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
                whole.rows.extend(part.rows);
            }
            Ok((self, Some(whole)))
        })
        .await?
    }

    /// After a failure the next transfer does without rows from elsewhere: they may be damaged, or take the room that it needs.
    fn without_gathered_after<T>(&self, outcome: io::Result<T>) -> io::Result<T> {
        outcome.inspect_err(|_| self.turn.staging.gatherings.forget(self.turn.group))
    }

    /// Everything has arrived: it is durable under its final name, and read back once.
    pub(crate) async fn finish(self) -> io::Result<Arc<StagedFile>> {
        spawn_blocking(move || {
            let Self {
                writer,
                broken,
                gathered,
                turn,
            } = self;
            let (staging, group) = (turn.staging.clone(), turn.group);
            drop(gathered);
            staging.gatherings.forget(group);
            writer.finish()?;
            let arrived = staging.arriving_path(group);
            let file = StagedFile::open(&*staging.disk, arrived.clone())?;
            let whole = staging.directory.join(whole_name(group));
            staging.disk.rename(&arrived, &whole)?;
            drop(broken);
            staging.remove_if_there(&staging.broken_path(group))?;
            staging.disk.sync_directory(&staging.directory)?;
            Ok(Arc::new(file.arrived(whole, turn)))
        })
        .await?
    }
}

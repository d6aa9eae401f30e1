//! Merges the spools of stopped nodes into the spool of a new ring.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use ringtail_log::Disk;
use ringtail_proto::NodeId;

use super::{
    SpooledEntry,
    directory::{FileKey, SpoolDirectory},
};

/// The files in the spools of stopped nodes, including the copies that they hold for other nodes. Calls block on disk
/// I/O.
pub struct MergedSpools {
    disk: Arc<dyn Disk>,
    /// An intact copy of each file.
    files: BTreeMap<FileKey, Arc<SpoolDirectory>>,
    /// The number of events in the files.
    pub events: usize,
    /// The number of files that have no intact copy.
    pub damaged: usize,
}

impl MergedSpools {
    /// Reads and verifies the files in these directories. A file and its copy count once.
    ///
    /// # Errors
    /// Fails if a directory or a file cannot be read.
    pub fn read(disk: Arc<dyn Disk>, directories: &[PathBuf]) -> io::Result<Self> {
        let (mut files, mut events, mut damaged) = (BTreeMap::new(), 0, Vec::new());
        for path in directories {
            let (directory, found) = SpoolDirectory::open(Arc::clone(&disk), path)?;
            let directory = Arc::new(directory);
            damaged.extend(found.damaged);
            for (key, header) in found.files {
                if SpooledEntry::decode(&directory.read(key)?).is_err() {
                    damaged.push(key);
                } else if files.insert(key, Arc::clone(&directory)).is_none() {
                    events += header.events;
                }
            }
        }
        damaged.sort_unstable();
        damaged.dedup();
        damaged.retain(|key| !files.contains_key(key));
        Ok(Self {
            disk,
            files,
            events,
            damaged: damaged.len(),
        })
    }

    /// Writes the files to an empty spool, oldest first, as files of `owner`. That node forwards them when it starts.
    ///
    /// # Errors
    /// Fails if a file cannot be read or written.
    pub fn copy_to(&self, path: &Path, owner: NodeId) -> io::Result<()> {
        let (target, _) = SpoolDirectory::open(Arc::clone(&self.disk), path)?;
        let mut files: Vec<_> = self.files.iter().collect();
        files.sort_by_key(|(key, _)| key.file);
        for (file, (key, source)) in (1..).zip(files) {
            target.write(FileKey { owner, file }, &source.read(*key)?)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use ringtail_log::FaultDisk;
    use ringtail_proto::{GroupId, UnixMillis};

    use super::*;

    #[test]
    fn each_file_is_taken_once_from_an_intact_copy() {
        let disk: Arc<dyn Disk> = Arc::new(FaultDisk::new());
        let open = |path: &str| SpoolDirectory::open(Arc::clone(&disk), Path::new(path)).unwrap();
        let write = |path: &str, owner: u64, file: u64, is_intact: bool| {
            let entry = SpooledEntry {
                group: GroupId(1),
                received: UnixMillis(5),
                events: file as usize,
                bytes: Bytes::from_static(b"entry"),
            };
            let mut content = entry.encode().to_vec();
            *content.last_mut().unwrap() ^= u8::from(!is_intact);
            let owner = NodeId(owner);
            open(path)
                .0
                .write(FileKey { owner, file }, &content)
                .unwrap();
        };
        for (path, owner, file, is_intact) in [
            ("/a", 2, 30, true),
            ("/b", 2, 30, true),
            ("/a", 3, 30, true),
            ("/a", 3, 10, false),
            ("/b", 3, 10, true),
            ("/b", 4, 20, false),
        ] {
            write(path, owner, file, is_intact);
        }
        let merged = MergedSpools::read(Arc::clone(&disk), &["/a".into(), "/b".into()]).unwrap();
        assert_eq!((merged.events, merged.damaged), (70, 1));
        merged.copy_to(Path::new("/new"), NodeId(1)).unwrap();
        let files = open("/new").1.files.into_iter();
        let mut files: Vec<_> = files
            .map(|(key, header)| (key.owner.0, key.file, header.events))
            .collect();
        files.sort_unstable();
        assert_eq!(files, [(1, 1, 10), (1, 2, 30), (1, 3, 30)]);
    }
}

//! A small disk for each node, which can be full or slow without affecting the other nodes.

use std::{
    fs::{self, File, OpenOptions},
    path::{Path, PathBuf},
};

use anyhow::Context;
use rustix::{
    fs::{FallocateFlags, fallocate, statvfs},
    io::Errno,
};

use super::sandbox::run_program;

/// The capacity of a node's disk. The sparse image file occupies only the written bytes.
const VOLUME_BYTES: u64 = 3 << 30;

/// A node's own file system in an image file.
#[derive(Debug)]
pub(super) struct NodeVolume {
    root: PathBuf,
    is_mounted: bool,
}

impl NodeVolume {
    /// Creates a mounted volume if `is_separate`, and otherwise a plain folder that can neither fill up nor freeze.
    pub(super) fn create(folder: &Path, slot: u8, is_separate: bool) -> anyhow::Result<Self> {
        let root = folder.join(format!("disk{slot}"));
        fs::create_dir_all(&root)?;
        if is_separate {
            let image = folder.join(format!("disk{slot}.image"));
            File::create(&image)?.set_len(VOLUME_BYTES)?;
            let (image, mount) = (text(&image)?, text(&root)?);
            run_program("mkfs.ext4", &["-q", "-F", "-m", "0", image])?;
            run_program("mount", &["-o", "loop", image, mount])?;
        }
        Ok(Self {
            root,
            is_mounted: is_separate,
        })
    }

    /// Returns the node's data directory.
    pub(super) fn data(&self) -> PathBuf {
        self.root.join("data")
    }

    /// Fills the disk until at most `free_bytes` are free. Call it again if space was freed since.
    pub(super) fn fill(&self, free_bytes: u64) -> anyhow::Result<()> {
        let mut open = OpenOptions::new();
        let ballast = open.create(true).append(true).open(self.ballast())?;
        let mut chunk_bytes_max = u64::MAX;
        loop {
            let stat = statvfs(&self.root)?;
            let available = stat.f_bavail * stat.f_frsize;
            let missing = available.saturating_sub(free_bytes).min(chunk_bytes_max);
            if missing == 0 {
                return Ok(());
            }
            let length = ballast.metadata()?.len();
            match fallocate(&ballast, FallocateFlags::empty(), length, missing) {
                Ok(()) => {}
                // The node took the space first, or the file system needs a block for metadata.
                Err(Errno::NOSPC) => chunk_bytes_max = missing / 2,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Undoes [`Self::fill`].
    pub(super) fn clear(&self) -> anyhow::Result<()> {
        Ok(fs::remove_file(self.ballast())?)
    }

    fn ballast(&self) -> PathBuf {
        self.root.join("ballast")
    }

    /// Saves a copy of the node's current data.
    pub(super) fn save_copy(&self) -> anyhow::Result<()> {
        run_program("cp", &["-a", text(&self.data())?, text(&self.copy_path())?])
    }

    /// Replaces the node's data with the copy from [`Self::save_copy`].
    pub(super) fn restore_copy(&self) -> anyhow::Result<()> {
        self.erase_data()?;
        Ok(fs::rename(self.copy_path(), self.data())?)
    }

    fn copy_path(&self) -> PathBuf {
        self.root.join("copy")
    }

    /// Blocks every write and fsync until the guard is dropped.
    pub(super) fn freeze(&self) -> anyhow::Result<FreezeGuard> {
        run_program("fsfreeze", &["--freeze", text(&self.root)?])?;
        Ok(FreezeGuard(self.root.clone()))
    }

    /// Deletes all of the node's data.
    pub(super) fn erase_data(&self) -> anyhow::Result<()> {
        Ok(fs::remove_dir_all(self.data())?)
    }
}

impl Drop for NodeVolume {
    fn drop(&mut self) {
        if self.is_mounted {
            // If this fails, the end of the namespace unmounts the volume.
            let _ = text(&self.root).and_then(|root| run_program("umount", &["--lazy", root]));
        }
    }
}

/// Keeps a disk frozen until it is dropped.
#[derive(Debug)]
pub(super) struct FreezeGuard(PathBuf);

impl Drop for FreezeGuard {
    fn drop(&mut self) {
        let _ = text(&self.0).and_then(|root| run_program("fsfreeze", &["--unfreeze", root]));
    }
}

fn text(path: &Path) -> anyhow::Result<&str> {
    path.to_str()
        .context("the temporary folder's path is not UTF-8")
}

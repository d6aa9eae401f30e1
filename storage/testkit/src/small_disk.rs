//! A disk that a test can fill.

use std::{
    env,
    fs::{self, File},
    path::Path,
    process::Command,
};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

use crate::skip;

/// A file system in memory, unmounted at the end.
///
/// A filled disk takes its whole size in memory, so a file lock lets only one test on the machine use one at a time.
pub struct SmallDisk {
    directory: tempfile::TempDir,
    _lock: File,
}

impl SmallDisk {
    /// Mounts a disk, and waits until no other test uses one.
    ///
    /// If mounting fails, this marks the test as skipped and returns `None`.
    pub fn mount(megabytes: u32) -> Option<Self> {
        Self::mount_kilobytes(megabytes * 1024)
    }

    /// Like [`Self::mount`], for a disk smaller than a megabyte.
    pub fn mount_kilobytes(kilobytes: u32) -> Option<Self> {
        let directory = tempfile::tempdir().unwrap();
        let mounted = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &format!("size={kilobytes}k")])
            .arg("ringtail-test")
            .arg(directory.path())
            .output();
        if !mounted.is_ok_and(|output| output.status.success()) {
            skip("cannot mount a tmpfs, which needs root");
            return None;
        }
        let lock = File::create(env::temp_dir().join("ringtail-small-disk.lock")).unwrap();
        lock.lock().unwrap();
        Some(Self {
            directory,
            _lock: lock,
        })
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    pub fn free_bytes(&self) -> u64 {
        let stat = statvfs(self.path()).unwrap();
        stat.f_bavail * stat.f_frsize
    }

    /// Fills the disk until at most `free_bytes` are free.
    pub fn fill(&self, free_bytes: u64) {
        let ballast = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.path().join("ballast"))
            .unwrap();
        let mut length = ballast.metadata().unwrap().len();
        // Retry, because concurrent writes may make the allocation fail.
        loop {
            let missing = self.free_bytes().saturating_sub(free_bytes);
            if missing == 0 {
                break;
            }
            if fallocate(&ballast, FallocateFlags::empty(), length, missing).is_ok() {
                length += missing;
            }
        }
    }

    pub fn clear(&self) {
        fs::remove_file(self.path().join("ballast")).unwrap();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A lazy unmount completes as soon as the disk is no longer in use.
        let _ = Command::new("umount")
            .arg("--lazy")
            .arg(self.path())
            .output();
    }
}

//! A disk that a test can fill.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
    process::Command,
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

/// One at a time: it takes memory.
static TURN: Mutex<()> = Mutex::new(());

/// A file system in memory, unmounted at the end.
pub(crate) struct SmallDisk {
    directory: tempfile::TempDir,
    _turn: MutexGuard<'static, ()>,
}

impl SmallDisk {
    /// None where a test may not mount anything.
    pub(crate) fn mount(megabytes: u32) -> Option<Self> {
        let turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
        let directory = tempfile::tempdir().unwrap();
        let mounted = Command::new("mount")
            .args([
                "-t",
                "tmpfs",
                "-o",
                &format!("size={megabytes}m"),
                "ringtail-test",
            ])
            .arg(directory.path())
            .output();
        match mounted.is_ok_and(|output| output.status.success()) {
            true => Some(Self {
                directory,
                _turn: turn,
            }),
            false => {
                // Past the test's own output, which nobody sees when it passes.
                let test = thread::current();
                let test = test.name().unwrap_or_default();
                let said = format!("{test} DID NOT RUN: only root can mount a small disk\n");
                io::stderr().write_all(said.as_bytes()).unwrap();
                None
            }
        }
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    pub(crate) fn free_bytes(&self) -> u64 {
        let stat = statvfs(self.path()).unwrap();
        stat.f_bavail * stat.f_frsize
    }

    /// Leaves at most so many bytes free.
    pub(crate) fn fill(&self, free_bytes: u64) {
        let ballast = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.path().join("ballast"))
            .unwrap();
        let mut length = ballast.metadata().unwrap().len();
        // What others write meanwhile may not leave room for all of it.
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

    pub(crate) fn clear(&self) {
        fs::remove_file(self.path().join("ballast")).unwrap();
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // At once, or as soon as nobody uses it any more.
        let _ = Command::new("umount")
            .arg("--lazy")
            .arg(self.path())
            .output();
    }
}

//! Measurement of free disk space.

use std::{io, path::PathBuf};

/// A source of free space measurements. Tests implement it to simulate a full disk.
pub trait FreeSpace: Send + Sync {
    /// Returns the number of bytes that this process may still write.
    ///
    /// # Errors
    /// Fails if the operating system cannot report it.
    fn free_bytes(&self) -> io::Result<u64>;
}

/// Measures the free space of the file system that holds a directory.
pub struct DiskFreeSpace {
    directory: PathBuf,
}

impl DiskFreeSpace {
    /// Creates a source for the file system that holds `directory`.
    #[must_use]
    pub const fn new(directory: PathBuf) -> Self {
        Self { directory }
    }
}

impl FreeSpace for DiskFreeSpace {
    fn free_bytes(&self) -> io::Result<u64> {
        let stats = rustix::fs::statvfs(&self.directory)?;
        Ok(stats.f_bavail.saturating_mul(stats.f_frsize))
    }
}

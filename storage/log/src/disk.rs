//! The file system abstraction used by the log.

use std::io::{self, IoSlice};
use std::path::Path;
use std::sync::Arc;

/// The file system operations that the log needs. Every method blocks.
pub trait Disk: Send + Sync + 'static {
    /// Creates the directory and its parents. Succeeds if it already exists.
    fn create_directory(&self, directory: &Path) -> io::Result<()>;

    /// Returns the names of the files (not directories) in the directory, in arbitrary order.
    fn list_files(&self, directory: &Path) -> io::Result<Vec<String>>;

    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Creates an empty file, or truncates an existing one.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn DiskFile>>;

    /// Moves a file; durable after [`Disk::sync_directory`] on both directories.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file; durable after [`Disk::sync_directory`].
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Makes created, moved and removed names of the directory durable.
    fn sync_directory(&self, directory: &Path) -> io::Result<()>;
}

/// An open file. Every method blocks.
pub trait DiskFile: Send + Sync + 'static {
    /// Returns the length in bytes.
    fn bytes(&self) -> io::Result<u64>;

    /// Fills the buffer from the offset, or fails with `UnexpectedEof`.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all slices, one after the other, from the offset on.
    fn write_all_at(&self, slices: &mut [IoSlice<'_>], offset: u64) -> io::Result<()>;

    /// Truncates the file to this length in bytes.
    fn truncate(&self, bytes: u64) -> io::Result<()>;

    /// Blocks until all written data is on disk. After an error, the state of the file is unknown.
    fn sync_data(&self) -> io::Result<()>;
}

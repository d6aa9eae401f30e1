//! Sealed history: the values of old rows leave the checkpoint store for immutable files in the archive.
//!
//! A sealed row keeps its key in the store, with a small pointer as its value. [`SealedStore`] follows the pointers, so readers
//! see the same rows as before, and a write simply replaces a pointer. Snapshots and backups copy the pointers.
//!
//! 1. A leader finds old rows with a [`RowSearch`], and [builds](SealedGroup::build) a file from them.
//! 2. Each replica [adopts](SealedGroup::adopt) the file: every row whose value equals the file's becomes a pointer. This never
//!    changes what a reader sees, so it needs no common position in the log.
//! 3. A file is *current* on a replica while each of its values is in use there. Only a file that is not current can hold erased or
//!    expired data, and the leader replaces it.
//! 4. Each replica [releases](SealedGroup::release) the old file before it leaves the manifest: the values that the replica still
//!    needs return to the store.
//!
//! This crate does not decide when these steps run. All calls block.

mod error;
mod file;
mod file_record;
mod group;
mod months;
mod pointer;
mod search;
mod snapshot;
mod store;

pub use error::SealError;
pub use file::{FileOrigin, file_number};
pub use file_record::{FileRecord, FileState, is_current_mark};
pub use group::SealedGroup;
pub use months::month_start;
pub use search::{RowSearch, RowSet};
pub use store::SealedStore;

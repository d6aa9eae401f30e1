//! The store for derived state: the rows of a group and its sites, changed by atomic batches.
//!
//! Pipeline stage: *checkpoint*. A partition's maintenance job commits one batch per site, then calls
//! [`CheckpointStore::persist`] once. Queries and sites that are loading read from snapshots. Every replica keeps the
//! rows of its groups here. All rows of a group can be sent to a peer, replaced by a peer's rows, or removed.
//!
//! The store does not interpret rows: each value begins with a version byte defined by its owner. It does not decide
//! when to persist, and its only background task waits for free space on a full disk.

pub mod conformance;
mod embedded;
mod error;
mod free_space;
mod group_batch;
mod group_key;
mod memory;
mod purge_scope;
mod row_check;
mod site_reader;
mod store;

pub use embedded::{EmbeddedOptions, EmbeddedStore, JournalTail, NamedRows, read_named_copy};
pub use error::StoreError;
pub use free_space::{DiskFreeSpace, FreeSpace};
pub use group_batch::GroupBatch;
pub use group_key::{GROUP_NAME_BYTES_MAX, GroupKey};
pub use memory::MemoryStore;
pub use purge_scope::PurgeScope;
pub use site_reader::SiteReader;
pub use store::{
    CheckpointStore, GroupReplacement, GroupSnapshot, GroupStore, RawRow, VALUE_BYTES_MAX,
    copy_rows,
};

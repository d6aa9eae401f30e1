//! The messages that a site's actor handles.

use std::{any::Any, sync::Arc};

use actix::Message;
use ringtail_checkpoint::SiteReader;
use ringtail_proto::{LogIndex, RowWrite, UnixMillis};

use crate::{error::SiteError, scrub::SiteCopy, site::entry::Slice};

/// Applies slices in order and returns one verdict code for each event.
#[derive(Clone)]
pub(crate) struct Apply {
    /// Shared, so that the message can be resent to a new actor if this one has stopped.
    pub(crate) slices: Arc<[Slice]>,
}

impl Message for Apply {
    type Result = Result<Vec<u8>, SiteError>;
}

/// Requests a view of the state together with the rows of the same moment.
pub(crate) struct View;

impl Message for View {
    type Result = Result<ViewAt<Box<dyn Any + Send + Sync>>, SiteError>;
}

/// A view of a site's in-memory state and its rows as of the same moment.
pub struct ViewAt<V> {
    /// The in-memory state, in the type that the site machine provides.
    pub view: V,
    /// The site's checkpointed rows.
    pub reader: SiteReader,
    /// The view includes all entries of the partition up to this index.
    pub index: LogIndex,
    /// The highest leader timestamp up to that index.
    pub leader_time: UnixMillis,
}

impl ViewAt<Box<dyn Any + Send + Sync>> {
    /// Downcasts the view to the site machine's concrete type.
    pub(crate) fn typed<V: 'static>(self) -> ViewAt<V> {
        let view = self.view.downcast();
        ViewAt {
            view: *view.expect("a site machine returns views of a single type"),
            reader: self.reader,
            index: self.index,
            leader_time: self.leader_time,
        }
    }
}

/// Writes the state to the store if it is dirty.
#[derive(Clone, Copy)]
pub(crate) enum Checkpoint {
    /// The rows are encoded and written on the actor's thread.
    OnActorThread,
    /// The rows are encoded and written on the blocking pool. The sender must limit how many of these run at a time.
    OnBlockingPool,
}

impl Message for Checkpoint {
    type Result = Result<CheckpointSummary, SiteError>;
}

/// A summary of the writes of a checkpoint.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckpointSummary {
    /// The number of rows written or removed, which is 0 if the site was clean.
    pub rows: usize,
    /// The total size of the written values.
    pub value_bytes: u64,
    /// Whether hourly rollups were written, in which case day or month rollups may need an update.
    pub has_hour_rollups: bool,
}

impl CheckpointSummary {
    /// Adds another summary to this one.
    pub(crate) fn add(&mut self, other: Self) {
        self.rows += other.rows;
        self.value_bytes += other.value_bytes;
        self.has_hour_rollups |= other.has_hour_rollups;
    }
}

/// Requests the rows from which background work, such as a day rollup, is computed, and the revision of those rows.
pub(crate) struct BeginRewrite;

impl Message for BeginRewrite {
    type Result = Result<(SiteReader, u64), SiteError>;
}

/// Writes the result of background work unless the rows have changed since it began. Returns true if it was written.
pub(crate) struct FinishRewrite {
    pub(crate) revision: u64,
    pub(crate) writes: Vec<RowWrite>,
}

impl Message for FinishRewrite {
    type Result = Result<bool, SiteError>;
}

/// Stops the actor if the site is clean and was not used after the given time. Returns true if it stopped.
pub(crate) struct Passivate {
    pub(crate) used_at_ms_max: u64,
}

impl Message for Passivate {
    type Result = bool;
}

/// Requests the canonical hash of the site's state, which is equal on all replicas.
pub(crate) struct Hash;

impl Message for Hash {
    type Result = Result<HashAt, SiteError>;
}

/// A canonical hash, and the index of the last entry of the site that it includes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HashAt {
    pub(crate) hash: [u8; 32],
    pub(crate) index: LogIndex,
}

/// Requests a copy of the state together with the rows of the same moment.
pub(crate) struct CloneState;

impl Message for CloneState {
    type Result = Result<SiteCopy, SiteError>;
}

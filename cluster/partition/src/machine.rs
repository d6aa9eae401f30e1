//! The interface between the cluster and the analytics state of a site.

use std::any::Any;

use ringtail_proto::{
    HourStart, LogIndex, RowReadError, RowReader, RowWrite, SiteGeneration, SiteId, UnixMillis,
    Verdict, VisitPart,
    stored::{EventBatch, SiteCommand, SiteErasure, SiteEvents},
};

/// Loads site states and interprets their rows.
///
/// Methods of this trait and of [`SiteMachineState`] must not read a clock, use random numbers, or wait for anything
/// other than the store. Given the same input, two replicas must produce the same state, verdicts and rows.
pub trait SiteMachine: Send + Sync + 'static {
    /// Loads a site's state from its rows. A site without rows is new. `rules` contains the generation's encoded rules
    /// as they were given when it began, and is empty if there are none.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn load(
        &self,
        site: SiteGeneration,
        rules: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Box<dyn SiteMachineState>, SiteMachineError>;

    /// Computes one step of day and month rollups, which do not change any report result. Returns no writes if no work
    /// remains. This runs outside the site's actor, and the rows are written only if no checkpoint happened in the
    /// meantime.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn roll_up(
        &self,
        site: SiteId,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError>;

    /// Recomputes the stored rollups of one period that begins at or after `from`. Returns the writes that correct
    /// them and the end of the period, or `None` if no period is left.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn check_rollups(
        &self,
        _rows: &dyn RowReader,
        _from: HourStart,
    ) -> Result<Option<(Vec<RowWrite>, HourStart)>, SiteMachineError> {
        Ok(None)
    }

    /// Decodes the visit activity of one hour from its [`ringtail_proto::SiteRow::Rows`] row.
    ///
    /// # Errors
    /// Fails if the row cannot be decoded.
    fn visits(&self, row: &[u8]) -> Result<Vec<VisitPart>, SiteMachineError>;
}

/// A site's in-memory state. It is a pure function of the log, since every change goes through [`Self::apply`].
pub trait SiteMachineState: Send + Sync + 'static {
    /// Returns the index of the last entry that the state includes, or 0 for a new site.
    fn applied(&self) -> LogIndex;

    /// Applies one slice of an entry and returns one verdict per event, in order. A command has no verdicts.
    ///
    /// Each slice is delivered once, in log order, and the caller skips entries at or below [`Self::applied`]. An entry
    /// may contain several slices for one site. These arrive consecutively with the same `at`, so an index equal to
    /// [`Self::applied`] is not a duplicate. `rows` contains the site's rows as of its last checkpoint.
    ///
    /// If this method panics, the state is discarded and rebuilt without the entry, and [`Self::skip_poisoned`] is
    /// called.
    ///
    /// # Errors
    /// [`SiteMachineError::Poisoned`] has the same effect as a panic. After [`SiteMachineError::Read`], the state is
    /// rebuilt and the entry is retried for a few seconds. After [`SiteMachineError::Damaged`], the site's entries wait in
    /// the log. Any other error stops the partition on this node.
    fn apply(
        &mut self,
        at: ApplyAt,
        change: SiteChange<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, SiteMachineError>;

    /// Moves the state past an entry that cannot be applied; afterwards [`Self::applied`] is `at.index`.
    fn skip_poisoned(&mut self, at: ApplyAt);

    /// Excludes the people of an erasure from a state that has no events yet.
    fn presume_erased(&mut self, _erasure: &SiteErasure) {}

    /// Returns the information needed to schedule checkpoints. This is called after every change, so it must be cheap.
    fn dirty_state(&self) -> DirtyState;

    /// Returns the writes that update the store from the last checkpoint to this state, including the
    /// [`ringtail_proto::SiteRow::Site`] row with the state's index. Afterwards the state is clean.
    ///
    /// If the store rejects the writes, the state is discarded and rebuilt.
    ///
    /// # Errors
    /// Fails if existing rows that must be merged cannot be read or decoded.
    fn checkpoint(&mut self, rows: &dyn RowReader) -> Result<Vec<RowWrite>, SiteMachineError>;

    /// Like [`Self::checkpoint`], but may leave the site cold, that is, able to apply events without its hot state.
    ///
    /// # Errors
    /// Fails like [`Self::checkpoint`].
    fn checkpoint_and_unload(
        &mut self,
        rows: &dyn RowReader,
    ) -> Result<Vec<RowWrite>, SiteMachineError> {
        self.checkpoint(rows)
    }

    /// Loads the hot state if the site is cold. This is called before [`Self::view`], and a clean state stays clean.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn load_hot_state(&mut self, _rows: &dyn RowReader) -> Result<(), SiteMachineError> {
        Ok(())
    }

    /// Does the deferred work on which a consistent [`Self::view`] depends. A clean state stays clean.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn prepare_view(&mut self, _rows: &dyn RowReader) -> Result<(), SiteMachineError> {
        Ok(())
    }

    /// Returns an estimate of the state's memory. This is called after every change, so it must be cheap.
    fn memory(&self) -> SiteMemory {
        SiteMemory::default()
    }

    /// Returns an immutable view for queries, which is cheap to create (copy-on-write). Data that is not in the view is
    /// in the rows as of the same moment. The creator of the state machine knows the view's concrete type.
    fn view(&self) -> Box<dyn Any + Send + Sync>;

    /// Returns the canonical hash of the state and its rows. Equal sets of accepted events give equal hashes,
    /// regardless of checkpoints, passivation and crashes.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn state_hash(&self, rows: &dyn RowReader) -> Result<[u8; 32], SiteMachineError>;

    /// Returns the hashes by which replicas are compared. A scrub calls this for sites of any size.
    ///
    /// # Errors
    /// Fails if the rows cannot be read or decoded.
    fn replica_hash(&self, rows: &dyn RowReader) -> Result<ReplicaHash, SiteMachineError> {
        self.state_hash(rows).map(ReplicaHash::from)
    }

    /// Returns a copy, which can be hashed while the original applies further entries.
    fn boxed_clone(&self) -> Box<dyn SiteMachineState>;
}

/// The hashes of a site on one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaHash {
    /// Covers all counted data.
    pub exact: [u8; 32],
    /// Covers the data that is equal on all intact replicas even if values were folded.
    pub totals: [u8; 32],
    /// Whether rare values were folded into a remainder, so that `exact` may differ between intact replicas.
    pub has_folded_values: bool,
}

impl From<[u8; 32]> for ReplicaHash {
    fn from(hash: [u8; 32]) -> Self {
        Self {
            exact: hash,
            totals: hash,
            has_folded_values: false,
        }
    }
}

/// The log index and leader timestamp of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ApplyAt {
    /// The entry's index in the partition's log.
    pub index: LogIndex,
    /// The leader timestamp, which decreases only if the partition's time was reset.
    pub leader_time: UnixMillis,
}

/// One change of a site.
#[derive(Clone, Copy, Debug)]
pub enum SiteChange<'a> {
    /// Events of the site.
    Events {
        /// The batch, whose tables the events point into.
        batch: &'a EventBatch,
        /// One of the batch's slices.
        events: &'a SiteEvents,
    },
    /// A command that changes the site's settings or other inputs of `apply`.
    Command(&'a SiteCommand),
}

/// The information about a site's state that is needed to schedule checkpoints.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DirtyState {
    /// The first applied index that the rows do not include, or `None` if the state is clean.
    pub dirty_since: Option<LogIndex>,
    /// The number of late events that wait for the next checkpoint. They wait at most five minutes.
    pub pending_late: usize,
    /// Whether a checkpoint is due immediately, because the list of late events is full or an import has finished.
    pub is_checkpoint_requested: bool,
    /// Whether the state depends on rows that only the next checkpoint writes. No view may be taken until then.
    pub has_unwritten_rows: bool,
}

/// The estimated memory of a site's state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SiteMemory {
    /// The bytes that the state takes now.
    pub bytes: u64,
    /// The bytes that the hot state takes while it is loaded.
    pub hot_state_bytes: u64,
    /// Whether the hot state is unloaded.
    pub is_cold: bool,
    /// Whether a checkpoint could unload the hot state.
    pub can_unload: bool,
}

/// An error of a site's state machine.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SiteMachineError {
    /// A read from the store failed.
    #[error(transparent)]
    Read(#[from] RowReadError),
    /// A row is corrupt.
    #[error("row is damaged: {message}")]
    Damaged {
        /// A description of the damage.
        message: String,
    },
    /// A row was written by a newer binary.
    #[error("row has version {found}, but this binary supports versions up to {known}")]
    Newer {
        /// The version of the row.
        found: u8,
        /// The newest supported version.
        known: u8,
    },
    /// The entry cannot be applied on any replica.
    #[error("entry cannot be applied: {message}")]
    Poisoned {
        /// The reason for the failure.
        message: String,
    },
}

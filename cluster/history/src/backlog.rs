//! The objects that a replica still lacks. A replica is not complete without them, so moves and removals of nodes wait.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use bytes::Bytes;
use ringtail_proto::{
    GroupId, LogIndex,
    stored::{ArchiveObject, ArchiveTable},
};
use tokio::time::Instant;

use crate::{Archiver, HistoryError};

/// The state of a replica's own copy of its group's archive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ArchiveBacklog {
    /// The replica has every obtainable object that the manifest listed at this index. An object is not obtainable if
    /// no peer has it, or if the peers that may have it have failed for [`fetch_wait_ms_max`].
    ///
    /// [`fetch_wait_ms_max`]: crate::HistoryOptions::fetch_wait_ms_max
    pub complete_through: LogIndex,
    /// The number of objects that a peer may have and that could not be fetched promptly. An object that was archived a
    /// moment ago does not count, so this stays 0 in a healthy ring.
    pub waiting: usize,
    /// The number of objects that no peer has. Visits do not count, because the leader writes them again.
    pub lost: usize,
}

/// The results of the attempts to fetch a group's objects.
#[derive(Default)]
pub(crate) struct FetchProgress {
    /// See [`ArchiveBacklog::complete_through`].
    complete_through: LogIndex,
    /// The number of objects that a long round has not tried yet.
    queued: usize,
    failures: BTreeMap<Bytes, FetchFailure>,
}

struct FetchFailure {
    cause: FailureCause,
    /// The time of the first failure with this cause.
    since: Instant,
    last_attempt: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FailureCause {
    /// This node cannot store the object, for example because its disk is full.
    Local,
    /// A peer that may have the object did not send it.
    Peer,
    /// Every peer has answered that it has no intact copy.
    NoCopy,
}

impl Archiver {
    /// Returns the state of the local copy of a group's archive.
    ///
    /// # Errors
    /// Fails if the group is not on this node.
    pub fn backlog(&self, group: GroupId) -> Result<ArchiveBacklog, HistoryError> {
        let (applied, missing) = self.missing_at_applied(group)?;
        let lost = self.lost_objects(group)?.len();
        let mut fetches = self.fetches.lock();
        let progress = fetches.entry(group).or_default();
        progress.record_if_complete(applied, &missing, self.fetch_wait_max());
        let causes = missing.iter().filter_map(|object| progress.cause(object));
        let failing = causes.filter(|cause| *cause != FailureCause::NoCopy);
        Ok(ArchiveBacklog {
            complete_through: progress.complete_through,
            waiting: progress.queued + failing.count(),
            lost,
        })
    }

    /// Returns the backlog of each replica on this node.
    pub fn backlogs(&self) -> impl Iterator<Item = ArchiveBacklog> {
        let groups = self.partitions.hosted().into_iter();
        groups.filter_map(|group| self.backlog(group).ok())
    }

    /// Returns the applied index and the missing objects. The index is read first, so the list covers it.
    pub(crate) fn missing_at_applied(
        &self,
        group: GroupId,
    ) -> Result<(LogIndex, Vec<ArchiveObject>), HistoryError> {
        let applied = self.partitions.group(group)?.applied();
        let applied = applied.map(|position| position.index).unwrap_or_default();
        Ok((applied, self.partitions.missing_objects(group)?))
    }

    pub(crate) fn update_progress(&self, group: GroupId, update: impl FnOnce(&mut FetchProgress)) {
        update(self.fetches.lock().entry(group).or_default());
    }

    pub(crate) const fn fetch_wait_max(&self) -> Duration {
        Duration::from_millis(self.options.fetch_wait_ms_max)
    }
}

impl FetchProgress {
    /// Orders the objects for a round, and forgets the failures of all others. Objects that have failed go last, so
    /// that slow failures cannot use up every round.
    pub(crate) fn begin_round(&mut self, missing: &mut [ArchiveObject]) {
        let paths: BTreeSet<&Bytes> = missing.iter().map(|object| &object.path).collect();
        self.failures.retain(|path, _| paths.contains(path));
        missing.sort_by_key(|object| self.failures.get(&object.path).map(|it| it.last_attempt));
    }

    /// Records the objects that the round has not reached yet.
    pub(crate) fn set_queued(&mut self, queue: &[ArchiveObject]) {
        // The queue is ordered, and `Archiver::backlog` counts the failed objects at its end separately.
        self.queued = queue.partition_point(|object| !self.failures.contains_key(&object.path));
    }

    fn cause(&self, object: &ArchiveObject) -> Option<FailureCause> {
        self.failures.get(&object.path).map(|failure| failure.cause)
    }

    /// Returns true if every peer has answered that it has no intact copy.
    pub(crate) fn has_no_copy(&self, object: &ArchiveObject) -> bool {
        self.cause(object) == Some(FailureCause::NoCopy)
    }

    /// See [`ArchiveBacklog::lost`].
    pub(crate) fn is_lost(&self, object: &ArchiveObject) -> bool {
        self.has_no_copy(object) && object.table() != ArchiveTable::Visits
    }

    pub(crate) fn record_success(&mut self, object: &ArchiveObject) {
        self.failures.remove(&object.path);
    }

    pub(crate) fn record_failure(&mut self, object: &ArchiveObject, error: &HistoryError) {
        let cause = match error {
            HistoryError::NoCopy { .. } => FailureCause::NoCopy,
            HistoryError::NoPeer { .. } => FailureCause::Peer,
            _ => FailureCause::Local,
        };
        let now = Instant::now();
        let earlier = self.failures.get(&object.path);
        let earlier = earlier.filter(|failure| failure.cause == cause);
        let failure = FetchFailure {
            cause,
            since: earlier.map_or(now, |failure| failure.since),
            last_attempt: now,
        };
        self.failures.insert(object.path.clone(), failure);
    }

    /// Records that the replica is complete at `applied`, unless one of the `missing` objects is obtainable.
    pub(crate) fn record_if_complete<'a>(
        &mut self,
        applied: LogIndex,
        missing: impl IntoIterator<Item = &'a ArchiveObject>,
        wait_max: Duration,
    ) {
        let is_unobtainable = |failure: &FetchFailure| match failure.cause {
            FailureCause::Local => false,
            FailureCause::Peer => failure.last_attempt - failure.since >= wait_max,
            FailureCause::NoCopy => true,
        };
        let mut missing = missing.into_iter();
        if missing.all(|object| self.failures.get(&object.path).is_some_and(is_unobtainable)) {
            self.complete_through = self.complete_through.max(applied);
        }
    }
}

//! The archiver, which archives the checkpointed entries of the groups this node leads, fetches objects from other
//! leaders and maintains the archive.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, future::OptionFuture, stream};
use parking_lot::Mutex;
use ringtail_archive::Archive;
use ringtail_partition::{ArchiveState, Partitions};
use ringtail_proto::GroupId;
use ringtail_runtime::boxed;
use tokio::{
    sync::Semaphore,
    task::{AbortHandle, JoinSet},
};

use crate::{
    HistoryError, HistoryOptions, ObjectPeers, RemovalSource, Sealing,
    backlog::FetchProgress,
    free_space::{FreeSpaceGuard, WritePriority},
    group_state::GroupArchiverState,
};

/// The background job that archives the history of this node's groups.
pub struct Archiver {
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive: Arc<Archive>,
    pub(crate) peers: Arc<dyn ObjectPeers>,
    pub(crate) options: HistoryOptions,
    pub(crate) removals: Option<Arc<dyn RemovalSource>>,
    pub(crate) sealing: Option<Sealing>,
    space_guard: Option<FreeSpaceGuard>,
    /// Allows one merge or removal at a time, because each holds all its objects in memory.
    pub(crate) rewrite_permit: Semaphore,
    /// For each group, the purge count up to which all urgent deletions are complete on this node.
    pub(crate) purged: Mutex<BTreeMap<GroupId, u64>>,
    /// The progress of fetching for each group. Unlike the other state of a group, it can be read during a round.
    pub(crate) fetches: Mutex<BTreeMap<GroupId, FetchProgress>>,
    group_states: Mutex<BTreeMap<GroupId, Arc<tokio::sync::Mutex<GroupArchiverState>>>>,
}

/// The work that a round does even if it is not due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForcedWork {
    /// The round does only what is due.
    Nothing,
    /// The round archives all checkpointed entries.
    Log,
    /// The round also updates the visits and the sealed files.
    All,
}

/// The result of one archiver round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ArchiveRound {
    /// The number of log ranges that were archived.
    pub archived_ranges: usize,
    /// The number of objects fetched from peers or recreated locally.
    pub copies: usize,
    /// The number of visit rows written.
    pub visits: usize,
    /// The number of merges that took effect.
    pub merges: usize,
    /// The number of rows removed from objects.
    pub removed_rows: u64,
    /// The number of unreferenced objects that were deleted.
    pub deletes: usize,
    /// The number of groups whose round failed. They are retried.
    pub failures: usize,
}

impl ArchiveRound {
    const fn add(&mut self, other: Self) {
        self.archived_ranges += other.archived_ranges;
        self.copies += other.copies;
        self.visits += other.visits;
        self.merges += other.merges;
        self.removed_rows += other.removed_rows;
        self.deletes += other.deletes;
        self.failures += other.failures;
    }
}

impl Archiver {
    /// Creates an archiver for this node's partitions. `peers` supplies objects if each node has its own archive.
    #[must_use]
    pub fn new(
        partitions: Arc<Partitions>,
        archive: Arc<Archive>,
        peers: Arc<dyn ObjectPeers>,
        options: HistoryOptions,
    ) -> Self {
        Self {
            partitions,
            archive,
            peers,
            options,
            removals: None,
            sealing: None,
            space_guard: None,
            rewrite_permit: Semaphore::new(1),
            purged: Mutex::default(),
            fetches: Mutex::default(),
            group_states: Mutex::default(),
        }
    }

    /// Sets the source of removals. Without one, no rows are removed from the archive.
    #[must_use]
    pub fn with_removals(mut self, removals: Arc<dyn RemovalSource>) -> Self {
        self.removals = Some(removals);
        self
    }

    /// Enables the work on sealed files.
    #[must_use]
    pub fn with_sealing(mut self, sealing: Sealing) -> Self {
        self.sealing = Some(sealing);
        self
    }

    /// Enables free space checks for an archive that shares a disk with the log. See [`FreeSpaceGuard`].
    #[must_use]
    pub fn with_space_guard(mut self, space_guard: FreeSpaceGuard) -> Self {
        self.space_guard = Some(space_guard);
        self
    }

    pub(crate) fn check_free_space(
        &self,
        priority: WritePriority,
        bytes: u64,
    ) -> Result<(), HistoryError> {
        let space_guard = self.space_guard.as_ref();
        space_guard.map_or(Ok(()), |space_guard| space_guard.check(priority, bytes))
    }

    /// Runs rounds for each group until it is aborted. A group that is blocked does not delay the others.
    #[boxed]
    pub async fn run(self: Arc<Self>) {
        let compaction = OptionFuture::from(self.sealing.as_ref().map(Sealing::compact_store));
        tokio::join!(Arc::clone(&self).run_rounds(), compaction);
    }

    async fn run_rounds(self: Arc<Self>) {
        let period = Duration::from_millis(self.options.round_interval_ms);
        let mut ticks = self.partitions.clock().job_timer("archive", period);
        let permits = Arc::new(Semaphore::new(self.options.concurrent_groups_max.max(1)));
        let mut rounds = JoinSet::new();
        let mut running: BTreeMap<GroupId, AbortHandle> = BTreeMap::new();
        loop {
            ticks.tick().await;
            while rounds.try_join_next().is_some() {}
            running.retain(|_, round| !round.is_finished());
            for group in self.groups() {
                running.entry(group).or_insert_with(|| {
                    let (archiver, permits) = (Arc::clone(&self), Arc::clone(&permits));
                    rounds.spawn(async move {
                        let _permit = permits.acquire().await;
                        archiver.round(group, ForcedWork::Nothing).await;
                    })
                });
            }
        }
    }

    /// Runs one round for all groups of this node, a few at a time. With `force`, all checkpointed entries are
    /// archived, even if there are only a few.
    #[boxed]
    pub async fn run_once(&self, force: bool) -> ArchiveRound {
        let forced = if force {
            ForcedWork::All
        } else {
            ForcedWork::Nothing
        };
        let rounds = stream::iter(self.groups()).map(|group| self.round(group, forced));
        let concurrency = self.options.concurrent_groups_max.max(1);
        let mut rounds = std::pin::pin!(rounds.buffer_unordered(concurrency));
        let mut all = ArchiveRound::default();
        while let Some(round) = rounds.next().await {
            all.add(round);
        }
        all
    }

    /// Returns the groups on this node and drops the state of all other groups.
    fn groups(&self) -> BTreeSet<GroupId> {
        let groups = self.partitions.hosted();
        self.group_states
            .lock()
            .retain(|group, _| groups.contains(group));
        self.purged.lock().retain(|group, _| groups.contains(group));
        self.fetches
            .lock()
            .retain(|group, _| groups.contains(group));
        self.forget_unreadable_of_other_groups(&groups);
        groups
    }

    /// Runs one round for a group.
    #[boxed]
    pub async fn round(&self, group: GroupId, forced: ForcedWork) -> ArchiveRound {
        let mut round = ArchiveRound::default();
        let group_state = self.group_state(group);
        let mut group_state = group_state.lock().await;
        if let Err(error) = self
            .process_group(group, forced, &mut group_state, &mut round)
            .await
        {
            // The round may have stored objects that never entered the manifest.
            group_state.listing = None;
            round.failures += 1;
            metrics::counter!("ringtail_archive_failures_total").increment(1);
            tracing::warn!(%group, %error, "archive: a round failed and will be retried");
        }
        round
    }

    /// Waits for the group's current round, and starts no other until the result is dropped.
    pub async fn pause(&self, group: GroupId) -> impl Send + use<> {
        self.group_state(group).lock_owned().await
    }

    pub(crate) fn group_state(
        &self,
        group: GroupId,
    ) -> Arc<tokio::sync::Mutex<GroupArchiverState>> {
        Arc::clone(self.group_states.lock().entry(group).or_default())
    }

    async fn process_group(
        &self,
        group: GroupId,
        forced: ForcedWork,
        group_state: &mut GroupArchiverState,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        // A failure to repair or fetch must not prevent archiving, and that of archiving must not block the later steps.
        let reviewed = self.review_unreadable(group, group_state).await;
        let fetched = self.fetch_missing(group, group_state, round).await;
        let state = self.partitions.archive_state(group)?;
        self.update_metrics(group, &state);
        let archived = match state.leading_term {
            Some(term) => {
                self.archive_due(
                    group,
                    term,
                    forced != ForcedWork::Nothing,
                    group_state,
                    round,
                )
                .await
            }
            None => Ok(()),
        };
        let visits_exported = match state.leading_term {
            Some(term) => {
                self.export_visits(group, term, forced == ForcedWork::All, group_state, round)
                    .await
            }
            None => Ok(()),
        };
        // Remove rows before merging, so that they are not written again.
        let removed = match state.leading_term {
            Some(term) => self.remove_due(group, term, group_state, round).await,
            None => Ok(()),
        };
        let merged = match state.leading_term {
            // A merge would hide files from the division, which tracks them by their paths.
            Some(term) if self.partitions.is_splitting(group) => {
                self.divide(group, term, group_state).await
            }
            Some(term) => self.merge_due(group, term, group_state, round).await,
            None => Ok(()),
        };
        let sealed = self
            .maintain_sealed(
                group,
                state.leading_term,
                forced == ForcedWork::All,
                &mut group_state.sealing,
            )
            .await;
        let cleaned = self
            .collect_garbage(group, state.leading_term, group_state, round)
            .await;
        reviewed
            .and(fetched)
            .and(archived)
            .and(visits_exported)
            .and(removed)
            .and(merged)
            .and(sealed)
            .and(cleaned)
    }

    fn update_metrics(&self, group: GroupId, state: &ArchiveState) {
        let checkpointed = state.checkpointed.unwrap_or_default().0;
        let archived = state.archived.unwrap_or_default().0;
        let lag = if state.has_archivable_entries() {
            checkpointed.saturating_sub(archived)
        } else {
            0
        };
        let group = group.to_string();
        metrics::gauge!("ringtail_archive_unsealed_entries", "group" => group).set(lag as f64);
    }
}

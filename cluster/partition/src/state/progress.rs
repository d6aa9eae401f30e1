//! The progress of a partition and the logic that advances it.

use std::collections::BTreeSet;

use bytes::Bytes;
use ringtail_proto::{
    Generation, LogIndex, SiteGeneration, SiteId, UnixMillis,
    stored::{ArchiveChange, ArchiveTable},
};
use ringtail_raft::LogPosition;

use crate::{
    rows::{
        checkpointed_index::CheckpointedIndex, durable_index_row::DurableIndexRow,
        group_history::GroupHistory, retention_bound::RetentionBound,
    },
    state::{
        active_generations::{ActiveGenerations, is_complete},
        folder_changes::FolderChanges,
        index_runs::IndexRuns,
        last_data_index::LastDataIndex,
        memberships::Memberships,
        positions::Positions,
    },
};

/// The applied, durable and archived progress of a partition.
#[derive(Debug, Default)]
pub(crate) struct PartitionProgress {
    pub(crate) applied: Option<LogPosition>,
    pub(crate) leader_time: UnixMillis,
    pub(crate) memberships: Memberships,
    pub(crate) positions: Positions,
    pub(crate) durable_index: Option<DurableIndexRow>,
    /// The stored row, or its default if there is none.
    pub(crate) checkpointed: CheckpointedIndex,
    /// Set while the log is retained for the archive.
    pub(crate) retention_bound: Option<RetentionBound>,
    /// The group's replicated history.
    pub(crate) history: GroupHistory,
    /// The non-initial generations that are fully built on this replica and can therefore receive entries.
    complete: BTreeSet<SiteGeneration>,
    /// Derived from `complete` and `history`, and recomputed whenever either changes.
    pub(crate) active_generations: ActiveGenerations,
    /// Ended generations whose rows have been removed from this replica.
    removed: BTreeSet<SiteGeneration>,
    /// Archived objects that this node is not known to be able to read.
    pub(crate) missing_objects: BTreeSet<Bytes>,
    pub(crate) folder_changes: FolderChanges,
    /// The entries that still have to be archived.
    pub(crate) unarchived: IndexRuns,
    /// The index of the last entry with site data.
    pub(crate) last_data_index: LastDataIndex,
    /// The index of the last split whose sites have been removed from this replica.
    pub(crate) cleared_split: Option<LogIndex>,
    /// Set when applying an entry failed. No further entries are applied.
    pub(crate) failure: Option<String>,
    /// Set when the partition is closed on this node.
    pub(crate) is_closed: bool,
}

impl PartitionProgress {
    /// Creates the progress from the stored state alone.
    pub(crate) fn new(
        durable_index: Option<DurableIndexRow>,
        history: GroupHistory,
        complete: BTreeSet<SiteGeneration>,
    ) -> Self {
        let mut progress = Self {
            missing_objects: history.manifest.objects().keys().cloned().collect(),
            active_generations: ActiveGenerations::of_history(&history, &complete),
            complete,
            history,
            ..Self::default()
        };
        if let Some(durable_index) = durable_index {
            let position = durable_index.position;
            progress.applied = Some(position);
            progress.leader_time = durable_index.leader_time;
            progress.positions.record(position);
            if let Some(membership) = durable_index.membership.clone() {
                progress.memberships.record(position.index, membership);
            }
            progress.durable_index = Some(durable_index);
        }
        progress
    }
}

impl PartitionProgress {
    /// Starts retaining the log for the archive at the current durable index, unless it is already retained.
    pub(crate) fn retain_for_archive(&mut self) {
        let durable_index = self
            .durable_index
            .as_ref()
            .map(|durable_index| durable_index.position.index);
        self.retention_bound
            .get_or_insert(RetentionBound(durable_index.unwrap_or_default()));
    }

    /// Returns the range between the last archived entry and the first entry that this replica's log is guaranteed to
    /// have.
    pub(crate) fn archive_gap(&self) -> Option<(LogIndex, LogIndex)> {
        let archived = self.history.manifest.archived()?.position.index;
        let RetentionBound(since) = self.retention_bound?;
        (since > archived).then_some((LogIndex(archived.0 + 1), since))
    }

    /// Updates the derived state after the history has changed.
    pub(crate) fn on_history_changed(&mut self) {
        let generations = &self.history.generations;
        let is_live_here = |site: SiteId| {
            let mut live = generations.records(site).iter();
            live.any(|record| {
                let generation = record.generation();
                record.ended.is_none()
                    && is_complete(&self.complete, SiteGeneration { site, generation })
            })
        };
        let live_here: BTreeSet<SiteId> = generations
            .reprocessed()
            .map(|(site, _)| site.site)
            .filter(|site| is_live_here(*site))
            .collect();
        self.history.forget_ended(|site| !live_here.contains(&site));
        self.active_generations = ActiveGenerations::of_history(&self.history, &self.complete);
        if let Some(archived) = self.history.manifest.archived() {
            let index = archived.position.index;
            self.unarchived.forget_through(index);
            self.retain_for_archive();
        }
    }

    /// Records that a generation is fully built.
    pub(crate) fn mark_complete(&mut self, site: SiteGeneration) {
        self.complete.insert(site);
        self.active_generations = ActiveGenerations::of_history(&self.history, &self.complete);
    }

    /// Returns the generations that ended at or below the durable index and may still have rows on this replica.
    pub(crate) fn removable_generations(&self) -> Vec<SiteGeneration> {
        let durable_index = self
            .durable_index
            .as_ref()
            .map(|durable_index| durable_index.position.index);
        let ended = self
            .history
            .generations
            .ended_by(durable_index.unwrap_or_default());
        let is_removable = |site: &SiteGeneration| {
            !self.removed.contains(site) && !self.active_generations.contains(*site)
        };
        ended.filter(is_removable).collect()
    }

    /// Records that the rows of an ended generation have been removed.
    pub(crate) fn mark_removed(&mut self, site: SiteGeneration) {
        self.complete.remove(&site);
        self.removed.insert(site);
    }

    /// Returns true if the rows of all ended generations of a site have been removed from this replica.
    pub(crate) fn has_removed_ended(&self, site: SiteId) -> bool {
        let generations = &self.history.generations;
        let mut all = (0..=generations.last(site).0).map(|generation| SiteGeneration {
            site,
            generation: Generation(generation),
        });
        all.all(|site| generations.is_live(site) || self.removed.contains(&site))
    }

    /// Returns the generations that have begun but are not fully built on this replica.
    pub(crate) fn pending_builds(&self) -> impl Iterator<Item = (SiteGeneration, LogIndex)> {
        let later = self.history.generations.reprocessed();
        let pending_builds = later
            .filter(|(site, record)| record.ended.is_none() && !is_complete(&self.complete, *site));
        pending_builds.map(|(site, record)| (site, record.begin_index))
    }

    /// Marks added objects as missing until they are found, and stops tracking removed objects.
    pub(crate) fn on_objects_changed(&mut self, change: &ArchiveChange) {
        for path in &change.removed {
            self.missing_objects.remove(path);
            self.folder_changes.record(path);
        }
        for object in &change.added {
            self.missing_objects.insert(object.path.clone());
            self.folder_changes.record(&object.path);
        }
    }

    /// Returns the first entry above the durable index that is archived only in a missing object. Visit objects and sealed
    /// files are ignored, because they are written from the rows.
    pub(crate) fn first_missing_above(&self, durable_index: LogIndex) -> Option<LogIndex> {
        let objects = self.history.manifest.objects();
        let missing_objects = self
            .missing_objects
            .iter()
            .filter_map(|path| objects.get(path));
        let missing_objects = missing_objects.filter(|object| {
            !matches!(object.table(), ArchiveTable::Visits | ArchiveTable::Sealed)
        });
        let missing_objects = missing_objects.filter(|object| object.last_index > durable_index.0);
        let first = missing_objects.map(|object| object.first_index).min()?;
        Some(LogIndex(first.max(durable_index.0 + 1)))
    }
}

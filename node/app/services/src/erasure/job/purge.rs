//! The purge phase of an erasure. Once queries no longer see the subject, each node deletes the remaining data from
//! every location and records that in the metadata.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_analytics::SiteView;
use ringtail_archive::{Archive, OrphanPlan};
use ringtail_checkpoint::{PurgeScope, StoreError};
use ringtail_metadata::{
    ERASURES_MAX, Erasure, ErasureLocation, ErasureStage, ErasureSubject, METADATA_GROUP,
    MetadataCommand,
};
use ringtail_proto::{Feature, Generation, GroupId, NodeId, SiteGeneration, SiteId};
use ringtail_runtime::spawn_blocking;

use super::{ErasureError, ErasureJob, log_failure};
use crate::{archive::exclusions, log_flush::flush_logs};

/// The locations that must be purged before the log and the store files, because purging them leaves data in those
/// files.
const FIRST_LOCATIONS: [ErasureLocation; 3] = [
    ErasureLocation::Spool,
    ErasureLocation::State,
    ErasureLocation::Archive,
];

impl ErasureJob {
    /// Runs one purge round for all erasures in the purge phase.
    pub(super) async fn purge(&self) {
        self.export_oldest_erasure();
        if !self.start_round() {
            return;
        }
        // Other nodes depend on this too: only a group's leader can archive its log, and no replica purges the log
        // before that.
        log_failure(
            flush_logs(
                &self.metadata,
                &self.store,
                &self.partitions,
                &self.archive_service,
                &self.changed_groups(),
            )
            .await,
        );
        let mut before = Vec::new();
        for location in FIRST_LOCATIONS.into_iter().chain([ErasureLocation::Mirror]) {
            log_failure(self.purge_location(location, &before).await);
            before.push(location);
        }
        log_failure(self.purge_log().await);
        log_failure(self.purge_store().await);
    }

    /// Returns the groups in which an erasure has changed visits that may still be in the archive.
    fn changed_groups(&self) -> BTreeSet<GroupId> {
        let due = self.due(ErasureLocation::Archive, &[]).into_iter();
        let changed = due.filter(|erasure| {
            erasure
                .in_place
                .as_ref()
                .is_none_or(|change| !change.hours.is_empty())
        });
        changed
            .map(|erasure| self.partitions.slots().group_of(erasure.site))
            .collect()
    }

    /// Exports the request time of the oldest open erasure as a gauge, or 0 if there is none.
    fn export_oldest_erasure(&self) {
        let erasures = self.metadata.view().erasures();
        let open = erasures.iter().filter(|erasure| erasure.is_open());
        let oldest = open.map(|erasure| erasure.requested_at.0 / 1_000).min();
        metrics::gauge!("ringtail_erasure_oldest_unix_seconds")
            .set(oldest.unwrap_or_default() as f64);
    }

    /// Admits the next batch if it is due, and returns true if a round should run.
    fn start_round(&self) -> bool {
        let (erasures, now) = (self.metadata.view().erasures(), self.clock.elapsed());
        let ready = erasures
            .iter()
            .filter(|erasure| erasure.stage == ErasureStage::Clearing);
        let expects_more = erasures.iter().any(|erasure| erasure.is_visible());
        for begun in ready.clone().filter(|erasure| !erasure.cleared.is_empty()) {
            self.residue.schedule.lock().follow(begun.id, now);
        }
        let ready = ready.map(|erasure| erasure.id).collect();
        self.residue.schedule.lock().admit(ready, expects_more, now);
        let purging = self.purging_erasures();
        let count = self.metadata.view().partition_count();
        // A split copies entries to newer segments of the log.
        let has_split =
            std::mem::replace(&mut *self.residue.partition_count.lock(), count) != count;
        self.residue.retain(if has_split { &[] } else { &purging });
        let purged = purging.iter().flat_map(|erasure| erasure.cleared.values());
        self.residue
            .schedule
            .lock()
            .start_round(purged.map(BTreeMap::len).sum(), now)
    }

    fn purging_erasures(&self) -> Vec<Arc<Erasure>> {
        let (mut erasures, schedule) = (
            self.metadata.view().erasures(),
            self.residue.schedule.lock(),
        );
        let view = self.metadata.view();
        let split = view.split();
        erasures.retain(|erasure| {
            // During a split, a site's data is in two partitions.
            let is_splitting = split
                .as_ref()
                .is_some_and(|it| it.involves(view.group_of(erasure.site)));
            erasure.stage == ErasureStage::Clearing
                && schedule.is_admitted(erasure.id)
                && !is_splitting
        });
        erasures
    }

    /// Returns the erasures for which this node has purged all locations in `before`, but not `location`.
    fn due(&self, location: ErasureLocation, before: &[ErasureLocation]) -> Vec<Arc<Erasure>> {
        let mut due = self.purging_erasures();
        due.retain(|erasure| {
            let mut before = before.iter();
            !erasure.is_cleared(self.node, location)
                && before.all(|location| erasure.is_cleared(self.node, *location))
        });
        due
    }

    /// Purges a location for the erasures that have finished the locations in `before`.
    async fn purge_location(
        &self,
        location: ErasureLocation,
        before: &[ErasureLocation],
    ) -> Result<(), ErasureError> {
        let mut purged = Vec::new();
        for erasure in self.due(location, before) {
            let outcome = self.purge_subject(&erasure, location).await;
            log_failure(outcome.map(|is_purged| purged.extend(is_purged.then_some(erasure))));
        }
        self.record_purged(&purged, location).await
    }

    /// Purges a location for one erasure. Returns `true` if no data of the subject remains there.
    async fn purge_subject(
        &self,
        erasure: &Erasure,
        location: ErasureLocation,
    ) -> Result<bool, ErasureError> {
        let group = self.partitions.slots().group_of(erasure.site);
        if matches!(location, ErasureLocation::State | ErasureLocation::Archive)
            && !self.has_left_former_partitions(erasure.site).await?
        {
            return Ok(false);
        }
        Ok(match location {
            ErasureLocation::Spool => {
                let oldest = self.router.oldest_spooled();
                oldest.is_none_or(|oldest| oldest > erasure.until)
            }
            ErasureLocation::State => {
                let is_purged = self.is_state_purged(group, erasure).await?;
                if is_purged {
                    // Partially received snapshots are older than the local state and may contain the subject.
                    self.raft.delete_partial_snapshots(group).await?;
                }
                is_purged
            }
            ErasureLocation::Archive => {
                let is_purged = self.is_archive_purged(group, erasure).await?;
                if is_purged && let Some(archiver) = self.archive_service.archiver() {
                    archiver.purge_sealed_cache(group);
                }
                is_purged
            }
            ErasureLocation::Mirror => {
                let (site, desired) = (erasure.site, self.desired_generations(erasure.site));
                let before = erasure.cleared.get(&self.node);
                let before = before.and_then(|locations| locations.get(&ErasureLocation::Archive));
                let decided = before.copied();
                self.is_change_mirrored(group, erasure)?
                    && self
                        .mirror_service
                        .has_only_generations(site, &desired, decided)
                        .await
            }
            ErasureLocation::Log | ErasureLocation::Store => false,
        })
    }

    async fn record_purged(
        &self,
        erasures: &[Arc<Erasure>],
        location: ErasureLocation,
    ) -> Result<(), ErasureError> {
        let node = self.node;
        for erasure in erasures {
            tracing::info!(erasure = %erasure.id, location = location.name(), "erase: location purged");
        }
        if self.metadata.view().has_feature(Feature::BatchedPurges) {
            for batch in erasures.chunks(ERASURES_MAX) {
                let erasures = batch.iter().map(|erasure| erasure.id).collect();
                self.execute(MetadataCommand::RecordAllCleared {
                    erasures,
                    node,
                    location,
                })
                .await?;
            }
        } else {
            for erasure in erasures.iter().map(|erasure| erasure.id) {
                self.execute(MetadataCommand::RecordCleared {
                    erasure,
                    node,
                    location,
                })
                .await?;
            }
        }
        Ok(())
    }

    /// Returns `true` if this node hosts the group or is assigned to host it.
    pub(super) fn is_hosted(&self, group: GroupId) -> bool {
        let desired = self.metadata.view().hosted_by(self.node);
        desired.contains(&group) || self.partitions.hosted().contains(&group)
    }

    /// Returns the nodes that host the group or are assigned to host it.
    fn hosts(&self, group: GroupId) -> Vec<NodeId> {
        let placement = self.metadata.view().placement();
        let group_placement = placement.get(&group);
        group_placement
            .map(|group_placement| group_placement.hosts.clone())
            .unwrap_or_default()
    }

    /// Returns the desired generations of a site. The set is empty if the site is deleted.
    fn desired_generations(&self, site: SiteId) -> BTreeSet<Generation> {
        let metadata_view = self.metadata.view();
        match (metadata_view.site(site), metadata_view.generation_set(site)) {
            (None, _) => BTreeSet::new(),
            (Some(_), None) => BTreeSet::from([Generation(0)]),
            (Some(_), Some(generation_set)) => {
                let desired = generation_set.desired_generations().into_iter();
                desired
                    .map(|record| Generation(record.generation))
                    .collect()
            }
        }
    }

    async fn is_state_purged(
        &self,
        group: GroupId,
        erasure: &Erasure,
    ) -> Result<bool, ErasureError> {
        if !self.is_hosted(group) {
            if self.replica_manager.is_orphaned(group) {
                return Ok(false);
            }
            // The group may still move here, with the state of its current hosts.
            return Ok(is_purged_by(
                erasure,
                &self.hosts(group),
                ErasureLocation::State,
            ));
        }
        let site = erasure.site;
        let live = self.partitions.generations(site)?.live;
        let has_others = !live.is_subset(&self.desired_generations(site));
        if let Some(change) = &erasure.in_place {
            if self.partitions.archive_state(group)?.checkpointed < Some(change.index) {
                return Ok(false);
            }
            let generation = Generation(change.generation);
            if live.contains(&generation) {
                let found = self
                    .partitions
                    .view::<SiteView>(SiteGeneration { site, generation });
                let found = found.await?;
                if !found.view.has_erased(&exclusions(erasure), &found.reader)? {
                    return Err(ErasureError::StepSkipped(erasure.id));
                }
            }
        }
        Ok(!has_others && self.partitions.has_removed_ended(site)?)
    }

    /// Returns false if the mirror still lacks hours that an erasure changed in place. Only the group's hosts know that.
    fn is_change_mirrored(&self, group: GroupId, erasure: &Erasure) -> Result<bool, ErasureError> {
        match &erasure.in_place {
            Some(change) if !change.hours.is_empty() && self.is_hosted(group) => {
                Ok(!self.partitions.awaits_mirror(group, change.index)?)
            }
            _ => Ok(true),
        }
    }

    async fn is_archive_purged(
        &self,
        group: GroupId,
        erasure: &Erasure,
    ) -> Result<bool, ErasureError> {
        if !self.archive_service.is_enabled() {
            return Ok(true);
        }
        let (Some(archiver), Some(archive)) = (
            self.archive_service.archiver(),
            self.archive_service.archive(),
        ) else {
            return Ok(false);
        };
        if !self.is_hosted(group) {
            return self.delete_orphaned_objects(group, erasure, &archive).await;
        }
        // The old rows are removed by now, so no generation counts the subject after the checkpointed index.
        let checkpointed = self.partitions.archive_state(group)?.checkpointed;
        let through = *self
            .residue
            .checkpointed
            .lock()
            .entry(erasure.id)
            .or_insert(checkpointed.unwrap_or_default());
        Ok(archiver.is_removal_complete(erasure.site, erasure.id.0, through)?)
    }

    /// Deletes the archive objects left from a group that this node no longer hosts, once its current hosts no longer
    /// need them.
    async fn delete_orphaned_objects(
        &self,
        group: GroupId,
        erasure: &Erasure,
        archive: &Archive,
    ) -> Result<bool, ErasureError> {
        if !self.archive_service.is_local() {
            return Ok(true);
        }
        if !is_purged_by(erasure, &self.hosts(group), ErasureLocation::Archive) {
            return Ok(false);
        }
        let orphans = OrphanPlan::find(archive, group, &BTreeMap::new(), u64::MAX).await?;
        for object in &orphans.objects {
            archive.delete(&object.path).await?;
        }
        Ok(true)
    }

    /// Closes the active log segment, then waits over later rounds until it and all earlier segments are purged.
    async fn purge_log(&self) -> Result<(), ErasureError> {
        let mut due = self.due(ErasureLocation::Log, &FIRST_LOCATIONS);
        // Events spooled on other nodes can still enter this node's log.
        let nodes = self.metadata.view().nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        let members: Vec<NodeId> = members.map(|node| node.id).collect();
        let log = self.raft.log();
        let mut has_closed_early = false;
        due.retain(|erasure| {
            let is_due = is_purged_by(erasure, &members, ErasureLocation::Spool);
            // Another node may be down for days, so let the log drop the entries that it has now.
            if !is_due && self.residue.closed_early.lock().insert(erasure.id) {
                let _ended = log.end_segment();
                has_closed_early = true;
            }
            is_due
        });
        if has_closed_early || !due.is_empty() {
            // A tail that is kept for another member may contain the subject.
            self.raft.purge_tails().await?;
        }
        let is_new = |erasure: &&Arc<Erasure>| {
            let segments = self.residue.segments.lock();
            !segments.contains_key(&erasure.id)
        };
        if due.iter().any(|erasure| is_new(&erasure)) {
            let ended = log.end_segment();
            let mut segments = self.residue.segments.lock();
            for erasure in &due {
                segments.entry(erasure.id).or_insert(ended);
            }
            return Ok(());
        }
        let first = log.first_segment();
        due.retain(|erasure| {
            self.residue
                .segments
                .lock()
                .get(&erasure.id)
                .is_some_and(|last| *last < first)
        });
        if due.is_empty() {
            return Ok(());
        }
        let log = Arc::clone(log);
        let removed = spawn_blocking(move || log.remove_kept()).await;
        removed.map_err(|_| ErasureError::Stopping)??;
        self.record_purged(&due, ErasureLocation::Log).await
    }

    /// Rewrites the store's files of the affected sites, once for all erasures that are due.
    async fn purge_store(&self) -> Result<(), ErasureError> {
        let due = self.due(ErasureLocation::Store, &FIRST_LOCATIONS);
        let is_batch_incomplete = self.due(ErasureLocation::Store, &[]).len() > due.len();
        if due.is_empty()
            || is_batch_incomplete
                && self
                    .residue
                    .schedule
                    .lock()
                    .is_batch_recent(self.clock.elapsed())
        {
            return Ok(());
        }
        let store = Arc::clone(&self.store);
        // The state may have been purged before a split, whose parent then holds the removed values.
        let (candidates, mut due) = (due, Vec::new());
        for erasure in candidates {
            if self.has_left_former_partitions(erasure.site).await? {
                due.push(erasure);
            }
        }
        if due.is_empty() {
            return Ok(());
        }
        let slots = self.partitions.slots();
        let mut by_group = BTreeMap::<_, Vec<_>>::new();
        for erasure in &due {
            by_group
                .entry(slots.group_of(erasure.site))
                .or_default()
                .push(erasure);
        }
        let scopes = by_group.into_iter().map(|(group, erasures)| {
            let sites = erasures.iter().map(|it| it.site).collect();
            // Named rows hold a site's rules. They contain no personal data except the hashes in the site's exclusions.
            let with_named_rows = erasures.iter().any(|it| it.subject == ErasureSubject::Site);
            (
                group,
                PurgeScope::Sites {
                    sites,
                    with_named_rows,
                },
            )
        });
        let scopes = scopes.chain([(METADATA_GROUP, PurgeScope::All)]).collect();
        let purged = spawn_blocking(move || store.purge(&scopes)).await;
        let purged = purged.map_err(|_| ErasureError::Stopping)?;
        self.node_health.set_erasure_required_bytes(match &purged {
            Err(StoreError::Full { reserve_bytes, .. }) => *reserve_bytes,
            _ => 0,
        });
        if purged? {
            self.record_purged(&due, ErasureLocation::Store).await?;
        }
        Ok(())
    }
}

fn is_purged_by(erasure: &Erasure, nodes: &[NodeId], location: ErasureLocation) -> bool {
    let mut nodes = nodes.iter();
    nodes.all(|node| erasure.is_cleared(*node, location))
}

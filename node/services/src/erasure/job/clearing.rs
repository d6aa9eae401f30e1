//! What every node does once a subject is found by no question any more: it clears the places where something may be left of
//! them, and says so.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_archive::{Archive, OrphanPlan};
use ringtail_checkpoint::StoreError;
use ringtail_metadata::{MetadataCommand, Erasure, ErasureLocation, ErasureStage};
use ringtail_proto::{Generation, GroupId, NodeId, SiteId};
use ringtail_runtime::spawn_blocking;

use super::{Eraser, ErasingError, note};

/// What has to be cleared before the log and the files of the store: clearing it leaves traces there.
const BEFORE_FILES: [ErasureLocation; 3] = [
    ErasureLocation::Spool,
    ErasureLocation::State,
    ErasureLocation::Archive,
];

impl Eraser {
    /// One look at all that is to be cleared in the ring.
    pub(super) async fn clear(&self) {
        self.show_oldest();
        let clearing = self.clearing();
        self.traces.keep_only(&clearing);
        if clearing.is_empty() || !self.traces.is_round_due(&clearing) {
            return;
        }
        // Also for the sake of others: only who leads a group can seal it, and no log goes before.
        note(self.hurry().await);
        for erasure in &clearing {
            note(self.clear_places(erasure).await);
        }
        note(self.clear_log().await);
        note(self.clear_store().await);
    }

    /// When the oldest erasure that is not done was asked for; 0 when all are.
    fn show_oldest(&self) {
        let erasures = self.metadata.view().erasures();
        let open = erasures.iter().filter(|erasure| erasure.is_open());
        let oldest = open.map(|erasure| erasure.requested_at.0 / 1_000).min();
        metrics::gauge!("ringtail_erasure_oldest_unix_seconds")
            .set(oldest.unwrap_or_default() as f64);
    }

    /// Clears one place after the other, up to the first one that has to wait.
    async fn clear_places(&self, erasure: &Erasure) -> Result<(), ErasingError> {
        for place in BEFORE_FILES.into_iter().chain([ErasureLocation::Mirror]) {
            let is_done = erasure.is_cleared(self.node, place);
            if !is_done && !self.clear_place(erasure, place).await? {
                break;
            }
        }
        Ok(())
    }

    fn clearing(&self) -> Vec<Arc<Erasure>> {
        let mut erasures = self.metadata.view().erasures();
        erasures.retain(|erasure| erasure.stage == ErasureStage::Clearing);
        erasures
    }

    /// Those whose places before the files are clear here, and one place of the files is not.
    fn due(&self, place: ErasureLocation, before: &[ErasureLocation]) -> Vec<Arc<Erasure>> {
        let mut due = self.clearing();
        due.retain(|erasure| {
            let mut before = before.iter();
            !erasure.is_cleared(self.node, place)
                && before.all(|place| erasure.is_cleared(self.node, *place))
        });
        due
    }

    /// Writes, seals and gives up the log of everything now instead of when it is due.
    async fn hurry(&self) -> Result<(), ErasingError> {
        self.metadata.advance_durable_index(Arc::clone(&self.store)).await?;
        self.partitions.checkpoint_all().await?;
        if let Some(archivist) = self.past.archivist() {
            archivist.run_once(true).await;
            self.partitions.checkpoint_all().await?;
        }
        Ok(())
    }

    /// True when nothing is left of the subject in a place.
    async fn clear_place(
        &self,
        erasure: &Erasure,
        place: ErasureLocation,
    ) -> Result<bool, ErasingError> {
        let group = self.partitions.slots().group_of(erasure.site);
        let is_clear = match place {
            ErasureLocation::Spool => {
                let oldest = self.router.oldest_spooled();
                oldest.is_none_or(|oldest| oldest > erasure.until)
            }
            ErasureLocation::State => {
                let is_clear = self.is_state_clear(group, erasure)?;
                if is_clear {
                    // What broke off on its way here is older than what is here.
                    self.raft.delete_partial_snapshots(group).await?;
                }
                is_clear
            }
            ErasureLocation::Archive => self.is_archive_clear(group, erasure).await?,
            ErasureLocation::Mirror => {
                let (site, wanted) = (erasure.site, self.wanted(erasure.site));
                let before = erasure.cleared.get(&self.node);
                let before = before.and_then(|places| places.get(&ErasureLocation::Archive));
                let decided = before.copied();
                self.mirroring.has_only(site, &wanted, decided).await
            }
            ErasureLocation::Log | ErasureLocation::Store => false,
        };
        if is_clear {
            self.note(erasure, place).await?;
        }
        Ok(is_clear)
    }

    async fn note(&self, erasure: &Erasure, place: ErasureLocation) -> Result<(), ErasingError> {
        let (erasure, node) = (erasure.id, self.node);
        tracing::info!(%erasure, place = place.name(), "erase: cleared");
        self.execute(MetadataCommand::RecordCleared {
            erasure,
            node,
            location: place,
        })
        .await
    }

    /// True for a group that this node has, or has to have.
    fn is_here(&self, group: GroupId) -> bool {
        let wanted = self.metadata.view().hosted_by(self.node);
        wanted.contains(&group) || self.partitions.hosted().contains(&group)
    }

    /// The nodes that have a group, or have to have it.
    fn hosts(&self, group: GroupId) -> Vec<NodeId> {
        let placement = self.metadata.view().placement();
        let place = placement.get(&group);
        place.map(|place| place.hosts.clone()).unwrap_or_default()
    }

    /// The generations that a site is to have; none when it is deleted.
    fn wanted(&self, site: SiteId) -> BTreeSet<Generation> {
        let directory = self.metadata.view();
        match (directory.site(site), directory.generation_set(site)) {
            (None, _) => BTreeSet::new(),
            (Some(_), None) => BTreeSet::from([Generation(0)]),
            (Some(_), Some(past)) => {
                let wanted = past.desired_generations().into_iter();
                wanted.map(|record| Generation(record.generation)).collect()
            }
        }
    }

    fn is_state_clear(&self, group: GroupId, erasure: &Erasure) -> Result<bool, ErasingError> {
        if !self.is_here(group) {
            if self.hosting.is_orphaned(group) {
                return Ok(false);
            }
            // It may come here yet, and what comes then is what they have.
            return Ok(is_cleared_by(
                erasure,
                &self.hosts(group),
                ErasureLocation::State,
            ));
        }
        let site = erasure.site;
        let live = self.partitions.generations(site)?.live;
        let has_others = !live.is_subset(&self.wanted(site));
        Ok(!has_others && self.partitions.has_removed_ended(site)?)
    }

    async fn is_archive_clear(
        &self,
        group: GroupId,
        erasure: &Erasure,
    ) -> Result<bool, ErasingError> {
        if !self.past.is_archived() {
            return Ok(true);
        }
        let (Some(archivist), Some(archive)) = (self.past.archivist(), self.past.archive()) else {
            return Ok(false);
        };
        if !self.is_here(group) {
            return self.forget_objects(group, erasure, &archive).await;
        }
        // Rows are removed up to here, so everything before is settled: whoever counted the subject has ended by then.
        let settled = self.partitions.archive_state(group)?.checkpointed;
        let through = *self
            .traces
            .settled
            .lock()
            .entry(erasure.id)
            .or_insert(settled.unwrap_or_default());
        Ok(archivist.is_removal_complete(erasure.site, erasure.id.0, through)?)
    }

    /// A node that had the group once may have its objects yet. They go when those who have it now need them no more.
    async fn forget_objects(
        &self,
        group: GroupId,
        erasure: &Erasure,
        archive: &Archive,
    ) -> Result<bool, ErasingError> {
        if !self.past.is_own() {
            return Ok(true);
        }
        if !is_cleared_by(erasure, &self.hosts(group), ErasureLocation::Archive) {
            return Ok(false);
        }
        let left = OrphanPlan::find(archive, group, &BTreeMap::new(), u64::MAX).await?;
        for object in &left.objects {
            archive.delete(&object.path).await?;
        }
        Ok(true)
    }

    /// Ends the segment that is being written, and waits until it and all before it have left the log.
    async fn clear_log(&self) -> Result<(), ErasingError> {
        let mut due = self.due(ErasureLocation::Log, &BEFORE_FILES);
        // What another node has spooled comes into the log here.
        let nodes = self.metadata.view().nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        let members: Vec<NodeId> = members.map(|node| node.id).collect();
        due.retain(|erasure| is_cleared_by(erasure, &members, ErasureLocation::Spool));
        let log = self.raft.log();
        let is_new = |erasure: &&Arc<Erasure>| {
            let segments = self.traces.segments.lock();
            !segments.contains_key(&erasure.id)
        };
        if due.iter().any(|erasure| is_new(&erasure)) {
            let ended = log.end_segment();
            let mut segments = self.traces.segments.lock();
            for erasure in &due {
                segments.entry(erasure.id).or_insert(ended);
            }
            return Ok(());
        }
        let first = log.first_segment();
        for erasure in &due {
            let last = self.traces.segments.lock().get(&erasure.id).copied();
            if last.is_none_or(|last| first <= last) {
                continue;
            }
            let log = Arc::clone(log);
            let removed = spawn_blocking(move || log.remove_kept()).await;
            removed.map_err(|_| ErasingError::Stopping)??;
            self.note(erasure, ErasureLocation::Log).await?;
        }
        Ok(())
    }

    /// Rewrites the store's files, once for all.
    async fn clear_store(&self) -> Result<(), ErasingError> {
        let due = self.due(ErasureLocation::Store, &BEFORE_FILES);
        if due.is_empty() {
            return Ok(());
        }
        let store = Arc::clone(&self.store);
        let forgotten = spawn_blocking(move || store.purge_removed()).await;
        let forgotten = forgotten.map_err(|_| ErasingError::Stopping)?;
        self.vitals.set_erasure_required_bytes(match &forgotten {
            Err(StoreError::Full { reserve_bytes, .. }) => *reserve_bytes,
            _ => 0,
        });
        if forgotten? {
            for erasure in &due {
                self.note(erasure, ErasureLocation::Store).await?;
            }
        }
        Ok(())
    }
}

fn is_cleared_by(erasure: &Erasure, nodes: &[NodeId], place: ErasureLocation) -> bool {
    let mut nodes = nodes.iter();
    nodes.all(|node| erasure.is_cleared(*node, place))
}

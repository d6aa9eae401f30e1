//! Objects of which the ring has no intact copy, and the acceptance of their loss.

use ringtail_proto::{
    GroupId, SiteId,
    stored::{ArchiveObject, ArchiveTable, CarriedRemoval},
};

use crate::{Archiver, HistoryError, Removal, proposal::ProposedChange};

impl Archiver {
    /// Returns the objects of a group that cannot be read and that no peer has.
    ///
    /// # Errors
    /// Fails if the group is not on this node.
    pub fn lost_objects(&self, group: GroupId) -> Result<Vec<ArchiveObject>, HistoryError> {
        // All nodes read the same copy of a shared archive.
        if self.archive.options().location.is_shared() {
            return self.unreadable_objects(group);
        }
        let mut missing = self.partitions.missing_objects(group)?;
        let fetches = self.fetches.lock();
        let progress = fetches.get(&group);
        missing.retain(|object| progress.is_some_and(|progress| progress.is_lost(object)));
        Ok(missing)
    }

    /// Removes a lost object from the manifest. Records that `sites` lack events, so that no generation is built from the
    /// rest. Returns false if this node does not lead the group, if the object is no longer listed, or if it is a sealed
    /// file whose rows cannot be rebuilt.
    ///
    /// # Errors
    /// Fails if the group is not on this node or the outcome is unknown.
    pub async fn accept_loss(
        &self,
        group: GroupId,
        object: &ArchiveObject,
        sites: &[SiteId],
    ) -> Result<bool, HistoryError> {
        let _paused = self.pause(group).await;
        let Some(term) = self.partitions.archive_state(group)?.leading_term else {
            return Ok(false);
        };
        let loss = |site: &SiteId| CarriedRemoval {
            site: site.0,
            removal: Removal::ACCEPTED_LOSS,
            has_taken: true,
            ..CarriedRemoval::default()
        };
        // Visits are derived from the store, so the leader writes them again.
        let is_visits = object.table() == ArchiveTable::Visits;
        // The replicas that need a sealed file are rebuilt from the events.
        let is_sealed = object.table() == ArchiveTable::Sealed;
        if is_sealed && !self.has_all_events(group)? {
            tracing::error!(%group, path = ?object.path, "archive: cannot give up a sealed file, because the group's archive lacks events; restore the file");
            return Ok(false);
        }
        let has_events = !is_visits && !is_sealed;
        let change = ProposedChange {
            removed: vec![object.path.clone()],
            progress: sites.iter().filter(|_| has_events).map(loss).collect(),
            // The readable part of the file may hold erased data.
            purges: is_sealed,
            visits_index: is_visits.then_some(0),
            ..ProposedChange::default()
        };
        self.commit_change(group, term, change).await
    }

    /// Returns true if every site of a group can be rebuilt from the archive.
    fn has_all_events(&self, group: GroupId) -> Result<bool, HistoryError> {
        let (start, progress) = (
            self.partitions.archive_state(group)?.start,
            self.partitions.archive_manifest(group)?.removal_progress,
        );
        let is_derived = |object: &ArchiveObject| {
            matches!(object.table(), ArchiveTable::Visits | ArchiveTable::Sealed)
        };
        Ok(start.is_none_or(|it| it.after.0 == 0)
            && !progress
                .keys()
                .any(|(site, _)| Removal::has_left_gap(&progress, *site))
            && self.lost_objects(group)?.iter().all(is_derived))
    }
}

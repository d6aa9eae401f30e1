//! The response to objects that a query, a backup, a peer or the scrub has found damaged or missing.

use std::{collections::BTreeSet, time::Duration};

use bytes::Bytes;
use ringtail_archive::group_and_term;
use ringtail_proto::{GroupId, stored::ArchiveObject};

use crate::{
    Archiver, HistoryError,
    group_state::{GroupArchiverState, has_interval_elapsed},
};

/// The interval at which unreadable objects are read again. An operator may have put them back.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);

impl Archiver {
    /// Schedules the repair of an object that a read has found damaged or missing. Returns false if there is no other
    /// copy because the archive is shared, or if the manifest no longer lists the object.
    ///
    /// # Errors
    /// Fails if the object's group is not on this node.
    pub fn schedule_repair(&self, object: &ArchiveObject) -> Result<bool, HistoryError> {
        let mut is_listed = false;
        if !self.archive.options().location.is_shared() {
            // During a split, two groups list the same objects.
            for group in self.partitions.hosted() {
                is_listed |= self.partitions.mark_object_missing(group, &object.path)?;
            }
        }
        Ok(is_listed)
    }

    fn is_listed_here(&self, path: &Bytes) -> bool {
        let mut manifests = self
            .partitions
            .hosted()
            .into_iter()
            .filter_map(|it| self.partitions.archive_manifest(it).ok());
        manifests.any(|it| it.objects.contains_key(path))
    }

    /// Schedules the repair of a group's unreadable objects.
    pub(crate) async fn review_unreadable(
        &self,
        group: GroupId,
        group_state: &mut GroupArchiverState,
    ) -> Result<(), HistoryError> {
        let unreadable = self.archive.unreadable();
        unreadable.retain(|path| group_of(path) != Some(group) || self.is_listed_here(path));
        let objects = self.unreadable_objects(group)?;
        let is_recheck_due = !objects.is_empty()
            && has_interval_elapsed(&mut group_state.last_recheck, RECHECK_INTERVAL);
        for object in &objects {
            if !is_recheck_due || self.archive.scrub(object).await.is_err() {
                self.schedule_repair(object)?;
            }
        }
        Ok(())
    }

    /// Returns the objects in a group's manifest whose last read failed.
    pub(crate) fn unreadable_objects(
        &self,
        group: GroupId,
    ) -> Result<Vec<ArchiveObject>, HistoryError> {
        let listed = self.partitions.archive_manifest(group)?.objects;
        let paths = self.archive.unreadable().paths();
        Ok(paths
            .iter()
            .filter_map(|path| listed.get(path).cloned())
            .collect())
    }

    /// Forgets the objects of groups that are not on this node. Peers ask every node for the objects that they lack.
    pub(crate) fn forget_unreadable_of_other_groups(&self, hosted: &BTreeSet<GroupId>) {
        let is_hosted = |path: &Bytes| group_of(path).is_some_and(|group| hosted.contains(&group));
        self.archive
            .unreadable()
            .retain(|path| is_hosted(path) || self.is_listed_here(path));
    }
}

fn group_of(path: &[u8]) -> Option<GroupId> {
    group_and_term(path).map(|(group, _)| group)
}

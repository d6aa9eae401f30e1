//! The data that a site has left behind in the partitions from which its partition was split.

use std::collections::BTreeMap;

use ringtail_archive::OrphanPlan;
use ringtail_proto::{GroupId, SiteId};

use super::{ErasureError, ErasureJob};

impl ErasureJob {
    /// Returns true if this node has a site's rows and files only in its present partition. The node can be behind a finished split.
    pub(super) async fn has_left_former_partitions(
        &self,
        site: SiteId,
    ) -> Result<bool, ErasureError> {
        let view = self.metadata.view();
        let (group, lineage) = (view.group_of(site), view.lineage());
        for former in lineage.up_from(group).skip(1) {
            if !self.has_left(site, former).await? {
                return Ok(false);
            }
            self.raft.delete_partial_snapshots(former).await?;
            if let Some(archiver) = self.archive_service.archiver() {
                archiver.purge_sealed_cache(former);
            }
        }
        Ok(!self.partitions.is_splitting(group))
    }

    async fn has_left(&self, site: SiteId, group: GroupId) -> Result<bool, ErasureError> {
        let service = &self.archive_service;
        let is_hosted = self.is_hosted(group);
        let has_rows = if is_hosted {
            !self.partitions.ownership(group)?.is_foreign(site)
                || self.partitions.is_splitting(group)
        } else {
            self.replica_manager.is_orphaned(group)
        };
        if has_rows || !service.is_local() {
            return Ok(!has_rows);
        }
        Ok(match service.archiver().zip(service.archive()) {
            Some((archiver, _)) if is_hosted => {
                archiver.has_purged(group, self.partitions.archive_manifest(group)?.purges)
            }
            Some((_, archive)) => OrphanPlan::find(&archive, group, &BTreeMap::new(), u64::MAX)
                .await?
                .objects
                .is_empty(),
            None => false,
        })
    }
}

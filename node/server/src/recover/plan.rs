//! The choice of a source for each group, and the assessment of its possible losses.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ringtail_archive::{BackupManifest, BackupStore, GroupBackup, StoreLocation};
use ringtail_backup::{OldArchives, SurvivingMetadata, SurvivingPartition};
use ringtail_metadata::{GroupPlacement, METADATA_GROUP};
use ringtail_proto::{GroupId, NodeId, SiteGeneration};
use ringtail_router::MergedSpools;
use uuid::Uuid;

use super::{RecoveryRequest, Survivors};
use crate::{
    exit::{ExitError, ExitKind},
    restore::{check_features, last_entry, latest_backups, to_exit_error},
};

/// Everything that the survivors hold. Making a plan changes none of their data.
pub(crate) struct RecoveryPlan {
    pub(super) old_cluster: Uuid,
    pub(super) survivors: BTreeSet<NodeId>,
    pub(super) metadata: SurvivingMetadata,
    pub(super) partitions: BTreeMap<GroupId, PartitionSource>,
    pub(super) archives: OldArchives,
    /// The number of archive files that the partitions list but no archive has.
    pub(super) missing_objects: usize,
    pub(super) spools: MergedSpools,
    /// The ring that was already recovered from these survivors.
    pub(super) earlier_recovery: Option<Uuid>,
}

/// The origin of a partition in the new ring.
pub(super) enum PartitionSource {
    Survivor(Box<SurvivingPartition>),
    Backup(Box<BackedUpPartition>),
    /// The partition starts empty.
    Lost,
}

/// A partition in a backup.
pub(super) struct BackedUpPartition {
    pub(super) store: BackupStore,
    /// The name of the backup.
    pub(super) name: String,
    pub(super) group: GroupBackup,
}

impl RecoveryPlan {
    /// Reads the survivors and chooses the newest source of each group.
    pub(crate) async fn make(
        survivors: &Survivors,
        request: &RecoveryRequest,
    ) -> Result<Self, ExitError> {
        let nodes = survivors.open_nodes()?;
        let metadata = SurvivingMetadata::find(&nodes).await;
        let metadata = metadata.map_err(ExitError::damaged)?.ok_or_else(|| {
            ExitError::damaged(
                "none of these nodes has the ring's metadata; use `ringtail restore`",
            )
        })?;
        check_features(metadata.view.feature_gate())?;
        let archives = survivors.open_archives(&request.old_archives).await?;
        let backup = match &request.backups {
            Some(url) => Some(backups_of_ring(url, survivors.cluster).await?),
            None => None,
        };
        let (mut partitions, mut missing_objects) = (BTreeMap::new(), 0);
        for group in metadata.view.slots().partitions().into_keys() {
            let surviving = SurvivingPartition::find(&nodes, group).await;
            let surviving = surviving.map_err(ExitError::damaged)?;
            let source = newest_source(group, surviving, backup.as_ref());
            if let PartitionSource::Survivor(partition) = &source {
                missing_objects += archives
                    .count_missing(partition)
                    .await
                    .map_err(to_exit_error)?;
            }
            partitions.insert(group, source);
        }
        Ok(Self {
            old_cluster: survivors.cluster,
            survivors: nodes.iter().map(|node| node.id).collect(),
            metadata,
            partitions,
            archives,
            missing_objects,
            spools: survivors.read_spools()?,
            earlier_recovery: survivors.finished_recovery(),
        })
    }

    /// Returns the members of the old ring.
    pub(super) fn members(&self) -> Vec<NodeId> {
        let nodes = self.metadata.view.nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        members.map(|node| node.id).collect()
    }

    /// Returns true if the lost nodes could have committed entries of a group without any survivor.
    pub(super) fn may_lack_entries(&self, group: GroupId) -> bool {
        let placements = self.metadata.view.placement();
        let placement = placements.get(&group);
        placement.is_none_or(|placement| lost_nodes_had_quorum(placement, &self.survivors))
    }

    pub(super) fn may_lack_metadata(&self) -> bool {
        self.may_lack_entries(METADATA_GROUP)
    }

    /// Returns the active generations of reprocessed sites in the surviving partitions, with their rules.
    pub(super) fn live_generations(&self) -> BTreeMap<SiteGeneration, Bytes> {
        let mut live = BTreeMap::new();
        for source in self.partitions.values() {
            if let PartitionSource::Survivor(partition) = source {
                live.extend(partition.state.live_generations());
            }
        }
        live
    }
}

async fn backups_of_ring(
    url: &str,
    cluster: Uuid,
) -> Result<(BackupStore, Vec<BackupManifest>), ExitError> {
    let store = BackupStore::open(StoreLocation::parse(url)?).await?;
    let manifests = latest_backups(&store).await?;
    let mut foreign = manifests.iter();
    if let Some(manifest) = foreign.find(|manifest| manifest.cluster != cluster.to_string()) {
        let (name, other) = (&manifest.name, &manifest.cluster);
        let message = format!("backup {name} belongs to ring {other}, not to ring {cluster}");
        return Err(ExitError::new(ExitKind::Input, message));
    }
    Ok((store, manifests))
}

fn newest_source(
    group: GroupId,
    surviving: Option<SurvivingPartition>,
    backup: Option<&(BackupStore, Vec<BackupManifest>)>,
) -> PartitionSource {
    let last = surviving.as_ref().map(|partition| partition.replica.last);
    let last = last.map(|last| (last.term, last.node.0, last.index.0));
    let backed_up = backup.and_then(|(store, manifests)| {
        let candidates = manifests.iter().filter_map(|manifest| {
            let found = manifest
                .groups
                .iter()
                .find(|found| found.group == group.0)?;
            Some((manifest, found))
        });
        let (manifest, found) = candidates.max_by_key(|(_, found)| last_entry(found))?;
        (Some(last_entry(found)) > last).then(|| BackedUpPartition {
            store: store.clone(),
            name: manifest.name.clone(),
            group: found.clone(),
        })
    });
    match (backed_up, surviving) {
        (Some(backup), _) => PartitionSource::Backup(Box::new(backup)),
        (None, Some(partition)) => PartitionSource::Survivor(Box::new(partition)),
        (None, None) => PartitionSource::Lost,
    }
}

/// Returns true if the nodes that did not survive may have been a majority of a group's voters.
fn lost_nodes_had_quorum(placement: &GroupPlacement, survivors: &BTreeSet<NodeId>) -> bool {
    let lost = |nodes: &[NodeId]| {
        nodes
            .iter()
            .filter(|node| !survivors.contains(node))
            .count()
    };
    let (voters, target) = (&placement.voters, &placement.target);
    let is_moving = placement.is_diverted
        || voters.len() != target.len()
        || target.iter().any(|node| !voters.contains(node));
    if is_moving {
        // Only the leader knows the voters of a group that is moving.
        lost(&placement.hosts) > 0
    } else {
        2 * lost(voters) > voters.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_may_be_lost_unless_every_quorum_included_a_survivor() {
        let ids = |ids: &[u64]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
        let check = |voters: &[u64], target: &[u64], survivors: &[u64]| {
            let placement = GroupPlacement {
                voters: ids(voters),
                target: ids(target),
                hosts: [ids(voters), ids(target)].concat(),
                ..GroupPlacement::default()
            };
            lost_nodes_had_quorum(&placement, &ids(survivors).into_iter().collect())
        };
        assert!(!check(&[1], &[1], &[1]));
        assert!(!check(&[1, 2], &[2, 1], &[2]));
        assert!(!check(&[1, 2, 3], &[3, 1, 2], &[1, 3]));
        assert!(check(&[1, 2, 3], &[1, 2, 3], &[3, 4, 5]));
        assert!(check(&[1, 2, 3], &[1, 2, 4], &[1, 2]));
        assert!(!check(&[1, 2, 3], &[1, 2, 4], &[1, 2, 3, 4]));
    }
}

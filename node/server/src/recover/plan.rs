//! The choice of a source for each group, and the assessment of its possible losses.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ringtail_archive::{BackupManifest, BackupStore, GroupBackup, StoreLocation};
use ringtail_backup::{OldArchives, SurvivingMetadata, SurvivingNode, SurvivingPartition};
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
    /// The partitions whose source is an ancestor from before their split.
    pub(super) inherited: BTreeSet<GroupId>,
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
        let mut backed_up = backup
            .iter()
            .flat_map(|(_, manifests)| manifests)
            .flat_map(|it| &it.groups);
        if backed_up.any(|it| it.group > metadata.view.partition_count()) {
            return Err(ExitError::damaged(
                "a backup has a split that the surviving metadata lacks; use `ringtail restore`",
            ));
        }
        let (mut partitions, mut inherited, mut missing_objects) =
            (BTreeMap::new(), BTreeSet::new(), 0);
        for group in metadata.view.slots().partitions().into_keys() {
            let surviving = SurvivingPartition::find(&nodes, group).await;
            let mut surviving = surviving.map_err(ExitError::damaged)?;
            // The new ring then copies the child again, with the parent's last entries.
            let parent = metadata
                .view
                .switching_split()
                .filter(|it| it.child == group)
                .and_then(|it| partitions.get(&it.parent));
            if let (Some(PartitionSource::Survivor(_)), Some(child)) = (parent, &surviving)
                && child
                    .state
                    .is_unfinished_copy()
                    .map_err(ExitError::damaged)?
            {
                surviving = None;
            }
            let mut source = newest_source(group, surviving, backup.as_ref());
            if matches!(source, PartitionSource::Lost)
                && parent.is_none()
                && let Some(found) =
                    source_before_split(group, &metadata, &nodes, backup.as_ref()).await?
            {
                source = found;
                inherited.insert(group);
            }
            if let PartitionSource::Survivor(partition) = &source {
                if partition
                    .state
                    .last_child()
                    .is_some_and(|it| it.0 > metadata.view.partition_count())
                {
                    return Err(ExitError::damaged(format!(
                        "partition {group} has split, but the surviving metadata is older; add another survivor, or use `ringtail restore`"
                    )));
                }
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
            inherited,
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
        self.inherited.contains(&group)
            || placement.is_none_or(|placement| lost_nodes_had_quorum(placement, &self.survivors))
    }

    pub(super) fn may_lack_metadata(&self) -> bool {
        self.may_lack_entries(METADATA_GROUP)
    }

    /// Returns the active generations of reprocessed sites in the surviving partitions, with their rules.
    pub(super) fn live_generations(&self) -> BTreeMap<SiteGeneration, Bytes> {
        let mut live = BTreeMap::new();
        for (group, source) in &self.partitions {
            if let PartitionSource::Survivor(partition) = source {
                let generations = partition.state.live_generations();
                let is_own = |site: SiteGeneration| {
                    !self.inherited.contains(group)
                        || self.metadata.view.group_of(site.site) == *group
                };
                live.extend(generations.filter(|(site, _)| is_own(*site)));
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

/// Returns the nearest ancestor of a lost group that still has the group's sites, as a source of that group.
async fn source_before_split(
    group: GroupId,
    metadata: &SurvivingMetadata,
    nodes: &[SurvivingNode],
    backup: Option<&(BackupStore, Vec<BackupManifest>)>,
) -> Result<Option<PartitionSource>, ExitError> {
    let lineage = metadata.view.lineage();
    for (child, parent) in lineage.up_from(group).zip(lineage.up_from(group).skip(1)) {
        let surviving = SurvivingPartition::find(nodes, parent)
            .await
            .map_err(ExitError::damaged)?;
        let surviving = surviving.filter(|it| it.state.last_child() < Some(child));
        // No backup has the child, so all are from before its split.
        let mut source = newest_source(parent, surviving, backup);
        match &mut source {
            PartitionSource::Survivor(partition) => partition.group = group,
            PartitionSource::Backup(backup) => backup.group.group = group.0,
            PartitionSource::Lost => continue,
        }
        return Ok(Some(source));
    }
    Ok(None)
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

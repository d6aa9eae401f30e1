//! The checks that keep a node in the ring while others may still need its archive files.

use async_trait::async_trait;
use ringtail_metadata::{METADATA_GROUP, reconcile::ReplicaArchives};
use ringtail_proto::{ErrorKind, GroupId, LogIndex, NodeId};

use super::{ClusterPoller, ClusterStatus};
use crate::error::ApiError;

#[async_trait]
impl ReplicaArchives for ClusterPoller {
    async fn is_complete(&self, node: NodeId, group: GroupId, index: LogIndex) -> bool {
        let Ok(status) = self.poll_node(node).await else {
            return false;
        };
        let replica = status.groups.iter().find(|it| it.group == group.0);
        replica.is_some_and(|replica| {
            // An older node sends no backlog.
            let backlog = replica.archive_backlog;
            backlog.is_none_or(|backlog| backlog.complete_through >= index.0)
        })
    }
}

/// Checks whether removing a node could lose archive files. Unless forced, this fails while another node is trying to
/// copy one. Returns a warning if that is unknown.
pub(super) fn check_archive_loss(
    node: NodeId,
    cluster_status: &ClusterStatus,
    is_forced: bool,
) -> Result<Option<String>, ApiError> {
    let mut warning = None;
    let others = cluster_status.nodes.iter().filter(|(id, _)| **id != node);
    for (other, response) in others {
        let Ok(status) = response else {
            warning = Some(format!(
                "node {other} is not responding and may still need archive files of node {node}; keep the data directory of node {node}"
            ));
            continue;
        };
        let replicas = status.groups.iter();
        for replica in replicas.filter(|replica| replica.group != METADATA_GROUP.0) {
            let Some(backlog) = replica.archive_backlog else {
                warning = Some(format!(
                    "node {other} runs an older version and may still need archive files of node {node}; keep its \
                     data directory until `ringtail archive verify` succeeds on node {other}"
                ));
                continue;
            };
            let has_not_checked = backlog.complete_through == 0 && replica.applied > 0;
            if backlog.waiting == 0 && !has_not_checked {
                continue;
            }
            let loss =
                format!("node {other} lacks archive files, and node {node} may have the only copy");
            if is_forced {
                return Ok(Some(loss));
            }
            let message = format!(
                "{loss}; wait until they are copied, see `ringtail status` if that takes long, or force the removal"
            );
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
    }
    Ok(warning)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::wire::peer::{ArchiveBacklogLook, GroupLook, NodeLookReply};

    use super::*;

    /// Returns whether the removal of node 1 has a warning, given one replica of group 1 and its backlog.
    fn remove(
        replica: u64,
        backlog: Option<(u64, u64)>,
        is_forced: bool,
    ) -> Result<bool, ErrorKind> {
        let group = GroupLook {
            group: 1,
            applied: 70,
            archive_backlog: backlog.map(|(complete_through, waiting)| ArchiveBacklogLook {
                complete_through,
                waiting,
            }),
            ..GroupLook::default()
        };
        let status = NodeLookReply {
            groups: vec![group],
            ..NodeLookReply::default()
        };
        let nodes = [(NodeId(replica), Ok(status))].into();
        let result = check_archive_loss(NodeId(1), &ClusterStatus { nodes }, is_forced);
        result
            .map(|warning| warning.is_some())
            .map_err(|error| error.kind)
    }

    #[test]
    fn node_is_not_removed_while_another_may_need_its_files() {
        assert_eq!(remove(2, Some((70, 0)), false), Ok(false));
        // The replica is about to fetch a file that the leader has just written.
        assert_eq!(remove(2, Some((60, 0)), false), Ok(false));
        for incomplete in [(70, 3), (0, 0)] {
            assert_eq!(remove(2, Some(incomplete), false), Err(ErrorKind::Conflict));
            assert_eq!(remove(2, Some(incomplete), true), Ok(true));
            assert_eq!(remove(1, Some(incomplete), false), Ok(false));
        }
    }

    #[test]
    fn older_node_causes_only_a_warning() {
        assert_eq!(remove(2, None, false), Ok(true));
    }
}

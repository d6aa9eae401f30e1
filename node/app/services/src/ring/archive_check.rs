//! The checks that keep a node in the ring while others may still need its archive files.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use async_trait::async_trait;
use parking_lot::Mutex;
use ringtail_metadata::{METADATA_GROUP, reconcile::ReplicaArchives};
use ringtail_proto::{ErrorKind, GroupId, LogIndex, NodeId, wire::peer::NodeLookReply};

use super::{ClusterPoller, ClusterStatus};
use crate::error::ApiError;

/// How long a node's status is reused. An outdated status only prolongs a wait, because it reports less progress.
const STATUS_AGE_MAX: Duration = Duration::from_millis(100);

/// Polls the progress of the replicas' archives. A node's status covers all of its groups, so waiting groups share it.
pub(super) struct ArchivePoller {
    poller: ClusterPoller,
    recent: RecentStatuses,
}

impl ArchivePoller {
    pub(super) fn new(poller: ClusterPoller) -> Self {
        Self {
            poller,
            recent: RecentStatuses::default(),
        }
    }
}

/// The last status of each node. Each has its own lock, so that an unresponsive node does not delay the others.
#[derive(Default)]
struct RecentStatuses(Mutex<BTreeMap<NodeId, Arc<LastPoll>>>);

/// The time at which a node's last poll ended, and the status if the node responded.
type LastPoll = tokio::sync::Mutex<Option<(Instant, Option<Arc<NodeLookReply>>)>>;

impl RecentStatuses {
    /// Returns the node's status, and awaits `poll` only if the last result has reached `age_max`.
    async fn get(
        &self,
        node: NodeId,
        age_max: Duration,
        poll: impl Future<Output = Result<NodeLookReply, String>>,
    ) -> Option<Arc<NodeLookReply>> {
        let last = Arc::clone(self.0.lock().entry(node).or_default());
        let mut last = last.lock().await;
        if let Some((ended, status)) = &*last
            && ended.elapsed() < age_max
        {
            return status.clone();
        }
        let status = poll.await.ok().map(Arc::new);
        *last = Some((Instant::now(), status.clone()));
        status
    }
}

#[async_trait]
impl ReplicaArchives for ArchivePoller {
    async fn is_complete(&self, node: NodeId, group: GroupId, index: LogIndex) -> bool {
        let faults = self.poller.own.node_health.replica_faults(node);
        if faults.is_some_and(|faults| !faults.is_intact(group)) {
            return false;
        }
        let poll = self.poller.poll_node(node);
        let Some(status) = self.recent.get(node, STATUS_AGE_MAX, poll).await else {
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
    use ringtail_proto::wire::peer::{ArchiveBacklogLook, GroupLook};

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

    #[test]
    fn unresponsive_node_causes_only_a_warning() {
        let remove_node_1 = |unresponsive, is_forced| {
            let nodes = [
                (NodeId(unresponsive), Err("no response".to_owned())),
                (NodeId(8), Ok(NodeLookReply::default())),
            ]
            .into();
            check_archive_loss(NodeId(1), &ClusterStatus { nodes }, is_forced)
                .map_err(|error| error.kind)
        };
        for is_forced in [false, true] {
            let warning = remove_node_1(7, is_forced).unwrap().unwrap();
            assert!(warning.contains("node 7"), "{warning}");
            assert!(warning.contains("node 1"), "{warning}");
            assert_eq!(remove_node_1(1, is_forced), Ok(None));
        }
    }

    #[tokio::test]
    async fn groups_share_the_recent_status_of_a_node() {
        let recent = RecentStatuses::default();
        let responds = || async {
            tokio::task::yield_now().await;
            Ok::<_, String>(NodeLookReply::default())
        };
        let fails = || async { Err::<NodeLookReply, _>("no response".to_owned()) };
        let (first, concurrent, other_node) = tokio::join!(
            biased;
            recent.get(NodeId(1), Duration::MAX, responds()),
            recent.get(NodeId(1), Duration::MAX, fails()),
            recent.get(NodeId(2), Duration::MAX, fails()),
        );
        assert!(Arc::ptr_eq(&first.unwrap(), &concurrent.unwrap()));
        assert!(other_node.is_none());
        let renewed = recent.get(NodeId(2), Duration::ZERO, responds()).await;
        assert!(renewed.is_some());
    }
}

//! The peer service `Look`, which reports this node's status to other nodes.

use std::sync::Arc;

use ringtail_gateway::Gateway;
use ringtail_history::Removal;
use ringtail_membership::{MembershipGuard, NodeHealthMonitor, NodeLifecycle, describe_log};
use ringtail_metadata::Metadata;
use ringtail_partition::Partitions;
use ringtail_peers::{PeerState, Peers, caller};
use ringtail_proto::{
    GroupId, NodeId, SiteGeneration, SiteId,
    wire::peer::{
        self,
        look_server::{Look, LookServer},
    },
};
use ringtail_raft::{Group, LogPosition, RaftNode};
use ringtail_router::Router;
use tonic::{Request, Response, Status};

use crate::{archive::ArchiveService, mirror::MirrorService};

/// The maximum number of sites whose generations are reported at once. Callers request one page of sites.
const SITES_MAX: usize = 1_000;

/// Reports this node's status and health to other nodes of the ring.
#[derive(Clone)]
pub(crate) struct NodeStatusService {
    pub(crate) node: NodeId,
    pub(crate) commit: &'static str,
    pub(crate) metadata: Metadata,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) router: Router,
    pub(crate) peers: Peers,
    pub(crate) node_health: Arc<NodeHealthMonitor>,
    pub(crate) membership_guard: Arc<MembershipGuard>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive_service: ArchiveService,
    pub(crate) mirror_service: MirrorService,
    pub(crate) gateway: Arc<Gateway>,
}

impl NodeStatusService {
    pub(crate) fn server(self) -> LookServer<Self> {
        LookServer::new(self)
    }

    /// Returns the node's current status.
    pub(crate) fn status(&self, request: &peer::NodeLookRequest) -> peer::NodeLookReply {
        let groups = self.raft.groups();
        // The archive status requires a walk over all active sites, and only callers that request generations need it.
        let includes_archive = !request.sites.is_empty();
        let statuses = groups.iter().map(|group| peer::GroupLook {
            archive: includes_archive.then(|| self.archive(group.id())).flatten(),
            archive_backlog: Some(self.archive_backlog(group.id())),
            generations: self.generations(group, request),
            shortened: self.sites_with_expired_events(group.id(), request),
            events: self.partitions.applied_events(group.id()),
            disk_bytes: if request.includes_sizes {
                self.partitions.disk_bytes(group.id())
            } else {
                0
            },
            ..group_status(self.node, group)
        });
        peer::NodeLookReply {
            state: self.health.state().name().to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            commit: self.commit.to_owned(),
            groups: statuses.collect(),
            spool_files: self.router.spool_files_waiting() as u64,
            drops_not_kept: self.unstored_drop_count(request),
        }
    }

    /// Returns true if this node cannot connect to a peer. If it can connect to none, the fault is its own.
    fn cannot_reach(&self, node: NodeId) -> bool {
        let mut states = self
            .peers
            .nodes()
            .into_iter()
            .map(|it| self.peers.state(it));
        self.peers.state(node) == PeerState::Unreachable
            && states.any(|it| it == PeerState::Reached)
    }

    fn unstored_drop_count(&self, request: &peer::NodeLookRequest) -> u64 {
        let drops = self.gateway.drops_not_stored();
        let sites = request.sites.iter().take(SITES_MAX);
        sites.filter_map(|site| drops.get(&SiteId(*site))).sum()
    }

    fn archive(&self, group: GroupId) -> Option<peer::ArchiveLook> {
        self.archive_service.is_enabled().then(|| {
            // A replica that is still being created has no archive state.
            let state = self.partitions.archive_state(group).unwrap_or_default();
            peer::ArchiveLook {
                sealed: state.archived.map(|index| index.0),
                began_after: state.start.map(|began| began.after.0),
                began_ms: state.start.unwrap_or_default().leader_time.0,
            }
        })
    }

    fn archive_backlog(&self, group: GroupId) -> peer::ArchiveBacklogLook {
        let backlog = self.archive_service.backlog(group);
        peer::ArchiveBacklogLook {
            complete_through: backlog.complete_through.0,
            waiting: backlog.waiting as u64,
        }
    }

    fn sites_with_expired_events(
        &self,
        group: GroupId,
        request: &peer::NodeLookRequest,
    ) -> Vec<u64> {
        let Ok(manifest) = self.partitions.archive_manifest(group) else {
            return Vec::new();
        };
        let lacks_events = |site: &u64| {
            let record = |id| manifest.removal_progress.get(&(SiteId(*site), id));
            Removal::GAPS
                .into_iter()
                .filter_map(record)
                .any(|gap| gap.has_taken)
        };
        let sites = request.sites.iter().take(SITES_MAX).copied();
        sites.filter(lacks_events).collect()
    }

    fn generations(
        &self,
        group: &Group,
        request: &peer::NodeLookRequest,
    ) -> Vec<peer::GenerationLook> {
        let sites = request.sites.iter().take(SITES_MAX).copied().map(SiteId);
        let slots = self.partitions.slots();
        let sites = sites.filter(|site| slots.group_of(*site) == group.id());
        let applied = group.metrics().applied;
        let through = applied.map_or(0, |position| position.index.0);
        let statuses = sites.filter_map(|site| {
            let generations = self.partitions.generations(site).ok()?;
            let statuses = generations.live.iter().map(|generation| {
                let site = SiteGeneration {
                    site,
                    generation: *generation,
                };
                let is_complete = generations.complete.contains(generation);
                let progress = self
                    .archive_service
                    .build_progress(site)
                    .unwrap_or_default();
                peer::GenerationLook {
                    site: site.site.0,
                    generation: generation.0,
                    is_complete,
                    built: progress.at.0,
                    through: if is_complete { 0 } else { through },
                    events: progress.events,
                }
            });
            Some(statuses.collect::<Vec<_>>())
        });
        statuses.flatten().collect()
    }
}

#[tonic::async_trait]
impl Look for NodeStatusService {
    async fn node(
        &self,
        request: Request<peer::NodeLookRequest>,
    ) -> Result<Response<peer::NodeLookReply>, Status> {
        Ok(Response::new(self.status(request.get_ref())))
    }

    async fn vitals(
        &self,
        request: Request<peer::VitalsRequest>,
    ) -> Result<Response<peer::VitalsReply>, Status> {
        let (node, incarnation) = (caller(&request)?, request.get_ref().age);
        let missing_files = self.archive_service.missing_files();
        Ok(Response::new(peer::VitalsReply {
            archive_files_waiting: missing_files.waiting,
            archive_files_lost: missing_files.lost,
            is_caller_unreachable: self.cannot_reach(node),
            caller_age: self.membership_guard.record_incarnation(node, incarnation),
            mirror_failure: self.mirror_service.failure().unwrap_or_default(),
            archive_failure: self.archive_service.failure().unwrap_or_default(),
            spool_files: self.router.spool_files_waiting() as u64,
            ..self.node_health.local_health()
        }))
    }

    async fn pause_ingest(
        &self,
        _request: Request<peer::PauseIngestRequest>,
    ) -> Result<Response<peer::PauseIngestReply>, Status> {
        Ok(Response::new(self.pause_for_removal().await))
    }

    async fn log_ends(
        &self,
        request: Request<peer::LogEndsRequest>,
    ) -> Result<Response<peer::LogEndsReply>, Status> {
        let (view, caller) = (self.metadata.view(), caller(&request)?);
        let is_damaged = |group| self.partitions.is_damaged(group);
        let reply = describe_log(self.raft.log(), &view, caller, is_damaged);
        Ok(Response::new(reply))
    }

    async fn leaving(
        &self,
        request: Request<peer::LeavingRequest>,
    ) -> Result<Response<peer::LeavingReply>, Status> {
        self.node_health.record_shutdown(caller(&request)?);
        Ok(Response::new(peer::LeavingReply {}))
    }
}

fn group_status(own_id: NodeId, group: &Group) -> peer::GroupLook {
    let index = |position: Option<LogPosition>| position.map_or(0, |position| position.index.0);
    let metrics = group.metrics();
    let voters = group.members().voters;
    let replication = group.replication().unwrap_or_default();
    let replicas = replication.into_iter().map(|(node, matched)| {
        // The leader's own log is ahead of its replication metrics.
        let own = (node == own_id).then_some(metrics.last).flatten();
        peer::ReplicaLook {
            node: node.0,
            is_voter: voters.contains(&node),
            matched: own.or(matched).map(|index| index.0),
        }
    });
    peer::GroupLook {
        group: group.id().0,
        term: metrics.term,
        leader: metrics.leader.map(|node| node.0),
        last: metrics.last.unwrap_or_default().0,
        committed: index(metrics.committed),
        applied: index(metrics.applied),
        purged: index(metrics.purged),
        replicas: if metrics.is_leader {
            replicas.collect()
        } else {
            Vec::new()
        },
        ..peer::GroupLook::default()
    }
}

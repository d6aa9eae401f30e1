//! Admission of new nodes to the ring. This is the only peer service that requires no certificate.

use std::{net::IpAddr, sync::Arc};

use ringtail_metadata::{
    Actor, JoinAttempt, Metadata, MetadataError, NewNode, NodeAddresses, NodeInfo, PeerReachability,
};
use ringtail_peers::{NodeCredentials, PeerInfo, Peers};
use ringtail_proto::{
    ErrorKind,
    wire::peer::{
        self,
        joining_server::{Joining, JoiningServer},
    },
};
use ringtail_runtime::Clock;
use tokio::sync::Semaphore;
use tonic::{Code, Request, Response, Status};

use super::{connection_limiter::ConnectionLimiter, lost_node::AddressTakeover};
use crate::salts::SaltStore;

/// The maximum request size for an unauthenticated peer.
const REQUEST_BYTES_MAX: usize = 8 << 10;
/// The maximum number of concurrent joins, so that unauthenticated peers cannot overload the ring.
const JOINS_MAX: usize = 4;

/// Admits nodes that present a valid join token.
pub struct AdmissionService {
    metadata: Metadata,
    credentials: Arc<NodeCredentials>,
    salts: Arc<dyn SaltStore>,
    clock: Arc<dyn Clock>,
    joins: Semaphore,
    limiter: ConnectionLimiter,
    lost: AddressTakeover,
}

impl AdmissionService {
    /// Creates the gRPC service that admits new nodes.
    pub fn server(
        metadata: Metadata,
        peers: Peers,
        credentials: Arc<NodeCredentials>,
        salts: Arc<dyn SaltStore>,
        clock: Arc<dyn Clock>,
    ) -> JoiningServer<Self> {
        // Initialize the counter, because rate queries miss the first increment of a new series.
        metrics::counter!("ringtail_replicate_joins_refused_total").increment(0);
        let admission = Self {
            lost: AddressTakeover::new(credentials.identity().node, metadata.clone(), peers),
            metadata,
            credentials,
            salts,
            clock,
            joins: Semaphore::new(JOINS_MAX),
            limiter: ConnectionLimiter::default(),
        };
        JoiningServer::new(admission).max_decoding_message_size(REQUEST_BYTES_MAX)
    }

    /// Validates a join before it reaches the log. An unknown token may be new, so it is checked again after a read
    /// barrier.
    async fn check(&self, joiner: &NewNode, info: PeerInfo) -> Result<(), Status> {
        let checked = match self.metadata.check_join(joiner) {
            Err(MetadataError::UnknownJoinToken { .. }) => {
                self.metadata.read_barrier().await.map_err(to_status)?;
                self.metadata.check_join(joiner)
            }
            checked => checked,
        };
        if let Err(MetadataError::AddressTaken { node, .. }) = checked {
            self.check_reachability(joiner, info)?;
            let (from, now) = (info.from.ip(), self.clock.elapsed());
            self.lost.release_address(node, joiner, from, now).await?;
            return self.metadata.check_join(joiner).map_err(to_status);
        }
        checked.map_err(to_status)?;
        self.check_reachability(joiner, info)
    }

    /// Rejects a join from another machine if any node involved has a loopback peer address.
    fn check_reachability(&self, joiner: &NewNode, info: PeerInfo) -> Result<(), Status> {
        if !info.is_remote() {
            return Ok(());
        }
        let nodes = self.metadata.view().nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        let others = members.map(|node| &node.addresses);
        let unreachable = others
            .chain([&joiner.node_info.addresses])
            .find(|addresses| addresses.peer_reachability() == PeerReachability::SameMachine);
        match unreachable {
            None => Ok(()),
            Some(addresses) => Err(Status::failed_precondition(format!(
                "peer address {} is only reachable from its own machine; start that node with a --peer or \
                 peer_advertised address that the other nodes can reach",
                addresses.peer
            ))),
        }
    }

    /// A new node receives only one authority, and could not connect to the nodes that use the other.
    fn check_not_rotating(&self) -> Result<(), Status> {
        if self.credentials.is_rotating() {
            return Err(Status::failed_precondition(
                "the ring's authority is being rotated; finish that with `ringtail authority rotate`, and create a \
                 new token",
            ));
        }
        Ok(())
    }

    async fn admit(
        &self,
        request: peer::JoinRequest,
        info: PeerInfo,
    ) -> Result<peer::JoinReply, Status> {
        let joiner = new_node(request)?;
        self.check_not_rotating()?;
        self.check(&joiner, info).await?;
        let actor = Actor::new(format!("join token {}", joiner.secret.token));
        let node = self
            .metadata
            .join(joiner, &actor)
            .await
            .map_err(to_status)?;
        tracing::info!(node = %node.id, peer = node.addresses.peer, "node joined");
        let authority = self.credentials.authority();
        self.check_not_rotating()?;
        let nodes = self.metadata.view().nodes();
        let nodes = nodes.iter().filter(|node| node.is_member());
        let cluster = self.credentials.identity().cluster;
        let (former_certificate, former_key) =
            self.credentials.export_former_ring().unwrap_or_default();
        Ok(peer::JoinReply {
            cluster: cluster.to_be_bytes().to_vec().into(),
            node: node.id.0,
            authority_certificate: authority.certificate().to_vec().into(),
            authority_key: authority.key().into(),
            nodes: nodes
                .map(|node| peer::PeerNode {
                    id: node.id.0,
                    addresses: Some(peer::NodeAddresses {
                        http: node.addresses.http.clone(),
                        grpc: node.addresses.grpc.clone(),
                        peer: node.addresses.peer.clone(),
                    }),
                })
                .collect(),
            salts: self.salts.export().into(),
            former_certificate: former_certificate.into(),
            former_key: former_key.into(),
        })
    }

    fn record_rejection(&self, from: IpAddr, status: &Status) {
        metrics::counter!("ringtail_replicate_joins_refused_total").increment(1);
        tracing::warn!(%from, reason = status.message(), "join rejected");
        // A client that is asked to retry must not be penalized for it.
        if status.code() != Code::Unavailable {
            self.limiter.record_rejection(from, self.clock.elapsed());
        }
    }
}

#[tonic::async_trait]
impl Joining for AdmissionService {
    async fn join(
        &self,
        request: Request<peer::JoinRequest>,
    ) -> Result<Response<peer::JoinReply>, Status> {
        let info = request.extensions().get::<PeerInfo>().copied();
        let info =
            info.ok_or_else(|| Status::internal("the connection has no peer information"))?;
        let from = info.from.ip();
        if self.limiter.is_blocked(from, self.clock.elapsed()) {
            metrics::counter!("ringtail_replicate_joins_refused_total").increment(1);
            let text = "too many rejected join attempts; wait a minute";
            return Err(Status::resource_exhausted(text));
        }
        let _permit = self
            .joins
            .try_acquire()
            .map_err(|_| Status::unavailable("other nodes are joining"))?;
        let admitted = self.admit(request.into_inner(), info).await;
        admitted
            .map(Response::new)
            .inspect_err(|status| self.record_rejection(from, status))
    }
}

fn new_node(request: peer::JoinRequest) -> Result<NewNode, Status> {
    let invalid = |reason: &str| Status::invalid_argument(reason.to_owned());
    let addresses = request
        .addresses
        .ok_or_else(|| invalid("the node addresses are missing"))?;
    let attempt = <[u8; 16]>::try_from(&request.attempt[..])
        .map_err(|_| invalid("the attempt ID must have 16 bytes"))?;
    let secret = request
        .token
        .parse()
        .map_err(|error: MetadataError| invalid(&error.to_string()))?;
    Ok(NewNode {
        secret,
        attempt: JoinAttempt(attempt),
        node_info: NodeInfo {
            addresses: NodeAddresses {
                http: addresses.http,
                grpc: addresses.grpc,
                peer: addresses.peer,
            },
            zone: request.zone,
            feature_level: request.feature_level,
        },
    })
}

fn to_status(error: MetadataError) -> Status {
    match error.kind() {
        ErrorKind::Unavailable | ErrorKind::InDoubt | ErrorKind::Overloaded => {
            Status::unavailable(error.to_string())
        }
        _ => Status::permission_denied(error.to_string()),
    }
}

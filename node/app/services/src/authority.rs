//! The rotation of the ring's certificate authority. The node that receives the request takes each step on all members.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ringtail_api_model::AuthorityDocument;
use ringtail_metadata::{AuthorityRotation, Metadata, Scope};
use ringtail_peers::{NodeCredentials, Peers, RingAuthority, RotationStep};
use ringtail_proto::{
    ErrorKind, NodeId,
    wire::peer::{
        self, RotateReply, RotateRequest,
        authority_client::AuthorityClient,
        authority_server::{Authority, AuthorityServer},
    },
};
use ringtail_runtime::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Request, Response, Status};

use crate::{
    ApiError, access::ApiCaller, admin::AUDIT_REASON, ring::ClusterPoller, wire::node_ids,
};

/// The time limit for one step on one node, including retries.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that nodes have to respond before a rotation begins.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Rotates the ring's certificate authority.
#[derive(Clone)]
pub struct AuthorityService {
    pub(crate) metadata: Metadata,
    pub(crate) credentials: Arc<NodeCredentials>,
    /// The directory of this node's certificates.
    pub(crate) directory: PathBuf,
    pub(crate) peers: Peers,
    pub(crate) poller: ClusterPoller,
}

impl AuthorityService {
    pub(crate) fn server(self) -> AuthorityServer<Self> {
        AuthorityServer::new(self)
    }

    /// Replaces the authority on all nodes.
    pub async fn rotate(&self, caller: &ApiCaller) -> Result<AuthorityDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        // No node can join until a rotation ends, so do not begin one that cannot.
        self.wait_for_all_nodes().await?;
        let next = |rotation: &mut AuthorityRotation| rotation.number += 1;
        let rotation = self
            .metadata
            .change_single_record(next, &caller.actor(), AUDIT_REASON)
            .await?;
        let (number, members) = (rotation.number, self.members().await?);
        let authority = RingAuthority::for_rotation(self.credentials.identity().cluster, number);
        let authority = authority.map_err(ApiError::internal)?;
        let step = |step: peer::RotationStep| RotateRequest {
            number,
            step: step.into(),
            ..RotateRequest::default()
        };
        let trust = RotateRequest {
            certificate: authority.certificate().to_vec().into(),
            key: authority.key().into(),
            ..step(peer::RotationStep::Trust)
        };
        for request in [
            trust,
            step(peer::RotationStep::Issue),
            step(peer::RotationStep::Retire),
        ] {
            if self.members().await? != members {
                let message = "a node joined or left during the rotation; repeat it";
                return Err(ApiError::new(ErrorKind::Conflict, message));
            }
            for node in &members {
                let taken = timeout(STEP_TIMEOUT, self.step_at(*node, &request)).await;
                let taken =
                    taken.unwrap_or_else(|_| Err(Status::unavailable("it does not respond")));
                taken.map_err(|status| interrupted(*node, status.message()))?;
            }
        }
        Ok(AuthorityDocument {
            fingerprint: hex::encode(authority.fingerprint()),
            nodes: node_ids(&members),
        })
    }

    /// Fails unless all nodes respond. A rotation that has just ended has closed the connections, so this retries.
    async fn wait_for_all_nodes(&self) -> Result<(), ApiError> {
        let deadline = Instant::now() + RECONNECT_TIMEOUT;
        loop {
            let mut nodes = self.poller.poll().await.nodes.into_iter();
            match nodes.find_map(|(node, response)| Some((node, response.err()?))) {
                None => return Ok(()),
                Some((node, reason)) if Instant::now() >= deadline => {
                    return Err(interrupted(node, &reason));
                }
                Some(_) => sleep(RETRY_DELAY).await,
            }
        }
    }

    async fn members(&self) -> Result<Vec<NodeId>, ApiError> {
        self.metadata.read_barrier().await?;
        let nodes = self.metadata.view().nodes();
        Ok(nodes
            .iter()
            .filter(|node| node.is_member())
            .map(|node| node.id)
            .collect())
    }

    /// Takes a step on one node, and retries until it responds.
    async fn step_at(&self, node: NodeId, request: &RotateRequest) -> Result<(), Status> {
        if node == self.credentials.identity().node {
            return self.step(request.clone()).await;
        }
        loop {
            let channel = self.peers.channel(node);
            let channel = channel.ok_or_else(|| Status::unavailable("its address is unknown"))?;
            match AuthorityClient::new(channel).rotate(request.clone()).await {
                Ok(_) => return Ok(()),
                Err(status) if status.code() == Code::FailedPrecondition => return Err(status),
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
    }

    async fn step(&self, request: RotateRequest) -> Result<(), Status> {
        let step = match request.step() {
            peer::RotationStep::Trust => {
                let authority = RingAuthority::from_der(request.certificate.to_vec(), &request.key);
                let authority =
                    authority.map_err(|error| Status::invalid_argument(error.to_string()))?;
                RotationStep::Trust(Box::new(authority))
            }
            peer::RotationStep::Issue => RotationStep::Issue,
            peer::RotationStep::Retire => RotationStep::Retire,
            peer::RotationStep::Unspecified => {
                return Err(Status::invalid_argument("the step is unknown"));
            }
        };
        let (credentials, directory) = (Arc::clone(&self.credentials), self.directory.clone());
        let taken =
            spawn_blocking(move || credentials.rotate(request.number, &step, &directory)).await;
        let taken = taken.map_err(|_| Status::unavailable("the node is stopping"))?;
        taken.map_err(|error| Status::failed_precondition(error.to_string()))
    }
}

fn interrupted(node: NodeId, reason: &str) -> ApiError {
    let message = format!(
        "the rotation needs node {node}: {reason}; start or remove that node, and repeat the rotation"
    );
    ApiError::new(ErrorKind::Unavailable, message)
}

#[tonic::async_trait]
impl Authority for AuthorityService {
    async fn rotate(
        &self,
        request: Request<RotateRequest>,
    ) -> Result<Response<RotateReply>, Status> {
        self.step(request.into_inner()).await?;
        Ok(Response::new(RotateReply {}))
    }
}

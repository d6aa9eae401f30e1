//! The peer service for metadata proposals, read indexes and salts.

use std::sync::Arc;

use ringtail_metadata::{ENTRY_BYTES_MAX, Metadata};
use ringtail_peers::caller;
use ringtail_proto::wire::peer::{
    self,
    ring_server::{Ring, RingServer},
};
use tonic::{Request, Response, Status};

use crate::salts::SaltStore;

/// Serves metadata and salts to other nodes. It must be restricted to ring members.
pub struct PeerRingService {
    metadata: Metadata,
    salts: Arc<dyn SaltStore>,
}

impl PeerRingService {
    /// Creates the gRPC service.
    pub fn server(metadata: Metadata, salts: Arc<dyn SaltStore>) -> RingServer<Self> {
        RingServer::new(Self { metadata, salts }).max_decoding_message_size(2 * ENTRY_BYTES_MAX)
    }
}

#[tonic::async_trait]
impl Ring for PeerRingService {
    async fn propose(
        &self,
        request: Request<peer::ProposeRequest>,
    ) -> Result<Response<peer::ProposeReply>, Status> {
        let reply = self.metadata.handle_propose(request.into_inner()).await?;
        Ok(Response::new(reply))
    }

    async fn read_index(
        &self,
        _request: Request<peer::ReadIndexRequest>,
    ) -> Result<Response<peer::ReadIndexReply>, Status> {
        Ok(Response::new(self.metadata.handle_read_index().await?))
    }

    async fn fetch_salts(
        &self,
        request: Request<peer::FetchSaltsRequest>,
    ) -> Result<Response<peer::FetchSaltsReply>, Status> {
        let node = caller(&request)?;
        tracing::debug!(%node, "sent salts to a peer");
        let salts = self.salts.export().into_bytes().into();
        Ok(Response::new(peer::FetchSaltsReply { salts }))
    }
}

//! A gRPC service that exposes a node's metadata handlers to its peers.

use async_trait::async_trait;
use ringtail_metadata::Metadata;
use ringtail_proto::wire::peer::{
    FetchSaltsReply, FetchSaltsRequest, ProposeReply, ProposeRequest, ReadIndexReply,
    ReadIndexRequest,
    ring_server::{Ring, RingServer},
};
use tonic::{Request, Response, Status};

struct Service(Metadata);

/// Returns the service, ready to be added to a server.
pub(crate) fn ring_server(metadata: Metadata) -> RingServer<impl Ring> {
    RingServer::new(Service(metadata))
}

#[async_trait]
impl Ring for Service {
    async fn propose(
        &self,
        request: Request<ProposeRequest>,
    ) -> Result<Response<ProposeReply>, Status> {
        let reply = self.0.handle_propose(request.into_inner()).await;
        reply.map(Response::new)
    }

    async fn read_index(
        &self,
        _request: Request<ReadIndexRequest>,
    ) -> Result<Response<ReadIndexReply>, Status> {
        self.0.handle_read_index().await.map(Response::new)
    }

    async fn fetch_salts(
        &self,
        _request: Request<FetchSaltsRequest>,
    ) -> Result<Response<FetchSaltsReply>, Status> {
        Err(Status::unimplemented(
            "the test service does not serve salts",
        ))
    }
}

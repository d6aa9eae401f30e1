//! The metadata service that a simulated node offers its peers.

use ringtail_metadata::Metadata;
use ringtail_proto::wire::peer::{
    FetchSaltsReply, FetchSaltsRequest, ProposeReply, ProposeRequest, ReadIndexReply,
    ReadIndexRequest, ring_server::Ring,
};
use tonic::{Request, Response, Status};

/// Handles metadata requests from other nodes.
pub(crate) struct SimRingService(pub(crate) Metadata);

#[tonic::async_trait]
impl Ring for SimRingService {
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

    /// Simulated visitors have explicit ids, so salts are not needed.
    async fn fetch_salts(
        &self,
        _request: Request<FetchSaltsRequest>,
    ) -> Result<Response<FetchSaltsReply>, Status> {
        Err(Status::unimplemented("no salts are simulated"))
    }
}

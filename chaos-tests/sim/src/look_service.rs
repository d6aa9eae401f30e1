//! The service through which a simulated node describes its log to a peer with a damaged one.

use std::sync::Arc;

use ringtail_log::SegmentLog;
use ringtail_membership::describe_log;
use ringtail_metadata::Metadata;
use ringtail_proto::wire::peer::{self, look_server::Look};
use tonic::{Request, Response, Status};

use crate::{network::SimRemoteAddress, ring::SimRing};

type Reply<T> = Result<Response<T>, Status>;

pub(crate) struct SimLookService {
    pub(crate) ring: Arc<SimRing>,
    pub(crate) log: Arc<SegmentLog>,
    pub(crate) metadata: Metadata,
}

#[tonic::async_trait]
impl Look for SimLookService {
    async fn log_ends(&self, request: Request<peer::LogEndsRequest>) -> Reply<peer::LogEndsReply> {
        let from = request.extensions().get::<SimRemoteAddress>();
        let caller = from.and_then(|from| self.ring.node_at(from.0));
        let caller = caller.ok_or_else(|| Status::unauthenticated("unknown peer address"))?;
        Ok(Response::new(describe_log(
            &self.log,
            &self.metadata.view(),
            caller,
            |_| false,
        )))
    }

    async fn node(&self, _: Request<peer::NodeLookRequest>) -> Reply<peer::NodeLookReply> {
        not_simulated()
    }

    async fn vitals(&self, _: Request<peer::VitalsRequest>) -> Reply<peer::VitalsReply> {
        not_simulated()
    }

    async fn leaving(&self, _: Request<peer::LeavingRequest>) -> Reply<peer::LeavingReply> {
        not_simulated()
    }

    async fn pause_ingest(
        &self,
        _: Request<peer::PauseIngestRequest>,
    ) -> Reply<peer::PauseIngestReply> {
        not_simulated()
    }
}

fn not_simulated<T>() -> Reply<T> {
    Err(Status::unimplemented("health reports are not simulated"))
}

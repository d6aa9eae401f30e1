//! Authorization for the peer services.

use std::sync::Arc;

use ringtail_metadata::MetadataView;
use ringtail_peers::caller;
use ringtail_proto::NodeId;
use tonic::{
    Request, Status,
    service::{Interceptor, interceptor::InterceptedService},
};

/// Admits only current members of the ring. A certificate is not enough, because a removed node still has one.
#[derive(Clone)]
pub struct MemberInterceptor {
    metadata_view: Arc<MetadataView>,
}

/// A service that only ring members may call. This applies to all peer services except admission.
pub(crate) type MembersOnly<S> = InterceptedService<S, MemberInterceptor>;

impl MemberInterceptor {
    /// Creates a guard that accepts the current members of the ring.
    pub const fn new(metadata_view: Arc<MetadataView>) -> Self {
        Self { metadata_view }
    }

    /// Restricts a service to ring members.
    pub fn restrict<S>(&self, service: S) -> MembersOnly<S> {
        InterceptedService::new(service, self.clone())
    }

    /// Returns the calling node if it is a member.
    pub fn caller<T>(&self, request: &Request<T>) -> Result<NodeId, Status> {
        let node = caller(request).inspect_err(|_| count_rejection("stranger"))?;
        if self.metadata_view.is_peer_allowed(node) {
            return Ok(node);
        }
        count_rejection("left");
        Err(Status::permission_denied(format!(
            "node {node} is not a member of the ring"
        )))
    }
}

impl Interceptor for MemberInterceptor {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        self.caller(&request)?;
        Ok(request)
    }
}

fn count_rejection(caller_kind: &'static str) {
    metrics::counter!("ringtail_replicate_peer_calls_refused_total", "who" => caller_kind)
        .increment(1);
}

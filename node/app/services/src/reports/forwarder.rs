//! Forwarding of report queries to other nodes.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::{ErrorKind, wire::peer};
use ringtail_runtime::trace::TraceParent;
use tokio::{sync::Semaphore, time::Instant};

use super::{AuthorizedQuery, ReadPolicy, request::skip_older_node};
use crate::{
    error::ApiError,
    read_path::{FailoverError, Freshness, MergePolicy, PeerReplicas, to_wire},
};

/// The maximum number of concurrently forwarded reports. Each uses memory on this node while it waits.
const FORWARDED_MAX: usize = 256;

/// Forwards report queries to other nodes.
#[derive(Clone)]
pub(super) struct ReportForwarder {
    peers: PeerReplicas,
    permits: Arc<Semaphore>,
}

impl ReportForwarder {
    pub(super) fn new(peers: PeerReplicas) -> Self {
        // Initialize the counter, because rate queries miss the first increment of a new series.
        metrics::counter!("ringtail_query_forwards_refused_total").increment(0);
        Self {
            peers,
            permits: Arc::new(Semaphore::new(FORWARDED_MAX)),
        }
    }

    /// Returns the report from the first remote replica that satisfies the policy.
    pub(super) async fn forward(
        &self,
        query: &AuthorizedQuery,
        policy: ReadPolicy,
        deadline: Instant,
    ) -> Result<Bytes, FailoverError> {
        let _permit = self.permits.try_acquire().map_err(|_| {
            metrics::counter!("ringtail_query_forwards_refused_total").increment(1);
            let message = format!("{FORWARDED_MAX} reports are already waiting for other nodes");
            FailoverError::Fatal(ApiError::new(ErrorKind::Overloaded, message))
        })?;
        let currency = query.site.currency.as_ref();
        let request = peer::ReportRequest {
            site: query.site.id.0,
            domain: query.site.domain.clone(),
            timezone: query.site.timezone.clone(),
            currency: currency.map_or_else(String::new, |currency| currency.code.to_string()),
            request: query.request.encode().map_err(FailoverError::Fatal)?,
            seen: Some(to_wire(query.read_position)),
            now_ms: query.now.0,
            may_be_stale: policy.freshness == Freshness::Any,
            must_not_merge: policy.merge_policy == MergePolicy::Never,
            generation: query.site.generation.0,
            switches: query.site.switches,
            traceparent: TraceParent::current().to_header(),
        };
        let call = self
            .peers
            .call_replicas(query.site.id, deadline, |mut client| {
                let request = request.clone();
                Box::pin(async move { client.report(request).await.map_err(skip_older_node) })
            });
        Ok(call.await?.response)
    }
}

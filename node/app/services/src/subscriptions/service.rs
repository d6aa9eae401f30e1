//! The peer service `Feeds`, which streams the events of this node's groups to other nodes. It never forwards a
//! request.

use std::sync::Arc;

use prost::Message as _;
use ringtail_history::{EventPosition, HistoryError};
use ringtail_proto::{
    GroupId, SiteId,
    wire::{
        peer::{
            FollowReply, FollowRequest,
            feeds_server::{Feeds, FeedsServer},
        },
        v1,
    },
};
use tokio::{sync::Semaphore, time::sleep};
use tonic::{Request, Response, Status};

use super::{
    POLL_INTERVAL, SubscriptionService,
    batches::{StreamRequest, SubscriptionBatch, SubscriptionReader},
    from_wire,
    idle_streams::IdleStreams,
    to_wire,
};

/// The maximum number of concurrent page requests.
const CONCURRENT_PAGES_MAX: usize = 1_024;

/// Serves pages of events to other nodes of the ring.
pub(crate) struct EventStreamService {
    subscriptions: SubscriptionService,
    idle_streams: Arc<IdleStreams>,
    pages: Semaphore,
}

impl EventStreamService {
    /// Creates the service for this node's replicas.
    pub(crate) fn new(subscriptions: SubscriptionService) -> Self {
        Self {
            subscriptions,
            idle_streams: Arc::default(),
            pages: Semaphore::new(CONCURRENT_PAGES_MAX),
        }
    }

    pub(crate) fn server(self) -> FeedsServer<Self> {
        FeedsServer::new(self)
    }

    async fn page(
        &self,
        stream_request: StreamRequest,
        after: EventPosition,
    ) -> Result<SubscriptionBatch, Status> {
        let cached = self.idle_streams.take((stream_request, after));
        let mut batches = cached.unwrap_or_else(|| {
            SubscriptionReader::open(&self.subscriptions, stream_request, after)
        });
        let page = {
            let mut next = std::pin::pin!(batches.next());
            loop {
                // A waiting request would delay the node's shutdown.
                if !self.subscriptions.health.is_ready() {
                    return Err(Status::unavailable("the node is shutting down"));
                }
                tokio::select! {
                    page = &mut next => break page,
                    () = sleep(POLL_INTERVAL) => {}
                }
            }
        };
        let page = page.map_err(|error| to_status(&error))?;
        if page.events.is_empty() && self.subscriptions.is_isolated(stream_request.group) {
            return Err(Status::unavailable(
                "the replica has lost contact with its group",
            ));
        }
        self.idle_streams
            .put((stream_request, page.through), batches);
        Ok(page)
    }
}

#[tonic::async_trait]
impl Feeds for EventStreamService {
    async fn follow(
        &self,
        request: Request<FollowRequest>,
    ) -> Result<Response<FollowReply>, Status> {
        let Ok(_permit) = self.pages.try_acquire() else {
            let message =
                format!("{CONCURRENT_PAGES_MAX} page requests are already waiting on this node");
            return Err(Status::resource_exhausted(message));
        };
        let request = request.into_inner();
        let stream_request = StreamRequest {
            group: GroupId(request.group),
            splits: request.splits,
            site: (request.site != 0).then_some(SiteId(request.site)),
            includes_uncounted: request.every_verdict,
            shows_counting: request.with_counted,
        };
        let page = match request.after {
            Some(after) => self.page(stream_request, from_wire(after)).await?,
            None => {
                let through = SubscriptionReader::end_position(&self.subscriptions, stream_request);
                SubscriptionBatch::empty_at(through.map_err(|error| to_status(&error))?)
            }
        };
        let events = v1::SubscribeResponse {
            events: page.events,
            cursor: Vec::new(),
        };
        Ok(Response::new(FollowReply {
            events: events.encode_to_vec().into(),
            through: Some(to_wire(page.through)),
        }))
    }
}

fn to_status(error: &HistoryError) -> Status {
    match error {
        HistoryError::Purged { .. } => Status::out_of_range(error.to_string()),
        other => Status::unavailable(other.to_string()),
    }
}

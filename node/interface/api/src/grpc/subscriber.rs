//! The gRPC service `ringtail.v1.Subscriber`.

use futures::{StreamExt as _, stream::BoxStream};
use ringtail_proto::wire::v1::{
    SubscribeRequest, SubscribeResponse, subscribe_request::From, subscriber_server::Subscriber,
};
use ringtail_services::subscriptions::{StartPosition, SubscriptionRequest, SubscriptionService};
use tonic::{Request, Response, Status};

use super::caller;

/// The gRPC adapter for event subscriptions.
pub(crate) struct GrpcSubscriberService {
    pub(crate) subscriptions: SubscriptionService,
}

#[tonic::async_trait]
impl Subscriber for GrpcSubscriberService {
    type SubscribeStream = BoxStream<'static, Result<SubscribeResponse, Status>>;

    async fn subscribe(
        &self,
        request: Request<SubscribeRequest>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let caller = caller(&request)?;
        let message = request.into_inner();
        let subscription = SubscriptionRequest {
            site: (!message.site.is_empty()).then_some(message.site),
            from: match message.from {
                Some(From::Cursor(cursor)) => StartPosition::Cursor(cursor.into()),
                Some(From::Now(true)) => StartPosition::Now,
                Some(From::Now(false)) | None => StartPosition::First,
            },
            includes_uncounted: message.every_verdict,
            shows_counting: false,
        };
        let responses = self.subscriptions.subscribe(&caller, subscription)?;
        let responses = responses.map(|response| response.map_err(Status::from));
        Ok(Response::new(responses.boxed()))
    }
}

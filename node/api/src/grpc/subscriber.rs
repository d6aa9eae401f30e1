//! `ringtail.v1.Subscriber`.

use futures::{StreamExt as _, stream::BoxStream};
use ringtail_proto::wire::v1::{
    SubscribeRequest, SubscribeResponse, subscribe_request::From, subscriber_server::Subscriber,
};
use ringtail_services::subscriptions::{StartPosition, SubscriptionRequest, SubscriptionService};
use tonic::{Request, Response, Status};

use super::caller;

/// Lets programs follow events over gRPC.
pub(crate) struct SubscriberService {
    pub(crate) subscriptions: SubscriptionService,
}

#[tonic::async_trait]
impl Subscriber for SubscriberService {
    type SubscribeStream = BoxStream<'static, Result<SubscribeResponse, Status>>;

    async fn subscribe(
        &self,
        request: Request<SubscribeRequest>,
    ) -> Result<Response<Self::SubscribeStream>, Status> {
        let caller = caller(&request)?;
        let asked = request.into_inner();
        let subscription = SubscriptionRequest {
            site: (!asked.site.is_empty()).then_some(asked.site),
            from: match asked.from {
                Some(From::Cursor(cursor)) => StartPosition::Cursor(cursor.into()),
                Some(From::Now(true)) => StartPosition::Now,
                Some(From::Now(false)) | None => StartPosition::First,
            },
            includes_uncounted: asked.every_verdict,
        };
        let responses = self.subscriptions.subscribe(&caller, subscription)?;
        let responses = responses.map(|response| response.map_err(Status::from));
        Ok(Response::new(responses.boxed()))
    }
}

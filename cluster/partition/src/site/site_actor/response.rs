//! An actor response that is either ready or waiting for a log read or a write.

use actix::{
    AsyncContext as _, Context, Message,
    dev::{MessageResponse, OneshotSender},
    fut::{ActorFutureExt as _, LocalBoxActorFuture},
};

use super::SiteActor;

/// A response of a site's actor. It is almost always ready. While a response is pending, the actor handles no other
/// message.
pub(crate) enum ActorResponse<T> {
    Ready(T),
    Pending(LocalBoxActorFuture<SiteActor, T>),
}

impl<Q> MessageResponse<SiteActor, Q> for ActorResponse<Q::Result>
where
    Q: Message,
{
    fn handle(self, context: &mut Context<SiteActor>, sender: Option<OneshotSender<Q::Result>>) {
        // The caller may have stopped waiting, in which case the response is dropped.
        let send = move |response| {
            if let Some(sender) = sender {
                let _ = sender.send(response);
            }
        };
        match self {
            Self::Ready(response) => send(response),
            Self::Pending(future) => context.wait(future.map(move |response, _, _| send(response))),
        }
    }
}

//! The state of an open subscription.

use std::time::Duration;

use ringtail_api_model::MemberRole;
use ringtail_proto::{ErrorKind, SiteId, wire::v1};
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
    time::{Instant, timeout},
};

use super::{
    ApiCaller, POLL_INTERVAL, SubscriptionRequest, SubscriptionService, cursor::SubscriptionCursor,
    follower::FollowerMessage,
};
use crate::{error::ApiError, quotas::SharePermit};

/// The interval at which an idle subscriber is sent its cursor.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);

/// Counts a subscription against the limits for as long as it is open.
pub(super) struct SubscriptionPermit {
    _share: SharePermit,
}

impl SubscriptionPermit {
    pub(super) fn new(share: SharePermit) -> Self {
        metrics::gauge!("ringtail_subscriptions").increment(1.0);
        Self { _share: share }
    }
}

impl Drop for SubscriptionPermit {
    fn drop(&mut self) {
        metrics::gauge!("ringtail_subscriptions").decrement(1.0);
    }
}

/// The tasks that follow the groups of a subscription. They are replaced after a split.
pub(super) struct Followers {
    pub(super) partition_count: u32,
    pub(super) batches: mpsc::Receiver<FollowerMessage>,
    /// Becomes `true` once every group's position is known. A cursor that lacked a group would resume from that group's
    /// first event.
    pub(super) is_started: watch::Sender<bool>,
    /// The number of groups that must report their position before events are sent.
    pub(super) pending_groups: usize,
    pub(super) _tasks: JoinSet<()>,
}

/// An open subscription.
pub(super) struct ActiveSubscription {
    pub(super) subscriptions: SubscriptionService,
    pub(super) request: SubscriptionRequest,
    pub(super) caller: ApiCaller,
    pub(super) site: Option<SiteId>,
    pub(super) followers: Followers,
    pub(super) cursor: SubscriptionCursor,
    pub(super) has_failed: bool,
    pub(super) responded: Instant,
    pub(super) _permit: SubscriptionPermit,
}

impl ActiveSubscription {
    /// Returns the next response: the events of one group, or only the cursor.
    pub(super) async fn next(&mut self) -> Option<Result<v1::SubscribeResponse, ApiError>> {
        if self.has_failed {
            return None;
        }
        loop {
            // An open stream would delay the node's shutdown.
            if !self.subscriptions.health.is_ready() {
                return None;
            }
            let message = self.receive().await;
            match message {
                Ok(Some(events)) => return Some(Ok(self.respond(events))),
                Ok(None) if self.is_heartbeat_due() => return Some(Ok(self.respond(Vec::new()))),
                Ok(None) => {}
                Err(error) => {
                    self.has_failed = true;
                    return Some(Err(error));
                }
            }
        }
    }

    /// Waits briefly for the next batch and returns its events.
    async fn receive(&mut self) -> Result<Option<Vec<v1::SubscribedEvent>>, ApiError> {
        if self.subscriptions.metadata_view.partition_count() != self.followers.partition_count {
            self.followers =
                self.subscriptions
                    .start_followers(&self.request, self.site, &mut self.cursor)?;
        }
        let message = timeout(POLL_INTERVAL, self.followers.batches.recv()).await;
        self.check_caller().await?;
        match message {
            Err(_elapsed) => Ok(None),
            Ok(Some(Ok((group, batch)))) => {
                let is_new = self.cursor.advance(group, batch.through);
                Ok(self.record_position(is_new).then_some(batch.events))
            }
            Ok(Some(Err(error))) => Err(error),
            // All followers have ended, and one of them has already sent its error.
            Ok(None) => Err(ApiError::new(
                ErrorKind::Unavailable,
                "the event stream has ended; resume from the last cursor",
            )),
        }
    }

    /// Counts the groups that have reported a position. Returns `true` once all have.
    fn record_position(&mut self, is_new: bool) -> bool {
        if is_new {
            self.followers.pending_groups = self.followers.pending_groups.saturating_sub(1);
        }
        let has_all_positions = self.followers.pending_groups == 0;
        if has_all_positions {
            self.followers.is_started.send_replace(true);
        }
        has_all_positions
    }

    /// Fails if the caller has lost access or the site was deleted.
    async fn check_caller(&self) -> Result<(), ApiError> {
        self.subscriptions
            .access
            .revalidate_stream(&self.caller, self.site, MemberRole::Editor)
            .await?;
        if self
            .site
            .is_none_or(|site| self.subscriptions.access.site_exists(site))
        {
            Ok(())
        } else {
            Err(ApiError::new(ErrorKind::NotFound, "the site was deleted"))
        }
    }

    /// Returns `true` if a heartbeat is due. Sending one is the only way to detect a subscriber that is gone.
    fn is_heartbeat_due(&self) -> bool {
        self.followers.pending_groups == 0 && self.responded.elapsed() >= HEARTBEAT_INTERVAL
    }

    fn respond(&mut self, events: Vec<v1::SubscribedEvent>) -> v1::SubscribeResponse {
        self.responded = Instant::now();
        v1::SubscribeResponse {
            events,
            cursor: self.cursor.encode(),
        }
    }
}

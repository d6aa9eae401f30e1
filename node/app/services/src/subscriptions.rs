//! Subscriptions, which stream events to clients as they are counted.
//!
//! A separate task follows each group, on a local or remote replica. One stream merges their output and maintains the
//! cursor. A slow subscriber only blocks its own tasks.

mod active;
mod batches;
mod counted;
mod cursor;
mod event;
mod export;
mod follower;
mod idle_streams;
mod service;

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{Stream, stream};
use ringtail_history::EventPosition;
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{MetadataError, MetadataView, Scope};
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_proto::{GroupId, NodeId, SiteId, wire::v1};
use ringtail_query::ReportEngine;
use tokio::{
    sync::{Semaphore, mpsc, watch},
    task::JoinSet,
    time::Instant,
};

use self::{
    active::{ActiveSubscription, Followers, SubscriptionPermit},
    batches::{StreamRequest, SubscriptionBatch},
    cursor::SubscriptionCursor,
    follower::GroupFollower,
};
use crate::{
    access::{AccessControl, ApiCaller},
    archive::ArchiveService,
    error::ApiError,
    quotas::SharedResource,
};

pub(crate) use service::EventStreamService;

/// The maximum number of queued batches, of up to a megabyte each. Followers wait while the queue is full.
const QUEUED_BATCHES_MAX: usize = 8;
/// The maximum number of archive objects in memory for all subscriptions, including those served for other nodes.
pub(crate) const ARCHIVE_READS_MAX: usize = 2;
/// The time without group contact after which a replica may be stale. Other replicas are then tried first.
const CONTACT_AGE_MAX: Duration = Duration::from_secs(10);
/// The interval at which waiting tasks check whether the node is shutting down.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Creates event subscriptions.
#[derive(Clone)]
pub struct SubscriptionService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) node: NodeId,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive_service: ArchiveService,
    pub(crate) metadata_view: Arc<MetadataView>,
    pub(crate) peers: Peers,
    pub(crate) engine: Arc<ReportEngine>,
    /// Limits concurrent archive reads. A reader takes one permit for each object.
    pub(crate) archive_permits: Arc<Semaphore>,
}

/// The parameters of a subscription.
#[derive(Debug)]
pub struct SubscriptionRequest {
    /// The domain of a site, or `None` for all sites.
    pub site: Option<String>,
    /// The position at which the stream starts.
    pub from: StartPosition,
    /// Whether events that were not counted are included.
    pub includes_uncounted: bool,
    /// Whether each event also shows how reports count it. This requires a site.
    pub shows_counting: bool,
}

/// The position at which a subscription starts.
#[derive(Debug)]
pub enum StartPosition {
    /// The oldest available event.
    First,
    /// The next event to arrive.
    Now,
    /// The event after the given cursor.
    Cursor(Bytes),
}

impl SubscriptionService {
    /// Streams events from the requested position until the node shuts down or an error occurs.
    pub fn subscribe(
        &self,
        caller: &ApiCaller,
        request: SubscriptionRequest,
    ) -> Result<impl Stream<Item = Result<v1::SubscribeResponse, ApiError>> + Send + use<>, ApiError>
    {
        let site = match &request.site {
            Some(domain) => Some(self.access.site(caller, Scope::Read, domain)?.id),
            None => {
                caller.require(Scope::Admin, None)?;
                None
            }
        };
        let permit = self
            .access
            .shares
            .acquire(SharedResource::Subscriptions, caller, site)?;
        let mut cursor = match &request.from {
            StartPosition::First | StartPosition::Now => SubscriptionCursor::new(site),
            StartPosition::Cursor(bytes) => SubscriptionCursor::decode(bytes, site)?,
        };
        let subscription = ActiveSubscription {
            followers: self.start_followers(&request, site, &mut cursor)?,
            subscriptions: self.clone(),
            request,
            caller: caller.clone(),
            site,
            cursor,
            has_failed: false,
            responded: Instant::now(),
            _permit: SubscriptionPermit::new(permit),
        };
        Ok(stream::unfold(subscription, |mut subscription| async {
            let response = subscription.next().await?;
            Some((response, subscription))
        }))
    }

    /// Returns `true` if the local replica has lost contact with its group and may be stale.
    fn is_isolated(&self, group: GroupId) -> bool {
        let replica = self.partitions.group(group);
        let age = replica
            .ok()
            .and_then(|replica| replica.leader_contact_age());
        age.is_none_or(|age| age >= CONTACT_AGE_MAX)
    }

    /// Starts a follower for each group that the subscription needs now.
    fn start_followers(
        &self,
        request: &SubscriptionRequest,
        site: Option<SiteId>,
        cursor: &mut SubscriptionCursor,
    ) -> Result<Followers, ApiError> {
        let cluster = self
            .metadata_view
            .cluster()
            .ok_or(MetadataError::NotInitialised)?;
        let groups = site.map_or_else(
            || (1..=cluster.groups).map(GroupId).collect(),
            |site| vec![cluster.slots.group_of(site)],
        );
        let (lineage, (sender, batches)) =
            (&cluster.growth.lineage, mpsc::channel(QUEUED_BATCHES_MAX));
        let start = (!matches!(request.from, StartPosition::Now)).then(EventPosition::default);
        let (is_started, mut tasks, mut pending_groups) =
            (watch::Sender::new(false), JoinSet::new(), 0);
        for group in groups {
            // A child's log begins with that of its parent, which stops a stream at a split that the subscriber does not know.
            let after = lineage
                .up_from(group)
                .find_map(|it| cursor.after(it))
                .or(start);
            match after {
                Some(after) => _ = cursor.advance(group, after),
                None => pending_groups += 1,
            }
            let follower = GroupFollower {
                subscriptions: self.clone(),
                request: StreamRequest {
                    group,
                    splits: lineage.children(group).count() as u32,
                    site,
                    includes_uncounted: request.includes_uncounted,
                    shows_counting: request.shows_counting,
                },
                after,
                last_progress: Instant::now(),
                is_started: is_started.subscribe(),
                sender: sender.clone(),
            };
            tasks.spawn(follower.run());
        }
        is_started.send_replace(pending_groups == 0);
        Ok(Followers {
            partition_count: cluster.groups,
            batches,
            is_started,
            pending_groups,
            _tasks: tasks,
        })
    }
}

/// Converts an event position to its wire format.
const fn to_wire(position: EventPosition) -> ringtail_proto::wire::peer::FeedPosition {
    ringtail_proto::wire::peer::FeedPosition {
        index: position.index.0,
        slice: position.slice,
        offset: position.offset,
    }
}

/// The inverse of [`to_wire`].
const fn from_wire(position: ringtail_proto::wire::peer::FeedPosition) -> EventPosition {
    EventPosition {
        index: ringtail_proto::LogIndex(position.index),
        slice: position.slice,
        offset: position.offset,
    }
}

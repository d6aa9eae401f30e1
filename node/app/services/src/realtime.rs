//! Streams of a site's current visitor count. All streams of a site share one poll per second.

mod poller;

use std::{sync::Arc, time::Duration};

use futures::{FutureExt as _, Stream, stream};
use ringtail_api_model::{GuestReport, MemberRole};
use ringtail_membership::NodeLifecycle;
use ringtail_proto::{ErrorKind, SiteId, UnixMillis, wire::peer};
use ringtail_runtime::Clock;
use tokio::time::{Instant, timeout_at};

use self::poller::{CountWatcher, SitePollers};
use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    quotas::{SharePermit, SharedResource},
    read_path::{FailoverError, Freshness, LocalReplicas, PeerReplicas},
};

/// The maximum time between two messages of a stream, so that dead connections are detected.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// The time limit for getting a count from other nodes.
const COUNT_TIMEOUT: Duration = Duration::from_secs(3);

/// The number of current visitors at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RealtimeCount {
    /// Distinct visitors of the last five minutes.
    pub visitors: u64,
    /// The time of the count.
    pub as_of: UnixMillis,
    /// `false` if no fresh replica was available, so that the count may be stale.
    pub is_fresh: bool,
}

/// Counts current visitors.
#[derive(Clone)]
pub struct RealtimeService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    counter: VisitorCounter,
    pollers: SitePollers,
}

/// Counts visitors on a local or remote replica.
#[derive(Clone)]
struct VisitorCounter {
    health: Arc<NodeLifecycle>,
    local: LocalReplicas,
    peers: PeerReplicas,
    clock: Arc<dyn Clock>,
}

impl RealtimeService {
    pub(crate) fn new(
        access: AccessControl,
        health: Arc<NodeLifecycle>,
        local: LocalReplicas,
        peers: PeerReplicas,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let counter = VisitorCounter {
            health,
            local,
            peers,
            clock,
        };
        let pollers = {
            let counter = counter.clone();
            SitePollers::new(Arc::new(move |site| {
                let counter = counter.clone();
                async move { counter.count(site).await }.boxed()
            }))
        };
        Self {
            access,
            counter,
            pollers,
        }
    }

    /// Streams the number of current visitors: immediately, on every change, and at least every ten seconds. The stream
    /// ends if the site cannot be read, the caller loses access, or the node shuts down.
    pub fn stream_counts(
        &self,
        caller: &ApiCaller,
        domain: &str,
    ) -> Result<impl Stream<Item = RealtimeCount> + Send + use<>, ApiError> {
        let site = self.access.viewable_site(caller, domain)?.id;
        self.access.require_report(caller, GuestReport::Realtime)?;
        let permit =
            self.access
                .shares
                .acquire(SharedResource::RealtimeStreams, caller, Some(site))?;
        let follower = CountStream {
            access: self.access.clone(),
            caller: caller.clone(),
            site,
            health: Arc::clone(&self.counter.health),
            watcher: self.pollers.watch(site),
            last: None,
            _permit: permit,
        };
        Ok(stream::unfold(follower, |mut follower| async {
            let count = follower.next().await?;
            Some((count, follower))
        }))
    }

    /// Counts visitors on the local replica.
    pub(crate) async fn count_local(
        &self,
        site: SiteId,
        freshness: Freshness,
    ) -> Result<RealtimeCount, ApiError> {
        self.counter.count_local(site, freshness).await
    }
}

impl VisitorCounter {
    /// Counts on a fresh replica, falling back to any replica. Fails unless the node is ready, because counts during
    /// replay would be outdated.
    async fn count(&self, site: SiteId) -> Result<RealtimeCount, ApiError> {
        if !self.health.is_ready() {
            return Err(ApiError::new(
                ErrorKind::Unavailable,
                "the node is shutting down",
            ));
        }
        let deadline = Instant::now() + COUNT_TIMEOUT;
        let mut first_error = None;
        for freshness in [Freshness::Fresh, Freshness::Any] {
            if let Ok(count) = self.count_local(site, freshness).await {
                return Ok(count);
            }
            match self.count_remote(site, freshness, deadline).await {
                Ok(count) => return Ok(count),
                Err(reason) => {
                    first_error.get_or_insert(reason);
                }
            }
        }
        let first_error = first_error.map(ApiError::from);
        Err(first_error.unwrap_or_else(|| ApiError::internal("no replica was tried")))
    }

    async fn count_local(
        &self,
        site: SiteId,
        freshness: Freshness,
    ) -> Result<RealtimeCount, ApiError> {
        let replica_view = self.local.view(site, freshness).await?;
        let as_of = self.clock.now();
        let (view, rows) = (&replica_view.at.view, &replica_view.at.reader);
        let visitors = ringtail_query::realtime_visitors(view, rows, as_of)?;
        Ok(RealtimeCount {
            visitors,
            as_of,
            is_fresh: replica_view.is_fresh,
        })
    }

    async fn count_remote(
        &self,
        site: SiteId,
        freshness: Freshness,
        deadline: Instant,
    ) -> Result<RealtimeCount, FailoverError> {
        let request = peer::CurrentVisitorsRequest {
            site: site.0,
            may_be_stale: freshness == Freshness::Any,
        };
        let call = self.peers.call_replicas(site, deadline, |mut client| {
            Box::pin(async move { client.current_visitors(request).await })
        });
        let reply = call.await?;
        Ok(RealtimeCount {
            visitors: reply.visitors,
            as_of: UnixMillis(reply.as_of_unix_ms),
            is_fresh: !reply.is_stale,
        })
    }
}

/// The state of one stream.
struct CountStream {
    access: AccessControl,
    caller: ApiCaller,
    site: SiteId,
    health: Arc<NodeLifecycle>,
    watcher: CountWatcher,
    last: Option<(RealtimeCount, Instant)>,
    _permit: SharePermit,
}

impl CountStream {
    async fn next(&mut self) -> Option<RealtimeCount> {
        loop {
            let count = match self.last {
                Some((_, at)) => {
                    match timeout_at(at + HEARTBEAT_INTERVAL, self.watcher.next()).await {
                        Ok(count) => count?,
                        Err(_elapsed) => self.watcher.current()?,
                    }
                }
                None => self.watcher.next().await?,
            };
            let allowed = self
                .access
                .revalidate_stream(&self.caller, Some(self.site), MemberRole::Viewer)
                .await
                .and_then(|()| {
                    self.access
                        .require_report(&self.caller, GuestReport::Realtime)
                });
            // An open stream would delay the node's shutdown.
            if !self.health.is_ready() || allowed.is_err() {
                return None;
            }
            let now = Instant::now();
            let should_send = self.last.is_none_or(|(last, at)| {
                (last.visitors, last.is_fresh) != (count.visitors, count.is_fresh)
                    || now.duration_since(at) >= HEARTBEAT_INTERVAL
            });
            if should_send {
                self.last = Some((count, now));
                return Some(count);
            }
        }
    }
}

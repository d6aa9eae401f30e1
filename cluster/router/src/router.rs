//! The router, which delivers a site's submissions to the log of its group.

pub(crate) mod beacon_rounds;
pub(crate) mod divided;
mod encoded;
mod group_queue;
pub(crate) mod rounds;
mod start;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use actix_rt::{Arbiter, ArbiterHandle};
use arc_swap::ArcSwap;
use futures::future::join_all;
use parking_lot::Mutex;
use ringtail_proto::{
    Event, GroupId, NodeId, SiteId, UnixMillis,
    stored::{ImportMark, SiteCommand},
};
use ringtail_ring::SlotTable;
use ringtail_runtime::{Clock, boxed};
use tokio::sync::{Notify, oneshot};

use self::{group_queue::GroupQueue, rounds::Rounds};
use crate::{
    CommandSubmission, GroupLeadership, IngestGate, Leader, LeaderLink, ReplicatedLog, RouteError,
    RouterOptions, SpoolLink, SpoolLocation, Submission,
    batcher::{Drain, SetLocal, Stop},
    budget::{Budget, BudgetPermit},
    queue::QueuedSubmission,
    spool::Spool,
    stage_metrics::RouteMetrics,
    submission::ReplySender,
    weight::estimate_bytes,
};

/// The size that a command counts as in the budget. Commands are small, so they are not measured.
const COMMAND_BYTES: usize = 16 << 10;

/// The log and the leader tracking of one group.
pub struct GroupRoute {
    /// The group.
    pub group: GroupId,
    /// The group's log, if this node has a replica; see [`Router::set_local`].
    pub log: Option<Arc<dyn ReplicatedLog>>,
    /// The source of the group's current leader.
    pub leadership: Arc<dyn GroupLeadership>,
}

/// The dependencies of the router.
pub struct RouterDeps {
    /// This node.
    pub node: NodeId,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The link to leaders on other nodes.
    pub leaders: Arc<dyn LeaderLink>,
    /// The link to the nodes that store copies of spool files.
    pub copies: Arc<dyn SpoolLink>,
    /// The location of the spool, which stores events while their group has no quorum.
    pub spool: SpoolLocation,
    /// Where the batchers run.
    pub executor: Executor,
}

/// Where the batchers run.
pub enum Executor {
    /// On this many dedicated threads, which stop with [`Router::shutdown`]. Requires a running actix system.
    OwnArbiters(usize),
    /// On these arbiters, assigned round-robin.
    Arbiters(Vec<ArbiterHandle>),
    /// On the calling thread's local set, for simulators.
    CurrentThread,
}

/// Accepts events and commands and delivers them to the log of their site's group. Clones share the same state.
#[derive(Clone)]
pub struct Router {
    inner: Arc<RouterInner>,
}

/// The slot table, and a queue for each of its groups.
struct Routes {
    slots: SlotTable,
    queues: BTreeMap<GroupId, Arc<GroupQueue>>,
}

struct RouterInner {
    options: RouterOptions,
    routes: ArcSwap<Routes>,
    batchers: start::BatcherFactory,
    rounds: Arc<Rounds>,
    beacon_rounds: Arc<beacon_rounds::BeaconRounds>,
    /// Ends the task that runs the rounds.
    shut_down: Notify,
    budget: Arc<Budget>,
    gate: Arc<IngestGate>,
    spool: Arc<Spool>,
    metrics: RouteMetrics,
    own_arbiters: Mutex<Vec<Arbiter>>,
}

impl Router {
    /// Sets or clears the log of a group's replica on this node.
    ///
    /// # Errors
    ///
    /// Fails if the group has no route.
    pub fn set_local(
        &self,
        group: GroupId,
        log: Option<Arc<dyn ReplicatedLog>>,
    ) -> Result<(), RouteError> {
        self.group_queue(group)?.batcher.do_send(SetLocal(log));
        Ok(())
    }

    pub(crate) fn options(&self) -> &RouterOptions {
        &self.inner.options
    }

    /// Returns the number of spool files that this node has yet to forward, including copies whose owner has left.
    #[must_use]
    pub fn spool_files_waiting(&self) -> usize {
        self.inner.spool.files_waiting() + self.inner.spool.orphaned_copies()
    }

    /// Returns the receive time of the oldest spool file, including copies stored for other nodes.
    #[must_use]
    pub fn oldest_spooled(&self) -> Option<UnixMillis> {
        self.inner.spool.oldest()
    }

    /// Returns true if no spool file waits to be forwarded.
    #[must_use]
    pub fn is_spool_drained(&self) -> bool {
        self.inner.spool.is_drained()
    }

    /// Returns the switch that sheds events while the disk is near its limit.
    #[must_use]
    pub fn gate(&self) -> Arc<IngestGate> {
        Arc::clone(&self.inner.gate)
    }

    /// Returns the number of bytes between submission and verdict.
    #[must_use]
    pub fn bytes_in_flight(&self) -> usize {
        self.inner.budget.bytes_in_flight()
    }

    /// Returns the number of events of this node's clients between submission and verdict.
    #[must_use]
    pub fn events_in_flight(&self) -> usize {
        self.inner.budget.events_in_flight()
    }

    /// Returns the group of a site.
    #[must_use]
    pub fn group_of(&self, site: SiteId) -> GroupId {
        self.inner.routes.load().slots.group_of(site)
    }

    /// Submits events of one site without blocking. An import mark may be submitted without events.
    ///
    /// # Errors
    ///
    /// An error means that nothing was written; see [`RouteError::kind`].
    pub fn submit(
        &self,
        site: SiteId,
        events: Vec<Event>,
        import: Option<ImportMark>,
    ) -> Result<Submission, RouteError> {
        let submitted = self.try_submit(site, events, import, None);
        self.count_rejection(submitted)
    }

    /// Like [`Self::submit`], for events that may wait for [`RouterOptions::beacon_round_ms_max`].
    ///
    /// # Errors
    ///
    /// See [`Self::submit`].
    pub fn submit_beacon(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Submission, RouteError> {
        let submitted = self.try_submit(site, events, None, Some(self.inner.beacon_rounds.now()));
        self.count_rejection(submitted)
    }

    /// Submits a command for one site without blocking, in order with the site's events.
    ///
    /// # Errors
    ///
    /// An error means that nothing was written; see [`RouteError::kind`].
    pub fn command(
        &self,
        site: SiteId,
        command: SiteCommand,
    ) -> Result<CommandSubmission, RouteError> {
        let submitted = self.try_command(site, command);
        self.count_rejection(submitted)
    }

    /// Rejects new submissions, completes the accepted ones, spooling them if necessary, and stops. Submissions that
    /// remain after the deadline get an error: a rejection if they were not proposed, or an unknown outcome if they
    /// were. Spooled events stay in the spool.
    ///
    /// Returns false if the deadline passed first.
    #[boxed]
    pub async fn shutdown(&self, deadline: Duration) -> bool {
        self.inner.gate.stop();
        self.inner.spool.stop();
        self.inner.shut_down.notify_one();
        let routes = self.inner.routes.load_full();
        let draining = routes.queues.values().map(|group_queue| {
            let (sender, done) = oneshot::channel();
            group_queue.batcher.do_send(Drain(sender));
            done
        });
        let drained = join_all(draining.collect::<Vec<_>>());
        let is_drained = tokio::time::timeout(deadline, drained).await.is_ok();
        if !is_drained {
            tracing::warn!(?deadline, "router is stopping with entries in flight");
        }
        let stopping = routes
            .queues
            .values()
            .map(|group_queue| group_queue.batcher.send(Stop));
        // Sending fails only if the batcher has already stopped.
        drop(join_all(stopping.collect::<Vec<_>>()).await);
        let arbiters = std::mem::take(&mut *self.inner.own_arbiters.lock());
        let joined = ringtail_runtime::spawn_blocking(move || {
            for arbiter in arbiters {
                arbiter.stop();
                // A panic in an arbiter's thread was reported when it happened.
                drop(arbiter.join());
            }
        });
        if let Err(error) = joined.await {
            tracing::error!(%error, "router threads could not be joined");
        }
        is_drained
    }

    fn try_submit(
        &self,
        site: SiteId,
        events: Vec<Event>,
        import: Option<ImportMark>,
        beacon_time: Option<UnixMillis>,
    ) -> Result<Submission, RouteError> {
        self.inner.gate.check_events()?;
        let (count, bytes) = (
            events.len(),
            estimate_bytes(&events) + import_mark_bytes(import.as_ref()),
        );
        let RouterOptions {
            batch_events_max,
            batch_bytes_max,
            ..
        } = self.inner.options;
        if count > batch_events_max || bytes > batch_bytes_max {
            return Err(RouteError::TooLarge {
                events: count,
                bytes,
                events_max: batch_events_max,
                bytes_max: batch_bytes_max,
            });
        }
        let group_queue = self.group_queue(self.group_of(site))?;
        let budget_permit = self.reserve_budget(site, count, bytes)?;
        // This check follows the reservation, so that `events_in_flight` includes all events that precede a pause.
        if self.inner.gate.is_paused() {
            return Err(RouteError::Stopping);
        }
        let admission_permit = group_queue.admission.acquire()?;
        let (reply_sender, submission) = ReplySender::for_events(group_queue.group, budget_permit);
        if count == 0 && import.is_none() {
            reply_sender.reply_empty();
            return Ok(submission);
        }
        let is_live = import.is_none();
        group_queue.inbox.push(QueuedSubmission::Events {
            site,
            events,
            import,
            beacon_time,
            bytes,
            reply_sender,
            admission_permit,
        })?;
        self.notify_batcher(&group_queue, count, is_live, beacon_time.is_some());
        self.inner.metrics.submitted(count, self.bytes_in_flight());
        Ok(submission)
    }

    /// Makes the batcher collect a submission from its inbox, now or at the end of a round.
    fn notify_batcher(
        &self,
        group_queue: &GroupQueue,
        events: usize,
        may_wait: bool,
        is_beacon: bool,
    ) {
        let RouterInner {
            budget,
            rounds,
            beacon_rounds,
            ..
        } = &*self.inner;
        let in_flight = budget.submissions_in_flight();
        if is_beacon {
            if beacon_rounds.join(in_flight) {
                return;
            }
            group_queue.inbox.release_beacons();
        }
        // Waiting beacons do not make the node busy.
        if !(may_wait && rounds.join(events, in_flight.saturating_sub(beacon_rounds.waiting()))) {
            group_queue.flush();
        }
    }

    /// Notifies the batchers at the end of each round. Runs until the router shuts down.
    async fn run_rounds(self) {
        let rounds = async {
            loop {
                self.inner.rounds.wait_for_end().await;
                self.inner
                    .routes
                    .load()
                    .queues
                    .values()
                    .for_each(|it| it.flush());
            }
        };
        let beacon_rounds = async {
            loop {
                self.run_beacon_round().await;
            }
        };
        tokio::select! {
            biased;
            () = self.inner.shut_down.notified() => {}
            () = rounds => {}
            () = beacon_rounds => {}
        }
    }

    /// Waits for the end of the next round of beacons, and releases them.
    async fn run_beacon_round(&self) {
        let RouterInner {
            beacon_rounds,
            routes,
            ..
        } = &*self.inner;
        let is_steady = beacon_rounds.wait_for_end().await;
        // The other nodes end their rounds now too. A leader waits for their entries, and proposes all at once.
        let (delayed, others): (Vec<_>, Vec<_>) = routes
            .load()
            .queues
            .values()
            .cloned()
            .partition(|it| is_steady && it.leadership.leader() == Leader::Here);
        others.iter().for_each(|it| it.flush_beacons());
        if !delayed.is_empty() {
            tokio::time::sleep(beacon_rounds::CLOSING_TIME).await;
        }
        beacon_rounds.finish_closing();
        delayed.iter().for_each(|it| it.flush_beacons());
        routes.load().queues.values().for_each(|it| it.flush());
    }

    fn try_command(
        &self,
        site: SiteId,
        command: SiteCommand,
    ) -> Result<CommandSubmission, RouteError> {
        self.inner.gate.check_commands()?;
        let group_queue = self.group_queue(self.group_of(site))?;
        let budget_permit = self.reserve_budget(site, 0, COMMAND_BYTES)?;
        let admission_permit = group_queue.admission.acquire()?;
        let (reply_sender, submission) = ReplySender::for_command(group_queue.group, budget_permit);
        group_queue.enqueue(QueuedSubmission::Command {
            command,
            reply_sender,
            admission_permit,
        })?;
        Ok(submission)
    }

    fn reserve_budget(
        &self,
        site: SiteId,
        events: usize,
        bytes: usize,
    ) -> Result<BudgetPermit, RouteError> {
        self.inner.budget.reserve(site, events, bytes)
    }

    fn group_queue(&self, group: GroupId) -> Result<Arc<GroupQueue>, RouteError> {
        let group_queue = self.inner.routes.load().queues.get(&group).cloned();
        group_queue.ok_or(RouteError::UnknownGroup(group))
    }

    fn count_rejection<T>(&self, result: Result<T, RouteError>) -> Result<T, RouteError> {
        if let Err(error) = &result {
            self.inner.metrics.rejected(error);
        }
        result
    }
}

fn import_mark_bytes(import: Option<&ImportMark>) -> usize {
    // A line's position takes at most five bytes.
    import.map_or(0, |mark| {
        mark.source.len() + mark.prefix_hash.len() + 5 * mark.lines.len() + 64
    })
}

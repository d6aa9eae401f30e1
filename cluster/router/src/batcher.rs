//! The actor that batches one group's submissions into entries and delivers them to the group's leader.

mod delivery;
mod messages;

use std::{collections::BTreeMap, sync::Arc};

use actix::{Actor, ActorContext as _, Context, Handler, SpawnHandle};
use ringtail_proto::{GroupId, UnixMillis};
use ringtail_runtime::Clock;
use tokio::sync::oneshot;

use crate::{
    GroupLeadership, Leader, LeaderLink, ReplicatedLog, RouterOptions,
    arrival_times::ArrivalTimes,
    batcher_state::{Outage, Pipeline},
    entry::InFlightEntry,
    inbox::Inbox,
    queue::{QueuedSubmission, SubmissionQueue},
    router::rounds::Rounds,
    spool::Spool,
    stage_metrics::ReplicateMetrics,
};

pub(crate) use messages::{Collect, Drain, SetLocal, Started, Stop};

/// One group's batcher. Submissions accumulate while the pipeline is full or a round is in progress, so entries grow
/// with the load and an idle node delays no event.
///
/// Entries are sent in order. A retried entry may be overtaken by later ones. That is safe because state is a function
/// of the set of events, a newer settings revision wins over an older one, and imports are sent one at a time.
pub(crate) struct Batcher {
    deps: BatcherDeps,
    log: Option<Arc<dyn ReplicatedLog>>,
    /// The buffer that is swapped with that of the inbox. It is empty between messages.
    collected: Vec<QueuedSubmission>,
    queue: SubmissionQueue,
    /// Entries that wait for a retry, by sequence number.
    retries: BTreeMap<u64, InFlightEntry>,
    pipeline: Pipeline,
    outage: Outage,
    /// The backoff timer. Nothing is sent until it fires.
    pause: Option<SpawnHandle>,
    /// The sequence number of the last entry.
    last_sequence: u64,
    /// The state of the random generator for jitter.
    random: u64,
    /// The last leader timestamp assigned; see [`Batcher::next_leader_time`].
    leader_time: UnixMillis,
    /// Notified when all submissions have been processed.
    drain_waiters: Vec<oneshot::Sender<()>>,
}

/// The dependencies of a batcher.
#[derive(Clone)]
pub(crate) struct BatcherDeps {
    pub(crate) group: GroupId,
    pub(crate) router: crate::router::divided::WeakRouter,
    pub(crate) inbox: Arc<Inbox>,
    pub(crate) rounds: Arc<Rounds>,
    pub(crate) arrival_times: Arc<ArrivalTimes>,
    pub(crate) leadership: Arc<dyn GroupLeadership>,
    pub(crate) link: Arc<dyn LeaderLink>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) spool: Arc<Spool>,
    pub(crate) options: RouterOptions,
    pub(crate) metrics: Arc<ReplicateMetrics>,
}

impl Actor for Batcher {
    type Context = Context<Self>;

    fn started(&mut self, context: &mut Self::Context) {
        self.follow_leader(context);
    }
}

impl Drop for Batcher {
    fn drop(&mut self) {
        self.deps.inbox.close();
    }
}

impl Handler<Started> for Batcher {
    type Result = ();

    fn handle(&mut self, _: Started, _: &mut Self::Context) {}
}

impl Handler<Collect> for Batcher {
    type Result = ();

    fn handle(&mut self, _: Collect, context: &mut Self::Context) {
        self.collect();
        self.propose_next(context);
    }
}

impl Handler<SetLocal> for Batcher {
    type Result = ();

    fn handle(&mut self, SetLocal(log): SetLocal, context: &mut Self::Context) {
        self.log = log;
        self.leader_changed(context);
    }
}

impl Handler<Drain> for Batcher {
    type Result = ();

    fn handle(&mut self, Drain(done): Drain, context: &mut Self::Context) {
        self.deps.inbox.release_beacons();
        self.collect();
        self.deps.inbox.close();
        self.drain_waiters.push(done);
        self.propose_next(context);
        self.finish_draining();
    }
}

impl Handler<Stop> for Batcher {
    type Result = ();

    fn handle(&mut self, _: Stop, context: &mut Self::Context) {
        context.stop();
    }
}

impl Batcher {
    pub(crate) fn new(deps: BatcherDeps, log: Option<Arc<dyn ReplicatedLog>>) -> Self {
        Self {
            random: u64::from(deps.group.0) << 32 | 0x9e37_79b9,
            deps,
            log,
            collected: Vec::new(),
            queue: SubmissionQueue::default(),
            retries: BTreeMap::new(),
            pipeline: Pipeline::default(),
            outage: Outage::default(),
            pause: None,
            last_sequence: 0,
            leader_time: UnixMillis(0),
            drain_waiters: Vec::new(),
        }
    }

    /// Moves the submissions from the inbox to the queue.
    fn collect(&mut self) {
        self.deps.inbox.take_into(&mut self.collected);
        self.assign_arrival_times();
        for item in self.collected.drain(..) {
            self.queue.push(item);
        }
    }

    fn assign_arrival_times(&mut self) {
        let (times, now, mut own_leader_time) =
            (&self.deps.arrival_times, self.deps.clock.now(), None);
        match (self.deps.leadership.leader(), &self.log) {
            (Leader::Here, Some(log)) => own_leader_time = Some(self.next_leader_time(&**log)),
            (Leader::Peer(_), Some(log)) => times.record_peer_time(log.leader_time(), now),
            _ => {}
        }
        for item in &mut self.collected {
            if let QueuedSubmission::Events {
                events,
                beacon_time: Some(time),
                ..
            } = item
            {
                times.assign(events, *time, now, own_leader_time);
            }
        }
    }

    /// Returns the next leader timestamp. It does not decrease if the clock jumps back or another node was the leader
    /// before, but only if the group's time is reset.
    fn next_leader_time(&self, log: &dyn ReplicatedLog) -> UnixMillis {
        let time = log.leader_time().max(self.deps.clock.now());
        if self.leader_time.is_far_ahead_of(time) {
            time
        } else {
            time.max(self.leader_time)
        }
    }

    fn finish_draining(&mut self) {
        if !self.queue.is_empty() || !self.pipeline.is_empty() {
            return;
        }
        for done in self.drain_waiters.drain(..) {
            // The receiver may have timed out.
            let _ = done.send(());
        }
    }
}

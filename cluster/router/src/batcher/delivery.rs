//! Delivery of an entry: attempts at the current leader until a quorum has the entry, with the spool as a fallback.

use std::time::Duration;

use actix::{ActorFutureExt as _, AsyncContext as _, Context, WrapFuture as _};
use bytes::Bytes;
use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use ringtail_runtime::{Backoff, stage_span, trace};
use tokio::time::{Instant, timeout, timeout_at};
use tracing::Span;

use super::Batcher;
use crate::{
    Durability, Leader, Proposed, RouteError,
    entry::{EntryKind, InFlightEntry},
    pending_batch::PendingBatch,
    retry::{self, RetryReason},
    spool::SpooledEntry,
};

/// The maximum number of consecutive failures after which a new leader is still tried without a pause.
const IMMEDIATE_RETRIES_MAX: u32 = 4;
/// The initial backoff after a failed attempt.
const PAUSE_MIN: Duration = Duration::from_millis(4);

type Attempt = BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>>;

impl Batcher {
    /// Sends the next entry, if the pipeline has capacity.
    pub(super) fn propose_next(&mut self, context: &mut Context<Self>) {
        while self.pause.is_none() && !self.pipeline.is_proposing {
            let Some(mut in_flight) = self.next_entry() else {
                return;
            };
            if in_flight.deadline <= Instant::now() {
                let error = in_flight
                    .failure
                    .take()
                    .unwrap_or_else(|| self.outage_error());
                self.give_up(in_flight, error, context);
                continue;
            }
            self.attempt(in_flight, context);
        }
    }

    fn next_entry(&mut self) -> Option<InFlightEntry> {
        if let Some((_, in_flight)) = self.retries.pop_first() {
            return Some(in_flight);
        }
        let pending = self.next_batch()?;
        let entry = pending.encode(self.deps.group, self.deps.clock.now());
        self.pipeline.begin(entry.kind);
        self.last_sequence += 1;
        let (now, wait) = (Instant::now(), self.quorum_wait());
        let deadline = match entry.kind {
            EntryKind::Live => self.outage.deadline(now, wait),
            // These entries probe whether the outage is over.
            _ => now + wait,
        };
        Some(InFlightEntry {
            sequence: self.last_sequence,
            deadline,
            may_be_written: false,
            failure: None,
            span: Span::none(),
            entry,
        })
    }

    fn next_batch(&mut self) -> Option<PendingBatch> {
        let options = &self.deps.options;
        if self.pipeline.has_capacity_for_encoded(options)
            && let Some(pending) = self.queue.take_encoded()
        {
            return Some(pending);
        }
        let waits_for_import = self.pipeline.imports > 0 && self.queue.is_import_next();
        if waits_for_import || !self.pipeline.has_capacity(options) {
            return None;
        }
        self.queue.take_entry(options)
    }

    fn attempt(&mut self, mut in_flight: InFlightEntry, context: &mut Context<Self>) {
        let leader = self.deps.leadership.leader();
        let (group, events) = (self.deps.group, in_flight.entry.events);
        let span = in_flight.entry.waiting.span(|trace| match leader {
            Leader::Here => stage_span!(trace, "replicate", group = group.0, events),
            _ => stage_span!(
                trace,
                "forward",
                leader = leader.peer().map(|node| node.0),
                events
            ),
        });
        let attempt = span.in_scope(|| self.send_to_leader(&mut in_flight, leader));
        in_flight.span = span;
        self.pipeline.is_proposing = true;
        let attempting = async move {
            let result = timeout_at(in_flight.deadline, attempt).await;
            let message = "timed out waiting for capacity to send to the leader".to_owned();
            (
                in_flight,
                result.unwrap_or(Err(RouteError::Unavailable { group, message })),
            )
        };
        let attempting = attempting.into_actor(self);
        context.spawn(
            attempting.map(move |(in_flight, result), batcher, context| {
                batcher.pipeline.is_proposing = false;
                match result {
                    Ok(proposed) => batcher.await_commit(in_flight, leader, proposed, context),
                    Err(error) => batcher.on_failed(in_flight, leader, error, context),
                }
                batcher.propose_next(context);
            }),
        );
    }

    /// Passes the entry to the leader: with a leader timestamp if this node leads, otherwise unchanged.
    fn send_to_leader(&mut self, in_flight: &mut InFlightEntry, leader: Leader) -> Attempt {
        let entry = &mut in_flight.entry;
        if in_flight.failure.is_some()
            && let Some(router) = self.deps.router.upgrade()
            && router.needs_division(self.deps.group, entry.bytes.bytes())
        {
            return ready(router.submit_divided(self.deps.group, entry.bytes.bytes().clone()))
                .boxed();
        }
        match (leader, &self.log) {
            (Leader::Here, Some(log)) => {
                self.leader_time = self.next_leader_time(log.as_ref());
                let metrics = &self.deps.metrics;
                metrics.proposed(entry.events, entry.bytes.len());
                log.propose(entry.bytes.with_leader_time(self.leader_time))
            }
            (Leader::Peer(node), _) if entry.kind.is_forwardable() => {
                let bytes = entry.bytes.bytes().clone();
                self.deps.link.forward(node, self.deps.group, bytes)
            }
            (leader, _) => {
                let (group, leader) = (self.deps.group, leader.peer());
                ready(Err(RouteError::NotLeader { group, leader })).boxed()
            }
        }
    }

    /// Waits until a quorum has the entry.
    fn await_commit(
        &self,
        in_flight: InFlightEntry,
        leader: Leader,
        mut proposed: Box<dyn Proposed>,
        context: &mut Context<Self>,
    ) {
        let (group, started) = (self.deps.group, self.deps.clock.elapsed());
        let committing = async move {
            let committed = timeout_at(in_flight.deadline, proposed.committed()).await;
            let message = "no quorum responded in time".to_owned();
            let committed = committed.unwrap_or(Err(RouteError::InDoubt { group, message }));
            (in_flight, proposed, committed)
        };
        let committing = committing.into_actor(self);
        context.spawn(
            committing.map(move |(in_flight, proposed, committed), batcher, context| {
                match committed {
                    Ok(()) => batcher.on_committed(in_flight, leader, proposed, started, context),
                    Err(error) => {
                        drop(proposed);
                        batcher.on_failed(in_flight, leader, error, context);
                    }
                }
                batcher.propose_next(context);
            }),
        );
    }

    /// Acknowledges a committed entry and waits for the result of applying it.
    fn on_committed(
        &mut self,
        mut in_flight: InFlightEntry,
        leader: Leader,
        proposed: Box<dyn Proposed>,
        started: Duration,
        context: &mut Context<Self>,
    ) {
        self.outage.end();
        self.pipeline.resolve(in_flight.entry.kind);
        let took = self.elapsed_since(started);
        self.deps.metrics.committed(took);
        // The time of a forwarded entry depends on the load of another node.
        if leader == Leader::Here {
            self.deps.rounds.record_commit(took);
        }
        // The leader reports the `apply` span of a forwarded entry.
        in_flight.span = match leader {
            Leader::Here => in_flight
                .entry
                .waiting
                .span(|trace| stage_span!(trace, "apply", group = self.deps.group.0)),
            _ => Span::none(),
        };
        in_flight
            .entry
            .waiting
            .reply_committed(&Ok(Durability::Quorum));
        let group = self.deps.group;
        let wait = Duration::from_millis(self.deps.options.applied_wait_ms_max);
        let applying = timeout(wait, proposed.applied()).map(move |applied| {
            let message = "the entry is committed, but was not applied in time".to_owned();
            applied.unwrap_or(Err(RouteError::InDoubt { group, message }))
        });
        let applying = applying.into_actor(self);
        context.spawn(applying.map(move |applied, batcher, context| {
            batcher.deps.metrics.applied(batcher.elapsed_since(started));
            batcher.on_applied(in_flight, applied, context);
        }));
    }

    fn on_applied(
        &mut self,
        in_flight: InFlightEntry,
        applied: Result<Bytes, RouteError>,
        context: &mut Context<Self>,
    ) {
        let waiting = in_flight.entry.waiting;
        match applied {
            Ok(reply) => waiting.reply_applied(reply),
            Err(error) => {
                self.deps.metrics.failed(&error);
                trace::record_error(&in_flight.span, error.kind().name());
                tracing::warn!(group = %self.deps.group, %error, "replicate: an entry is committed, but its reply was lost");
                waiting.reply_pending(&error);
            }
        }
        self.on_finished(context);
    }

    /// Handles an attempt that failed or whose outcome is unknown.
    fn on_failed(
        &mut self,
        mut in_flight: InFlightEntry,
        leader: Leader,
        error: RouteError,
        context: &mut Context<Self>,
    ) {
        trace::record_error(&in_flight.span, error.kind().name());
        in_flight.span = Span::none();
        in_flight.may_be_written |= error.may_commit();
        let reason = RetryReason::from_error(&error);
        if reason.is_some() {
            self.report_miss(leader, &error);
        }
        let Some(reason) = reason.filter(|_| in_flight.entry.kind.is_retried()) else {
            self.reject(in_flight, error, context);
            return;
        };
        let now = Instant::now();
        let failures = self.outage.record_failure(in_flight.entry.kind, now);
        if in_flight.deadline <= now {
            self.give_up(in_flight, error, context);
            return;
        }
        self.deps.metrics.retried(reason);
        in_flight.failure = Some(error);
        self.retries.insert(in_flight.sequence, in_flight);
        // A new leader is tried at once, but only a few times in a row, because two nodes may redirect to each other.
        if self.deps.leadership.leader() == leader || failures >= IMMEDIATE_RETRIES_MAX {
            self.pause(failures, context);
        }
    }

    fn report_miss(&self, leader: Leader, error: &RouteError) {
        let leader_hint = match error {
            RouteError::NotLeader { leader, .. } => *leader,
            _ => None,
        };
        if let Leader::Peer(tried) = leader {
            self.deps.leadership.report_miss(tried, leader_hint);
        }
    }

    /// Spools or rejects an entry whose deadline has passed.
    fn give_up(
        &mut self,
        in_flight: InFlightEntry,
        error: RouteError,
        context: &mut Context<Self>,
    ) {
        if in_flight.entry.kind != EntryKind::Live {
            self.reject(in_flight, error, context);
            return;
        }
        let entry = &in_flight.entry;
        let spooled = SpooledEntry {
            group: self.deps.group,
            received: entry.received,
            events: entry.events,
            bytes: entry.bytes.bytes().clone(),
        };
        let storing = self.deps.spool.store(spooled).into_actor(self);
        context.spawn(storing.map(move |stored, batcher, context| match stored {
            Ok(()) => batcher.on_spooled(in_flight, context),
            Err(error) => {
                // Later entries must try the leader themselves, because no spooled entry probes for the end of the
                // outage.
                batcher.outage.end();
                batcher.reject(in_flight, error, context);
                batcher.propose_next(context);
            }
        }));
    }

    fn on_spooled(&mut self, mut in_flight: InFlightEntry, context: &mut Context<Self>) {
        self.pipeline.resolve(in_flight.entry.kind);
        let waiting = &mut in_flight.entry.waiting;
        waiting.reply_committed(&Ok(Durability::Spooled));
        let error = RouteError::Unavailable {
            group: self.deps.group,
            message: "the events are spooled".to_owned(),
        };
        in_flight.entry.waiting.reply_pending(&error);
        self.on_finished(context);
    }

    /// Reports to an entry's submissions that it failed or that its outcome is unknown.
    fn reject(&mut self, in_flight: InFlightEntry, error: RouteError, context: &mut Context<Self>) {
        self.pipeline.resolve(in_flight.entry.kind);
        let group = self.deps.group;
        let error = if in_flight.may_be_written && !error.may_commit() {
            RouteError::InDoubt {
                group,
                message: error.to_string(),
            }
        } else {
            error
        };
        if in_flight.entry.kind.is_retried() {
            self.deps.metrics.failed(&error);
            tracing::warn!(%group, %error, kind = ?in_flight.entry.kind, "replicate: an entry failed or its outcome is unknown");
        }
        in_flight.entry.waiting.reject(&error);
        self.on_finished(context);
    }

    fn on_finished(&mut self, context: &mut Context<Self>) {
        self.pipeline.unapplied -= 1;
        self.propose_next(context);
        self.finish_draining();
    }

    /// Pauses sending for a backoff period. A leader change ends the pause.
    fn pause(&mut self, failures: u32, context: &mut Context<Self>) {
        if self.pause.is_some() {
            return;
        }
        self.random = retry::xorshift(self.random);
        let longest = Duration::from_millis(self.deps.options.retry_pause_ms_max);
        let chance = self.random as f64 / u64::MAX as f64;
        let pause = Backoff::new(PAUSE_MIN, longest).after_with_jitter(failures + 1, chance);
        self.pause = Some(context.run_later(pause, |batcher, context| {
            batcher.pause = None;
            batcher.propose_next(context);
        }));
    }

    pub(super) fn follow_leader(&self, context: &mut Context<Self>) {
        let leadership = &self.deps.leadership;
        let changed = leadership.changed(leadership.leader()).into_actor(self);
        context.spawn(changed.map(|(), batcher, context| {
            batcher.leader_changed(context);
            batcher.follow_leader(context);
        }));
    }

    pub(super) fn leader_changed(&mut self, context: &mut Context<Self>) {
        self.outage.end();
        if let Some(pause) = self.pause.take() {
            context.cancel_future(pause);
        }
        self.deps.spool.wake();
        self.propose_next(context);
    }

    fn outage_error(&self) -> RouteError {
        RouteError::Unavailable {
            group: self.deps.group,
            message: "the group has had no quorum for some time".to_owned(),
        }
    }

    fn quorum_wait(&self) -> Duration {
        Duration::from_millis(self.deps.options.quorum_wait_ms_max)
    }

    fn elapsed_since(&self, started: Duration) -> Duration {
        self.deps.clock.elapsed().saturating_sub(started)
    }
}

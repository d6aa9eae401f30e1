//! The actor of one site, which owns the in-memory state and handles each message type.

mod checkpoint;
mod deferral;
mod messages;
mod rebuild;
mod residency;
mod response;

use std::{
    any::Any,
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering},
};

use actix::{
    Actor, ActorContext as _, Context, Handler, WrapFuture as _, fut::ActorFutureExt as _,
};
use ringtail_checkpoint::{GroupBatch, GroupStore, SiteReader};
use ringtail_proto::{GroupId, LogIndex, RowWrite, SiteGeneration};
use ringtail_runtime::spawn_blocking;

use crate::{
    error::SiteError,
    log_source::LogSource,
    machine::SiteMachineState,
    rows::change_record::PendingVerdicts,
    scrub::SiteCopy,
    site::{
        entry::{Slice, slices_of},
        lazy_rows::LazyRows,
        site_status::SiteStatus,
    },
    state::{context::PartitionContext, memory_budget::MemoryCharge},
};
use rebuild::ApplyFailure;
use residency::Residency;
use response::ActorResponse;

pub(crate) use messages::{
    Apply, BeginRewrite, Checkpoint, CloneState, FinishRewrite, Hash, HashAt, Passivate, View,
};
pub use messages::{CheckpointSummary, ViewAt};
pub(crate) use rebuild::catch_panic;

/// The maximum number of entries that a rebuild reads at a time.
const REBUILD_ENTRIES_MAX: u64 = 256;

/// The actor of one site. Its state is loaded on the first message and kept until the site is passivated.
pub(crate) struct SiteActor {
    site: SiteGeneration,
    partition: Arc<PartitionContext>,
    /// The group's rows at the time the actor was created. If a snapshot replaces them, the store rejects the actor's
    /// remaining writes.
    rows: Arc<dyn GroupStore>,
    status: Arc<SiteStatus>,
    /// `None` before the first message and after a failure, in which case the state is loaded or rebuilt. It is boxed
    /// so that it stays in place when the actor moves.
    state: Option<Box<dyn SiteMachineState>>,
    /// Entries since the last checkpoint that cannot be applied.
    poisoned: BTreeSet<LogIndex>,
    /// The verdicts since the last checkpoint, for the next change record.
    verdicts: PendingVerdicts,
    /// Changes with every batch that modifies the site's rows. Background work based on an older revision is discarded,
    /// even if the actor that started it has since been replaced.
    revision: u64,
    charge: MemoryCharge,
    residency: Residency,
    /// After a failure to load the site, the time until which entries are deferred without another attempt.
    deferred_until_ms: u64,
}

impl Actor for SiteActor {
    type Context = Context<Self>;
}

impl SiteActor {
    pub(crate) fn new(
        site: SiteGeneration,
        partition: Arc<PartitionContext>,
        status: Arc<SiteStatus>,
    ) -> Self {
        Self {
            site,
            revision: partition.next_revision(),
            rows: partition.rows(),
            status,
            state: None,
            poisoned: BTreeSet::new(),
            verdicts: PendingVerdicts::default(),
            charge: MemoryCharge::new(Arc::clone(&partition.memory)),
            residency: Residency::default(),
            deferred_until_ms: 0,
            partition,
        }
    }

    /// Applies the slices and then runs `finish` at most once. If the in-memory state is behind, it is first rebuilt
    /// from the log.
    fn respond<T: 'static>(
        &mut self,
        mut slices: impl FnMut() -> Arc<[Slice]> + 'static,
        finish: impl FnOnce(&mut Self, Vec<u8>) -> Result<T, SiteError> + 'static,
    ) -> ActorResponse<Result<T, SiteError>> {
        let (from, to) = match self.run(None, &slices()) {
            Ok(codes) => return ActorResponse::Ready(finish(self, codes)),
            Err(ApplyFailure::Failed(error)) => return ActorResponse::Ready(Err(error)),
            Err(ApplyFailure::Behind { from, to }) => (from, to),
        };
        let (group, site) = (self.partition.group, self.site);
        tracing::warn!(%group, %site, %from, %to, "aggregate: rebuilding a site from the log");
        let bytes_max = self.partition.options.rebuild_bytes_max;
        let log = self.partition.deps.log.clone();
        let read = read_slices(log, group, site, (from, to), bytes_max);
        let rebuild = read
            .into_actor(self)
            .map(move |older: Result<_, String>, actor, _| {
                let older = older.map_err(|message| SiteError::Log { from, to, message })?;
                match actor.run(Some(&older), &slices()) {
                    Ok(codes) => finish(actor, codes),
                    Err(ApplyFailure::Failed(error)) => Err(error),
                    Err(ApplyFailure::Behind { from, to }) => Err(SiteError::Log {
                        from,
                        to,
                        message: "the site fell behind while it was rebuilt".to_owned(),
                    }),
                }
            });
        ActorResponse::Pending(Box::pin(rebuild))
    }

    /// Runs a step on the current state, loading it if necessary.
    fn with_state<T: 'static>(
        &mut self,
        step: impl FnOnce(&mut Self) -> Result<T, SiteError> + 'static,
    ) -> ActorResponse<Result<T, SiteError>> {
        let none: Arc<[Slice]> = Arc::new([]);
        self.respond(move || none.clone(), move |actor, _| step(actor))
    }

    /// Publishes the site's status for the maintenance task.
    fn publish_status(&mut self) {
        self.publish_memory();
        let Some(state) = &self.state else { return };
        let partition = &self.partition;
        self.status.advance(
            state.applied(),
            state.dirty_state(),
            partition.now_ms(),
            partition.deps.node_log_bytes.load(Ordering::Relaxed),
        );
    }

    /// Runs a step of the state machine. If it fails, the state may be partially modified and is discarded.
    fn run_on_state<T>(
        &mut self,
        stage: &'static str,
        step: impl FnOnce(
            &mut dyn SiteMachineState,
            &LazyRows<'_>,
        ) -> Result<T, crate::SiteMachineError>,
    ) -> Result<T, SiteError> {
        let mut state = self.take_state(stage)?;
        let rows = LazyRows::new(&*self.rows, self.site);
        let result = catch_panic(stage, || step(&mut *state, &rows))?;
        self.state = Some(state);
        Ok(result)
    }

    fn take_state(&mut self, stage: &'static str) -> Result<Box<dyn SiteMachineState>, SiteError> {
        self.state.take().ok_or_else(|| SiteError::Panicked {
            stage,
            message: "the site has no state".to_owned(),
        })
    }

    /// Runs work on the blocking pool and then finishes it. This actor waits for it, but the others on its thread do not.
    ///
    /// A write can wait for hundreds of milliseconds while the store flushes or compacts the rows of any site.
    fn on_blocking_pool<W: Send + 'static, T: 'static>(
        &self,
        stage: &'static str,
        work: impl FnOnce() -> Result<W, SiteError> + Send + 'static,
        finish: impl FnOnce(&mut Self, W) -> T + 'static,
    ) -> ActorResponse<Result<T, SiteError>> {
        let done = spawn_blocking(work).into_actor(self);
        ActorResponse::Pending(Box::pin(done.map(move |done, actor, _| {
            let done = done.map_err(|error| SiteError::Panicked {
                stage,
                message: error.to_string(),
            })?;
            Ok(finish(actor, done?))
        })))
    }

    /// Records that a batch has changed the site's rows.
    fn record_commit(&mut self, value_bytes: u64) {
        self.revision = self.partition.next_revision();
        self.partition
            .counters
            .value_bytes
            .fetch_add(value_bytes, Ordering::Relaxed);
    }

    fn reader(&self) -> SiteReader {
        SiteReader::new(self.rows.snapshot(), self.site)
    }
}

/// Adds a site's writes to a batch and commits it. Returns the size of its values.
fn commit(
    rows: &dyn GroupStore,
    mut batch: GroupBatch,
    site: SiteGeneration,
    writes: Vec<RowWrite>,
) -> Result<u64, SiteError> {
    for write in writes {
        batch.write(site, write);
    }
    let value_bytes = batch.value_bytes();
    rows.commit(batch)?;
    Ok(value_bytes)
}

/// Reads a site's slices in the entries `from..=to` back from the log. Each read is bounded in entries and bytes,
/// because most of the log belongs to other sites.
async fn read_slices(
    log: Arc<dyn LogSource>,
    group: GroupId,
    site: SiteGeneration,
    (from, to): (LogIndex, LogIndex),
    bytes_max: u64,
) -> Result<Vec<Slice>, String> {
    let mut slices = Vec::new();
    let mut next = from;
    while next <= to {
        let last = to.min(LogIndex(next.0 + REBUILD_ENTRIES_MAX - 1));
        let entries = log.read(group, next, last, bytes_max).await;
        let entries = entries.map_err(|error| error.to_string())?;
        let indexes = entries.iter().map(|entry| entry.position.index.0);
        if entries.is_empty() || !indexes.eq((next.0..=last.0).take(entries.len())) {
            return Err(format!("some of the entries {next}..={last} are missing"));
        }
        next = LogIndex(next.0 + entries.len() as u64);
        slices.extend(slices_of(group, site.site, entries).map_err(|error| error.to_string())?);
    }
    Ok(slices)
}

impl Handler<Apply> for SiteActor {
    type Result = ActorResponse<Result<Vec<u8>, SiteError>>;

    fn handle(&mut self, message: Apply, _: &mut Self::Context) -> Self::Result {
        self.status.touch(self.partition.now_ms());
        let slices = message.slices;
        if self.state.is_none() && self.partition.now_ms() < self.deferred_until_ms {
            return ActorResponse::Ready(Ok(self.defer(&slices)));
        }
        let applied = Arc::clone(&slices);
        let response = self.respond(
            move || applied.clone(),
            |actor, codes| {
                actor.publish_status();
                // Readers of the store expect these rows once the entry is applied. After a failure, maintenance retries.
                if let Err(error) = actor.write_unwritten_rows() {
                    tracing::warn!(site = %actor.site, %error, "checkpoint: failed to write changed rows");
                }
                actor.preload_hot_state();
                Ok(codes)
            },
        );
        match response {
            ActorResponse::Ready(result) => ActorResponse::Ready(self.or_defer(result, &slices)),
            ActorResponse::Pending(result) => ActorResponse::Pending(Box::pin(
                result.map(move |result, actor: &mut Self, _| actor.or_defer(result, &slices)),
            )),
        }
    }
}

impl Handler<View> for SiteActor {
    type Result = ActorResponse<Result<ViewAt<Box<dyn Any + Send + Sync>>, SiteError>>;

    fn handle(&mut self, _: View, _: &mut Self::Context) -> Self::Result {
        let now_ms = self.partition.now_ms();
        self.status.touch(now_ms);
        self.residency.viewed_at_ms = Some(now_ms);
        self.with_state(|actor| {
            actor.write_unwritten_rows()?;
            actor.load_hot_state()?;
            actor.run_on_state("prepare_view", |state, rows| state.prepare_view(rows))?;
            actor.publish_memory();
            // Read this before the state, so that the site has applied every entry up to this index.
            let (applied, leader_time) = actor.partition.applied();
            let view =
                actor.run_on_state("view", |state, _| Ok((state.view(), state.applied())))?;
            Ok(ViewAt {
                view: view.0,
                reader: actor.reader(),
                index: applied.map_or(view.1, |position| position.index.max(view.1)),
                leader_time,
            })
        })
    }
}

impl Handler<BeginRewrite> for SiteActor {
    type Result = ActorResponse<Result<(SiteReader, u64), SiteError>>;

    fn handle(&mut self, _: BeginRewrite, _: &mut Self::Context) -> Self::Result {
        ActorResponse::Ready(Ok((self.reader(), self.revision)))
    }
}

impl Handler<FinishRewrite> for SiteActor {
    type Result = ActorResponse<Result<bool, SiteError>>;

    fn handle(&mut self, message: FinishRewrite, _: &mut Self::Context) -> Self::Result {
        if message.revision != self.revision {
            return ActorResponse::Ready(Ok(false));
        }
        // Rollups need no change record, because they are derived from rows that have one.
        let (rows, site) = (Arc::clone(&self.rows), self.site);
        self.on_blocking_pool(
            "rewrite",
            move || commit(&*rows, GroupBatch::new(), site, message.writes),
            |actor, value_bytes| {
                actor.record_commit(value_bytes);
                true
            },
        )
    }
}

impl Handler<Passivate> for SiteActor {
    type Result = bool;

    fn handle(&mut self, message: Passivate, context: &mut Self::Context) -> bool {
        let status = self.status.read();
        let can_passivate =
            status.dirty_since.is_none() && status.used_at_ms <= message.used_at_ms_max;
        if can_passivate {
            context.stop();
        }
        can_passivate
    }
}

impl Handler<Hash> for SiteActor {
    type Result = ActorResponse<Result<HashAt, SiteError>>;

    fn handle(&mut self, _: Hash, _: &mut Self::Context) -> Self::Result {
        self.with_state(|actor| {
            actor.run_on_state("state_hash", |state, rows| {
                Ok(HashAt {
                    hash: state.state_hash(rows)?,
                    index: state.applied(),
                })
            })
        })
    }
}

impl Handler<CloneState> for SiteActor {
    type Result = ActorResponse<Result<SiteCopy, SiteError>>;

    fn handle(&mut self, _: CloneState, _: &mut Self::Context) -> Self::Result {
        self.with_state(|actor| {
            Ok(SiteCopy {
                state: actor.state.as_ref().map(|state| state.boxed_clone()),
                rules: actor.partition.rules(actor.site),
                rows: actor.reader(),
            })
        })
    }
}

//! The Raft state machine of a partition, which dispatches committed entries to sites and collects their verdicts.

pub(crate) mod advance;
pub(crate) mod verdict_counts;

use std::{
    collections::VecDeque,
    ops::Range,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use actix::{MailboxError, Message};
use async_trait::async_trait;
use bytes::{Bytes, BytesMut};
use hashbrown::HashMap;
use ringtail_proto::{DropReason, LogIndex, SiteGeneration, Verdict};
use ringtail_raft::{
    CommittedEntry, DurableIndex, EntryBody, Machine, MachineError, SnapshotSink, SnapshotSource,
};
use ringtail_runtime::Backoff;
use tracing::Instrument as _;

use crate::{
    apply::{advance::AppliedBatch, verdict_counts::count_verdicts},
    error::{PartitionError, SiteError},
    partition::Partition,
    rows::checkpointed_index::CheckpointedIndex,
    site::{
        entry::{DecodedEntry, Slice},
        site_actor::Apply,
    },
    snapshot::snapshot_sink::StoreSink,
    state::active_generations::ActiveGenerations,
};

/// The maximum number of retries after a site's read error, after which the partition stops.
const RETRIES_MAX: u32 = 10;
/// The backoff between these retries.
const RETRY: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));

/// Applies a group's entries to its sites.
pub(crate) struct PartitionMachine {
    partition: Arc<Partition>,
    /// The last entry that was applied before Raft started. Raft repeats those above the durable index.
    resumed_at: Option<LogIndex>,
}

impl PartitionMachine {
    pub(crate) const fn new(partition: Arc<Partition>) -> Self {
        Self {
            partition,
            resumed_at: None,
        }
    }

    pub(crate) fn resuming(partition: Arc<Partition>) -> Self {
        Self {
            resumed_at: partition.applied().0.map(|it| it.index),
            partition,
        }
    }

    pub(crate) async fn apply_entries(
        &self,
        mut entries: Vec<CommittedEntry>,
    ) -> Result<Vec<Bytes>, PartitionError> {
        let _access = self.partition.acquire_shared().await?;
        let _applying = self.partition.applying.lock().await;
        let mut replies = Vec::with_capacity(entries.len());
        replies.extend(
            entries
                .extract_if(.., |it| Some(it.position.index) <= self.resumed_at)
                .map(|_| Bytes::new()),
        );
        self.partition.check_next(&entries)?;
        let mut entries = VecDeque::from(entries);
        while !entries.is_empty() {
            let plan = ApplyPlan::take_from(&self.partition, &mut entries)?;
            self.apply_plan(plan, &mut replies).await?;
        }
        Ok(replies)
    }

    async fn apply_plan(
        &self,
        mut plan: ApplyPlan,
        replies: &mut Vec<Bytes>,
    ) -> Result<(), PartitionError> {
        self.partition.evict_sites(plan.sites.len()).await;
        self.send(&mut plan).await?;
        metrics::counter!("ringtail_aggregate_entries_total").increment(plan.replies.len() as u64);
        metrics::counter!("ringtail_aggregate_events_total").increment(plan.batch.events);
        metrics::counter!("ringtail_aggregate_log_bytes_total").increment(plan.batch.log_bytes);
        self.partition
            .applied_events
            .fetch_add(plan.batch.events, Relaxed);
        self.record_verdicts(&plan);
        let is_history = plan.batch.history.is_some();
        let last = plan.batch.positions.last().map(|position| position.index);
        let took_effect = self.partition.advance(plan.batch);
        if let Some(index) = last.filter(|_| is_history) {
            self.partition.send_copies(index).await?;
        }
        replies.extend(plan.replies.into_iter().map(BytesMut::freeze));
        if let Some(reply) = replies.last_mut().filter(|_| is_history) {
            let verdict = if took_effect {
                Verdict::Accepted
            } else {
                Verdict::Duplicate
            };
            *reply = Bytes::copy_from_slice(&[verdict.code()]);
        }
        Ok(())
    }

    /// Caches verdicts that are not in a change record yet. This must happen before the entries are reported as
    /// applied.
    fn record_verdicts(&self, plan: &ApplyPlan) {
        let mut recent = self.partition.recent_verdicts.lock();
        for (position, reply) in plan.batch.positions.iter().zip(&plan.replies) {
            recent.record(position.index, reply);
        }
    }

    /// Sends each site its slices concurrently, then waits for all responses.
    async fn send(&self, plan: &mut ApplyPlan) -> Result<(), PartitionError> {
        let sites = plan.sites.iter().map(|work| work.site);
        let with_events = plan
            .sites
            .iter()
            .filter(|work| !work.slices.iter().all(Slice::is_command));
        self.partition
            .sites
            .written
            .lock()
            .extend(with_events.map(|work| work.site.site));
        let addresses = self.partition.sites.addresses(sites);
        let sent: Vec<_> = plan
            .sites
            .iter_mut()
            .zip(addresses)
            .map(|(work, address)| {
                let slices: Arc<[Slice]> = std::mem::take(&mut work.slices).into();
                let message = Apply { slices };
                let request = address.send(message.clone());
                (message, request)
            })
            .collect();
        let mut reported = Vec::new();
        // A group's actors share a thread and respond in order. Waiting for the last one first wakes this task only once.
        for (work, (message, request)) in plan.sites.iter().zip(sent).rev() {
            let codes = self.await_response(work.site, &message, request).await?;
            copy_codes_to_replies(
                work,
                &message.slices,
                &codes,
                &mut plan.replies,
                &mut reported,
            )
            .map_err(|error| self.partition.site_error(work.site, error))?;
        }
        count_verdicts(&reported);
        Ok(())
    }

    /// Waits for a site's verdict codes and retries after transient read errors. Retrying is safe because a failed
    /// message leaves no changes in the site's state.
    async fn await_response(
        &self,
        site: SiteGeneration,
        message: &Apply,
        request: impl Future<Output = Result<<Apply as Message>::Result, MailboxError>>,
    ) -> Result<Vec<u8>, PartitionError> {
        let partition = &self.partition;
        let mut response = match request.await {
            Ok(response) => response,
            // The actor stopped before it received the message, so send it to the replacement.
            Err(_) => partition.sites.request(site, || message.clone()).await?,
        };
        for failures in 1..=RETRIES_MAX {
            let delay = RETRY.after(failures);
            match &response {
                Err(error) if error.is_transient() => {
                    tracing::warn!(%site, %error, ?delay, "aggregate: retrying a site after a transient error");
                    metrics::counter!("ringtail_aggregate_site_retries_total").increment(1);
                }
                _ => break,
            }
            partition.deps.clock.sleep(delay).await;
            response = partition.sites.request(site, || message.clone()).await?;
        }
        response.map_err(|error| partition.site_error(site, error))
    }
}

#[async_trait]
impl Machine for PartitionMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(self
            .partition
            .durable_index()
            .map(DurableIndex::from)
            .unwrap_or_default())
    }

    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        if let Some(failure) = self.partition.failure() {
            return Err(MachineError::new(failure));
        }
        let group = self.partition.group;
        let span = tracing::debug_span!("aggregate", %group, entries = entries.len());
        let result = self.apply_entries(entries).instrument(span).await;
        result.map_err(|error| {
            // A partition that is being moved off this node has not failed.
            if !matches!(error, PartitionError::NotHere(_)) {
                tracing::error!(%group, %error, "aggregate: stopping the partition after an error");
                self.partition.fail(&error);
            }
            error.into()
        })
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        let (durable_index, source) = self.partition.snapshot().await?;
        Ok((durable_index, Box::new(source)))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        let sink = StoreSink::begin(self.partition.clone()).await?;
        Ok(Box::new(sink))
    }
}

/// The work that a batch of entries requires from each site, and the buffers for the replies.
struct ApplyPlan {
    /// The sites, in order of their first appearance in the log.
    sites: Vec<SiteWork>,
    /// One reply per entry, with one code per event or a single code for a command.
    replies: Vec<BytesMut>,
    batch: AppliedBatch,
    checkpointed: CheckpointedIndex,
}

/// One generation's share of a batch of entries.
struct SiteWork {
    site: SiteGeneration,
    slices: Vec<Slice>,
    /// For each slice, the reply and the byte range that receive its codes, or `None` if the codes are not reported.
    reply_ranges: Vec<Option<(usize, Range<usize>)>>,
}

impl SiteWork {
    const fn new(site: SiteGeneration) -> Self {
        Self {
            site,
            slices: Vec::new(),
            reply_ranges: Vec::new(),
        }
    }
}

impl ApplyPlan {
    /// Takes entries up to and including the first history command, because that command may change which generations
    /// are active.
    fn take_from(
        partition: &Partition,
        entries: &mut VecDeque<CommittedEntry>,
    ) -> Result<Self, PartitionError> {
        let mut plan = Self {
            sites: Vec::new(),
            replies: Vec::with_capacity(entries.len()),
            batch: AppliedBatch::default(),
            checkpointed: partition.progress.lock().checkpointed,
        };
        let active_generations = partition.active_generations();
        let mut positions: HashMap<SiteGeneration, usize> = HashMap::new();
        while let Some(committed) = entries.pop_front() {
            let index = committed.position.index;
            plan.batch.positions.push(committed.position);
            let mut reply = BytesMut::new();
            match committed.body {
                EntryBody::Blank => {}
                EntryBody::Membership(membership) => {
                    plan.batch.memberships.push((index, membership))
                }
                EntryBody::Command(command) => {
                    plan.batch.log_bytes += command.len() as u64;
                    if let Some(entry) = DecodedEntry::decode(partition.group, index, command)? {
                        plan.batch.leader_time = plan.batch.leader_time.max(entry.at.leader_time);
                        plan.batch.history = entry.history_command();
                        reply = plan.add(&active_generations, index, &entry, &mut positions);
                    }
                }
            }
            plan.replies.push(reply);
            if plan.batch.history.is_some() {
                break;
            }
        }
        Ok(plan)
    }

    /// Assigns the entry's slices to their sites. Returns the reply buffer that will receive their codes.
    fn add(
        &mut self,
        active_generations: &ActiveGenerations,
        index: LogIndex,
        entry: &Arc<DecodedEntry>,
        positions: &mut HashMap<SiteGeneration, usize>,
    ) -> BytesMut {
        let reply = self.replies.len();
        if entry.has_site_data() {
            self.batch.site_entries.push(index);
        }
        let mut buffer = BytesMut::new();
        for (site, slice) in entry.slices() {
            let (begin, end) = (buffer.len(), buffer.len() + slice.code_count());
            self.batch.events += slice.event_count() as u64;
            // If no generation takes the slice, the site has been deleted or belongs to another group.
            let mut code = Verdict::Dropped(DropReason::Erased).code();
            active_generations.for_each(site, index, |site, is_primary| {
                code = Verdict::Accepted.code();
                // No client waits for the verdicts of an entry that is being replayed.
                if self.checkpointed.includes(site, entry.at) {
                    return;
                }
                let position = *positions.entry(site).or_insert_with(|| {
                    self.sites.push(SiteWork::new(site));
                    self.sites.len() - 1
                });
                if let Some(work) = self.sites.get_mut(position) {
                    work.slices.push(slice.clone());
                    work.reply_ranges
                        .push(is_primary.then_some((reply, begin..end)));
                }
            });
            buffer.resize(end, code);
        }
        buffer
    }
}

/// Copies a site's codes into their ranges in the entries' replies, and those of events also to `reported`.
fn copy_codes_to_replies(
    work: &SiteWork,
    slices: &[Slice],
    mut codes: &[u8],
    replies: &mut [BytesMut],
    reported: &mut Vec<u8>,
) -> Result<(), SiteError> {
    for (reply_range, slice) in work.reply_ranges.iter().zip(slices) {
        let mismatch = SiteError::Verdicts {
            index: slice.at().index,
            found: codes.len(),
            expected: slice.code_count(),
        };
        let Some((own, remainder)) = codes.split_at_checked(slice.code_count()) else {
            return Err(mismatch);
        };
        codes = remainder;
        let Some((reply, reply_range)) = reply_range else {
            continue;
        };
        let target = replies.get_mut(*reply);
        match target.and_then(|reply| reply.get_mut(reply_range.clone())) {
            Some(target) if target.len() == own.len() => {
                target.copy_from_slice(own);
                if !slice.is_command() {
                    reported.extend_from_slice(own);
                }
            }
            _ => return Err(mismatch),
        }
    }
    Ok(())
}

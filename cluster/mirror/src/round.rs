//! One mirror round for one group, which writes the changes that the mirror lacks.

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{FutureExt as _, StreamExt as _, future::BoxFuture, stream};
use ringtail_cassandra::{Mirror, MirrorReader, MirrorState, MirrorWriter};
use ringtail_partition::MirrorRoundInput;
use ringtail_proto::{Generation, GroupId, LogIndex, SiteGeneration, SiteId};
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    MirrorJobOptions, MirroringError,
    change_records::{self, ChangeFilter, SiteChanges},
    group_state::MirroredGroupState,
    leader_state::LeaderState,
    site_task::{SiteTask, SiteWriteResult},
};

/// The time to wait for the group to commit the mirror's progress.
pub(crate) const REPORT_TIMEOUT: Duration = Duration::from_secs(30);

/// The inputs of one round for a group.
pub(crate) struct MirrorRound<'a> {
    pub(crate) group: GroupId,
    pub(crate) input: &'a MirrorRoundInput,
    pub(crate) reader: MirrorReader,
    pub(crate) writer: MirrorWriter,
    pub(crate) mirror: &'a Mirror,
    pub(crate) options: &'a MirrorJobOptions,
    /// Limits the number of writes that continue in the background.
    pub(crate) slow_write_permits: &'a Arc<Semaphore>,
}

/// The state of a write after waiting for it up to the time limit.
enum WriteState {
    Done(SiteWriteResult),
    OnBlockingPool {
        site: SiteGeneration,
        /// The lowest index of the site's change records.
        first: Option<LogIndex>,
        writing: BoxFuture<'static, SiteWriteResult>,
    },
}

/// The result of a round.
#[derive(Debug, Default)]
pub(crate) struct RoundOutcome {
    pub(crate) sites: usize,
    pub(crate) left: usize,
    /// The number of unwritten sites that are waiting for their next checkpoint.
    pub(crate) waiting: usize,
    /// The lowest index of a change record that is not mirrored.
    lowest_pending: Option<LogIndex>,
    /// The lowest index of a change record that the replicas keep because they do not know that it is mirrored.
    pub(crate) lowest_kept: Option<LogIndex>,
}

impl MirrorRound<'_> {
    /// Writes all changes that can be written now.
    pub(crate) async fn run(
        &self,
        leader_state: &mut LeaderState,
    ) -> Result<RoundOutcome, MirroringError> {
        let mut outcome = RoundOutcome::default();
        if self.is_mirror_down() {
            // Probe the servers with a single request, and read no rows until they are back.
            self.mirror.ping().await?;
        }
        self.collect_slow_writes(leader_state, &mut outcome);
        let mut filter = ChangeFilter {
            after: None,
            written: Arc::clone(&leader_state.written),
            mirrored: self.input.mirrored,
            keys_max: self.options.changed_keys_max,
        };
        // A generation that was built during this term has no change records.
        for site in self.input.reprocessed() {
            if !leader_state.written.contains_key(&site) {
                leader_state.unknown.insert(site);
            }
        }
        let mut without_records = leader_state.unknown.clone();
        loop {
            let changes =
                change_records::read(Arc::clone(&self.input.rows), filter.clone()).await?;
            let kept = outcome.lowest_kept.into_iter().chain(changes.lowest_kept);
            outcome.lowest_kept = kept.min();
            for site_changes in &changes.sites {
                without_records.remove(&site_changes.site);
            }
            self.write_sites(leader_state, changes.sites, &mut outcome)
                .await?;
            match changes.resume_after {
                Some(site) => filter.after = Some(site),
                None => break,
            }
        }
        let without_records = without_records
            .into_iter()
            .map(SiteChanges::empty)
            .collect();
        self.write_sites(leader_state, without_records, &mut outcome)
            .await?;
        self.advance(leader_state, &outcome);
        self.publish_group_state(leader_state).await?;
        self.remove_ended(leader_state).await?;
        Ok(outcome)
    }

    /// Writes the group's state to the mirror once all sites are mirrored, so that a ring can be restored from them.
    async fn publish_group_state(
        &self,
        leader_state: &mut LeaderState,
    ) -> Result<(), MirroringError> {
        let interval = Duration::from_millis(self.options.report_interval_ms);
        let applied = self.input.applied.index;
        let is_due = leader_state
            .published
            .is_none_or(|(known, at)| known < applied && at.elapsed() >= interval);
        let is_active = |site: &SiteGeneration| self.input.is_active(*site);
        let listed = leader_state.listed.iter().flatten();
        let has_changes = leader_state.has_changes || !listed.copied().all(|site| is_active(&site));
        if !has_changes || !is_due || leader_state.unknown.iter().any(is_active) {
            return Ok(());
        }
        // Until a child has its own state, a restore finds its sites in that of the parent.
        for child in self.input.ownership().children.keys() {
            if Some(*child) > leader_state.last_published_child {
                if self.reader.group(*child).await?.is_none() {
                    return Ok(());
                }
                leader_state.last_published_child = Some(*child);
            }
        }
        let sites: BTreeSet<_> = leader_state
            .written
            .keys()
            .copied()
            .filter(is_active)
            .collect();
        let (position, leader_time) = (self.input.applied, self.input.leader_time);
        let rows = self.input.group_rows();
        let state = MirroredGroupState::new(position, leader_time, sites.iter().copied(), rows);
        let written = self
            .writer
            .write_group(self.group, applied, state.encode())
            .await;
        written?;
        leader_state.published = Some((applied, Instant::now()));
        leader_state.listed = Some(sites);
        leader_state.has_changes = false;
        Ok(())
    }

    /// Advances the mirror's progress to just below the first unmirrored change record, once no active site is unknown.
    fn advance(&self, leader_state: &mut LeaderState, outcome: &RoundOutcome) {
        let mut unknown = leader_state.unknown.iter();
        if unknown.any(|site| self.input.is_active(*site)) {
            return;
        }
        let checkpointed = self.input.checkpointed;
        let through = match outcome.lowest_pending {
            Some(left) => checkpointed.min(LogIndex(left.0.saturating_sub(1))),
            None => checkpointed,
        };
        leader_state.through = leader_state.through.max(through);
    }

    /// Collects the results of finished background writes from earlier rounds.
    fn collect_slow_writes(&self, leader_state: &mut LeaderState, outcome: &mut RoundOutcome) {
        while let Some(written) = leader_state.take_finished_write() {
            if let Err(error) = self.record_write(leader_state, written, outcome) {
                // The outage may be over, and the site still has its change records.
                tracing::debug!(group = %self.group, %error, "checkpoint: a background write of a site failed; will retry");
            }
        }
    }

    /// Writes sites with limited concurrency and stops at the first sign of an outage. Slow writes continue in the
    /// background.
    async fn write_sites(
        &self,
        leader_state: &mut LeaderState,
        sites: Vec<SiteChanges>,
        outcome: &mut RoundOutcome,
    ) -> Result<(), MirroringError> {
        let mut due = Vec::new();
        for changes in sites {
            // A generation that is still being built is written in full once it is complete.
            if !self.input.is_active(changes.site) {
                continue;
            }
            let is_waiting = leader_state.waits_for_checkpoint(self.input, changes.site);
            outcome.waiting += usize::from(is_waiting);
            if !is_waiting && leader_state.can_be_tried(changes.site) {
                due.push(self.task(leader_state, changes))
            } else {
                outcome.mark_pending(&changes)
            }
        }
        let mut writing = stream::iter(due)
            .map(|task| self.run_with_timeout(task))
            .buffer_unordered(self.options.concurrent_sites_max.max(1));
        while let Some(state) = writing.next().await {
            match state {
                WriteState::Done(written) => self.record_write(leader_state, written, outcome)?,
                WriteState::OnBlockingPool {
                    site,
                    first,
                    writing,
                } => {
                    outcome.mark_pending_from(first);
                    leader_state.continue_in_background(site, writing);
                }
            }
        }
        Ok(())
    }

    fn task(&self, leader_state: &LeaderState, changes: SiteChanges) -> SiteTask {
        SiteTask {
            rows: self.input.reader(changes.site),
            reader: self.reader.clone(),
            writer: self.writer.clone(),
            checkpointed: self.input.checkpointed_index(changes.site),
            recorded_since: leader_state.recorded_since,
            mirrored: self.input.mirrored,
            layout: leader_state.layout(changes.site),
            is_new: !leader_state.unknown.contains(&changes.site),
            batch_bytes_max: self.options.batch_bytes_max,
            changes,
        }
    }

    /// Returns true if the servers have not responded recently.
    fn is_mirror_down(&self) -> bool {
        self.mirror.state() != MirrorState::Up
    }

    /// Waits for a write up to the time limit. A slower write moves to the background if a permit is available, and is
    /// awaited otherwise.
    async fn run_with_timeout(&self, task: SiteTask) -> WriteState {
        let site = task.changes.site;
        let first = task.changes.entries.map(|(first, _)| first);
        let mut writing = task.run().boxed();
        let wait_max = Duration::from_millis(self.options.site_wait_ms_max);
        if let Ok(written) = timeout(wait_max, &mut writing).await {
            return WriteState::Done(written);
        }
        match Arc::clone(self.slow_write_permits).try_acquire_owned() {
            Ok(permit) => WriteState::OnBlockingPool {
                site,
                first,
                writing: writing.inspect(move |_| drop(permit)).boxed(),
            },
            Err(_) => WriteState::Done(writing.await),
        }
    }

    /// Records the result of a write. Fails on an outage, since all other writes would fail too.
    fn record_write(
        &self,
        leader_state: &mut LeaderState,
        written: SiteWriteResult,
        outcome: &mut RoundOutcome,
    ) -> Result<(), MirroringError> {
        let SiteWriteResult {
            changes,
            at,
            outcome: result,
        } = written;
        match result {
            Ok((is_sent, layout)) => {
                outcome.sites += usize::from(is_sent);
                leader_state.mark_written(changes.site, at, layout);
            }
            // A timeout of a single site is not an outage, so the other sites continue.
            Err(error) if error.is_outage() && self.is_mirror_down() => return Err(error),
            Err(error) => {
                let (group, site) = (self.group, changes.site);
                tracing::warn!(%group, %site, %error, "checkpoint: failed to mirror a site");
                metrics::counter!("ringtail_mirror_site_failures_total").increment(1);
                outcome.mark_pending(&changes);
                leader_state.record_failure(changes.site, &error);
            }
        }
        Ok(())
    }

    /// Removes a site's ended generations from the mirror once its active generations are mirrored.
    async fn remove_ended(&self, leader_state: &mut LeaderState) -> Result<(), MirroringError> {
        let mut known: Option<(SiteId, BTreeSet<Generation>)> = None;
        for site in self.input.ended.iter().copied() {
            let mut unknown = leader_state.unknown.iter();
            if self.input.is_active(site)
                || unknown.any(|other| other.site == site.site && self.input.is_active(*other))
                || !leader_state.can_be_removed(site, Instant::now())
            {
                continue;
            }
            let mirrored = match known.take().filter(|(owner, _)| *owner == site.site) {
                Some((_, mirrored)) => mirrored,
                None => self.reader.generations(site.site).await?,
            };
            if mirrored.contains(&site.generation) {
                let applied = self.input.applied.index;
                self.writer.remove_site(site, applied).await?;
                tracing::info!(group = %self.group, %site, "checkpoint: removed an ended generation from the mirror");
            }
            known = Some((site.site, mirrored));
            leader_state.mark_removed(site);
        }
        Ok(())
    }
}

impl RoundOutcome {
    fn mark_pending(&mut self, changes: &SiteChanges) {
        self.mark_pending_from(changes.entries.map(|(first, _)| first));
    }

    /// Records that the mirror lacks a site's changes from `first` on.
    fn mark_pending_from(&mut self, first: Option<LogIndex>) {
        self.left += 1;
        let lowest = self.lowest_pending.into_iter().chain(first);
        self.lowest_pending = lowest.min();
    }
}

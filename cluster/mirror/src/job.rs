//! The background job that mirrors the groups this node leads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use ringtail_cassandra::{Mirror, MirrorState};
use ringtail_metadata::MetadataView;
use ringtail_partition::{MirrorRoundInput, Partitions};
use ringtail_proto::{Feature, GroupId};
use ringtail_runtime::{boxed, ticker};
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    GroupMirrorProgress, MirrorJobOptions, MirroringError,
    leader_state::LeaderState,
    round::{MirrorRound, REPORT_TIMEOUT, RoundOutcome},
};

/// Copies the rows of the groups that this node leads to the mirror.
pub struct MirrorJob {
    partitions: Arc<Partitions>,
    mirror: Mirror,
    options: MirrorJobOptions,
    /// Used to check whether the ring has nodes of older versions.
    metadata_view: Option<Arc<MetadataView>>,
    /// Limits the number of slow site writes that continue in the background.
    slow_write_permits: Arc<Semaphore>,
    leader_states: Mutex<BTreeMap<GroupId, LeaderState>>,
    progress: Mutex<BTreeMap<GroupId, GroupMirrorProgress>>,
}

impl MirrorJob {
    /// Creates the job for this node's partitions. Create only one per mirror, since a second one would duplicate all
    /// work.
    #[must_use]
    pub fn new(partitions: Arc<Partitions>, mirror: Mirror, options: MirrorJobOptions) -> Self {
        Self {
            partitions,
            mirror,
            slow_write_permits: Arc::new(Semaphore::new(options.slow_writes_max)),
            options,
            metadata_view: None,
            leader_states: Mutex::default(),
            progress: Mutex::default(),
        }
    }

    /// Enables the check for nodes of older versions, which remove change records that this version needs.
    #[must_use]
    pub fn with_metadata_view(self, metadata_view: Arc<MetadataView>) -> Self {
        Self {
            metadata_view: Some(metadata_view),
            ..self
        }
    }

    /// Mirrors all groups periodically until it is aborted. A slow group does not delay the others.
    #[boxed]
    pub async fn run(self: Arc<Self>) {
        tokio::join!(self.mirror_groups(), self.probe_periodically());
    }

    async fn mirror_groups(&self) {
        let mut ticks = ticker(Duration::from_millis(self.options.round_interval_ms));
        let permits = Semaphore::new(self.options.concurrent_groups_max.max(1));
        let mut rounds = FuturesUnordered::new();
        let mut in_flight = BTreeSet::new();
        loop {
            tokio::select! {
                _ = ticks.tick() => {
                    for group in self.hosted() {
                        if in_flight.insert(group) {
                            rounds.push(self.mirror_group(group, &permits));
                        }
                    }
                }
                Some(group) = rounds.next() => {
                    in_flight.remove(&group);
                }
            }
        }
    }

    /// Returns the groups on this node and drops the state of all other groups.
    fn hosted(&self) -> BTreeSet<GroupId> {
        let hosted = self.partitions.hosted();
        let is_here = |group: &GroupId| hosted.contains(group);
        self.leader_states.lock().retain(|group, _| is_here(group));
        self.progress.lock().retain(|group, _| is_here(group));
        hosted
    }

    async fn mirror_group(&self, group: GroupId, permits: &Semaphore) -> GroupId {
        let _permit = permits.acquire().await;
        match self.run_round(group).await {
            Ok(outcome) => {
                metrics::counter!("ringtail_mirror_sites_total").increment(outcome.sites as u64);
            }
            Err(error) => {
                metrics::counter!("ringtail_mirror_failures_total").increment(1);
                self.record_failure(group, &error);
            }
        }
        group
    }

    /// Returns the mirror progress of the groups that this node leads.
    #[must_use]
    pub fn progress(&self) -> BTreeMap<GroupId, GroupMirrorProgress> {
        self.progress.lock().clone()
    }

    async fn run_round(&self, group: GroupId) -> Result<RoundOutcome, MirroringError> {
        let Some(input) = self.partitions.mirror_round_input(group).await? else {
            self.leader_states.lock().remove(&group);
            self.progress.lock().remove(&group);
            return Ok(RoundOutcome::default());
        };
        let known = self.leader_states.lock().remove(&group);
        let mut leader_state = match known.filter(|leader_state| leader_state.term == input.term) {
            Some(leader_state) => leader_state,
            None => self.begin_term(group, &input).await?,
        };
        let round = MirrorRound {
            group,
            input: &input,
            reader: self.mirror.reader(),
            writer: self.mirror.writer(),
            mirror: &self.mirror,
            options: &self.options,
            slow_write_permits: &self.slow_write_permits,
        };
        let outcome = round.run(&mut leader_state).await;
        let reported = match &outcome {
            Ok(outcome) => {
                self.report_progress(group, &input, &mut leader_state, outcome)
                    .await
            }
            Err(_) => Ok(()),
        };
        self.publish_progress(group, &input, &leader_state, &outcome);
        self.leader_states.lock().insert(group, leader_state);
        reported?;
        outcome
    }

    /// Creates the leader state after this node has become the group's leader.
    async fn begin_term(
        &self,
        group: GroupId,
        input: &MirrorRoundInput,
    ) -> Result<LeaderState, MirroringError> {
        let leader_state = LeaderState::begin(input).await?;
        let metadata_view = self.metadata_view.as_ref();
        let keeps_change_records =
            metadata_view.is_none_or(|ring| ring.has_feature(Feature::MirroredChanges));
        if input.recorded_since.is_none() && keeps_change_records {
            self.partitions
                .set_recorded_since(group, leader_state.since)
                .await?;
        }
        let (term, sites) = (leader_state.term, leader_state.unknown.len());
        tracing::debug!(%group, term, sites, "checkpoint: started mirroring");
        Ok(leader_state)
    }

    /// Reports the mirror's progress to the group if that lets the replicas remove change records.
    async fn report_progress(
        &self,
        group: GroupId,
        input: &MirrorRoundInput,
        leader_state: &mut LeaderState,
        outcome: &RoundOutcome,
    ) -> Result<(), MirroringError> {
        let through = leader_state.through;
        let is_useful = outcome.lowest_kept.is_some_and(|kept| kept <= through)
            && input.mirrored.is_none_or(|known| known < through);
        let interval = Duration::from_millis(self.options.report_interval_ms);
        let is_due = leader_state
            .reported
            .is_none_or(|(known, at)| known < through && at.elapsed() >= interval);
        if !is_useful || !is_due {
            return Ok(());
        }
        let reported = timeout(
            REPORT_TIMEOUT,
            self.partitions.mark_mirrored(group, through),
        )
        .await;
        reported.map_err(|_| MirroringError::Undecided { group })??;
        leader_state.reported = Some((through, Instant::now()));
        Ok(())
    }

    fn publish_progress(
        &self,
        group: GroupId,
        input: &MirrorRoundInput,
        leader_state: &LeaderState,
        outcome: &Result<RoundOutcome, MirroringError>,
    ) {
        let progress = GroupMirrorProgress {
            through: leader_state.through,
            checkpointed: input.checkpointed,
            sites_left: match outcome {
                Ok(outcome) => outcome.left,
                Err(_) => leader_state.unknown.len(),
            },
            sites_waiting: outcome.as_ref().map_or(0, |outcome| outcome.waiting),
            rejection: match outcome {
                Err(error) if !error.is_outage() && self.mirror.state() == MirrorState::Up => {
                    Some(error.to_string())
                }
                _ => leader_state.rejection().map(str::to_owned),
            },
            failure: match outcome {
                Ok(_) => leader_state.failure().map(str::to_owned),
                Err(error) => Some(error.to_string()),
            },
        };
        metrics::gauge!("ringtail_mirror_lag_entries", "group" => group.to_string())
            .set(progress.lag_entries() as f64);
        self.progress.lock().insert(group, progress);
    }

    fn record_failure(&self, group: GroupId, error: &MirroringError) {
        // The connection task already logs outages, at a lower rate.
        let is_logged_elsewhere = error.is_outage() || self.mirror.state() != MirrorState::Up;
        if is_logged_elsewhere {
            tracing::debug!(%group, %error, "checkpoint: a mirror round failed and will be retried")
        } else {
            tracing::warn!(%group, %error, "checkpoint: a mirror round failed and will be retried")
        }
        if let Some(progress) = self.progress.lock().get_mut(&group) {
            progress.failure = Some(error.to_string());
        }
    }

    /// Probes the servers periodically, because an outage would go unnoticed without traffic.
    async fn probe_periodically(&self) {
        let mut ticks = ticker(Duration::from_millis(self.options.probe_interval_ms));
        loop {
            ticks.tick().await;
            if let Err(error) = self.mirror.ping().await {
                tracing::debug!(%error, "checkpoint: the mirror is not responding");
            }
        }
    }
}

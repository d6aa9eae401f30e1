//! The duty that mirrors the groups that this node leads.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use ringtail_cassandra::{Mirror, MirrorState};
use ringtail_metadata::{MetadataView, LEVEL_5};
use ringtail_partition::{MirrorRoundInput, Partitions};
use ringtail_proto::GroupId;
use ringtail_runtime::{boxed, ticker};
use tokio::{sync::Semaphore, time::timeout};

use crate::{
    GroupMirror, MirrorerOptions, MirroringError,
    tenure::Tenure,
    turn::{Outcome, TELL_WAIT_MAX, Turn},
};

/// Carries the rows of the groups that this node leads into the mirror.
pub struct Mirrorer {
    partitions: Arc<Partitions>,
    mirror: Mirror,
    options: MirrorerOptions,
    /// Tells whether nodes of older versions are in the ring.
    directory: Option<Arc<MetadataView>>,
    /// Room for writes of sites that take long.
    long_ones: Arc<Semaphore>,
    tenures: Mutex<BTreeMap<GroupId, Tenure>>,
    shown: Mutex<BTreeMap<GroupId, GroupMirror>>,
}

impl Mirrorer {
    /// Over the partitions of this node. One for each mirror: two would do everything twice.
    #[must_use]
    pub fn new(partitions: Arc<Partitions>, mirror: Mirror, options: MirrorerOptions) -> Self {
        Self {
            partitions,
            mirror,
            long_ones: Arc::new(Semaphore::new(options.long_sites_max)),
            options,
            directory: None,
            tenures: Mutex::default(),
            shown: Mutex::default(),
        }
    }

    /// Among nodes of older versions, which forget notes that this one needs.
    #[must_use]
    pub fn in_ring(self, directory: Arc<MetadataView>) -> Self {
        Self {
            directory: Some(directory),
            ..self
        }
    }

    /// Looks at all groups again and again until it is aborted. No group waits for another one that takes long.
    #[boxed]
    pub async fn run(self: Arc<Self>) {
        tokio::join!(self.mirror_groups(), self.look_again_and_again());
    }

    async fn mirror_groups(&self) {
        let mut ticks = ticker(Duration::from_millis(self.options.round_interval_ms));
        let room = Semaphore::new(self.options.groups_at_once.max(1));
        let mut turns = FuturesUnordered::new();
        let mut under_way = BTreeSet::new();
        loop {
            tokio::select! {
                _ = ticks.tick() => {
                    for group in self.hosted() {
                        if under_way.insert(group) {
                            turns.push(self.look_at(group, &room));
                        }
                    }
                }
                Some(group) = turns.next() => {
                    under_way.remove(&group);
                }
            }
        }
    }

    /// The groups of this node; of others nothing is remembered.
    fn hosted(&self) -> BTreeSet<GroupId> {
        let hosted = self.partitions.hosted();
        let is_here = |group: &GroupId| hosted.contains(group);
        self.tenures.lock().retain(|group, _| is_here(group));
        self.shown.lock().retain(|group, _| is_here(group));
        hosted
    }

    async fn look_at(&self, group: GroupId, room: &Semaphore) -> GroupId {
        let _permit = room.acquire().await;
        match self.take_turn(group).await {
            Ok(outcome) => {
                metrics::counter!("ringtail_mirror_sites_total").increment(outcome.sites as u64);
            }
            Err(error) => {
                metrics::counter!("ringtail_mirror_failures_total").increment(1);
                self.note_failure(group, &error);
            }
        }
        group
    }

    /// How far the groups that this node leads are.
    #[must_use]
    pub fn progress(&self) -> BTreeMap<GroupId, GroupMirror> {
        self.shown.lock().clone()
    }

    async fn take_turn(&self, group: GroupId) -> Result<Outcome, MirroringError> {
        let Some(moment) = self.partitions.mirror_round_input(group).await? else {
            self.tenures.lock().remove(&group);
            self.shown.lock().remove(&group);
            return Ok(Outcome::default());
        };
        let known = self.tenures.lock().remove(&group);
        let mut tenure = match known.filter(|tenure| tenure.term == moment.term) {
            Some(tenure) => tenure,
            None => self.begin(group, &moment).await?,
        };
        let turn = Turn {
            group,
            moment: &moment,
            reader: self.mirror.reader(),
            writer: self.mirror.writer(),
            mirror: &self.mirror,
            options: &self.options,
            long_ones: &self.long_ones,
        };
        let outcome = turn.run(&mut tenure).await;
        let told = match &outcome {
            Ok(outcome) => self.tell(group, &moment, &mut tenure, outcome).await,
            Err(_) => Ok(()),
        };
        self.show(group, &moment, &tenure, &outcome);
        self.tenures.lock().insert(group, tenure);
        told?;
        outcome
    }

    /// This node leads since a short while.
    async fn begin(&self, group: GroupId, moment: &MirrorRoundInput) -> Result<Tenure, MirroringError> {
        let tenure = Tenure::begin(moment).await?;
        let directory = self.directory.as_ref();
        let keeps_notes = directory.is_none_or(|ring| ring.is_feature_level_enabled(LEVEL_5));
        if moment.recorded_since.is_none() && keeps_notes {
            self.partitions
                .set_recorded_since(group, tenure.since)
                .await?;
        }
        let (term, sites) = (tenure.term, tenure.unknown.len());
        tracing::debug!(%group, term, sites, "checkpoint: mirroring begins");
        Ok(tenure)
    }

    /// Lets all replicas forget notes of what is in the mirror, if they have any.
    async fn tell(
        &self,
        group: GroupId,
        moment: &MirrorRoundInput,
        tenure: &mut Tenure,
        outcome: &Outcome,
    ) -> Result<(), MirroringError> {
        let through = tenure.through;
        let is_useful = outcome.lowest_kept.is_some_and(|kept| kept <= through)
            && moment.mirrored.is_none_or(|known| known < through);
        let interval = Duration::from_millis(self.options.tell_interval_ms);
        let is_due = tenure
            .told
            .is_none_or(|(known, at)| known < through && at.elapsed() >= interval);
        if !is_useful || !is_due {
            return Ok(());
        }
        let told = timeout(TELL_WAIT_MAX, self.partitions.mark_mirrored(group, through)).await;
        told.map_err(|_| MirroringError::Undecided { group })??;
        tenure.told = Some((through, Instant::now()));
        Ok(())
    }

    fn show(
        &self,
        group: GroupId,
        moment: &MirrorRoundInput,
        tenure: &Tenure,
        outcome: &Result<Outcome, MirroringError>,
    ) {
        let shown = GroupMirror {
            through: tenure.through,
            settled: moment.checkpointed,
            sites_left: match outcome {
                Ok(outcome) => outcome.left,
                Err(_) => tenure.unknown.len(),
            },
            sites_waiting: outcome.as_ref().map_or(0, |outcome| outcome.waiting),
            refusal: match outcome {
                Err(error) if !error.is_outage() && self.mirror.state() == MirrorState::Up => {
                    Some(error.to_string())
                }
                _ => tenure.refusal().map(str::to_owned),
            },
            failure: match outcome {
                Ok(_) => tenure.failure().map(str::to_owned),
                Err(error) => Some(error.to_string()),
            },
        };
        metrics::gauge!("ringtail_mirror_lag_entries", "group" => group.to_string())
            .set(shown.lag_entries() as f64);
        self.shown.lock().insert(group, shown);
    }

    fn note_failure(&self, group: GroupId, error: &MirroringError) {
        // Whoever connects says what is wrong with that, and less often.
        let is_said = error.is_outage() || self.mirror.state() != MirrorState::Up;
        match is_said {
            true => tracing::debug!(%group, %error, "checkpoint: the mirror waits"),
            false => tracing::warn!(%group, %error, "checkpoint: the mirror waits"),
        }
        if let Some(shown) = self.shown.lock().get_mut(&group) {
            shown.failure = Some(error.to_string());
        }
    }

    /// Without traffic nobody else would notice that the servers are gone.
    async fn look_again_and_again(&self) {
        let mut ticks = ticker(Duration::from_millis(self.options.look_interval_ms));
        loop {
            ticks.tick().await;
            if let Err(error) = self.mirror.ping().await {
                tracing::debug!(%error, "checkpoint: the mirror does not answer");
            }
        }
    }
}

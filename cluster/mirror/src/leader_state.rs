//! The mirror state that a leader keeps for the duration of its term.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_partition::MirrorRoundInput;
use ringtail_proto::{GroupId, LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::{Backoff, spawn_blocking};
use tokio::task::JoinSet;

use crate::{
    MirroringError,
    site_task::{HotRowLayout, SiteWriteResult},
};

/// The backoff before a failed site is retried.
const RETRY: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(60));
/// The maximum time that an ended generation is kept while the mirrored group state may still list it. The limit
/// ensures that one failing site does not block the erasure of others.
const LISTED_WAIT_MAX: Duration = Duration::from_secs(600);
/// The interval after which a removed generation is checked again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(60);

/// One leader's state for mirroring one group.
#[derive(Debug)]
pub(crate) struct LeaderState {
    pub(crate) term: u64,
    /// An entry of this term. No earlier leader has written a site beyond it, so a site is written only once its local
    /// rows include all entries up to this index.
    pub(crate) since: LogIndex,
    /// Every change after this index has a local change record. `None` if that is only true since this term.
    pub(crate) recorded_since: Option<LogIndex>,
    /// The index up to which each site is mirrored.
    pub(crate) written: Arc<BTreeMap<SiteGeneration, LogIndex>>,
    /// The layout of each site's hot rows in the mirror.
    layouts: BTreeMap<SiteGeneration, HotRowLayout>,
    /// Sites whose state in the mirror is unknown.
    pub(crate) unknown: BTreeSet<SiteGeneration>,
    /// The time when each ended generation was last seen to be absent from the mirror.
    removed: BTreeMap<SiteGeneration, Instant>,
    pub(crate) through: LogIndex,
    pub(crate) reported: Option<(LogIndex, Instant)>,
    /// The index and time of the last group state written to the mirror.
    pub(crate) published: Option<(LogIndex, Instant)>,
    /// The mirror has the group states of the children up to this one.
    pub(crate) last_published_child: Option<GroupId>,
    /// The sites that the mirrored group state lists. Unknown until this leader has written it.
    pub(crate) listed: Option<BTreeSet<SiteGeneration>>,
    /// The time since which each ended generation is kept only because the group state may list it.
    removal_deferred: BTreeMap<SiteGeneration, Instant>,
    /// Whether sites were written or removed since the group state was last written.
    pub(crate) has_changes: bool,
    /// Slow writes that run in the background. They are aborted when this state is dropped.
    slow_writes: JoinSet<SiteWriteResult>,
    /// The sites of the background writes.
    in_flight: BTreeSet<SiteGeneration>,
    /// Sites that could not be written.
    failed: BTreeMap<SiteGeneration, SiteFailure>,
}

/// A failure that affects a single site.
#[derive(Debug)]
struct SiteFailure {
    /// The number of consecutive failures.
    failures: u32,
    /// The time of the next attempt.
    retry_at: Instant,
    message: String,
}

impl LeaderState {
    /// Creates the state for a new term, in which all sites are unknown.
    pub(crate) async fn begin(input: &MirrorRoundInput) -> Result<Self, MirroringError> {
        let rows = Arc::clone(&input.rows);
        let sites = spawn_blocking(move || sites(&*rows)).await;
        Ok(Self {
            term: input.term,
            since: input.applied.index,
            recorded_since: input.recorded_since,
            written: Arc::default(),
            layouts: BTreeMap::new(),
            unknown: sites.map_err(|_| MirroringError::Stopping)??,
            removed: BTreeMap::new(),
            through: input.mirrored.unwrap_or_default(),
            reported: None,
            published: None,
            last_published_child: None,
            listed: None,
            removal_deferred: BTreeMap::new(),
            has_changes: true,
            slow_writes: JoinSet::new(),
            in_flight: BTreeSet::new(),
            failed: BTreeMap::new(),
        })
    }

    /// Returns true if the site's rows lack changes that an earlier leader may have mirrored.
    pub(crate) fn waits_for_checkpoint(
        &self,
        input: &MirrorRoundInput,
        site: SiteGeneration,
    ) -> bool {
        let dirty = input.dirty.get(&site);
        dirty.is_some_and(|since| *since <= self.since)
    }

    /// Returns true if the site has no write in flight and is not backing off after a failure.
    pub(crate) fn can_be_tried(&self, site: SiteGeneration) -> bool {
        let failed = self.failed.get(&site);
        !self.in_flight.contains(&site)
            && failed.is_none_or(|failure| failure.retry_at <= Instant::now())
    }

    /// Returns the layout of a site's hot rows in the mirror, if it is known.
    pub(crate) fn layout(&self, site: SiteGeneration) -> Option<HotRowLayout> {
        self.layouts.get(&site).copied()
    }

    /// Records that the mirror has a site as of `index`.
    pub(crate) fn mark_written(
        &mut self,
        site: SiteGeneration,
        index: LogIndex,
        layout: HotRowLayout,
    ) {
        Arc::make_mut(&mut self.written).insert(site, index);
        self.layouts.insert(site, layout);
        self.has_changes |= layout != HotRowLayout::Foreign;
        self.unknown.remove(&site);
        self.failed.remove(&site);
    }

    /// Returns true if an ended generation can be removed from the mirror: a restore would not look for it, it has no
    /// write in flight, and it was not checked recently. It is checked repeatedly, because a stalled earlier leader may
    /// write it again. If the generation is still listed, the first call starts its waiting time.
    pub(crate) fn can_be_removed(&mut self, site: SiteGeneration, now: Instant) -> bool {
        let seen = self.removed.get(&site);
        let listed = self.listed.as_ref();
        let is_listed = listed.is_none_or(|listed| listed.contains(&site));
        (!is_listed || now - *self.removal_deferred.entry(site).or_insert(now) >= LISTED_WAIT_MAX)
            && !self.in_flight.contains(&site)
            && seen.is_none_or(|seen| now - *seen >= RECHECK_INTERVAL)
    }

    /// Records that an ended generation is absent from the mirror.
    pub(crate) fn mark_removed(&mut self, site: SiteGeneration) {
        self.removed.insert(site, Instant::now());
        Arc::make_mut(&mut self.written).remove(&site);
        self.layouts.remove(&site);
        self.unknown.remove(&site);
        self.failed.remove(&site);
    }

    /// Records a site's failure and schedules a retry with an increasing delay.
    pub(crate) fn record_failure(&mut self, site: SiteGeneration, error: &MirroringError) {
        let known = self.failed.get(&site).map_or(0, |known| known.failures);
        let failures = known.saturating_add(1);
        let failure = SiteFailure {
            failures,
            retry_at: Instant::now() + RETRY.after(failures),
            message: format!("site {site}: {error}"),
        };
        self.failed.insert(site, failure);
    }

    /// Returns the error of one of the failing sites.
    pub(crate) fn failure(&self) -> Option<&str> {
        let mut failed = self.failed.values();
        failed.next().map(|failure| failure.message.as_str())
    }

    /// Returns the error of a site that has failed repeatedly. A single slow response does not count as a rejection.
    pub(crate) fn rejection(&self) -> Option<&str> {
        let repeated = self.failed.values().find(|failure| failure.failures > 1);
        repeated.map(|failure| failure.message.as_str())
    }

    /// Lets a write continue in the background.
    pub(crate) fn continue_in_background(
        &mut self,
        site: SiteGeneration,
        writing: BoxFuture<'static, SiteWriteResult>,
    ) {
        self.in_flight.insert(site);
        self.slow_writes.spawn(writing);
    }

    /// Returns the result of a finished background write, if there is one.
    pub(crate) fn take_finished_write(&mut self) -> Option<SiteWriteResult> {
        let ended = self.slow_writes.try_join_next();
        if self.slow_writes.is_empty() {
            self.in_flight.clear();
        }
        let written = ended?.ok()?;
        self.in_flight.remove(&written.changes.site);
        Some(written)
    }
}

/// Returns all sites that have rows.
fn sites(rows: &dyn GroupSnapshot) -> Result<BTreeSet<SiteGeneration>, StoreError> {
    let mut sites = BTreeSet::new();
    let first = GroupKey::Site(SiteGeneration::MIN, SiteRow::Site);
    let last = GroupKey::Site(SiteGeneration::MAX, SiteRow::Site);
    rows.range(&first, &last, &mut |key, _| {
        if let GroupKey::Site(site, _) = key {
            sites.insert(site);
        }
        ControlFlow::Continue(())
    })?;
    Ok(sites)
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use ringtail_proto::SiteId;

    use super::*;
    use crate::change_records::SiteChanges;

    const SITE: SiteGeneration = SiteGeneration::first(SiteId(7));

    fn leader_state() -> LeaderState {
        LeaderState {
            term: 1,
            since: LogIndex(1),
            recorded_since: None,
            written: Arc::default(),
            layouts: BTreeMap::new(),
            unknown: BTreeSet::new(),
            removed: BTreeMap::new(),
            through: LogIndex(0),
            reported: None,
            published: None,
            last_published_child: None,
            listed: None,
            removal_deferred: BTreeMap::new(),
            has_changes: false,
            slow_writes: JoinSet::new(),
            in_flight: BTreeSet::new(),
            failed: BTreeMap::new(),
        }
    }

    #[test]
    fn failing_site_is_retried_with_backoff() {
        let mut current_leader_state = leader_state();
        let error = MirroringError::Undecided {
            group: ringtail_proto::GroupId(1),
        };
        let mut pauses = Vec::new();
        for _ in 0..20 {
            let before = Instant::now();
            current_leader_state.record_failure(SITE, &error);
            let retry_at = current_leader_state
                .failed
                .get(&SITE)
                .expect("the failure was just recorded")
                .retry_at;
            pauses.push((retry_at - before).as_secs());
        }
        assert_eq!(pauses.get(..6), Some(&[2, 4, 8, 16, 32, 60][..]));
        assert_eq!(pauses.last(), Some(&60));
        assert!(!current_leader_state.can_be_tried(SITE));
        assert!(
            current_leader_state
                .failure()
                .is_some_and(|message| message.contains("site 7"))
        );
        assert_eq!(current_leader_state.layout(SITE), None);
        current_leader_state.mark_written(SITE, LogIndex(3), HotRowLayout::Foreign);
        assert_eq!(
            current_leader_state.layout(SITE),
            Some(HotRowLayout::Foreign)
        );
        current_leader_state.mark_written(SITE, LogIndex(4), HotRowLayout::Own(None));
        assert_eq!(
            current_leader_state.layout(SITE),
            Some(HotRowLayout::Own(None))
        );
        assert!(current_leader_state.can_be_tried(SITE));
        assert_eq!(current_leader_state.failure(), None);
    }

    #[test]
    fn listed_generation_is_kept_for_the_full_wait_regardless_of_term_length() {
        let mut current_leader_state = leader_state();
        let ended = Instant::now() + 3 * LISTED_WAIT_MAX;
        assert!(
            !current_leader_state.can_be_removed(SITE, ended),
            "the generation may be listed"
        );
        current_leader_state.listed = Some([SITE].into());
        assert!(!current_leader_state.can_be_removed(SITE, ended + LISTED_WAIT_MAX / 2));
        assert!(current_leader_state.can_be_removed(SITE, ended + LISTED_WAIT_MAX));
    }

    #[tokio::test]
    async fn site_has_at_most_one_write_in_flight() {
        let (mut current_leader_state, now) = (leader_state(), Instant::now());
        current_leader_state.listed = Some(BTreeSet::new());
        assert!(current_leader_state.can_be_removed(SITE, now));
        let (ended, end) = tokio::sync::oneshot::channel();
        let written = || SiteWriteResult {
            changes: SiteChanges::empty(SITE),
            at: LogIndex(2),
            outcome: Ok((true, HotRowLayout::Own(None))),
        };
        let writing = end.map(move |_| written()).boxed();
        current_leader_state.continue_in_background(SITE, writing);
        assert!(current_leader_state.take_finished_write().is_none());
        assert!(!current_leader_state.can_be_tried(SITE));
        assert!(
            !current_leader_state.can_be_removed(SITE, now),
            "a site is not removed during a write"
        );
        ended.send(()).expect("the write is waiting");
        while current_leader_state.take_finished_write().is_none() {
            tokio::task::yield_now().await;
        }
        assert!(
            current_leader_state.can_be_tried(SITE)
                && current_leader_state.can_be_removed(SITE, now)
        );
        current_leader_state.mark_removed(SITE);
        assert!(!current_leader_state.can_be_removed(SITE, now));
    }
}

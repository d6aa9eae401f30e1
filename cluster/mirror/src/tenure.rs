//! What a leader remembers of the mirror for as long as it leads.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::BoxFuture;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_partition::MirrorRoundInput;
use ringtail_proto::{LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::{Backoff, spawn_blocking};
use tokio::task::JoinSet;

use crate::{
    MirroringError,
    site_task::{Layout, Written},
};

/// Waits before a site that cannot be written is tried again.
const RETRY: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(60));
/// So long an ended generation stays while the mirror may still name it: one site that cannot be written must not keep
/// others from being erased.
const NAMED_WAIT_MAX: Duration = Duration::from_secs(600);
/// What was removed is looked for again after so long.
const LOOK_AGAIN_AFTER: Duration = Duration::from_secs(60);

/// One leader's work on the mirror of one group.
#[derive(Debug)]
pub(crate) struct Tenure {
    pub(crate) term: u64,
    /// An entry of the term. Whoever led before has written of no site beyond it: so a site is written only once the rows
    /// here hold all that it says up to there.
    pub(crate) since: LogIndex,
    /// Every change by entries after this one has left a note here; none when that is so only since this tenure.
    pub(crate) noted_since: Option<LogIndex>,
    /// The mirror has of sites what entries up to these changed.
    pub(crate) written: Arc<BTreeMap<SiteGeneration, LogIndex>>,
    /// Whose rows it has of them.
    layouts: BTreeMap<SiteGeneration, Layout>,
    /// Sites of which it is not known what the mirror has.
    pub(crate) unknown: BTreeSet<SiteGeneration>,
    /// When ended generations were seen to be gone from the mirror.
    removed: BTreeMap<SiteGeneration, Instant>,
    pub(crate) through: LogIndex,
    pub(crate) told: Option<(LogIndex, Instant)>,
    /// What the mirror says of the group: as of which entry, and since when.
    pub(crate) shown: Option<(LogIndex, Instant)>,
    /// The sites that it names there; not known before this tenure has written it.
    pub(crate) named: Option<BTreeSet<SiteGeneration>>,
    /// Since when ended generations stay only because it may name them.
    spared: BTreeMap<SiteGeneration, Instant>,
    /// Sites were written or removed since it said so.
    pub(crate) has_news: bool,
    /// Writes that take long; they end with this tenure.
    long_ones: JoinSet<Written>,
    /// Their sites.
    under_way: BTreeSet<SiteGeneration>,
    /// Sites that could not be written.
    failed: BTreeMap<SiteGeneration, Failure>,
}

/// Why a site could not be written, though others could.
#[derive(Debug)]
struct Failure {
    /// How often in a row.
    failures: u32,
    /// When it is tried again.
    again: Instant,
    message: String,
}

impl Tenure {
    /// Begins with all sites unknown.
    pub(crate) async fn begin(turn: &MirrorRoundInput) -> Result<Self, MirroringError> {
        let rows = Arc::clone(&turn.rows);
        let sites = spawn_blocking(move || sites(&*rows)).await;
        Ok(Self {
            term: turn.term,
            since: turn.applied.index,
            noted_since: turn.recorded_since,
            written: Arc::default(),
            layouts: BTreeMap::new(),
            unknown: sites.map_err(|_| MirroringError::Stopping)??,
            removed: BTreeMap::new(),
            through: turn.mirrored.unwrap_or_default(),
            told: None,
            shown: None,
            named: None,
            spared: BTreeMap::new(),
            has_news: true,
            long_ones: JoinSet::new(),
            under_way: BTreeSet::new(),
            failed: BTreeMap::new(),
        })
    }

    /// A site's rows lack something that an earlier leader can have written of it.
    pub(crate) fn waits_for_checkpoint(&self, turn: &MirrorRoundInput, site: SiteGeneration) -> bool {
        let dirty = turn.dirty.get(&site);
        dirty.is_some_and(|since| *since <= self.since)
    }

    /// No write of a site is under way, and none failed just before.
    pub(crate) fn can_be_tried(&self, site: SiteGeneration) -> bool {
        let failed = self.failed.get(&site);
        !self.under_way.contains(&site)
            && failed.is_none_or(|failure| failure.again <= Instant::now())
    }

    /// Whose rows the mirror has of a site, if that is known.
    pub(crate) fn layout(&self, site: SiteGeneration) -> Option<Layout> {
        self.layouts.get(&site).copied()
    }

    /// The mirror has a site as it was at an entry.
    pub(crate) fn note_written(&mut self, site: SiteGeneration, index: LogIndex, layout: Layout) {
        Arc::make_mut(&mut self.written).insert(site, index);
        self.layouts.insert(site, layout);
        self.has_news |= layout != Layout::Foreign;
        self.unknown.remove(&site);
        self.failed.remove(&site);
    }

    /// An ended generation may be in the mirror and can go: a ring that begins with the mirror would not look for it, no write
    /// of it is under way here, and it was not looked for just now. An earlier leader that was frozen may bring it back.
    /// The wait of one that is named begins with the first question.
    pub(crate) fn can_be_removed(&mut self, site: SiteGeneration, now: Instant) -> bool {
        let seen = self.removed.get(&site);
        let named = self.named.as_ref();
        let is_named = named.is_none_or(|named| named.contains(&site));
        (!is_named || now - *self.spared.entry(site).or_insert(now) >= NAMED_WAIT_MAX)
            && !self.under_way.contains(&site)
            && seen.is_none_or(|seen| now - *seen >= LOOK_AGAIN_AFTER)
    }

    /// An ended generation is gone from the mirror.
    pub(crate) fn note_removed(&mut self, site: SiteGeneration) {
        self.removed.insert(site, Instant::now());
        Arc::make_mut(&mut self.written).remove(&site);
        self.layouts.remove(&site);
        self.unknown.remove(&site);
        self.failed.remove(&site);
    }

    /// A site cannot be written, though others can: it is tried again, each time later.
    pub(crate) fn note_failure(&mut self, site: SiteGeneration, error: &MirroringError) {
        let known = self.failed.get(&site).map_or(0, |known| known.failures);
        let failures = known.saturating_add(1);
        let failure = Failure {
            failures,
            again: Instant::now() + RETRY.after(failures),
            message: format!("site {site}: {error}"),
        };
        self.failed.insert(site, failure);
    }

    /// Why one of the sites that cannot be written cannot.
    pub(crate) fn failure(&self) -> Option<&str> {
        let mut failed = self.failed.values();
        failed.next().map(|failure| failure.message.as_str())
    }

    /// The same of a site that failed again: one slow answer is no refusal.
    pub(crate) fn refusal(&self) -> Option<&str> {
        let repeated = self.failed.values().find(|failure| failure.failures > 1);
        repeated.map(|failure| failure.message.as_str())
    }

    /// Nobody waits for this write any more.
    pub(crate) fn let_go_on(&mut self, site: SiteGeneration, writing: BoxFuture<'static, Written>) {
        self.under_way.insert(site);
        self.long_ones.spawn(writing);
    }

    /// One of these writes that has ended.
    pub(crate) fn take_long_one(&mut self) -> Option<Written> {
        let ended = self.long_ones.try_join_next();
        if self.long_ones.is_empty() {
            self.under_way.clear();
        }
        let written = ended?.ok()?;
        self.under_way.remove(&written.noted.site);
        Some(written)
    }
}

/// All sites that have rows.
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
    use crate::notes::NotedSite;

    const SITE: SiteGeneration = SiteGeneration::first(SiteId(7));

    fn tenure() -> Tenure {
        Tenure {
            term: 1,
            since: LogIndex(1),
            noted_since: None,
            written: Arc::default(),
            layouts: BTreeMap::new(),
            unknown: BTreeSet::new(),
            removed: BTreeMap::new(),
            through: LogIndex(0),
            told: None,
            shown: None,
            named: None,
            spared: BTreeMap::new(),
            has_news: false,
            long_ones: JoinSet::new(),
            under_way: BTreeSet::new(),
            failed: BTreeMap::new(),
        }
    }

    #[test]
    fn a_site_that_cannot_be_written_is_tried_later_each_time() {
        let mut tenure = tenure();
        let error = MirroringError::Undecided {
            group: ringtail_proto::GroupId(1),
        };
        let mut pauses = Vec::new();
        for _ in 0..20 {
            let before = Instant::now();
            tenure.note_failure(SITE, &error);
            let again = tenure.failed.get(&SITE).expect("just noted").again;
            pauses.push((again - before).as_secs());
        }
        assert_eq!(pauses.get(..6), Some(&[2, 4, 8, 16, 32, 60][..]));
        assert_eq!(pauses.last(), Some(&60));
        assert!(!tenure.can_be_tried(SITE));
        assert!(tenure.failure().is_some_and(|said| said.contains("site 7")));
        assert_eq!(tenure.layout(SITE), None);
        tenure.note_written(SITE, LogIndex(3), Layout::Foreign);
        assert_eq!(tenure.layout(SITE), Some(Layout::Foreign));
        tenure.note_written(SITE, LogIndex(4), Layout::Own(None));
        assert_eq!(tenure.layout(SITE), Some(Layout::Own(None)));
        assert!(tenure.can_be_tried(SITE));
        assert_eq!(tenure.failure(), None);
    }

    #[test]
    fn a_named_generation_stays_for_a_while_however_long_its_leader_has_led() {
        let mut tenure = tenure();
        let ended = Instant::now() + 3 * NAMED_WAIT_MAX;
        assert!(!tenure.can_be_removed(SITE, ended), "it may be named");
        tenure.named = Some([SITE].into());
        assert!(!tenure.can_be_removed(SITE, ended + NAMED_WAIT_MAX / 2));
        assert!(tenure.can_be_removed(SITE, ended + NAMED_WAIT_MAX));
    }

    #[tokio::test]
    async fn a_site_is_not_written_twice_at_a_time() {
        let (mut tenure, now) = (tenure(), Instant::now());
        tenure.named = Some(BTreeSet::new());
        assert!(tenure.can_be_removed(SITE, now));
        let (ended, end) = tokio::sync::oneshot::channel();
        let written = || Written {
            noted: NotedSite::silent(SITE),
            at: LogIndex(2),
            outcome: Ok((true, Layout::Own(None))),
        };
        let writing = end.map(move |_| written()).boxed();
        tenure.let_go_on(SITE, writing);
        assert!(tenure.take_long_one().is_none());
        assert!(!tenure.can_be_tried(SITE));
        assert!(
            !tenure.can_be_removed(SITE, now),
            "it is not removed under a write"
        );
        ended.send(()).expect("it waits");
        while tenure.take_long_one().is_none() {
            tokio::task::yield_now().await;
        }
        assert!(tenure.can_be_tried(SITE) && tenure.can_be_removed(SITE, now));
        tenure.note_removed(SITE);
        assert!(!tenure.can_be_removed(SITE, now));
    }
}

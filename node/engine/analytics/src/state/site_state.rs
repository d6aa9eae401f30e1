//! A site's in-memory state.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{DropReason, HourStart, LogIndex, SiteId, UnixMillis};

use super::{
    erasure::SiteErasures, expiry::ExpiryState, hot_runs::HotRuns, hour_sums::HourSums,
    imports::Imports, journal::Journal, kept_sources::HourVisitors, recent::RecentMinutes,
    rewrite_log::RewriteLog, value_caps::ValueLimit,
};
use crate::{
    AppliedSettings, Zone,
    dedup::{Dedup, ImportedLines, TimedIds},
    interner::Interner,
    ledger::Ledger,
    visit::applied_event::AppliedEvent,
};

/// With this many pending late events, a checkpoint is due immediately.
pub const LATE_EVENTS_MAX: usize = 50_000;
/// With this many pending late events, they are merged before applying the entry returns.
pub const LATE_EVENTS_HARD_MAX: usize = 200_000;
/// A dictionary of this size requests a checkpoint, which drops unused values.
pub const DICTIONARY_BYTES_MAX: usize = 64 << 20;
/// A smaller dictionary is not worth rebuilding.
pub(super) const REBUILD_BYTES_MIN: usize = 64 << 10;

/// The complete analytics state of one site.
///
/// The counts are a function of the set of accepted events and the settings under which each was accepted. They depend
/// neither on the order of arrival nor on the timing of checkpoints.
#[derive(Clone, Debug)]
pub struct SiteState {
    pub(super) site: SiteId,
    /// The [`EventFlags`](ringtail_proto::EventFlags) that the rules of the site's generation set on all events.
    pub(crate) flags: u32,
    pub(super) index: LogIndex,
    pub(super) leader_time: UnixMillis,
    pub(super) settings: Arc<AppliedSettings>,
    pub(super) interner: Interner,
    pub(super) runs: HotRuns,
    /// The in-memory hours, and the stored hours whose minutes have grown since they were stored.
    pub(super) hours: BTreeMap<HourStart, HourSums>,
    /// The first hour held in memory. Earlier hours are in rows. `None` before the first accepted event.
    pub(super) hot_from: Option<HourStart>,
    /// The stored hours whose rows are out of date.
    pub(super) stale: BTreeSet<HourStart>,
    /// The log indexes at which stored hours were last rewritten.
    pub(super) rewrite_log: RewriteLog,
    /// Accepted events that belong to stored hours. Every checkpoint empties this list.
    pub(super) late: Vec<AppliedEvent>,
    /// The number of late events that have joined their visits in memory. Rollups lack them until the next checkpoint.
    pub(super) merged_late: usize,
    /// The first entry with an event that the stored rows should reflect but do not yet.
    pub(super) incomplete_since: Option<LogIndex>,
    pub(super) dedup: Dedup,
    pub(super) lines: ImportedLines,
    pub(super) timed_ids: TimedIds,
    pub(super) ledger: Arc<Ledger>,
    pub(super) imports: Arc<Imports>,
    pub(super) dropped: Arc<BTreeMap<u8, u64>>,
    pub(super) recent: RecentMinutes,
    /// The earliest hour with an accepted event.
    pub(super) first_hour: Option<HourStart>,
    pub(super) expiry: ExpiryState,
    pub(super) erasures: Arc<SiteErasures>,
    pub(super) dirty_since: Option<LogIndex>,
    pub(super) is_checkpoint_requested: bool,
    /// The hot rows in the store, oldest first.
    pub(super) hot_slots: Vec<u8>,
    /// The longest visit timeout that was ever in effect.
    pub(super) timeout_ms_max: i64,
    /// Whether [`AppliedSettings::keeps_source`] was ever enabled.
    pub(super) ever_kept_source: bool,
    pub(super) hour_visitors: HourVisitors,
    /// The dictionary size at which unused values are dropped.
    pub(super) rebuild_at_bytes: usize,
    /// The approximate number of events in `hours`.
    pub(super) hot_events: usize,
    /// Present while the site is cold. `interner`, `runs`, `hours` and `recent`, the hot state, are then empty.
    pub(super) journal: Option<Box<Journal>>,
    /// Whether the ring is known to have feature level 7, which journals require.
    pub(super) may_use_journal: bool,
    pub(super) value_limit: ValueLimit,
}

impl SiteState {
    /// Creates the state of a new site.
    #[must_use]
    pub fn new(site: SiteId) -> Self {
        Self {
            site,
            flags: 0,
            index: LogIndex(0),
            leader_time: UnixMillis(i64::MIN),
            settings: Arc::default(),
            interner: Interner::default(),
            runs: HotRuns::default(),
            hours: BTreeMap::new(),
            hot_from: None,
            stale: BTreeSet::new(),
            rewrite_log: RewriteLog::default(),
            late: Vec::new(),
            merged_late: 0,
            incomplete_since: None,
            dedup: Dedup::default(),
            lines: ImportedLines::default(),
            timed_ids: TimedIds::default(),
            ledger: Arc::default(),
            imports: Arc::default(),
            dropped: Arc::default(),
            recent: RecentMinutes::default(),
            first_hour: None,
            expiry: ExpiryState::default(),
            erasures: Arc::default(),
            dirty_since: None,
            is_checkpoint_requested: false,
            hot_slots: Vec::new(),
            timeout_ms_max: 0,
            ever_kept_source: false,
            hour_visitors: HourVisitors::default(),
            rebuild_at_bytes: REBUILD_BYTES_MIN,
            hot_events: 0,
            journal: None,
            may_use_journal: false,
            value_limit: ValueLimit::Low,
        }
    }

    /// Creates the state of a new site with non-default initial settings.
    pub(crate) fn with_settings(site: SiteId, settings: AppliedSettings) -> Self {
        Self {
            ever_kept_source: settings.keeps_source,
            settings: Arc::new(settings),
            ..Self::new(site)
        }
    }

    /// Returns the site's id.
    #[must_use]
    pub const fn site(&self) -> SiteId {
        self.site
    }

    /// Returns the index of the last applied entry.
    #[must_use]
    pub const fn index(&self) -> LogIndex {
        self.index
    }

    pub(crate) fn zone(&self) -> &Zone {
        &self.settings.zone
    }

    /// Returns the highest leader timestamp applied.
    pub(crate) const fn leader_time(&self) -> UnixMillis {
        self.leader_time
    }

    /// Returns the first entry that is not yet reflected in the store.
    #[must_use]
    pub const fn dirty_since(&self) -> Option<LogIndex> {
        self.dirty_since
    }

    /// Returns the number of late events that wait for the next checkpoint.
    #[must_use]
    pub fn pending_late(&self) -> usize {
        self.late.len() + self.merged_late
    }

    /// Returns whether reports lack the effect of an accepted event until the next checkpoint.
    #[must_use]
    pub const fn is_incomplete(&self) -> bool {
        self.incomplete_since.is_some()
    }

    /// Returns whether a checkpoint is due now, because the late event list, the ledger, the journal or the dictionary
    /// is full or an import has finished.
    #[must_use]
    pub fn needs_checkpoint(&self) -> bool {
        self.is_checkpoint_requested
            || self.pending_late() >= LATE_EVENTS_MAX
            || self.ledger.needs_checkpoint()
            || self
                .journal
                .as_deref()
                .is_some_and(Journal::needs_checkpoint)
            || self.interner.bytes() >= DICTIONARY_BYTES_MAX.max(self.rebuild_at_bytes)
    }

    /// Returns the approximate memory usage of the state, excluding its visits.
    #[must_use]
    pub fn dictionary_bytes(&self) -> usize {
        self.interner.bytes() + self.dedup.bytes() + self.lines.bytes()
    }

    /// Skips an entry that could not be applied. It counts as one drop, because its number of events can be unknown.
    pub fn skip_poisoned(&mut self, index: LogIndex, leader_time: UnixMillis) {
        self.begin(index, leader_time);
        self.count_dropped(DropReason::Poisoned, 1);
    }

    pub(super) fn begin(&mut self, index: LogIndex, leader_time: UnixMillis) {
        self.index = self.index.max(index);
        self.leader_time = self.leader_time.max(leader_time);
        self.dirty_since.get_or_insert(index);
    }

    /// Returns the ledger for modification by the current entry.
    pub(super) fn ledger_mut(&mut self) -> &mut Ledger {
        let ledger = Arc::make_mut(&mut self.ledger);
        ledger.changed_at = self.index;
        ledger
    }

    /// Returns the first hour that a checkpoint at the leader timestamp keeps in memory.
    pub(super) fn hot_window_start(&self) -> HourStart {
        let zone = &self.settings.zone;
        zone.previous_hour(zone.hour_of(self.leader_time))
    }

    pub(super) fn count_dropped(&mut self, reason: DropReason, events: u64) {
        let dropped = Arc::make_mut(&mut self.dropped);
        *dropped.entry(reason.code()).or_default() += events;
    }
}

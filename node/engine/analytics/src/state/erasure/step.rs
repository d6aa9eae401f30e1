//! The log encoding of an erasure's steps: a version byte followed by compressed postcard.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ringtail_proto::{HourStart, LogIndex};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::{
    ExpiryBounds,
    dedup::ErasedIds,
    ledger::LedgerErasure,
    rows::{
        framing::{pack, strip_version, unpack},
        minute::StoredMinute,
        stored_runs::StoredRuns,
        stored_values::StoredValues,
    },
    state::recent::StoredRecent,
    visit::{event_run::EventRun, segment::FirstEvent},
};

const VERSION: u8 = 1;
const COMPRESSION_LEVEL: i32 = 1;

/// The replacement of the runs and minutes with erased events in some hours.
#[derive(Serialize, Deserialize)]
pub(super) struct ErasureStep {
    /// The entry that began the erasure.
    pub(super) began_at: LogIndex,
    /// The number of earlier steps.
    pub(super) number: u32,
    /// The site's expiry when the step was planned.
    pub(super) expiry: ExpiryBounds,
    /// The runs that contain erased events.
    pub(super) removed: Vec<RunOutline>,
    /// The runs that their other events form.
    pub(super) kept: StoredRuns,
    pub(super) minutes: BTreeMap<HourStart, Vec<MinuteChange>>,
    /// The start of each changed minute.
    pub(super) minute_starts: BTreeSet<i64>,
    /// The realtime data of those minutes without the erased events.
    pub(super) recent: (StoredRecent, StoredValues),
    /// Set in the last step.
    pub(super) completion: Option<Completion>,
}

/// The changes that complete an erasure.
#[derive(Serialize, Deserialize)]
pub(super) struct Completion {
    /// The sales that can have inherited their source from an erased visit.
    pub(super) sales: Vec<RunOutline>,
    pub(super) ids: ErasedIds,
    /// The number of erased events that were dropped, by reason.
    pub(super) drops: BTreeMap<u8, u64>,
    pub(super) ledger: LedgerErasure,
}

/// The replacement of a minute's totals.
#[derive(Serialize, Deserialize)]
pub(super) struct MinuteChange {
    /// The number of the minute within its hour.
    pub(super) number: u8,
    /// The fingerprint that the minute must have.
    pub(super) before: u64,
    /// `None` if the minute has no other events.
    pub(super) after: Option<StoredMinute>,
}

/// The parts of a run that show whether events were added to it. It omits dimension values, which an hour's limits
/// can change.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RunOutline {
    ids: SmallVec<[u64; 2]>,
    segments: Vec<SegmentOutline>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct SegmentOutline {
    hour: HourStart,
    first: FirstEvent,
    last_ms: i64,
    listed_events: usize,
    /// The number of events and the engaged time, if not all events are listed.
    sums: Option<(u32, u64)>,
}

impl RunOutline {
    pub(super) fn of(run: &EventRun) -> Self {
        let segments = run.segments.iter().map(|segment| SegmentOutline {
            hour: segment.hour,
            first: segment.first,
            last_ms: segment.last_ms,
            listed_events: segment.list.len(),
            sums: (segment.sums.as_ref()).map(|all| (all.sums.events, all.sums.engaged_ms)),
        });
        Self {
            ids: run.ids.clone(),
            segments: segments.collect(),
        }
    }

    /// Returns the run's earliest event.
    pub(super) fn first(&self) -> Option<FirstEvent> {
        self.segments.first().map(|segment| segment.first)
    }

    pub(super) fn hours(&self) -> impl Iterator<Item = HourStart> {
        self.segments.iter().map(|segment| segment.hour)
    }
}

impl ErasureStep {
    pub(super) fn encode(&self) -> Bytes {
        [vec![VERSION], pack(self, COMPRESSION_LEVEL)]
            .concat()
            .into()
    }

    /// Returns `None` if the bytes are not a step, which is the case after the step was archived.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let packed = strip_version(bytes, VERSION..=VERSION).ok()?;
        postcard::from_bytes(&unpack(packed).ok()?).ok()
    }
}

//! The version 1 format of visits, which stores sums instead of events. Rings with older nodes still write it, and
//! historical data uses it.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    stored_row::{StoredRow, StoredRun},
    stored_values::StoredValues,
};
use crate::{
    HitSelection, Money, ValueId, Values,
    visit::{
        derive::{HitFacts, VisitFacts, VisitStart},
        event_list::EventList,
        hit_sum::HitSum,
        origin::Origin,
        segment::{FirstEvent, VisitSegment},
        sums::{EventSums, SegmentSums},
        views::{EntryExitViews, PageView},
    },
};

#[derive(Serialize, Deserialize)]
pub(crate) struct SegmentV1 {
    hour: HourStart,
    first: FirstEvent,
    last_ms: i64,
    origin: Option<Origin>,
    entry: Option<PageView>,
    exit: Option<PageView>,
    events: u32,
    pageviews: u32,
    interactions: u32,
    goals: u32,
    engaged_ms: u64,
    revenue: Vec<Money>,
    hits: Vec<HitSum>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RowV1 {
    ids: SmallVec<[u64; 2]>,
    run_first_ms: i64,
    run_last_ms: i64,
    segment: SegmentV1,
    facts: Option<FactsV1>,
}

#[derive(Serialize, Deserialize)]
struct FactsV1 {
    visitor: u64,
    client: ValueId,
    geo: ValueId,
    acquisition: ValueId,
    entry_page: ValueId,
    exit_page: ValueId,
    start: VisitStart,
    /// For each hit of the segment, in order: whether it is the visit's first, and the deepest scroll.
    hits: Vec<(bool, u8)>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RunsV1 {
    pub(crate) values: StoredValues,
    pub(crate) runs: Vec<RunV1>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RunV1 {
    home: u64,
    ids: SmallVec<[u64; 2]>,
    segments: Vec<SegmentV1>,
}

impl SegmentV1 {
    /// Converts a segment. Returns `None` if it has listed events.
    fn from_segment(segment: &VisitSegment) -> Option<Self> {
        let sums = segment
            .sums
            .as_ref()
            .filter(|_| segment.list.is_unlisted())?;
        let SegmentSums { sums, views } = SegmentSums::clone(sums);
        Some(Self {
            hour: segment.hour,
            first: segment.first,
            last_ms: segment.last_ms,
            origin: segment.origin,
            entry: views.entry,
            exit: views.exit,
            events: sums.events,
            pageviews: sums.pageviews,
            interactions: sums.interactions,
            goals: sums.goals,
            engaged_ms: sums.engaged_ms,
            revenue: sums.revenue,
            hits: sums.hits,
        })
    }

    fn into_segment(self) -> VisitSegment {
        VisitSegment {
            hour: self.hour,
            first: self.first,
            last_ms: self.last_ms,
            origin: self.origin,
            list: EventList::unlisted(),
            sums: Some(Box::new(SegmentSums {
                sums: EventSums {
                    events: self.events,
                    pageviews: self.pageviews,
                    interactions: self.interactions,
                    goals: self.goals,
                    engaged_ms: self.engaged_ms,
                    revenue: self.revenue,
                    hits: self.hits,
                },
                views: EntryExitViews {
                    entry: self.entry,
                    exit: self.exit,
                },
            })),
        }
    }
}

impl RowV1 {
    /// Converts a row. Returns `None` if it has listed events.
    pub(crate) fn from_row(row: &StoredRow) -> Option<Self> {
        let segment = SegmentV1::from_segment(&row.segment)?;
        let counted = row.sums_and_facts(&Values::default(), HitSelection::All);
        Some(Self {
            ids: row.ids.clone(),
            run_first_ms: row.run_first_ms,
            run_last_ms: row.run_last_ms,
            facts: counted.map(|(_, facts)| FactsV1 {
                visitor: facts.visitor,
                client: facts.client,
                geo: facts.geo,
                acquisition: facts.acquisition,
                entry_page: facts.entry_page,
                exit_page: facts.exit_page,
                start: facts.start,
                hits: segment
                    .hits
                    .iter()
                    .map(|hit| facts.for_hit(hit.key()))
                    .map(|hit| (hit.is_first, hit.scroll_plus_one))
                    .collect(),
            }),
            segment,
        })
    }

    pub(crate) fn into_row(self) -> StoredRow {
        let hits = &self.segment.hits;
        let facts = self.facts.map(|facts| VisitFacts {
            visitor: facts.visitor,
            client: facts.client,
            geo: facts.geo,
            acquisition: facts.acquisition,
            entry_page: facts.entry_page,
            exit_page: facts.exit_page,
            start: facts.start,
            hits: hits
                .iter()
                .zip(facts.hits)
                .map(|(hit, (is_first, scroll_plus_one))| HitFacts {
                    kind: hit.kind,
                    value: hit.value,
                    is_first,
                    scroll_plus_one,
                })
                .collect(),
        });
        let row = StoredRow {
            ids: self.ids,
            run_first_ms: self.run_first_ms,
            run_last_ms: self.run_last_ms,
            segment: self.segment.into_segment(),
            facts: None,
        };
        if row.has_whole_run() {
            row
        } else {
            StoredRow { facts, ..row }
        }
    }
}

impl RunV1 {
    /// Converts an event run. Returns `None` if it has listed events.
    pub(crate) fn from_run(run: &StoredRun) -> Option<Self> {
        Some(Self {
            home: run.home,
            ids: run.ids.clone(),
            segments: run
                .segments
                .iter()
                .map(SegmentV1::from_segment)
                .collect::<Option<_>>()?,
        })
    }

    pub(crate) fn into_run(self) -> StoredRun {
        StoredRun {
            home: self.home,
            ids: self.ids,
            segments: self
                .segments
                .into_iter()
                .map(SegmentV1::into_segment)
                .collect(),
        }
    }
}

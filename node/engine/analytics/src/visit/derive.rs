//! Derivation of visits from the segments of an event run, and of the visit facts that each hour's cells need.

use std::borrow::Cow;

use ringtail_proto::{HourStart, VisitorId};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    attendance::Attendance,
    event_run::EventRun,
    hit_sum::{HitKind, HitSelection, HitSum},
    origin::Origin,
    remap::Remap,
    segment::VisitSegment,
    sums::EventSums,
    views::{EntryExitViews, PageView},
};
use crate::{NO_VALUE, ValueId, Values, VisitTotals, zone::HOUR_MS};

/// The maximum number of consecutive hours in a visit. A segment that starts this many hours after the first opens a
/// new visit.
///
/// The limit is in whole hours rather than event times, so the split depends only on the set of hours with events.
pub const VISIT_HOURS_MAX: i64 = 24;

/// A visit with at least this much engaged time, or else duration, counts as engaged.
const ENGAGED_MS_MIN: u64 = 10_000;

/// Splits a run's segments into visits.
pub(crate) fn visits(run: &EventRun) -> impl Iterator<Item = Visit<'_>> {
    let mut rest = run.segments.as_slice();
    std::iter::from_fn(move || {
        let first_hour = rest.first()?.hour;
        let end_hour = first_hour.0.saturating_add(VISIT_HOURS_MAX * HOUR_MS);
        let len = rest.partition_point(|segment| segment.hour.0 < end_hour);
        let (segments, later) = rest.split_at(len);
        rest = later;
        Some(Visit {
            visitor: run.visitor(),
            segments: segments.iter().map(|segment| &**segment).collect(),
        })
    })
}

/// Returns the visit of a run that has a segment in this hour.
pub(crate) fn visit_of_hour(run: &EventRun, hour: HourStart) -> Option<Visit<'_>> {
    if let [only] = run.segments.as_slice() {
        return (only.hour == hour).then(|| Visit::from_segment(only));
    }
    visits(run).find(|visit| visit.segments.iter().any(|segment| segment.hour == hour))
}

/// A section of an event run that spans at most [`VISIT_HOURS_MAX`] hours.
pub(crate) struct Visit<'a> {
    pub(crate) visitor: u64,
    pub(crate) segments: SmallVec<[&'a VisitSegment; 1]>,
}

/// A visit with the sums of its segments.
pub(crate) struct SummedVisit<'a> {
    visit: Visit<'a>,
    /// One per segment.
    sums: SmallVec<[Cow<'a, EventSums>; 1]>,
    views: EntryExitViews,
}

/// The facts about a visit that the cells of one hour need. They are stored with the segment, so an hour can be folded
/// from its own rows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VisitFacts {
    pub(crate) visitor: u64,
    pub(crate) client: ValueId,
    pub(crate) geo: ValueId,
    pub(crate) acquisition: ValueId,
    pub(crate) entry_page: ValueId,
    pub(crate) exit_page: ValueId,
    pub(crate) start: VisitStart,
    /// Sorted by (dimension, value), like the segment's hits.
    pub(crate) hits: SmallVec<[HitFacts; 4]>,
}

/// The hour in which a visit starts. Rows store the first two variants like an `Option`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum VisitStart {
    OtherHour,
    ThisHour(StartFacts),
    /// Nobody is present at any of the events, so they count without a visit or a visitor.
    Never,
}

impl VisitStart {
    /// Returns the totals of the visit if it starts in this hour.
    pub(crate) fn totals(self) -> Option<VisitTotals> {
        match self {
            Self::ThisHour(facts) => Some(facts.into()),
            Self::OtherHour | Self::Never => None,
        }
    }
}

/// The totals of a visit, recorded in the hour in which it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StartFacts {
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    pub(crate) duration_ms: u64,
    pub(crate) is_bounce: bool,
    pub(crate) is_engaged: bool,
}

/// A segment's contribution to the totals of its visit.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct SegmentTotals {
    /// The number of events, excluding engagement events.
    pub events: u32,
    /// The number of page views.
    pub pageviews: u32,
    /// The number of interactive events other than page views.
    pub interactions: u32,
    /// The number of goals met.
    pub goals: u32,
    /// The engaged time.
    pub engaged_ms: u64,
}

impl From<&EventSums> for SegmentTotals {
    fn from(sums: &EventSums) -> Self {
        Self {
            events: sums.events,
            pageviews: sums.pageviews,
            interactions: sums.interactions,
            goals: sums.goals,
            engaged_ms: sums.engaged_ms,
        }
    }
}

impl StartFacts {
    /// Computes the totals from the time of the first non-engagement event, the time of the last event and the
    /// segments.
    #[inline]
    pub(crate) fn new(
        first_ms: i64,
        last_ms: i64,
        segments: impl Iterator<Item = SegmentTotals>,
    ) -> Self {
        let mut facts = Self {
            events: 0,
            pageviews: 0,
            duration_ms: last_ms.abs_diff(first_ms),
            is_bounce: false,
            is_engaged: false,
        };
        let (mut interactions, mut goals, mut engaged_ms) = (0_u32, 0_u32, 0_u64);
        for segment in segments {
            facts.events = facts.events.saturating_add(segment.events);
            facts.pageviews = facts.pageviews.saturating_add(segment.pageviews);
            interactions = interactions.saturating_add(segment.interactions);
            goals = goals.saturating_add(segment.goals);
            engaged_ms = engaged_ms.saturating_add(segment.engaged_ms);
        }
        let engaged_or_lasting_ms = match engaged_ms {
            0 => facts.duration_ms,
            engaged_ms => engaged_ms,
        };
        facts.is_bounce = facts.pageviews == 1 && interactions == 0;
        facts.is_engaged =
            engaged_or_lasting_ms >= ENGAGED_MS_MIN || goals > 0 || facts.pageviews >= 2;
        facts
    }
}

/// Returns the totals of a visit, from the time of its first non-engagement event, the time of its last event and its
/// segments.
#[inline]
pub fn visit_totals(
    first_ms: i64,
    last_ms: i64,
    segments: impl Iterator<Item = SegmentTotals>,
) -> VisitTotals {
    StartFacts::new(first_ms, last_ms, segments).into()
}

impl From<StartFacts> for VisitTotals {
    #[inline]
    fn from(facts: StartFacts) -> Self {
        Self {
            pageviews: facts.pageviews,
            events: facts.events,
            duration_ms: facts.duration_ms,
            is_bounce: facts.is_bounce,
            is_engaged: facts.is_engaged,
        }
    }
}

/// The facts about one dimension hit that depend on the rest of the visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HitFacts {
    pub(crate) kind: HitKind,
    pub(crate) value: ValueId,
    pub(crate) is_first: bool,
    /// The visit's deepest scroll on the page plus one in the hour of its first view, and otherwise 0.
    pub(crate) scroll_plus_one: u8,
}

impl<'a> Visit<'a> {
    /// Returns the visit that consists of a single segment.
    pub(crate) fn from_segment(segment: &'a VisitSegment) -> Self {
        Self {
            visitor: segment.first.visitor,
            segments: SmallVec::from_buf([segment]),
        }
    }

    /// Returns the first event of the visit, or `None` if the visit has only engagement events and
    /// does not count.
    pub(crate) fn origin(&self) -> Option<Origin> {
        self.segments.iter().find_map(|segment| segment.origin)
    }

    /// Returns the client, the location and the acquisition, each from the first hour that knows it.
    pub(crate) fn attributes(&self) -> Option<[ValueId; 3]> {
        let first = self.origin()?;
        let [client, geo, acquisition] = std::array::from_fn(|index| {
            let mut origins = self
                .segments
                .iter()
                .filter_map(|segment| segment.origin.as_ref());
            origins
                .find(|origin| origin.knows().get(index) == Some(&true))
                .unwrap_or(&first)
        });
        Some([client.client, geo.geo, acquisition.acquisition()])
    }

    fn is_attended(&self) -> bool {
        let mut origins = self
            .segments
            .iter()
            .filter_map(|segment| segment.origin.as_ref());
        origins.any(|origin| origin.provenance.attendance == Attendance::Present)
    }

    /// Computes the visit's sums, with the selected hits.
    pub(crate) fn with_sums(self, values: &Values, selection: HitSelection) -> SummedVisit<'a> {
        if let [only] = *self.segments {
            return SummedVisit {
                views: only.views(values),
                sums: SmallVec::from_buf([only.sums(values, selection)]),
                visit: self,
            };
        }
        let mut views = EntryExitViews::default();
        for segment in &self.segments {
            views.merge(segment.views(values));
        }
        SummedVisit {
            views,
            sums: self
                .segments
                .iter()
                .map(|segment| segment.sums(values, selection))
                .collect(),
            visit: self,
        }
    }
}

impl<'a> SummedVisit<'a> {
    /// Returns the first segment's sums and facts, or `None` if the visit does not count.
    pub(crate) fn into_first(mut self) -> Option<(Cow<'a, EventSums>, VisitFacts)> {
        let facts = self.facts(0)?;
        Some((self.sums.swap_remove(0), facts))
    }

    /// Returns the sums of the segment at a position.
    pub(crate) fn sums(&self, position: usize) -> Option<&EventSums> {
        self.sums.get(position).map(|sums| &**sums)
    }

    /// Returns the totals of the whole visit.
    pub(crate) fn totals(&self) -> Option<StartFacts> {
        let first_ms = self.visit.origin()?.time_ms;
        let last_ms = self.visit.segments.last()?.last_ms;
        let segments = self.sums.iter().map(|sums| SegmentTotals::from(&**sums));
        Some(StartFacts::new(first_ms, last_ms, segments))
    }

    /// Returns the facts for the segment at a position, or `None` if the visit does not count.
    pub(crate) fn facts(&self, position: usize) -> Option<VisitFacts> {
        let visit = &self.visit;
        let segment = visit.segments.get(position)?;
        let [client, geo, acquisition] = visit.attributes()?;
        let start = if !visit.is_attended() {
            VisitStart::Never
        } else if segment.origin == visit.origin() {
            VisitStart::ThisHour(self.totals()?)
        } else {
            VisitStart::OtherHour
        };
        let page = |view: Option<PageView>| view.map_or(NO_VALUE, |view| view.page);
        Some(VisitFacts {
            visitor: visit.visitor,
            client,
            geo,
            acquisition,
            entry_page: page(self.views.entry),
            exit_page: page(self.views.exit),
            start,
            hits: self.hit_facts(position).collect(),
        })
    }

    fn hit_facts(&self, position: usize) -> impl Iterator<Item = HitFacts> {
        let hits = self.sums.get(position).map(|sums| &*sums.hits);
        hits.unwrap_or_default().iter().map(move |hit| {
            let earlier = self.sums.get(..position).unwrap_or_default();
            let is_first =
                hit.events > 0 && same_value_hits(earlier, hit).all(|hit| hit.events == 0);
            let is_first_view = hit.kind == HitKind::PAGE
                && hit.pageviews > 0
                && same_value_hits(earlier, hit).all(|hit| hit.pageviews == 0);
            let deepest = || {
                same_value_hits(&self.sums, hit)
                    .map(|hit| hit.scroll_plus_one)
                    .max()
            };
            HitFacts {
                kind: hit.kind,
                value: hit.value,
                is_first,
                scroll_plus_one: is_first_view.then(deepest).flatten().unwrap_or(0),
            }
        })
    }
}

/// Returns each segment's sums for the same value as `hit`.
fn same_value_hits<'a>(
    sums: &'a [Cow<'_, EventSums>],
    hit: &'a HitSum,
) -> impl Iterator<Item = &'a HitSum> {
    sums.iter()
        .filter_map(|sums| sums.find_hit(hit.kind, hit.value))
}

impl VisitFacts {
    pub(crate) const fn visitor_id(&self) -> VisitorId {
        VisitorId(self.visitor)
    }

    /// Returns the facts about a hit.
    pub(crate) fn for_hit(&self, key: (HitKind, ValueId)) -> HitFacts {
        let found = self.hits.binary_search_by_key(&key, HitFacts::key);
        let found = found.ok().and_then(|position| self.hits.get(position));
        found.copied().unwrap_or(HitFacts {
            kind: key.0,
            value: key.1,
            is_first: false,
            scroll_plus_one: 0,
        })
    }

    /// Translates every value id to another dictionary or to the remainder. The facts of values that become equal are
    /// merged.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.client = remap.client(self.client);
        self.geo = remap.geo(self.geo);
        self.acquisition = remap.acquisition(self.acquisition);
        self.entry_page = remap.text(HitKind::PAGE, self.entry_page);
        self.exit_page = remap.text(HitKind::PAGE, self.exit_page);
        for hit in &mut self.hits {
            hit.value = remap.text(hit.kind, hit.value);
        }
        self.hits.sort_by_key(HitFacts::key);
        self.hits.dedup_by(|hit, known| {
            let is_same = hit.key() == known.key();
            if is_same {
                known.is_first |= hit.is_first;
                known.scroll_plus_one = known.scroll_plus_one.max(hit.scroll_plus_one);
            }
            is_same
        });
    }

    /// Passes the visit-level values to `values`. The segment reports its own.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        values.client(self.client);
        values.geo(self.geo);
        values.acquisition(self.acquisition);
        values.text(HitKind::PAGE, self.entry_page);
        values.text(HitKind::PAGE, self.exit_page);
    }
}

impl HitFacts {
    const fn key(&self) -> (HitKind, ValueId) {
        (self.kind, self.value)
    }
}

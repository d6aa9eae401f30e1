//! From the parts of a chain to its visits, and to what each hour's cells need of them.

use std::borrow::Cow;

use ringtail_proto::{HourStart, VisitorId};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    chain::Chain,
    origin::Origin,
    part::{Part, Remap},
    sums::Sums,
    touch_sum::{TouchKind, TouchSum},
    views::{PageView, Views},
};
use crate::{NO_VALUE, ValueId, Values, VisitTotals, rows::Touches, zone::HOUR_MS};

/// A visit spans at most this many consecutive hours: a part that begins as much later opens a new visit.
///
/// Counted in hours, not in milliseconds of events, so that the cut follows from the set of hours with events alone.
pub(crate) const VISIT_HOURS_MAX: i64 = 24;

/// Lasting or engaged this long makes a visit engaged.
const ENGAGED_MS_MIN: u64 = 10_000;

/// The visits of a chain: runs of its parts.
pub(crate) fn visits(chain: &Chain) -> impl Iterator<Item = Visit<'_>> {
    let mut rest = chain.parts.as_slice();
    std::iter::from_fn(move || {
        let first_hour = rest.first()?.hour;
        let end_hour = first_hour.0.saturating_add(VISIT_HOURS_MAX * HOUR_MS);
        let len = rest.partition_point(|part| part.hour.0 < end_hour);
        let (parts, later) = rest.split_at(len);
        rest = later;
        Some(Visit {
            visitor: chain.visitor(),
            parts: parts.iter().map(|part| &**part).collect(),
        })
    })
}

/// The visit of a chain that has a part in an hour.
pub(crate) fn visit_of_hour(chain: &Chain, hour: HourStart) -> Option<Visit<'_>> {
    if let [only] = chain.parts.as_slice() {
        return (only.hour == hour).then(|| Visit::within(only));
    }
    visits(chain).find(|visit| visit.parts.iter().any(|part| part.hour == hour))
}

/// Part of a chain of at most [`VISIT_HOURS_MAX`] hours.
pub(crate) struct Visit<'a> {
    pub(crate) visitor: u64,
    pub(crate) parts: SmallVec<[&'a Part; 1]>,
}

/// A visit with the sums of its parts.
pub(crate) struct SummedVisit<'a> {
    visit: Visit<'a>,
    /// One for each part.
    sums: SmallVec<[Cow<'a, Sums>; 1]>,
    views: Views,
}

/// A visit's facts for the cells of one hour: stored beside the part, so that an hour folds from its own rows alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VisitFacts {
    pub(crate) visitor: u64,
    pub(crate) client: ValueId,
    pub(crate) place: ValueId,
    pub(crate) acquisition: ValueId,
    pub(crate) entry_page: ValueId,
    pub(crate) exit_page: ValueId,
    /// Present in the hour in which the visit starts.
    pub(crate) start: Option<StartFacts>,
    /// In the order of (dimension, value), as touches are.
    pub(crate) touches: SmallVec<[TouchFacts; 4]>,
}

/// Totals of the visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StartFacts {
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    pub(crate) duration_ms: u64,
    pub(crate) is_bounce: bool,
    pub(crate) is_engaged: bool,
}

/// What the totals of a visit need of each part.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PartTotals {
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    pub(crate) interactions: u32,
    pub(crate) goals: u32,
    pub(crate) engaged_ms: u64,
}

impl From<&Sums> for PartTotals {
    fn from(sums: &Sums) -> Self {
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
    /// Of a visit's first event that is not engagement, its last event, and its parts.
    #[inline]
    pub(crate) fn new(
        first_ms: i64,
        last_ms: i64,
        parts: impl Iterator<Item = PartTotals>,
    ) -> Self {
        let mut facts = Self {
            events: 0,
            pageviews: 0,
            duration_ms: last_ms.abs_diff(first_ms),
            is_bounce: false,
            is_engaged: false,
        };
        let (mut interactions, mut goals, mut engaged_ms) = (0_u32, 0_u32, 0_u64);
        for part in parts {
            facts.events = facts.events.saturating_add(part.events);
            facts.pageviews = facts.pageviews.saturating_add(part.pageviews);
            interactions = interactions.saturating_add(part.interactions);
            goals = goals.saturating_add(part.goals);
            engaged_ms = engaged_ms.saturating_add(part.engaged_ms);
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

impl From<StartFacts> for VisitTotals {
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

/// What the rest of the visit says about one touch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TouchFacts {
    pub(crate) kind: TouchKind,
    pub(crate) value: ValueId,
    pub(crate) is_first: bool,
    /// The visit's deepest scroll on the page plus one, in the hour of its first view; else 0.
    pub(crate) scroll_plus_one: u8,
}

impl<'a> Visit<'a> {
    /// The visit of a part that has all of it.
    pub(crate) fn within(part: &'a Part) -> Self {
        Self {
            visitor: part.first.visitor,
            parts: SmallVec::from_buf([part]),
        }
    }

    /// The event that the visit has its attributes from; none when it has engagement only and does not count.
    pub(crate) fn origin(&self) -> Option<Origin> {
        self.parts.iter().find_map(|part| part.origin)
    }

    /// With its sums, and the touches that are wanted.
    pub(crate) fn summed(self, values: &Values, wanted: Touches) -> SummedVisit<'a> {
        if let [only] = *self.parts {
            return SummedVisit {
                views: only.views(values),
                sums: SmallVec::from_buf([only.sums(values, wanted)]),
                visit: self,
            };
        }
        let mut views = Views::default();
        for part in &self.parts {
            views.merge(part.views(values));
        }
        SummedVisit {
            views,
            sums: self
                .parts
                .iter()
                .map(|part| part.sums(values, wanted))
                .collect(),
            visit: self,
        }
    }
}

impl<'a> SummedVisit<'a> {
    /// The first part's sums and facts; none when the visit does not count.
    pub(crate) fn into_first(mut self) -> Option<(Cow<'a, Sums>, VisitFacts)> {
        let facts = self.facts(0)?;
        Some((self.sums.swap_remove(0), facts))
    }

    /// The sums of the part at a position.
    pub(crate) fn sums(&self, position: usize) -> Option<&Sums> {
        self.sums.get(position).map(|sums| &**sums)
    }

    /// Sums over the whole visit.
    pub(crate) fn totals(&self) -> Option<StartFacts> {
        let first_ms = self.visit.origin()?.time_ms;
        let last_ms = self.visit.parts.last()?.last_ms;
        let parts = self.sums.iter().map(|sums| PartTotals::from(&**sums));
        Some(StartFacts::new(first_ms, last_ms, parts))
    }

    /// The facts for the part at a position; none when the visit does not count.
    pub(crate) fn facts(&self, position: usize) -> Option<VisitFacts> {
        let visit = &self.visit;
        let part = visit.parts.get(position)?;
        let origin = visit.origin()?;
        let is_start = part.origin == Some(origin);
        let page = |view: Option<PageView>| view.map_or(NO_VALUE, |view| view.page);
        Some(VisitFacts {
            visitor: visit.visitor,
            client: origin.client,
            place: origin.place,
            acquisition: origin.acquisition(),
            entry_page: page(self.views.entry),
            exit_page: page(self.views.exit),
            start: if is_start { self.totals() } else { None },
            touches: self.touch_facts(position).collect(),
        })
    }

    fn touch_facts(&self, position: usize) -> impl Iterator<Item = TouchFacts> {
        let touches = self.sums.get(position).map(|sums| &*sums.touches);
        touches.unwrap_or_default().iter().map(move |touch| {
            let earlier = self.sums.get(..position).unwrap_or_default();
            let is_first =
                touch.events > 0 && in_sums(earlier, touch).all(|touch| touch.events == 0);
            let is_first_view = touch.kind == TouchKind::PAGE
                && touch.pageviews > 0
                && in_sums(earlier, touch).all(|touch| touch.pageviews == 0);
            let deepest = || {
                in_sums(&self.sums, touch)
                    .map(|touch| touch.scroll_plus_one)
                    .max()
            };
            TouchFacts {
                kind: touch.kind,
                value: touch.value,
                is_first,
                scroll_plus_one: is_first_view.then(deepest).flatten().unwrap_or(0),
            }
        })
    }
}

/// What parts say of one value.
fn in_sums<'a>(
    sums: &'a [Cow<'_, Sums>],
    touch: &'a TouchSum,
) -> impl Iterator<Item = &'a TouchSum> {
    sums.iter()
        .filter_map(|sums| sums.find_touch(touch.kind, touch.value))
}

impl VisitFacts {
    pub(crate) const fn visitor_id(&self) -> VisitorId {
        VisitorId(self.visitor)
    }

    /// What the visit says about a touch.
    pub(crate) fn of_touch(&self, key: (TouchKind, ValueId)) -> TouchFacts {
        let found = self.touches.binary_search_by_key(&key, TouchFacts::key);
        let found = found.ok().and_then(|position| self.touches.get(position));
        found.copied().unwrap_or(TouchFacts {
            kind: key.0,
            value: key.1,
            is_first: false,
            scroll_plus_one: 0,
        })
    }

    /// Replaces every position, for another dictionary or for a remainder; what is said about values that become one is
    /// said about that one.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.client = remap.client(self.client);
        self.place = remap.place(self.place);
        self.acquisition = remap.acquisition(self.acquisition);
        self.entry_page = remap.text(TouchKind::PAGE, self.entry_page);
        self.exit_page = remap.text(TouchKind::PAGE, self.exit_page);
        for touch in &mut self.touches {
            touch.value = remap.text(touch.kind, touch.value);
        }
        self.touches.sort_by_key(TouchFacts::key);
        self.touches.dedup_by(|touch, known| {
            let is_same = touch.key() == known.key();
            if is_same {
                known.is_first |= touch.is_first;
                known.scroll_plus_one = known.scroll_plus_one.max(touch.scroll_plus_one);
            }
            is_same
        });
    }

    /// Notes every value that it uses beside those of its part.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        values.client(self.client);
        values.place(self.place);
        values.acquisition(self.acquisition);
        values.text(TouchKind::PAGE, self.entry_page);
        values.text(TouchKind::PAGE, self.exit_page);
    }
}

impl TouchFacts {
    const fn key(&self) -> (TouchKind, ValueId) {
        (self.kind, self.value)
    }
}

//! The sums over the events of a segment.

use serde::{Deserialize, Serialize};

use super::{
    event_kind::EventKind,
    event_list::ListedEvent,
    hit_sum::{HitKind, HitSelection, HitSum},
    remap::Remap,
    views::EntryExitViews,
};
use crate::{Money, REMAINDER, ValueId, Values, money};

/// The maximum number of distinct event dimension values in one segment. Further values share one remainder per
/// dimension.
pub const SEGMENT_HITS_MAX: usize = 500;

/// Sums over events, which form a commutative monoid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventSums {
    /// The number of events, excluding engagement events.
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    /// The number of interactive events other than page views.
    pub(crate) interactions: u32,
    /// The number of goals met.
    pub(crate) goals: u32,
    pub(crate) engaged_ms: u64,
    pub(crate) revenue: Vec<Money>,
    /// Sorted by (dimension, value).
    pub(crate) hits: Vec<HitSum>,
}

/// The aggregates of a segment whose event list is incomplete.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SegmentSums {
    /// The sums over all events, listed or not.
    pub(crate) sums: EventSums,
    pub(crate) views: EntryExitViews,
}

impl SegmentSums {
    /// Translates every value id to another dictionary or to the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.views.remap(remap);
        self.sums.remap(remap);
    }

    /// Passes every value that the sums use to `values`.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        let mut views = self.views;
        views.remap(values);
        for hit in &self.sums.hits {
            values.text(hit.kind, hit.value);
        }
    }
}

impl EventSums {
    /// Sums a list of events, with the selected hits.
    pub(crate) fn from_events(
        events: &[ListedEvent],
        values: &Values,
        selection: HitSelection,
    ) -> Self {
        let mut sums = Self::default();
        for event in events {
            sums.add(event, values, selection);
        }
        sums
    }

    pub(crate) fn add(&mut self, event: &ListedEvent, values: &Values, selection: HitSelection) {
        self.engaged_ms = self.engaged_ms.saturating_add(u64::from(event.engaged_ms));
        if event.kind != EventKind::Engagement {
            self.add_counted(event, values, selection);
        }
        let has_engagement = event.engaged_ms > 0 || event.scroll_plus_one > 0;
        if has_engagement && selection.include(HitKind::PAGE) {
            let hit = self.hit_mut(HitKind::PAGE, event.page);
            hit.engaged_ms = hit.engaged_ms.saturating_add(u64::from(event.engaged_ms));
            hit.scroll_plus_one = hit.scroll_plus_one.max(event.scroll_plus_one);
        }
    }

    fn add_counted(&mut self, event: &ListedEvent, values: &Values, selection: HitSelection) {
        let is_pageview = event.kind == EventKind::Pageview;
        self.events = self.events.saturating_add(1);
        self.pageviews = self.pageviews.saturating_add(u32::from(is_pageview));
        let is_interactive = matches!(
            event.kind,
            EventKind::Custom {
                is_interactive: true
            }
        );
        self.interactions = self.interactions.saturating_add(u32::from(is_interactive));
        let details = values.details(event.details);
        let revenue = details.and_then(|details| details.revenue);
        if let Some(money) = revenue {
            money::add(&mut self.revenue, money);
        }
        let details = details.iter().flat_map(|details| &details.values);
        let details = details.map(|detail| (detail.kind, detail.value));
        let fixed = [
            (HitKind::PAGE, event.page),
            (HitKind::HOSTNAME, event.hostname),
            (HitKind::EVENT_NAME, event.name),
        ];
        for (kind, value) in fixed.into_iter().chain(details) {
            self.goals = self.goals.saturating_add(u32::from(kind == HitKind::GOAL));
            if !kind.has_cells() || !selection.include(kind) {
                continue;
            }
            let hit = self.hit_mut(kind, value);
            hit.events = hit.events.saturating_add(1);
            hit.pageviews = hit.pageviews.saturating_add(u32::from(is_pageview));
            if let Some(money) = revenue {
                hit.add_revenue(money);
            }
        }
    }

    /// Replaces an event of these sums with one that differs only in its name and its details.
    pub(crate) fn replace(&mut self, old: &ListedEvent, new: &ListedEvent, values: &Values) {
        let mut removed = Self::default();
        removed.add_counted(old, values, HitSelection::All);
        self.events = self.events.saturating_sub(removed.events);
        self.pageviews = self.pageviews.saturating_sub(removed.pageviews);
        self.interactions = self.interactions.saturating_sub(removed.interactions);
        self.goals = self.goals.saturating_sub(removed.goals);
        for money in &removed.revenue {
            money::subtract(&mut self.revenue, *money);
        }
        // Removing a hit from a full table would let a value that was counted in the remainder get a hit of its own.
        let is_full = self.hits.len() >= SEGMENT_HITS_MAX;
        for hit in &removed.hits {
            let position = self.find(hit.kind, hit.value);
            let position = position.or_else(|_| self.find(hit.kind, REMAINDER));
            if let Some(known) = position.ok().and_then(|it| self.hits.get_mut(it)) {
                known.subtract_events(hit);
            }
        }
        self.add_counted(new, values, HitSelection::All);
        if !is_full {
            self.hits
                .retain(|hit| *hit != HitSum::new(hit.kind, hit.value));
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.events = self.events.saturating_add(other.events);
        self.pageviews = self.pageviews.saturating_add(other.pageviews);
        self.interactions = self.interactions.saturating_add(other.interactions);
        self.goals = self.goals.saturating_add(other.goals);
        self.engaged_ms = self.engaged_ms.saturating_add(other.engaged_ms);
        for money in &other.revenue {
            money::add(&mut self.revenue, *money);
        }
        for hit in &other.hits {
            self.hit_mut(hit.kind, hit.value).merge(hit);
        }
    }

    /// Returns the sums of a value, if there are any.
    pub(crate) fn find_hit(&self, kind: HitKind, value: ValueId) -> Option<&HitSum> {
        let position = self.find(kind, value).ok()?;
        self.hits.get(position)
    }

    /// Translates every value id to another dictionary or to the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        let hits = std::mem::take(&mut self.hits);
        self.hits.reserve(hits.len());
        for mut hit in hits {
            hit.value = remap.text(hit.kind, hit.value);
            match self.find(hit.kind, hit.value) {
                Ok(position) => {
                    if let Some(known) = self.hits.get_mut(position) {
                        known.merge(&hit);
                    }
                }
                Err(position) => self.hits.insert(position, hit),
            }
        }
    }

    fn find(&self, kind: HitKind, value: ValueId) -> Result<usize, usize> {
        self.hits.binary_search_by_key(&(kind, value), HitSum::key)
    }

    fn hit_mut(&mut self, kind: HitKind, value: ValueId) -> &mut HitSum {
        let position = match self.find(kind, value) {
            Ok(position) => position,
            Err(position) if self.hits.len() < SEGMENT_HITS_MAX => {
                self.hits.insert(position, HitSum::new(kind, value));
                position
            }
            Err(_) => match self.find(kind, REMAINDER) {
                Ok(position) => position,
                Err(position) => {
                    self.hits.insert(position, HitSum::new(kind, REMAINDER));
                    position
                }
            },
        };
        self.hits
            .get_mut(position)
            .expect("the position was found or filled above")
    }
}

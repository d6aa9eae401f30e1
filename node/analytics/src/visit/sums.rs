//! What the events of a part sum up to.

use serde::{Deserialize, Serialize};

use super::{
    applied_event::EventKind,
    event_list::ListedEvent,
    part::Remap,
    touch_sum::{TouchKind, TouchSum},
    views::Views,
};
use crate::{Money, REMAINDER, ValueId, Values, money, rows::Touches};

/// Most values of event dimensions that one part keeps apart; further ones share a remainder per dimension.
pub const PART_TOUCHES_MAX: usize = 500;

/// Sums over events: a commutative monoid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sums {
    /// Events, engagement left out.
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    /// Interactive events that are no page views.
    pub(crate) interactions: u32,
    /// Goals met.
    pub(crate) goals: u32,
    pub(crate) engaged_ms: u64,
    pub(crate) revenue: Vec<Money>,
    /// In the order of (dimension, value).
    pub(crate) touches: Vec<TouchSum>,
}

/// What stands in place of a list that has not all events of a part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartSums {
    /// Over all events, listed or not.
    pub(crate) sums: Sums,
    pub(crate) views: Views,
}

impl PartSums {
    /// Replaces every position, for another dictionary or for a remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.views.remap(remap);
        self.sums.remap(remap);
    }

    /// Notes every value that they use.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        let mut views = self.views;
        views.remap(values);
        for touch in &self.sums.touches {
            values.text(touch.kind, touch.value);
        }
    }
}

impl Sums {
    /// Sums over a list, with the touches that are wanted.
    pub(crate) fn of(events: &[ListedEvent], values: &Values, wanted: Touches) -> Self {
        let mut sums = Self::default();
        for event in events {
            sums.add(event, values, wanted);
        }
        sums
    }

    pub(crate) fn add(&mut self, event: &ListedEvent, values: &Values, wanted: Touches) {
        self.engaged_ms = self.engaged_ms.saturating_add(u64::from(event.engaged_ms));
        if event.kind != EventKind::Engagement {
            self.add_counted(event, values, wanted);
        }
        let has_engagement = event.engaged_ms > 0 || event.scroll_plus_one > 0;
        if has_engagement && wanted.include(TouchKind::PAGE) {
            let touch = self.touch(TouchKind::PAGE, event.page);
            touch.engaged_ms = touch.engaged_ms.saturating_add(u64::from(event.engaged_ms));
            touch.scroll_plus_one = touch.scroll_plus_one.max(event.scroll_plus_one);
        }
    }

    fn add_counted(&mut self, event: &ListedEvent, values: &Values, wanted: Touches) {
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
            (TouchKind::PAGE, event.page),
            (TouchKind::HOSTNAME, event.hostname),
            (TouchKind::EVENT_NAME, event.name),
        ];
        for (kind, value) in fixed.into_iter().chain(details) {
            self.goals = self
                .goals
                .saturating_add(u32::from(kind == TouchKind::GOAL));
            if kind == TouchKind::UNCOUNTED || !wanted.include(kind) {
                continue;
            }
            let touch = self.touch(kind, value);
            touch.events = touch.events.saturating_add(1);
            touch.pageviews = touch.pageviews.saturating_add(u32::from(is_pageview));
            if let Some(money) = revenue {
                touch.add_revenue(money);
            }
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
        for touch in &other.touches {
            self.touch(touch.kind, touch.value).merge(touch);
        }
    }

    /// The sums of a value, if there are any.
    pub(crate) fn find_touch(&self, kind: TouchKind, value: ValueId) -> Option<&TouchSum> {
        let position = self.find(kind, value).ok()?;
        self.touches.get(position)
    }

    /// Replaces every position, for another dictionary or for a remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        let touches = std::mem::take(&mut self.touches);
        self.touches.reserve(touches.len());
        for mut touch in touches {
            touch.value = remap.text(touch.kind, touch.value);
            match self.find(touch.kind, touch.value) {
                Ok(position) => {
                    if let Some(known) = self.touches.get_mut(position) {
                        known.merge(&touch);
                    }
                }
                Err(position) => self.touches.insert(position, touch),
            }
        }
    }

    fn find(&self, kind: TouchKind, value: ValueId) -> Result<usize, usize> {
        self.touches
            .binary_search_by_key(&(kind, value), TouchSum::key)
    }

    fn touch(&mut self, kind: TouchKind, value: ValueId) -> &mut TouchSum {
        let position = match self.find(kind, value) {
            Ok(position) => position,
            Err(position) if self.touches.len() < PART_TOUCHES_MAX => {
                self.touches.insert(position, TouchSum::new(kind, value));
                position
            }
            Err(_) => match self.find(kind, REMAINDER) {
                Ok(position) => position,
                Err(position) => {
                    self.touches
                        .insert(position, TouchSum::new(kind, REMAINDER));
                    position
                }
            },
        };
        self.touches
            .get_mut(position)
            .expect("the position was found or filled above")
    }
}

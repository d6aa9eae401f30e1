//! The first and the latest page view: where a visit enters and where it ends.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    applied_event::EventKind,
    event_list::ListedEvent,
    part::{Remap, earlier},
    touch_sum::TouchKind,
};
use crate::{ValueId, Values};

/// A page view. Ordered by time, then by what the page is called, so that every replica finds the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct PageView {
    pub(crate) time_ms: i64,
    /// Of the page's text; in sums from before events were listed, of the event's id.
    pub(crate) hash: u64,
    pub(crate) page: ValueId,
}

impl PageView {
    fn of(event: &ListedEvent, hour: HourStart, hash: u64) -> Self {
        Self {
            time_ms: hour.0 + i64::from(event.offset_ms),
            hash,
            page: event.page,
        }
    }
}

/// The first and the latest page view of some events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Views {
    pub(crate) entry: Option<PageView>,
    pub(crate) exit: Option<PageView>,
}

impl Views {
    /// Of an hour's events in order.
    pub(crate) fn of(events: &[ListedEvent], hour: HourStart, values: &Values) -> Self {
        let is_view = |event: &&ListedEvent| event.kind == EventKind::Pageview;
        let mut views = events.iter().filter(is_view);
        let (Some(first), second) = (views.next(), views.next()) else {
            return Self::default();
        };
        let mut views = events.iter().rev().filter(is_view);
        let (last, before) = (views.next().unwrap_or(first), views.next());
        let is_tied = |one: &ListedEvent, other: Option<&ListedEvent>| {
            other.is_some_and(|other| other.offset_ms == one.offset_ms)
        };
        if !is_tied(first, second) && !is_tied(last, before) {
            // Nothing to decide between, as nearly always.
            return Self {
                entry: Some(PageView::of(first, hour, 0)),
                exit: Some(PageView::of(last, hour, 0)),
            };
        }
        Self::hashed(events, hour, values)
    }

    /// The same, to be merged with others of the same hour.
    pub(crate) fn hashed(events: &[ListedEvent], hour: HourStart, values: &Values) -> Self {
        let mut views = Self::default();
        for event in events {
            let page = values.text(event.page).map_or("", |page| page);
            views.add(event, hour, hash_of(page));
        }
        views
    }

    /// Adds an event; the hash decides between views of the same instant.
    pub(crate) fn add(&mut self, event: &ListedEvent, hour: HourStart, hash: u64) {
        if event.kind != EventKind::Pageview {
            return;
        }
        let view = PageView::of(event, hour, hash);
        self.merge(Self {
            entry: Some(view),
            exit: Some(view),
        });
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.entry = earlier(self.entry, other.entry);
        self.exit = self.exit.max(other.exit);
    }

    /// Replaces every position, or only notes them.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for view in [&mut self.entry, &mut self.exit].into_iter().flatten() {
            view.page = remap.text(TouchKind::PAGE, view.page);
        }
    }
}

/// Of the text of a page: decides between views of the same instant.
pub(crate) fn hash_of(page: &str) -> u64 {
    match page {
        "" => 0,
        page => xxh3_64(page.as_bytes()),
    }
}

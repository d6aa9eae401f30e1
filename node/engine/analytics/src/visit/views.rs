//! The first and last page view, which give a visit's entry and exit page.

use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::{event_kind::EventKind, event_list::ListedEvent, hit_sum::HitKind, remap::Remap};
use crate::{ValueId, Values};

/// A page view. Views are ordered by time and then by a hash of the page, so every replica picks the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PageView {
    /// The time of the view.
    pub time_ms: i64,
    /// The hash of the page path, or of the event id in sums that predate event lists.
    pub(crate) hash: u64,
    /// The id of the page's path.
    pub page: ValueId,
}

impl PageView {
    fn new(event: &ListedEvent, hour: HourStart, hash: u64) -> Self {
        Self {
            time_ms: hour.0 + i64::from(event.offset_ms),
            hash,
            page: event.page,
        }
    }
}

/// The first and last page view of a set of events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryExitViews {
    /// The first view.
    pub entry: Option<PageView>,
    /// The last view.
    pub exit: Option<PageView>,
}

impl EntryExitViews {
    /// Finds the views among an hour's sorted events.
    pub(crate) fn from_events(events: &[ListedEvent], hour: HourStart, values: &Values) -> Self {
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
            // The common case has no ties, so no hashes are needed.
            return Self {
                entry: Some(PageView::new(first, hour, 0)),
                exit: Some(PageView::new(last, hour, 0)),
            };
        }
        Self::from_events_hashed(events, hour, values)
    }

    /// Like [`Self::from_events`], but always with hashes, so the result can be merged with others of the same hour.
    pub(crate) fn from_events_hashed(
        events: &[ListedEvent],
        hour: HourStart,
        values: &Values,
    ) -> Self {
        let mut views = Self::default();
        for event in events {
            let page = values.text(event.page).map_or("", |page| page);
            views.add(event, hour, page_hash(page));
        }
        views
    }

    /// Adds an event. The hash breaks ties between views at the same instant.
    pub(crate) fn add(&mut self, event: &ListedEvent, hour: HourStart, hash: u64) {
        if event.kind != EventKind::Pageview {
            return;
        }
        let view = PageView::new(event, hour, hash);
        self.merge(Self {
            entry: Some(view),
            exit: Some(view),
        });
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.entry = earlier(self.entry, other.entry);
        self.exit = self.exit.max(other.exit);
    }

    /// Passes every value id through `remap`.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        for view in [&mut self.entry, &mut self.exit].into_iter().flatten() {
            view.page = remap.text(HitKind::PAGE, view.page);
        }
    }
}

/// Returns the hash of a page path, which breaks ties between views at the same instant.
pub fn page_hash(page: &str) -> u64 {
    match page {
        "" => 0,
        page => xxh3_64(page.as_bytes()),
    }
}

pub(super) fn earlier<T: Ord>(one: Option<T>, other: Option<T>) -> Option<T> {
    match (one, other) {
        (Some(one), Some(other)) => Some(one.min(other)),
        (one, other) => one.or(other),
    }
}

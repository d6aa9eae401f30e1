//! Page engagement metrics: engaged time and scroll depth.

use ringtail_analytics::block::{EventColumn, PAGEVIEW};
use smallvec::SmallVec;

use super::{
    super::{
        event_set::EventSet,
        groups::GroupList,
        refs::{EventRef, VisitRef},
        whole_visits::SegmentRef,
    },
    EventTimes, ScanFold,
};

/// The maximum number of distinct pages to which the search within a visit is restricted.
const PAGES_MAX: usize = 8;

/// Scratch space for a visit's page views and engagement samples.
#[derive(Default)]
pub(super) struct EngagementScratch {
    views: Vec<ViewedPage>,
    samples: Vec<EngagementSample>,
}

/// A page view to which engagement can be attributed.
struct ViewedPage {
    page: u32,
    bucket: Option<u32>,
    /// `None` if the view does not match the filter.
    groups: Option<GroupList>,
}

/// An event that reports engaged time or scroll depth.
struct EngagementSample {
    page: u32,
    bucket: Option<u32>,
    engaged_ms: u32,
    scroll_plus_one: u8,
    /// The number of page views up to and including this event.
    views: usize,
    /// `None` if the event does not match the filter.
    event: Option<EventRef>,
}

impl ScanFold<'_> {
    /// Counts a visit's engagement. It belongs to the latest earlier view of its page, or else to the next one. Without
    /// any view, it counts for the page alone.
    pub(super) fn count_engagement(
        &mut self,
        visit: &VisitRef,
        segments: &[SegmentRef<'_>],
        shared: Option<&GroupList>,
    ) {
        let has_samples = segments.iter().any(|it| {
            let columns =
                [EventColumn::Engaged, EventColumn::Scroll].map(|column| it.block.column(column));
            columns.into_iter().flatten().any(|column| {
                column
                    .numbers(it.segment.positions())
                    .any(|number| number > 0)
            })
        });
        let Some(mut scratch) = self.engagement.take_if(|_| has_samples) else {
            return;
        };
        self.collect_engagement(visit, segments, shared, &mut scratch);
        let views = &scratch.views;
        let mut deepest: SmallVec<[(u32, u8); 4]> = SmallVec::new();
        let mut engaged_rows: SmallVec<[(Option<u32>, u32); 4]> = SmallVec::new();
        for sample in &scratch.samples {
            let (before, later) = views.split_at(sample.views);
            let same = |view: &&ViewedPage| view.page == sample.page;
            let view = before.iter().rfind(same);
            let view = view.or_else(|| later.iter().find(same));
            let own = match (view, &sample.event) {
                (None, Some(event)) => Some(self.groups(visit, event)),
                _ => None,
            };
            let groups = view.map_or(&own, |view| &view.groups);
            for group in groups.iter().flatten() {
                let row_key = (sample.bucket, *group);
                let is_new_engaged_visit =
                    sample.engaged_ms > 0 && !engaged_rows.contains(&row_key);
                if let Some(row) = self.tallies.rows.extra(sample.bucket, *group) {
                    row.cell.engaged_ms += u64::from(sample.engaged_ms);
                    row.engaged_time_visits += u64::from(is_new_engaged_visit);
                }
                if is_new_engaged_visit {
                    engaged_rows.push(row_key);
                }
                if view.is_some() && sample.scroll_plus_one > 0 {
                    match deepest.iter_mut().find(|(known, _)| known == group) {
                        Some((_, depth)) => *depth = sample.scroll_plus_one.max(*depth),
                        None => deepest.push((*group, sample.scroll_plus_one)),
                    }
                }
            }
        }
        for (group, depth) in deepest {
            let has_group =
                |view: &&ViewedPage| view.groups.iter().flatten().any(|it| *it == group);
            let first = views.iter().find(has_group).and_then(|view| view.bucket);
            if let Some(row) = self.tallies.rows.extra(first, group) {
                row.cell.scroll_sum += u64::from(depth - 1);
                row.cell.scroll_count += 1;
            }
        }
        self.engagement = Some(scratch);
    }

    /// Collects the views and engagement of all events, matching or not, on the pages that have a matching event.
    fn collect_engagement(
        &mut self,
        visit: &VisitRef,
        segments: &[SegmentRef<'_>],
        shared: Option<&GroupList>,
        found: &mut EngagementScratch,
    ) {
        found.views.clear();
        found.samples.clear();
        let passing = std::mem::take(&mut self.passing);
        let pages = self.matching_pages(segments, &passing);
        let all = segments
            .iter()
            .flat_map(|segment| segment.events().map(move |events| (segment, events)));
        for ((segment, events), (_, passing)) in all.zip(&passing) {
            let times = EventTimes::new(segment, self.is_split(segment));
            let hour = self.tallies.rows.bucket(segment.time_ms(0));
            for position in events.positions() {
                let page = self.page_id(segment, position, segments);
                if pages.as_ref().is_some_and(|pages| !pages.contains(&page)) {
                    continue;
                }
                let bucket = match times.get(position) {
                    Some(time_ms) => self.tallies.rows.bucket(time_ms),
                    None => hour,
                };
                let event = EventRef::at(events.block, position);
                let event = passing.contains(position).then_some(event);
                if segment.block.kind(position) == PAGEVIEW {
                    let groups = event.map(|event| match shared {
                        Some(groups) => groups.clone(),
                        None => self.groups(visit, &event),
                    });
                    found.views.push(ViewedPage {
                        page,
                        bucket,
                        groups,
                    });
                }
                let number = |column: EventColumn| segment.block.number(column, position);
                let engaged_ms = number(EventColumn::Engaged).unwrap_or_default();
                let scroll_plus_one = number(EventColumn::Scroll).unwrap_or_default() as u8;
                if engaged_ms > 0 || scroll_plus_one > 0 {
                    found.samples.push(EngagementSample {
                        page,
                        bucket,
                        engaged_ms,
                        scroll_plus_one,
                        views: found.views.len(),
                        event,
                    });
                }
            }
        }
        self.passing = passing;
    }

    /// Returns the pages of the matching events, or `None` if there are more than [`PAGES_MAX`].
    fn matching_pages(
        &mut self,
        segments: &[SegmentRef<'_>],
        passing: &[(usize, EventSet)],
    ) -> Option<SmallVec<[u32; PAGES_MAX]>> {
        let mut pages = SmallVec::new();
        for (number, events) in passing {
            let segment = segments.get(*number)?;
            for position in events.positions() {
                let page = self.page_id(segment, position, segments);
                if pages.contains(&page) {
                    continue;
                }
                if pages.len() == PAGES_MAX {
                    return None;
                }
                pages.push(page);
            }
        }
        Some(pages)
    }

    /// Returns an id that distinguishes the pages of a visit. Within one hour the value id suffices, which avoids a
    /// string lookup.
    fn page_id(
        &mut self,
        segment: &SegmentRef<'_>,
        position: usize,
        segments: &[SegmentRef<'_>],
    ) -> u32 {
        let page = segment.block.value(EventColumn::Page, position);
        match segments {
            [_] => page,
            _ => self.pages.number(segment.value_at(page), self.blocks),
        }
    }
}

//! Collection of the samples of the Web Vitals.

use ringtail_analytics::block::{EventColumn, HitKind, PAGEVIEW};

use super::{
    super::{
        evaluator::FilterContext,
        event_set::EventSet,
        refs::{EventRef, VisitRef},
        whole_visits::SegmentRef,
    },
    EventTimes, ScanFold,
};

impl ScanFold<'_> {
    /// Adds the samples of engagement events that belong to no visit. A page sends its Web Vitals when it is left, which can
    /// be long after its visit has ended.
    #[cold]
    pub(super) fn collect_late_vitals(&mut self, segments: &[SegmentRef<'_>]) {
        let Some(visit) = segments.first().map(VisitRef::without_attributes) else {
            return;
        };
        let mut context = FilterContext {
            blocks: self.blocks,
            visit: &visit,
            segments,
            page: None,
            goals: &mut self.goals,
        };
        if !self
            .visit_filter
            .matching(EventSet::UNKNOWN, &mut context)
            .is_empty()
        {
            self.find_passing(&visit, segments, false);
            self.collect_vitals(&visit, segments);
        }
    }

    /// Adds the samples of a visit's matching events, including engagement events, to their rows.
    pub(super) fn collect_vitals(&mut self, visit: &VisitRef, segments: &[SegmentRef<'_>]) {
        for (number, events) in &self.passing {
            let has_sample = |it: &&SegmentRef<'_>| {
                it.has_details(&mut self.vitals, |it| {
                    it.values
                        .iter()
                        .any(|it| HitKind::WEB_VITALS.contains(&it.kind))
                })
            };
            let Some(segment) = segments.get(*number).filter(has_sample) else {
                continue;
            };
            let times = EventTimes::new(segment, self.is_split(segment));
            for position in events.positions() {
                let event = EventRef::at(events.block, position);
                let samples: [Option<u32>; 3] = HitKind::WEB_VITALS.map(|kind| {
                    let value = event.details(self.blocks)?.values_of(kind).next()?;
                    if is_updated_later(segments.get(*number..)?, position, kind) {
                        return None;
                    }
                    segment.block.values()?.text(value).parse().ok()
                });
                if samples == [None; 3] {
                    continue;
                }
                let bucket = self
                    .tallies
                    .rows
                    .bucket(times.get(position).unwrap_or(times.hour_ms));
                for group in
                    self.tallies
                        .groups
                        .for_event(visit, &event, &mut self.goals, self.blocks)
                {
                    let rows = self.tallies.rows.extra(bucket, group).into_iter();
                    for (all, sample) in rows.flat_map(|row| &mut row.vitals.0).zip(samples) {
                        all.extend(sample);
                    }
                }
            }
        }
    }
}

/// Returns true if the page reports the same vital again before the next page view. `position` is in the first segment.
fn is_updated_later(segments: &[SegmentRef<'_>], position: usize, vital: HitKind) -> bool {
    let mut events = segments
        .iter()
        .flat_map(|it| it.segment.positions().map(|at| (it.block, at)))
        .skip_while(|(_, at)| *at != position)
        .filter_map(|(block, at)| {
            let values = block.values()?;
            let details = values.details(block.value(EventColumn::Details, at));
            Some((
                block.kind(at),
                values.text(block.value(EventColumn::Page, at)),
                details,
            ))
        });
    let own_page = events.next().map(|(_, page, _)| page);
    events
        .take_while(|(kind, ..)| *kind != PAGEVIEW)
        .any(|(_, page, details)| {
            Some(page) == own_page && details.is_some_and(|it| it.values_of(vital).next().is_some())
        })
}

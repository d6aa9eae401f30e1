//! Collection of the samples of the Web Vitals.

use ringtail_analytics::block::HitKind;

use super::{
    super::{
        refs::{EventRef, VisitRef},
        whole_visits::SegmentRef,
    },
    EventTimes, ScanFold,
};

impl ScanFold<'_> {
    /// Adds the samples of a visit's matching events, including engagement events, to their rows.
    pub(super) fn collect_vitals(&mut self, visit: &VisitRef, segments: &[SegmentRef<'_>]) {
        for (number, events) in &self.passing {
            let Some(segment) = segments.get(*number) else {
                continue;
            };
            let times = EventTimes::new(segment, self.is_split(segment));
            for position in events.positions() {
                let event = EventRef::at(events.block, position);
                let samples: [Option<u32>; 3] = HitKind::WEB_VITALS.map(|kind| {
                    let value = event.details(self.blocks)?.values_of(kind).next()?;
                    segment.block.values()?.text(value).parse().ok()
                });
                if samples == [None; 3] {
                    continue;
                }
                let bucket = self
                    .rows
                    .bucket(times.get(position).unwrap_or(times.hour_ms));
                for group in self
                    .groups
                    .for_event(visit, &event, &mut self.goals, self.blocks)
                {
                    let rows = self.rows.extra(bucket, group).into_iter();
                    for (all, sample) in rows.flat_map(|row| &mut row.vitals.0).zip(samples) {
                        all.extend(sample);
                    }
                }
            }
        }
    }
}

//! Counts a [batch](super::batch) for a report without groups, or by one field of visits such as the country.

use std::iter::once;

use ringtail_analytics::block::visit_totals;

use super::ScanFold;
use crate::whole_visits::SegmentRef;

impl ScanFold<'_> {
    /// Counts ordinary visits whose events all match the filter.
    pub(super) fn count_by_visit(&mut self, visits: &[SegmentRef<'_>]) {
        let links = self.visits.links.as_deref().filter(|_| self.with_users);
        // A separate loop lets the memory loads of the users overlap.
        let people = links.map_or_else(Vec::new, |links| {
            visits.iter().map(|it| links.person(it.segment)).collect()
        });
        for (index, visit) in visits.iter().enumerate() {
            let segment = visit.segment;
            if links.is_some_and(|it| it.is_shared(segment.visitor)) {
                self.count_passing(*visit);
                continue;
            }
            let (counts, rows) = (visit.block.counts(segment), &mut self.tallies.rows);
            let bucket = rows.bucket(segment.hour.0);
            if counts.events == 0 || bucket.is_none() {
                continue;
            }
            let group = self.tallies.groups.for_segment(visit, self.visits);
            rows.users.clear();
            rows.users.extend(people.get(index));
            rows.begin_visit(segment.visitor, true);
            rows.count(bucket, group, (counts.events, counts.pageviews));
            if self.visit_metrics.is_some()
                && let Some(origin) = segment.origin()
                && let Some(row) = rows.extra(bucket, group)
            {
                row.cell.add_entrance(&visit_totals(
                    visit.time_ms(origin),
                    visit.time_ms(segment.last),
                    once(counts),
                ));
                row.bounce_base_visits += 1;
            }
        }
    }
}

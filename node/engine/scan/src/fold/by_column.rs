//! A faster way to count the most common visits of a report whose groups are the values of one column, such as the pages.
//!
//! Counting a visit alone looks up the row of each event. Here the rows of all values are found first, in the order of the
//! block's dictionary.

use std::iter::zip;

use ringtail_analytics::block::{ENGAGEMENT, EventColumn, PAGEVIEW, VisitBlock};

use super::ScanFold;
use crate::{refs::VisitRef, rows::NO_ROW, whole_visits::SegmentRef};

impl ScanFold<'_> {
    /// Returns whether [`Self::count_by_column`] can count visits of a decompressed block.
    pub(crate) fn can_count_by_column(&self, block_index: u32, block: &VisitBlock) -> bool {
        self.tallies
            .groups
            .column(block_index, self.blocks)
            .is_some()
            && !(self.with_revenue || self.with_marks || self.with_users || self.with_vitals)
            && self.visit_metrics.is_none()
            && !self.query.splits_an_hour(&block.span())
    }

    /// Counts visits of one block, which must be in the order of their hours. Each must be a whole, attended run,
    /// and all its events must be listed and match the filter.
    pub(crate) fn count_by_column(&mut self, visits: &[SegmentRef<'_>]) {
        let Some(&SegmentRef {
            block_index, block, ..
        }) = visits.first()
        else {
            return;
        };
        let column = self
            .tallies
            .groups
            .column(block_index, self.blocks)
            .expect("the caller has checked for the column");
        let values = column.to_vec();
        let events = |visit: &SegmentRef<'_>| {
            let values = values.get(visit.segment.positions()).unwrap_or_default();
            zip(values, block.kinds(visit.segment))
        };
        let (mut rest, mut rows) = (visits, vec![NO_ROW; column.largest() as usize + 1]);
        while let Some(first) = rest.first() {
            let bucket = self.tallies.rows.bucket(first.time_ms(0));
            let end = rest
                .iter()
                .position(|it| self.tallies.rows.bucket(it.time_ms(0)) != bucket);
            let (own, later) = rest.split_at(end.unwrap_or(rest.len()));
            rest = later;
            let Some(bucket) = bucket else {
                continue;
            };
            // Only the values that are counted may get a row, so they first get a mark that differs from `NO_ROW`.
            rows.fill(NO_ROW);
            for (value, kind) in own.iter().flat_map(events) {
                if let Some(mark) = rows.get_mut(*value as usize) {
                    *mark |= u32::from(*kind != ENGAGEMENT);
                }
            }
            for (value, row) in (0..).zip(&mut rows).filter(|(_, mark)| **mark != NO_ROW) {
                let group = self
                    .tallies
                    .groups
                    .for_value(block_index, value, self.blocks);
                *row = self.tallies.rows.index_of(bucket, group);
            }
            for visit in own {
                let events = events(visit).map(|(value, kind)| {
                    let row = rows.get(*value as usize).filter(|_| *kind != ENGAGEMENT);
                    (row.copied().unwrap_or(NO_ROW), *kind == PAGEVIEW)
                });
                self.tallies
                    .rows
                    .count_in_rows(visit.segment.visitor, events);
            }
        }
        let has_samples = |column| block.column(column).is_some_and(|it| it.largest() > 0);
        if self.engagement.is_some()
            && (has_samples(EventColumn::Engaged) || has_samples(EventColumn::Scroll))
        {
            for segments in visits.chunks(1) {
                if let Some(visit) = VisitRef::from_segments(segments) {
                    self.find_passing(&visit, segments, true);
                    self.count_engagement(&visit, segments, None);
                }
            }
        }
    }
}

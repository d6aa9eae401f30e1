//! Chooses a method that counts the ordinary visits of a block together. A visit is ordinary if it is a whole, attended run in
//! one hour, and all its events are listed. The other visits are counted one at a time, with the same results.

use ringtail_analytics::block::{EventColumn, VisitBlock};

use super::ScanFold;
use crate::{Field, evaluator::SegmentMatch, whole_visits::SegmentRef, windows::has_hour_in};

/// A way to count many ordinary visits.
#[derive(Clone, Copy)]
pub(crate) enum BatchMethod {
    /// All events of a visit are in one row. See [`super::by_visit`].
    ByVisit,
    /// One column determines the rows of an event. See [`super::by_column`].
    ByColumn {
        column: EventColumn,
        /// Whether the batch can have visits of which only some events match.
        tests_events: bool,
    },
}

impl BatchMethod {
    /// Returns whether the method can count a whole run that the prefilter has not ruled out. The prefilter never returns
    /// [`SegmentMatch::Yes`] for a segment with unlisted events.
    #[inline]
    pub(crate) fn accepts(self, visit: &SegmentRef<'_>, passes: SegmentMatch) -> bool {
        visit.segment.is_attended()
            && (passes == SegmentMatch::Yes
                || matches!(
                    self,
                    Self::ByColumn {
                        tests_events: true,
                        ..
                    }
                ) && visit.unlisted().is_none())
    }

    /// Returns the size of a full batch.
    pub(crate) const fn visits_max(self) -> usize {
        match self {
            // The segments of a small batch are still in the CPU cache.
            Self::ByVisit => 256,
            // Each batch looks up the rows of its values, so this limit only bounds the memory for an unusually large block.
            Self::ByColumn { .. } => 1 << 17,
        }
    }
}

impl ScanFold<'_> {
    /// Returns the method for the visits of a block, if the query allows one.
    pub(crate) fn batch_method(&self, block: &VisitBlock) -> Option<BatchMethod> {
        if self.with_revenue
            || self.with_marks
            || self.with_vitals
            || self.query.splits_an_hour(&block.span())
            || !has_hour_in(block, &self.visits.range)
        {
            return None;
        }
        let column = match self.query.group_by.as_slice() {
            [_, _, ..] => return None,
            [Field::PropertyName] => EventColumn::Details,
            [field] if !field.is_segment_field() => field.column()?,
            _ => return (self.counts_segments && !self.with_pages).then_some(BatchMethod::ByVisit),
        };
        (!self.with_users && self.visit_metrics.is_none()).then_some(BatchMethod::ByColumn {
            column,
            tests_events: self.has_simple_filter && self.engagement.is_none(),
        })
    }

    /// Counts and removes some visits of one block, which must be in the order of their hours.
    pub(crate) fn count_batch(&mut self, method: BatchMethod, visits: &mut Vec<SegmentRef<'_>>) {
        match method {
            BatchMethod::ByVisit => self.count_by_visit(visits),
            BatchMethod::ByColumn {
                column,
                tests_events,
            } => self.count_by_column(visits, column, tests_events),
        }
        visits.clear();
    }
}

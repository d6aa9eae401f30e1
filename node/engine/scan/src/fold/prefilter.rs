//! The work that a scan does once for each block, before it assembles visits.

use super::ScanFold;
use crate::{
    Field, HistoryField, ScanError, evaluator::SegmentMatch, event_set::EventSet,
    site_visits::row_error_for, windows::has_hour_in,
};

impl ScanFold<'_> {
    /// Decompresses the needed columns of a block and returns the prefilter result for each segment.
    pub(crate) fn prefilter(&mut self, block_index: usize) -> Result<Vec<SegmentMatch>, ScanError> {
        let Some(block) = self.blocks.get(block_index) else {
            return Ok(Vec::new());
        };
        let mut columns = self.query.columns(
            &block.span(),
            !block.is_joined() || self.goals.has_page_goal(),
        );
        if self.with_users
            && self.needs_events
            && self
                .visits
                .links
                .as_ref()
                .is_some_and(|it| it.has_shared_devices())
        {
            columns.add_times();
        }
        block.unpack(&columns).map_err(row_error_for(block))?;
        let is_first_source = |field: &Field| *field == Field::History(HistoryField::FirstSource);
        self.tallies.lacks_values |=
            self.visits.lacks_first_sources && self.query.uses_field(is_first_source);
        // Other fields show their folded values as a row.
        self.tallies.lacks_values |= self
            .query
            .filter
            .uses_field(|field| field.is_folded_in(block))
            || self.query.group_by.contains(&Field::Goal) && Field::Goal.is_folded_in(block);
        // The window has only a few visits of a neighbouring block.
        if !has_hour_in(block, &self.visits.range) {
            return Ok(vec![SegmentMatch::Maybe; block.segments().len()]);
        }
        let visit_filter = self
            .visit_filter
            .prefilter(block_index, self.visits, &mut self.goals);
        let event_filter = self
            .event_filter
            .prefilter(block_index, self.visits, &mut self.goals);
        let mut by_segment = visit_filter
            .and(event_filter, block.segments())
            .by_segment(block);
        if self.tallies.groups.can_omit_events()
            && !self.with_vitals
            && self.engagement.is_none()
            && self.batch_method(block).is_none()
        {
            for (passes, segment) in by_segment.iter_mut().zip(block.segments()) {
                let mut sets = EventSet::for_range(block_index as u32, segment.positions());
                let lacks_group = |events| {
                    self.tallies
                        .groups
                        .grouped(events, &mut self.goals, self.blocks)
                        .is_empty()
                };
                if segment.has_whole_run() && sets.all(lacks_group) {
                    *passes = SegmentMatch::No;
                }
            }
        }
        // Keep these segments so that the result can report how many events it could not inspect.
        for segment in block.segments_with_unlisted() {
            if let Some(passes) = by_segment.get_mut(segment) {
                *passes = SegmentMatch::Maybe;
            }
        }
        Ok(by_segment)
    }
}

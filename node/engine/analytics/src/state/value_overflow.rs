//! Handling of hours with too many distinct values.

use ringtail_proto::HourStart;

use super::{
    site_state::SiteState,
    value_caps::{ValueCaps, ValueLimit, ValueTable, ValueWeights},
};
use crate::rows::stored_hour::StoredHour;

impl SiteState {
    /// For each table over its cap, folds the half of the values with the fewest events into the hour's remainder.
    /// Totals stay exact.
    pub(super) fn fold_rarest_values(&mut self, hour: HourStart) {
        let Some(sums) = self.hours.get(&hour) else {
            return;
        };
        let tables: Vec<ValueTable> = sums.caps.tables_over_cap(self.value_limit).collect();
        let mut weights = ValueWeights::default();
        for segment in self.runs.iter().filter_map(|run| run.segment(hour)) {
            weights.add(segment, &tables, self.interner.values());
        }
        let overflow = weights.rarest(self.interner.values(), self.value_limit);
        if !overflow.is_empty() {
            let mut folder = overflow.folder(&mut self.interner);
            self.runs.for_each_mut(|run| {
                if let Some(segment) = run.segment_mut(hour) {
                    segment.remap(&mut folder);
                }
            });
        }
        let mut caps = ValueCaps::default();
        for segment in self.runs.iter().filter_map(|run| run.segment(hour)) {
            caps.record_segment(segment, self.interner.values());
        }
        if let Some(sums) = self.hours.get_mut(&hour) {
            sums.remainder_counts.merge(&overflow.counts());
            sums.caps = caps;
        }
    }
}

impl StoredHour {
    /// Applies the value caps to an hour that is about to be written.
    pub(super) fn cap_values(&mut self, limit: ValueLimit) {
        let mut caps = ValueCaps::default();
        for row in &self.rows {
            caps.record_segment(&row.segment, self.interner.values());
        }
        let tables: Vec<ValueTable> = caps.tables_over_cap(limit).collect();
        if tables.is_empty() {
            return;
        }
        let mut weights = ValueWeights::default();
        for row in &self.rows {
            weights.add(&row.segment, &tables, self.interner.values());
        }
        let overflow = weights.rarest(self.interner.values(), limit);
        self.remainder_counts.merge(&overflow.counts());
        let mut folder = overflow.folder(&mut self.interner);
        for row in &mut self.rows {
            row.remap(&mut folder);
        }
    }
}

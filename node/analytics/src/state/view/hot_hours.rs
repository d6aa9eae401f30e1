//! From the chains of a view to the rows and cells of an hour.

use std::hint::black_box;

use ringtail_proto::HourStart;

use super::SiteView;
use crate::{
    CellTable, Dimension,
    cell::Fold,
    rows::{HourRows, Touches},
    visit::{chain::Chain, derive::visit_of_hour, part::Part},
};

/// The parts and events of so many chains fit into the fastest cache.
const BATCH_CHAINS: usize = 64;

impl SiteView {
    pub(super) fn hot_rows(
        &self,
        hour: HourStart,
        wanted: Touches,
        is_wanted: impl Fn(&Part) -> bool,
    ) -> HourRows {
        let Some((_, folded)) = self.hours.get(&hour) else {
            return HourRows::default();
        };
        let mut rows = HourRows::new(self.values.clone(), folded.clone());
        self.in_batches(|chains| self.push_rows(chains, hour, wanted, &is_wanted, &mut rows));
        rows
    }

    /// The cells of an hour in memory; none for other hours.
    #[must_use]
    pub fn fold_hour(&self, hour: HourStart, dimension: Dimension) -> CellTable {
        let Some((_, folded)) = self.hours.get(&hour) else {
            return CellTable::new(dimension);
        };
        let mut rows = HourRows::new(self.values.clone(), folded.clone());
        let mut fold = Fold::new(dimension);
        self.in_batches(|chains| {
            rows.clear();
            self.push_rows(chains, hour, Touches::Of(dimension), |_| true, &mut rows);
            fold.add_rows(rows.iter(), &rows, self.settings.sketch_key);
        });
        fold.finish(&rows)
    }

    /// About how many visits an hour in memory has at most; 0 for other hours.
    pub(crate) fn visits_at_most(&self, hour: HourStart) -> usize {
        let minutes = self
            .hours
            .get(&hour)
            .into_iter()
            .flat_map(|(minutes, _)| minutes.iter());
        let events: u64 = minutes.map(|(_, minute)| minute.events).sum();
        let visitors: usize = self.chunks.iter().map(|chunk| chunk.len()).sum();
        visitors.min(events as usize)
    }

    fn push_rows(
        &self,
        chains: &[&Chain],
        hour: HourStart,
        wanted: Touches,
        is_wanted: impl Fn(&Part) -> bool,
        rows: &mut HourRows,
    ) {
        for chain in chains {
            let Some(visit) = visit_of_hour(chain, hour) else {
                continue;
            };
            let position = visit.parts.iter().position(|part| part.hour == hour);
            if let (Some(part), Some(position)) = (chain.part(hour), position)
                && is_wanted(part)
            {
                let visit = visit.summed(&self.values, wanted);
                if let (Some(sums), Some(facts)) = (visit.sums(position), visit.facts(position)) {
                    rows.push(sums, &facts, wanted);
                }
            }
        }
    }

    /// All chains, some at a time. Their parts and events lie all over memory: a short loop fetches those of a batch side by
    /// side, where the work on each would wait for one after the other.
    pub(crate) fn in_batches<'a>(&'a self, mut each: impl FnMut(&[&'a Chain])) {
        let mut chains = self.chains().peekable();
        let mut batch = Vec::with_capacity(BATCH_CHAINS);
        while chains.peek().is_some() {
            batch.clear();
            batch.extend(chains.by_ref().take(BATCH_CHAINS));
            let parts = || batch.iter().filter_map(|chain| chain.parts.last());
            for part in parts() {
                black_box((
                    part.hour,
                    part.last_ms,
                    part.origin.is_some(),
                    part.list.len(),
                ));
            }
            for part in parts() {
                black_box(part.list.events().first().map(|event| event.offset_ms));
            }
            each(&batch);
        }
    }
}

//! The blocks of the visits that a site holds in memory.

use std::collections::BTreeMap;

use ringtail_proto::{HourStart, UnixMillis};
use smallvec::SmallVec;

use super::{visit_block::VisitBlock, writer::BlockWriter};
use crate::{SiteView, id_hash::IdMap};

/// The event runs in memory that overlap a time range.
#[derive(Debug, Default)]
pub struct HotBlocks {
    /// One block for each hour of the runs, in order.
    pub blocks: Vec<VisitBlock>,
    /// By visitor id, the times of the first and last event of the runs that extend into stored hours. The stored rows
    /// of these runs are out of date.
    spans_reaching_store: IdMap<u64, SmallVec<[(i64, i64); 1]>>,
}

impl HotBlocks {
    /// Returns whether a newer version of a stored run is in memory. That run has every id of its stored segments.
    #[inline]
    #[must_use]
    pub fn supersedes(&self, visitor: u64, (first_ms, last_ms): (i64, i64)) -> bool {
        let spans = self.spans_reaching_store.get(&visitor);
        spans.is_some_and(|spans| {
            spans
                .iter()
                .any(|span| span.0 <= first_ms && last_ms <= span.1)
        })
    }
}

impl SiteView {
    /// Returns the event runs in memory that overlap `from..to`, including their segments outside that range.
    #[must_use]
    pub fn hot_blocks(&self, from: UnixMillis, to: UnixMillis) -> HotBlocks {
        let hot_from = self.hot_from();
        if to.0 <= hot_from.0 && to.0 <= self.stored_until_ms() {
            return HotBlocks::default();
        }
        let mut spans_reaching_store: IdMap<u64, SmallVec<_>> = IdMap::default();
        let mut hours: BTreeMap<HourStart, BlockWriter<'_>> = BTreeMap::new();
        self.for_each_run_batch(|runs| {
            for run in runs {
                let span = (run.first_ms(), run.last_ms());
                if span.0 >= to.0 || span.1 < from.0 {
                    continue;
                }
                for segment in &run.segments {
                    let hour = hours.entry(segment.hour).or_insert_with(|| {
                        BlockWriter::with_capacity(self.visits_at_most(segment.hour))
                    });
                    hour.push(run.visitor(), span, segment);
                }
                if run.segments.iter().any(|segment| segment.hour < hot_from) {
                    for id in &run.ids {
                        spans_reaching_store.entry(*id).or_default().push(span);
                    }
                }
            }
        });
        let blocks = hours.into_values().map(|hour| hour.finish(self.values()));
        HotBlocks {
            blocks: blocks.collect(),
            spans_reaching_store,
        }
    }
}

//! Selections: the visits of a joined block that can match a filter on visit attributes.
//!
//! The figures, the chart and most panels of a view have the same filter and need no column of events. The first of their scans
//! caches its selections, so that the others do not decompress the visits that the filter excludes.

use std::{ops::Range, sync::Arc};

use ringtail_analytics::block::{IdSet, VisitBlock};

use crate::{
    Field, ScanQuery, ScanSource, cache::DerivedKey, evaluator::SegmentMatch,
    excerpts::DerivedBlocks,
};

/// A selection is worth its memory only if its block has at least this many times its visits.
const REDUCTION_MIN: usize = 5;

/// The selections of one scan.
pub(crate) struct Selections<'a> {
    source: &'a ScanSource<'a>,
    query: &'a ScanQuery,
    filter: u128,
}

impl<'a> Selections<'a> {
    /// Returns `None` if the scan is short, has no filter, or depends on single events.
    pub(crate) fn new(source: &'a ScanSource<'a>, query: &'a ScanQuery) -> Option<Self> {
        let filter = &query.filter;
        let is_useful = source.limits.read_bytes_max.is_none()
            && !filter.is_everything()
            && !filter.needs_events()
            && !query.group_by.iter().any(Field::is_event_field);
        Some(Self {
            source,
            query,
            filter: is_useful.then(|| filter.key())??,
        })
    }

    fn key(&self, checksum: u64) -> DerivedKey {
        DerivedKey::Selection(checksum, self.filter)
    }

    /// Returns the selection of the block with some hours and a checksum, if it is cached and suffices for the query.
    pub(crate) fn get(&self, hours: &Range<i64>, checksum: u64) -> Option<Arc<VisitBlock>> {
        let cached = self
            .source
            .cache
            .get::<DerivedBlocks>(&(self.source.site(), self.key(checksum)))?;
        cached
            .blocks
            .first()
            .filter(|_| self.query.columns(hours, true).is_empty())
            .cloned()
    }

    /// Caches the selection of a block, given the prefilter's result for each of its segments.
    pub(crate) fn insert(&self, block: &VisitBlock, passes: &[SegmentMatch]) {
        let selected = passes.iter().filter(|it| **it != SegmentMatch::No).count();
        let Some(checksum) = block
            .joined_checksum()
            .filter(|_| selected <= passes.len() / REDUCTION_MIN)
        else {
            return;
        };
        // Without the memory for a selection, the next scan reads the whole block.
        _ = self.source.cached(self.key(checksum), || {
            let (segments, span) = (block.segments().iter().zip(passes), block.span());
            let partial = segments
                .clone()
                .filter(|(it, passes)| **passes != SegmentMatch::No && !it.has_whole_run());
            let visitors = IdSet::from_iter(partial.map(|(it, _)| it.visitor));
            // A run takes its attributes from any of its segments, which can be in another block.
            let numbers = (0..).zip(segments).filter(|(_, (it, passes))| {
                **passes != SegmentMatch::No
                    || !it.has_whole_run()
                        && (it.run.0 < span.start
                            || it.run.1 >= span.end
                            || visitors.contains(&it.visitor))
            });
            let selection = block.select(&Vec::from_iter(numbers.map(|(number, _)| number)));
            DerivedBlocks::new(self.source, Vec::from_iter(selection.map(Arc::new)))
        });
    }
}

//! Selections: the visits of a joined block that can match a filter on visit attributes.
//!
//! The requests of a view have the same filter. The first of their scans caches its selections, so that the others do not decompress
//! the visits that the filter excludes. Those that need no column of events do not read the block at all.

use std::sync::Arc;

use ringtail_analytics::block::{Excerpt, IdSet, JoinedHours, VisitBlock};
use ringtail_proto::Reservation;

use crate::{
    ScanError, ScanQuery, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    evaluator::SegmentMatch,
};

/// A selection is worth its memory only if its block has at least this many times its visits.
const REDUCTION_MIN: usize = 5;

struct Selection {
    block: Arc<VisitBlock>,
    /// The position of each segment's first event in the whole block.
    first_events: Vec<u32>,
    memory: Reservation,
}

impl Derived for Selection {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

/// The selections of one pass.
pub(crate) struct Selections<'a> {
    source: &'a ScanSource<'a>,
    queries: Vec<&'a ScanQuery>,
    /// The key of the conditions on visits.
    filter: u128,
    /// Whether the queries use no field of events.
    has_only_visit_fields: bool,
}

impl<'a> Selections<'a> {
    /// Returns `None` if the pass is short, or if its queries have no conditions on visits or different ones.
    pub(crate) fn new(source: &'a ScanSource<'a>, queries: Vec<&'a ScanQuery>) -> Option<Self> {
        let mut keys = queries.iter().map(|it| {
            Some(it.filter.split().0)
                .filter(|it| !it.is_everything())?
                .key()
        });
        let filter = source
            .limits
            .read_bytes_max
            .is_none()
            .then(|| keys.next()?)??;
        keys.all(|key| key == Some(filter)).then(|| Self {
            source,
            filter,
            has_only_visit_fields: queries.iter().all(|it| it.has_only_visit_fields()),
            queries,
        })
    }

    fn key(&self, checksum: u64) -> DerivedKey {
        DerivedKey::Selection(checksum, self.filter)
    }

    /// Returns the visits of joined hours: the selected ones if those are cached, and otherwise all that `load` returns.
    pub(crate) fn read(
        &self,
        joined: &JoinedHours,
        load: impl FnOnce() -> Result<Option<Arc<VisitBlock>>, ScanError>,
    ) -> Result<Option<Arc<VisitBlock>>, ScanError> {
        let key = joined
            .row(Excerpt::Visits)
            .map(|(_, checksum)| self.key(checksum));
        match key.and_then(|key| self.source.get_cached::<Selection>(key)) {
            None => load(),
            Some(it)
                if self.has_only_visit_fields
                    && self
                        .queries
                        .iter()
                        .all(|query| query.columns(&joined.range, true).is_empty()) =>
            {
                Ok(Some(Arc::clone(&it.block)))
            }
            Some(it) => Ok(load()?
                .and_then(|block| block.narrowed(&it.block, &it.first_events))
                .map(Arc::new)),
        }
    }

    /// Caches the selection of a block, given the prefilter's results of a query that has only fields of visits.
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
            let (numbers, first_events): (Vec<_>, Vec<_>) = numbers
                .map(|(number, (it, _))| (number, it.events.0))
                .unzip();
            let block = Arc::new(block.select(&numbers).ok_or(ScanError::TooManyEvents)?);
            let bytes = ENTRY_BYTES
                + size_of::<VisitBlock>()
                + block.memory_bytes()
                + size_of_val(first_events.as_slice());
            Ok(Selection {
                block,
                first_events,
                memory: self.source.reserve(bytes)?,
            })
        });
    }
}

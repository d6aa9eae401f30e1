//! Selections: the visits of a joined block that can match a filter on visit attributes.
//!
//! A long scan tests the attributes before it decodes a block's segments, and caches the selection. The other requests of its view have the
//! same filter, and those that need no column of events then do not read the block at all.

use std::sync::Arc;

use ringtail_analytics::block::{Attribute, ColumnSet, Excerpt, JoinedHours, VisitBlock};
use ringtail_proto::Reservation;

use crate::{
    Filter, ScanError, ScanQuery, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    evaluator::FilterEvaluator,
    event_set::EventSet,
    goals::GoalMatcher,
    refs::ValueRef,
    site_visits::row_error_for,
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
    /// The conditions on each attribute group that has any.
    conditions: Vec<(Attribute, Filter)>,
    /// The key of those conditions.
    filter: u128,
    /// Whether the queries use no field of events.
    has_only_visit_fields: bool,
}

impl<'a> Selections<'a> {
    /// Returns `None` if the pass is short, or if its queries have no conditions on attributes or different ones.
    pub(crate) fn new(source: &'a ScanSource<'a>, queries: Vec<&'a ScanQuery>) -> Option<Self> {
        let first = queries
            .first()
            .filter(|_| source.limits.read_bytes_max.is_none())?;
        let conditions_of =
            |query: &ScanQuery| Attribute::ALL.map(|it| query.filter.conditions_on(it));
        let key_of = |query: &ScanQuery| Filter::All(conditions_of(query).into()).key();
        let mut conditions = Vec::from_iter(Attribute::ALL.into_iter().zip(conditions_of(first)));
        conditions.retain(|(_, it)| !it.is_everything());
        let filter = key_of(first).filter(|_| !conditions.is_empty())?;
        queries
            .iter()
            .all(|it| key_of(it) == Some(filter))
            .then(|| Self {
                source,
                conditions,
                filter,
                has_only_visit_fields: queries.iter().all(|it| it.has_only_visit_fields()),
                queries,
            })
    }

    fn key(&self, checksum: u64) -> DerivedKey {
        DerivedKey::Selection(checksum, self.filter)
    }

    /// Returns the visits of joined hours: the selected ones if those are cached, and otherwise a block for [`Self::apply`].
    pub(crate) fn read(
        &self,
        joined: &JoinedHours,
        load: impl FnOnce() -> Result<Option<Arc<VisitBlock>>, ScanError>,
    ) -> Result<Option<Arc<VisitBlock>>, ScanError> {
        let key = joined
            .row(Excerpt::Visits)
            .map(|(_, checksum)| self.key(checksum));
        match key.and_then(|key| self.source.get_cached::<Selection>(key)) {
            None => Ok(load()?.and_then(|block| block.packed_copy()).map(Arc::new)),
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

    /// Reduces a block of this pass to the visits that can match, and caches them. It keeps the whole block if more than one in
    /// [`REDUCTION_MIN`] segments match.
    pub(crate) fn apply(&self, block: &Arc<VisitBlock>) -> Result<(), ScanError> {
        let Some(checksum) = block.joined_checksum() else {
            return Ok(());
        };
        let (blocks, mut goals) = (std::slice::from_ref(block), GoalMatcher::new(&[]));
        let (attributes, mut filters): (Vec<_>, Vec<_>) = self
            .conditions
            .iter()
            .map(|(attribute, filter)| {
                (
                    *attribute,
                    FilterEvaluator::new(filter, &goals, self.source.is_cancelled),
                )
            })
            .unzip();
        let is_match = |index: usize, id| {
            filters.get_mut(index).is_some_and(|filter| {
                !filter
                    .matching_without_visit(
                        EventSet::UNKNOWN,
                        ValueRef { block: 0, id },
                        blocks,
                        &mut goals,
                    )
                    .is_empty()
            })
        };
        let is_selected = block
            .unpack_selected(&attributes, is_match, block.segment_count() / REDUCTION_MIN)
            .map_err(row_error_for(block))?;
        // A cancellation makes the filter's results wrong.
        self.source.check()?;
        if is_selected {
            // Without the memory for a selection, the next scan selects the visits again.
            _ = self
                .source
                .cached(self.key(checksum), || self.selection_of(block));
        }
        Ok(())
    }

    fn selection_of(&self, block: &VisitBlock) -> Result<Selection, ScanError> {
        block
            .unpack(&ColumnSet::default())
            .map_err(row_error_for(block))?;
        let first_events = Vec::from_iter(block.segments().iter().map(|it| it.events.0));
        let block = Arc::new(
            block
                .without_event_values()
                .expect("the block is joined and decompressed"),
        );
        let bytes = ENTRY_BYTES
            + size_of::<VisitBlock>()
            + block.memory_bytes()
            + size_of_val(first_events.as_slice());
        Ok(Selection {
            block,
            first_events,
            memory: self.source.reserve(bytes)?,
        })
    }
}

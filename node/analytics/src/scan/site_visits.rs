//! The visits that a question needs: from memory, and from the hours in the store around its range.

use std::{collections::BTreeMap, mem::replace, ops::Range, sync::Arc};

use ringtail_proto::{HourStart, RowReader, SiteRow, UnixMillis};
use smallvec::SmallVec;

use crate::{
    RowError, SiteView, StateError,
    state::id_hash::IdMap,
    visit::derive::VISIT_HOURS_MAX,
    zone::{DAY_MS, HOUR_MS},
};

use super::{
    block::{VisitBlock, VisitPart},
    block_writer::BlockWriter,
    stored_hours::{Loading, ReadHours},
};

/// Events may come late, and visits go on: the hours of the last day are written anew now and then.
const SETTLING_MS: i64 = 6 * HOUR_MS;

/// All visits with an event in a range, as whole as they are.
#[derive(Clone, Debug, Default)]
pub struct SiteVisits {
    /// Those of memory come first.
    pub(super) blocks: Vec<Arc<VisitBlock>>,
    in_memory: usize,
    /// First and last event of the chains in memory that reach into stored hours, by visitor id: what rows say of them is
    /// out of date.
    spans_in_memory: IdMap<u64, SmallVec<[(i64, i64); 1]>>,
}

/// One of several shares of the work, which may be done at the same time: each has its visitors.
#[derive(Clone, Copy, Debug)]
pub struct Shard {
    /// Which one, from 0 on.
    pub number: usize,
    /// Of how many.
    pub of: usize,
}

impl Shard {
    /// All of the work.
    pub const WHOLE: Self = Self { number: 0, of: 1 };

    /// All shards of work that is cut so.
    pub fn all(of: usize) -> impl Iterator<Item = Self> {
        (0..of).map(move |number| Self { number, of })
    }

    /// Its part of so many things.
    pub(super) const fn part_of(self, all: usize) -> Range<usize> {
        all * self.number / self.of..all * (self.number + 1) / self.of
    }
}

impl SiteVisits {
    /// Loads the visits of a range; none when they take more memory than allowed.
    ///
    /// # Errors
    /// When a row cannot be read.
    pub fn load(
        view: &SiteView,
        (from, to): (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
        read: &dyn ReadHours,
        bytes_max: usize,
    ) -> Result<Option<Self>, StateError> {
        let hot_from = view.hot_from();
        let mut visits = Self::default();
        let mut hours: BTreeMap<HourStart, BlockWriter<'_>> = BTreeMap::new();
        view.in_batches(|chains| {
            for chain in chains {
                let span = (chain.first_ms(), chain.last_ms());
                if span.0 >= to.0 || span.1 < from.0 {
                    continue;
                }
                for part in &chain.parts {
                    let hour = hours.entry(part.hour).or_insert_with(|| {
                        BlockWriter::with_capacity(view.visits_at_most(part.hour))
                    });
                    hour.push(chain.visitor(), span, part);
                }
                if chain.parts.iter().any(|part| part.hour < hot_from) {
                    for id in &chain.ids {
                        visits.spans_in_memory.entry(*id).or_default().push(span);
                    }
                }
            }
        });
        let hot = hours.into_values().map(|hour| hour.finish(view.values()));
        let blocks: Vec<Arc<VisitBlock>> = hot.map(Arc::new).collect();
        visits.in_memory = blocks.len();
        let bytes: usize = blocks.iter().map(|block| block.memory_bytes()).sum();
        let mut loading = Loading {
            bytes_left: bytes_max.checked_sub(bytes),
            rows,
            read,
            blocks,
        };
        let zone = view.zone();
        let (first, end) = (zone.hour_of(from), to.0.min(hot_from.0));
        let settled = hot_from.0.saturating_sub(SETTLING_MS);
        let settled = settled.saturating_sub(settled.rem_euclid(DAY_MS));
        let settled = settled.min(end).max(first.0);
        loading.load_joined(view.stored_hours(first, HourStart(settled)))?;
        loading.load(settled, end)?;
        // Only as far as some visit reaches beyond the range.
        let reach_ms = VISIT_HOURS_MAX * HOUR_MS;
        let reaches = || loading.blocks.iter().map(|block| block.reach);
        let earliest = reaches().map(|reach| reach.0).min().unwrap_or(first.0);
        let latest = reaches().map(|reach| reach.1).max().unwrap_or(end);
        let before = zone.hour_of(UnixMillis(earliest.max(first.0 - reach_ms)));
        let after = latest.saturating_add(1).min(end.saturating_add(reach_ms));
        loading.load(before.0, first.0)?;
        loading.load(end, after.min(hot_from.0))?;
        visits.blocks = loading.blocks;
        Ok(loading.bytes_left.map(|_| visits))
    }

    /// About how many events there are.
    #[must_use]
    pub fn events(&self) -> usize {
        self.blocks.iter().map(|block| block.events).sum()
    }

    /// The blocks of a shard: each has about as many events.
    pub(super) fn blocks_of(&self, shard: Shard) -> Range<usize> {
        let events = shard.part_of(self.events() + 1);
        let begun_before = |event: usize| {
            let starts = self
                .blocks
                .iter()
                .scan(0, |sum, block| Some(replace(sum, *sum + block.events)));
            starts.take_while(|start| *start < event).count()
        };
        begun_before(events.start)..begun_before(events.end)
    }

    /// False when memory knows more of the chain: it has all ids that a stored part of it has.
    pub(super) fn is_current(&self, block: usize, part: &VisitPart) -> bool {
        if block < self.in_memory || self.spans_in_memory.is_empty() {
            return true;
        }
        let (first, last) = part.chain;
        let spans = self.spans_in_memory.get(&part.visitor);
        !spans.is_some_and(|spans| spans.iter().any(|span| span.0 <= first && last <= span.1))
    }
}

/// Names the row of a block that cannot be unpacked.
pub(super) fn damage_in(block: &VisitBlock) -> impl FnOnce(RowError) -> StateError {
    let row = SiteRow::Rows(block.hour);
    move |source| StateError::Row { row, source }
}

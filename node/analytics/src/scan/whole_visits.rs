//! From parts in many blocks to whole visits, those of one visitor one after the other.

use std::sync::Arc;

use smallvec::SmallVec;

use crate::{ValueId, visit::derive::VISIT_HOURS_MAX, zone::HOUR_MS};

use super::{
    block::{VisitBlock, VisitPart},
    event_set::EventSet,
    question::ScanError,
    seen::At,
    unlisted::UnlistedEvents,
};

/// Where a part is, behind what the parts of a visit have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PartAt {
    pub(super) visitor: u64,
    chain_first_ms: i64,
    hour_ms: i64,
    pub(super) block: u32,
    pub(super) part: u32,
}

impl PartAt {
    /// Of a part with its number in a block.
    pub(super) const fn new(part: &VisitPart, block: usize, number: u32) -> Self {
        Self {
            visitor: part.visitor,
            chain_first_ms: part.chain.0,
            hour_ms: part.hour.0,
            block: block as u32,
            part: number,
        }
    }
}

/// A visit's part with its block.
#[derive(Clone, Copy)]
pub(super) struct BlockPart<'a> {
    /// Position of the block.
    pub(super) at: u32,
    pub(super) block: &'a VisitBlock,
    pub(super) part: &'a VisitPart,
    /// Position of the part in the block.
    number: u32,
}

impl<'a> BlockPart<'a> {
    /// The part of this number in the block at a position.
    pub(super) fn new(at: u32, block: &'a VisitBlock, number: u32) -> Option<Self> {
        let part = block.parts().get(number as usize)?;
        Some(Self {
            at,
            block,
            part,
            number,
        })
    }

    /// Its listed events, in order.
    pub(super) fn events(&self) -> impl Iterator<Item = EventSet> {
        EventSet::at(self.at, self.part.positions())
    }

    /// Its events that are not listed.
    pub(super) fn unlisted(&self) -> Option<&'a UnlistedEvents> {
        self.block.unlisted(self.number)
    }

    /// An instant of its hour.
    pub(super) fn time_ms(&self, offset_ms: u32) -> i64 {
        self.part.hour.0 + i64::from(offset_ms)
    }

    /// Where a value of its dictionary stands.
    pub(super) const fn value_at(&self, id: ValueId) -> At {
        At { block: self.at, id }
    }
}

/// Cuts the ordered parts of a visitor into visits, as [`crate::visit::derive::visits`] does.
pub(super) fn visits<'a>(
    blocks: &'a [Arc<VisitBlock>],
    places: &[PartAt],
    mut each: impl FnMut(&[BlockPart<'a>]) -> Result<(), ScanError>,
) -> Result<(), ScanError> {
    let mut visit: SmallVec<[BlockPart<'a>; 4]> = SmallVec::new();
    // Whose it is, and when its last hour begins.
    let mut first: Option<(&PartAt, i64)> = None;
    for place in places {
        let Some(block) = blocks.get(place.block as usize) else {
            continue;
        };
        let Some(part) = BlockPart::new(place.block, block, place.part) else {
            continue;
        };
        let is_same_chain =
            first.is_some_and(|(first, _)| first.chain_first_ms == place.chain_first_ms);
        let goes_on = is_same_chain && first.is_some_and(|(_, end_ms)| place.hour_ms < end_ms);
        if !goes_on {
            if !visit.is_empty() {
                each(&visit)?;
            }
            visit.clear();
            first = Some((place, end_of_visit(place, is_same_chain)));
        }
        visit.push(part);
    }
    match visit.is_empty() {
        true => Ok(()),
        false => each(&visit),
    }
}

/// A visit takes so many hours from its first one on. Where a chain's beginning was not loaded, its visits follow each other
/// without a pause.
fn end_of_visit(first: &PartAt, is_next_of_chain: bool) -> i64 {
    const VISIT_MS: i64 = VISIT_HOURS_MAX * HOUR_MS;
    let since_chain_ms = first.hour_ms - first.chain_first_ms;
    let begun_ms = match is_next_of_chain || since_chain_ms < 0 {
        true => 0,
        // The chain's first hour begins up to an hour before its first event.
        false => (since_chain_ms + HOUR_MS - 1) / HOUR_MS * HOUR_MS % VISIT_MS,
    };
    first.hour_ms - begun_ms + VISIT_MS
}

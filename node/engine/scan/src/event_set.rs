//! Bit sets of up to 64 events, used for the events of a visit that match a filter.

use std::ops::Range;

const BITS: usize = u64::BITS as usize;

/// A subset of 64 consecutive events in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventSet {
    /// The index of the block.
    pub(crate) block: u32,
    /// The index of the 64-event word within the block.
    word: u32,
    pub(crate) bits: u64,
}

impl EventSet {
    /// A placeholder event for evaluating filters that depend only on the visit.
    pub(crate) const UNKNOWN: Self = Self {
        block: 0,
        word: 0,
        bits: 1,
    };

    /// Returns the sets that cover a range of positions in a block, in order.
    pub(crate) fn for_range(block: u32, positions: Range<usize>) -> impl Iterator<Item = Self> {
        let words = positions.start / BITS..positions.end.div_ceil(BITS);
        words.map(move |word| {
            let before = positions.start.saturating_sub(word * BITS);
            let behind = ((word + 1) * BITS).saturating_sub(positions.end);
            Self {
                block,
                word: word as u32,
                bits: (u64::MAX << before) & (u64::MAX >> behind),
            }
        })
    }

    /// Returns the set of a single event.
    pub(crate) const fn single(block: u32, position: usize) -> Self {
        Self {
            block,
            word: (position / BITS) as u32,
            bits: 1 << (position % BITS),
        }
    }

    pub(crate) const fn is_empty(self) -> bool {
        self.bits == 0
    }

    /// Returns this set if `is_kept` is true, and otherwise an empty set.
    pub(crate) const fn keep_if(self, is_kept: bool) -> Self {
        if is_kept {
            self
        } else {
            Self { bits: 0, ..self }
        }
    }

    /// Returns the events that are not in `other`, which must cover the same word.
    pub(crate) const fn difference(self, other: Self) -> Self {
        Self {
            bits: self.bits & !other.bits,
            ..self
        }
    }

    pub(crate) const fn contains(self, position: usize) -> bool {
        self.bits >> (position % BITS) & 1 == 1
    }

    /// Like [`Self::contains`], for an event of any block and word.
    pub(crate) const fn has_event(self, block: u32, position: usize) -> bool {
        self.block == block && self.word as usize == position / BITS && self.contains(position)
    }

    /// Returns the positions of the events in the block.
    pub(crate) fn positions(self) -> impl Iterator<Item = usize> {
        let (first, mut bits) = (self.word as usize * BITS, self.bits);
        std::iter::from_fn(move || {
            let next = bits.trailing_zeros() as usize;
            bits &= bits.wrapping_sub(1);
            (next < BITS).then_some(first + next)
        })
    }
}

/// For each block, a bitmap of the events that satisfy a predicate. It is computed for the whole block on first use.
#[derive(Debug, Default)]
pub(crate) struct MatchBitmaps {
    by_block: Vec<Vec<u64>>,
}

impl MatchBitmaps {
    /// Returns the events of a set that satisfy the predicate. `compute` returns the bitmap of the whole block, least
    /// significant bit first.
    #[inline]
    pub(crate) fn matching(
        &mut self,
        events: EventSet,
        compute: impl FnOnce() -> Vec<u64>,
    ) -> EventSet {
        let word = self.word(events).or_else(|| {
            self.fill(events.block as usize, compute);
            self.word(events)
        });
        EventSet {
            bits: events.bits & word.unwrap_or_default(),
            ..events
        }
    }

    fn word(&self, events: EventSet) -> Option<u64> {
        let words = self.by_block.get(events.block as usize)?;
        words.get(events.word as usize).copied()
    }

    #[cold]
    fn fill(&mut self, block: usize, compute: impl FnOnce() -> Vec<u64>) {
        if self.by_block.len() <= block {
            self.by_block.resize_with(block + 1, Vec::new);
        }
        if let Some(words) = self.by_block.get_mut(block) {
            *words = compute();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_contain_each_position_once() {
        for positions in [0..0, 5..5, 64..64, 0..1, 60..64, 63..66, 3..200, 128..192] {
            let sets = || EventSet::for_range(7, positions.clone());
            let found: Vec<usize> = sets().flat_map(EventSet::positions).collect();
            assert_eq!(found, positions.clone().collect::<Vec<_>>());
            for set in sets() {
                for position in set.positions() {
                    assert!(set.contains(position));
                    let only = EventSet::single(7, position);
                    assert_eq!(only.positions().collect::<Vec<_>>(), [position]);
                    assert!(!set.difference(only).contains(position));
                }
            }
        }
    }

    #[test]
    fn bitmap_is_computed_once_per_block() {
        let mut bitmaps = MatchBitmaps::default();
        let mut found = 0;
        for set in EventSet::for_range(2, 10..100).chain(EventSet::for_range(2, 0..10)) {
            let marked = bitmaps.matching(set, || {
                found += 1;
                vec![1 << 3 | 1 << 12, 1]
            });
            let expect = set.positions().filter(|at| [3, 12, 64].contains(at));
            let expect: Vec<usize> = expect.collect();
            assert_eq!(marked.positions().collect::<Vec<_>>(), expect);
        }
        assert_eq!(found, 1);
    }
}

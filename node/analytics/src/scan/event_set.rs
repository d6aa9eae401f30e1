//! Sets of events, 64 of them at a time: what a filter leaves of a visit.

use std::ops::Range;

const BITS: usize = u64::BITS as usize;

/// Some of 64 events that stand side by side in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EventSet {
    /// Position of the block.
    pub(super) block: u32,
    /// Which 64 of its events.
    word: u32,
    bits: u64,
}

impl EventSet {
    /// An event of which nothing is known: it passes what only its visit decides.
    pub(super) const UNKNOWN: Self = Self {
        block: 0,
        word: 0,
        bits: 1,
    };

    /// The events at some positions of a block, in order.
    pub(super) fn at(block: u32, positions: Range<usize>) -> impl Iterator<Item = Self> {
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

    /// One event.
    pub(super) const fn only(block: u32, position: usize) -> Self {
        Self {
            block,
            word: (position / BITS) as u32,
            bits: 1 << (position % BITS),
        }
    }

    pub(super) const fn is_empty(self) -> bool {
        self.bits == 0
    }

    /// All of them or none.
    pub(super) const fn keep_if(self, is_kept: bool) -> Self {
        match is_kept {
            true => self,
            false => Self { bits: 0, ..self },
        }
    }

    /// Those that are not in another set of the same 64.
    pub(super) const fn without(self, other: Self) -> Self {
        Self {
            bits: self.bits & !other.bits,
            ..self
        }
    }

    pub(super) const fn has(self, position: usize) -> bool {
        self.bits >> (position % BITS) & 1 == 1
    }

    /// Where they stand in the block.
    pub(super) fn positions(self) -> impl Iterator<Item = usize> {
        let (first, mut bits) = (self.word as usize * BITS, self.bits);
        std::iter::from_fn(move || {
            let next = bits.trailing_zeros() as usize;
            bits &= bits.wrapping_sub(1);
            (next < BITS).then_some(first + next)
        })
    }
}

/// Which events of each block have something: found for all of a block at once, when one of them is asked for.
#[derive(Debug, Default)]
pub(super) struct Marks {
    by_block: Vec<Vec<u64>>,
}

impl Marks {
    /// Those of a set that have it. `find` looks at all events of the block: a bit for each, the first ones lowest.
    #[inline]
    pub(super) fn among(&mut self, events: EventSet, find: impl FnOnce() -> Vec<u64>) -> EventSet {
        let word = self.word(events).or_else(|| {
            self.learn(events.block as usize, find);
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
    fn learn(&mut self, block: usize, find: impl FnOnce() -> Vec<u64>) {
        if self.by_block.len() <= block {
            self.by_block.resize_with(block + 1, Vec::new);
        }
        if let Some(words) = self.by_block.get_mut(block) {
            *words = find();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_have_each_position_once() {
        for positions in [0..0, 5..5, 64..64, 0..1, 60..64, 63..66, 3..200, 128..192] {
            let sets = || EventSet::at(7, positions.clone());
            let found: Vec<usize> = sets().flat_map(EventSet::positions).collect();
            assert_eq!(found, positions.clone().collect::<Vec<_>>());
            for set in sets() {
                for position in set.positions() {
                    assert!(set.has(position));
                    let only = EventSet::only(7, position);
                    assert_eq!(only.positions().collect::<Vec<_>>(), [position]);
                    assert!(!set.without(only).has(position));
                }
            }
        }
    }

    #[test]
    fn marks_are_found_once_for_each_block() {
        let mut marks = Marks::default();
        let mut found = 0;
        for set in EventSet::at(2, 10..100).chain(EventSet::at(2, 0..10)) {
            let marked = marks.among(set, || {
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

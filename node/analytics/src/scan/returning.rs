//! Which visitors may be in several places: all others need no search for the rest of their visits.

/// So many slots for each visitor: two of a hundred share both of theirs with others.
const SLOTS_PER_VISITOR: usize = 8;
const SLOTS_PER_WORD: usize = 32;

/// A counting Bloom filter that counts to two: it has every visitor who was added twice, and some others.
#[derive(Clone, Debug, Default)]
pub(super) struct Returning {
    /// Two bits for each slot: somebody is there, and another one.
    words: Vec<u64>,
    shift: u32,
}

impl Returning {
    /// With room for so many.
    pub(super) fn new(visitors: usize) -> Self {
        let words = (visitors * SLOTS_PER_VISITOR / SLOTS_PER_WORD).next_power_of_two();
        let words = words.max(2);
        Self {
            words: vec![0; words],
            shift: u64::BITS - words.trailing_zeros(),
        }
    }

    pub(super) fn add(&mut self, visitor: u64) {
        let (word, slots) = self.place(visitor);
        if let Some(word) = self.words.get_mut(word) {
            let taken = *word & slots;
            *word |= slots | taken << 1;
        }
    }

    pub(super) fn has(&self, visitor: u64) -> bool {
        let (word, slots) = self.place(visitor);
        let word = self.words.get(word).copied().unwrap_or_default();
        word >> 1 & slots == slots
    }

    /// The word of a visitor, and his two slots in it.
    fn place(&self, visitor: u64) -> (usize, u64) {
        let hash = visitor.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let slot = |bits: u64| 1 << (bits % SLOTS_PER_WORD as u64 * 2);
        let word = hash >> self.shift;
        // The next bits of the hash below those of the word.
        let rest = hash >> (self.shift - 10);
        (word as usize, slot(rest) | slot(rest >> 5))
    }
}

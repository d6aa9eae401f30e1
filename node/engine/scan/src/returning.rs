//! Detection of visitors that may occur in several blocks. The visits of all others need no search for further
//! segments.

/// The slots per visitor. About 2 % of visitors then share both of their slots with others.
const SLOTS_PER_VISITOR: usize = 8;
const SLOTS_PER_WORD: usize = 32;

/// A counting Bloom filter that saturates at two. It contains every visitor that was added twice, plus some false
/// positives.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReturningVisitors {
    /// Two bits per slot: set once, and set at least twice.
    words: Vec<u64>,
    shift: u32,
}

impl ReturningVisitors {
    /// Creates a filter with capacity for this many visitors.
    pub(crate) fn new(visitors: usize) -> Self {
        let words = (visitors * SLOTS_PER_VISITOR / SLOTS_PER_WORD).next_power_of_two();
        let words = words.max(2);
        Self {
            words: vec![0; words],
            shift: u64::BITS - words.trailing_zeros(),
        }
    }

    pub(crate) fn add(&mut self, visitor: u64) {
        let (word, slots) = self.locate(visitor);
        if let Some(word) = self.words.get_mut(word) {
            let taken = *word & slots;
            *word |= slots | taken << 1;
        }
    }

    pub(crate) fn may_contain(&self, visitor: u64) -> bool {
        let (word, slots) = self.locate(visitor);
        let word = self.words.get(word).copied().unwrap_or_default();
        word >> 1 & slots == slots
    }

    /// Returns the index of a visitor's word and the mask of the two slots in it.
    fn locate(&self, visitor: u64) -> (usize, u64) {
        let hash = visitor.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let slot = |bits: u64| 1 << (bits % SLOTS_PER_WORD as u64 * 2);
        let word = hash >> self.shift;
        // Use the hash bits just below those that select the word.
        let rest = hash >> (self.shift - 10);
        (word as usize, slot(rest) | slot(rest >> 5))
    }
}

//! A small filter for the visitors of some people. It also passes a few others, which only costs memory.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use ringtail_proto::Reservation;

use super::slot_of;
use crate::{ScanError, ScanSource, UserLinks};

/// The filter takes this fraction of the memory for queries.
const BUDGET_DIVISOR: usize = 16;
/// A larger filter would only miss the CPU cache more often.
const BYTES_MAX: usize = 16 << 20;

/// A Bloom filter that has all bits of a visitor in one word, and to which several threads can add.
pub(crate) struct VisitorFilter {
    words: Vec<AtomicU64>,
    _memory: Reservation,
}

impl VisitorFilter {
    pub(super) fn new(source: &ScanSource<'_>) -> Result<Self, ScanError> {
        let bytes = (source.cache.memory.bytes_max() / BUDGET_DIVISOR).min(BYTES_MAX);
        Ok(Self {
            _memory: source.reserve(bytes)?,
            words: (0..=bytes / size_of::<u64>())
                .map(|_| AtomicU64::new(0))
                .collect(),
        })
    }

    fn bits_of(&self, visitor: u64) -> (&AtomicU64, u64) {
        let hash = visitor.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let word = self
            .words
            .get(slot_of(hash, self.words.len()))
            .expect("a slot is below the number of slots");
        (
            word,
            [16, 22, 28, 34]
                .into_iter()
                .fold(0, |bits, shift| bits | 1 << ((hash >> shift) % 64)),
        )
    }

    pub(crate) fn add(&self, visitor: u64) {
        let (word, bits) = self.bits_of(visitor);
        word.fetch_or(bits, Relaxed);
    }

    /// Adds all visitors of a user, or a visitor without one.
    pub(crate) fn add_person(&self, person: u64, links: &UserLinks) {
        links
            .visitors_of(person)
            .chain([person])
            .for_each(|visitor| self.add(visitor));
    }

    pub(super) fn may_contain(&self, visitor: u64) -> bool {
        let (word, bits) = self.bits_of(visitor);
        word.load(Relaxed) & bits == bits
    }
}

//! Exact counts of distinct visitors and users in limited memory.
//!
//! Each row lists its ids. If the lists outgrow their memory, the scan narrows the range of the ids that it keeps, and
//! counts the others in a further pass.

use std::ops::RangeInclusive;

/// A scan that would need more passes than this fails.
const PASSES_MAX: u64 = 256;

/// The range of the hashed ids that one pass counts.
pub(crate) type IdRange = RangeInclusive<u64>;

/// Returns the first two thirds of a range, or `None` if it is too narrow.
pub(crate) fn narrow(range: &IdRange) -> Option<IdRange> {
    let width = range.end() - range.start();
    (width > u64::MAX / PASSES_MAX).then(|| *range.start()..=range.start() + width / 3 * 2)
}

/// Hashed ids, with repeats until they are compacted.
#[derive(Default)]
pub(crate) struct DistinctIds(Vec<u64>);

impl DistinctIds {
    #[inline]
    pub(crate) fn add(&mut self, id: u64, range: &IdRange) {
        // The factor is odd, so different ids have different hashes.
        let hash = id.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        if range.contains(&hash) && self.0.last() != Some(&hash) {
            if self.0.len() == self.0.capacity() {
                // Doubling would leave up to half of the memory unused.
                self.0.reserve_exact(self.0.len() / 4 + 4);
            }
            self.0.push(hash);
        }
    }

    /// Sorts the ids, and removes the repeats and those beyond a range.
    pub(crate) fn compact(&mut self, range: &IdRange) {
        self.0.sort_unstable();
        self.0.dedup();
        self.0
            .truncate(self.0.partition_point(|hash| hash <= range.end()));
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        self.0.shrink_to_fit();
    }

    pub(crate) const fn memory_bytes(&self) -> usize {
        self.0.capacity() * size_of::<u64>()
    }

    /// Counts the distinct ids up to `last` in compacted lists.
    pub(crate) fn count<'a>(lists: impl Iterator<Item = &'a Self>, last: u64) -> u64 {
        let lists =
            lists.map(|Self(ids)| ids.split_at(ids.partition_point(|hash| *hash <= last)).0);
        let mut lists = smallvec::SmallVec::<[&[u64]; 4]>::from_iter(lists);
        if let [only] = lists.as_slice() {
            return only.len() as u64;
        }
        let mut count = 0;
        while let Some(least) = lists.iter().filter_map(|ids| ids.first().copied()).min() {
            count += 1;
            for ids in &mut lists {
                *ids = ids.split_at(usize::from(ids.first() == Some(&least))).1;
            }
        }
        count
    }
}

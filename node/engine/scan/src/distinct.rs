//! Exact counts of distinct visitors and users in limited memory.
//!
//! A scan lists each id with the number of its set, in bins that are small enough to be counted within the CPU cache. If the
//! lists outgrow their memory, the scan drops some bins, and counts them in a further pass.

use std::{hash::BuildHasher as _, mem::take, ops::Range, sync::Arc};

use hashbrown::{HashTable, hash_table::Entry};
use ringtail_analytics::block::IdHash;

pub(crate) const ID_BINS: usize = 256;
/// The number of ids that are moved to their bins together.
const PENDING_MAX: usize = 1 << 15;
const SET_BITS: u32 = 24;

/// The number of a set in three bytes, and the seven bytes of a hashed id that its bin does not imply.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
#[repr(C, packed)]
struct Member {
    /// The hashed id, with the lowest byte of the set as its highest byte.
    id: u64,
    set_high: u16,
}

impl Member {
    const fn new(hash: u64, set: u32) -> Self {
        Self {
            id: hash << 8 >> 8 | (set as u64) << 56,
            set_high: (set >> 8) as u16,
        }
    }

    const fn set(self) -> u32 {
        (self.set_high as u32) << 8 | (self.id >> 56) as u32
    }
}

/// The ids of numbered sets, with repeats until they are compacted.
pub(crate) struct DistinctIds {
    /// The bins that this pass counts.
    pub(crate) kept: Range<usize>,
    pending: Vec<(u64, u32)>,
    /// The members of each bin in pieces, which need neither spare capacity nor copying as the bin grows.
    bins: Vec<Vec<Vec<Member>>>,
    bytes: usize,
}

const fn bin_of(hash: u64) -> usize {
    (hash >> 56) as usize
}

impl DistinctIds {
    pub(crate) const fn new() -> Self {
        Self {
            kept: 0..ID_BINS,
            pending: Vec::new(),
            bins: Vec::new(),
            bytes: 0,
        }
    }

    #[inline(always)]
    pub(crate) fn add(&mut self, id: u64, set: u32) {
        self.add_if(true, id, set);
    }

    /// Like [`Self::add`], under a condition. It avoids a branch on that condition, which the CPU could not predict.
    #[inline(always)]
    pub(crate) fn add_if(&mut self, condition: bool, id: u64, set: u32) {
        // The factor is odd, so different ids have different hashes.
        let hash = id.wrapping_mul(0x9E37_79B9_7F4A_7C15);
        if self.kept.contains(&bin_of(hash)) {
            let len = self.pending.len() + usize::from(condition);
            self.pending.push((hash, set));
            self.pending.truncate(len);
            if self.pending.len() == PENDING_MAX {
                self.flush();
            }
        }
    }

    /// Moves the latest ids to their bins.
    #[inline(never)]
    fn flush(&mut self) {
        if self.pending.is_empty() {
            return;
        }
        let mut counts = [0; ID_BINS];
        for (hash, set) in &self.pending {
            assert!(
                set >> SET_BITS == 0,
                "the limit on rows bounds the number of sets"
            );
            if let Some(count) = counts.get_mut(bin_of(*hash)) {
                *count += 1;
            }
        }
        let mut pieces = counts.map(Vec::with_capacity);
        for (hash, set) in self.pending.drain(..) {
            if let Some(piece) = pieces.get_mut(bin_of(hash)) {
                piece.push(Member::new(hash, set));
            }
        }
        self.bins.resize_with(ID_BINS, Vec::new);
        for (bin, piece) in self
            .bins
            .iter_mut()
            .zip(pieces)
            .filter(|(_, it)| !it.is_empty())
        {
            self.bytes += piece_bytes(&piece);
            bin.push(piece);
        }
    }

    /// Prepares the list for [`Self::count`], and frees its buffer.
    pub(crate) fn finish(&mut self) {
        self.flush();
        self.pending = Vec::new();
    }

    /// Removes the repeats.
    pub(crate) fn compact(&mut self) {
        self.flush();
        let mut table = HashTable::new();
        for bin in self.bins.iter_mut().filter(|bin| !bin.is_empty()) {
            let mut members = take(bin).concat();
            remove_repeats(&mut members, &mut table);
            members.shrink_to_fit();
            bin.push(members);
        }
        self.bytes = self.bins.iter().flatten().map(|it| piece_bytes(it)).sum();
    }

    /// Drops the last third of the kept bins, which must be compacted. Returns false if none is left.
    pub(crate) fn narrow(&mut self) -> bool {
        self.kept.end = self.kept.start + self.kept.len() * 2 / 3;
        self.bins.truncate(self.kept.end);
        self.bytes = self.bins.iter().flatten().map(|it| piece_bytes(it)).sum();
        !self.kept.is_empty()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.bytes + size_of_val(self.pending.as_slice())
    }

    /// Counts the distinct ids of some bins for each of `sets` sets. Each list must be finished, and comes with the new number of
    /// each of its sets. It omits sets whose new number is `None`.
    pub(crate) fn count(
        lists: &[(Arc<Self>, Vec<Option<u32>>)],
        bins: impl Iterator<Item = usize>,
        sets: usize,
    ) -> Vec<u64> {
        let (mut counts, mut members, mut table) = (vec![0; sets], Vec::new(), HashTable::new());
        for bin in bins {
            members.clear();
            for (ids, numbers) in lists {
                for piece in ids.bins.get(bin).into_iter().flatten() {
                    members.extend(piece.iter().filter_map(|it| {
                        Some(Member::new(it.id, (*numbers.get(it.set() as usize)?)?))
                    }));
                }
            }
            remove_repeats(&mut members, &mut table);
            for member in &members {
                if let Some(count) = counts.get_mut(member.set() as usize) {
                    *count += 1;
                }
            }
        }
        counts
    }
}

/// Returns the memory of a piece. The allocator rounds sizes up by about a sixteenth.
const fn piece_bytes(piece: &[Member]) -> usize {
    size_of::<Vec<Member>>() + size_of_val(piece) / 16 * 17
}

/// Keeps the first of equal members. `table` is scratch space for their indexes.
fn remove_repeats(members: &mut Vec<Member>, table: &mut HashTable<u32>) {
    let hash = |member: Member| IdHash.hash_one((member.id, u32::from(member.set_high)));
    table.clear();
    table.reserve(members.len(), |_| 0);
    for index in 0..members.len() {
        let (at, distinct) = (
            |index: u32| members.get(index as usize).copied().unwrap_or_default(),
            table.len(),
        );
        let member = at(index as u32);
        if let Entry::Vacant(entry) =
            table.entry(hash(member), |it| at(*it) == member, |it| hash(at(*it)))
        {
            entry.insert(distinct as u32);
            members.swap(distinct, index);
        }
    }
    members.truncate(table.len());
}

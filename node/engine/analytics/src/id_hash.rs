//! Hashing of ids that are hashes already.

use std::hash::{BuildHasher, Hasher};

/// A hasher builder for maps keyed by visitor or event ids. These ids are already keyed hashes, so one multiplication
/// spreads them well enough. Unlike the default hasher, it gives the same results on every replica and in every run.
#[derive(Clone, Copy, Debug, Default)]
pub struct IdHash;

/// The hasher of [`IdHash`].
#[derive(Clone, Copy, Debug, Default)]
pub struct IdHasher(u64);

/// A map whose keys are visitor or event ids.
pub type IdMap<K, V> = hashbrown::HashMap<K, V, IdHash>;
/// A set of visitor or event ids.
pub type IdSet<K> = hashbrown::HashSet<K, IdHash>;

impl BuildHasher for IdHash {
    type Hasher = IdHasher;

    #[inline]
    fn build_hasher(&self) -> IdHasher {
        IdHasher::default()
    }
}

impl Hasher for IdHasher {
    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    #[inline]
    fn write_u32(&mut self, value: u32) {
        self.write_u64(u64::from(value));
    }

    #[inline]
    fn write_u64(&mut self, value: u64) {
        // A folded multiplication, so that high input bits affect low hash bits.
        let product = u128::from(self.0 ^ value ^ 0x9E37_79B9_7F4A_7C15) * 0xD6E8_FEB8_6659_FD93;
        self.0 = (product as u64) ^ ((product >> 64) as u64);
    }
}

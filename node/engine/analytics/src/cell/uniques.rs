//! A mergeable set of visitors that is exact while small and becomes a sketch when large.

use ringtail_proto::VisitorId;
use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{
    registers::Registers,
    wire::{ByteReader, ByteWriter, RollupDecodeError},
};

/// The number of registers that a set uses once it becomes a sketch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Precision {
    /// For a single dimension value: 2^10 registers, standard error 3.25 %.
    Value,
    /// For the whole site: 2^12 registers, standard error 1.625 %.
    Total,
}

impl Precision {
    const fn lg_k(self) -> u8 {
        match self {
            Self::Value => 10,
            Self::Total => 12,
        }
    }

    /// Returns the maximum number of distinct hashes that are stored exactly. A site has few totals and many values, so
    /// totals can stay exact for longer.
    #[must_use]
    pub const fn exact_hashes_max(self) -> usize {
        match self {
            Self::Value => 256,
            Self::Total => 2_048,
        }
    }

    /// Returns the relative standard error of an estimate: 1.04 / √registers (Flajolet et al. 2007).
    #[must_use]
    pub fn relative_error(self) -> f64 {
        1.04 / f64::from(1_u32 << self.lg_k()).sqrt()
    }
}

/// A set of distinct visitors. Equal sets compare equal regardless of insertion order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uniques {
    precision: Precision,
    repr: Repr,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Repr {
    /// The sorted hashes.
    Exact(SmallVec<[u64; 2]>),
    Sketch(Registers),
}

impl Uniques {
    /// Creates an empty set.
    #[must_use]
    pub const fn new(precision: Precision) -> Self {
        Self {
            precision,
            repr: Repr::Exact(SmallVec::new_const()),
        }
    }

    /// Returns the hash under which a site counts a visitor. The hash is keyed so that an attacker cannot target a
    /// register.
    #[must_use]
    pub fn hash(visitor: VisitorId, sketch_key: u64) -> u64 {
        xxh3_64_with_seed(&visitor.0.to_le_bytes(), sketch_key)
    }

    /// Adds a visitor by its keyed hash.
    pub fn insert(&mut self, hash: u64) {
        match &mut self.repr {
            Repr::Sketch(registers) => registers.insert(hash),
            Repr::Exact(hashes) => {
                if let Err(index) = hashes.binary_search(&hash) {
                    hashes.insert(index, hash);
                    self.sketch_if_over_limit();
                }
            }
        }
    }

    /// Adds all visitors of another set. The result has the lower of the two precisions.
    pub fn merge(&mut self, other: &Self) {
        self.lower_precision(other.precision);
        match (&mut self.repr, &other.repr) {
            (Repr::Exact(existing), Repr::Exact(incoming)) => {
                merge_sorted(existing, incoming);
                self.sketch_if_over_limit();
            }
            (Repr::Sketch(registers), Repr::Exact(hashes)) => {
                for hash in hashes {
                    registers.insert(*hash);
                }
            }
            (Repr::Exact(_), Repr::Sketch(incoming)) => {
                self.make_sketch();
                self.merge_registers(incoming);
            }
            (Repr::Sketch(_), Repr::Sketch(incoming)) => self.merge_registers(incoming),
        }
    }

    /// Returns the exact or estimated number of distinct visitors.
    #[must_use]
    pub fn estimate(&self) -> u64 {
        match &self.repr {
            Repr::Exact(hashes) => hashes.len() as u64,
            Repr::Sketch(registers) => registers.estimate().round() as u64,
        }
    }

    /// Returns whether the count is exact.
    #[must_use]
    pub const fn is_exact(&self) -> bool {
        matches!(self.repr, Repr::Exact(_))
    }

    /// Returns whether the set is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        matches!(&self.repr, Repr::Exact(hashes) if hashes.is_empty())
    }

    /// Returns the relative standard error of the count, or 0 if it is exact.
    #[must_use]
    pub fn relative_error(&self) -> f64 {
        if self.is_exact() {
            0.0
        } else {
            self.precision.relative_error()
        }
    }

    /// Replaces each hash with one under `key`. A sketch has no hashes and is left unchanged.
    pub(super) fn rekey(&mut self, key: &[u8; 32]) {
        let Repr::Exact(hashes) = &mut self.repr else {
            return;
        };
        for hash in hashes.iter_mut() {
            let mut bytes = [0; 8];
            let mut hasher = blake3::Hasher::new_keyed(key);
            hasher.update(&hash.to_le_bytes());
            hasher.finalize_xof().fill(&mut bytes);
            *hash = u64::from_le_bytes(bytes);
        }
        hashes.sort_unstable();
        hashes.dedup();
    }

    /// Returns the heap memory used by the set.
    pub(super) fn heap_bytes(&self) -> usize {
        match &self.repr {
            Repr::Exact(hashes) if hashes.spilled() => hashes.capacity() * size_of::<u64>(),
            Repr::Exact(_) => 0,
            Repr::Sketch(registers) => registers.bytes().len(),
        }
    }

    /// Writes the number of hashes plus one and the hashes, or 0 and the registers. The precision is implied by the
    /// table.
    pub(super) fn encode(&self, writer: &mut ByteWriter) {
        match &self.repr {
            Repr::Exact(hashes) => {
                writer.varint(hashes.len() as u64 + 1);
                for hash in hashes {
                    writer.bytes(&hash.to_le_bytes());
                }
            }
            Repr::Sketch(registers) => {
                writer.varint(0);
                writer.bytes(registers.bytes());
            }
        }
    }

    pub(super) fn decode(
        reader: &mut ByteReader<'_>,
        precision: Precision,
    ) -> Result<Self, RollupDecodeError> {
        let repr = match reader.varint()? {
            0 => {
                let bytes = reader.bytes(1 << precision.lg_k())?;
                let registers = Registers::from_bytes(precision.lg_k(), bytes)
                    .ok_or(RollupDecodeError::Malformed("a register is out of range"))?;
                Repr::Sketch(registers)
            }
            count_plus_one if count_plus_one <= precision.exact_hashes_max() as u64 + 1 => {
                Repr::Exact(decode_hashes(reader, count_plus_one as usize - 1)?)
            }
            _ => {
                return Err(RollupDecodeError::Malformed(
                    "more exact hashes than allowed",
                ));
            }
        };
        Ok(Self { precision, repr })
    }

    fn lower_precision(&mut self, to: Precision) {
        if to >= self.precision {
            return;
        }
        self.precision = to;
        if let Repr::Sketch(registers) = &mut self.repr {
            registers.shrink(1 << to.lg_k());
        }
    }

    fn sketch_if_over_limit(&mut self) {
        if matches!(&self.repr, Repr::Exact(hashes) if hashes.len() > self.precision.exact_hashes_max())
        {
            self.make_sketch();
        }
    }

    fn make_sketch(&mut self) {
        if let Repr::Exact(hashes) = &self.repr {
            let mut registers = Registers::new(self.precision.lg_k());
            for hash in hashes {
                registers.insert(*hash);
            }
            self.repr = Repr::Sketch(registers);
        }
    }

    fn merge_registers(&mut self, incoming: &Registers) {
        if let Repr::Sketch(registers) = &mut self.repr {
            registers.merge(incoming);
        }
    }
}

/// Decodes exact hashes. Fails unless they are sorted and distinct.
fn decode_hashes(
    reader: &mut ByteReader<'_>,
    count: usize,
) -> Result<SmallVec<[u64; 2]>, RollupDecodeError> {
    let mut hashes = SmallVec::with_capacity(count);
    let mut last = None;
    for _ in 0..count {
        let hash = u64::from_le_bytes(reader.array()?);
        if last.is_some_and(|last| last >= hash) {
            return Err(RollupDecodeError::Malformed(
                "exact hashes are not in order",
            ));
        }
        last = Some(hash);
        hashes.push(hash);
    }
    Ok(hashes)
}

/// Merges the sorted `incoming` into the sorted `existing`.
fn merge_sorted(existing: &mut SmallVec<[u64; 2]>, incoming: &[u64]) {
    if let [hash] = incoming {
        if let Err(index) = existing.binary_search(hash) {
            existing.insert(index, *hash);
        }
        return;
    }
    let mut merged = SmallVec::with_capacity(existing.len() + incoming.len());
    let mut left = existing.iter().copied().peekable();
    let mut right = incoming.iter().copied().peekable();
    while let (Some(a), Some(b)) = (left.peek().copied(), right.peek().copied()) {
        merged.push(a.min(b));
        if a <= b {
            left.next();
        }
        if b <= a {
            right.next();
        }
    }
    merged.extend(left);
    merged.extend(right);
    *existing = merged;
}

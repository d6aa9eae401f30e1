//! The registers of a HyperLogLog sketch. Each holds the maximum value seen in one part of the hash space.
//!
//! The registers are the only state, so equal sets of hashes give equal bytes in any insertion order. The estimate is
//! the one that Apache DataSketches uses for merged sketches ("out of order", no HIP), computed from an HLL_8 image.

use datasketches::hll::HllSketch;

/// The registers of one sketch. Their number is a power of two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Registers(Box<[u8]>);

/// The hash bits that select the register and never contribute to its value.
const SLOT_BITS: u64 = 0xFFF;
/// Size of the preamble of an HLL image, in 32-bit words and in bytes.
const PREAMBLE_WORDS: u8 = 10;
const PREAMBLE_BYTES: usize = 40;
const SERIAL_VERSION: u8 = 1;
const FAMILY_HLL: u8 = 7;
const FLAG_OUT_OF_ORDER: u8 = 16;
/// Current mode HLL (2), target type HLL_8 (2).
const MODE_HLL_8: u8 = 2 | (2 << 2);

impl Registers {
    /// The largest value that 52 hash bits can give.
    pub(super) const VALUE_MAX: u8 = 53;

    pub(super) fn new(lg_k: u8) -> Self {
        Self(vec![0; 1 << lg_k].into_boxed_slice())
    }

    /// Restores stored registers. Returns `None` if a value is out of range or their number is not 2^lg_k.
    pub(super) fn from_bytes(lg_k: u8, bytes: &[u8]) -> Option<Self> {
        (bytes.len() == 1 << lg_k && bytes.iter().all(|value| *value <= Self::VALUE_MAX))
            .then(|| Self(bytes.into()))
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    pub(super) fn insert(&mut self, hash: u64) {
        let mask = self.0.len() as u64 - 1;
        let value = ((hash | SLOT_BITS).leading_zeros() + 1) as u8;
        if let Some(register) = self.0.get_mut((hash & mask) as usize) {
            *register = value.max(*register);
        }
    }

    /// Takes the maximum of each pair of registers. The larger sketch is folded to the size of the smaller one.
    pub(super) fn merge(&mut self, other: &Self) {
        if self.0.len() > other.0.len() {
            self.shrink(other.0.len());
        }
        let mask = self.0.len() - 1;
        if self.0.len() == other.0.len() {
            for (register, value) in self.0.iter_mut().zip(other.0.iter()) {
                *register = (*value).max(*register);
            }
            return;
        }
        for (slot, value) in other.0.iter().enumerate() {
            if let Some(register) = self.0.get_mut(slot & mask) {
                *register = (*value).max(*register);
            }
        }
    }

    /// Folds the sketch to fewer registers. The low bits of the hash select the register, so the result equals a sketch
    /// built at the smaller size.
    pub(super) fn shrink(&mut self, registers: usize) {
        let mut shorter = Self(vec![0; registers].into_boxed_slice());
        shorter.merge(self);
        *self = shorter;
    }

    /// Returns the estimated number of distinct hashes.
    pub(super) fn estimate(&self) -> f64 {
        let image = self.image();
        HllSketch::deserialize(&image)
            .expect("the image was just built in a valid format")
            .composite_estimate()
    }

    /// Returns the HLL_8 image of Apache DataSketches, marked as merged out of order.
    fn image(&self) -> Vec<u8> {
        let mut small_values = 0.0_f64;
        let mut large_values = 0.0_f64;
        let mut zeros = 0_u32;
        for value in &self.0 {
            // The sums are exact in any order: they add few powers of two, all within 53 bits of each other.
            let weight = f64::from_bits((1023 - u64::from(*value)) << 52);
            if *value < 32 {
                small_values += weight;
            } else {
                large_values += weight;
            }
            zeros += u32::from(*value == 0);
        }
        let lg_k = self.0.len().trailing_zeros() as u8;
        let mut image = Vec::with_capacity(PREAMBLE_BYTES + self.0.len());
        image.extend([PREAMBLE_WORDS, SERIAL_VERSION, FAMILY_HLL, lg_k]);
        image.extend([0, FLAG_OUT_OF_ORDER, 0, MODE_HLL_8]);
        image.extend(0.0_f64.to_le_bytes());
        image.extend(small_values.to_le_bytes());
        image.extend(large_values.to_le_bytes());
        image.extend(zeros.to_le_bytes());
        image.extend(0_u32.to_le_bytes());
        image.extend(self.0.iter());
        image
    }
}

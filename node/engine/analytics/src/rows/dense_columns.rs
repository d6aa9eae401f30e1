//! Encodings that use less than a byte per number for columns with few distinct numbers. At one byte each, such columns
//! become short zstd matches, which take longer to decompress than anything else in a row.
//!
//! The first byte identifies the encoding. A [plain column](super::columns) stores its width there.

use bytes::Bytes;

use super::{
    columns::{ColumnWriter, encode_id},
    error::{RowError, damaged},
};
use crate::NO_VALUE;

/// The encoding with four numbers per byte, the first in the lowest bits.
const TWO_BIT: u8 = 0x80;
/// The sparse encoding: a bitmap in 64-bit words, least significant bit first, of the numbers that differ from
/// [`DEFAULT_NUMBER`], followed by those numbers as a plain column.
const SPARSE: u8 = 0x81;

const DEFAULT_NUMBER: u8 = encode_id(NO_VALUE) as u8;
const BITS: usize = u64::BITS as usize;

/// Encodes numbers that are all below four.
pub(crate) fn encode_two_bit(numbers: &[u32]) -> Vec<u8> {
    let fours = numbers.chunks(4).map(|four| {
        let numbers = four.iter().rev();
        numbers.fold(0, |byte, number| byte << 2 | *number as u8)
    });
    std::iter::once(TWO_BIT).chain(fours).collect()
}

/// Encodes [`encode_id`] numbers sparsely. Returns `None` unless at least one and at most half of them have a value.
pub(super) fn encode_sparse(numbers: &[u32]) -> Option<Vec<u8>> {
    let is_rare = |number: &&u32| **number != u32::from(DEFAULT_NUMBER);
    let rare: Vec<u32> = numbers.iter().filter(is_rare).copied().collect();
    if rare.is_empty() || rare.len() > numbers.len() / 2 {
        return None;
    }
    let mut column = ColumnWriter(vec![SPARSE]);
    for numbers in numbers.chunks(BITS) {
        let bits = numbers.iter().rev().map(|number| is_rare(&number));
        let word = bits.fold(0, |word, bit| word << 1 | u64::from(bit));
        column.0.extend(word.to_le_bytes());
    }
    column.push(rare.iter().map(|number| u64::from(*number)));
    Some(column.0)
}

/// Converts a column of `len` numbers to the plain encoding.
pub(crate) fn expand(column: Bytes, len: usize) -> Result<Bytes, RowError> {
    match &*column {
        [TWO_BIT, fours @ ..] => expand_two_bit(fours, len).map(Bytes::from),
        [SPARSE, rest @ ..] => expand_sparse(rest, len).map(Bytes::from),
        _ => Ok(column),
    }
}

fn expand_two_bit(fours: &[u8], len: usize) -> Result<Vec<u8>, RowError> {
    if fours.len() != len.div_ceil(4) {
        return Err(RowError::Truncated);
    }
    // The first byte is the column's width.
    let mut column = vec![1; 1 + 4 * fours.len()];
    let (numbers, _) = column.get_mut(1..).unwrap_or_default().as_chunks_mut();
    for (numbers, byte) in numbers.iter_mut().zip(fours) {
        let byte = u32::from(*byte);
        *numbers = ((byte | byte << 6 | byte << 12 | byte << 18) & 0x0303_0303).to_le_bytes();
    }
    column.truncate(1 + len);
    Ok(column)
}

fn expand_sparse(bytes: &[u8], len: usize) -> Result<Vec<u8>, RowError> {
    let halves = bytes.split_at_checked(len.div_ceil(BITS) * size_of::<u64>());
    let Some((words, [width @ 1..=4, planes @ ..])) = halves else {
        return Err(RowError::Truncated);
    };
    let words = words
        .as_chunks()
        .0
        .iter()
        .map(|word| u64::from_le_bytes(*word));
    let rare: usize = words.clone().map(|word| word.count_ones() as usize).sum();
    if rare == 0 || planes.len() != rare * usize::from(*width) {
        return Err(damaged("a sparse column does not match its bitmap"));
    }
    let mut column = Vec::with_capacity(1 + usize::from(*width) * len);
    column.push(*width);
    for (rare, usual) in planes.chunks(rare).zip([DEFAULT_NUMBER, 0, 0, 0]) {
        let start = column.len();
        column.resize(start + len, usual);
        let plane = column.get_mut(start..).unwrap_or_default();
        let mut rare = rare.iter();
        for (numbers, mut word) in plane.chunks_mut(BITS).zip(words.clone()) {
            while word != 0 {
                let target = numbers.get_mut(word.trailing_zeros() as usize);
                let (target, byte) = target.zip(rare.next()).ok_or(RowError::Truncated)?;
                *target = *byte;
                word &= word - 1;
            }
        }
    }
    Ok(column)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{super::columns::ColumnReader, *};

    fn check(dense: &[u8], numbers: &[u32]) {
        let read = |bytes: &[u8], len: usize| {
            let column = expand(Bytes::copy_from_slice(bytes), len)?;
            ColumnReader::new(&column, len).next::<u32>()
        };
        assert_eq!(read(dense, numbers.len()).as_deref(), Ok(numbers));
        assert!(read(dense, u32::MAX as usize).is_err());
        for len in 1..dense.len() {
            assert!(read(&dense[..len], numbers.len()).is_err(), "{len}");
        }
    }

    proptest! {
        #[test]
        fn two_bit_columns_round_trip(numbers in prop::collection::vec(0..4_u32, 0..50)) {
            check(&encode_two_bit(&numbers), &numbers);
        }

        #[test]
        fn sparse_columns_round_trip(
            rare in prop::collection::vec((1..9_usize, 2..u32::MAX), 1..50),
            shift in 0..30_u32,
        ) {
            let runs = rare.iter().map(|(usual, value)| [vec![DEFAULT_NUMBER.into(); *usual], vec![(value >> shift).max(2)]]);
            let numbers: Vec<u32> = runs.flatten().flatten().collect();
            check(&encode_sparse(&numbers).unwrap(), &numbers);
        }

        #[test]
        fn arbitrary_bytes_are_decoded_or_rejected(form in TWO_BIT..=SPARSE, rest: Vec<u8>, len in 0..200_usize) {
            if let Ok(column) = expand([vec![form], rest].concat().into(), len) {
                prop_assert_eq!(column.len(), 1 + usize::from(column[0]) * len);
            }
        }
    }
}

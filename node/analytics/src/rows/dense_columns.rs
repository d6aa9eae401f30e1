//! Columns of few distinct numbers, in less than a byte for each. In a byte each they are short matches for zstd, which take
//! longer to unpack than anything else in a row.
//!
//! The first byte names the form; a [plain column](super::columns) has its width there.

use bytes::Bytes;

use super::{
    columns::ColumnWriter,
    hour_columns::stored,
    stored_hour::{RowError, damaged},
};
use crate::NO_VALUE;

/// Four numbers in each byte, the first one lowest.
const BY_FOUR: u8 = 0x80;
/// A bit for each number, the first one lowest, in words of 64: set where it is not [`USUAL`]. Then those as a plain column.
const SPARSE: u8 = 0x81;

const USUAL: u8 = stored(NO_VALUE) as u8;
const BITS: usize = u64::BITS as usize;

/// Of numbers below four.
pub(super) fn by_four(numbers: &[u32]) -> Vec<u8> {
    let fours = numbers.chunks(4).map(|four| {
        let numbers = four.iter().rev();
        numbers.fold(0, |byte, number| byte << 2 | *number as u8)
    });
    std::iter::once(BY_FOUR).chain(fours).collect()
}

/// Of [`stored`] values; none unless some have one and most have none.
pub(super) fn sparse(numbers: &[u32]) -> Option<Vec<u8>> {
    let is_rare = |number: &&u32| **number != u32::from(USUAL);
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

/// A column of so many numbers in its plain form.
pub(super) fn expand(column: Bytes, len: usize) -> Result<Bytes, RowError> {
    match &*column {
        [BY_FOUR, fours @ ..] => expand_fours(fours, len).map(Bytes::from),
        [SPARSE, rest @ ..] => expand_sparse(rest, len).map(Bytes::from),
        _ => Ok(column),
    }
}

fn expand_fours(fours: &[u8], len: usize) -> Result<Vec<u8>, RowError> {
    if fours.len() != len.div_ceil(4) {
        return Err(RowError::Truncated);
    }
    // Its width comes first.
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
        return Err(damaged("a column has other numbers than it says"));
    }
    let mut column = Vec::with_capacity(1 + usize::from(*width) * len);
    column.push(*width);
    for (rare, usual) in planes.chunks(rare).zip([USUAL, 0, 0, 0]) {
        let start = column.len();
        column.resize(start + len, usual);
        let plane = column.get_mut(start..).unwrap_or_default();
        let mut rare = rare.iter();
        for (numbers, mut word) in plane.chunks_mut(BITS).zip(words.clone()) {
            while word != 0 {
                let place = numbers.get_mut(word.trailing_zeros() as usize);
                let (place, byte) = place.zip(rare.next()).ok_or(RowError::Truncated)?;
                *place = *byte;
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
        fn small_numbers_are_read_as_they_were_written(numbers in prop::collection::vec(0..4_u32, 0..50)) {
            check(&by_four(&numbers), &numbers);
        }

        #[test]
        fn rare_values_are_read_as_they_were_written(
            rare in prop::collection::vec((1..9_usize, 2..u32::MAX), 1..50),
            shift in 0..30_u32,
        ) {
            let runs = rare.iter().map(|(usual, value)| [vec![USUAL.into(); *usual], vec![(value >> shift).max(2)]]);
            let numbers: Vec<u32> = runs.flatten().flatten().collect();
            check(&sparse(&numbers).unwrap(), &numbers);
        }

        #[test]
        fn any_bytes_are_read_or_refused(form in BY_FOUR..=SPARSE, rest: Vec<u8>, len in 0..200_usize) {
            if let Ok(column) = expand([vec![form], rest].concat().into(), len) {
                prop_assert_eq!(column.len(), 1 + usize::from(column[0]) * len);
            }
        }
    }
}

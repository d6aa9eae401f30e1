//! Columnar storage of numbers in byte planes: first the lowest byte of every number, then the next byte, up to the
//! width of the largest number. This compresses better than consecutive numbers.

use std::{
    ops::{BitOrAssign, Range, Shl},
    sync::OnceLock,
};

use bytes::Bytes;

use super::error::{RowError, damaged};
use crate::ValueId;

/// Writes columns of equal length.
#[derive(Debug, Default)]
pub(crate) struct ColumnWriter(pub(crate) Vec<u8>);

/// Reads columns in the order in which they were written.
#[derive(Debug)]
pub(crate) struct ColumnReader<'a> {
    bytes: &'a [u8],
    len: usize,
}

/// An integer type that a column can hold.
pub(crate) trait Number: Copy + From<u8> + Shl<u32, Output = Self> + BitOrAssign {}

impl Number for u32 {}
impl Number for u64 {}

impl ColumnWriter {
    pub(crate) fn push(&mut self, numbers: impl Iterator<Item = u64> + Clone) {
        let used = numbers.clone().fold(0, |used, number| used | number);
        let width = (u64::BITS - used.leading_zeros()).div_ceil(8);
        self.0.push(width as u8);
        for byte in 0..width {
            let plane = numbers.clone().map(|number| (number >> (8 * byte)) as u8);
            self.0.extend(plane);
        }
    }
}

impl<'a> ColumnReader<'a> {
    pub(crate) const fn new(bytes: &'a [u8], len: usize) -> Self {
        Self { bytes, len }
    }

    /// Reads the next column. A missing column is all zeros.
    pub(crate) fn next<T: Number>(&mut self) -> Result<Vec<T>, RowError> {
        let (width, rest) = self.bytes.split_first().unwrap_or((&0, &[]));
        let width = usize::from(*width);
        if width > size_of::<T>() {
            return Err(damaged("a number is too large"));
        }
        let halves = rest.split_at_checked(width.saturating_mul(self.len));
        let (planes, rest) = halves.ok_or(RowError::Truncated)?;
        self.bytes = rest;
        let mut planes = planes.chunks(self.len.max(1));
        let Some(lowest) = planes.next() else {
            return Ok(vec![T::from(0); self.len]);
        };
        let mut numbers: Vec<T> = lowest
            .iter()
            .map(|plane_byte| T::from(*plane_byte))
            .collect();
        for (byte, plane) in (1..).zip(planes) {
            for (number, plane_byte) in numbers.iter_mut().zip(plane) {
                *number |= T::from(*plane_byte) << (8 * byte);
            }
        }
        Ok(numbers)
    }

    /// Returns the bytes after the columns read so far.
    pub(crate) const fn rest(&self) -> &'a [u8] {
        self.bytes
    }
}

/// A column in its stored form. Numbers are assembled from the planes on access.
#[derive(Clone, Debug, Default)]
pub struct PackedColumn {
    /// The byte planes. There is always at least one.
    planes: Bytes,
    /// Computed on first use, because each condition on the column needs it.
    occurring: OnceLock<Box<[u32]>>,
    len: usize,
}

impl PackedColumn {
    /// Reads a section that holds one column. A missing column is all zeros.
    pub(crate) fn read(bytes: &Bytes, len: usize) -> Result<Self, RowError> {
        let width = bytes.first().copied().map_or(0, usize::from);
        if width > size_of::<u32>() {
            return Err(damaged("a number is too large"));
        }
        let planes = match width.checked_mul(len) {
            Some(0) => vec![0; len].into(),
            Some(end) if end < bytes.len() => bytes.slice(1..=end),
            _ => return Err(RowError::Truncated),
        };
        Ok(Self {
            planes,
            len,
            occurring: OnceLock::new(),
        })
    }

    /// Reads a section with several columns of one length.
    pub(crate) fn read_several<const N: usize>(
        mut bytes: Bytes,
        len: usize,
    ) -> Result<[Self; N], RowError> {
        let mut columns = std::array::from_fn(|_| Self::default());
        for column in &mut columns {
            *column = Self::read(&bytes, len)?;
            bytes = bytes.slice(
                bytes
                    .first()
                    .map_or(0, |width| 1 + usize::from(*width) * len)..,
            );
        }
        Ok(columns)
    }

    /// Packs numbers into a column.
    pub(crate) fn from_numbers(numbers: &[u32]) -> Self {
        let mut column = ColumnWriter::default();
        column.push(numbers.iter().map(|number| u64::from(*number)));
        let column = Self::read(&column.0.into(), numbers.len());
        column.expect("the column was written with this length")
    }

    /// Returns the number at a position.
    #[inline]
    pub fn get(&self, position: usize) -> Option<u32> {
        if position >= self.len {
            return None;
        }
        let (mut number, mut offset, mut shift) = (0, position, 0);
        while let Some(plane_byte) = self.planes.get(offset) {
            number |= u32::from(*plane_byte) << shift;
            offset += self.len;
            shift += 8;
        }
        Some(number)
    }

    /// Returns the numbers in a range of positions.
    #[inline]
    pub fn numbers(&self, positions: Range<usize>) -> impl Iterator<Item = u32> {
        let (planes, len): (&[u8], _) = (&self.planes, self.len);
        (positions.start..positions.end.min(len)).map(move |position| {
            let byte = |plane: usize| {
                u32::from(
                    planes
                        .get(plane * len + position)
                        .copied()
                        .unwrap_or_default(),
                ) << (8 * plane)
            };
            byte(0) | byte(1) | byte(2) | byte(3)
        })
    }

    /// Returns all numbers.
    pub fn to_vec(&self) -> Vec<u32> {
        let mut numbers = vec![0; self.len];
        self.unpack_into(0, &mut numbers);
        numbers
    }

    /// Returns the numbers from a position on, padded with zeros.
    #[inline]
    pub(crate) fn chunk<const N: usize>(&self, start: usize) -> [u32; N] {
        let mut numbers = [0; N];
        self.unpack_into(start, &mut numbers);
        numbers
    }

    /// Writes the numbers from a position on into a slice of zeros.
    #[inline]
    fn unpack_into(&self, start: usize, numbers: &mut [u32]) {
        for (byte, plane) in self.planes.chunks(self.len.max(1)).enumerate() {
            for (number, plane_byte) in numbers
                .iter_mut()
                .zip(plane.get(start..).unwrap_or_default())
            {
                *number |= u32::from(*plane_byte) << (8 * byte);
            }
        }
    }

    /// Returns a bitmap, least significant bit first, of the positions whose number satisfies `is_match`. The predicate
    /// runs at most once per distinct number. The numbers are dictionary ids or kinds, so the lookup table is small.
    pub(crate) fn match_bitmap(&self, is_match: &dyn Fn(u32) -> bool) -> Vec<u64> {
        const BITS: usize = u64::BITS as usize;
        if self.planes.len() == self.len
            && let largest = self.largest()
            && largest as usize * BITS < self.len
        {
            // The range is small enough to evaluate every number, whether or not it occurs.
            let matches =
                std::array::from_fn(|number| number as u32 <= largest && is_match(number as u32));
            return byte_match_bitmap(&self.planes, &matches);
        }
        // Testing in the order of the dictionary reads it sequentially.
        let matching: Vec<u32> = self
            .occurring()
            .iter()
            .copied()
            .filter(|number| is_match(*number))
            .collect();
        match matching.as_slice() {
            [] => return vec![0; self.len.div_ceil(BITS)],
            [only] => return self.bitmap_of(*only),
            _ => {}
        }
        let mut matches = vec![false; self.occurring().last().map_or(0, |last| *last as usize + 1)];
        for number in matching {
            matches
                .get_mut(number as usize)
                .into_iter()
                .for_each(|slot| *slot = true);
        }
        let mut flags = vec![0; self.len];
        if self.planes.len() == 2 * self.len {
            let (low, high) = self.planes.split_at(self.len);
            let numbers = low
                .iter()
                .zip(high)
                .map(|(low, high)| usize::from(*low) | usize::from(*high) << 8);
            look_up(numbers, &matches, &mut flags);
        } else {
            look_up(
                self.numbers(0..self.len).map(|number| number as usize),
                &matches,
                &mut flags,
            );
        }
        bits(&flags, |flag| flag != 0)
    }

    /// Returns a bitmap, least significant bit first, of the positions with a number that fits the column's width.
    pub fn bitmap_of(&self, number: u32) -> Vec<u64> {
        let mut differences = vec![0; self.len];
        for (plane, expected) in self
            .planes
            .chunks(self.len.max(1))
            .zip(number.to_le_bytes())
        {
            differences
                .iter_mut()
                .zip(plane)
                .for_each(|(difference, byte)| *difference |= byte ^ expected);
        }
        bits(&differences, |difference| difference == 0)
    }

    /// Returns the distinct numbers in ascending order.
    pub fn occurring(&self) -> &[u32] {
        self.occurring.get_or_init(|| self.find_occurring())
    }

    fn find_occurring(&self) -> Box<[u32]> {
        let mut found = vec![false; self.largest() as usize + 1];
        self.for_each(0..self.len, |number| {
            if let Some(occurs) = found.get_mut(number as usize) {
                *occurs = true;
            }
        });
        (0..)
            .zip(found)
            .filter_map(|(number, occurs)| occurs.then_some(number))
            .collect()
    }

    /// Calls `each` for every number in a range of positions.
    #[inline]
    fn for_each(&self, positions: Range<usize>, mut each: impl FnMut(u32)) {
        let (low, high) = (self.plane(0, &positions), self.plane(1, &positions));
        match self.planes.len().checked_div(self.len) {
            Some(1) => low.iter().for_each(|low| each((*low).into())),
            Some(2) => {
                let numbers = low.iter().zip(high);
                let numbers = numbers.map(|(low, high)| u16::from_le_bytes([*low, *high]));
                numbers.for_each(|number| each(number.into()));
            }
            _ => positions
                .filter_map(|position| self.get(position))
                .for_each(each),
        }
    }

    /// Returns the lowest byte of each number.
    #[inline]
    pub(crate) fn low_bytes(&self, positions: &Range<usize>) -> &[u8] {
        self.plane(0, positions)
    }

    #[inline]
    fn plane(&self, number: usize, positions: &Range<usize>) -> &[u8] {
        let start = number * self.len;
        let plane = self.planes.get(start..start + self.len).unwrap_or_default();
        plane.get(positions.clone()).unwrap_or_default()
    }

    /// Returns the largest number, or 0 if the column is empty.
    pub fn largest(&self) -> u32 {
        let mut planes = self.planes.chunks_exact(self.len.max(1));
        match (planes.next(), planes.next(), planes.next()) {
            (Some(low), None, _) => low.iter().copied().fold(0, u8::max).into(),
            (Some(low), Some(high), None) => {
                let numbers = low.iter().zip(high);
                let numbers = numbers.map(|(low, high)| u16::from_le_bytes([*low, *high]));
                numbers.fold(0, u16::max).into()
            }
            _ => {
                let numbers = (0..self.len).filter_map(|position| self.get(position));
                numbers.max().unwrap_or_default()
            }
        }
    }

    pub(crate) const fn memory_bytes(&self) -> usize {
        self.planes.len()
    }
}

/// Sets each flag to whether the corresponding number matches.
fn look_up(numbers: impl Iterator<Item = usize>, matches: &[bool], flags: &mut [u8]) {
    for (flag, number) in flags.iter_mut().zip(numbers) {
        *flag = matches.get(number).copied().unwrap_or_default().into();
    }
}

/// Returns a bitmap of the matching bytes, least significant bit first.
fn byte_match_bitmap(bytes: &[u8], matches: &[bool; 256]) -> Vec<u64> {
    let mut all = (0..=u8::MAX)
        .zip(matches)
        .filter(|(_, is_match)| **is_match);
    match (all.next(), all.next()) {
        // The common case of a single value, which the CPU can compare against many bytes at once.
        (Some((only, _)), None) => bits(bytes, |byte| byte == only),
        _ => bits(bytes, |byte| matches.get(usize::from(byte)) == Some(&true)),
    }
}

fn bits(bytes: &[u8], is_set: impl Fn(u8) -> bool) -> Vec<u64> {
    /// Moves the lowest bit of each byte into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let words = bytes.chunks(u64::BITS as usize).map(|bytes| {
        let mut flags = [[0_u8; 8]; 8];
        for (flag, byte) in flags.as_flattened_mut().iter_mut().zip(bytes) {
            *flag = is_set(*byte).into();
        }
        u64::from_le_bytes(
            flags.map(|flags| (u64::from_le_bytes(flags).wrapping_mul(GATHER) >> 56) as u8),
        )
    });
    words.collect()
}

/// Returns the time from one instant to a later one.
pub(crate) fn elapsed_ms(from_ms: i64, to_ms: i64) -> u64 {
    to_ms.saturating_sub(from_ms).max(0) as u64
}

/// Encodes a value id for storage. "No value" and the remainder are the two largest ids and become 0 and 1.
pub(crate) const fn encode_id(value: ValueId) -> u64 {
    value.wrapping_add(2) as u64
}

/// Converts a stored number of a column to a value id.
#[inline]
pub const fn decode_id(stored: u32) -> ValueId {
    stored.wrapping_sub(2)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn columns_round_trip(
            rows in prop::collection::vec((any::<u64>(), any::<u32>(), 0..3_u32), 0..50),
            shift in 0..64_u32,
        ) {
            let mut writer = ColumnWriter::default();
            writer.push(rows.iter().map(|row| row.0 >> shift));
            writer.push(rows.iter().map(|row| u64::from(row.1)));
            writer.push(rows.iter().map(|row| u64::from(row.2)));
            writer.0.extend([1, 2, 3]);
            let mut reader = ColumnReader::new(&writer.0, rows.len());
            let first: Vec<u64> = reader.next().unwrap();
            let second: Vec<u32> = reader.next().unwrap();
            let third: Vec<u32> = reader.next().unwrap();
            prop_assert_eq!(reader.rest(), [1, 2, 3]);
            let read = first.into_iter().zip(second).zip(third);
            let read: Vec<_> = read.map(|((first, second), third)| (first, second, third)).collect();
            let written: Vec<_> = rows.iter().map(|row| (row.0 >> shift, row.1, row.2)).collect();
            prop_assert_eq!(read, written);
        }

        #[test]
        fn bitmap_marks_exactly_the_matching_numbers(
            numbers in prop::collection::vec(any::<u32>(), 0..700),
            end in prop::sample::select(vec![1_u32, 2, 9, 300, 70_000]),
            every in 1..10_u32,
        ) {
            let numbers: Vec<u32> = numbers.iter().map(|number| number % end).collect();
            let is_wanted = |number: u32| number.is_multiple_of(every);
            let mut expect = vec![0_u64; numbers.len().div_ceil(64)];
            for (position, number) in numbers.iter().enumerate() {
                expect[position / 64] |= u64::from(is_wanted(*number)) << (position % 64);
            }
            prop_assert_eq!(PackedColumn::from_numbers(&numbers).match_bitmap(&is_wanted), expect);
        }

        #[test]
        fn packed_column_returns_the_original_numbers(
            numbers in prop::collection::vec(any::<u32>(), 0..50),
            shift in 0..=32_u32,
        ) {
            let numbers: Vec<u32> = numbers.iter().map(|number| number.checked_shr(shift).unwrap_or(0)).collect();
            let mut writer = ColumnWriter::default();
            writer.push(numbers.iter().map(|number| u64::from(*number)));
            let column = PackedColumn::read(&writer.0.into(), numbers.len()).unwrap();
            let read: Vec<u32> = (0..).map_while(|position| column.get(position)).collect();
            prop_assert_eq!(column.largest(), numbers.iter().copied().max().unwrap_or(0));
            let lowest: Vec<u8> = numbers.iter().map(|number| *number as u8).collect();
            prop_assert_eq!(column.low_bytes(&(0..numbers.len())), lowest);
            prop_assert_eq!(column.numbers(0..numbers.len()).collect::<Vec<u32>>(), numbers.clone());
            prop_assert_eq!(read, numbers);
        }
    }

    #[test]
    fn oversized_or_truncated_columns_are_rejected() {
        let mut writer = ColumnWriter::default();
        writer.push([1 << 40, 2].into_iter());
        assert!(ColumnReader::new(&writer.0, 2).next::<u32>().is_err());
        assert!(ColumnReader::new(&writer.0, 3).next::<u64>().is_err());
        assert_eq!(ColumnReader::new(&[], 2).next::<u32>(), Ok(vec![0, 0]));
        let packed = |len: usize| PackedColumn::read(&writer.0.clone().into(), len);
        assert!(packed(2).is_err());
        let truncated = |len: usize| PackedColumn::read(&vec![1, 7, 7].into(), len);
        assert!(truncated(2).is_ok());
        assert_eq!(truncated(3).unwrap_err(), RowError::Truncated);
        assert_eq!(truncated(usize::MAX).unwrap_err(), RowError::Truncated);
        let absent = PackedColumn::read(&Bytes::new(), 2).unwrap();
        assert_eq!(
            [0, 1, 2].map(|position| absent.get(position)),
            [Some(0), Some(0), None]
        );
    }
}

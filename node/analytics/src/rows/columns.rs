//! Numbers at rest, column by column: first the lowest byte of each, then the next ones, as many as the largest needs.
//! Compression finds more in that than in numbers side by side.

use std::ops::{BitOrAssign, Range, Shl};

use bytes::Bytes;

use super::stored_hour::{RowError, damaged};

/// Columns of one length.
#[derive(Debug, Default)]
pub(crate) struct ColumnWriter(pub(crate) Vec<u8>);

/// Reads them again, in their order.
#[derive(Debug)]
pub(crate) struct ColumnReader<'a> {
    bytes: &'a [u8],
    len: usize,
}

/// A number that a column can have.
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

    /// The next column. An absent one is all zeros.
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
        let mut numbers: Vec<T> = lowest.iter().map(|part| T::from(*part)).collect();
        for (byte, plane) in (1..).zip(planes) {
            for (number, part) in numbers.iter_mut().zip(plane) {
                *number |= T::from(*part) << (8 * byte);
            }
        }
        Ok(numbers)
    }

    /// What follows the columns.
    pub(crate) const fn rest(&self) -> &'a [u8] {
        self.bytes
    }
}

/// A column as it rests: a number is put together when somebody looks at it.
#[derive(Clone, Debug, Default)]
pub(crate) struct PackedColumn {
    /// One plane at least.
    planes: Bytes,
    len: usize,
}

impl PackedColumn {
    /// Takes a section that has one column. An absent one is all zeros.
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
        Ok(Self { planes, len })
    }

    /// Packs numbers.
    pub(crate) fn of(numbers: &[u32]) -> Self {
        let mut column = ColumnWriter::default();
        column.push(numbers.iter().map(|number| u64::from(*number)));
        let column = Self::read(&column.0.into(), numbers.len());
        column.expect("it was written for so many numbers")
    }

    /// The number at a position.
    #[inline]
    pub(crate) fn get(&self, position: usize) -> Option<u32> {
        if position >= self.len {
            return None;
        }
        let (mut number, mut place, mut shift) = (0, position, 0);
        while let Some(part) = self.planes.get(place) {
            number |= u32::from(*part) << shift;
            place += self.len;
            shift += 8;
        }
        Some(number)
    }

    /// The numbers at some positions.
    pub(crate) fn numbers(&self, positions: Range<usize>) -> impl Iterator<Item = u32> {
        // Nearly every column has one plane or two.
        let is_wide = self.planes.len() > 2 * self.len;
        let (low, high) = (self.plane(0, &positions), self.plane(1, &positions));
        let numbers = positions.zip(low).enumerate();
        numbers.map(move |(place, (position, low))| match is_wide {
            true => self.get(position).unwrap_or_default(),
            false => {
                u16::from_le_bytes([*low, high.get(place).copied().unwrap_or_default()]).into()
            }
        })
    }

    /// Which numbers are wanted: a bit for each position, the first ones lowest. Each number is decided on once; they are
    /// positions of a dictionary or kinds, so that a table of them is small.
    pub(crate) fn marks(&self, is_wanted: &dyn Fn(u32) -> bool) -> Vec<u64> {
        const BITS: usize = u64::BITS as usize;
        const UNKNOWN: u8 = 2;
        let largest = self.largest();
        if self.planes.len() == self.len && largest as usize * BITS < self.len {
            // So few numbers that each is decided on, whether it occurs or not.
            let wanted =
                std::array::from_fn(|number| number as u32 <= largest && is_wanted(number as u32));
            return marks_of_bytes(&self.planes, &wanted);
        }
        let mut wanted = vec![UNKNOWN; largest as usize + 1];
        let marks = (0..self.len).step_by(BITS).map(|start| {
            let positions = start..self.len.min(start + BITS);
            let missing = BITS - positions.len();
            let mut marks = 0_u64;
            self.each(positions, |number| {
                let bit = wanted.get_mut(number as usize).map_or(0, |wanted| {
                    if *wanted == UNKNOWN {
                        *wanted = is_wanted(number).into();
                    }
                    *wanted
                });
                marks = 2 * marks + u64::from(bit);
            });
            marks.reverse_bits() >> missing
        });
        marks.collect()
    }

    /// By number, whether it occurs.
    pub(crate) fn occurring(&self) -> Vec<bool> {
        let mut found = vec![false; self.largest() as usize + 1];
        self.each(0..self.len, |number| {
            if let Some(occurs) = found.get_mut(number as usize) {
                *occurs = true;
            }
        });
        found
    }

    /// Gives the numbers at some positions to `each`.
    #[inline]
    fn each(&self, positions: Range<usize>, mut each: impl FnMut(u32)) {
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

    /// The lowest byte of each number.
    pub(crate) fn lowest(&self, positions: &Range<usize>) -> &[u8] {
        self.plane(0, positions)
    }

    fn plane(&self, number: usize, positions: &Range<usize>) -> &[u8] {
        let start = number * self.len;
        let plane = self.planes.get(start..start + self.len).unwrap_or_default();
        plane.get(positions.clone()).unwrap_or_default()
    }

    /// The largest number; 0 when there is none.
    pub(crate) fn largest(&self) -> u32 {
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

/// A bit for each byte, the first ones lowest.
fn marks_of_bytes(bytes: &[u8], wanted: &[bool; 256]) -> Vec<u64> {
    let mut all = (0..=u8::MAX)
        .zip(wanted)
        .filter(|(_, is_wanted)| **is_wanted);
    match (all.next(), all.next()) {
        // The usual filter, for which the processor compares many bytes at once.
        (Some((only, _)), None) => bits(bytes, |byte| byte == only),
        _ => bits(bytes, |byte| wanted.get(usize::from(byte)) == Some(&true)),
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn columns_are_read_as_they_were_written(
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
        fn marks_are_those_of_the_wanted_numbers(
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
            prop_assert_eq!(PackedColumn::of(&numbers).marks(&is_wanted), expect);
        }

        #[test]
        fn a_packed_column_has_the_same_numbers(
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
            prop_assert_eq!(column.lowest(&(0..numbers.len())), lowest);
            prop_assert_eq!(column.numbers(0..numbers.len()).collect::<Vec<u32>>(), numbers.clone());
            prop_assert_eq!(read, numbers);
        }
    }

    #[test]
    fn what_does_not_fit_is_damage() {
        let mut writer = ColumnWriter::default();
        writer.push([1 << 40, 2].into_iter());
        assert!(ColumnReader::new(&writer.0, 2).next::<u32>().is_err());
        assert!(ColumnReader::new(&writer.0, 3).next::<u64>().is_err());
        assert_eq!(ColumnReader::new(&[], 2).next::<u32>(), Ok(vec![0, 0]));
        let packed = |len: usize| PackedColumn::read(&writer.0.clone().into(), len);
        assert!(packed(2).is_err());
        let cut = |len: usize| PackedColumn::read(&vec![1, 7, 7].into(), len);
        assert!(cut(2).is_ok());
        assert_eq!(cut(3).unwrap_err(), RowError::Truncated);
        assert_eq!(cut(usize::MAX).unwrap_err(), RowError::Truncated);
        let absent = PackedColumn::read(&Bytes::new(), 2).unwrap();
        assert_eq!(
            [0, 1, 2].map(|position| absent.get(position)),
            [Some(0), Some(0), None]
        );
    }
}

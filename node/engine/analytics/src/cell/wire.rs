//! The varints and byte strings of which rollups are made.

/// An error from decoding a rollup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RollupDecodeError {
    /// The bytes were written by a newer binary or are not a rollup.
    #[error("rollup has version {found}, but this binary supports versions up to {known}")]
    Version {
        /// The version found.
        found: u8,
        /// The newest supported version.
        known: u8,
    },
    /// The input ends too early.
    #[error("rollup is truncated")]
    Truncated,
    /// The input violates the format.
    #[error("rollup is malformed: {0}")]
    Malformed(&'static str),
    /// The compressed data is corrupt.
    #[error("rollup cannot be decompressed: {0}")]
    Compression(String),
}

/// Appends encoded values to a buffer.
#[derive(Default)]
pub(super) struct ByteWriter(pub(super) Vec<u8>);

impl ByteWriter {
    /// Writes an LEB128 number.
    pub(super) fn varint(&mut self, value: u64) {
        self.varint_u128(u128::from(value));
    }

    /// Writes an LEB128 number of up to 128 bits.
    fn varint_u128(&mut self, mut value: u128) {
        while value >= 0x80 {
            self.0.push((value as u8 & 0x7F) | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }

    /// Writes a signed number with zigzag and LEB128 encoding.
    pub(super) fn varint_i128(&mut self, value: i128) {
        self.varint_u128(((value << 1) ^ (value >> 127)) as u128);
    }

    pub(super) fn bytes(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }
}

/// Decodes values from a byte slice. Invalid input causes an error, never a panic.
pub(super) struct ByteReader<'a>(pub(super) &'a [u8]);

impl<'a> ByteReader<'a> {
    pub(super) fn byte(&mut self) -> Result<u8, RollupDecodeError> {
        let (first, rest) = self.0.split_first().ok_or(RollupDecodeError::Truncated)?;
        self.0 = rest;
        Ok(*first)
    }

    pub(super) fn varint(&mut self) -> Result<u64, RollupDecodeError> {
        // Nearly all numbers are small.
        if let [first @ 0..0x80, rest @ ..] = self.0 {
            self.0 = rest;
            return Ok(u64::from(*first));
        }
        u64::try_from(self.varint_u128()?)
            .map_err(|_| RollupDecodeError::Malformed("a number is too large"))
    }

    fn varint_u128(&mut self) -> Result<u128, RollupDecodeError> {
        let mut value = 0_u128;
        for shift in (0..128).step_by(7) {
            let byte = self.byte()?;
            let low_bits = u128::from(byte & 0x7F);
            if shift == 126 && low_bits > 3 {
                return Err(RollupDecodeError::Malformed("a number is too large"));
            }
            value |= low_bits << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(RollupDecodeError::Malformed("a varint is not terminated"))
    }

    pub(super) fn varint_i128(&mut self) -> Result<i128, RollupDecodeError> {
        let value = self.varint_u128()?;
        Ok((value >> 1) as i128 ^ -((value & 1) as i128))
    }

    /// Reads a count of items that take at least one byte each.
    pub(super) fn count(&mut self) -> Result<usize, RollupDecodeError> {
        let count = self.varint()?;
        if count > self.0.len() as u64 {
            return Err(RollupDecodeError::Truncated);
        }
        Ok(count as usize)
    }

    pub(super) fn bytes(&mut self, count: usize) -> Result<&'a [u8], RollupDecodeError> {
        let (taken, rest) = self
            .0
            .split_at_checked(count)
            .ok_or(RollupDecodeError::Truncated)?;
        self.0 = rest;
        Ok(taken)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], RollupDecodeError> {
        let bytes = self.bytes(N)?;
        bytes.try_into().map_err(|_| RollupDecodeError::Truncated)
    }
}

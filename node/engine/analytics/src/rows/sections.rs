//! A container of sections that are decompressed individually, on demand.

use bytes::Bytes;

use super::{
    error::{RowError, damaged},
    framing::pack_plain,
};
use crate::compression::{compress, decompress};

/// Shorter sections are not compressed because they barely shrink.
const PACKED_BYTES_MIN: usize = 64;

/// The compressed sections, by index.
#[derive(Clone, Debug, Default)]
pub(crate) struct Sections(Vec<Section>);

#[derive(Clone, Debug)]
struct Section {
    /// The stored bytes. Their length equals `plain_len` if the section is not compressed.
    bytes: Bytes,
    plain_len: u32,
}

/// Writes the stored and the uncompressed length of each section, followed by the sections.
pub(crate) fn pack_sections(sections: &[Vec<u8>], level: i32) -> Vec<u8> {
    let packed: Vec<Option<Vec<u8>>> = sections
        .iter()
        .map(|plain| {
            let packed = (plain.len() >= PACKED_BYTES_MIN).then(|| compress(plain, level));
            packed.filter(|packed| packed.len() < plain.len())
        })
        .collect();
    let written = || {
        let both = sections.iter().zip(&packed);
        both.map(|(plain, packed)| packed.as_ref().unwrap_or(plain))
    };
    let lens = sections.iter().zip(written());
    let lens: Vec<(u32, u32)> = lens
        .map(|(plain, written)| (written.len() as u32, plain.len() as u32))
        .collect();
    let mut bytes = pack_plain(&lens);
    written().for_each(|section| bytes.extend_from_slice(section));
    bytes
}

impl Sections {
    pub(crate) fn read(bytes: &Bytes) -> Result<Self, RowError> {
        let (lens, sections): (Vec<(u32, u32)>, &[u8]) =
            postcard::take_from_bytes(bytes).map_err(damaged)?;
        let mut rest = bytes.slice_ref(sections);
        let mut found = Vec::with_capacity(lens.len());
        for (len, plain_len) in lens {
            let len = len as usize;
            if len > rest.len() {
                return Err(RowError::Truncated);
            }
            found.push(Section {
                bytes: rest.split_to(len),
                plain_len,
            });
        }
        Ok(Self(found))
    }

    /// Replaces some sections with those of another container, in order.
    pub(crate) fn replace(&mut self, numbers: &[usize], others: Self) {
        for (number, other) in numbers.iter().zip(others.0) {
            if let Some(section) = self.0.get_mut(*number) {
                *section = other;
            }
        }
    }

    /// Returns the uncompressed length of a section.
    pub(crate) fn plain_len(&self, number: usize) -> usize {
        let section = self.0.get(number);
        section.map_or(0, |section| section.plain_len as usize)
    }

    /// Returns the compressed plus the uncompressed size of all sections.
    pub(crate) fn memory_bytes(&self) -> usize {
        let sections = self.0.iter();
        let lens = sections.map(|section| section.bytes.len() + section.plain_len as usize);
        lens.sum()
    }

    /// Returns the uncompressed bytes of a section, which are empty if it was not written.
    pub(crate) fn unpack(&self, number: usize) -> Result<Bytes, RowError> {
        let Some(Section { bytes, plain_len }) = self.0.get(number) else {
            return Ok(Bytes::new());
        };
        if bytes.len() == *plain_len as usize {
            return Ok(bytes.clone());
        }
        let plain = decompress(bytes, *plain_len as usize).map_err(damaged)?;
        Ok(plain.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_round_trip_and_corruption_is_detected() {
        let sections = [
            vec![],
            vec![7; 10],
            vec![1; 100_000],
            (0..=u8::MAX).collect(),
        ];
        let packed = Bytes::from(pack_sections(&sections, 3));
        assert!(packed.len() < 500);
        let read = Sections::read(&packed).unwrap();
        for (number, section) in sections.iter().enumerate() {
            assert_eq!(read.unpack(number).unwrap(), section);
        }
        assert!(read.unpack(sections.len()).unwrap().is_empty());
        for len in 0..packed.len() {
            assert!(Sections::read(&packed.slice(..len)).is_err(), "{len}");
        }
        let mut damaged = packed.to_vec();
        let middle = damaged.len() / 4;
        damaged[middle] ^= 0xFF;
        let read = Sections::read(&damaged.into());
        let unpacked = read.and_then(|read| (0..4).map(|number| read.unpack(number)).collect());
        assert_ne!(unpacked, Ok(sections.map(Bytes::from).to_vec()));
    }
}

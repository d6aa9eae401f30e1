//! The format of backup parts.
//!
//! A part consists of `RTBP`, a version byte, the uncompressed length of the contents (eight bytes, big-endian) and a
//! zstd frame. Inside the frame, each record consists of the key length and the value length (four bytes each), the key
//! and the value.
//!
//! Part boundaries are derived from the keys, so unchanged rows end up in unchanged parts even if earlier rows were
//! inserted or removed.

use bytes::{Buf as _, BufMut, Bytes};
use ringtail_archive::BackupPart;
use ringtail_checkpoint::RawRow;
use xxhash_rust::xxh3::xxh3_64;

use crate::BackupError;

const MAGIC: &[u8] = b"RTBP";
const VERSION: u8 = 1;
const HEADER_BYTES: usize = MAGIC.len() + 1 + 8;
/// The minimum size at which a part is split.
const PART_BYTES_MIN: usize = 128 << 10;
/// The average distance between content-defined boundaries.
const PART_BYTES_MEAN: u64 = 1 << 20;
/// The size at which a part is always split. Only its last record can extend beyond this.
const PART_BYTES_MAX: usize = 8 << 20;
/// The maximum uncompressed size: the largest possible record plus the records before it.
const UNPACKED_BYTES_MAX: u64 = (1 << 30) + (16 << 20);
/// The fastest level, because rollups are already compressed.
const COMPRESSION_LEVEL: i32 = 1;

/// Collects records into a part.
#[derive(Default)]
pub(crate) struct Packer {
    records: Vec<u8>,
}

impl Packer {
    /// Appends a record. Returns true if the part is full.
    pub(crate) fn push(&mut self, (key, value): &RawRow) -> bool {
        let records = &mut self.records;
        records.put_u32(key.len() as u32);
        records.put_u32(value.len() as u32);
        records.put_slice(key);
        records.put_slice(value);
        let bytes = records.len();
        let is_end = is_boundary(key, (key.len() + value.len()) as u64);
        bytes >= PART_BYTES_MAX || (bytes >= PART_BYTES_MIN && is_end)
    }

    /// Returns the encoded part, or `None` if it has no records.
    pub(crate) fn finish(self) -> Option<std::io::Result<Bytes>> {
        (!self.records.is_empty()).then(|| pack(&self.records))
    }
}

/// Returns true with a probability proportional to the record's size. The result is deterministic for a given record.
fn is_boundary(key: &[u8], bytes: u64) -> bool {
    let scaled_hash = u128::from(xxh3_64(key)) * u128::from(PART_BYTES_MEAN);
    (scaled_hash >> 64) < u128::from(bytes)
}

fn pack(records: &[u8]) -> std::io::Result<Bytes> {
    let mut part = Vec::with_capacity(HEADER_BYTES + records.len() / 2);
    part.put_slice(MAGIC);
    part.put_u8(VERSION);
    part.put_u64(records.len() as u64);
    part.extend(zstd::bulk::compress(records, COMPRESSION_LEVEL)?);
    Ok(part.into())
}

/// Decodes the records of a part, in order.
pub(crate) fn unpack(part: &BackupPart, packed: &[u8]) -> Result<Vec<RawRow>, BackupError> {
    let damaged = |reason: String| BackupError::Damaged {
        path: part.path(),
        reason,
    };
    let mut body = packed.strip_prefix(MAGIC).unwrap_or_default();
    match body.try_get_u8() {
        Ok(VERSION) => {}
        Ok(other) => {
            return Err(damaged(format!(
                "it has version {other}, but this binary supports version {VERSION}"
            )));
        }
        Err(_) => return Err(damaged("it is not a backup part".to_owned())),
    }
    let length = body.try_get_u64().unwrap_or(u64::MAX);
    if length > UNPACKED_BYTES_MAX {
        return Err(damaged(format!(
            "its length of {length} bytes exceeds the limit"
        )));
    }
    let records = zstd::bulk::decompress(body, length as usize);
    let mut records = Bytes::from(records.map_err(|error| damaged(error.to_string()))?);
    let mut found = Vec::new();
    while !records.is_empty() {
        let record = next_record(&mut records);
        found.push(record.ok_or_else(|| damaged("a record is truncated".to_owned()))?);
    }
    Ok(found)
}

fn next_record(records: &mut Bytes) -> Option<RawRow> {
    let key_bytes = records.try_get_u32().ok()? as usize;
    let value_bytes = records.try_get_u32().ok()? as usize;
    if records.len() < key_bytes.checked_add(value_bytes)? {
        return None;
    }
    let key = records.split_to(key_bytes);
    Some((key, records.split_to(value_bytes)))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, clippy::indexing_slicing)]

    use std::collections::HashSet;

    use super::*;

    fn row(number: u32, value: &[u8]) -> RawRow {
        let key = Bytes::copy_from_slice(&number.to_be_bytes());
        (key, Bytes::copy_from_slice(value))
    }

    fn packed(rows: &[RawRow]) -> Vec<Bytes> {
        let (mut parts, mut packer) = (Vec::new(), Packer::default());
        for row in rows {
            if packer.push(row) {
                parts.extend(std::mem::take(&mut packer).finish().map(Result::unwrap));
            }
        }
        parts.extend(packer.finish().map(Result::unwrap));
        parts
    }

    #[test]
    fn records_round_trip() {
        let rows = [
            row(1, b"one"),
            row(2, b""),
            row(3, &[7; 9 << 20]),
            row(4, b"four"),
        ];
        let parts = packed(&rows);
        assert_eq!(parts.len(), 2, "a large record ends its part");
        let unpacked = parts
            .iter()
            .flat_map(|part| unpack(&BackupPart::for_bytes(part), part).unwrap());
        assert_eq!(unpacked.collect::<Vec<_>>(), rows);
    }

    #[test]
    fn encoding_matches_golden_bytes() {
        let parts = packed(&[row(1, b"a")]);
        let golden = b"RTBP\x01\0\0\0\0\0\0\0\x0d";
        assert_eq!(parts[0][..HEADER_BYTES], golden[..]);
        let records = zstd::bulk::decompress(&parts[0][HEADER_BYTES..], 13).unwrap();
        assert_eq!(records, b"\0\0\0\x04\0\0\0\x01\0\0\0\x01a");
    }

    #[test]
    fn inserting_a_row_changes_one_or_two_parts() {
        let rows: Vec<RawRow> = (0..40_000).map(|n| row(2 * n, &[n as u8; 500])).collect();
        let before: HashSet<Bytes> = packed(&rows).into_iter().collect();
        let mut changed = rows;
        changed.insert(20_000, row(39_999, &[1; 700]));
        let after = packed(&changed);
        let new = after.iter().filter(|part| !before.contains(*part)).count();
        assert!(
            after.len() > 10 && (1..=2).contains(&new),
            "{new} of {}",
            after.len()
        );
    }

    #[test]
    fn invalid_parts_are_rejected() {
        let good = packed(&[row(1, b"one")]).remove(0);
        let mut newer = good.to_vec();
        newer[4] = 2;
        let mut longer = good.to_vec();
        longer[5] = 1;
        let mut messages = Vec::new();
        for (case, bytes) in [
            ("empty", &b""[..]),
            ("zip", b"PK\x03\x04"),
            ("newer", &newer),
            ("longer", &longer),
            ("truncated", &good[..good.len() - 3]),
        ] {
            let error = unpack(&BackupPart::for_bytes(bytes), bytes).unwrap_err();
            messages.push(format!("{case} => {error}"));
        }
        ringtail_testkit::assert_wording("invalid_parts", messages.join("\n"));
    }
}

//! Records in parts.
//!
//! A part is `RTBP`, a version byte, the length of what follows once it is unpacked (eight bytes, big-endian), and a zstd
//! frame. In it each record is the length of its key and of its value (four bytes each), the key, and the value.
//!
//! Where a part ends is decided by the keys alone, so that rows which did not change lie in parts that did not either,
//! whatever came or went before them.

use bytes::{Buf as _, BufMut, Bytes};
use ringtail_archive::BackupPart;
use ringtail_checkpoint::RawRow;
use xxhash_rust::xxh3::xxh3_64;

use crate::BackupError;

const MAGIC: &[u8] = b"RTBP";
const VERSION: u8 = 1;
const HEADER_BYTES: usize = MAGIC.len() + 1 + 8;
/// No part ends before.
const PART_BYTES_MIN: usize = 128 << 10;
/// Where a part ends by itself, on average.
const PART_BYTES_MEAN: u64 = 1 << 20;
/// Where it ends in any case, but for a record that is larger alone.
const PART_BYTES_MAX: usize = 8 << 20;
/// One record of any size and what came before it.
const UNPACKED_BYTES_MAX: u64 = (1 << 30) + (16 << 20);
/// The fastest: pages are packed already.
const LEVEL: i32 = 1;

/// Gathers records until they are a part.
#[derive(Default)]
pub(crate) struct Packer {
    records: Vec<u8>,
}

impl Packer {
    /// Takes the next record; true when the part is full.
    pub(crate) fn push(&mut self, (key, value): &RawRow) -> bool {
        let records = &mut self.records;
        records.put_u32(key.len() as u32);
        records.put_u32(value.len() as u32);
        records.put_slice(key);
        records.put_slice(value);
        let bytes = records.len();
        let is_end = ends_at(key, (key.len() + value.len()) as u64);
        bytes >= PART_BYTES_MAX || (bytes >= PART_BYTES_MIN && is_end)
    }

    /// The part; none when it would be empty.
    pub(crate) fn finish(self) -> Option<std::io::Result<Bytes>> {
        (!self.records.is_empty()).then(|| pack(&self.records))
    }
}

/// True with a probability that is proportional to the record's size, and always the same for the same record.
fn ends_at(key: &[u8], bytes: u64) -> bool {
    let place = u128::from(xxh3_64(key)) * u128::from(PART_BYTES_MEAN);
    (place >> 64) < u128::from(bytes)
}

fn pack(records: &[u8]) -> std::io::Result<Bytes> {
    let mut part = Vec::with_capacity(HEADER_BYTES + records.len() / 2);
    part.put_slice(MAGIC);
    part.put_u8(VERSION);
    part.put_u64(records.len() as u64);
    part.extend(zstd::bulk::compress(records, LEVEL)?);
    Ok(part.into())
}

/// The records of a part, in their order.
pub(crate) fn unpack(part: &BackupPart, packed: &[u8]) -> Result<Vec<RawRow>, BackupError> {
    let damaged = |what: String| BackupError::Damaged {
        path: part.path(),
        what,
    };
    let mut body = packed.strip_prefix(MAGIC).unwrap_or_default();
    match body.try_get_u8() {
        Ok(VERSION) => {}
        Ok(other) => {
            return Err(damaged(format!(
                "it has version {other}, this binary knows {VERSION}"
            )));
        }
        Err(_) => return Err(damaged("it is no part of a backup".to_owned())),
    }
    let length = body.try_get_u64().unwrap_or(u64::MAX);
    if length > UNPACKED_BYTES_MAX {
        return Err(damaged(format!("{length} bytes are too many")));
    }
    let records = zstd::bulk::decompress(body, length as usize);
    let mut records = Bytes::from(records.map_err(|error| damaged(error.to_string()))?);
    let mut found = Vec::new();
    while !records.is_empty() {
        let record = next_record(&mut records);
        found.push(record.ok_or_else(|| damaged("a record is cut off".to_owned()))?);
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
    fn records_come_back_as_they_went_in() {
        let rows = [
            row(1, b"one"),
            row(2, b""),
            row(3, &[7; 9 << 20]),
            row(4, b"four"),
        ];
        let parts = packed(&rows);
        assert_eq!(parts.len(), 2, "a large one ends its part");
        let unpacked = parts
            .iter()
            .flat_map(|part| unpack(&BackupPart::for_bytes(part), part).unwrap());
        assert_eq!(unpacked.collect::<Vec<_>>(), rows);
    }

    #[test]
    fn the_encoding_is_the_golden_one() {
        let parts = packed(&[row(1, b"a")]);
        let golden = b"RTBP\x01\0\0\0\0\0\0\0\x0d";
        assert_eq!(parts[0][..HEADER_BYTES], golden[..]);
        let records = zstd::bulk::decompress(&parts[0][HEADER_BYTES..], 13).unwrap();
        assert_eq!(records, b"\0\0\0\x04\0\0\0\x01\0\0\0\x01a");
    }

    #[test]
    fn a_row_in_the_middle_changes_one_or_two_parts() {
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
    fn what_is_no_part_is_refused() {
        let good = packed(&[row(1, b"one")]).remove(0);
        let mut newer = good.to_vec();
        newer[4] = 2;
        let mut longer = good.to_vec();
        longer[5] = 1;
        for (bytes, expect) in [
            (&b""[..], "no part"),
            (b"PK\x03\x04", "no part"),
            (&newer, "version 2"),
            (&longer, "too many"),
            (&good[..good.len() - 3], "damaged"),
        ] {
            let error = unpack(&BackupPart::for_bytes(bytes), bytes).unwrap_err();
            assert!(error.to_string().contains(expect), "{error}");
        }
    }
}

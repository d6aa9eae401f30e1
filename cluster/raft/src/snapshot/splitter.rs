//! Content-defined splitting of rows into parts. Boundaries depend only on the keys, so two snapshots of a group share
//! most of their parts, regardless of which rows changed in between.

use bytes::Bytes;

use super::{SNAPSHOT_PART_BYTES_MAX, SnapshotPart};

/// The average number of rows in a part that does not reach the size limit first.
const ROWS_PER_PART: u64 = 256;

/// Collects rows, in ascending key order, into parts.
#[derive(Default)]
pub(super) struct PartSplitter {
    part: SnapshotPart,
    bytes: usize,
}

impl PartSplitter {
    /// Adds a row and returns the completed parts: the previous part if the row does not fit into it, and the current
    /// part if the row is a boundary.
    pub(super) fn push(
        &mut self,
        key: Bytes,
        value: Bytes,
    ) -> impl Iterator<Item = SnapshotPart> + use<> {
        let bytes = key.len() + value.len();
        let full = if self.bytes + bytes > SNAPSHOT_PART_BYTES_MAX {
            self.flush()
        } else {
            None
        };
        let is_boundary = is_part_boundary(&key);
        self.bytes += bytes;
        self.part.rows.push((key, value));
        let ended = is_boundary.then(|| self.take());
        full.into_iter().chain(ended)
    }

    /// Returns the remaining rows as the last part.
    pub(super) fn flush(&mut self) -> Option<SnapshotPart> {
        (!self.part.rows.is_empty()).then(|| self.take())
    }

    fn take(&mut self) -> SnapshotPart {
        self.bytes = 0;
        std::mem::take(&mut self.part)
    }
}

fn is_part_boundary(key: &[u8]) -> bool {
    let hash = blake3::hash(key);
    let (first, _) = hash.as_bytes().split_at(8);
    let number = first
        .iter()
        .fold(0, |number, byte| number << 8 | u64::from(*byte));
    number % ROWS_PER_PART == 0
}

#[cfg(test)]
#[allow(clippy::indexing_slicing, reason = "tests may panic")]
mod tests {
    use std::collections::HashSet;

    use super::super::staged_file::part_bytes;
    use super::*;

    fn parts(rows: impl Iterator<Item = (u32, u32)>) -> Vec<Bytes> {
        let mut splitter = PartSplitter::default();
        let mut parts = Vec::new();
        for (key, value) in rows {
            let (key, value) = (key.to_be_bytes().to_vec(), value.to_be_bytes().to_vec());
            parts.extend(splitter.push(key.into(), value.into()));
        }
        parts.extend(splitter.flush());
        parts
            .iter()
            .map(|part| part_bytes(part).expect("small rows"))
            .collect()
    }

    #[test]
    fn changed_rows_change_only_the_parts_around_them() {
        let rows = |changed: u32| (0..50_000).map(move |key| (key, u32::from(key == changed)));
        let before = parts(rows(u32::MAX));
        assert!((100..400).contains(&before.len()), "{} parts", before.len());
        let known: HashSet<&Bytes> = before.iter().collect();
        let after = parts(rows(20_000));
        let new = after.iter().filter(|part| !known.contains(part)).count();
        assert_eq!(new, 1);
        // Inserting or deleting rows does not move later boundaries.
        let fewer = parts(rows(u32::MAX).filter(|(key, _)| !(20_000..20_010).contains(key)));
        let new = fewer.iter().filter(|part| !known.contains(part)).count();
        assert!((1..=2).contains(&new), "{new} new parts");
    }

    #[test]
    fn parts_with_several_rows_respect_the_size_limit() {
        let mut splitter = PartSplitter::default();
        let sizes = [1, 100, 100_000, 400_000, SNAPSHOT_PART_BYTES_MAX - 4];
        let rows = (0..3_000_u32).map(|key| {
            let size = sizes[(key as usize).wrapping_mul(7) % sizes.len()];
            let size = if key % 50 == 0 { size } else { size.min(100) };
            (
                Bytes::copy_from_slice(&key.to_be_bytes()),
                Bytes::from(vec![7; size]),
            )
        });
        let rows: Vec<_> = rows.collect();
        let mut parts = Vec::new();
        for (key, value) in rows.clone() {
            parts.extend(splitter.push(key, value));
        }
        parts.extend(splitter.flush());
        for part in &parts {
            let bytes = part.rows.iter().map(|(key, value)| key.len() + value.len());
            let bytes: usize = bytes.sum();
            assert!(bytes <= SNAPSHOT_PART_BYTES_MAX, "{bytes} bytes");
        }
        let split_rows: Vec<_> = parts.into_iter().flat_map(|part| part.rows).collect();
        assert_eq!(split_rows, rows);
        assert_eq!(splitter.flush(), None);
    }
}

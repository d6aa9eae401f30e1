//! Splitting values into the chunks that the table stores, and reassembling them.

use bytes::{BufMut as _, Bytes, BytesMut};
use ringtail_proto::HourStart;
use scylla::value::CqlTimestamp;

use super::row_location::{EVENT_IDS, RowLocation, UtcDay};

/// The maximum chunk size. Servers hold several copies of a mutation in memory, and return whole pages of rows.
pub(super) const CHUNK_BYTES_MAX: usize = 256 << 10;
/// The TTL of event id rows. Ids are needed for 74 hours, and each replica splits them into rows differently, so they
/// expire instead of being removed.
const IDS_TTL_SECONDS: i32 = 8 * 86_400;

/// One chunk of a row as it is written.
#[derive(Clone, Debug)]
pub(super) struct WriteCell {
    pub(super) location: RowLocation,
    pub(super) chunk: i32,
    /// The number of chunks in the row.
    pub(super) chunks: i32,
    pub(super) value: Bytes,
    /// The write timestamp. The newest write wins.
    pub(super) write_time: i64,
    /// The TTL in seconds, or 0 for none.
    pub(super) ttl_seconds: i32,
}

/// Splits a row into chunks. A removed row is a single empty chunk.
pub(super) fn split_into_cells(
    location: RowLocation,
    value: Option<Bytes>,
    write_time: i64,
) -> Vec<WriteCell> {
    let mut rest = value.unwrap_or_default();
    let chunks = rest.len().div_ceil(CHUNK_BYTES_MAX).max(1) as i32;
    let cell = |chunk| WriteCell {
        location,
        chunk,
        chunks,
        value: rest.split_to(rest.len().min(CHUNK_BYTES_MAX)),
        write_time,
        ttl_seconds: if location.kind == EVENT_IDS {
            IDS_TTL_SECONDS
        } else {
            0
        },
    };
    (0..chunks).map(cell).collect()
}

/// One chunk of a row as it was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReadCell {
    pub(super) name: ClusteringKey,
    pub(super) chunk: i32,
    pub(super) chunks: i32,
    pub(super) value: Bytes,
    pub(super) write_time: i64,
}

/// The clustering columns that identify a row within its partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ClusteringKey {
    pub(super) generation: i32,
    pub(super) kind: String,
    pub(super) hour: CqlTimestamp,
    pub(super) number: i64,
}

/// A row that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AssembledRow {
    pub(super) name: ClusteringKey,
    pub(super) write_time: i64,
    /// `None` if some chunks are missing or come from another write.
    pub(super) value: Option<Bytes>,
}

impl AssembledRow {
    /// Returns the day that contains the row's hour.
    pub(super) fn day(&self) -> UtcDay {
        UtcDay::containing(HourStart(self.name.hour.0))
    }
}

/// Reassembles rows from cells that are ordered by row, then by chunk.
#[derive(Default)]
pub(super) struct RowAssembler {
    current: Option<(ReadCell, Vec<Bytes>)>,
}

impl RowAssembler {
    /// Adds the next cell. If it starts a new row, returns the previous row.
    pub(super) fn push(&mut self, cell: ReadCell) -> Option<AssembledRow> {
        if let Some((first, values)) = &mut self.current
            && first.name == cell.name
        {
            // Other chunks are left over from an earlier, longer value.
            if cell.write_time == first.write_time && cell.chunk == values.len() as i32 {
                values.push(cell.value);
            }
            return None;
        }
        let found = self.finish();
        let values = match cell.chunk {
            0 => vec![cell.value.clone()],
            _ => Vec::new(),
        };
        self.current = Some((cell, values));
        found
    }

    /// Returns the last row, or `None` if it was removed.
    pub(super) fn finish(&mut self) -> Option<AssembledRow> {
        let (first, values) = self.current.take()?;
        let is_complete = values.len() as i32 == first.chunks;
        let value = is_complete.then(|| joined(values));
        if value.as_ref().is_some_and(Bytes::is_empty) {
            return None;
        }
        Some(AssembledRow {
            name: first.name,
            write_time: first.write_time,
            value,
        })
    }
}

fn joined(mut values: Vec<Bytes>) -> Bytes {
    if values.len() == 1 {
        return values.pop().unwrap_or_default();
    }
    let mut whole = BytesMut::with_capacity(values.iter().map(Bytes::len).sum());
    values.iter().for_each(|value| whole.put_slice(value));
    whole.freeze()
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{SiteGeneration, SiteId, SiteRow};

    use super::*;

    fn written(hour: i64, bytes: usize, write_time: i64) -> Vec<ReadCell> {
        let site = SiteGeneration::first(SiteId(7));
        let location = RowLocation::for_row(site, SiteRow::Rows(HourStart(hour)))
            .expect("the row is mirrored");
        let value = (bytes > 0).then(|| Bytes::from(vec![write_time as u8; bytes]));
        let read = |cell: WriteCell| ReadCell {
            name: ClusteringKey {
                generation: cell.location.generation,
                kind: cell.location.kind.to_owned(),
                hour: cell.location.hour,
                number: cell.location.number,
            },
            chunk: cell.chunk,
            chunks: cell.chunks,
            value: cell.value,
            write_time: cell.write_time,
        };
        split_into_cells(location, value, write_time)
            .into_iter()
            .map(read)
            .collect()
    }

    /// Asserts the length of each row (`None` if incomplete) and its write timestamp.
    fn check(cells: Vec<ReadCell>, expect: &[(Option<usize>, i64)]) {
        let mut assembler = RowAssembler::default();
        let found = cells.into_iter().filter_map(|cell| assembler.push(cell));
        let mut found: Vec<AssembledRow> = found.collect();
        found.extend(assembler.finish());
        let found = found.iter();
        let found = found.map(|found| (found.value.as_ref().map(Bytes::len), found.write_time));
        assert_eq!(found.collect::<Vec<_>>(), expect);
    }

    #[test]
    fn values_of_all_sizes_round_trip_and_empty_ones_are_removed() {
        let sizes = [1, CHUNK_BYTES_MAX, CHUNK_BYTES_MAX + 1, 3 * CHUNK_BYTES_MAX];
        let cells = (0..).zip(sizes);
        let cells = cells.flat_map(|(hour, size)| written(hour, size, 5));
        check(cells.collect(), &sizes.map(|size| (Some(size), 5)));
        check(written(1, 0, 5), &[]);
        check(
            [written(1, 0, 5), written(2, 1, 6)].concat(),
            &[(Some(1), 6)],
        );
    }

    #[test]
    fn chunks_of_an_earlier_longer_value_are_ignored() {
        let mut cells = written(1, 3 * CHUNK_BYTES_MAX, 5);
        cells.splice(..1, written(1, 9, 6));
        check(cells, &[(Some(9), 6)]);
    }

    #[test]
    fn a_row_with_chunks_of_two_writes_has_no_value() {
        let mut mixed = written(1, 2 * CHUNK_BYTES_MAX, 6);
        mixed.splice(1.., written(1, 2 * CHUNK_BYTES_MAX, 5).split_off(1));
        check(mixed, &[(None, 6)]);
        check(
            written(1, 2 * CHUNK_BYTES_MAX, 5).split_off(1),
            &[(None, 5)],
        );
    }
}

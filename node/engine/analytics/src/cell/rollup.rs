//! Rollups, the stored form of cells. A rollup covers all dimensions of an hour, or one dimension of a day or month.

use std::io::Read;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    codec::{decode_table, encode_table},
    table::{CellTable, ROLLUP_VALUES_MAX},
    wire::{ByteReader, ByteWriter, RollupDecodeError},
};
use crate::{
    Dimension,
    compression::{compress, decompress},
};

/// The first byte of a rollup. Version 2 is used only if a revenue sum has an event count, so that older binaries in a
/// ring can read all other rollups.
const ROLLUP_VERSION: u8 = 1;
const ROLLUP_VERSION_REVENUE_COUNTS: u8 = 2;
/// Marks an hour rollup that holds only the total. The hour's rows list its events, and the other dimensions are folded
/// from them on demand. A hash of the rows follows the version, so the rollup's bytes also identify the rows.
const ROLLUP_VERSION_TOTAL_ONLY: u8 = 3;
/// Marks a placeholder for a rollup that an older version discarded. The length and hash of that rollup follow, so the
/// placeholder still identifies it.
const ROLLUP_DISCARDED: u8 = 0xff;
/// The zstd default: a third of the work of level 9 for a tenth more bytes.
const COMPRESSION_LEVEL: i32 = 3;
/// A table that decompresses to more bytes is treated as corrupt.
const TABLE_BYTES_MAX: usize = 64 << 20;
/// Tables up to this total size are compressed as one frame, because small hours are common and each frame costs 13
/// bytes.
const SINGLE_FRAME_BYTES_MAX: usize = 8 << 10;

/// The compression layouts of an hour rollup.
const LAYOUT_SINGLE_FRAME: u8 = 0;
const LAYOUT_FRAME_PER_TABLE: u8 = 1;

/// The cells of all dimensions for one hour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HourRollup {
    /// The non-empty tables, sorted by dimension code.
    tables: Vec<(Dimension, CellTable)>,
}

impl HourRollup {
    /// Creates a rollup from tables in any order. Each dimension may occur only once.
    #[must_use]
    pub fn new(mut tables: Vec<(Dimension, CellTable)>) -> Self {
        tables.retain(|(_, table)| !table.is_empty());
        tables.sort_by_key(|(dimension, _)| dimension.code());
        Self { tables }
    }

    /// Returns the tables, sorted by dimension code.
    #[must_use]
    pub fn tables(&self) -> &[(Dimension, CellTable)] {
        &self.tables
    }

    /// Returns the table of one dimension, or `None` if the dimension has no values.
    #[must_use]
    pub fn table(&self, dimension: Dimension) -> Option<&CellTable> {
        let found = self
            .tables
            .iter()
            .find(|(candidate, _)| *candidate == dimension);
        found.map(|(_, table)| table)
    }

    /// Truncates each table to the number of values that a stored rollup keeps.
    pub(super) fn truncate(self) -> Self {
        let tables = self.tables.into_iter();
        Self {
            tables: tables
                .map(|(dimension, table)| (dimension, table.truncate(ROLLUP_VALUES_MAX)))
                .collect(),
        }
    }

    /// Encodes only an hour's total. The other dimensions can be folded from `rows`.
    pub(crate) fn encode_total(total: CellTable, rows: &[u8]) -> Bytes {
        let mut header = vec![ROLLUP_VERSION_TOTAL_ONLY];
        header.extend_from_slice(&xxh3_64(rows).to_le_bytes());
        Self::new(vec![(Dimension::Total, total)]).encode_with_header(header)
    }

    /// Returns whether the encoded rollup covers the dimension, even if with no values. If it does not, the dimension
    /// must be folded from the hour's rows.
    #[must_use]
    pub fn covers(bytes: &[u8], dimension: Dimension) -> bool {
        match bytes.first() {
            Some(&ROLLUP_VERSION_TOTAL_ONLY) => dimension == Dimension::Total,
            Some(&ROLLUP_DISCARDED) => false,
            _ => true,
        }
    }

    /// Encodes the rollup: version, layout, number of tables, their codes and lengths, and their bytes. Keeps
    /// [`ROLLUP_VALUES_MAX`] values of each dimension and merges the others into the remainder.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        self.encode_with_header(vec![required_version(
            self.tables.iter().map(|(_, table)| table),
        )])
    }

    fn encode_with_header(&self, header: Vec<u8>) -> Bytes {
        let tables: Vec<(u32, Vec<u8>)> = self
            .tables
            .iter()
            .map(|(dimension, table)| {
                let truncated = table.clone().truncate(ROLLUP_VALUES_MAX);
                (dimension.code(), encode_table(&truncated))
            })
            .collect();
        let length: usize = tables.iter().map(|(_, bytes)| bytes.len()).sum();
        let mut rollup = ByteWriter(header);
        if length <= SINGLE_FRAME_BYTES_MAX {
            rollup.bytes(&[LAYOUT_SINGLE_FRAME]);
            rollup.bytes(&pack(&concat_tables(&tables)));
        } else {
            let packed: Vec<(u32, Vec<u8>)> = tables
                .into_iter()
                .map(|(code, bytes)| (code, pack(&bytes)))
                .collect();
            rollup.bytes(&[LAYOUT_FRAME_PER_TABLE]);
            rollup.bytes(&concat_tables(&packed));
        }
        Bytes::from(rollup.0)
    }

    /// Decodes a whole rollup.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a rollup of a supported version.
    pub fn decode(bytes: &[u8]) -> Result<Self, RollupDecodeError> {
        let mut tables = Vec::new();
        for dimension in rollup_dimensions() {
            let table = Self::decode_dimension(bytes, dimension)?;
            tables.extend(table.map(|table| (dimension, table)));
        }
        Ok(Self { tables })
    }

    /// Decodes the table of one dimension and leaves the others compressed. Returns `None` if the dimension has no
    /// values.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a rollup of a supported version.
    pub fn decode_dimension(
        bytes: &[u8],
        dimension: Dimension,
    ) -> Result<Option<CellTable>, RollupDecodeError> {
        let mut reader = ByteReader(bytes);
        check_version(&mut reader)?;
        let precision = CellTable::precision_of(dimension);
        match reader.byte()? {
            LAYOUT_SINGLE_FRAME => {
                let tables = unpack(reader.0)?;
                let table = find_table(&mut ByteReader(&tables), dimension.code())?;
                table
                    .map(|table| decode_table(table, precision))
                    .transpose()
            }
            LAYOUT_FRAME_PER_TABLE => match find_table(&mut reader, dimension.code())? {
                Some(packed) => Ok(Some(decode_table(&unpack(packed)?, precision)?)),
                None => Ok(None),
            },
            _ => Err(RollupDecodeError::Malformed("unknown compression layout")),
        }
    }
}

/// The cells of one dimension over one local day or month.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DimensionRollup {
    /// The cells. A stored rollup has at most [`ROLLUP_VALUES_MAX`] values and a remainder.
    pub table: CellTable,
}

impl DimensionRollup {
    /// Merges tables of the same dimension and keeps the values with the most events. Totals stay exact.
    #[must_use]
    pub fn merge<'a>(
        dimension: Dimension,
        tables: impl IntoIterator<Item = &'a CellTable>,
    ) -> Self {
        let precision = CellTable::precision_of(dimension);
        Self {
            table: CellTable::merge_all(precision, tables).truncate(ROLLUP_VALUES_MAX),
        }
    }

    /// Encodes the rollup: the version, then the compressed table.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut rollup = vec![required_version([&self.table])];
        rollup.extend(pack(&encode_table(&self.table)));
        Bytes::from(rollup)
    }

    /// Decodes the rollup of a dimension.
    ///
    /// # Errors
    ///
    /// Fails if the bytes are not a rollup of a supported version.
    pub fn decode(bytes: &[u8], dimension: Dimension) -> Result<Self, RollupDecodeError> {
        let mut reader = ByteReader(bytes);
        check_version(&mut reader)?;
        let table = decode_table(&unpack(reader.0)?, CellTable::precision_of(dimension))?;
        Ok(Self { table })
    }
}

/// Returns every dimension that a rollup can hold, ordered by code.
pub fn rollup_dimensions() -> impl Iterator<Item = Dimension> {
    let properties = (0..Dimension::PROPERTY_SLOTS).map(Dimension::Property);
    Dimension::ALL.into_iter().chain(properties)
}

fn required_version<'a>(tables: impl IntoIterator<Item = &'a CellTable>) -> u8 {
    if tables.into_iter().any(CellTable::has_revenue_counts) {
        ROLLUP_VERSION_REVENUE_COUNTS
    } else {
        ROLLUP_VERSION
    }
}

fn check_version(reader: &mut ByteReader<'_>) -> Result<(), RollupDecodeError> {
    match reader.byte()? {
        ROLLUP_VERSION | ROLLUP_VERSION_REVENUE_COUNTS => Ok(()),
        ROLLUP_VERSION_TOTAL_ONLY => reader.array::<8>().map(drop),
        found => Err(RollupDecodeError::Version {
            found,
            known: ROLLUP_VERSION_TOTAL_ONLY,
        }),
    }
}

/// Writes the number of tables, the code and length of each, and then their bytes.
fn concat_tables(tables: &[(u32, Vec<u8>)]) -> Vec<u8> {
    let mut writer = ByteWriter::default();
    writer.varint(tables.len() as u64);
    for (code, bytes) in tables {
        writer.varint(u64::from(*code));
        writer.varint(bytes.len() as u64);
    }
    for (_, bytes) in tables {
        writer.bytes(bytes);
    }
    writer.0
}

/// Returns the bytes of the table with this code.
fn find_table<'a>(
    reader: &mut ByteReader<'a>,
    code: u32,
) -> Result<Option<&'a [u8]>, RollupDecodeError> {
    let mut found = None;
    let mut offset = 0_usize;
    for _ in 0..reader.count()? {
        let candidate = reader.varint()?;
        let length = reader.count()?;
        if candidate == u64::from(code) {
            found = Some((offset, length));
        }
        offset = offset
            .checked_add(length)
            .ok_or(RollupDecodeError::Truncated)?;
    }
    let Some((offset, length)) = found else {
        return Ok(None);
    };
    reader.bytes(offset)?;
    reader.bytes(length).map(Some)
}

fn pack(bytes: &[u8]) -> Vec<u8> {
    compress(bytes, COMPRESSION_LEVEL)
}

fn unpack(bytes: &[u8]) -> Result<Vec<u8>, RollupDecodeError> {
    let failed = |error: std::io::Error| RollupDecodeError::Compression(error.to_string());
    let size = zstd::zstd_safe::get_frame_content_size(bytes);
    if let Ok(Some(size)) = size
        && size <= TABLE_BYTES_MAX as u64
    {
        return decompress(bytes, size as usize).map_err(failed);
    }
    let mut decoded = Vec::new();
    zstd::stream::read::Decoder::new(bytes)
        .map_err(failed)?
        .take(TABLE_BYTES_MAX as u64 + 1)
        .read_to_end(&mut decoded)
        .map_err(failed)?;
    if decoded.len() > TABLE_BYTES_MAX {
        return Err(RollupDecodeError::Malformed("a table is too large"));
    }
    Ok(decoded)
}

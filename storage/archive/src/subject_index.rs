//! An index of the people in an `events` object, and of the days and generations in a `visits` object. It lets an
//! erasure skip the objects that it does not affect.
//!
//! The index is a blocked Bloom filter between the last row group and the footer, where Parquet readers ignore it.
//! Parquet's own filters cannot be used, because erasures know only hashes of identifiers. Each block has a checksum,
//! so damage never hides a person. Imports are found by the statistics in the footer instead.

use arrow_array::{RecordBatch, types::Int64Type};
use hashbrown::HashSet;
use parquet::file::metadata::ParquetMetaData;
use ringtail_proto::{Generation, SiteId, UnixMillis, stored::ArchiveObject, subject_hash};
use ringtail_runtime::boxed;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::{
    Archive, ArchiveError, TableKind,
    event::columns::{DictionaryColumn, primitive, u32s, u64s},
};

/// The footer metadata key of the index's offset and number of blocks, which are separated by a comma.
pub(crate) const LOCATION_KEY: &str = "ringtail.subjects";
/// The size of a block's filter. A checksum of four bytes follows it.
const FILTER_BYTES: usize = 60;
const BLOCK_BYTES: u64 = FILTER_BYTES as u64 + 4;
/// With these two values, about one probe in 10,000 is a false positive.
const KEYS_PER_BLOCK: usize = 20;
const BITS_PER_KEY: u64 = 10;

/// A key in an object's index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IndexKey {
    hash: u64,
    /// Whether the hash is that of an import's source, which the filter does not hold.
    is_import: bool,
}

impl IndexKey {
    /// The events of a visitor, including those that have the id as the previous day's. See [`subject_hash::visitor`].
    #[must_use]
    pub fn visitor(site: SiteId, hash: u64) -> Self {
        Self::new(site, b'v', hash.into())
    }

    /// The events with a user id. See [`subject_hash::user`].
    #[must_use]
    pub fn user(site: SiteId, hash: [u8; 16]) -> Self {
        Self::new(site, b'u', u128::from_le_bytes(hash))
    }

    /// The events of an import. See [`subject_hash::import`].
    #[must_use]
    pub const fn import(hash: u64) -> Self {
        Self {
            hash,
            is_import: true,
        }
    }

    /// The visits of the hours that start on the same UTC day as `hour`.
    #[must_use]
    pub fn visits_of_day(site: SiteId, hour: UnixMillis) -> Self {
        Self::new(site, b'd', hour.utc_day().cast_unsigned().into())
    }

    /// The visits of a generation.
    #[must_use]
    pub fn visits_of_generation(site: SiteId, generation: Generation) -> Self {
        Self::new(site, b'g', generation.0.into())
    }

    fn new(site: SiteId, kind: u8, value: u128) -> Self {
        let mut bytes = [kind; 17];
        bytes[1..].copy_from_slice(&value.to_le_bytes());
        Self {
            hash: xxh3_64_with_seed(&bytes, site.0),
            is_import: false,
        }
    }

    /// Returns the key's bits within its block, each as a byte position and a mask.
    fn bits(self) -> impl Iterator<Item = (usize, u8)> {
        (0..BITS_PER_KEY).map(move |seed| {
            let bit = xxh3_64_with_seed(&self.hash.to_le_bytes(), seed) % (8 * FILTER_BYTES as u64);
            (bit as usize / 8, 1 << (bit % 8))
        })
    }
}

/// Collects the keys of an object's rows.
#[derive(Default)]
pub(crate) struct IndexWriter {
    keys: HashSet<IndexKey>,
}

impl IndexWriter {
    /// Adds the keys of some rows. Returns `None` if a column is missing.
    pub(crate) fn add(&mut self, table: TableKind, rows: &RecordBatch) -> Option<()> {
        let sites = u64s(rows, "site")?.values().iter().copied().map(SiteId);
        match table {
            TableKind::Events => {
                for name in ["visitor", "visitor_previous"] {
                    let visitors = sites.clone().zip(u64s(rows, name)?);
                    self.keys.extend(visitors.filter_map(|(site, visitor)| {
                        Some(IndexKey::visitor(site, subject_hash::visitor(visitor?)))
                    }));
                }
                let users = DictionaryColumn::from_batch(rows, "user_id")?;
                let distinct: HashSet<(SiteId, &str)> = sites
                    .enumerate()
                    .filter_map(|(row, site)| Some((site, users.get(row)?)))
                    .collect();
                for (site, user) in distinct {
                    let hash = subject_hash::user(user.as_bytes());
                    self.keys.insert(IndexKey::user(site, hash));
                }
            }
            TableKind::Visits => {
                let hours = primitive::<Int64Type>(rows, table.time_column())?.values();
                let generations = u32s(rows, "generation")?.values();
                for ((site, hour), generation) in sites.zip(hours).zip(generations) {
                    self.keys.extend([
                        IndexKey::visits_of_day(site, UnixMillis(*hour)),
                        IndexKey::visits_of_generation(site, Generation(*generation)),
                    ]);
                }
            }
            TableKind::Changes => {}
        }
        Some(())
    }

    /// Returns the index and the value of [`LOCATION_KEY`] if it is written at `offset`, or `None` if it has no keys.
    pub(crate) fn finish(self, offset: usize) -> Option<(Vec<u8>, String)> {
        let blocks = self.keys.len().div_ceil(KEYS_PER_BLOCK) as u64;
        let mut filters = vec![[0; FILTER_BYTES]; blocks as usize];
        for key in self.keys {
            let filter = filters.get_mut((key.hash % blocks) as usize)?;
            for (byte, mask) in key.bits() {
                *filter.get_mut(byte)? |= mask;
            }
        }
        let mut index = Vec::new();
        for (number, filter) in (0..).zip(&filters) {
            index.extend(filter);
            index.extend(checksum(filter, number, blocks));
        }
        (blocks > 0).then(|| (index, format!("{offset},{blocks}")))
    }
}

impl Archive {
    /// Returns false if the object's index shows that it has none of the keys. Returns true if it has no index, or if the
    /// index or the footer is damaged; a full read of the object then reports the cause.
    ///
    /// # Errors
    /// Fails if the store stays unavailable.
    #[boxed]
    pub async fn may_have_any(
        &self,
        object: &ArchiveObject,
        keys: &[IndexKey],
    ) -> Result<bool, ArchiveError> {
        match self.probe(object, keys).await {
            Err(error @ ArchiveError::Unavailable { .. }) => Err(error),
            probed => Ok(probed.unwrap_or(true)),
        }
    }

    async fn probe(&self, object: &ArchiveObject, keys: &[IndexKey]) -> Result<bool, ArchiveError> {
        let Some(table) = TableKind::from_stored(object.table) else {
            return Ok(true);
        };
        let footer = self.footer(table, object).await?;
        let (imports, keys): (Vec<IndexKey>, Vec<IndexKey>) =
            keys.iter().partition(|key| key.is_import);
        if !imports.is_empty() && may_have_import(footer.metadata(), &imports) {
            return Ok(true);
        }
        if keys.is_empty() {
            return Ok(false);
        }
        let entries = footer.metadata().file_metadata().key_value_metadata();
        let entry =
            entries.and_then(|entries| entries.iter().find(|entry| entry.key == LOCATION_KEY));
        let location =
            entry.and_then(|entry| parse_location(entry.value.as_deref()?, object.bytes));
        let Some((offset, blocks)) = location else {
            return Ok(true);
        };
        let starts = keys
            .iter()
            .map(|key| offset + key.hash % blocks * BLOCK_BYTES);
        let ranges: Vec<_> = starts.map(|start| start..start + BLOCK_BYTES).collect();
        let found = self.read_ranges(object, &ranges).await?;
        let mut probes = keys.iter().zip(&found);
        Ok(found.len() != keys.len() || probes.any(|(key, block)| may_have(block, *key, blocks)))
    }
}

/// Returns false if each row group has no imported events, or only those of one other import.
fn may_have_import(metadata: &ParquetMetaData, imports: &[IndexKey]) -> bool {
    let columns = metadata
        .row_groups()
        .iter()
        .flat_map(|group| group.columns());
    columns
        .filter(|column| column.column_descr().name() == "import_source")
        .any(|column| {
            column
                .statistics()
                .is_none_or(|statistics| match statistics.min_bytes_opt() {
                    Some(source)
                        if statistics.min_is_exact()
                            && statistics.max_bytes_opt() == Some(source) =>
                    {
                        imports.contains(&IndexKey::import(subject_hash::import(source)))
                    }
                    _ => statistics.null_count_opt() != Some(column.num_values().cast_unsigned()),
                })
        })
}

/// Returns the offset and number of blocks of an index, if it lies within the object.
fn parse_location(text: &str, object_bytes: u64) -> Option<(u64, u64)> {
    let (offset, blocks) = text.split_once(',')?;
    let (offset, blocks): (u64, u64) = (offset.parse().ok()?, blocks.parse().ok()?);
    let end = offset.checked_add(blocks.checked_mul(BLOCK_BYTES)?)?;
    (blocks > 0 && end <= object_bytes).then_some((offset, blocks))
}

/// Returns true if the key's block has the key or is damaged.
fn may_have(block: &[u8], key: IndexKey, blocks: u64) -> bool {
    let Some((filter, stored)) = block.split_at_checked(FILTER_BYTES) else {
        return true;
    };
    let is_set = |(byte, mask): (usize, u8)| filter.get(byte).is_none_or(|byte| byte & mask != 0);
    stored != checksum(filter, key.hash % blocks, blocks) || key.bits().all(is_set)
}

/// The checksum also covers the block's position, so that a damaged location is detected too.
fn checksum(filter: &[u8], number: u64, blocks: u64) -> [u8; 4] {
    (xxh3_64_with_seed(filter, blocks << 32 | number) as u32).to_le_bytes()
}

//! Queries that read only an object's footer and page index.

use bytes::Bytes;
use parquet::{
    errors::ParquetError,
    file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataReader},
};
use ringtail_proto::stored::ArchiveObject;
use ringtail_runtime::boxed;

use crate::{
    archive::Archive, error::ArchiveError, pruning::Pruner, selection::ArchiveSelection,
    table::TableKind,
};

/// The size of the first read, which covers the footer and page index of most objects.
const END_BYTES: u64 = 64 << 10;
/// The maximum number of reads. Footer and page index need at most two further reads, because the footer locates the
/// index.
const READS_MAX: usize = 4;

/// Returns, for each selection, whether the object may contain selected rows. Only statistics are read, so true may be
/// a false positive. An object whose footer cannot be parsed yields true.
///
/// # Errors
/// Fails if the object is missing or the store stays unavailable.
#[boxed]
pub async fn may_contain(
    archive: &Archive,
    object: &ArchiveObject,
    selections: &[ArchiveSelection],
) -> Result<Vec<bool>, ArchiveError> {
    let metadata = metadata(archive, object).await?;
    let known = TableKind::from_stored(object.table).zip(metadata.as_ref());
    let matches = selections.iter().map(|selection| {
        let Some((table, metadata)) = known else {
            return true;
        };
        let pruning = Pruner {
            metadata,
            table,
            selection,
        };
        pruning.pages(&pruning.row_groups()).row_count() > 0
    });
    Ok(matches.collect())
}

/// Reads the Parquet metadata. Returns `None` if it cannot be parsed; a full read of the object reports the cause.
async fn metadata(
    archive: &Archive,
    object: &ArchiveObject,
) -> Result<Option<ParquetMetaData>, ArchiveError> {
    let mut read_bytes = END_BYTES;
    for _ in 0..READS_MAX {
        let end = archive.read_end(object, read_bytes).await?;
        match parse(&end, object.bytes) {
            Ok(metadata) => return Ok(Some(metadata)),
            Err(ParquetError::NeedMoreData(needed)) if needed as u64 > read_bytes => {
                read_bytes = needed as u64;
            }
            Err(_) => return Ok(None),
        }
    }
    Ok(None)
}

fn parse(end: &Bytes, object_bytes: u64) -> Result<ParquetMetaData, ParquetError> {
    let mut reader = ParquetMetaDataReader::new().with_page_index_policy(PageIndexPolicy::Required);
    reader.try_parse_sized(end, object_bytes)?;
    reader.finish()
}

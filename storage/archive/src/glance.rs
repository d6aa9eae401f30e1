//! What the end of an object tells, without its rows.

use bytes::Bytes;
use parquet::{
    errors::ParquetError,
    file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataReader},
};
use ringtail_proto::stored::ArchiveObject;
use ringtail_runtime::boxed;

use crate::{
    archive::Archive, error::ArchiveError, pruning::Pruning, selection::Selection, table::Table,
};

/// What is read first: footer and page index of most objects.
const END_BYTES: u64 = 64 << 10;
/// Footer and page index need at most two more reads: one tells where the other begins.
const READS_MAX: usize = 4;

/// For each selection whether the object may have selected rows. It reads statistics only, so that true may be a false alarm;
/// what cannot be understood may hold anything.
///
/// # Errors
/// When the object is missing or the store stays unavailable.
#[boxed]
pub async fn may_hold(
    archive: &Archive,
    object: &ArchiveObject,
    selections: &[Selection],
) -> Result<Vec<bool>, ArchiveError> {
    let metadata = metadata(archive, object).await?;
    let known = Table::from_stored(object.table).zip(metadata.as_ref());
    let may_hold = selections.iter().map(|selection| {
        let Some((table, metadata)) = known else {
            return true;
        };
        let pruning = Pruning {
            metadata,
            table,
            selection,
        };
        pruning.pages(&pruning.row_groups()).row_count() > 0
    });
    Ok(may_hold.collect())
}

/// None when it cannot be understood: whoever reads all of the object learns why.
async fn metadata(
    archive: &Archive,
    object: &ArchiveObject,
) -> Result<Option<ParquetMetaData>, ArchiveError> {
    let mut wanted = END_BYTES;
    for _ in 0..READS_MAX {
        let end = archive.read_end(object, wanted).await?;
        match parse(&end, object.bytes) {
            Ok(metadata) => return Ok(Some(metadata)),
            Err(ParquetError::NeedMoreData(needed)) if needed as u64 > wanted => {
                wanted = needed as u64;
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

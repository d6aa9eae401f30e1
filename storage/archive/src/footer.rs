//! Queries that read only an object's footer and page index.

use ringtail_proto::stored::ArchiveObject;
use ringtail_runtime::boxed;

use crate::{
    archive::Archive, error::ArchiveError, pruning::Pruner, selection::ArchiveSelection,
    table::TableKind,
};

/// Returns, for each selection, whether the object may contain selected rows. Only statistics are read, so true may be
/// a false positive. A damaged object, or one of a newer version, yields true; a full read of it reports the cause.
///
/// # Errors
/// Fails if the object is missing or the store stays unavailable.
#[boxed]
pub async fn may_contain(
    archive: &Archive,
    object: &ArchiveObject,
    selections: &[ArchiveSelection],
) -> Result<Vec<bool>, ArchiveError> {
    let unknown = vec![true; selections.len()];
    let Some(table) = TableKind::from_stored(object.table) else {
        return Ok(unknown);
    };
    let footer = match archive.footer(table, object).await {
        Err(ArchiveError::Damaged { .. } | ArchiveError::Newer { .. }) => return Ok(unknown),
        footer => footer?,
    };
    let matches = selections.iter().map(|selection| {
        let pruning = Pruner {
            metadata: footer.metadata(),
            table,
            selection,
        };
        pruning.pages(&pruning.row_groups()).row_count() > 0
    });
    Ok(matches.collect())
}

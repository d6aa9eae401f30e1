//! Builds the link index in the background, keeps it current at each checkpoint, and checks it.

use std::{collections::BTreeSet, ops::ControlFlow};

use ringtail_proto::{RowReader, RowWrite, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use super::entries::{ENTRY_ROWS, Entries, Entry, LinkRow, Progress, rows_of};
use crate::{
    StateError,
    ledger::{
        links::{LINK_ROWS, Links, decode_links},
        table::encode,
    },
};

/// The number of rows of each kind from which the number of links is estimated.
const SAMPLE_ROWS: usize = 100;

/// Computes one step of building a site's index, with about `step_rows` rows. Call it until it returns no writes. A site with fewer
/// than about `links_min` links gets no index. It requires feature level 15.
///
/// # Errors
/// Fails if a row of the ledger cannot be read.
pub fn build_link_index(
    rows: &dyn RowReader,
    links_min: usize,
    step_rows: usize,
) -> Result<Vec<RowWrite>, StateError> {
    discard_if_damaged(match Progress::load(rows)? {
        None if estimate_links(rows)? >= links_min => add_rows(rows, LinkRow::FIRST, step_rows),
        None | Some(Progress::Complete) => Ok(Vec::new()),
        Some(Progress::Building(first)) => add_rows(rows, first, step_rows),
        Some(Progress::Discarded) => delete_rows(rows, step_rows),
    })
}

fn add_rows(
    rows: &dyn RowReader,
    first: LinkRow,
    step_rows: usize,
) -> Result<Vec<RowWrite>, StateError> {
    let (mut new, mut work, mut progress) = (BTreeSet::new(), 0, Progress::Complete);
    for (from, to) in LINK_ROWS
        .into_iter()
        .filter(|(_, to)| *to >= first.site_row())
    {
        for_each_row((from.max(first.site_row()), to), rows, |row, links| {
            if work >= step_rows {
                progress = Progress::Building(row);
                return ControlFlow::Break(());
            }
            work += links.len().max(1);
            new.extend(row.entries(&links));
            ControlFlow::Continue(())
        })?;
        if progress != Progress::Complete {
            break;
        }
    }
    let mut entries = Entries::default();
    new.into_iter()
        .try_for_each(|(id, entry)| entries.insert(id, entry, rows))?;
    let mut writes = entries.into_writes();
    writes.push(progress.write());
    Ok(writes)
}

fn delete_rows(rows: &dyn RowReader, step_rows: usize) -> Result<Vec<RowWrite>, StateError> {
    let mut writes = Vec::new();
    rows.range(ENTRY_ROWS.0, ENTRY_ROWS.1, &mut |row, _| {
        writes.push(RowWrite { row, value: None });
        if writes.len() < step_rows {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    })?;
    if writes.is_empty() {
        writes.push(Progress::Building(LinkRow::FIRST).write());
    }
    Ok(writes)
}

/// Replaces a batch's writes to the index with those that follow from its other writes and the stored rows.
pub(crate) fn update_link_index(
    rows: &dyn RowReader,
    writes: &mut Vec<RowWrite>,
) -> Result<(), StateError> {
    writes.retain(|it| !matches!(it.row, SiteRow::LinkIndex(..)));
    if writes.iter().all(|it| LinkRow::of(it.row).is_none()) {
        return Ok(());
    }
    let Some(progress) = Progress::load(rows)? else {
        return Ok(());
    };
    let ([removed, added], mut entries) = (changed_entries(rows, writes)?, Entries::default());
    let updated = removed
        .iter()
        .try_for_each(|(id, entry)| entries.remove(*id, *entry, rows))
        .and_then(|()| {
            added
                .iter()
                .try_for_each(|(id, entry)| entries.insert(*id, *entry, rows))
        });
    match updated {
        Ok(()) if progress != Progress::Discarded => writes.extend(entries.into_writes()),
        Ok(()) | Err(StateError::Row { .. }) => {
            // The ids of an erased person must not wait for the deletion of the whole index.
            let stale = BTreeSet::from_iter(
                removed
                    .into_iter()
                    .flat_map(|(id, entry)| rows_of(id, entry)),
            );
            writes.extend(stale.into_iter().map(|row| RowWrite { row, value: None }));
            writes.push(Progress::Discarded.write());
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Returns the entries that a batch removes, and those that it adds.
fn changed_entries(
    rows: &dyn RowReader,
    writes: &[RowWrite],
) -> Result<[Vec<(u64, Entry)>; 2], StateError> {
    let (mut removed, mut added) = (Vec::new(), Vec::new());
    for (row, write) in writes
        .iter()
        .filter_map(|it| Some((LinkRow::of(it.row)?, it)))
    {
        let entries_in = |value: Option<&[u8]>| {
            let links = value
                .map(|bytes| decode_links(write.row, bytes))
                .transpose()?;
            Ok::<_, StateError>(row.entries(&links.unwrap_or_default()))
        };
        let (old, new) = (
            entries_in(rows.get(write.row)?.as_deref())?,
            entries_in(write.value.as_deref())?,
        );
        removed.extend(old.difference(&new));
        added.extend(new.difference(&old));
    }
    Ok([removed, added])
}

/// Returns the write that discards a complete index if it differs from the ledger.
///
/// # Errors
/// Fails if a row of the ledger cannot be read.
pub fn check_link_index(rows: &dyn RowReader) -> Result<Vec<RowWrite>, StateError> {
    if Progress::load(rows)? != Some(Progress::Complete) {
        return Ok(Vec::new());
    }
    let (mut difference, hash) = (0_u64, |entry: (u64, Entry)| xxh3_64(&encode(&entry)));
    for range in LINK_ROWS {
        for_each_row(range, rows, |row, links| {
            difference = row
                .entries(&links)
                .into_iter()
                .map(hash)
                .fold(difference, u64::wrapping_add);
            ControlFlow::Continue(())
        })?;
    }
    let read = Entries::default().for_each(ENTRY_ROWS, rows, |id, entry| {
        difference = difference.wrapping_sub(hash((id, entry)))
    });
    discard_if_damaged(
        read.map(|()| Vec::from_iter((difference != 0).then(|| Progress::Discarded.write()))),
    )
}

/// Replaces the error about a damaged row of the index with the write that discards the index.
fn discard_if_damaged(
    writes: Result<Vec<RowWrite>, StateError>,
) -> Result<Vec<RowWrite>, StateError> {
    match writes {
        Err(StateError::Row {
            row: SiteRow::LinkIndex(..),
            ..
        }) => Ok(vec![Progress::Discarded.write()]),
        writes => writes,
    }
}

/// Estimates the number of stored links from the first rows of each kind. Their keys are hashes, so those rows are a random sample.
pub(super) fn estimate_links(rows: &dyn RowReader) -> Result<usize, StateError> {
    let mut total = 0.0;
    for range in LINK_ROWS {
        let (mut sampled_rows, mut links, mut share) = (0, 0, 1.0);
        for_each_row(range, rows, |row, own| {
            if sampled_rows == SAMPLE_ROWS {
                share = row.key() as f64 / u64::MAX as f64;
                return ControlFlow::Break(());
            }
            (sampled_rows, links) = (sampled_rows + 1, links + own.len());
            ControlFlow::Continue(())
        })?;
        total += links as f64 / share;
    }
    Ok(total as usize)
}

/// Visits the stored rows of a range with their links, in order, until `each` breaks.
fn for_each_row(
    (from, to): (SiteRow, SiteRow),
    rows: &dyn RowReader,
    mut each: impl FnMut(LinkRow, Links) -> ControlFlow<()>,
) -> Result<(), StateError> {
    let mut outcome = Ok(());
    rows.range(
        from,
        to,
        &mut |row, bytes| match decode_links(row, &bytes) {
            Ok(links) => LinkRow::of(row).map_or(ControlFlow::Continue(()), |row| each(row, links)),
            Err(error) => {
                outcome = Err(error);
                ControlFlow::Break(())
            }
        },
    )?;
    outcome
}

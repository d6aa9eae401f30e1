//! Full verification of an object against the manifest.

use std::fmt;

use bytes::Bytes;
use ringtail_proto::stored::ArchiveObject;
use ringtail_runtime::boxed;

use crate::{
    archive::{Archive, path_of},
    error::ArchiveError,
    object_path::ObjectPath,
    object_reader::ObjectReader,
    pruning::bounds,
    table::{SortKey, TableKind},
};

/// A summary of an object that passed verification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedObject {
    /// The object's parsed path.
    pub path: ObjectPath,
    /// The number of rows, all of which were read and found in order.
    pub rows: u64,
    /// The size in bytes.
    pub bytes: u64,
    /// The number of row groups, whose statistics all match their rows.
    pub row_groups: usize,
}

impl fmt::Display for VerifiedObject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            path,
            rows,
            bytes,
            row_groups,
        } = self;
        write!(
            formatter,
            "{path}: {rows} rows in {row_groups} row groups, {bytes} bytes, hash verified"
        )
    }
}

/// Reads a whole object and verifies its size, hash, footer, rows and row order, and that its statistics and manifest
/// entry match the rows.
///
/// # Errors
/// Returns [`ArchiveError::Missing`], [`ArchiveError::Damaged`] with the mismatch, or [`ArchiveError::Newer`], or fails
/// if the store stays unavailable.
#[boxed]
pub async fn verify(
    archive: &Archive,
    object: &ArchiveObject,
) -> Result<VerifiedObject, ArchiveError> {
    let bytes = archive.get(object).await?;
    let owned_object = object.clone();
    let task = ringtail_runtime::spawn_background(move || verify_bytes(&owned_object, bytes));
    match task.await {
        Ok(outcome) => outcome,
        Err(error) => Err(ArchiveError::damaged(path_of(object)?, error)),
    }
}

/// The ranges of sites, times and log indexes that rows cover.
#[derive(Clone, Copy)]
struct Span {
    sites: (u64, u64),
    times: (i64, i64),
    indexes: (u64, u64),
}

impl Span {
    const fn from_key((site, time, index, ..): SortKey) -> Self {
        Self {
            sites: (site, site),
            times: (time, time),
            indexes: (index, index),
        }
    }

    fn merged_with(self, other: Self) -> Self {
        fn union_bounds<T: Ord>(one: (T, T), other: (T, T)) -> (T, T) {
            (one.0.min(other.0), one.1.max(other.1))
        }
        Self {
            sites: union_bounds(self.sites, other.sites),
            times: union_bounds(self.times, other.times),
            indexes: union_bounds(self.indexes, other.indexes),
        }
    }
}

fn verify_bytes(object: &ArchiveObject, bytes: Bytes) -> Result<VerifiedObject, ArchiveError> {
    let text = path_of(object)?;
    let damaged = |message: &str| ArchiveError::damaged(text, message);
    let path =
        ObjectPath::parse(text).ok_or_else(|| damaged("its path is not a valid object path"))?;
    if TableKind::from_stored(object.table) != Some(path.table)
        || (path.first.0, path.last.0) != (object.first_index, object.last_index)
        || !object.hash.starts_with(&path.hash)
    {
        return Err(damaged("its path does not match the manifest"));
    }
    let reader = ObjectReader::open(text, path.table, bytes)?;
    let mut last: Option<SortKey> = None;
    let (mut rows, mut span) = (0, None);
    let row_groups = reader.metadata().row_groups();
    for position in 0..row_groups.len() {
        let group = verify_group(&reader, position, &mut last, &mut rows, text)?;
        span = Some(span.map_or(group, |span: Span| span.merged_with(group)));
    }
    let span = span.ok_or_else(|| damaged("it has no rows"))?;
    let declared = Span {
        sites: (object.first_site, object.last_site),
        times: (object.first_ms, object.last_ms),
        indexes: (object.first_index, object.last_index),
    };
    if rows != object.rows || !is_same(span, declared) {
        return Err(damaged("its rows do not match the manifest"));
    }
    Ok(VerifiedObject {
        path,
        rows,
        bytes: object.bytes,
        row_groups: row_groups.len(),
    })
}

fn verify_group(
    reader: &ObjectReader,
    position: usize,
    last: &mut Option<SortKey>,
    rows: &mut u64,
    path: &str,
) -> Result<Span, ArchiveError> {
    let mut found: Option<Span> = None;
    for batch in reader.group(position)? {
        for key in reader.keys_of(&batch?)? {
            if last.is_some_and(|last| key < last) {
                let message = format!("row {rows} is out of order");
                return Err(ArchiveError::damaged(path, message));
            }
            *last = Some(key);
            *rows += 1;
            let row = Span::from_key(key);
            found = Some(found.map_or(row, |span| span.merged_with(row)));
        }
    }
    let damaged =
        |message: &str| ArchiveError::damaged(path, format!("row group {position}: {message}"));
    let found = found.ok_or_else(|| damaged("it is empty"))?;
    match span_from_footer(reader, position) {
        Some(declared) if is_same(found, declared) => Ok(found),
        Some(_) => Err(damaged("its statistics do not match its rows")),
        None => Err(damaged("its statistics are missing")),
    }
}

fn span_from_footer(reader: &ObjectReader, position: usize) -> Option<Span> {
    let group = reader.metadata().row_groups().get(position)?;
    let unsigned = |name| {
        let (low, high) = bounds(reader.metadata(), group, name)?;
        Some((low as u64, high as u64))
    };
    Some(Span {
        sites: unsigned("site")?,
        times: bounds(reader.metadata(), group, reader.table().time_column())?,
        indexes: unsigned("log_index")?,
    })
}

fn is_same(one: Span, other: Span) -> bool {
    (one.sites, one.times, one.indexes) == (other.sites, other.times, other.indexes)
}

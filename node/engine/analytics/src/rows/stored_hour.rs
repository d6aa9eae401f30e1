//! The stored rows of one local hour. They are self-contained: the hour's cells can be folded and its event runs
//! rebuilt from them alone.
//!
//! Layout: a version byte; the length of the minutes as a little-endian u32; the minutes as postcard, compressed with
//! zstd since version 3; and the visits with their dictionary, [by column](super::hour_columns) or, in version 1, as
//! postcard compressed with zstd.

use std::{borrow::Cow, ops::RangeInclusive};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{
    error::{RowError, damaged},
    event_columns::BUSY_EVENTS_MIN,
    framing::{pack, pack_bytes, pack_plain, strip_version, unpack},
    hour_columns::{read_rows, write_rows},
    hour_layout::HourSection,
    hour_rows::{HourRows, RemainderCounts},
    minute::{Minute, Minutes, StoredMinute},
    packed_values::{pack_values, unpack_for_fold, unpack_values},
    sections::{Sections, pack_sections},
    stored_row::StoredRow,
    stored_values::StoredDictionary,
    stored_values::{StoredValues, ValuesWriter},
    version_1::RowV1,
};
use crate::{
    CellTable, Dimension, HitSelection, HourRollup, ROLLUP_VALUES_MAX, fold_dimension, fold_hour,
    interner::Interner, values::Values, visit::segment::VisitSegment,
};

/// The supported versions of an hour's rows. Version 2 adds event lists. Older binaries in a ring read only version 1.
const ROWS_VERSIONS: RangeInclusive<u8> = 1..=DENSE_COLUMNS;
const BY_COLUMN: u8 = 2;
/// Like version 2, with compressed minutes, because a visitor's hash repeats in every minute of the visit.
const PACKED_MINUTES: u8 = 3;
/// Like version 3, with [dense columns](super::dense_columns) for busy hours.
const DENSE_COLUMNS: u8 = 4;
/// Shorter minute data is not compressed because it barely shrinks.
const PACKED_MINUTES_BYTES_MIN: usize = 512;
const COMPRESSION_LEVEL: i32 = 3;
/// The rows of one hour with their dictionary.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredHour {
    pub(crate) interner: Interner,
    pub(crate) remainder_counts: RemainderCounts,
    pub(crate) minutes: Minutes,
    pub(crate) rows: Vec<StoredRow>,
}

#[derive(Serialize, Deserialize)]
struct BodyV1 {
    values: StoredValues,
    remainder_counts: RemainderCounts,
    rows: Vec<RowV1>,
}

impl StoredHour {
    /// Reads the rows of an hour.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        let (_, packed) = split_minutes_and_visits(bytes)?;
        let mut interner = Interner::default();
        let (mut translation, remainder_counts, mut rows) = if is_by_column(bytes) {
            let sections = Sections::read(&Bytes::copy_from_slice(packed))?;
            let (values, remainder_counts) =
                unpack_values(&sections.unpack(HourSection::Dictionary as usize)?)?;
            (
                values.load(&mut interner),
                remainder_counts,
                read_rows(&sections)?,
            )
        } else {
            let body: BodyV1 = postcard::from_bytes(&unpack(packed)?).map_err(damaged)?;
            let rows = body.rows.into_iter().map(RowV1::into_row).collect();
            (body.values.load(&mut interner), body.remainder_counts, rows)
        };
        for row in &mut rows {
            row.remap(&mut translation);
        }
        Ok(Self {
            interner,
            remainder_counts,
            minutes: read_minutes(bytes)?,
            rows,
        })
    }

    /// Encodes the hour. Equal content gives equal bytes.
    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = ValuesWriter::new(self.interner.values());
        for row in &self.rows {
            row.collect(&mut writer);
        }
        let dictionary = writer.finish();
        let mut rows = self.rows.clone();
        for row in &mut rows {
            row.remap(&mut writer);
        }
        rows.sort_by_key(|row| (row.segment.first, row.run_first_ms));
        let old_rows: Option<Vec<RowV1>> = rows.iter().map(RowV1::from_row).collect();
        let (version, body) = match old_rows {
            Some(rows) => {
                let body = BodyV1 {
                    values: dictionary.values,
                    remainder_counts: self.remainder_counts.clone(),
                    rows,
                };
                (*ROWS_VERSIONS.start(), pack(&body, COMPRESSION_LEVEL))
            }
            None => {
                rows.sort_by_key(|row| row.segment.first.visitor);
                let sections = write_rows(&rows, pack_values(&dictionary, &self.remainder_counts));
                let body = pack_sections(&sections, COMPRESSION_LEVEL);
                let events: usize = rows.iter().map(|row| row.segment.list.len()).sum();
                if events >= BUSY_EVENTS_MIN {
                    (DENSE_COLUMNS, body)
                } else {
                    (BY_COLUMN, body)
                }
            }
        };
        let minutes = self.minutes_bytes();
        let version = if version == BY_COLUMN && minutes.len() >= PACKED_MINUTES_BYTES_MIN {
            PACKED_MINUTES
        } else {
            version
        };
        let minutes = if version >= PACKED_MINUTES {
            pack_bytes(&minutes, COMPRESSION_LEVEL)
        } else {
            minutes
        };
        let mut bytes = vec![version];
        bytes.extend_from_slice(&(minutes.len() as u32).to_le_bytes());
        bytes.extend_from_slice(&minutes);
        bytes.extend_from_slice(&body);
        bytes.into()
    }

    /// Returns whether the rows list their events. If so, the rollup can omit everything that can be folded from them.
    pub(crate) fn lists_events(&self) -> bool {
        let mut segments = self.rows.iter().map(|row| &row.segment);
        segments.any(|segment| !segment.list.is_unlisted())
    }

    /// Returns the encoded rollup of the hour. `encoded` is the result of [`Self::encode`].
    pub(crate) fn rollup(&self, encoded: &[u8], sketch_key: u64) -> Bytes {
        if self.lists_events() {
            let rows = self.hour_rows(HitSelection::Of(Dimension::Total));
            let total = fold_dimension(rows.iter(), &rows, Dimension::Total, sketch_key);
            HourRollup::encode_total(total, encoded)
        } else {
            let rows = self.hour_rows(HitSelection::All);
            fold_hour(rows.iter(), &rows, sketch_key).encode()
        }
    }

    /// Returns a canonical encoding of each row, which uses value strings instead of ids and so depends only on the
    /// row's content.
    pub(crate) fn canonical_rows(&self) -> impl Iterator<Item = Vec<u8>> {
        self.rows.iter().map(|row| {
            let mut writer = ValuesWriter::new(self.interner.values());
            row.collect(&mut writer);
            let values = writer.finish();
            let mut row = row.clone();
            row.remap(&mut writer);
            pack_plain(&(values, row))
        })
    }

    /// Encodes the minutes.
    pub(crate) fn minutes_bytes(&self) -> Vec<u8> {
        pack_plain(&self.minutes.to_stored())
    }

    /// Converts the rows to the form from which cells are folded.
    fn hour_rows(&self, selection: HitSelection) -> HourRows {
        HourRows::from_stored(
            &self.rows,
            self.interner.values(),
            self.remainder_counts.clone(),
            selection,
        )
    }
}

impl HourRows {
    fn from_stored(
        stored: &[StoredRow],
        values: &Values,
        remainder_counts: RemainderCounts,
        selection: HitSelection,
    ) -> Self {
        let mut rows = Self::new(values.clone(), remainder_counts);
        for row in stored {
            if let Some((sums, facts)) = row.sums_and_facts(values, selection) {
                rows.push(&sums, &facts, selection);
            }
        }
        rows
    }

    /// Reads a stored [`ringtail_proto::SiteRow::Rows`].
    ///
    /// # Errors
    ///
    /// Fails if the row is corrupt or has a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        Self::decode_selected(bytes, HitSelection::All, |_| true)
    }

    /// Like [`Self::decode`], for some hits and segments. A fold adds no values, so it does not need the index that [`StoredHour`] builds for them.
    pub(crate) fn decode_selected(
        bytes: &[u8],
        selection: HitSelection,
        is_included: impl Fn(&VisitSegment) -> bool,
    ) -> Result<Self, RowError> {
        if !is_by_column(bytes) {
            let mut hour = StoredHour::decode(bytes)?;
            hour.rows.retain(|it| is_included(&it.segment));
            return Ok(hour.hour_rows(selection));
        }
        let sections = Sections::read(&Bytes::copy_from_slice(split_minutes_and_visits(bytes)?.1))?;
        let (values, remainder_counts) = unpack_for_fold(
            &sections.unpack(HourSection::Dictionary as usize)?,
            selection,
        )?;
        let mut rows = read_rows(&sections)?;
        rows.retain(|it| is_included(&it.segment));
        Ok(Self::from_stored(
            &rows,
            &values,
            remainder_counts,
            selection,
        ))
    }
}

/// Folds a stored [`ringtail_proto::SiteRow::Rows`] into the cells of one dimension, truncated as in a rollup.
///
/// # Errors
///
/// Fails if the row is corrupt or has a newer version.
pub fn fold_row(row: &[u8], dimension: Dimension, sketch_key: u64) -> Result<CellTable, RowError> {
    let rows = HourRows::decode_selected(row, HitSelection::Of(dimension), |_| true)?;
    let table = fold_dimension(rows.iter(), &rows, dimension, sketch_key);
    Ok(table.truncate(ROLLUP_VALUES_MAX))
}

/// Reads only the minutes of a stored [`ringtail_proto::SiteRow::Rows`], as pairs of minute number and totals.
///
/// # Errors
///
/// Fails if the row is corrupt or has a newer version.
pub fn decode_minutes(bytes: &[u8]) -> Result<Vec<(u8, Minute)>, RowError> {
    let minutes = read_minutes(bytes)?;
    Ok(minutes
        .iter()
        .map(|(number, minute)| (number, minute.clone()))
        .collect())
}

/// Returns whether a stored [`ringtail_proto::SiteRow::Rows`] has events that were counted before event lists existed.
/// Filters cannot see these events.
///
/// # Errors
///
/// Fails if the row is corrupt or has a newer version.
pub fn has_unlisted_events(row: &[u8]) -> Result<bool, RowError> {
    let hour = StoredHour::decode(row)?;
    let unlisted = hour
        .rows
        .iter()
        .filter(|row| row.segment.list.is_unlisted());
    let mut sums = unlisted.filter_map(|row| row.segment.sums.as_ref());
    Ok(sums.any(|segment| segment.sums.events > 0))
}

/// Decodes only the dictionary of a row. Returns `None` if the row does not store its visits by column.
pub(crate) fn stored_dictionary(
    row: &Bytes,
) -> Result<Option<(StoredDictionary, RemainderCounts)>, RowError> {
    if !is_by_column(row) {
        return Ok(None);
    }
    let sections = Sections::read(&row.slice_ref(split_minutes_and_visits(row)?.1))?;
    unpack_values(&sections.unpack(HourSection::Dictionary as usize)?).map(Some)
}

/// Returns whether the row stores its visits by column.
pub(crate) fn is_by_column(row: &[u8]) -> bool {
    matches!(row, [BY_COLUMN..=DENSE_COLUMNS, ..])
}

/// Splits a row into its minutes and its visits.
pub(crate) fn split_minutes_and_visits(bytes: &[u8]) -> Result<(&[u8], &[u8]), RowError> {
    let rest = strip_version(bytes, ROWS_VERSIONS)?;
    let (len, rest) = rest.split_first_chunk::<4>().ok_or(RowError::Truncated)?;
    let len = u32::from_le_bytes(*len) as usize;
    rest.split_at_checked(len).ok_or(RowError::Truncated)
}

fn read_minutes(row: &[u8]) -> Result<Minutes, RowError> {
    let (minutes, _) = split_minutes_and_visits(row)?;
    let minutes: Cow<'_, [u8]> = match row {
        [PACKED_MINUTES | DENSE_COLUMNS, ..] => unpack(minutes)?.into(),
        _ => minutes.into(),
    };
    let rows: Vec<StoredMinute> = postcard::from_bytes(&minutes).map_err(damaged)?;
    Minutes::from_stored(rows).ok_or_else(|| RowError::Damaged {
        reason: "the visitor set of a minute is invalid".to_owned(),
    })
}

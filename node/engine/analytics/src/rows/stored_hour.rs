//! The stored rows of one local hour. They are self-contained: the hour's cells can be folded and its event runs
//! rebuilt from them alone.
//!
//! Layout: a version byte; the length of the minutes as a little-endian u32; the minutes as postcard, compressed with
//! zstd since version 3; and the visits with their dictionary, [by column](super::hour_columns) or, in version 1, as
//! postcard compressed with zstd.

use std::{borrow::Cow, ops::RangeInclusive};

use bytes::Bytes;
use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    event_columns::BUSY_EVENTS_MIN,
    hour_columns::{HourSection, read_rows, write_rows},
    hour_rows::{HitSelection, HourRows, RemainderCounts},
    minute::{Minute, Minutes, StoredMinute},
    packed_values::{pack_values, unpack_values},
    sections::{Sections, pack_sections},
    stored_values::{StoredDictionary, StoredValues, ValuesWriter},
    version_1::{RowV1, RunV1, RunsV1},
};
use crate::{
    CellTable, Dimension, ROLLUP_VALUES_MAX, Values,
    compression::{compress, decompress},
    fold_dimension,
    interner::Interner,
    visit::{
        derive::{Visit, VisitFacts, visits},
        event_run::EventRun,
        segment::{Remap, VisitSegment},
        sums::EventSums,
    },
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
/// The maximum decompressed size of one compressed block.
const UNPACKED_BYTES_MAX: usize = 4 << 30;

/// An error from decoding a stored row.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowError {
    /// The version byte is missing, or the row is shorter than its lengths declare.
    #[error("row is truncated")]
    Truncated,
    /// The row was written by a newer binary.
    #[error("row has version {found}, but this binary supports versions up to {known}")]
    Newer {
        /// The version found.
        found: u8,
        /// The newest supported version.
        known: u8,
    },
    /// The row does not match the format of its version.
    #[error("row is damaged: {reason}")]
    Damaged {
        /// A description of the problem.
        reason: String,
    },
}

/// The segment of an event run in this hour, with information about the whole run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredRow {
    /// The run's visitor ids.
    pub(crate) ids: SmallVec<[u64; 2]>,
    /// The times of the run's first and last event, which identify the other hours that hold it.
    pub(crate) run_first_ms: i64,
    pub(crate) run_last_ms: i64,
    pub(crate) segment: VisitSegment,
    /// Facts derived from the visit's other hours. `None` if the segment is the whole run, or if the visit has only
    /// engagement events and does not count.
    pub(crate) facts: Option<VisitFacts>,
}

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

/// Returns the rows of an event run in the selected hours.
pub(crate) fn rows_of_run<'a>(
    run: &'a EventRun,
    values: &'a Values,
    mut is_selected: impl FnMut(HourStart) -> bool + 'a,
) -> impl Iterator<Item = StoredRow> + 'a {
    let is_whole = run.segments.len() == 1;
    visits(run).flat_map(move |visit| {
        let positions = visit.segments.iter().enumerate();
        let positions = positions.filter(|(_, segment)| is_selected(segment.hour));
        let selected: Vec<(usize, &VisitSegment)> =
            positions.map(|(at, segment)| (at, *segment)).collect();
        let summed =
            (!is_whole && !selected.is_empty()).then(|| visit.with_sums(values, HitSelection::All));
        selected
            .into_iter()
            .map(move |(position, segment)| StoredRow {
                ids: run.ids.clone(),
                run_first_ms: run.first_ms(),
                run_last_ms: run.last_ms(),
                segment: segment.clone(),
                facts: summed.as_ref().and_then(|visit| visit.facts(position)),
            })
    })
}

impl StoredRow {
    /// Returns whether the run has no segment in another hour.
    pub(crate) fn has_whole_run(&self) -> bool {
        self.run_first_ms == self.segment.first.time_ms && self.run_last_ms == self.segment.last_ms
    }

    /// Returns the segment's sums, with the selected hits, and the visit's facts. Returns `None` if the visit does not
    /// count.
    pub(crate) fn sums_and_facts(
        &self,
        values: &Values,
        selection: HitSelection,
    ) -> Option<(Cow<'_, EventSums>, Cow<'_, VisitFacts>)> {
        if let Some(facts) = &self.facts {
            return Some((self.segment.sums(values, selection), Cow::Borrowed(facts)));
        }
        let visit = self
            .has_whole_run()
            .then(|| Visit::from_segment(&self.segment))?;
        let (sums, facts) = visit.with_sums(values, selection).into_first()?;
        Some((sums, Cow::Owned(facts)))
    }

    /// Translates value ids to another dictionary, or folds values into the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.segment.remap(remap);
        if let Some(facts) = &mut self.facts {
            facts.remap(remap);
        }
    }

    /// Passes every value that the row uses to `values`.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        self.segment.collect(values);
        if let Some(facts) = &self.facts {
            facts.collect(values);
        }
    }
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
    pub(crate) fn hour_rows(&self, selection: HitSelection) -> HourRows {
        let values = self.interner.values();
        let mut rows = HourRows::new(values.clone(), self.remainder_counts.clone());
        for row in &self.rows {
            if let Some((sums, facts)) = row.sums_and_facts(values, selection) {
                rows.push(&sums, &facts, selection);
            }
        }
        rows
    }
}

impl HourRows {
    /// Reads a stored [`ringtail_proto::SiteRow::Rows`].
    ///
    /// # Errors
    ///
    /// Fails if the row is corrupt or has a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        Ok(StoredHour::decode(bytes)?.hour_rows(HitSelection::All))
    }
}

/// Folds a stored [`ringtail_proto::SiteRow::Rows`] into the cells of one dimension, truncated as in a rollup.
///
/// # Errors
///
/// Fails if the row is corrupt or has a newer version.
pub fn fold_row(row: &[u8], dimension: Dimension, sketch_key: u64) -> Result<CellTable, RowError> {
    let rows = StoredHour::decode(row)?.hour_rows(HitSelection::Of(dimension));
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

/// Checks the version byte and returns the bytes after it.
pub(crate) fn strip_version(bytes: &[u8], known: RangeInclusive<u8>) -> Result<&[u8], RowError> {
    match bytes.split_first() {
        None => Err(RowError::Truncated),
        Some((found, rest)) if known.contains(found) => Ok(rest),
        Some((found, _)) if found < known.start() => Err(RowError::Damaged {
            reason: format!(
                "version {found} is no longer supported; the oldest supported version is {}",
                known.start()
            ),
        }),
        Some((found, _)) => Err(RowError::Newer {
            found: *found,
            known: *known.end(),
        }),
    }
}

pub(crate) fn damaged(error: impl std::fmt::Display) -> RowError {
    RowError::Damaged {
        reason: error.to_string(),
    }
}

pub(crate) fn pack_plain(value: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(value).expect("the state's types serialize into memory")
}

/// Serializes a value and writes its length as a little-endian u64, followed by the zstd-compressed bytes.
pub(crate) fn pack(value: &impl Serialize, level: i32) -> Vec<u8> {
    pack_bytes(&pack_plain(value), level)
}

/// Like [`pack`], for bytes that are already serialized.
pub(crate) fn pack_bytes(plain: &[u8], level: i32) -> Vec<u8> {
    let mut bytes = (plain.len() as u64).to_le_bytes().to_vec();
    bytes.extend_from_slice(&compress(plain, level));
    bytes
}

pub(crate) fn unpack(bytes: &[u8]) -> Result<Vec<u8>, RowError> {
    let (len, packed) = bytes.split_first_chunk::<8>().ok_or(RowError::Truncated)?;
    let len = u64::from_le_bytes(*len) as usize;
    if len > UNPACKED_BYTES_MAX {
        return Err(damaged("the declared uncompressed size is too large"));
    }
    decompress(packed, len).map_err(damaged)
}

/// Event runs with their dictionary, as stored in a chunk of the hot state.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredRuns {
    dictionary: StoredDictionary,
    runs: Vec<StoredRun>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredRun {
    pub(crate) home: u64,
    pub(crate) ids: SmallVec<[u64; 2]>,
    pub(crate) segments: Vec<VisitSegment>,
}

impl StoredRuns {
    /// Collects the runs of a chunk in canonical order.
    pub(crate) fn from_runs<'a>(
        runs: impl Iterator<Item = (u64, &'a EventRun)>,
        values: &'a Values,
    ) -> Self {
        let mut writer = ValuesWriter::new(values);
        let mut runs: Vec<(u64, &EventRun)> = runs.collect();
        runs.sort_by_key(|(home, run)| (*home, run.first_ms(), run.last_ms()));
        for segment in runs.iter().flat_map(|(_, run)| &run.segments) {
            segment.collect(&mut writer);
        }
        let dictionary = writer.finish();
        let runs = runs
            .into_iter()
            .map(|(home, run)| StoredRun {
                home,
                ids: run.ids.clone(),
                segments: run
                    .segments
                    .iter()
                    .map(|segment| {
                        let mut segment = (**segment).clone();
                        segment.remap(&mut writer);
                        segment
                    })
                    .collect(),
            })
            .collect();
        Self { dictionary, runs }
    }

    /// Converts to the format of older binaries in a ring. Returns `None` if any events are listed.
    pub(crate) fn to_version_1(&self) -> Option<RunsV1> {
        Some(RunsV1 {
            runs: self
                .runs
                .iter()
                .map(RunV1::from_run)
                .collect::<Option<_>>()?,
            values: self.dictionary.values.clone(),
        })
    }

    /// Interns the dictionary and calls `each` for every run, with its ids translated to the interner.
    pub(crate) fn load(self, interner: &mut Interner, mut each: impl FnMut(u64, EventRun)) {
        let mut translation = self.dictionary.load(interner);
        for run in self.runs {
            let mut segments = run.segments;
            for segment in &mut segments {
                segment.remap(&mut translation);
            }
            each(run.home, EventRun::from_segments(&run.ids, segments));
        }
    }
}

impl From<RunsV1> for StoredRuns {
    fn from(old: RunsV1) -> Self {
        Self {
            dictionary: StoredDictionary::from(old.values),
            runs: old.runs.into_iter().map(RunV1::into_run).collect(),
        }
    }
}

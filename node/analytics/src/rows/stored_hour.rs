//! The stored rows of one local hour: self-contained, so that its cells fold from it alone and its chains can be rebuilt.
//!
//! Layout: version byte; length of the minutes as a little-endian u32; minutes as postcard, from the third version on behind zstd;
//! visits with their dictionary: [by column](super::hour_columns), in the first version as postcard behind zstd.

use std::{borrow::Cow, ops::RangeInclusive};

use bytes::Bytes;
use ringtail_proto::HourStart;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{
    event_columns::BUSY_EVENTS_MIN,
    hour_columns::{Section, read_rows, write_rows},
    hour_rows::{Folded, HourRows, Touches},
    minute::{Minute, Minutes, StoredMinute},
    packed_values::{pack_values, unpack_values},
    sections::{Sections, pack_sections},
    stored_values::{StoredDictionary, StoredValues, ValuesWriter},
    version_1::{ChainV1, ChainsV1, RowV1},
};
use crate::{
    CellTable, Dimension, PAGE_VALUES_MAX, Values,
    compression::{compress, decompress},
    fold_dimension,
    interner::Interner,
    visit::{
        chain::Chain,
        derive::{Visit, VisitFacts, visits},
        part::{Part, Remap},
        sums::Sums,
    },
};

/// Versions of the rows of an hour. The second lists events; older binaries in a ring read the first.
const ROWS_VERSIONS: RangeInclusive<u8> = 1..=DENSE_COLUMNS;
const BY_COLUMN: u8 = 2;
/// The same with packed minutes: a visitor's hash stands in each minute of the visit.
const PACKED_MINUTES: u8 = 3;
/// The same with [dense columns](super::dense_columns), for busy hours.
const DENSE_COLUMNS: u8 = 4;
/// Shorter minutes hardly get smaller.
const PACKED_MINUTES_BYTES_MIN: usize = 512;
const COMPRESSION_LEVEL: i32 = 3;
/// What is packed as one never unpacks to more.
const UNPACKED_BYTES_MAX: usize = 4 << 30;

/// Why a stored row cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RowError {
    /// No version byte, or shorter than its parts say.
    #[error("row is cut short")]
    Truncated,
    /// Written by a newer binary.
    #[error("row has version {found}, this binary knows up to {known}")]
    Newer {
        /// The version found.
        found: u8,
        /// The newest version known.
        known: u8,
    },
    /// Not what this version writes.
    #[error("row is damaged: {what}")]
    Damaged {
        /// What does not fit.
        what: String,
    },
}

/// A chain's part of the hour, with what the chain says about it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredRow {
    /// The chain's visitor ids.
    pub(crate) ids: SmallVec<[u64; 2]>,
    /// The chain's first and last event: which hours hold the rest of it.
    pub(crate) chain_first_ms: i64,
    pub(crate) chain_last_ms: i64,
    pub(crate) part: Part,
    /// What other hours of the visit say. None when the part has the whole chain, or the visit has engagement only and does
    /// not count.
    pub(crate) facts: Option<VisitFacts>,
}

/// The rows of one hour with their dictionary.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredHour {
    pub(crate) interner: Interner,
    pub(crate) folded: Folded,
    pub(crate) minutes: Minutes,
    pub(crate) rows: Vec<StoredRow>,
}

#[derive(Serialize, Deserialize)]
struct BodyV1 {
    values: StoredValues,
    folded: Folded,
    rows: Vec<RowV1>,
}

/// The rows that a chain has in some hours.
pub(crate) fn rows_of_chain<'a>(
    chain: &'a Chain,
    values: &'a Values,
    mut wanted: impl FnMut(HourStart) -> bool + 'a,
) -> impl Iterator<Item = StoredRow> + 'a {
    let is_whole = chain.parts.len() == 1;
    visits(chain).flat_map(move |visit| {
        let positions = visit.parts.iter().enumerate();
        let positions = positions.filter(|(_, part)| wanted(part.hour));
        let wanted: Vec<(usize, &Part)> = positions.map(|(at, part)| (at, *part)).collect();
        let summed = (!is_whole && !wanted.is_empty()).then(|| visit.summed(values, Touches::All));
        wanted.into_iter().map(move |(position, part)| StoredRow {
            ids: chain.ids.clone(),
            chain_first_ms: chain.first_ms(),
            chain_last_ms: chain.last_ms(),
            part: part.clone(),
            facts: summed.as_ref().and_then(|visit| visit.facts(position)),
        })
    })
}

impl StoredRow {
    /// True when the chain has no part in another hour.
    pub(crate) fn has_whole_chain(&self) -> bool {
        self.chain_first_ms == self.part.first.time_ms && self.chain_last_ms == self.part.last_ms
    }

    /// The part's sums, with the touches that are wanted, and the visit's facts; none when it does not count.
    pub(crate) fn counted(
        &self,
        values: &Values,
        wanted: Touches,
    ) -> Option<(Cow<'_, Sums>, Cow<'_, VisitFacts>)> {
        if let Some(facts) = &self.facts {
            return Some((self.part.sums(values, wanted), Cow::Borrowed(facts)));
        }
        let visit = self.has_whole_chain().then(|| Visit::within(&self.part))?;
        let (sums, facts) = visit.summed(values, wanted).into_first()?;
        Some((sums, Cow::Owned(facts)))
    }

    /// Changes positions to those of another dictionary, or folds values into the remainder.
    pub(crate) fn remap(&mut self, remap: &mut dyn Remap) {
        self.part.remap(remap);
        if let Some(facts) = &mut self.facts {
            facts.remap(remap);
        }
    }

    /// Notes every value that the row uses.
    pub(crate) fn collect(&self, values: &mut dyn Remap) {
        self.part.collect(values);
        if let Some(facts) = &self.facts {
            facts.collect(values);
        }
    }
}

impl StoredHour {
    /// Reads the rows of an hour.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        let (_, packed) = halves(bytes)?;
        let mut interner = Interner::default();
        let (mut translation, folded, mut rows) = match is_by_column(bytes) {
            false => {
                let body: BodyV1 = postcard::from_bytes(&unpack(packed)?).map_err(damaged)?;
                let rows = body.rows.into_iter().map(RowV1::into_row).collect();
                (body.values.load(&mut interner), body.folded, rows)
            }
            true => {
                let sections = Sections::read(&Bytes::copy_from_slice(packed))?;
                let (values, folded) =
                    unpack_values(&sections.unpack(Section::Dictionary as usize)?)?;
                (values.load(&mut interner), folded, read_rows(&sections)?)
            }
        };
        for row in &mut rows {
            row.remap(&mut translation);
        }
        Ok(Self {
            interner,
            folded,
            minutes: read_minutes(bytes)?,
            rows,
        })
    }

    /// The bytes of this hour; equal content has equal bytes.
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
        rows.sort_by_key(|row| (row.part.first, row.chain_first_ms));
        let old_rows: Option<Vec<RowV1>> = rows.iter().map(RowV1::of).collect();
        let (version, body) = match old_rows {
            Some(rows) => {
                let body = BodyV1 {
                    values: dictionary.values,
                    folded: self.folded.clone(),
                    rows,
                };
                (*ROWS_VERSIONS.start(), pack(&body, COMPRESSION_LEVEL))
            }
            None => {
                rows.sort_by_key(|row| row.part.first.visitor);
                let sections = write_rows(&rows, pack_values(&dictionary, &self.folded));
                let body = pack_sections(&sections, COMPRESSION_LEVEL);
                let events: usize = rows.iter().map(|row| row.part.list.len()).sum();
                match events >= BUSY_EVENTS_MIN {
                    true => (DENSE_COLUMNS, body),
                    false => (BY_COLUMN, body),
                }
            }
        };
        let minutes = self.minutes_bytes();
        let version = match version == BY_COLUMN && minutes.len() >= PACKED_MINUTES_BYTES_MIN {
            true => PACKED_MINUTES,
            false => version,
        };
        let minutes = match version >= PACKED_MINUTES {
            true => pack_bytes(&minutes, COMPRESSION_LEVEL),
            false => minutes,
        };
        let mut bytes = vec![version];
        bytes.extend_from_slice(&(minutes.len() as u32).to_le_bytes());
        bytes.extend_from_slice(&minutes);
        bytes.extend_from_slice(&body);
        bytes.into()
    }

    /// True when its rows know their events: then pages need not say what folds from them.
    pub(crate) fn lists_events(&self) -> bool {
        let mut parts = self.rows.iter().map(|row| &row.part);
        parts.any(|part| !part.list.is_unlisted())
    }

    /// Each row in bytes that depend on nothing but what it counts: its values as texts.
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

    /// The minutes in bytes.
    pub(crate) fn minutes_bytes(&self) -> Vec<u8> {
        pack_plain(&self.minutes.to_stored())
    }

    /// The rows in the shape that cells fold from.
    pub(crate) fn hour_rows(&self, wanted: Touches) -> HourRows {
        let values = self.interner.values();
        let mut rows = HourRows::new(values.clone(), self.folded.clone());
        for row in &self.rows {
            if let Some((sums, facts)) = row.counted(values, wanted) {
                rows.push(&sums, &facts, wanted);
            }
        }
        rows
    }
}

impl HourRows {
    /// Reads a stored [`ringtail_proto::SiteRow::Rows`].
    ///
    /// # Errors
    /// When the row is damaged or of a newer version.
    pub fn decode(bytes: &[u8]) -> Result<Self, RowError> {
        Ok(StoredHour::decode(bytes)?.hour_rows(Touches::All))
    }
}

/// Folds a stored [`ringtail_proto::SiteRow::Rows`] into the cells of one dimension, as pages have them.
///
/// # Errors
/// When the row is damaged or of a newer version.
pub fn fold_row(row: &[u8], dimension: Dimension, sketch_key: u64) -> Result<CellTable, RowError> {
    let rows = StoredHour::decode(row)?.hour_rows(Touches::Of(dimension));
    let table = fold_dimension(rows.iter(), &rows, dimension, sketch_key);
    Ok(table.cut(PAGE_VALUES_MAX))
}

/// Reads only the minutes of a stored [`ringtail_proto::SiteRow::Rows`]: number within the hour, and totals.
///
/// # Errors
/// When the row is damaged or of a newer version.
pub fn decode_minutes(bytes: &[u8]) -> Result<Vec<(u8, Minute)>, RowError> {
    let minutes = read_minutes(bytes)?;
    Ok(minutes
        .iter()
        .map(|(number, minute)| (number, minute.clone()))
        .collect())
}

/// True when a stored [`ringtail_proto::SiteRow::Rows`] has events that were counted before there were lists of them:
/// filters cannot see these.
///
/// # Errors
/// When the row is damaged or of a newer version.
pub fn lacks_events(row: &[u8]) -> Result<bool, RowError> {
    let hour = StoredHour::decode(row)?;
    let unlisted = hour.rows.iter().filter(|row| row.part.list.is_unlisted());
    let mut sums = unlisted.filter_map(|row| row.part.sums.as_ref());
    Ok(sums.any(|part| part.sums.events > 0))
}

/// True when the visits of a row are by column.
pub(crate) fn is_by_column(row: &[u8]) -> bool {
    matches!(row, [BY_COLUMN..=DENSE_COLUMNS, ..])
}

/// The minutes and the visits.
pub(crate) fn halves(bytes: &[u8]) -> Result<(&[u8], &[u8]), RowError> {
    let rest = versioned(bytes, ROWS_VERSIONS)?;
    let (len, rest) = rest.split_first_chunk::<4>().ok_or(RowError::Truncated)?;
    let len = u32::from_le_bytes(*len) as usize;
    rest.split_at_checked(len).ok_or(RowError::Truncated)
}

fn read_minutes(row: &[u8]) -> Result<Minutes, RowError> {
    let (minutes, _) = halves(row)?;
    let minutes: Cow<'_, [u8]> = match row {
        [PACKED_MINUTES | DENSE_COLUMNS, ..] => unpack(minutes)?.into(),
        _ => minutes.into(),
    };
    let rows: Vec<StoredMinute> = postcard::from_bytes(&minutes).map_err(damaged)?;
    Minutes::from_stored(rows).ok_or_else(|| RowError::Damaged {
        what: "visitors of a minute".to_owned(),
    })
}

/// Takes the version byte off.
pub(crate) fn versioned(bytes: &[u8], known: RangeInclusive<u8>) -> Result<&[u8], RowError> {
    match bytes.split_first() {
        None => Err(RowError::Truncated),
        Some((found, rest)) if known.contains(found) => Ok(rest),
        Some((found, _)) if found < known.start() => Err(RowError::Damaged {
            what: format!(
                "version {found} is no longer read, {} and later are",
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
        what: error.to_string(),
    }
}

pub(crate) fn pack_plain(value: &impl Serialize) -> Vec<u8> {
    postcard::to_stdvec(value).expect("the state's types serialize into memory")
}

/// Length as a little-endian u64, then zstd.
pub(crate) fn pack(value: &impl Serialize, level: i32) -> Vec<u8> {
    pack_bytes(&pack_plain(value), level)
}

fn pack_bytes(plain: &[u8], level: i32) -> Vec<u8> {
    let mut bytes = (plain.len() as u64).to_le_bytes().to_vec();
    bytes.extend_from_slice(&compress(plain, level));
    bytes
}

pub(crate) fn unpack(bytes: &[u8]) -> Result<Vec<u8>, RowError> {
    let (len, packed) = bytes.split_first_chunk::<8>().ok_or(RowError::Truncated)?;
    let len = u64::from_le_bytes(*len) as usize;
    if len > UNPACKED_BYTES_MAX {
        return Err(damaged("it says that it unpacks to too many bytes"));
    }
    decompress(packed, len).map_err(damaged)
}

/// The dictionary of chains and the chains, for chunks of the hot state.
#[derive(Serialize, Deserialize)]
pub(crate) struct StoredChains {
    dictionary: StoredDictionary,
    chains: Vec<StoredChain>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredChain {
    pub(crate) home: u64,
    pub(crate) ids: SmallVec<[u64; 2]>,
    pub(crate) parts: Vec<Part>,
}

impl StoredChains {
    /// The chains of a chunk, in order.
    pub(crate) fn of<'a>(
        chains: impl Iterator<Item = (u64, &'a Chain)>,
        values: &'a Values,
    ) -> Self {
        let mut writer = ValuesWriter::new(values);
        let mut chains: Vec<(u64, &Chain)> = chains.collect();
        chains.sort_by_key(|(home, chain)| (*home, chain.first_ms(), chain.last_ms()));
        for part in chains.iter().flat_map(|(_, chain)| &chain.parts) {
            part.collect(&mut writer);
        }
        let dictionary = writer.finish();
        let chains = chains
            .into_iter()
            .map(|(home, chain)| StoredChain {
                home,
                ids: chain.ids.clone(),
                parts: chain
                    .parts
                    .iter()
                    .map(|part| {
                        let mut part = (**part).clone();
                        part.remap(&mut writer);
                        part
                    })
                    .collect(),
            })
            .collect();
        Self { dictionary, chains }
    }

    /// For older binaries in a ring; none when events are listed.
    pub(crate) fn to_version_1(&self) -> Option<ChainsV1> {
        Some(ChainsV1 {
            chains: self.chains.iter().map(ChainV1::of).collect::<Option<_>>()?,
            values: self.dictionary.values.clone(),
        })
    }

    /// The chains with positions of the interner.
    pub(crate) fn load(self, interner: &mut Interner, mut each: impl FnMut(u64, Chain)) {
        let mut translation = self.dictionary.load(interner);
        for chain in self.chains {
            let mut parts = chain.parts;
            for part in &mut parts {
                part.remap(&mut translation);
            }
            each(chain.home, Chain::from_parts(&chain.ids, parts));
        }
    }
}

impl From<ChainsV1> for StoredChains {
    fn from(old: ChainsV1) -> Self {
        Self {
            dictionary: StoredDictionary::from(old.values),
            chains: old.chains.into_iter().map(ChainV1::into_chain).collect(),
        }
    }
}

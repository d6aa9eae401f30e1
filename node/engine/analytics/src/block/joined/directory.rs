//! The row that lists the joined hours of a day, and the keys of their rows.

use std::ops::Range;

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, SiteRow};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::decode::decode;
use crate::{
    Dimension,
    block::{Description, Excerpt, VisitBlock, VisitorList},
    rows::framing::pack_plain,
};

/// The version of the directory and of the rows that it lists.
const VERSION: u8 = 1;
/// The code of a day's directory, and of the row that marks a month as done.
pub(super) const DIRECTORY_CODE: u32 = Dimension::CODE_MAX + 1;
/// The number of codes for each kind of row. It exceeds the minutes of any day.
const CODES_PER_KIND: u32 = 1 << 12;

/// The directory of a local day. Hours that it does not list are read from their own rows.
#[derive(Debug, Serialize, Deserialize)]
pub struct JoinedDay {
    /// The hours before this time are joined, or cannot be.
    pub(super) done_until_ms: i64,
    /// The joined hours, in order.
    pub parts: Vec<JoinedHours>,
}

/// Consecutive hours that share their blocks.
#[derive(Debug, Serialize, Deserialize)]
pub struct JoinedHours {
    pub(super) day: HourStart,
    /// The time from the start of the first hour to the end of the last.
    pub range: Range<i64>,
    /// The checksum of the row of each [`Excerpt`]. An empty excerpt has no row.
    pub(super) checksums: [Option<u64>; Excerpt::ALL.len()],
    /// The checksums of the [`VisitorList`] and of each [`Description`], or nothing before feature level 14. The row has them
    /// after all other fields.
    #[serde(skip)]
    pub(super) supplements: Vec<u64>,
}

impl JoinedDay {
    /// Reads the directory of a day. A corrupt one, or one of another version, counts as missing.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn load(rows: &dyn RowReader, day: HourStart) -> Result<Self, RowReadError> {
        let stored = rows
            .get(SiteRow::DayRollup(day, DIRECTORY_CODE))?
            .and_then(|row| Self::decode(&row));
        Ok(stored.unwrap_or(Self {
            done_until_ms: day.0,
            parts: Vec::new(),
        }))
    }

    fn decode(row: &[u8]) -> Option<Self> {
        let (checksum, body) = row.strip_prefix(&[VERSION])?.split_first_chunk()?;
        let (mut day, mut rest): (Self, _) = postcard::take_from_bytes(body)
            .ok()
            .filter(|_| xxh3_64(body).to_le_bytes() == *checksum)?;
        if !rest.is_empty() {
            for part in &mut day.parts {
                (part.supplements, rest) = postcard::take_from_bytes(rest).ok()?;
            }
        }
        Some(day)
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut body = pack_plain(self);
        if self.parts.iter().any(JoinedHours::has_supplements) {
            body.extend(self.parts.iter().flat_map(|it| pack_plain(&it.supplements)));
        }
        [&[VERSION][..], &xxh3_64(&body).to_le_bytes(), &body]
            .concat()
            .into()
    }
}

impl JoinedHours {
    pub(super) const fn has_supplements(&self) -> bool {
        !self.supplements.is_empty()
    }

    /// Returns the key and the checksum of the row of each excerpt and each supplement. An empty excerpt has no row.
    pub(super) fn rows(&self) -> impl Iterator<Item = Option<(SiteRow, u64)>> {
        let minute = ((self.range.start - self.day.0) / 60_000) as u32;
        let checksums = self
            .checksums
            .into_iter()
            .chain(self.supplements.iter().copied().map(Some));
        checksums.zip(1..).map(move |(checksum, kind)| {
            Some((
                SiteRow::DayRollup(self.day, DIRECTORY_CODE + kind * CODES_PER_KIND + minute),
                checksum?,
            ))
        })
    }

    /// Returns the key and the checksum of an excerpt's row, or `None` if the excerpt is empty.
    #[must_use]
    pub fn row(&self, excerpt: Excerpt) -> Option<(SiteRow, u64)> {
        self.rows().nth(excerpt as usize)?
    }

    /// Returns the key and the checksum of a description's row, or `None` if the hours have no supplements.
    #[must_use]
    pub fn description_row(&self, description: Description) -> Option<(SiteRow, u64)> {
        self.rows()
            .nth(Excerpt::ALL.len() + 1 + description as usize)?
    }

    /// Reads an excerpt. Returns `None` if its row is missing or corrupt.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn load(
        &self,
        excerpt: Excerpt,
        rows: &dyn RowReader,
    ) -> Result<Option<VisitBlock>, RowReadError> {
        Ok(read_intact(self.row(excerpt), rows)?
            .and_then(|(bytes, checksum)| decode(&bytes, checksum, None).ok()))
    }

    /// Like [`Self::load`], for all visits with one description in place of the other details of their events.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn load_described(
        &self,
        description: Description,
        rows: &dyn RowReader,
    ) -> Result<Option<VisitBlock>, RowReadError> {
        let both = read_intact(self.row(Excerpt::Visits), rows)?
            .zip(read_intact(self.description_row(description), rows)?);
        Ok(both.and_then(|((visits, checksum), (description, _))| {
            decode(&visits, checksum, Some(&description)).ok()
        }))
    }

    /// Like [`Self::load`], for the list of visitors.
    ///
    /// # Errors
    /// Fails if the store cannot be read.
    pub fn load_visitors(&self, rows: &dyn RowReader) -> Result<Option<VisitorList>, RowReadError> {
        let row = self.rows().nth(Excerpt::ALL.len()).flatten();
        Ok(read_intact(row, rows)?.and_then(|(bytes, _)| VisitorList::decode(&bytes).ok()))
    }
}

/// Returns a row and its checksum if they match.
fn read_intact(
    row: Option<(SiteRow, u64)>,
    rows: &dyn RowReader,
) -> Result<Option<(Bytes, u64)>, RowReadError> {
    let Some((row, checksum)) = row else {
        return Ok(None);
    };
    Ok(rows
        .get(row)?
        .filter(|bytes| xxh3_64(bytes) == checksum)
        .map(|bytes| (bytes, checksum)))
}

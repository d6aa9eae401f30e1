//! The row that lists the joined hours of a day, and the keys of their rows.

use std::ops::Range;

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, SiteRow};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::decode::decode;
use crate::{
    Dimension,
    block::{Excerpt, VisitBlock},
    rows::framing::pack_plain,
};

/// The version of the directory and of the rows that it lists.
const VERSION: u8 = 1;
/// The code of a day's directory, and of the row that marks a month as done.
pub(super) const DIRECTORY_CODE: u32 = Dimension::CODE_MAX + 1;
/// The number of codes for each kind of excerpt. It exceeds the minutes of any day.
const EXCERPT_CODES: u32 = 1 << 12;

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
        postcard::from_bytes(body)
            .ok()
            .filter(|_| xxh3_64(body).to_le_bytes() == *checksum)
    }

    pub(super) fn encode(&self) -> Bytes {
        let body = pack_plain(self);
        [&[VERSION][..], &xxh3_64(&body).to_le_bytes(), &body]
            .concat()
            .into()
    }
}

impl JoinedHours {
    /// Returns the key and the checksum of an excerpt's row, or `None` if the excerpt is empty.
    #[must_use]
    pub fn row(&self, excerpt: Excerpt) -> Option<(SiteRow, u64)> {
        let minute = ((self.range.start - self.day.0) / 60_000) as u32;
        let code = DIRECTORY_CODE + (1 + excerpt as u32) * EXCERPT_CODES + minute;
        Some((
            SiteRow::DayRollup(self.day, code),
            (*self.checksums.get(excerpt as usize)?)?,
        ))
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
        let Some((row, checksum)) = self.row(excerpt) else {
            return Ok(None);
        };
        let intact = rows.get(row)?.filter(|bytes| xxh3_64(bytes) == checksum);
        Ok(intact.and_then(|bytes| decode(&bytes, checksum).ok()))
    }
}

//! The state that is carried from one chunk to the next.

use ringtail_proto::CurrencyCode;
use ringtail_table::{Notation, TextEncoding};
use serde::{Deserialize, Serialize};

use crate::{
    json::JsonLayout,
    table::{AmountScope, RecentSales, TableLayout},
};

/// A position between two records, and the file's format as far as it is known.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FileCursor {
    pub(crate) position: FilePosition,
    /// A hash of the options and the bytes before `position`. It also depends on the borders of the chunks.
    pub(crate) hash: u64,
    pub(crate) encoding: TextEncoding,
    pub(crate) layout: FileLayout,
    pub(crate) notation: Notation,
    pub(crate) amount_scope: Option<AmountScope>,
    /// The default currency, once an amount has used it.
    pub(crate) assumed_currency: Option<CurrencyCode>,
    pub(crate) lookahead: Option<Lookahead>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) edition: Option<Edition>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) recent_sales: RecentSales,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct FilePosition {
    pub(crate) offset: u64,
    pub(crate) line: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum FileLayout {
    Json(JsonLayout),
    Table(TableLayout),
}

/// A search of the rest of the file for a value that settles an ambiguous one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Lookahead {
    pub(crate) position: FilePosition,
    /// The line and the cause of the error if the search fails. A search for the amount scope has none.
    pub(crate) error: Option<(u64, String)>,
}

/// Tells one export of a shop's orders from another. The lines of an order add up within an edition, wherever they are
/// in the file, and a newer edition replaces an older one.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Edition {
    /// A hash of the options and all chunks.
    pub(crate) hash: u64,
    /// The latest time in the file, which cannot have been written before it.
    pub(crate) latest_ms: Option<i64>,
    /// The start of the part that the other fields do not cover yet.
    pub(crate) unread: Option<FilePosition>,
}

impl FileCursor {
    /// Returns the offset in the file at which the next chunk must start.
    #[must_use]
    pub fn next_offset(&self) -> u64 {
        self.next_position().offset
    }

    /// Returns the number of bytes whose records were read, and their hash.
    #[must_use]
    pub const fn progress(&self) -> (u64, u64) {
        (self.position.offset, self.hash)
    }

    /// Returns the name of the file's format.
    #[must_use]
    pub fn format(&self) -> &'static str {
        match &self.layout {
            FileLayout::Json(layout) => layout.name(),
            FileLayout::Table(layout) => layout.name(),
        }
    }

    /// Returns the names and values of the options with which the file was read so far, whether stated or detected.
    #[must_use]
    pub fn applied_options(&self) -> Vec<(&'static str, String)> {
        let Notation {
            date_order,
            decimal_mark,
        } = self.notation;
        let options = [
            date_order.map(|it| ("date order", format!("{it:?}").to_lowercase())),
            decimal_mark.map(|it| ("decimal mark", format!("{it:?}").to_lowercase())),
            self.assumed_currency.map(|it| ("currency", it.to_string())),
        ];
        options.into_iter().flatten().collect()
    }

    pub(crate) fn survey_position(&self) -> Option<FilePosition> {
        self.edition?.unread
    }

    pub(crate) fn next_position(&self) -> FilePosition {
        let ahead = self.lookahead.as_ref().map(|it| it.position);
        ahead.or(self.survey_position()).unwrap_or(self.position)
    }
}

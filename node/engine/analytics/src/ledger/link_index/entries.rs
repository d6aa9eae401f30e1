//! The rows of the link index.

use std::{collections::BTreeSet, ops::ControlFlow};

use ringtail_proto::{RowReader, RowWrite, SiteRow};
use serde::{Deserialize, Serialize};

use crate::{
    StateError,
    ledger::{
        Link,
        table::{Table, decode, encode},
    },
};

/// The maximum number of entries in an id's first row. Further entries go into overflow rows, so that no row is large.
const HEAD_ENTRIES_MAX: usize = 64;
/// Set in the number of each row with a further entry.
const OVERFLOW_BIT: u64 = 1 << 63;
/// The number of an id's first row.
const HEAD: u64 = 1;
const PROGRESS_ROW: SiteRow = SiteRow::LinkIndex(0, 0);
/// The first and the last key of the rows with entries.
pub(super) const ENTRY_ROWS: (SiteRow, SiteRow) = (
    SiteRow::LinkIndex(0, HEAD),
    SiteRow::LinkIndex(u64::MAX, u64::MAX),
);

/// The state of a site's index. A site without an index has none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Progress {
    /// The rows before this one are indexed. For the others, only the changes since the build began are.
    Building(LinkRow),
    Complete,
    /// The index is wrong. It is deleted, and then built again.
    Discarded,
}

impl Progress {
    pub(super) fn load(rows: &dyn RowReader) -> Result<Option<Self>, StateError> {
        Ok(rows
            .get(PROGRESS_ROW)?
            .map(|bytes| decode(PROGRESS_ROW, &bytes).unwrap_or(Self::Discarded)))
    }

    pub(super) fn write(self) -> RowWrite {
        RowWrite {
            row: PROGRESS_ROW,
            value: Some(encode(&self)),
        }
    }
}

/// The key of a row with links.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum LinkRow {
    Person(u64),
    Summaries(u64),
    Buyer(u64),
}

impl LinkRow {
    pub(super) const FIRST: Self = Self::Person(u64::MIN);

    pub(super) const fn of(row: SiteRow) -> Option<Self> {
        match row {
            SiteRow::Person(key) => Some(Self::Person(key)),
            SiteRow::Summaries(key) => Some(Self::Summaries(key)),
            SiteRow::Buyer(key) => Some(Self::Buyer(key)),
            _ => None,
        }
    }

    pub(super) const fn site_row(self) -> SiteRow {
        match self {
            Self::Person(key) => SiteRow::Person(key),
            Self::Summaries(key) => SiteRow::Summaries(key),
            Self::Buyer(key) => SiteRow::Buyer(key),
        }
    }

    pub(super) const fn key(self) -> u64 {
        let (Self::Person(key) | Self::Summaries(key) | Self::Buyer(key)) = self;
        key
    }

    /// Returns the ids in the links of this row, each with its entry. A user's own row is found without one.
    pub(super) fn entries(self, links: &[Link]) -> BTreeSet<(u64, Entry)> {
        let of_visitors = links
            .iter()
            .map(|(link, _)| (link.visitor, (Role::Visitor, self)));
        let of_users = links.iter().map(|(_, user)| (*user, (Role::User, self)));
        of_visitors
            .chain(of_users.filter(|_| !matches!(self, Self::Person(_))))
            .collect()
    }
}

/// The side of a link on which an id stands. The former id of an alias is on the visitor's side.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Role {
    Visitor,
    User,
}

/// A row in which an id has a link.
pub(super) type Entry = (Role, LinkRow);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct IndexRow {
    entries: Vec<Entry>,
    /// The number of the id's entries in further rows.
    overflow: u64,
}

/// The stored entries, with changes that are not written yet.
#[derive(Default)]
pub(super) struct Entries(Table<IndexRow>);

impl Entries {
    /// Returns the entries of an id.
    pub(super) fn of(&self, id: u64, rows: &dyn RowReader) -> Result<Vec<Entry>, StateError> {
        let head = self.0.get(SiteRow::LinkIndex(id, HEAD), rows)?;
        let mut entries = head.entries.clone();
        if head.overflow > 0 {
            let further = (
                SiteRow::LinkIndex(id, OVERFLOW_BIT),
                SiteRow::LinkIndex(id, u64::MAX),
            );
            self.for_each(further, rows, |_, entry| entries.push(entry))?;
        }
        Ok(entries)
    }

    /// Visits the entries of a range of rows with their ids.
    pub(super) fn for_each(
        &self,
        range: (SiteRow, SiteRow),
        rows: &dyn RowReader,
        mut each: impl FnMut(u64, Entry),
    ) -> Result<(), StateError> {
        self.0.for_each(range, rows, &mut |row, value| {
            if let SiteRow::LinkIndex(id, _) = row {
                value.entries.iter().for_each(|entry| each(id, *entry));
            }
            ControlFlow::Continue(())
        })
    }

    /// Adds an entry unless the id has it.
    pub(super) fn insert(
        &mut self,
        id: u64,
        entry: Entry,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        self.remove(id, entry, rows)?;
        let [head_row, further] = rows_of(id, entry);
        let head = self.0.get_mut(head_row, rows)?;
        if head.entries.len() < HEAD_ENTRIES_MAX {
            head.entries.push(entry);
        } else {
            head.overflow += 1;
            self.0.get_mut(further, rows)?.entries.push(entry);
        }
        Ok(())
    }

    pub(super) fn remove(
        &mut self,
        id: u64,
        entry: Entry,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let [head_row, further] = rows_of(id, entry);
        let head = self.0.get_mut(head_row, rows)?;
        head.entries.retain(|it| *it != entry);
        if head.overflow > 0 && self.0.get(further, rows)?.entries.contains(&entry) {
            self.0
                .get_mut(further, rows)?
                .entries
                .retain(|it| *it != entry);
            self.0.get_mut(head_row, rows)?.overflow -= 1;
        }
        Ok(())
    }

    pub(super) fn into_writes(self) -> Vec<RowWrite> {
        self.0.writes().collect()
    }
}

/// Returns the first row of an id, and the overflow row of one of its entries.
pub(super) const fn rows_of(id: u64, (_, row): Entry) -> [SiteRow; 2] {
    [
        SiteRow::LinkIndex(id, HEAD),
        SiteRow::LinkIndex(id, row.key() | OVERFLOW_BIT),
    ]
}

//! Object paths, which describe an object's content and serve as partition names for query engines.

use std::fmt;

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_proto::{GroupId, LogIndex, UnixMillis, stored::ArchiveObject};

use crate::{SealedPath, table::TableKind};

/// The path of an object below the archive's prefix: `v1/table=events/group=7/received=2026-11-22/<first index>-<last
/// index>-<term>-<hash>.parquet`.
///
/// The first 16 hexadecimal digits of the BLAKE3 hash give different objects of the same range different paths, so
/// nothing is ever overwritten. The term identifies the leader that built the object. Once a later leader's entries are
/// applied, an object of an earlier term that is not in the manifest will never be added to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectPath {
    /// The table.
    pub table: TableKind,
    /// The group whose log the rows come from.
    pub group: GroupId,
    /// The UTC date of the entries' leader timestamps.
    pub received: Date,
    /// Lowest log index of a row.
    pub first: LogIndex,
    /// Highest log index of a row.
    pub last: LogIndex,
    /// The term of the leader that built the object.
    pub term: u64,
    /// The first bytes of the hash.
    pub hash: [u8; 8],
}

impl ObjectPath {
    /// Parses the path of a manifest object. Returns `None` if it is not a valid object path.
    #[must_use]
    pub fn from_object(object: &ArchiveObject) -> Option<Self> {
        Self::from_bytes(&object.path)
    }

    /// Parses a path as the manifest stores it.
    #[must_use]
    pub fn from_bytes(path: &[u8]) -> Option<Self> {
        Self::parse(std::str::from_utf8(path).ok()?)
    }

    /// Returns the folder of a group's objects of one table and day, with a final slash.
    #[must_use]
    pub fn folder(table: TableKind, group: GroupId, received: Date) -> String {
        format!("v1/table={table}/group={group}/received={received}/")
    }

    /// Returns true if both objects may hold rows of the same entries.
    #[must_use]
    pub fn overlaps(&self, other: &Self) -> bool {
        let partition = |path: &Self| (path.table, path.group, path.received);
        partition(self) == partition(other) && self.first <= other.last && other.first <= self.last
    }

    /// Parses the output of `Display`. Returns `None` for any other text.
    #[must_use]
    pub fn parse(path: &str) -> Option<Self> {
        let mut parts = path.split('/');
        let version = parts.next()?;
        let table = TableKind::from_name(parts.next()?.strip_prefix("table=")?)?;
        let group = parts.next()?.strip_prefix("group=")?.parse().ok()?;
        let received = parts.next()?.strip_prefix("received=")?.parse().ok()?;
        let mut name = parts.next()?.strip_suffix(".parquet")?.split('-');
        let first = name.next()?.parse().ok()?;
        let last = name.next()?.parse().ok()?;
        let term = name.next()?.parse().ok()?;
        let mut hash = [0; 8];
        hex::decode_to_slice(name.next()?, &mut hash).ok()?;
        let found = Self {
            table,
            group: GroupId(group),
            received,
            first: LogIndex(first),
            last: LogIndex(last),
            term,
            hash,
        };
        // Accept only the canonical spelling.
        let is_canonical = version == "v1" && found.to_string() == path;
        is_canonical.then_some(found)
    }
}

impl fmt::Display for ObjectPath {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{}{:020}-{:020}-{}-{}.parquet",
            Self::folder(self.table, self.group, self.received),
            self.first.0,
            self.last.0,
            self.term,
            hex::encode(self.hash)
        )
    }
}

/// Returns the group and the leader's term from the path of an object of any kind, or `None` if the path is invalid.
#[must_use]
pub fn group_and_term(path: &[u8]) -> Option<(GroupId, u64)> {
    let of_table = ObjectPath::from_bytes(path).map(|it| (it.group, it.term));
    of_table.or_else(|| SealedPath::from_bytes(path).map(|it| (it.group, it.term)))
}

/// Returns the UTC date of a leader timestamp, clamped to the supported range of dates.
#[must_use]
pub fn received_date(leader_time: UnixMillis) -> Date {
    let instant = Timestamp::from_millisecond(leader_time.0).unwrap_or(match leader_time.0 {
        ..0 => Timestamp::MIN,
        _ => Timestamp::MAX,
    });
    instant.to_zoned(TimeZone::UTC).date()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_round_trips_through_its_text() {
        let path = ObjectPath {
            table: TableKind::Events,
            group: GroupId(7),
            received: received_date(UnixMillis(1_795_000_000_000)),
            first: LogIndex(12),
            last: LogIndex(u64::MAX),
            term: 5,
            hash: [0, 1, 2, 3, 252, 253, 254, 255],
        };
        let text = path.to_string();
        assert_eq!(
            text,
            "v1/table=events/group=7/received=2026-11-18/\
             00000000000000000012-18446744073709551615-5-00010203fcfdfeff.parquet"
        );
        assert_eq!(ObjectPath::parse(&text), Some(path));
    }

    #[test]
    fn non_canonical_paths_are_rejected() {
        let good = "v1/table=events/group=7/received=2026-11-18/\
                    00000000000000000012-00000000000000000013-5-00010203fcfdfeff.parquet";
        assert!(ObjectPath::parse(good).is_some());
        for (from, to) in [
            ("v1", "v2"),
            ("events", "happenings"),
            ("group=7", "group=07"),
            ("-18/", "-99/"),
            ("000012", "12"),
            ("fcfdfeff", "FCFDFEFF"),
            ("-5-", "-05-"),
            ("-5-", "-"),
            (".parquet", ".parquet#1"),
        ] {
            assert_eq!(ObjectPath::parse(&good.replacen(from, to, 1)), None, "{to}");
        }
    }
}

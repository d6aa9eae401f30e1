//! Keys of a group's rows and their order-preserving encoding.

use std::cmp::Ordering;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use ringtail_proto::{Generation, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};

use crate::StoreError;

/// The maximum length of the name of a group-level row.
pub const GROUP_NAME_BYTES_MAX: usize = 255;

/// The smallest and the largest key of a group-level row.
pub(crate) const NAMED_RANGE: [GroupKey; 2] = [
    GroupKey::named(""),
    GroupKey::Group(Bytes::from_static(&[u8::MAX; GROUP_NAME_BYTES_MAX])),
];
/// Flips the sign of an instant, so that its big-endian bytes sort like the number.
const SIGN: u64 = 1 << 63;

const GROUP: u8 = 1;
const SITE: u8 = 2;
const HOT: u8 = 3;
const ROWS: u8 = 4;
const HOUR_ROLLUP: u8 = 5;
const DAY_ROLLUP: u8 = 6;
const MONTH_ROLLUP: u8 = 7;
const IDS: u8 = 8;
const ID_FILTER: u8 = 9;
const CHANGE_RECORD: u8 = 10;
const LINES: u8 = 11;
const SALES: u8 = 12;
const ORDER: u8 = 13;
const PERSON: u8 = 14;
const IMPORTED_TOTALS: u8 = 15;
const VISITOR: u8 = 16;
const EXPIRED_SALES: u8 = 17;
const TIMED_IDS: u8 = 18;
const SUMMARIES: u8 = 19;
const BUYER: u8 = 20;
const EXPIRED_ORDER: u8 = 21;
const LINK_INDEX: u8 = 22;
const EXCLUSIONS: u8 = 23;

/// The key of one row of a group. Keys sort by kind, then by site and generation, then by the remaining fields. The
/// site rows of all sites in a group are therefore adjacent, and so are all rollups of one site generation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum GroupKey {
    /// A row of the group itself, by a short name that its owner chose.
    Group(Bytes),
    /// A row of one generation of a site.
    Site(SiteGeneration, SiteRow),
}

impl GroupKey {
    /// Returns the key of a group-level row.
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self::Group(Bytes::from_static(name.as_bytes()))
    }

    /// Encodes the key: one byte for the kind, then all fields in big-endian order.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(32);
        bytes.put_u8(self.kind());
        match self {
            Self::Group(name) => bytes.put_slice(name),
            Self::Site(site, row) => {
                bytes.put_u64(site.site.0);
                bytes.put_u32(site.generation.0);
                put_row(&mut bytes, *row);
            }
        }
        bytes.freeze()
    }

    /// Decodes the output of [`Self::encode`].
    ///
    /// # Errors
    /// Returns [`StoreError::Corrupt`] if the bytes are not a valid key.
    pub fn decode(mut bytes: &[u8]) -> Result<Self, StoreError> {
        let encoded = bytes;
        let key = take_key(&mut bytes);
        match key {
            Some(key) if bytes.is_empty() => Ok(key),
            _ => Err(StoreError::Corrupt {
                message: format!("invalid row key {encoded:02x?}"),
            }),
        }
    }

    /// Returns true if an encoded key is that of a group-level row. These keys sort before all others.
    pub(crate) fn is_named(encoded: &[u8]) -> bool {
        encoded.first() == Some(&GROUP)
    }

    pub(crate) const fn kind(&self) -> u8 {
        match self {
            Self::Group(_) => GROUP,
            Self::Site(_, row) => kind_of(*row),
        }
    }
}

impl Ord for GroupKey {
    fn cmp(&self, other: &Self) -> Ordering {
        self.kind()
            .cmp(&other.kind())
            .then_with(|| match (self, other) {
                (Self::Group(left), Self::Group(right)) => left.cmp(right),
                (Self::Site(left, left_row), Self::Site(right, right_row)) => {
                    left.cmp(right).then_with(|| left_row.cmp(right_row))
                }
                _ => Ordering::Equal,
            })
    }
}

impl PartialOrd for GroupKey {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Returns the byte that prefixes all keys of this kind.
pub(crate) const fn kind_of(row: SiteRow) -> u8 {
    match row {
        SiteRow::Site => SITE,
        SiteRow::Hot(..) => HOT,
        SiteRow::Rows(..) => ROWS,
        SiteRow::HourRollup(..) => HOUR_ROLLUP,
        SiteRow::DayRollup(..) => DAY_ROLLUP,
        SiteRow::MonthRollup(..) => MONTH_ROLLUP,
        SiteRow::Ids(..) => IDS,
        SiteRow::IdFilter(..) => ID_FILTER,
        SiteRow::ChangeRecord(..) => CHANGE_RECORD,
        SiteRow::Lines(..) => LINES,
        SiteRow::Sales(..) => SALES,
        SiteRow::Order(..) => ORDER,
        SiteRow::Person(..) => PERSON,
        SiteRow::ImportedTotals(..) => IMPORTED_TOTALS,
        SiteRow::Visitor(..) => VISITOR,
        SiteRow::ExpiredSales(..) => EXPIRED_SALES,
        SiteRow::TimedIds(..) => TIMED_IDS,
        SiteRow::Summaries(..) => SUMMARIES,
        SiteRow::Buyer(..) => BUYER,
        SiteRow::ExpiredOrder(..) => EXPIRED_ORDER,
        SiteRow::LinkIndex(..) => LINK_INDEX,
        SiteRow::Exclusions(..) => EXCLUSIONS,
    }
}

/// Returns the smallest and largest row of a kind, or `None` if it is not a kind of site row.
pub(crate) const fn bounds_of(kind: u8) -> Option<(SiteRow, SiteRow)> {
    const FIRST: HourStart = HourStart(i64::MIN);
    const LAST: HourStart = HourStart(i64::MAX);
    match kind {
        SITE => Some((SiteRow::Site, SiteRow::Site)),
        HOT => Some((SiteRow::Hot(u8::MIN), SiteRow::Hot(u8::MAX))),
        ROWS => Some((SiteRow::Rows(FIRST), SiteRow::Rows(LAST))),
        HOUR_ROLLUP => Some((SiteRow::HourRollup(FIRST), SiteRow::HourRollup(LAST))),
        DAY_ROLLUP => Some((
            SiteRow::DayRollup(FIRST, u32::MIN),
            SiteRow::DayRollup(LAST, u32::MAX),
        )),
        MONTH_ROLLUP => Some((
            SiteRow::MonthRollup(FIRST, u32::MIN),
            SiteRow::MonthRollup(LAST, u32::MAX),
        )),
        IDS => Some((
            SiteRow::Ids(FIRST, LogIndex(u64::MIN)),
            SiteRow::Ids(LAST, LogIndex(u64::MAX)),
        )),
        ID_FILTER => Some((SiteRow::IdFilter(FIRST), SiteRow::IdFilter(LAST))),
        CHANGE_RECORD => Some((
            SiteRow::ChangeRecord(LogIndex(u64::MIN), u32::MIN),
            SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX),
        )),
        LINES => Some((SiteRow::Lines(FIRST, FIRST), SiteRow::Lines(LAST, LAST))),
        SALES => Some((SiteRow::Sales(FIRST), SiteRow::Sales(LAST))),
        ORDER => Some((SiteRow::Order(u64::MIN), SiteRow::Order(u64::MAX))),
        PERSON => Some((SiteRow::Person(u64::MIN), SiteRow::Person(u64::MAX))),
        IMPORTED_TOTALS => Some((
            SiteRow::ImportedTotals(FIRST, u64::MIN),
            SiteRow::ImportedTotals(LAST, u64::MAX),
        )),
        VISITOR => Some((SiteRow::Visitor(u64::MIN), SiteRow::Visitor(u64::MAX))),
        EXPIRED_SALES => Some((SiteRow::ExpiredSales(FIRST), SiteRow::ExpiredSales(LAST))),
        SUMMARIES => Some((SiteRow::Summaries(u64::MIN), SiteRow::Summaries(u64::MAX))),
        BUYER => Some((SiteRow::Buyer(u64::MIN), SiteRow::Buyer(u64::MAX))),
        EXPIRED_ORDER => Some((
            SiteRow::ExpiredOrder(u64::MIN),
            SiteRow::ExpiredOrder(u64::MAX),
        )),
        EXCLUSIONS => Some((SiteRow::Exclusions(u64::MIN), SiteRow::Exclusions(u64::MAX))),
        LINK_INDEX => Some((
            SiteRow::LinkIndex(u64::MIN, u64::MIN),
            SiteRow::LinkIndex(u64::MAX, u64::MAX),
        )),
        TIMED_IDS => Some((
            SiteRow::TimedIds(FIRST, LogIndex(u64::MIN)),
            SiteRow::TimedIds(LAST, LogIndex(u64::MAX)),
        )),
        _ => None,
    }
}

/// Returns the encoded key range of each kind of row of a site, with all its generations.
pub(crate) fn site_ranges(site: SiteId) -> impl Iterator<Item = [Bytes; 2]> {
    let key = move |generation, row| {
        GroupKey::Site(
            SiteGeneration {
                site,
                generation: Generation(generation),
            },
            row,
        )
        .encode()
    };
    (SITE..=u8::MAX)
        .filter_map(bounds_of)
        .map(move |(first, last)| [key(0, first), key(u32::MAX, last)])
}

fn put_row(bytes: &mut BytesMut, row: SiteRow) {
    match row {
        SiteRow::Site => {}
        SiteRow::Hot(chunk) => {
            bytes.put_u8(chunk);
        }
        SiteRow::Rows(hour) | SiteRow::HourRollup(hour) => {
            put_hour(bytes, hour);
        }
        SiteRow::DayRollup(start, dimension) | SiteRow::MonthRollup(start, dimension) => {
            put_hour(bytes, start);
            bytes.put_u32(dimension);
        }
        SiteRow::Ids(hour, index) | SiteRow::TimedIds(hour, index) => {
            put_hour(bytes, hour);
            bytes.put_u64(index.0);
        }
        SiteRow::IdFilter(hour) | SiteRow::Sales(hour) | SiteRow::ExpiredSales(hour) => {
            put_hour(bytes, hour)
        }
        SiteRow::Order(hash)
        | SiteRow::Person(hash)
        | SiteRow::Visitor(hash)
        | SiteRow::Summaries(hash)
        | SiteRow::Buyer(hash)
        | SiteRow::Exclusions(hash)
        | SiteRow::ExpiredOrder(hash) => bytes.put_u64(hash),
        SiteRow::ImportedTotals(date, number) => {
            put_hour(bytes, date);
            bytes.put_u64(number);
        }
        SiteRow::LinkIndex(id, number) => {
            bytes.put_u64(id);
            bytes.put_u64(number);
        }
        SiteRow::ChangeRecord(index, number) => {
            bytes.put_u64(index.0);
            bytes.put_u32(number);
        }
        SiteRow::Lines(period, hour) => {
            put_hour(bytes, period);
            put_hour(bytes, hour);
        }
    }
}

fn put_hour(bytes: &mut BytesMut, hour: HourStart) {
    bytes.put_u64(hour.0 as u64 ^ SIGN);
}

fn take_key(bytes: &mut &[u8]) -> Option<GroupKey> {
    let kind = bytes.try_get_u8().ok()?;
    if kind == GROUP {
        return Some(GroupKey::Group(Bytes::copy_from_slice(std::mem::take(
            bytes,
        ))));
    }
    let site = SiteGeneration {
        site: SiteId(bytes.try_get_u64().ok()?),
        generation: Generation(bytes.try_get_u32().ok()?),
    };
    Some(GroupKey::Site(site, take_row(kind, bytes)?))
}

fn take_row(kind: u8, bytes: &mut &[u8]) -> Option<SiteRow> {
    Some(match kind {
        SITE => SiteRow::Site,
        HOT => SiteRow::Hot(bytes.try_get_u8().ok()?),
        ROWS => SiteRow::Rows(take_hour(bytes)?),
        HOUR_ROLLUP => SiteRow::HourRollup(take_hour(bytes)?),
        DAY_ROLLUP => SiteRow::DayRollup(take_hour(bytes)?, bytes.try_get_u32().ok()?),
        MONTH_ROLLUP => SiteRow::MonthRollup(take_hour(bytes)?, bytes.try_get_u32().ok()?),
        IDS => SiteRow::Ids(take_hour(bytes)?, LogIndex(bytes.try_get_u64().ok()?)),
        ID_FILTER => SiteRow::IdFilter(take_hour(bytes)?),
        CHANGE_RECORD => SiteRow::ChangeRecord(
            LogIndex(bytes.try_get_u64().ok()?),
            bytes.try_get_u32().ok()?,
        ),
        LINES => SiteRow::Lines(take_hour(bytes)?, take_hour(bytes)?),
        SALES => SiteRow::Sales(take_hour(bytes)?),
        ORDER => SiteRow::Order(bytes.try_get_u64().ok()?),
        PERSON => SiteRow::Person(bytes.try_get_u64().ok()?),
        IMPORTED_TOTALS => SiteRow::ImportedTotals(take_hour(bytes)?, bytes.try_get_u64().ok()?),
        VISITOR => SiteRow::Visitor(bytes.try_get_u64().ok()?),
        EXPIRED_SALES => SiteRow::ExpiredSales(take_hour(bytes)?),
        SUMMARIES => SiteRow::Summaries(bytes.try_get_u64().ok()?),
        LINK_INDEX => SiteRow::LinkIndex(bytes.try_get_u64().ok()?, bytes.try_get_u64().ok()?),
        EXCLUSIONS => SiteRow::Exclusions(bytes.try_get_u64().ok()?),
        BUYER => SiteRow::Buyer(bytes.try_get_u64().ok()?),
        EXPIRED_ORDER => SiteRow::ExpiredOrder(bytes.try_get_u64().ok()?),
        TIMED_IDS => SiteRow::TimedIds(take_hour(bytes)?, LogIndex(bytes.try_get_u64().ok()?)),
        _ => return None,
    })
}

fn take_hour(bytes: &mut &[u8]) -> Option<HourStart> {
    bytes
        .try_get_u64()
        .ok()
        .map(|flipped| HourStart((flipped ^ SIGN) as i64))
}

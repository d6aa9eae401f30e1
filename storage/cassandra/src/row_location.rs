//! The mapping from rows to the table's human-readable key columns.

use ringtail_proto::{Generation, GroupId, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use scylla::value::{CqlDate, CqlTimestamp};

const DAY_MS: i64 = 86_400_000;
/// The value of 1970-01-01 as a CQL date.
const EPOCH: i64 = 1 << 31;

pub(super) const SITE: &str = "site";
pub(crate) const OPEN_VISITS: &str = "open visits";
const HOUR: &str = "hour";
const HOUR_ROLLUP: &str = "page";
pub(super) const EVENT_IDS: &str = "event ids";
const ID_FILTER: &str = "id filter";
const LOG_LINES: &str = "log lines";
const SALES: &str = "sales";
const ORDER: &str = "order";
const PERSON: &str = "person";
const IMPORTED_TOTALS: &str = "imported totals";
const VISITOR: &str = "visitor";
const EXPIRED_SALES: &str = "expired sales";
const TIMED_IDS: &str = "timed ids";
const SUMMARIES: &str = "summaries";
const BUYER: &str = "buyer";
const EXPIRED_ORDER: &str = "expired order";
const EXCLUSIONS: &str = "exclusions";
/// The kind of the marker rows that list the days for which a site has rows.
pub(super) const DAY: &str = "day";
/// The kind of a group's own state. It is stored under the unused site id 0, with the group id as the generation.
pub(super) const GROUP: &str = "group";

/// A UTC day, counted from 1970-01-01. Rows without an hour are stored in day 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct UtcDay(i32);

impl UtcDay {
    /// The day of rows without an hour.
    pub(super) const NONE: Self = Self(0);

    pub(super) fn containing(hour: HourStart) -> Self {
        let day = hour.0.div_euclid(DAY_MS);
        Self(day.clamp(i32::MIN.into(), i32::MAX.into()) as i32)
    }

    pub(super) fn column(self) -> CqlDate {
        CqlDate((i64::from(self.0) + EPOCH) as u32)
    }

    pub(super) fn start(self) -> HourStart {
        HourStart(i64::from(self.0) * DAY_MS)
    }
}

/// A Cassandra partition key. All rows of a partition are on the same servers, and a batch of them is atomic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct PartitionKey {
    pub(super) site: i64,
    pub(super) day: UtcDay,
}

impl PartitionKey {
    pub(super) const fn for_site(site: SiteId, day: UtcDay) -> Self {
        let site = site.0 as i64;
        Self { site, day }
    }
}

/// The key columns of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RowLocation {
    pub(super) partition: PartitionKey,
    pub(super) generation: i32,
    pub(super) kind: &'static str,
    pub(super) hour: CqlTimestamp,
    pub(super) number: i64,
}

impl RowLocation {
    /// Returns the location of a site row, or `None` if it is not mirrored: change records, and the rows that
    /// each replica derives from others.
    pub(super) fn for_row(site: SiteGeneration, row: SiteRow) -> Option<Self> {
        let (kind, hour, number) = match row {
            SiteRow::Site => (SITE, None, 0),
            SiteRow::Hot(slot) => (OPEN_VISITS, None, i64::from(slot)),
            SiteRow::Rows(hour) => (HOUR, Some(hour), 0),
            SiteRow::HourRollup(hour) => (HOUR_ROLLUP, Some(hour), 0),
            SiteRow::Ids(hour, index) => (EVENT_IDS, Some(hour), index.0 as i64),
            SiteRow::IdFilter(hour) => (ID_FILTER, Some(hour), 0),
            // The import period is not the partition key, so the lines of one log are spread over its days.
            SiteRow::Lines(period, hour) => (LOG_LINES, Some(hour), period.0),
            SiteRow::Sales(hour) => (SALES, Some(hour), 0),
            SiteRow::Order(hash) => (ORDER, Some(spread(hash)), hash as i64),
            SiteRow::Person(hash) => (PERSON, Some(spread(hash)), hash as i64),
            SiteRow::ImportedTotals(date, number) => (IMPORTED_TOTALS, Some(date), number as i64),
            SiteRow::Visitor(id) => (VISITOR, Some(spread(id)), id as i64),
            SiteRow::Summaries(key) => (SUMMARIES, Some(spread(key)), key as i64),
            SiteRow::Buyer(key) => (BUYER, Some(spread(key)), key as i64),
            SiteRow::ExpiredOrder(key) => (EXPIRED_ORDER, Some(spread(key)), key as i64),
            SiteRow::Exclusions(key) => (EXCLUSIONS, Some(spread(key)), key as i64),
            SiteRow::ExpiredSales(end) => (EXPIRED_SALES, Some(end), 0),
            SiteRow::TimedIds(hour, index) => (TIMED_IDS, Some(hour), index.0 as i64),
            SiteRow::DayRollup(..)
            | SiteRow::MonthRollup(..)
            | SiteRow::LinkIndex(..)
            | SiteRow::ChangeRecord(..) => {
                return None;
            }
        };
        let day = hour.map_or(UtcDay::NONE, UtcDay::containing);
        Some(Self::new(site, day, kind, hour, number))
    }

    /// Returns the location of the marker that lists a day of a site.
    pub(super) fn for_day_marker(site: SiteGeneration, day: UtcDay) -> Self {
        Self::new(site, UtcDay::NONE, DAY, Some(day.start()), 0)
    }

    /// Returns the location of a group's own state.
    pub(super) fn for_group(group: GroupId) -> Self {
        let site = SiteGeneration {
            site: SiteId(0),
            generation: Generation(group.0),
        };
        Self::new(site, UtcDay::NONE, GROUP, None, 0)
    }

    /// Returns the second location of a group's state, for values that cannot be written atomically. It sorts before
    /// the first one, because older binaries read the last row of this kind.
    pub(super) fn for_group_spare(group: GroupId) -> Self {
        Self {
            number: -1,
            ..Self::for_group(group)
        }
    }

    fn new(
        site: SiteGeneration,
        day: UtcDay,
        kind: &'static str,
        hour: Option<HourStart>,
        number: i64,
    ) -> Self {
        Self {
            partition: PartitionKey::for_site(site.site, day),
            generation: site.generation.0 as i32,
            kind,
            hour: CqlTimestamp(hour.unwrap_or(HourStart(0)).0),
            number,
        }
    }
}

/// Returns one of 64 days in 1970 for a row that is keyed by a hash, so that such rows do not fill a single partition.
const fn spread(hash: u64) -> HourStart {
    HourStart((1 + (hash >> 58) as i64) * DAY_MS)
}

/// Returns the site row that these columns identify.
pub(super) fn row_from_columns(kind: &str, hour: CqlTimestamp, number: i64) -> Option<SiteRow> {
    let hour = HourStart(hour.0);
    Some(match kind {
        SITE => SiteRow::Site,
        OPEN_VISITS => SiteRow::Hot(u8::try_from(number).ok()?),
        HOUR => SiteRow::Rows(hour),
        HOUR_ROLLUP => SiteRow::HourRollup(hour),
        EVENT_IDS => SiteRow::Ids(hour, LogIndex(number as u64)),
        ID_FILTER => SiteRow::IdFilter(hour),
        LOG_LINES => SiteRow::Lines(HourStart(number), hour),
        SALES => SiteRow::Sales(hour),
        ORDER => SiteRow::Order(number as u64),
        PERSON => SiteRow::Person(number as u64),
        IMPORTED_TOTALS => SiteRow::ImportedTotals(hour, number as u64),
        VISITOR => SiteRow::Visitor(number as u64),
        SUMMARIES => SiteRow::Summaries(number as u64),
        BUYER => SiteRow::Buyer(number as u64),
        EXPIRED_ORDER => SiteRow::ExpiredOrder(number as u64),
        EXCLUSIONS => SiteRow::Exclusions(number as u64),
        EXPIRED_SALES => SiteRow::ExpiredSales(hour),
        TIMED_IDS => SiteRow::TimedIds(hour, LogIndex(number as u64)),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    fn rows(hour: i64, number: u64) -> [SiteRow; 11] {
        let hour = HourStart(hour);
        [
            SiteRow::Site,
            SiteRow::Hot(number as u8),
            SiteRow::Rows(hour),
            SiteRow::HourRollup(hour),
            SiteRow::Ids(hour, LogIndex(number)),
            SiteRow::IdFilter(hour),
            SiteRow::Lines(HourStart(number as i64), hour),
            SiteRow::Sales(hour),
            SiteRow::Order(number),
            SiteRow::Person(number),
            SiteRow::ImportedTotals(hour, number),
        ]
    }

    proptest! {
        #[test]
        fn every_row_round_trips_through_its_columns(hour: i64, number: u64, site: u64, generation: u32) {
            let site = SiteGeneration { site: SiteId(site), generation: Generation(generation) };
            for row in rows(hour, number) {
                let location = RowLocation::for_row(site, row).expect("the row is mirrored");
                prop_assert_eq!(row_from_columns(location.kind, location.hour, location.number), Some(row));
                prop_assert_eq!(location.partition.site as u64, site.site.0);
                prop_assert_eq!(location.generation as u32, site.generation.0);
            }
        }
    }

    #[test]
    fn the_hours_of_a_day_share_a_partition() {
        let site = SiteGeneration::first(SiteId(7));
        let day = |row| {
            RowLocation::for_row(site, row)
                .expect("the row is mirrored")
                .partition
                .day
        };
        // 2026-11-22.
        let first = 1_795_305_600_000;
        for hour in 0..24 {
            for row in rows(first + hour * HOUR_MS, 3).into_iter().skip(2) {
                let expected = match row {
                    SiteRow::Order(_) | SiteRow::Person(_) => UtcDay(1),
                    _ => UtcDay(20_779),
                };
                assert_eq!(day(row), expected, "{row:?}");
            }
        }
        assert_eq!(day(SiteRow::Rows(HourStart(first - 1))), UtcDay(20_778));
        assert_eq!(UtcDay(20_779).start(), HourStart(first));
        assert_eq!(UtcDay(20_779).column(), CqlDate(20_779 + (1 << 31)));
        assert_eq!(day(SiteRow::Hot(1)), UtcDay::NONE);
        assert_eq!(day(SiteRow::Order(u64::MAX)), UtcDay(64));
    }

    #[test]
    fn derived_rows_are_not_mirrored() {
        let site = SiteGeneration::first(SiteId(7));
        for row in [
            SiteRow::DayRollup(HourStart(0), 1),
            SiteRow::MonthRollup(HourStart(0), 1),
            SiteRow::ChangeRecord(LogIndex(1), 0),
            SiteRow::LinkIndex(1, 0),
        ] {
            assert_eq!(RowLocation::for_row(site, row), None);
        }
    }
}

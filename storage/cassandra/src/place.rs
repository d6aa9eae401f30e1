//! Where a row lies in the table: columns that people read.

use ringtail_proto::{Generation, GroupId, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use scylla::value::{CqlDate, CqlTimestamp};

const DAY_MS: i64 = 86_400_000;
/// The number of 1970-01-01 among CQL's dates.
const EPOCH: i64 = 1 << 31;

pub(super) const SITE: &str = "site";
const OPEN_VISITS: &str = "open visits";
const HOUR: &str = "hour";
const PAGE: &str = "page";
pub(super) const EVENT_IDS: &str = "event ids";
const ID_FILTER: &str = "id filter";
const LOG_LINES: &str = "log lines";
/// Names a day of which the site has rows.
pub(super) const DAY: &str = "day";
/// What a group says of itself; it lies under site 0, which no site has, and the group's number.
pub(super) const GROUP: &str = "group";

/// A UTC day, as its number from 1970 on. What belongs to no hour lies in the first one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Day(i32);

impl Day {
    /// Of what belongs to no hour.
    pub(super) const NONE: Self = Self(0);

    pub(super) fn of(hour: HourStart) -> Self {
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

/// All rows of a partition are on the same servers, and a batch of them is written whole or not at all.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Partition {
    pub(super) site: i64,
    pub(super) day: Day,
}

impl Partition {
    pub(super) const fn of_site(site: SiteId, day: Day) -> Self {
        let site = site.0 as i64;
        Self { site, day }
    }
}

/// A row's place in its partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) partition: Partition,
    pub(super) generation: i32,
    pub(super) kind: &'static str,
    pub(super) hour: CqlTimestamp,
    pub(super) number: i64,
}

impl Place {
    /// None for what is not mirrored: pages of days and months, which follow from those of hours, and notes.
    pub(super) fn of(site: SiteGeneration, row: SiteRow) -> Option<Self> {
        let (kind, hour, number) = match row {
            SiteRow::Site => (SITE, None, 0),
            SiteRow::Hot(slot) => (OPEN_VISITS, None, i64::from(slot)),
            SiteRow::Rows(hour) => (HOUR, Some(hour), 0),
            SiteRow::HourRollup(hour) => (PAGE, Some(hour), 0),
            SiteRow::Ids(hour, index) => (EVENT_IDS, Some(hour), index.0 as i64),
            SiteRow::IdFilter(hour) => (ID_FILTER, Some(hour), 0),
            // The import's period comes second: the lines of one log are spread over its days.
            SiteRow::Lines(period, hour) => (LOG_LINES, Some(hour), period.0),
            SiteRow::DayRollup(..) | SiteRow::MonthRollup(..) | SiteRow::ChangeRecord(..) => return None,
        };
        let day = hour.map_or(Day::NONE, Day::of);
        Some(Self::new(site, day, kind, hour, number))
    }

    /// Where it stands that the site has rows of a day.
    pub(super) fn of_day(site: SiteGeneration, day: Day) -> Self {
        Self::new(site, Day::NONE, DAY, Some(day.start()), 0)
    }

    /// Where a group's own rows are.
    pub(super) fn of_group(group: GroupId) -> Self {
        let site = SiteGeneration {
            site: SiteId(0),
            generation: Generation(group.0),
        };
        Self::new(site, Day::NONE, GROUP, None, 0)
    }

    fn new(
        site: SiteGeneration,
        day: Day,
        kind: &'static str,
        hour: Option<HourStart>,
        number: i64,
    ) -> Self {
        Self {
            partition: Partition::of_site(site.site, day),
            generation: site.generation.0 as i32,
            kind,
            hour: CqlTimestamp(hour.unwrap_or(HourStart(0)).0),
            number,
        }
    }
}

/// The row of a site that has these columns.
pub(super) fn row_of(kind: &str, hour: CqlTimestamp, number: i64) -> Option<SiteRow> {
    let hour = HourStart(hour.0);
    Some(match kind {
        SITE => SiteRow::Site,
        OPEN_VISITS => SiteRow::Hot(u8::try_from(number).ok()?),
        HOUR => SiteRow::Rows(hour),
        PAGE => SiteRow::HourRollup(hour),
        EVENT_IDS => SiteRow::Ids(hour, LogIndex(number as u64)),
        ID_FILTER => SiteRow::IdFilter(hour),
        LOG_LINES => SiteRow::Lines(HourStart(number), hour),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HOUR_MS: i64 = 3_600_000;

    fn rows(hour: i64, number: u64) -> [SiteRow; 7] {
        let hour = HourStart(hour);
        [
            SiteRow::Site,
            SiteRow::Hot(number as u8),
            SiteRow::Rows(hour),
            SiteRow::HourRollup(hour),
            SiteRow::Ids(hour, LogIndex(number)),
            SiteRow::IdFilter(hour),
            SiteRow::Lines(HourStart(number as i64), hour),
        ]
    }

    proptest! {
        #[test]
        fn every_row_is_found_again_in_its_columns(hour: i64, number: u64, site: u64, generation: u32) {
            let site = SiteGeneration { site: SiteId(site), generation: Generation(generation) };
            for row in rows(hour, number) {
                let place = Place::of(site, row).expect("it is mirrored");
                prop_assert_eq!(row_of(place.kind, place.hour, place.number), Some(row));
                prop_assert_eq!(place.partition.site as u64, site.site.0);
                prop_assert_eq!(place.generation as u32, site.generation.0);
            }
        }
    }

    #[test]
    fn the_hours_of_a_day_share_a_partition() {
        let site = SiteGeneration::first(SiteId(7));
        let day = |row| Place::of(site, row).expect("it is mirrored").partition.day;
        // 2026-11-22.
        let first = 1_795_305_600_000;
        for hour in 0..24 {
            for row in rows(first + hour * HOUR_MS, 3).into_iter().skip(2) {
                assert_eq!(day(row), Day(20_779), "{row:?}");
            }
        }
        assert_eq!(day(SiteRow::Rows(HourStart(first - 1))), Day(20_778));
        assert_eq!(Day(20_779).start(), HourStart(first));
        assert_eq!(Day(20_779).column(), CqlDate(20_779 + (1 << 31)));
        assert_eq!(day(SiteRow::Hot(1)), Day::NONE);
    }

    #[test]
    fn what_follows_from_other_rows_has_no_place() {
        let site = SiteGeneration::first(SiteId(7));
        for row in [
            SiteRow::DayRollup(HourStart(0), 1),
            SiteRow::MonthRollup(HourStart(0), 1),
            SiteRow::ChangeRecord(LogIndex(1), 0),
        ] {
            assert_eq!(Place::of(site, row), None);
        }
    }
}

//! The rows that can be sealed, and the UTC months to which they belong.

use std::ops::RangeInclusive;

use ringtail_archive::received_date;
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{HourStart, SiteGeneration, SiteRow, UnixMillis};

const FIRST: HourStart = HourStart(i64::MIN);
const LAST: HourStart = HourStart(i64::MAX);
/// The bounds of each kind of row that can be sealed. The ledger stays in the store, because any new event may need it.
const KINDS: [(SiteRow, SiteRow); 5] = [
    (SiteRow::Rows(FIRST), SiteRow::Rows(LAST)),
    (SiteRow::HourRollup(FIRST), SiteRow::HourRollup(LAST)),
    (
        SiteRow::DayRollup(FIRST, 0),
        SiteRow::DayRollup(LAST, u32::MAX),
    ),
    (
        SiteRow::MonthRollup(FIRST, 0),
        SiteRow::MonthRollup(LAST, u32::MAX),
    ),
    (SiteRow::Lines(FIRST, FIRST), SiteRow::Lines(LAST, LAST)),
];

/// Returns the key ranges of the rows of these sites that can be sealed.
pub(crate) fn key_ranges(
    sites: &RangeInclusive<SiteGeneration>,
) -> [(GroupKey, GroupKey); KINDS.len()] {
    KINDS.map(|(first, last)| {
        (
            GroupKey::Site(*sites.start(), first),
            GroupKey::Site(*sites.end(), last),
        )
    })
}

/// Returns the site and the time of a row, or `None` if rows of its kind are never sealed.
pub(crate) const fn site_and_time(key: &GroupKey) -> Option<(SiteGeneration, UnixMillis)> {
    let GroupKey::Site(site, row) = *key else {
        return None;
    };
    let time = match row {
        SiteRow::Rows(hour)
        | SiteRow::HourRollup(hour)
        | SiteRow::DayRollup(hour, _)
        | SiteRow::Lines(_, hour) => hour.0,
        // A local month can begin on the last day of the previous UTC month.
        SiteRow::MonthRollup(start, _) => start.0.saturating_add(UnixMillis::DAY),
        _ => return None,
    };
    Some((site, UnixMillis(time)))
}

/// Returns the start of the UTC month that contains a time.
#[must_use]
pub fn month_start(time: UnixMillis) -> UnixMillis {
    let first_day = time.utc_day() + 1 - i64::from(received_date(time).day());
    UnixMillis(first_day.saturating_mul(UnixMillis::DAY))
}

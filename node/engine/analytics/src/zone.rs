//! A site's time zone as stored in the log: its transitions, and the local hours, days and months derived from them.

use std::ops::Range;

use ringtail_proto::{HourStart, UnixMillis, stored};

/// The number of milliseconds in a minute.
pub(crate) const MINUTE_MS: i64 = 60_000;
/// The number of milliseconds in an hour.
pub const HOUR_MS: i64 = 3_600_000;
/// The number of milliseconds in a day.
pub const DAY_MS: i64 = 24 * HOUR_MS;

/// The UTC offsets of a time zone.
///
/// A local hour is keyed by its start in UTC. It never spans a transition, so local hours partition time without gaps
/// or overlaps, even where clocks change by half an hour.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    name: String,
    /// The offset before the first transition.
    first_offset_ms: i64,
    /// Ascending pairs of an instant and the offset in milliseconds from then on.
    transitions: Vec<(i64, i64)>,
}

impl Default for Zone {
    fn default() -> Self {
        Self::utc()
    }
}

impl Zone {
    /// Returns the UTC zone.
    #[must_use]
    pub fn utc() -> Self {
        Self {
            name: "UTC".to_owned(),
            first_offset_ms: 0,
            transitions: Vec::new(),
        }
    }

    /// Creates the zone of a settings command. Offsets are clamped to ±18 hours.
    #[must_use]
    pub fn from_settings(name: &str, transitions: &[stored::ZoneTransition]) -> Self {
        let mut rows: Vec<(i64, i64)> = transitions
            .iter()
            .map(|row| {
                let offset_seconds = i64::from(row.offset_seconds).clamp(-64_800, 64_800);
                (row.from_ms, offset_seconds * 1000)
            })
            .collect();
        rows.sort_unstable();
        rows.dedup_by_key(|row| row.0);
        let first_offset_ms = rows.first().map_or(0, |row| row.1);
        if !rows.is_empty() {
            rows.remove(0);
        }
        Self {
            name: name.to_owned(),
            first_offset_ms,
            transitions: rows,
        }
    }

    /// Returns the IANA name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the offset from UTC at an instant, in milliseconds.
    #[must_use]
    pub fn offset_ms(&self, at: UnixMillis) -> i64 {
        self.period_at(at.0).1
    }

    /// Returns the local hour that contains an instant.
    #[must_use]
    pub fn hour_of(&self, at: UnixMillis) -> HourStart {
        let (from, offset) = self.period_at(at.0);
        let local = at.0.saturating_add(offset);
        let start = local.div_euclid(HOUR_MS) * HOUR_MS - offset;
        HourStart(start.max(from))
    }

    /// Returns the first instant after a local hour.
    #[must_use]
    pub fn hour_end(&self, hour: HourStart) -> UnixMillis {
        let (_, offset) = self.period_at(hour.0);
        let local = hour.0.saturating_add(offset);
        let end = (local.div_euclid(HOUR_MS) + 1) * HOUR_MS - offset;
        UnixMillis(end.min(self.next_transition(hour.0)))
    }

    /// Returns the next local hour.
    #[must_use]
    pub fn next_hour(&self, hour: HourStart) -> HourStart {
        HourStart(self.hour_end(hour).0)
    }

    /// Returns the previous local hour.
    #[must_use]
    pub fn previous_hour(&self, hour: HourStart) -> HourStart {
        self.hour_of(UnixMillis(hour.0.saturating_sub(1)))
    }

    /// Returns the local hours that overlap `from..=to`, in order.
    pub fn hours(&self, from: UnixMillis, to: UnixMillis) -> impl Iterator<Item = HourStart> + '_ {
        let first = self.hour_of(from);
        std::iter::successors(Some(first), |hour| Some(self.next_hour(*hour)))
            .take_while(move |hour| hour.0 <= to.0)
    }

    /// Returns the start of the local day that contains an instant.
    #[must_use]
    pub fn day_of(&self, at: UnixMillis) -> HourStart {
        let local_day = at.0.saturating_add(self.offset_ms(at)).div_euclid(DAY_MS);
        self.instant_of_local(local_day * DAY_MS, at.0)
    }

    /// Returns the start of the local day after that of an instant.
    #[must_use]
    pub fn day_end(&self, at: UnixMillis) -> HourStart {
        // A day and a half after the start is in the next day, whether this day has 23 or 25 hours.
        self.day_of(UnixMillis(
            self.day_of(at).0.saturating_add(DAY_MS + DAY_MS / 2),
        ))
    }

    /// Splits a range of Unix milliseconds into its parts in each local day.
    pub fn split_at_midnight(&self, mut range: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        std::iter::from_fn(move || {
            let start = (!range.is_empty()).then_some(range.start)?;
            // A clock that goes back across midnight returns to a day that has already ended.
            let ends = [start, start.saturating_add(DAY_MS / 2)]
                .into_iter()
                .map(|at| self.day_end(UnixMillis(at)).0);
            let end = ends.filter(|end| *end > start).fold(range.end, i64::min);
            Some(std::mem::replace(&mut range.start, end)..end)
        })
    }

    /// Returns the start of the local month that contains an instant.
    #[must_use]
    pub fn month_of(&self, at: UnixMillis) -> HourStart {
        let local_day = at.0.saturating_add(self.offset_ms(at)).div_euclid(DAY_MS);
        let first_day = local_day - day_of_month_zero(local_day);
        self.instant_of_local(first_day * DAY_MS, at.0)
    }

    /// Returns whether both zones have the same name and offsets up to an instant.
    #[must_use]
    pub fn agrees_until(&self, other: &Self, until: UnixMillis) -> bool {
        let offsets_until = |zone: &Self| {
            let rows: Vec<(i64, i64)> = zone
                .transitions
                .iter()
                .copied()
                .filter(|row| row.0 <= until.0)
                .collect();
            (zone.first_offset_ms, rows)
        };
        self.name == other.name && offsets_until(self) == offsets_until(other)
    }

    /// Returns the first instant, at or before `known`, from which the local clock shows `local` or later.
    fn instant_of_local(&self, local: i64, known: i64) -> HourStart {
        let (mut from, mut offset) = self.period_at(known);
        loop {
            let start = local - offset;
            if start > from || from == i64::MIN {
                return HourStart(start);
            }
            let (earlier_from, earlier_offset) = self.period_at(from - 1);
            if local - earlier_offset >= from {
                return HourStart(from);
            }
            (from, offset) = (earlier_from, earlier_offset);
        }
    }

    /// Returns the start and the offset of the period that contains an instant.
    fn period_at(&self, at: i64) -> (i64, i64) {
        let after = self.transitions.partition_point(|row| row.0 <= at);
        match after.checked_sub(1).and_then(|i| self.transitions.get(i)) {
            Some(row) => *row,
            None => (i64::MIN, self.first_offset_ms),
        }
    }

    fn next_transition(&self, at: i64) -> i64 {
        let after = self.transitions.partition_point(|row| row.0 <= at);
        self.transitions.get(after).map_or(i64::MAX, |row| row.0)
    }

    /// Returns the first offset and the transitions, for storage in the site row.
    pub(crate) fn to_rows(&self) -> (i64, Vec<(i64, i64)>) {
        (self.first_offset_ms, self.transitions.clone())
    }

    pub(crate) fn from_rows(
        name: String,
        first_offset_ms: i64,
        transitions: Vec<(i64, i64)>,
    ) -> Self {
        Self {
            name,
            first_offset_ms,
            transitions,
        }
    }
}

/// Returns the zero-based day of the month for a day counted from the Unix epoch (Howard Hinnant, "chrono-compatible
/// low-level date algorithms", `civil_from_days`).
fn day_of_month_zero(days: i64) -> i64 {
    let shifted = days + 719_468;
    let day_of_era = shifted.rem_euclid(146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_shifted = (5 * day_of_year + 2) / 153;
    day_of_year - (153 * month_shifted + 2) / 5
}

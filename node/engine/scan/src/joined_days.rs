//! The choice between reading a day hour by hour, and reading it from one cached block.
//!
//! Joining a day takes longer than a scan of it. It pays only if the day is small, is read repeatedly, and stays in the
//! cache. Results do not depend on the choice.

use std::{
    ops::{ControlFlow, Range},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use ringtail_analytics::{
    DAY_MS,
    block::{Excerpt, VisitBlock},
};
use ringtail_proto::{HourStart, Reservation, SiteRow};

use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
};

/// Titles, search terms, items and Web Vitals make a joined day about this many times as large.
const DESCRIPTIONS_FACTOR: usize = 2;

/// Chooses the form of the days for one pass over some periods.
pub(crate) struct DayChooser<'a> {
    source: &'a ScanSource<'a>,
    /// Distinguishes this pass from all others.
    pass: u64,
    /// The memory of the days that this pass may still join. It is set at the first day that has visits and is not cached.
    bytes_left: Option<usize>,
}

/// Consecutive days that are read in the same form.
pub(crate) enum Stretch {
    Hours { end_ms: i64 },
    Joined { end_ms: i64 },
}

/// The size of a stored day.
struct DaySize {
    /// The memory of its decompressed hours, or a lower bound if the day is too large to be joined.
    hours_bytes: usize,
    /// The approximate memory of the joined day without descriptions.
    joined_bytes: usize,
    /// The first pass that has asked for the day.
    pass: u64,
    memory: Reservation,
}

impl Derived for DaySize {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

impl<'a> DayChooser<'a> {
    pub(crate) fn new(source: &'a ScanSource<'a>) -> Self {
        static PASSES: AtomicU64 = AtomicU64::new(0);
        Self {
            source,
            pass: PASSES.fetch_add(1, Relaxed),
            bytes_left: None,
        }
    }

    /// Returns the first part of a range of stored hours whose days have the same form. It looks ahead by about one window.
    pub(crate) fn choose(
        &mut self,
        range: &Range<i64>,
        with_descriptions: bool,
    ) -> Result<Stretch, ScanError> {
        let (mut first_is_joined, mut day, mut hours_bytes) =
            (None, range.start.div_euclid(DAY_MS), 0);
        let (mut before, mut own) = (self.size(day - 1)?, self.size(day)?);
        while day * DAY_MS < range.end && hours_bytes < self.source.limits.window_bytes {
            self.source.check()?;
            let after = self.size(day + 1)?;
            // A window also holds the days next to it.
            let is_small = [&before, &own, &after]
                .iter()
                .all(|it| it.hours_bytes <= self.day_bytes_max());
            let is_cached = self
                .source
                .cached_excerpt(Excerpt::Visits { with_descriptions }, day)
                .is_some();
            let new_bytes = match (is_cached, with_descriptions) {
                (true, _) => 0,
                (false, false) => own.joined_bytes,
                (false, true) => own.joined_bytes * DESCRIPTIONS_FACTOR,
            };
            let days_left = (range.end.div_euclid(DAY_MS) - day + 1) as usize;
            let is_joined = is_small
                && (is_cached || own.pass != self.pass)
                && self.has_room(new_bytes, days_left);
            if *first_is_joined.get_or_insert(is_joined) != is_joined {
                break;
            }
            if let Some(bytes_left) = self.bytes_left.as_mut().filter(|_| is_joined) {
                *bytes_left -= new_bytes;
            }
            hours_bytes += own.hours_bytes;
            (before, own, day) = (own, after, day + 1);
        }
        let end_ms = range.end.min(day * DAY_MS);
        Ok(if first_is_joined == Some(true) {
            Stretch::Joined { end_ms }
        } else {
            Stretch::Hours { end_ms }
        })
    }

    /// Returns whether the cache has room for a day, which is the first of `days` that the pass still reads.
    fn has_room(&mut self, bytes: usize, days: usize) -> bool {
        bytes == 0
            || bytes
                <= *self
                    .bytes_left
                    .get_or_insert_with(|| self.source.cache.room(bytes.saturating_mul(days)))
    }

    const fn day_bytes_max(&self) -> usize {
        self.source.limits.window_bytes / 2
    }

    fn size(&self, day: i64) -> Result<Arc<DaySize>, ScanError> {
        let (range, version) = self.source.stored_day(day);
        self.source
            .cached(DerivedKey::DaySize(range.clone(), version), || {
                let mut size = DaySize {
                    hours_bytes: 0,
                    joined_bytes: 0,
                    pass: self.pass,
                    memory: self.source.reserve(ENTRY_BYTES)?,
                };
                if range.is_empty() {
                    return Ok(size);
                }
                let [first, last] =
                    [range.start, range.end - 1].map(|ms| SiteRow::Rows(HourStart(ms)));
                let listed = self.source.rows.range(first, last, &mut |_, row| {
                    // A corrupt row keeps its day from being joined, so that only the scans of its hour fail.
                    let hour = VisitBlock::decode(&row).ok();
                    size.hours_bytes += hour
                        .as_ref()
                        .map_or(self.source.limits.window_bytes, VisitBlock::memory_bytes);
                    size.joined_bytes += hour.as_ref().map_or(0, Excerpt::joined_bytes);
                    if size.hours_bytes > self.day_bytes_max() {
                        ControlFlow::Break(())
                    } else {
                        ControlFlow::Continue(())
                    }
                });
                listed.map_err(|error| ScanError::Rows(error.into()))?;
                Ok(size)
            })
    }
}

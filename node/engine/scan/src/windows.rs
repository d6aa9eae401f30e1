//! The division of periods into windows of limited size, which the threads of a query take in turn.

use std::{
    ops::{ControlFlow, Range},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ringtail_analytics::{
    DAY_MS, HOUR_MS,
    block::{Excerpt, VisitBlock},
};
use ringtail_proto::UnixMillis;

use crate::{
    ScanError, ScanSource,
    joined_days::{DayChooser, Stretch},
};

/// The latest stored hours are often rewritten, because of late events and ongoing visits.
const STABLE_AFTER_MS: i64 = 6 * HOUR_MS;
/// A shorter period is read hour by hour.
const JOINED_PERIOD_MS_MIN: i64 = 12 * HOUR_MS;
/// The length of a window of sales.
const SALES_WINDOW_MS: i64 = 8 * DAY_MS;

/// The form in which a query reads stored visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockForm {
    /// One block for each hour, or for each small day that is read repeatedly.
    Visits {
        /// See [`Excerpt::Visits`].
        with_descriptions: bool,
    },
    /// Only the parts in [`Excerpt::Sales`].
    Sales,
}

/// A part of a period, with the stored hours in and around it. They are not decompressed yet.
#[derive(Clone)]
pub(crate) struct WindowPlan {
    /// The position among all windows of the query.
    pub(crate) number: usize,
    pub(crate) period: Range<i64>,
    pub(crate) range: Range<i64>,
    pub(crate) hours: Vec<Arc<VisitBlock>>,
    /// The UTC days that the window reads as joined blocks instead of `hours`.
    pub(crate) days: Range<i64>,
    /// Segments in this range come from `hours` or `days`, and all others from excerpts.
    pub(crate) near: Range<i64>,
    pub(crate) form: BlockForm,
}

/// The windows that no thread has taken yet.
pub(crate) struct Windows<'a>(Mutex<Cursor<'a>>);

struct Cursor<'a> {
    source: &'a ScanSource<'a>,
    form: BlockForm,
    days: DayChooser<'a>,
    /// The current period and the later ones.
    periods: &'a [Range<i64>],
    /// The start of the next window, unless that is the first of its period.
    next_ms: Option<i64>,
    taken: usize,
    /// The stored hours that begin in `loaded`. Neighbouring windows share them, so that each is decompressed once.
    hours: Vec<Arc<VisitBlock>>,
    loaded: Range<i64>,
}

impl<'a> Windows<'a> {
    pub(crate) fn new(
        source: &'a ScanSource<'a>,
        periods: &'a [Range<i64>],
        form: BlockForm,
    ) -> Self {
        Self(Mutex::new(Cursor {
            source,
            form,
            days: DayChooser::new(source),
            periods,
            next_ms: None,
            taken: 0,
            hours: Vec::new(),
            loaded: 0..0,
        }))
    }

    /// Calls `each` for windows until none is left. An error also stops the other threads.
    pub(crate) fn for_each(
        &self,
        mut each: impl FnMut(WindowPlan) -> Result<(), ScanError>,
    ) -> Result<(), ScanError> {
        let mut windows = std::iter::from_fn(|| self.cursor().next().transpose());
        windows
            .try_for_each(|plan| each(plan?))
            .inspect_err(|_| self.cursor().periods = &[])
    }

    /// Makes the remaining windows keep the titles, search terms, items and Web Vitals.
    pub(crate) fn require_descriptions(&self) {
        if let BlockForm::Visits { with_descriptions } = &mut self.cursor().form {
            *with_descriptions = true;
        }
    }

    fn cursor(&self) -> MutexGuard<'_, Cursor<'a>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cursor<'_> {
    fn next(&mut self) -> Result<Option<WindowPlan>, ScanError> {
        let first_ms = self
            .source
            .view
            .first_hour()
            .map_or(i64::MAX, |hour| hour.0);
        while let [period, later @ ..] = self.periods {
            let period = period.start.max(first_ms)..period.end;
            if self.next_ms.unwrap_or(period.start) < period.end {
                return self.plan(period).map(Some);
            }
            (self.periods, self.next_ms) = (later, None);
            self.forget_hours();
        }
        Ok(None)
    }

    fn plan(&mut self, period: Range<i64>) -> Result<WindowPlan, ScanError> {
        let start = self.next_ms.unwrap_or(period.start);
        let stored_end = period.end.min(self.source.view.hot_from().0);
        let (is_joined, end) = match self.form {
            BlockForm::Sales => (
                false,
                (start.div_euclid(SALES_WINDOW_MS) + 1) * SALES_WINDOW_MS,
            ),
            BlockForm::Visits { with_descriptions } => {
                let is_long = start < stored_end
                    && period.end.saturating_sub(period.start) >= JOINED_PERIOD_MS_MIN;
                let chosen = is_long
                    .then(|| self.days.choose(&(start..stored_end), with_descriptions))
                    .transpose()?;
                match chosen.unwrap_or(Stretch::Hours { end_ms: stored_end }) {
                    Stretch::Hours { end_ms } => (false, self.load_own_hours(start..end_ms)?),
                    Stretch::Joined { end_ms } => (true, end_ms),
                }
            }
        };
        // The last window also takes the hours in memory.
        let range = start..if end < stored_end { end } else { period.end };
        let (days, near) = if is_joined {
            self.forget_hours();
            let near = self.reach_of_short_runs(&range);
            let last_ms = near.end.min(self.source.view.hot_from().0) - 1;
            let days = near.start.div_euclid(DAY_MS)..last_ms.div_euclid(DAY_MS) + 1;
            (days.clone(), days.start * DAY_MS..days.end * DAY_MS)
        } else if self.form == BlockForm::Sales {
            (0..0, 0..0)
        } else {
            (0..0, self.load_neighbours(&range)?)
        };
        let hours = self
            .hours
            .iter()
            .filter(|block| overlaps(block.run_span, &range))
            .cloned()
            .collect();
        (self.next_ms, self.taken) = (Some(range.end), self.taken + 1);
        Ok(WindowPlan {
            number: self.taken,
            period,
            range,
            hours,
            days,
            near,
            form: self.form,
        })
    }

    fn forget_hours(&mut self) {
        (self.hours, self.loaded) = (Vec::new(), 0..0);
    }

    /// Returns the range in which the hours of a window's short runs begin.
    fn reach_of_short_runs(&self, window: &Range<i64>) -> Range<i64> {
        let first = UnixMillis(window.start - Excerpt::SHORT_RUN_MS_MAX);
        self.source.view.zone().hour_of(first).0
            ..window.end.saturating_add(Excerpt::SHORT_RUN_MS_MAX)
    }

    /// Loads the first hours of a range until they fill a window, and returns their end.
    fn load_own_hours(&mut self, range: Range<i64>) -> Result<i64, ScanError> {
        let (source, zone) = (self.source, self.source.view.zone());
        let first_hour = zone.hour_of(UnixMillis(range.start)).0;
        if self.loaded.is_empty() {
            self.loaded = first_hour..first_hour;
        }
        let own = self.hours.iter().filter(|block| block.hour.0 >= first_hour);
        let mut bytes: usize = own.map(|block| block.memory_bytes()).sum();
        if bytes < source.limits.window_bytes {
            let unread = self.loaded.end..range.end;
            self.loaded.end = self.loaded.end.max(range.end);
            source.for_each_hour(unread, |block| {
                let end = zone.hour_end(block.hour).0;
                bytes += block.memory_bytes();
                self.hours.push(block);
                if bytes < source.limits.window_bytes {
                    return Ok(ControlFlow::Continue(()));
                }
                self.loaded.end = end;
                Ok(ControlFlow::Break(()))
            })?;
        }
        Ok(self.loaded.end)
    }

    /// Loads the hours into which the short runs of a window extend, and returns the range that such runs can reach.
    fn load_neighbours(&mut self, window: &Range<i64>) -> Result<Range<i64>, ScanError> {
        let zone = self.source.view.zone();
        let hour_of = |ms| zone.hour_of(UnixMillis(ms));
        let near = self.reach_of_short_runs(window);
        self.hours.retain(|block| block.span().end > near.start);
        let Some((first_ms, last_ms)) = run_span(&self.hours, window) else {
            return Ok(near);
        };
        let start = hour_of(first_ms).0.max(near.start);
        let end = zone.hour_end(hour_of(last_ms.min(near.end - 1))).0;
        self.hours
            .splice(0..0, self.source.hours(start..self.loaded.start)?);
        self.hours.extend(self.source.hours(self.loaded.end..end)?);
        self.loaded = self.loaded.start.min(start)..self.loaded.end.max(end);
        Ok(near)
    }
}

/// Returns the UTC midnight before which the site's stored hours rarely change.
pub(crate) fn stable_end_ms(source: &ScanSource<'_>) -> i64 {
    let end_ms = source.view.hot_from().0.saturating_sub(STABLE_AFTER_MS);
    end_ms.saturating_sub(end_ms.rem_euclid(DAY_MS))
}

/// Returns whether the time from a first to a last event overlaps a range.
pub(crate) const fn overlaps((first_ms, last_ms): (i64, i64), range: &Range<i64>) -> bool {
    first_ms < range.end && last_ms >= range.start
}

/// Returns whether some hour of a block overlaps a range.
pub(crate) fn has_hour_in(block: &VisitBlock, range: &Range<i64>) -> bool {
    overlaps((block.span().start, block.span().end - 1), range)
}

/// Returns the times of the first and the last event of the runs in the blocks that have an hour in a window.
pub(crate) fn run_span(blocks: &[Arc<VisitBlock>], window: &Range<i64>) -> Option<(i64, i64)> {
    let spans = blocks
        .iter()
        .filter(|block| has_hour_in(block, window))
        .map(|block| block.run_span);
    spans.reduce(|all, span| (all.0.min(span.0), all.1.max(span.1)))
}

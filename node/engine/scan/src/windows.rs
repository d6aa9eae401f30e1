//! The division of periods into windows of limited size, which the threads of a query take in turn.

use std::{
    ops::{ControlFlow, Range},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ringtail_analytics::{
    DAY_MS, HOUR_MS,
    block::{Description, Excerpt, JoinedHours, VisitBlock},
};
use ringtail_proto::{HourStart, UnixMillis};

use crate::{
    ScanError, ScanSource,
    selection::Selections,
    stored_blocks::{Flow, StoredPart},
};

/// The length of a window of sales.
const SALES_WINDOW_MS: i64 = 8 * DAY_MS;
/// A window of small blocks ends at this size, so that the next one reuses its memory instead of touching new pages.
const SMALL_WINDOW_BYTES: usize = 4 << 20;
/// With fewer blocks, the neighbours of a window would be too much of its work.
const SMALL_WINDOW_BLOCKS_MIN: usize = 12;

/// The form in which a query reads stored visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BlockForm {
    /// The rows of single hours, which alone have all details of their events.
    Hours,
    /// Joined days where they exist.
    Joined,
    /// Like `Joined`, with one description in place of the other details.
    Described(Description),
    /// Only the parts in [`Excerpt::Sales`].
    Sales,
}

/// A part of a period, with the stored hours in and around it. They are not decompressed yet.
pub(crate) struct WindowPlan {
    /// The position among all windows of the query.
    pub(crate) number: usize,
    pub(crate) period: Range<i64>,
    pub(crate) range: Range<i64>,
    pub(crate) blocks: Vec<Arc<VisitBlock>>,
    /// Segments in this range come from `blocks`, and all others from excerpts.
    pub(crate) near: Range<i64>,
    pub(crate) form: BlockForm,
}

/// The windows that no thread has taken yet.
pub(crate) struct Windows<'a>(Mutex<Cursor<'a>>);

struct Cursor<'a> {
    source: &'a ScanSource<'a>,
    form: BlockForm,
    selections: Option<&'a Selections<'a>>,
    /// The current period and the later ones.
    periods: &'a [Range<i64>],
    /// The part of the periods that the windows cover.
    part: Range<i64>,
    /// The start of the next window, unless that is the first of its period.
    next_ms: Option<i64>,
    taken: usize,
    /// The blocks of the stored hours that begin in `loaded`. Neighbouring windows share them, so that each is decompressed once.
    blocks: Vec<Arc<VisitBlock>>,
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
            periods,
            part: i64::MIN..i64::MAX,
            next_ms: None,
            selections: None,
            taken: 0,
            blocks: Vec::new(),
            loaded: 0..0,
        }))
    }

    /// Makes the windows read cached selections where they exist, and otherwise private blocks for [`Selections::apply`].
    pub(crate) fn with_selections(self, selections: Option<&'a Selections<'a>>) -> Self {
        self.cursor().selections = selections;
        self
    }

    /// Limits the windows to the visits that enter their period within a range.
    pub(crate) fn within(self, part: Range<i64>) -> Self {
        self.cursor().part = part;
        self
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
            let rest = self.next_ms.unwrap_or(period.start.max(self.part.start))
                ..period.end.min(self.part.end);
            if !rest.is_empty() {
                return self.plan(period, rest).map(Some);
            }
            (self.periods, self.next_ms) = (later, None);
            (self.blocks, self.loaded) = (Vec::new(), 0..0);
        }
        Ok(None)
    }

    /// Plans the first window of the rest of a period.
    fn plan(&mut self, period: Range<i64>, rest: Range<i64>) -> Result<WindowPlan, ScanError> {
        let start = rest.start;
        let stored_end = rest.end.min(self.source.view.hot_from().0);
        let end = match self.form {
            BlockForm::Sales => (start.div_euclid(SALES_WINDOW_MS) + 1) * SALES_WINDOW_MS,
            _ => self.load_own_hours(start..stored_end)?,
        };
        // The last window also takes the hours in memory.
        let range = start..if end < stored_end { end } else { rest.end };
        let near = match self.form {
            BlockForm::Sales => 0..0,
            _ => self.load_neighbours(&range)?,
        };
        let blocks = self
            .blocks
            .iter()
            .filter(|block| overlaps(block.run_span, &range))
            .cloned()
            .collect();
        (self.next_ms, self.taken) = (Some(range.end), self.taken + 1);
        Ok(WindowPlan {
            number: self.taken,
            period,
            range,
            blocks,
            near,
            form: self.form,
        })
    }

    /// Loads the first hours of a range until they fill a window, and returns their end.
    fn load_own_hours(&mut self, range: Range<i64>) -> Result<i64, ScanError> {
        let first_hour = self.source.view.zone().hour_of(UnixMillis(range.start)).0;
        if self.loaded.is_empty() {
            self.loaded = first_hour..first_hour;
        }
        let mut own = self
            .blocks
            .iter()
            .filter(|block| block.hour.0 >= first_hour);
        let (mut blocks, mut bytes, bytes_max) = (0, 0, self.source.limits.window_bytes);
        let mut fills_window = |block: &VisitBlock| {
            (blocks, bytes) = (blocks + 1, bytes + block.memory_bytes());
            bytes >= bytes_max || bytes >= SMALL_WINDOW_BYTES && blocks >= SMALL_WINDOW_BLOCKS_MIN
        };
        if !own.any(|block| fills_window(block)) {
            self.load(self.loaded.end..range.end, fills_window)?;
        }
        Ok(self.loaded.end)
    }

    /// Loads the hours of a range that borders on those already loaded, until `is_last` returns true.
    fn load(
        &mut self,
        range: Range<i64>,
        mut is_last: impl FnMut(&VisitBlock) -> bool,
    ) -> Result<(), ScanError> {
        let source = self.source;
        let mut add = |block: Arc<VisitBlock>| -> Flow {
            let end = source
                .view
                .zone()
                .hour_end(HourStart(block.span().end - HOUR_MS))
                .0;
            self.loaded = self.loaded.start.min(block.hour.0)..self.loaded.end.max(end);
            let is_last = is_last(&block);
            self.blocks.push(block);
            Ok(if is_last {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            })
        };
        let flow = if self.form == BlockForm::Hours {
            source.for_each_hour(range.clone(), add)?
        } else {
            let description = match self.form {
                BlockForm::Described(description) => Some(description),
                _ => None,
            };
            let load = |joined: &JoinedHours| {
                let whole = || source.joined_block(joined, Excerpt::Visits, description);
                self.selections
                    .map_or_else(whole, |it| it.read(joined, whole))
            };
            source.for_each_part(range.clone(), load, |part| match part {
                StoredPart::Hours(hours) => source.for_each_hour(hours, &mut add),
                StoredPart::Joined(block) => add(block),
            })?
        };
        if flow.is_continue() && !range.is_empty() {
            self.loaded = self.loaded.start.min(range.start)..self.loaded.end.max(range.end);
        }
        Ok(())
    }

    /// Loads the hours into which the short runs of a window extend, and returns the range that such runs can reach.
    fn load_neighbours(&mut self, window: &Range<i64>) -> Result<Range<i64>, ScanError> {
        let zone = self.source.view.zone();
        let hour_of = |ms| zone.hour_of(UnixMillis(ms));
        // Joined hours can reach beyond the window, and so can the runs that their header describes.
        let own = self
            .blocks
            .iter()
            .filter(|block| has_hour_in(block, window));
        let own = own.fold(window.clone(), |all, it| {
            all.start.min(it.hour.0)..all.end.max(it.span().end)
        });
        let near = hour_of(own.start - Excerpt::SHORT_RUN_MS_MAX).0
            ..own.end.saturating_add(Excerpt::SHORT_RUN_MS_MAX);
        self.blocks.retain(|block| block.span().end > near.start);
        let Some((first_ms, last_ms)) = run_span(&self.blocks, window) else {
            return Ok(near);
        };
        let start = hour_of(first_ms).0.max(near.start);
        let end = zone.hour_end(hour_of(last_ms.min(near.end - 1))).0;
        self.load(start..self.loaded.start, |_| false)?;
        self.load(self.loaded.end..end, |_| false)?;
        Ok(near)
    }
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

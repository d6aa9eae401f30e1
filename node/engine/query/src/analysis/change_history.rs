//! The earlier comparisons against which a change is judged.

use ringtail_analytics::DAY_MS;
use ringtail_proto::UnixMillis;

use super::context::AnalysisContext;
use crate::{error::QueryError, period::TimeRange};

const WEEK_MS: i64 = 7 * DAY_MS;
const COMPARISONS_MAX: i64 = 6;
/// With more events than this in its periods, a history ends after [`COMPARISONS_MIN`] comparisons.
const EVENTS_MAX: u64 = 2_000_000;
const COMPARISONS_MIN: usize = 2;

/// Earlier periods, and the indexes of those that are compared.
#[derive(Default)]
pub(super) struct EarlierComparisons {
    pub(super) periods: Vec<TimeRange>,
    pub(super) pairs: Vec<[usize; 2]>,
}

impl AnalysisContext<'_> {
    /// Returns the comparison of `before` with the main period, moved back by whole weeks so that the weekdays match.
    pub(super) fn earlier_comparisons(
        &self,
        before: &[TimeRange],
    ) -> Result<EarlierComparisons, QueryError> {
        let (mut history, after) = (EarlierComparisons::default(), self.plan.main.range);
        let Some(before) = before.iter().max_by_key(|range| range.start) else {
            return Ok(history);
        };
        let step_ms = ((after.end.0 - after.start.0 - DAY_MS).max(0) / WEEK_MS + 1) * WEEK_MS;
        let source = self.replica.source;
        let first_ms = source.first_hour().map_or(i64::MAX, |_| {
            source.zone().day_of(UnixMillis(source.visits_from_ms())).0
        });
        for shift_ms in (1..=COMPARISONS_MAX).map(|steps| steps * step_ms) {
            let pair = [*before, after].map(|range| TimeRange {
                start: UnixMillis(range.start.0 - shift_ms),
                end: UnixMillis(range.end.min(self.plan.now).0 - shift_ms),
                dates: None,
                ..range
            });
            let read = Vec::from_iter(history.periods.iter().map(|it| it.start..it.end));
            if pair
                .iter()
                .any(|it| it.start.0 < first_ms || it.start >= it.end)
                || history.pairs.len() >= COMPARISONS_MIN && self.events_in(&read)? > EVENTS_MAX
            {
                break;
            }
            history.pairs.push(pair.map(|range| {
                let known = history
                    .periods
                    .iter()
                    .position(|it| it.millis() == range.millis());
                known.unwrap_or_else(|| {
                    history.periods.push(range);
                    history.periods.len() - 1
                })
            }));
        }
        Ok(history)
    }
}

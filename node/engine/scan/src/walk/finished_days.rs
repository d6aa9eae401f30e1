//! Reuses the rows of finished days. Every event outdates the result of a period that includes today, and a dashboard repeats such
//! reports for as long as it is open.

use std::ops::Range;

use ringtail_proto::UnixMillis;
use xxhash_rust::xxh3::xxh3_128;

use super::{Scan, merge::PartialRows};
use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey},
    distinct::ID_BINS,
    whole_visits::VISIT_MS_MAX,
};

/// Rows are cached only if the memory for queries can hold this many of their size.
const RESULTS_PER_BUDGET_MIN: usize = 4;

impl Derived for Vec<PartialRows> {
    fn reserved_bytes(&self) -> usize {
        self.iter().map(PartialRows::reserved_bytes).sum()
    }
}

impl Scan<'_> {
    /// Returns the rows of a period. It calls `count` for the parts that are not cached.
    pub(super) fn reuse_finished_days(
        &self,
        source: &ScanSource<'_>,
        period: &Range<i64>,
        count: impl Fn(Range<i64>) -> Result<Vec<PartialRows>, ScanError>,
    ) -> Result<Vec<PartialRows>, ScanError> {
        let Some((end_ms, key)) = self.finished_days(source, period) else {
            return count(period.clone());
        };
        let both =
            cached_rows(source, key, || count(period.start..end_ms)).and_then(|mut parts| {
                parts.extend(count(end_ms..period.end)?);
                Ok(parts)
            });
        match both {
            // A row that occurs in both parts takes its memory twice.
            Err(ScanError::TooManyEvents) if source.limits.read_bytes_max.is_none() => {
                count(period.clone())
            }
            both => both,
        }
    }

    /// Returns the end and the key of the days whose visits cannot continue, if the period also has hours in memory.
    fn finished_days(
        &self,
        source: &ScanSource<'_>,
        period: &Range<i64>,
    ) -> Option<(i64, DerivedKey)> {
        let view = source.view;
        // A login or an order can change the users and the amounts of any day.
        if self.people.is_some() || self.converter.is_some() || !period.contains(&view.hot_from().0)
        {
            return None;
        }
        let end_ms = view
            .zone()
            .day_of(UnixMillis(
                view.stored_until_ms()
                    .min(view.hot_from().0.checked_sub(VISIT_MS_MAX)?),
            ))
            .0;
        if end_ms <= period.start.max(view.visits_from_ms()) {
            return None;
        }
        // The key omits the buckets that these visits cannot reach, because the end of the period can move with the clock.
        let reached = self
            .query
            .buckets
            .iter()
            .map(|it| it.start.0)
            .take_while(|start| *start < end_ms + VISIT_MS_MAX);
        let buckets = Vec::from_iter(
            reached
                .enumerate()
                .map(|(index, start)| (start, self.merged_into.get(index))),
        );
        let key = format!("{} {buckets:?} {}", self.query.key()?, self.counts_visitors);
        let version = view.version(UnixMillis(period.start), UnixMillis(end_ms));
        Some((
            end_ms,
            DerivedKey::FinishedDays(end_ms, version, xxh3_128(key.as_bytes())),
        ))
    }
}

/// Returns a copy of cached rows, or counts the rows and caches them if they are small enough.
fn cached_rows(
    source: &ScanSource<'_>,
    key: DerivedKey,
    count: impl FnOnce() -> Result<Vec<PartialRows>, ScanError>,
) -> Result<Vec<PartialRows>, ScanError> {
    let copy = |parts: &[PartialRows]| {
        parts
            .iter()
            .map(|it| it.try_clone(source))
            .collect::<Result<Vec<_>, _>>()
    };
    if let Some(cached) = source.get_cached::<Vec<PartialRows>>(key.clone()) {
        return copy(&cached);
    }
    let parts = count()?;
    if parts.iter().all(|it| it.ids.kept.end == ID_BINS)
        && parts.reserved_bytes() <= source.cache.memory.bytes_max() / RESULTS_PER_BUDGET_MIN
    {
        // Without the memory for a copy, the next scan reads the days again.
        _ = source.cached(key, || copy(&parts));
    }
    Ok(parts)
}

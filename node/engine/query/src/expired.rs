//! Reports on days that have expired under the site's retention. Only the site's total for each hour and each single
//! dimension for each day remain of them.

use ringtail_analytics::{ExpiryBounds, SiteView, Zone};
use ringtail_proto::{HourStart, RowReader, SiteRow, UnixMillis};

use crate::{
    cells::{CellReader, day_end},
    count::SpanResult,
    count_visits::VisitCounter,
    error::{QueryError, invalid},
    period::TimeRange,
    plan::{Grain, QueryPlan, Span},
};

/// Added when a result includes expired days.
pub(crate) const EXPIRED_NOTE: &str = "only totals remain of the days before expired_before: the visitors of a dimension's value may be summed over those days";

/// Returns the start of the first day that has not expired, or `None` if no day has.
pub(crate) fn expired_before(source: &SiteView) -> Option<UnixMillis> {
    let before = source.expired_before();
    (before != ExpiryBounds::NONE.expired_before).then_some(UnixMillis(before.0))
}

/// Extends a comparison range that was truncated within an expired day to the end of the hour, or of the day if the
/// query has a dimension.
pub(crate) fn round_end(range: TimeRange, has_dimension: bool, source: &SiteView) -> TimeRange {
    if !range.is_truncated || range.end.0 >= source.expired_before().0 {
        return range;
    }
    let zone = source.zone();
    let last_hour = zone.hour_of(UnixMillis(range.end.0 - 1));
    let end = if has_dimension {
        UnixMillis(day_end(zone, last_hour).0)
    } else {
        zone.hour_end(last_hour)
    };
    TimeRange { end, ..range }
}

/// Returns whether a range includes expired hours that had events.
pub(crate) fn has_expired_data(
    range: &TimeRange,
    source: &SiteView,
    rows: &dyn RowReader,
) -> Result<bool, QueryError> {
    let (first, end) = (
        source.zone().hour_of(range.start),
        range.end.0.min(source.expired_before().0),
    );
    Ok(first.0 < end
        && rows
            .first(
                SiteRow::HourRollup(first),
                SiteRow::HourRollup(HourStart(end - 1)),
            )?
            .is_some())
}

/// Returns false if the span has days that expired before the ring kept the totals of their sales.
fn has_sales_totals(span: &Span, cells: &CellReader<'_>) -> Result<bool, QueryError> {
    let (_, complete_from) = cells
        .source
        .expired_sales(span.range.start..span.range.start, cells.rows)?;
    let without_totals = TimeRange {
        end: span.range.end.min(complete_from),
        ..span.range
    };
    Ok(!has_expired_data(
        &without_totals,
        cells.source,
        cells.rows,
    )?)
}

impl SpanResult {
    /// Counts a span from totals and retained visits if it includes expired hours with data, and returns `None` otherwise. Fails if the
    /// totals cannot answer the query.
    pub(crate) fn from_expired(
        plan: &QueryPlan,
        span: &Span,
        cells: &CellReader<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<Option<Self>, QueryError> {
        let (zone, expired_before) = (cells.source.zone(), cells.source.expired_before());
        if !has_expired_data(&span.range, cells.source, cells.rows)? {
            return Ok(None);
        }
        if plan.has_sales() && !(plan.has_expired_sales_totals() && has_sales_totals(span, cells)?)
        {
            let date = plan.calendar.date(UnixMillis(expired_before.0));
            return invalid(format!(
                "the orders before {date} were deleted under the site's retention; query from that date on, or ask for totals without filters"
            ));
        }
        let has_dimension = plan.cell_dimension().is_some();
        let start_of = if has_dimension {
            Zone::day_of
        } else {
            Zone::hour_of
        };
        let mut bounds = span
            .buckets
            .iter()
            .flat_map(|bucket| [bucket.start, bucket.end]);
        let is_aligned = bounds.all(|at| at.0 >= expired_before.0 || start_of(zone, at).0 == at.0);
        if !matches!(span.grain, Ok(Grain::Hours)) || !is_aligned {
            let date = plan.calendar.date(UnixMillis(expired_before.0));
            return invalid(format!(
                "the visits before {date} were deleted under the site's retention, and only totals by hour and \
                 single dimensions by day remain; query from that date on, or use fewer filters and dimensions"
            ));
        }
        let sum = |retained| {
            Self::from_sums(
                plan,
                span,
                Grain::Hours,
                cells,
                visits.target_currency(plan),
                retained,
            )
        };
        let mut result = sum(None)?;
        // The retained days must count as they would without the expired ones.
        if (plan.prefers_visits() || plan.is_imprecise_in_sums() || result.has_other_currencies)
            && let Some(retained) = visits.rows_since(plan, span, UnixMillis(expired_before.0))?
        {
            result = sum(Some(retained.rows))?;
            (result.overflow_events, result.lacks_values) =
                (retained.unlisted_events, retained.lacks_values);
        }
        let sums_visitors = has_dimension
            && plan.metrics.iter().any(|metric| metric.is_visitor_metric())
            && span.buckets.iter().any(|bucket| {
                bucket.start.0 < expired_before.0
                    && bucket.end.0 > day_end(zone, HourStart(bucket.start.0)).0
            });
        result.has_expired_days = true;
        result.lacks_visits = sums_visitors || plan.is_imprecise_in_sums() || plan.prefers_visits();
        Ok(Some(result))
    }
}

//! Alerts on periods without events.

use jiff::SignedDuration;
use ringtail_api_model::{
    DateRangeSpec, Metric, StatsDimension, StatsFilter, StatsRequest, StatsResponse,
};
use ringtail_metadata::{Alert, Interval, Outbox};

use super::{Finding, finding, measure, require_fresh};
use crate::{ForecastError, NextCheck, ReportSource, format, grid::Grid};

/// A site without events for this long does not trigger a silence alert.
const SILENCE_LOOKBACK: SignedDuration = SignedDuration::from_hours(30 * 24);
/// The longest silence for which the last event is located by minute instead of by hour.
const BY_MINUTE_MINUTES_MAX: u32 = 120;

/// Detects the start and the end of a period without events.
pub(super) async fn evaluate_silence(
    alert: &Alert,
    source: &ReportSource,
    outbox: &mut Outbox,
) -> Result<Finding, ForecastError> {
    let (measure, hours) = (measure(alert)?, Grid(Interval::Hour));
    let since = source
        .now
        .checked_sub(SignedDuration::from_mins(alert.silence_minutes.into()))?;
    let query = source.query(
        &[Metric::Events],
        DateRangeSpec::between([since, source.now]),
    );
    let report = source.run_query(query.filtered(&measure.filters)).await?;
    require_fresh(report.meta.is_fresh)?;
    let is_silent = report.results.iter().all(|row| row.count(0) == 0);
    if !is_silent || outbox.is_firing {
        outbox.problem = None;
    }
    let this_hour = hours.floor(source.local(source.now));
    // While the 30-day lookback finds no events, repeat it only once per hour.
    let lookback_was_empty = outbox.problem.is_some() && outbox.covered_until == Some(this_hour);
    if is_silent == outbox.is_firing || lookback_was_empty {
        return Ok(None);
    }
    let filter_suffix = if alert.filters.is_empty() {
        ""
    } else {
        " matching the alert's filters"
    };
    let reason = if is_silent {
        let history = events_by_hour(alert, source).await?;
        require_fresh(history.meta.is_fresh)?;
        let Some(last) = history.results.iter().find(|row| row.count(0) > 0) else {
            // Late events appear within seconds, so the lookback must not pause for them.
            outbox.covered_until = (history.meta.pending_late == 0).then_some(this_hour);
            outbox.problem = Some(
                "no events were received in the last 30 days, so the alert cannot fire".to_owned(),
            );
            return Ok(None);
        };
        format!(
            "No events{filter_suffix} have been received for at least {} minutes. The last hour with an event \
             was {}.",
            alert.silence_minutes,
            format::time(hours, last.label().parse()?)
        )
    } else {
        format!("The alert has ended. Events{filter_suffix} are being received again.")
    };
    (outbox.is_firing, outbox.problem) = (is_silent, None);
    Ok(finding(alert, &measure, outbox, (None, None), reason))
}

/// Returns the events in each hour of the lookback, the latest first.
async fn events_by_hour(
    alert: &Alert,
    source: &ReportSource,
) -> Result<StatsResponse, ForecastError> {
    let days =
        [source.now.checked_sub(SILENCE_LOOKBACK)?, source.now].map(|at| source.local(at).date());
    let query = |days| latest_events(alert, source, days, StatsDimension::Hour);
    Ok(source.run_history_query(days, query).await?.0)
}

/// Returns the earliest time at which the alert can fire, or `OnEvent` if it is firing or its site has no recent events.
pub(super) async fn next_silence_check(
    alert: &Alert,
    source: &ReportSource,
    outbox: &Outbox,
) -> Result<NextCheck, ForecastError> {
    if outbox.is_firing {
        return Ok(NextCheck::OnEvent);
    }
    if outbox.problem.is_some() {
        // Without `covered_until`, the lookback has missed late events that were not merged yet.
        return Ok(outbox
            .covered_until
            .map_or(NextCheck::At(source.now), |_| NextCheck::OnEvent));
    }
    let silence = SignedDuration::from_mins(alert.silence_minutes.into());
    let bucket = if alert.silence_minutes <= BY_MINUTE_MINUTES_MAX {
        StatsDimension::Minute
    } else {
        StatsDimension::Hour
    };
    let range = DateRangeSpec::between([source.now.checked_sub(silence)?, source.now]);
    let report = source
        .run_query(latest_events(alert, source, range, bucket))
        .await?;
    let Some(last) = report.results.iter().find(|row| row.count(0) > 0) else {
        return Ok(NextCheck::At(source.now));
    };
    Ok(NextCheck::At(
        source
            .instant(last.label().parse()?)?
            .checked_add(silence)?,
    ))
}

/// Returns a query for the alert's events by hour or minute, the latest first.
fn latest_events(
    alert: &Alert,
    source: &ReportSource,
    range: DateRangeSpec,
    bucket: StatsDimension,
) -> StatsRequest {
    let query = source.query(&[Metric::Events], range).by(bucket);
    StatsRequest {
        order_by: Some(vec![(bucket.into(), "desc".to_owned())]),
        ..query.filtered(&StatsFilter::from_stored(&alert.filters))
    }
}

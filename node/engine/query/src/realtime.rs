//! The number of current visitors.

use ringtail_analytics::{Precision, SiteView, Uniques};
use ringtail_proto::{RowReader, UnixMillis};

use crate::{
    error::QueryError,
    period::{MINUTE_MS, minute_start},
};

/// The window for current visitors, in minutes.
pub(crate) const CURRENT_MINUTES: i64 = 5;

/// Returns the distinct visitors of the current minute and the five before it. Minutes are the finest stored
/// resolution, so a visitor seen five and a half minutes ago may still count.
///
/// # Errors
///
/// Fails if one of the minutes is in a stored hour whose rows cannot be read.
pub fn realtime_visitors(
    source: &SiteView,
    rows: &dyn RowReader,
    now: UnixMillis,
) -> Result<u64, QueryError> {
    let minute = minute_start(now);
    let from = UnixMillis(minute - CURRENT_MINUTES * MINUTE_MS);
    let to = UnixMillis(minute + MINUTE_MS);
    let mut visitors = Uniques::new(Precision::Total);
    for (_, minute) in source.minutes(from, to, rows)? {
        visitors.merge(&minute.visitors);
    }
    Ok(visitors.estimate())
}

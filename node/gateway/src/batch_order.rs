//! Preserves the order of a visitor's events that share one time within a batch.
//!
//! Partitions order events by time alone, so that the order of arrival does not matter. Such events therefore get
//! consecutive milliseconds before they are logged, and replicas and replays all see the same times.

use ringtail_proto::{Event, UnixMillis, VisitorId};

const SECOND_MS: i64 = 1_000;

/// Gives distinct times to a visitor's events that have equal times or none. `receipt` is the time of the request.
pub(crate) fn separate_equal_times(events: &mut [Event], receipt: UnixMillis) {
    if events.len() < 2 {
        return;
    }
    let keys = events.iter().enumerate();
    let mut keys: Vec<(VisitorId, Option<UnixMillis>, usize)> = keys
        .map(|(position, event)| (event.visitor, event.time, position))
        .collect();
    keys.sort_unstable();
    for tied in keys.chunk_by(|one, other| (one.0, one.1) == (other.0, other.1)) {
        let [(_, time, _), _, ..] = tied else {
            continue;
        };
        let times = consecutive_times(*time, receipt, tied.len());
        for ((_, _, position), time) in tied.iter().zip(times) {
            if let Some(event) = events.get_mut(*position) {
                event.time = Some(time);
            }
        }
    }
}

/// Returns `count` ascending times. They stay within the second of a given time, so that no event moves to another
/// minute or day. Without a time, they end at `receipt`.
fn consecutive_times(
    time: Option<UnixMillis>,
    receipt: UnixMillis,
    count: usize,
) -> impl Iterator<Item = UnixMillis> {
    let count = count as i64;
    let (first, last) = match time {
        None => (receipt.0 - count + 1, receipt.0),
        Some(UnixMillis(time)) => {
            let second = time - time.rem_euclid(SECOND_MS);
            (
                time.min(second + SECOND_MS - count).max(second),
                second + SECOND_MS - 1,
            )
        }
    };
    (first..first + count).map(move |time| UnixMillis(time.min(last)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_consecutive_and_stay_within_their_second() {
        let times = |time: Option<i64>, count: usize| -> Vec<i64> {
            let times = consecutive_times(time.map(UnixMillis), UnixMillis(9_500), count);
            times.map(|time| time.0).collect()
        };
        assert_eq!(times(Some(5_000), 3), [5_000, 5_001, 5_002]);
        assert_eq!(times(Some(5_999), 3), [5_997, 5_998, 5_999]);
        assert_eq!(times(None, 3), [9_498, 9_499, 9_500]);
        let crowded = times(Some(5_400), 1_002);
        assert_eq!(
            (crowded[0], crowded[999], crowded[1_001]),
            (5_000, 5_999, 5_999)
        );
    }
}

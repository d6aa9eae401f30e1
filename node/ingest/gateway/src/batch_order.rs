//! Preserves the order of a visitor's events that share one time within a batch.
//!
//! Partitions order events by time alone, so that the order of arrival does not matter. Such events therefore get
//! consecutive milliseconds before they are logged, and replicas and replays all see the same times.

use std::collections::HashSet;

use ringtail_proto::{Event, UnixMillis, VisitorId};

const MINUTE_MS: i64 = 60_000;

/// Gives distinct times to a visitor's events that have equal times or none. `receipt` is the time of the request.
pub(crate) fn separate_equal_times(events: &mut [Event], receipt: UnixMillis) {
    if events.len() < 2 {
        return;
    }
    let keys = events.iter().enumerate();
    let mut keys: Vec<(VisitorId, UnixMillis, usize)> = keys
        .map(|(position, event)| (event.visitor, event.time.unwrap_or(receipt), position))
        .collect();
    keys.sort_unstable();
    // A copy of an event will not count, so it must not move the events after it.
    if keys
        .array_windows()
        .any(|[one, next]| (one.0, one.1) == (next.0, next.1))
    {
        let mut ids = HashSet::new();
        keys.retain(|(.., position)| events.get(*position).is_some_and(|it| ids.insert(it.id)));
    }
    for of_visitor in keys.chunk_by(|one, other| one.0 == other.0) {
        if of_visitor.len() < 2 {
            continue;
        }
        let times = ascending(of_visitor.iter().map(|(_, time, _)| time.0));
        for ((_, _, position), time) in of_visitor.iter().zip(times) {
            if let Some(event) = events.get_mut(*position) {
                event.time = Some(UnixMillis(time));
            }
        }
    }
}

/// Moves each of the sorted times past its predecessor, but not out of its minute, so that it stays in its bucket.
fn ascending(times: impl Iterator<Item = i64>) -> impl Iterator<Item = i64> {
    times.scan(i64::MIN, |previous, time| {
        let last_of_minute = time - time.rem_euclid(MINUTE_MS) + MINUTE_MS - 1;
        *previous = time.max(*previous + 1).min(last_of_minute);
        Some(*previous)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_become_distinct_without_changing_their_order_or_minute() {
        let check = |times: &[i64], expected: &[i64]| {
            assert_eq!(
                ascending(times.iter().copied()).collect::<Vec<_>>(),
                expected
            );
        };
        check(
            &[5_000, 5_000, 5_000, 5_001, 7_000],
            &[5_000, 5_001, 5_002, 5_003, 7_000],
        );
        check(&[5_999, 5_999], &[5_999, 6_000]);
        check(
            &[59_998, 59_998, 59_998, 60_000],
            &[59_998, 59_999, 59_999, 60_000],
        );
    }
}

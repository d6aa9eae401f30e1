//! Counts of repeated lines that share a timestamp.

use hashbrown::HashMap;
use ringtail_proto::UnixMillis;

/// The number of recent timestamps that are tracked. Lines can be out of order: servers log a request when it ends but
/// with its start time, and some logs have the seconds of a minute in any order.
const TIMESTAMPS_TRACKED: usize = 64;
/// A jump of more than this to a tracked timestamp marks the start of a repeated copy of the log.
const JUMP_MS_MAX: u64 = 60_000;

/// Counts equal keys for each of the most recent timestamps. Most logs have a resolution of one second.
pub(super) struct RepeatCounter {
    slots: [TimestampCounts; TIMESTAMPS_TRACKED],
    /// The slot that is reused next.
    oldest: usize,
    /// The slot of the previous line.
    current: usize,
}

#[derive(Default)]
struct TimestampCounts {
    time: Option<UnixMillis>,
    seen: HashMap<u64, u32>,
}

impl Default for RepeatCounter {
    fn default() -> Self {
        Self {
            slots: std::array::from_fn(|_| TimestampCounts::default()),
            oldest: 0,
            current: 0,
        }
    }
}

impl RepeatCounter {
    /// Counts a key and returns how often it was already counted at this time.
    pub(super) fn count(&mut self, time: UnixMillis, key: u64) -> u32 {
        if self.current_time() != Some(time) {
            self.select_slot(time);
        }
        let Some(slot) = self.slots.get_mut(self.current) else {
            return 0;
        };
        let seen = slot.seen.entry(key).or_default();
        let before = *seen;
        *seen = before.saturating_add(1);
        before
    }

    fn current_time(&self) -> Option<UnixMillis> {
        self.slots.get(self.current)?.time
    }

    fn select_slot(&mut self, time: UnixMillis) {
        let mut slots = self.slots.iter();
        if let Some(known) = slots.position(|slot| slot.time == Some(time)) {
            let before = self.current_time().unwrap_or(time);
            if before.0.abs_diff(time.0) <= JUMP_MS_MAX {
                self.current = known;
                return;
            }
            // The log has returned to an earlier position, so these are the same lines again.
            *self = Self::default();
        }
        self.current = self.oldest;
        self.oldest = (self.oldest + 1) % TIMESTAMPS_TRACKED;
        if let Some(slot) = self.slots.get_mut(self.current) {
            slot.time = Some(time);
            slot.seen.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_keys_are_counted_while_their_timestamp_is_tracked() {
        let mut counter = RepeatCounter::default();
        let mut count = |time: i64, key: u64| counter.count(UnixMillis(time), key);
        assert_eq!((count(1, 7), count(1, 7), count(1, 8)), (0, 1, 0));
        assert_eq!((count(2, 7), count(1, 7)), (0, 2));
        for time in 3..100 {
            assert_eq!(count(time, 7), 0);
        }
        assert_eq!(count(1, 7), 0);
    }

    #[test]
    fn repeated_copy_of_a_log_resets_the_counts() {
        let mut counter = RepeatCounter::default();
        for _ in 0..3 {
            for minute in 0..5 {
                assert_eq!(counter.count(UnixMillis(minute * 60_000), 7), 0);
            }
        }
    }
}

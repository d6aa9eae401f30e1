//! The times of beacons. An event without a time gets the timestamp of its entry, so a visitor's events within one round
//! would lose their order. They get their times of arrival instead, unless this node's clock may be wrong.

use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use ringtail_proto::{Event, UnixMillis};

/// A beacon that has waited for less keeps the timestamp of its entry, which no other clock affects.
const WAIT_MS_MIN: i64 = 2;
/// The difference up to which this node's clock agrees with a leader's timestamp, which can be one round old.
const TOLERANCE_MS: i64 = 300;
/// How long such an agreement counts.
const AGREEMENT_MS: u64 = 2_000;

/// Compares this node's clock with the timestamps of leaders.
#[derive(Default)]
pub(crate) struct ArrivalTimes {
    last_peer_ms: AtomicI64,
    agreed_at_ms: AtomicI64,
}

impl ArrivalTimes {
    /// Records the last timestamp of a group that another node leads.
    pub(crate) fn record_peer_time(&self, time: UnixMillis, now: UnixMillis) {
        self.last_peer_ms.store(time.0, Relaxed);
        if (now.0 - time.0).abs() <= TOLERANCE_MS {
            self.agreed_at_ms.store(now.0, Relaxed);
        }
    }

    /// Sets the missing times in a beacon. `own_leader_time` is the next timestamp of its group if this node leads it.
    pub(crate) fn assign(
        &self,
        events: &mut [Event],
        arrival: UnixMillis,
        now: UnixMillis,
        own_leader_time: Option<UnixMillis>,
    ) {
        if self.is_usable(events.len(), now.0 - arrival.0, now, own_leader_time) {
            for (event, time) in events.iter_mut().zip(arrival.0..) {
                event.time.get_or_insert(UnixMillis(time));
            }
        }
    }

    fn is_usable(
        &self,
        events: usize,
        waited_ms: i64,
        now: UnixMillis,
        own_leader_time: Option<UnixMillis>,
    ) -> bool {
        let is_behind = own_leader_time.map_or(self.last_peer_ms.load(Relaxed), |it| it.0)
            > now.0 + TOLERANCE_MS;
        let agrees = own_leader_time.is_some()
            || now.0.abs_diff(self.agreed_at_ms.load(Relaxed)) <= AGREEMENT_MS;
        // A list needs its order on a quiet ring too, which has no recent timestamp. Partitions limit times in the future.
        !is_behind && (events > 1 || waited_ms >= WAIT_MS_MIN && agrees)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_uses_its_clock_only_if_a_leader_agrees_or_a_list_needs_it() {
        let now = UnixMillis(1_000_000);
        for (peer_offset_ms, expected) in [
            (-200, [false, true, true]),
            (-5_000, [false, false, true]),
            (1_500, [false; 3]),
        ] {
            let times = ArrivalTimes::default();
            times.record_peer_time(UnixMillis(now.0 + peer_offset_ms), now);
            let found = [(1, 0), (1, 100), (2, 0)]
                .map(|(events, waited_ms)| times.is_usable(events, waited_ms, now, None));
            assert_eq!(found, expected, "{peer_offset_ms}");
        }
    }
}

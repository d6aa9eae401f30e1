//! Detects idle CPU time, so that more tests can start while the running ones wait for timers.

use std::{
    fs,
    time::{Duration, Instant},
};

/// The shortest period over which idle time is measured. One more test can start in each period, so a period that is longer than
/// most tests would leave the CPUs idle.
pub(super) const PERIOD: Duration = Duration::from_millis(200);
/// The CPUs have spare capacity if they are idle for at least this share of a period.
const IDLE_PERCENT_MIN: u64 = 5;

/// The time that all CPUs have spent since boot, in clock ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CpuTicks {
    idle: u64,
    total: u64,
}

impl CpuTicks {
    /// Returns `None` on systems without `/proc/stat`.
    fn read() -> Option<Self> {
        Self::parse(&fs::read_to_string("/proc/stat").ok()?)
    }

    fn parse(stat: &str) -> Option<Self> {
        let fields = stat.lines().next()?.split_whitespace().skip(1);
        let ticks: Vec<u64> = fields.map_while(|field| field.parse().ok()).collect();
        Some(Self {
            idle: *ticks.get(3)?,
            total: ticks.iter().sum(),
        })
    }

    fn was_idle_since(self, earlier: Self) -> bool {
        let idle = self.idle.saturating_sub(earlier.idle);
        idle > 0 && idle * 100 >= self.total.saturating_sub(earlier.total) * IDLE_PERCENT_MIN
    }
}

/// Measures the idle time of the machine's CPUs, period by period.
pub(super) struct IdleCpu {
    period_start: Instant,
    ticks: Option<CpuTicks>,
}

impl IdleCpu {
    pub(super) fn new() -> Self {
        Self {
            period_start: Instant::now(),
            ticks: CpuTicks::read(),
        }
    }

    /// Returns true once for each period in which the CPUs had spare capacity.
    pub(super) fn has_capacity(&mut self) -> bool {
        if self.period_start.elapsed() < PERIOD {
            return false;
        }
        let earlier = std::mem::replace(self, Self::new());
        let both = self.ticks.zip(earlier.ticks);
        both.is_some_and(|(now, earlier)| now.was_idle_since(earlier))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capacity_is_judged_by_the_ticks_of_one_period() {
        let ticks = |line: &str| CpuTicks::parse(line).unwrap();
        let start = ticks("cpu  100 0 50 9000 10 0 0 0 0 0\ncpu0 1 1 1 1");
        assert!(ticks("cpu  250 0 60 9040 10 0 0 0 0 0").was_idle_since(start));
        assert!(!ticks("cpu  285 0 60 9005 10 0 0 0 0 0").was_idle_since(start));
        // Time spent waiting for the disk is not spare capacity.
        assert!(!ticks("cpu  100 0 50 9000 210 0 0 0 0 0").was_idle_since(start));
        assert!(!start.was_idle_since(start));
        assert_eq!(CpuTicks::parse("cpu 1 2"), None);
    }
}

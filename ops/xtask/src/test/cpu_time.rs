//! Measures the processor time of a test's process.

use std::{fs, process::Child, time::Duration};

use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

/// The unit of the times in `/proc`, which is the same on all common architectures.
const TICK_MS: u64 = 10;

/// Waits until a child has exited, without reaping it. Returns the time that it and its reaped children have used, or zero if
/// the system does not tell.
pub(super) fn at_exit(child: &Child) -> Duration {
    let _ = waitid(
        WaitId::Pid(Pid::from_child(child)),
        WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
    );
    parse(&fs::read_to_string(format!("/proc/{}/stat", child.id())).unwrap_or_default())
}

/// Sums the fields `utime`, `stime`, `cutime` and `cstime`. The name before them may contain spaces.
fn parse(stat: &str) -> Duration {
    let after_name = stat.rsplit(')').next().unwrap_or_default();
    let times = after_name.split_whitespace().skip(11).take(4);
    let ticks: u64 = times.filter_map(|ticks| ticks.parse::<u64>().ok()).sum();
    Duration::from_millis(ticks * TICK_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_the_process_and_its_children_are_summed() {
        let stat = "7 (a (b) c) Z 1 7 7 0 -1 4194304 90 0 0 0 100 20 3 1 20 0";
        assert_eq!(parse(stat), Duration::from_millis(1_240));
        assert_eq!(parse(""), Duration::ZERO);
    }
}

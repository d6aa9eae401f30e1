//! The protection of deletions against a wrong date, including one with which the node was started.

use std::{path::Path, time::Duration};

use ringtail_proto::UnixMillis;
use ringtail_runtime::Clock;
use serde::{Deserialize, Serialize};

use crate::data_directory::{DataDirectoryError, read_json, write_json};

const FILE: &str = "time.json";
/// The time for which nothing is deleted by date after the clock has jumped forward.
const SETTLING_TIME: Duration = Duration::from_secs(24 * 3_600);
/// A longer gap between two runs is treated as a jump.
const DOWNTIME_MS_MAX: i64 = 7 * UnixMillis::DAY;

/// The state of the clock, as recorded for the next run.
#[derive(Serialize, Deserialize)]
struct ClockRecord {
    unix_ms: i64,
    /// The running time since the last forward jump, if there was one. It adds up over runs, so that frequent restarts
    /// neither end the wait nor extend it forever.
    seconds_since_jump: Option<u32>,
}

/// Returns false while the clock is too new to delete data by it.
pub fn is_clock_settled(clock: &dyn Clock) -> bool {
    let since_jump = clock.time_since_jump();
    since_jump.is_none_or(|since| since >= SETTLING_TIME)
}

/// Compares the clock with the time that the previous run recorded in a data directory.
pub fn check_recorded_time(directory: &Path, clock: &dyn Clock) {
    let seconds_since_jump = match read_json::<ClockRecord>(&directory.join(FILE)) {
        Ok(None) => None,
        Ok(Some(record)) if clock.now().0.saturating_sub(record.unix_ms) <= DOWNTIME_MS_MAX => {
            record.seconds_since_jump
        }
        Ok(Some(_)) => {
            tracing::warn!(
                "the date is far ahead of the previous run; check the clock, because retention resumes in 24 hours"
            );
            Some(0)
        }
        Err(error) => {
            tracing::warn!(%error, "cannot read the time of the previous run; retention resumes in 24 hours");
            Some(0)
        }
    };
    if let Some(seconds) = seconds_since_jump {
        clock.record_jump(Duration::from_secs(seconds.into()));
    }
}

/// Records the time in a data directory. Blocks.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn record_time(directory: &Path, clock: &dyn Clock) -> Result<(), DataDirectoryError> {
    let unix_ms = clock.now().0;
    let since_jump = clock
        .time_since_jump()
        .filter(|since| *since < SETTLING_TIME);
    let record = ClockRecord {
        unix_ms,
        seconds_since_jump: since_jump.map(|since| since.as_secs() as u32),
    };
    write_json(&directory.join(FILE), &record)
}

#[cfg(test)]
mod tests {
    use ringtail_runtime::{FixedClock, SteadyClock};

    use super::*;

    #[test]
    fn date_far_beyond_the_previous_run_is_not_settled_even_after_another_restart() {
        for (days, is_settled) in [(-365, true), (6, true), (8, false), (365, false)] {
            let directory = tempfile::tempdir().unwrap();
            let earlier = SteadyClock::of_system().now().0 - days * UnixMillis::DAY;
            record_time(directory.path(), &FixedClock::new(UnixMillis(earlier))).unwrap();
            for _ in 0..2 {
                let clock = SteadyClock::of_system();
                check_recorded_time(directory.path(), &clock);
                assert_eq!(is_clock_settled(&clock), is_settled, "{days} days");
                record_time(directory.path(), &clock).unwrap();
            }
        }
    }

    #[test]
    fn time_since_a_jump_adds_up_over_runs() {
        let directory = tempfile::tempdir().unwrap();
        let (earlier, restarted) = (SteadyClock::of_system(), SteadyClock::of_system());
        earlier.record_jump(SETTLING_TIME / 2);
        record_time(directory.path(), &earlier).unwrap();
        check_recorded_time(directory.path(), &restarted);
        assert!((SETTLING_TIME / 2..SETTLING_TIME).contains(&restarted.time_since_jump().unwrap()));
    }
}

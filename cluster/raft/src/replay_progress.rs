//! Progress logging for long log replays.

use std::pin::pin;
use std::time::Duration;

use parking_lot::Mutex;
use ringtail_log::GroupLog;
use tokio::time::timeout;

use crate::applied_state::AppliedState;

/// The interval between progress messages. A shorter replay logs nothing.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// Waits, without a timeout, until a group's state machine has caught up, and logs its progress periodically.
pub(crate) async fn log_progress_until<T>(
    log: &GroupLog,
    state: &Mutex<AppliedState>,
    caught_up: impl Future<Output = T>,
) -> T {
    let report = || {
        let applied = state.lock().applied().map_or(0, |applied| applied.index);
        let last = log.last().map_or(0, |last| last.index.0);
        tracing::info!(group = %log.group(), applied, last, "log replay in progress");
    };
    report_periodically(report, caught_up).await
}

async fn report_periodically<T>(report: impl Fn(), work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    loop {
        match timeout(REPORT_INTERVAL, &mut work).await {
            Ok(done) => return done,
            Err(_elapsed) => report(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn long_replay_completes_and_reports_progress() {
        let report_count = Cell::new(0);
        let replay = |seconds| async move {
            sleep(Duration::from_secs(seconds)).await;
            seconds
        };
        let report = || report_count.set(report_count.get() + 1);
        assert_eq!(report_periodically(report, replay(9)).await, 9);
        assert_eq!(report_count.get(), 0);
        assert_eq!(report_periodically(report, replay(7_205)).await, 7_205);
        assert_eq!(report_count.get(), 720);
    }
}

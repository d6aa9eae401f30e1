//! Waits for conditions, and reports the last observed value on a timeout.

use std::time::{Duration, Instant};

use crate::ring::TIMEOUT;

/// The time limit for erasures and the mirror, which take many rounds of other jobs.
const LONG_TIMEOUT: Duration = Duration::from_secs(240);
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(400);

/// Repeats `attempt` until it succeeds, and returns its value. On a timeout, panics with its last error.
///
/// An attempt uses `ensure!` for what may still become true, and `assert!` for what must already be true.
pub async fn wait_for<T>(attempt: impl AsyncFnMut() -> anyhow::Result<T>) -> T {
    wait_within(TIMEOUT, attempt).await
}

/// Like [`wait_for`], with a longer time limit.
pub async fn wait_long_for<T>(attempt: impl AsyncFnMut() -> anyhow::Result<T>) -> T {
    wait_within(LONG_TIMEOUT, attempt).await
}

/// Like [`wait_for`], with the given time limit.
pub async fn wait_within<T>(
    timeout: Duration,
    mut attempt: impl AsyncFnMut() -> anyhow::Result<T>,
) -> T {
    let started_at = Instant::now();
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(error) => tokio::time::sleep(next_pause(started_at, timeout, &error)).await,
        }
    }
}

/// Like [`wait_long_for`], but blocks the thread.
pub fn block_for<T>(mut attempt: impl FnMut() -> anyhow::Result<T>) -> T {
    let started_at = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => std::thread::sleep(next_pause(started_at, LONG_TIMEOUT, &error)),
        }
    }
}

/// The pause grows, because frequent requests would take the processor from the node.
fn next_pause(started_at: Instant, timeout: Duration, error: &anyhow::Error) -> Duration {
    let waited = started_at.elapsed();
    assert!(waited < timeout, "timed out after {timeout:?}: {error:#}");
    (waited / 8).clamp(PAUSE_MIN, PAUSE_MAX)
}

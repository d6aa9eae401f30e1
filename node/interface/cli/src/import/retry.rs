//! The decision whether an import continues after a failed request.

use std::{cell::Cell, time::Duration};

use indicatif::ProgressBar;
use reqwest::StatusCode;
use tokio::time::{Instant, sleep};

use crate::{client::FailedRequest, exit::ExitError, output::print_note};

/// How long an import retries without making progress. This covers a node's restart.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Tracks the failures of an import.
pub(super) struct RetryPolicy {
    progress: ProgressBar,
    /// Until the server has responded once, a failed connection probably means a wrong address.
    has_responded: Cell<bool>,
    /// The time of the first failure since the import last made progress.
    failing_since: Cell<Option<Instant>>,
}

impl RetryPolicy {
    pub(super) const fn new(progress: ProgressBar) -> Self {
        Self {
            progress,
            has_responded: Cell::new(false),
            failing_since: Cell::new(None),
        }
    }

    /// Restarts the time limit.
    pub(super) fn record_progress(&self) {
        self.has_responded.set(true);
        self.failing_since.set(None);
    }

    /// Waits before the next attempt. Fails if the failure is permanent or has lasted too long.
    pub(super) async fn wait(&self, failure: FailedRequest) -> Result<(), ExitError> {
        let FailedRequest { status, mut error } = failure;
        self.has_responded
            .set(self.has_responded.get() || status.is_some());
        if !status.map_or(self.has_responded.get(), is_temporary) {
            return Err(error);
        }
        match self.failing_since.get() {
            None => {
                self.failing_since.set(Some(Instant::now()));
                self.progress
                    .suspend(|| print_note(&format!("warning: {error}; retrying")));
            }
            Some(since) if since.elapsed() >= RETRY_TIMEOUT => {
                error.message += "; run the same command again to resume the import";
                return Err(error);
            }
            Some(_) => {}
        }
        sleep(RETRY_INTERVAL).await;
        Ok(())
    }
}

/// Returns true for the responses of a busy or unavailable node, or of a proxy in front of it.
const fn is_temporary(status: StatusCode) -> bool {
    matches!(status.as_u16(), 408 | 429 | 502..=504)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn fail(policy: &RetryPolicy, status: Option<u16>) -> Result<(), String> {
        let failure = FailedRequest {
            status: status.map(|status| StatusCode::from_u16(status).unwrap()),
            error: ExitError::failure("no leader"),
        };
        policy.wait(failure).await.map_err(|error| error.message)
    }

    #[tokio::test]
    async fn only_temporary_failures_are_retried_and_not_forever() {
        let policy = RetryPolicy::new(ProgressBar::hidden());
        for status in [None, Some(400), Some(401), Some(500), Some(507)] {
            assert_eq!(fail(&policy, status).await, Err("no leader".to_owned()));
        }
        assert_eq!(fail(&policy, None).await, Ok(()));
        policy
            .failing_since
            .set(Instant::now().checked_sub(RETRY_TIMEOUT));
        let message = fail(&policy, Some(503)).await.unwrap_err();
        ringtail_testkit::assert_wording("import_retries_exhausted", message);
        policy.record_progress();
        assert_eq!(fail(&policy, Some(503)).await, Ok(()));
    }
}

//! The fatal error that stops the log, and notification of its waiters.

use std::future::{Future, poll_fn};
use std::task::{Poll, Waker};

use parking_lot::Mutex;

use crate::error::LogError;

/// Holds the first fatal error. All later operations fail with the same error.
#[derive(Default)]
pub(crate) struct FailureLatch {
    state: Mutex<LatchState>,
}

#[derive(Default)]
struct LatchState {
    error: Option<LogError>,
    waiting: Vec<Waker>,
}

impl FailureLatch {
    pub(crate) fn get(&self) -> Option<LogError> {
        self.state.lock().error.clone()
    }

    /// Fails the log, unless it has failed before.
    pub(crate) fn set(&self, error: LogError) {
        let mut state = self.state.lock();
        if state.error.is_some() {
            return;
        }
        state.error = Some(error);
        let waiting = std::mem::take(&mut state.waiting);
        drop(state);
        for waker in waiting {
            waker.wake();
        }
    }

    /// Resolves when the log fails, which a healthy log never does.
    pub(crate) fn wait(&self) -> impl Future<Output = LogError> + Send + '_ {
        poll_fn(|context| {
            let mut state = self.state.lock();
            if let Some(error) = &state.error {
                return Poll::Ready(error.clone());
            }
            let waker = context.waker();
            if !state.waiting.iter().any(|other| other.will_wake(waker)) {
                state.waiting.push(waker.clone());
            }
            Poll::Pending
        })
    }
}

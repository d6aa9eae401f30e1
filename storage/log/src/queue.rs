//! The queue between the groups and the writer thread.
//!
//! The queue is unbounded: proposers limit its length (see `ringtail-raft`), and rejecting an append would stop the
//! group permanently.

use std::future::poll_fn;
use std::task::{Poll, Waker};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::error::LogError;
use crate::record::LogRecord;

/// A callback that is called exactly once: when the request is durable, or when it has failed or its outcome is
/// unknown.
pub type OnDurable = Box<dyn FnOnce(Result<(), LogError>) + Send>;

/// Records that go to disk together and in this order.
#[derive(Default)]
pub(crate) struct WriteRequest {
    pub(crate) records: Vec<LogRecord>,
    /// The group's truncation count when the request was made.
    pub(crate) truncations: u32,
    pub(crate) on_durable: Option<OnDurable>,
}

impl WriteRequest {
    pub(crate) fn bytes(&self) -> u64 {
        self.records.iter().map(|record| record.len() as u64).sum()
    }

    pub(crate) fn complete(self, result: Result<(), LogError>) {
        if let Some(on_durable) = self.on_durable {
            on_durable(result);
        }
    }
}

#[derive(Default)]
pub(crate) struct WriteQueue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

#[derive(Default)]
struct QueueState {
    requests: Vec<WriteRequest>,
    is_closed: bool,
    /// The waker of the `LogDriver`, if the writer has no thread of its own.
    driver: Option<Waker>,
}

impl QueueState {
    /// Takes the pending requests. Returns `None` once the queue is closed and empty.
    fn take(&mut self) -> Option<Vec<WriteRequest>> {
        (!self.requests.is_empty() || !self.is_closed).then(|| std::mem::take(&mut self.requests))
    }
}

impl WriteQueue {
    /// Passes the request to the writer, or returns it if the queue is closed.
    pub(crate) fn push(&self, request: WriteRequest) -> Result<(), WriteRequest> {
        let mut state = self.state.lock();
        if state.is_closed {
            return Err(request);
        }
        state.requests.push(request);
        let driver = state.driver.take();
        drop(state);
        self.changed.notify_one();
        if let Some(driver) = driver {
            driver.wake();
        }
        Ok(())
    }

    /// Waits for requests and takes them all; `None` once the queue is closed and empty.
    pub(crate) fn take(&self) -> Option<Vec<WriteRequest>> {
        let mut state = self.state.lock();
        while state.requests.is_empty() && !state.is_closed {
            self.changed.wait(&mut state);
        }
        state.take()
    }

    /// Takes the pending requests without blocking. Returns `None` once the queue is closed and empty.
    pub(crate) fn take_now(&self) -> Option<Vec<WriteRequest>> {
        self.state.lock().take()
    }

    /// Resolves once there are requests or the queue is closed. For one driver at a time.
    pub(crate) async fn filled(&self) {
        poll_fn(|context| {
            let mut state = self.state.lock();
            if !state.requests.is_empty() || state.is_closed {
                return Poll::Ready(());
            }
            state.driver = Some(context.waker().clone());
            Poll::Pending
        })
        .await;
    }

    /// Sleeps for `interval` or until the queue is closed. Returns true if it is closed.
    pub(crate) fn pause(&self, interval: Duration) -> bool {
        let mut state = self.state.lock();
        self.changed
            .wait_while_for(&mut state, |state| !state.is_closed, interval);
        state.is_closed
    }

    /// Rejects further requests. Queued requests are still processed.
    pub(crate) fn close(&self) {
        let driver = {
            let mut state = self.state.lock();
            state.is_closed = true;
            state.driver.take()
        };
        self.changed.notify_all();
        if let Some(driver) = driver {
            driver.wake();
        }
    }
}

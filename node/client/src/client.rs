//! The handle through which a program sends events.

use std::{
    fmt,
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, SystemTime},
};

use parking_lot::{Condvar, Mutex};
use tokio::sync::Notify;
use uuid::Uuid;

use crate::{
    ClientBuilder, DropCause, Event, FlushError, SetupError,
    node::NodeAddress,
    queue::EventQueue,
    records,
    reporter::Reporter,
    worker::{Worker, WorkerSettings},
};

/// Sends the events of one site. To use it from several threads, put it in an [`Arc`].
///
/// Dropping the client [closes](Self::close) it, which blocks for up to [`ClientBuilder::drop_timeout`].
pub struct Client {
    shared: Arc<Shared>,
    /// The background thread, until the client is closed.
    thread: Mutex<Option<JoinHandle<()>>>,
    drop_timeout: Duration,
}

/// The data that a client shares with its thread.
pub(crate) struct Shared {
    pub(crate) state: Mutex<State>,
    pub(crate) reporter: Reporter,
    /// Wakes the thread after a change of the state.
    pub(crate) changed: Notify,
    /// Wakes flushes when a batch has left the queue.
    pub(crate) batch_finished: Condvar,
}

pub(crate) struct State {
    pub(crate) queue: EventQueue,
    pub(crate) nodes: Vec<NodeAddress>,
    pub(crate) last_error: Option<String>,
    pub(crate) phase: Phase,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Open,
    /// New events are rejected, and queued ones are still sent.
    Closing,
    Closed,
}

impl Client {
    /// Returns a builder for a site's domain and the gRPC addresses of nodes, such as `http://127.0.0.1:7001`.
    ///
    /// The client uses the first node until it fails, and then the next.
    pub fn builder(
        site: impl Into<String>,
        nodes: impl IntoIterator<Item = impl Into<String>>,
    ) -> ClientBuilder {
        ClientBuilder::new(site.into(), nodes.into_iter().map(Into::into).collect())
    }

    pub(crate) fn start(
        settings: WorkerSettings,
        nodes: Vec<NodeAddress>,
        queue: EventQueue,
        reporter: Reporter,
        drop_timeout: Duration,
    ) -> Result<Self, SetupError> {
        let shared = Arc::new(Shared {
            state: Mutex::new(State {
                queue,
                nodes,
                last_error: None,
                phase: Phase::Open,
            }),
            reporter,
            changed: Notify::new(),
            batch_finished: Condvar::new(),
        });
        let thread = Worker::spawn(settings, Arc::clone(&shared)).map_err(SetupError::Thread)?;
        Ok(Self {
            shared,
            thread: Mutex::new(Some(thread)),
            drop_timeout,
        })
    }

    /// Queues an event without waiting for the network. Sets its `id` and `time_unix_ms` if they are empty.
    ///
    /// # Errors
    ///
    /// Fails if the event cannot be queued. The event is then also reported as [dropped](ClientBuilder::on_dropped).
    pub fn send(&self, mut event: Event) -> Result<(), DropCause> {
        // A node treats an id of zeros like a missing one.
        if event.id.iter().all(|byte| *byte == 0) {
            event.id = Uuid::new_v4().into_bytes().to_vec();
        }
        if event.time_unix_ms == 0 {
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
            event.time_unix_ms = i64::try_from(now.as_millis()).unwrap_or_default();
        }
        let queued = self.enqueue(&records::encode(&event));
        queued.inspect_err(|cause| self.shared.reporter.dropped(&event, cause))
    }

    fn enqueue(&self, record: &[u8]) -> Result<(), DropCause> {
        let mut state = self.shared.state.lock();
        if state.phase != Phase::Open {
            return Err(DropCause::Closed);
        }
        let due_before = state.queue.next_due();
        let pushed = state.queue.push(record);
        if state.queue.next_due() != due_before {
            self.shared.changed.notify_one();
        }
        pushed
    }

    /// Replaces the addresses of the nodes. While the list is empty, events stay in the queue.
    ///
    /// # Errors
    ///
    /// Fails if an address is invalid.
    pub fn set_nodes(
        &self,
        nodes: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Result<(), SetupError> {
        let nodes = NodeAddress::parse_all(nodes)?;
        self.shared.state.lock().nodes = nodes;
        self.shared.changed.notify_one();
        Ok(())
    }

    /// Sends the queued events now, and blocks until all of them are reported as stored or dropped. In asynchronous
    /// code, call it through `spawn_blocking`.
    ///
    /// # Errors
    ///
    /// Fails after `timeout`. The client keeps retrying.
    pub fn flush(&self, timeout: Duration) -> Result<(), FlushError> {
        let mut state = self.shared.state.lock();
        let end = state.queue.seal();
        self.shared.changed.notify_one();
        let is_waiting =
            |state: &mut State| state.phase != Phase::Closed && state.queue.has_batch_before(end);
        self.shared
            .batch_finished
            .wait_while_for(&mut state, is_waiting, timeout);
        if state.queue.has_batch_before(end) {
            let last_error = state.last_error.clone();
            return Err(FlushError { last_error });
        }
        Ok(())
    }

    /// [Flushes](Self::flush) the client and stops its thread. Further calls do nothing.
    ///
    /// # Errors
    ///
    /// Fails if events are left after `timeout`. They stay in a disk queue, and are otherwise dropped as
    /// [`DropCause::Closed`].
    pub fn close(&self, timeout: Duration) -> Result<(), FlushError> {
        let Some(thread) = self.thread.lock().take() else {
            return Ok(());
        };
        // A callback that closes the client cannot wait for its own thread.
        let is_in_callback = thread.thread().id() == thread::current().id();
        self.shared.state.lock().phase = Phase::Closing;
        let flushed = self.flush(if is_in_callback {
            Duration::ZERO
        } else {
            timeout
        });
        self.shared.state.lock().phase = Phase::Closed;
        self.shared.changed.notify_one();
        if !is_in_callback && thread.join().is_err() {
            tracing::error!("the thread of the Ringtail client panicked");
        }
        self.shared.batch_finished.notify_all();
        flushed
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        if let Err(error) = self.close(self.drop_timeout) {
            tracing::warn!(%error, "cannot flush the Ringtail client");
        }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Client").finish_non_exhaustive()
    }
}

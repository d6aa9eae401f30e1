//! The background thread, which sends batches and handles acknowledgements and failures.

use std::{collections::VecDeque, future::pending, io, sync::Arc, thread, time::Duration};

use ringtail_proto::{
    ErrorKind,
    wire::v1::{CollectAck, Failure},
};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until};

use crate::{
    DropCause, Event,
    backoff::Backoff,
    client::{Phase, Shared},
    disk::{self, DiskQueue},
    node::NodeAddress,
    queue::Batch,
    stream::{NodeStream, StreamSettings, unavailable},
};

/// The maximum number of unacknowledged batches.
const WINDOW_MAX: usize = 16;
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct WorkerSettings {
    pub(crate) site: String,
    pub(crate) retry_delay_max: Duration,
    pub(crate) stream: StreamSettings,
}

pub(crate) struct Worker {
    settings: WorkerSettings,
    shared: Arc<Shared>,
    stream: Option<NodeStream>,
    /// The position of the preferred node in the list, modulo its length.
    node_position: usize,
    /// The batches to send again, before any new ones.
    retries: VecDeque<Batch>,
    /// The allowed number of unacknowledged batches. It is 1 after a failure and grows with each success.
    window: usize,
    backoff: Backoff,
    paused_until: Instant,
}

impl Worker {
    pub(crate) fn spawn(
        settings: WorkerSettings,
        shared: Arc<Shared>,
    ) -> io::Result<thread::JoinHandle<()>> {
        let worker = Self {
            backoff: Backoff::new(settings.retry_delay_max),
            settings,
            shared,
            stream: None,
            node_position: 0,
            retries: VecDeque::new(),
            window: 1,
            paused_until: Instant::now(),
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        thread::Builder::new()
            .name("ringtail-client".to_owned())
            .spawn(move || {
                runtime.block_on(worker.run());
                // A lookup of a host name must not delay closing.
                runtime.shutdown_background();
            })
    }

    async fn run(mut self) {
        let shared = Arc::clone(&self.shared);
        let has_disk = shared.state.lock().queue.disk().is_some();
        let mut syncs = interval(SYNC_INTERVAL);
        syncs.set_missed_tick_behavior(MissedTickBehavior::Delay);
        while shared.state.lock().phase != Phase::Closed {
            let due = self.send_due_batches();
            tokio::select! {
                ack = when_some(self.stream.as_mut().map(NodeStream::next_ack)) => match ack {
                    Ok((batch, ack)) => self.handle_ack(batch, ack),
                    Err(failure) => self.handle_stream_end(failure),
                },
                () = when_some(due.map(sleep_until)) => {}
                () = shared.changed.notified() => {}
                _ = syncs.tick(), if has_disk => self.sync(),
            }
        }
        self.close_stream();
        self.sync();
        if has_disk {
            shared
                .state
                .lock()
                .queue
                .disk()
                .into_iter()
                .for_each(|disk| disk.unlock())
        } else {
            self.drop_remaining()
        }
    }

    /// Sends batches until the window is full. Returns the time at which the next one can be sent, if that is known.
    fn send_due_batches(&mut self) -> Option<Instant> {
        let node = self.choose_node()?;
        while self
            .stream
            .as_ref()
            .map_or(0, NodeStream::batches_in_flight)
            < self.window
        {
            let due = if self.retries.is_empty() {
                self.shared
                    .state
                    .lock()
                    .queue
                    .next_due()?
                    .max(self.paused_until)
            } else {
                self.paused_until
            };
            if due > Instant::now() {
                return Some(due);
            }
            if let Some(batch) = self.next_batch() {
                let open = || NodeStream::new(node.clone(), &self.settings.stream);
                self.stream
                    .get_or_insert_with(open)
                    .send(&self.settings.site, batch);
            }
        }
        None
    }

    /// Returns the node for a new stream. Closes the current stream if its node was removed from the list.
    fn choose_node(&mut self) -> Option<NodeAddress> {
        let shared = Arc::clone(&self.shared);
        let nodes = &shared.state.lock().nodes;
        if self
            .stream
            .as_ref()
            .is_some_and(|stream| !nodes.contains(&stream.node))
        {
            self.close_stream();
        }
        nodes
            .get(self.node_position.checked_rem(nodes.len())?)
            .cloned()
    }

    /// Returns the next batch, or `None` if there is none or it is unreadable.
    fn next_batch(&mut self) -> Option<Batch> {
        if let Some(batch) = self.retries.pop_front() {
            return Some(batch);
        }
        let taken = self.shared.state.lock().queue.take();
        let (batch, bytes) = taken.unwrap_or_else(|error| {
            self.pause("the disk queue", &unavailable(error.to_string()));
            None
        })?;
        if bytes > 0 {
            self.shared
                .reporter
                .dropped(&Event::default(), &DropCause::Damaged { bytes });
        }
        if batch.events.is_empty() {
            self.finish(&batch);
            return None;
        }
        Some(batch)
    }

    fn handle_ack(&mut self, batch: Batch, mut ack: CollectAck) {
        let Some(failure) = ack.failure.take() else {
            self.backoff.reset();
            self.window = WINDOW_MAX.min(self.window + 1);
            self.shared.state.lock().last_error = None;
            self.shared.reporter.acknowledged(&batch.events, ack);
            return self.finish(&batch);
        };
        if failure.kind == ErrorKind::TooLarge.name() {
            return self.split(batch, failure.message);
        }
        if failure.kind == ErrorKind::InvalidRequest.name() {
            let (reason, detail) = (failure.kind, failure.message);
            return self.drop_batch(&batch, &DropCause::Rejected { reason, detail });
        }
        // Even a wrong key or an unknown site is retried. The events are not at fault, and this node may be lagging.
        self.pause_for_node(&failure);
        // A rate limit must not be evaded by changing nodes.
        if failure.kind != ErrorKind::RateLimited.name() {
            self.fail_over();
        }
        self.retries.push_front(batch);
    }

    fn handle_stream_end(&mut self, failure: Failure) {
        let in_flight = self
            .stream
            .as_ref()
            .map_or(0, NodeStream::batches_in_flight);
        if in_flight == 0 {
            return self.close_stream();
        }
        if failure.kind != ErrorKind::TooLarge.name() {
            self.pause_for_node(&failure);
            return self.fail_over();
        }
        // The node has acknowledged all batches before the one that it could not read.
        self.close_stream();
        if let Some(batch) = self.retries.pop_front() {
            self.split(batch, failure.message);
        }
    }

    /// Retries the halves of a batch that is too large, or drops its only event.
    fn split(&mut self, mut batch: Batch, problem: String) {
        if batch.events.len() == 1 {
            return self.drop_batch(&batch, &DropCause::TooLarge(problem));
        }
        tracing::debug!(problem, "splitting a batch for Ringtail");
        let events = batch.events.split_off(batch.events.len() / 2);
        let number = batch.number;
        self.retries.push_front(Batch { number, events });
        self.retries.push_front(batch);
    }

    fn pause_for_node(&mut self, failure: &Failure) {
        let node = self.stream.as_ref().map(|stream| stream.node.to_string());
        self.pause(&node.unwrap_or_default(), failure);
    }

    /// Records a failure and stops sending for a while.
    fn pause(&mut self, source: &str, failure: &Failure) {
        let error = format!("{source}: {}: {}", failure.kind, failure.message);
        let (now, requested) = (
            Instant::now(),
            Duration::from_millis(failure.retry_after_ms.into()),
        );
        // The batches of one window fail together, which counts as one failure.
        if self.paused_until <= now + requested {
            tracing::warn!(error, "cannot send events to Ringtail; retrying");
            self.paused_until = now + self.backoff.next_delay(requested);
        }
        self.window = 1;
        self.shared.state.lock().last_error = Some(error);
    }

    fn fail_over(&mut self) {
        self.close_stream();
        self.node_position = self.node_position.wrapping_add(1);
    }

    /// Closes the stream. Its unacknowledged batches are the next to be sent.
    fn close_stream(&mut self) {
        let batches = self
            .stream
            .take()
            .into_iter()
            .flat_map(NodeStream::into_batches);
        for batch in batches.rev() {
            self.retries.push_front(batch);
        }
        self.window = 1;
    }

    fn drop_remaining(&mut self) {
        while let Some(batch) = self.next_batch() {
            self.drop_batch(&batch, &DropCause::Closed);
        }
    }

    fn drop_batch(&self, batch: &Batch, cause: &DropCause) {
        for event in &batch.events {
            self.shared.reporter.dropped(event, cause);
        }
        self.finish(batch);
    }

    fn finish(&self, batch: &Batch) {
        self.shared.state.lock().queue.finish(batch);
        self.shared.batch_finished.notify_all();
    }

    /// Syncs the disk queue without holding the lock, so that [`crate::Client::send`] does not wait for the disk.
    fn sync(&self) {
        let paths = self
            .shared
            .state
            .lock()
            .queue
            .disk()
            .map(DiskQueue::take_unsynced);
        disk::sync(&paths.unwrap_or_default());
    }
}

/// Waits for the future, or forever if there is none.
async fn when_some<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}

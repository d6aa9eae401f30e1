//! The destination of events: the router, or a test double.

use async_trait::async_trait;
use ringtail_proto::{Durability, ErrorKind, Event, SiteId, Verdict};

/// Accepts the enriched events of one site. The server implements it with the router.
#[async_trait]
pub trait EventSink: Send + Sync + 'static {
    /// Submits the events in order and returns as soon as they are queued.
    ///
    /// # Errors
    ///
    /// Returns a [`SinkError`] if there is no capacity or no leader.
    async fn submit(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError>;

    /// Like [`Self::submit`], for events whose response no person waits for. The sink may delay them briefly, and
    /// gives them times that keep their order.
    ///
    /// # Errors
    ///
    /// See [`Self::submit`].
    async fn submit_beacon(
        &self,
        site: SiteId,
        events: Vec<Event>,
    ) -> Result<Box<dyn SinkSubmission>, SinkError> {
        self.submit(site, events).await
    }
}

/// A handle to submitted events.
#[async_trait]
pub trait SinkSubmission: Send {
    /// Waits until the events are durable.
    ///
    /// # Errors
    ///
    /// Returns a [`SinkError`] if the write failed or its outcome is unknown.
    async fn committed(&mut self) -> Result<Durability, SinkError>;

    /// Waits until the events are counted and returns one verdict per event, in order. Returns `None` if the events are
    /// durable but their verdicts are delayed or lost.
    ///
    /// # Errors
    ///
    /// Returns a [`SinkError`] if the write failed or its outcome is unknown.
    async fn applied(self: Box<Self>) -> Result<Option<Vec<Verdict>>, SinkError>;
}

/// A failure to write events.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SinkError {
    /// The kind; [`ErrorKind::InDoubt`] when the write may still commit.
    pub kind: ErrorKind,
    /// A description of the failure.
    pub message: String,
}

//! Estimates the memory that HTTP/2 holds for a gRPC connection without a key.
//!
//! A client that does not read its responses stalls their calls. The requests that it sends after that fill the flow
//! control windows, where the limits on request bodies do not see them.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    task::{Context, Poll},
};

use bytes::Bytes;
use http_body::Frame;
use tonic::{Status, body::Body};

/// The size of the buffers of an open call.
const CALL_BYTES: usize = 16 << 10;
/// The length of the header of an HTTP/2 frame.
const FRAME_HEADER_BYTES: usize = 9;

/// The buffered data and the open calls of one connection.
#[derive(Default)]
pub(super) struct Backlog {
    /// The bytes that were read from the socket but not by a call. They include control frames.
    unread: AtomicUsize,
    /// The bytes of responses that were not written to the socket yet.
    unsent: AtomicUsize,
    calls: AtomicUsize,
}

impl Backlog {
    /// Returns the estimated memory in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.unread.load(Relaxed)
            + self.unsent.load(Relaxed)
            + self.calls.load(Relaxed) * CALL_BYTES
    }

    /// Records a read from the socket. `follows_pause` is true if all earlier data has been dispatched to calls.
    pub(super) fn record_read(&self, bytes: usize, follows_pause: bool) {
        // Without calls nothing is buffered, so the count consists of headers and control frames.
        if follows_pause && self.calls.load(Relaxed) == 0 {
            self.unread.store(0, Relaxed);
        }
        self.unread.fetch_add(bytes, Relaxed);
    }

    /// Records that a call has taken a data frame.
    pub(super) fn record_consumed(&self, bytes: usize) {
        subtract(&self.unread, FRAME_HEADER_BYTES + bytes);
    }

    /// Records a write to the socket.
    pub(super) fn record_write(&self, bytes: usize) {
        subtract(&self.unsent, bytes);
    }
}

fn subtract(count: &AtomicUsize, bytes: usize) {
    // The closure never rejects the update.
    let _ = count.fetch_update(Relaxed, Relaxed, |count| Some(count.saturating_sub(bytes)));
}

/// Counts a call as open until it is dropped.
pub(super) struct OpenCall(Arc<Backlog>);

impl OpenCall {
    pub(super) fn new(backlog: Arc<Backlog>) -> Self {
        backlog.calls.fetch_add(1, Relaxed);
        Self(backlog)
    }

    /// Returns a response body that keeps the call open and records its data.
    pub(super) fn track(self, body: Body) -> Body {
        Body::new(TrackedResponse { body, call: self })
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.0.calls.fetch_sub(1, Relaxed);
    }
}

struct TrackedResponse {
    body: Body,
    call: OpenCall,
}

impl http_body::Body for TrackedResponse {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        if let Poll::Ready(Some(Ok(frame))) = &polled
            && let Some(data) = frame.data_ref()
        {
            self.call.0.unsent.fetch_add(data.len(), Relaxed);
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

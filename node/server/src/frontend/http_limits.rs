//! Applies the client limits to an HTTP connection.
//!
//! actix limits only the first request head of a connection, and its timer can reject a complete request on a busy
//! machine. Here a middleware reports the progress of each request, and the connection enforces the limits.

use std::{
    error::Error as StdError,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use actix_http::{BoxedPayloadStream, Payload, error::PayloadError};
use actix_web::{
    Error, HttpMessage as _,
    body::{BodySize, BoxBody, MessageBody},
    dev::{Service, ServiceRequest, ServiceResponse},
    http::header::AUTHORIZATION,
};
use bytes::Bytes;
use futures::Stream;
use parking_lot::Mutex;
use ringtail_proto::ErrorKind;
use serde_json::json;

use super::{
    connection::ConnectionMonitor,
    countdown::Countdown,
    partial_request::{ClientLimits, PartialRequest, ReceiveFailure},
    slots::ConnectionSlot,
};

/// The state of one HTTP connection, shared by the connection and its requests.
#[derive(Clone)]
pub(super) struct HttpMonitor(Arc<Mutex<HttpState>>);

struct HttpState {
    limits: ClientLimits,
    slot: Arc<ConnectionSlot>,
    phase: Phase,
    /// The request that is arriving, if any.
    partial: Option<PartialRequest>,
    idle: Countdown,
    /// True if the last request had a body that was not read to its end. Further bytes may belong to that body.
    has_unread_body: bool,
    /// True if the current request has a valid key.
    has_key: bool,
}

impl HttpState {
    fn set_phase(&mut self, phase: Phase) {
        self.phase = phase;
        self.slot.set_handling(phase == Phase::Handling);
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The connection waits for a request head, or for the client to read the last response.
    Head,
    /// A handler waits for the request body.
    Body,
    /// A handler is working or streaming its response, which has no time limit.
    Handling,
}

impl HttpMonitor {
    pub(super) fn new(limits: ClientLimits, slot: Arc<ConnectionSlot>) -> Self {
        Self(Arc::new(Mutex::new(HttpState {
            phase: Phase::Head,
            partial: Some(PartialRequest::new(limits.head)),
            idle: limits.idle_countdown(),
            has_unread_body: false,
            has_key: false,
            limits,
            slot,
        })))
    }

    /// Marks the connection as handling a request that has arrived completely, until the guard is dropped.
    pub(super) fn begin_complete_request(&self) -> ActiveRequest {
        self.0.lock().set_phase(Phase::Handling);
        ActiveRequest(self.clone())
    }
}

impl ConnectionMonitor for HttpMonitor {
    // actix flushes after it has dispatched the requests that it read, so complete requests never start a timer.
    const IS_CHECKED_ON_READ: bool = false;

    fn record_read(&mut self, bytes: usize) {
        let state = &mut *self.0.lock();
        let head = state.limits.head;
        let partial = state
            .partial
            .get_or_insert_with(|| PartialRequest::new(head));
        partial.add(bytes);
        if state.phase == Phase::Body {
            partial.extend(bytes);
        }
    }

    fn record_write(&mut self, _: usize) {
        let state = &mut *self.0.lock();
        state.idle.restart(state.limits.idle);
    }

    fn poll_evicted(&self, context: &Context<'_>) -> Poll<()> {
        self.0.lock().slot.poll_evicted(context)
    }

    fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<Option<String>> {
        let state = &mut *self.0.lock();
        let partial = match (state.phase, &mut state.partial) {
            (Phase::Handling, _) => return Poll::Pending,
            (_, None) => return state.idle.poll_elapsed(context).map(|()| None),
            (_, Some(partial)) => partial,
        };
        let failure = ready!(partial.poll_failure(&state.limits.budget, state.has_key, context));
        // Without an open request, the client would take an error for the response to its next one.
        let has_request =
            state.phase == Phase::Body || (partial.bytes() > 0 && !state.has_unread_body);
        failure.record();
        Poll::Ready(has_request.then(|| error_response(failure)))
    }
}

fn error_response(failure: ReceiveFailure) -> String {
    let (status, kind) = match failure {
        ReceiveFailure::TimedOut => ("408 Request Timeout", ErrorKind::InvalidRequest),
        ReceiveFailure::Evicted => (
            "503 Service Unavailable\r\nretry-after: 1",
            ErrorKind::Overloaded,
        ),
    };
    let body = json!({"error": failure.message(), "kind": kind.name()}).to_string();
    format!(
        "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\
         access-control-allow-origin: *\r\nconnection: close\r\n\r\n{body}",
        body.len()
    )
}

/// A middleware that reports the progress of a request to its connection.
pub(super) fn track_request<S>(
    mut request: ServiceRequest,
    service: &S,
) -> impl Future<Output = Result<ServiceResponse, Error>> + use<S>
where
    S: Service<ServiceRequest, Response = ServiceResponse, Error = Error>,
{
    let monitor = request.conn_data::<HttpMonitor>().cloned();
    let active = monitor.map(|monitor| ActiveRequest::begin(monitor, &mut request));
    let pending = service.call(request);
    async move {
        let response = pending.await?;
        if response.response().body().size() != BodySize::Stream {
            drop(active);
            return Ok(response);
        }
        Ok(response.map_body(|_, body| {
            BoxBody::new(TrackedResponse {
                body,
                _active: active,
            })
        }))
    }
}

/// Marks a connection as handling a request until it is dropped.
pub(super) struct ActiveRequest(HttpMonitor);

impl ActiveRequest {
    fn begin(monitor: HttpMonitor, request: &mut ServiceRequest) -> Self {
        let payload = request.take_payload();
        let has_body = !matches!(payload, Payload::None);
        if has_body {
            let monitor = monitor.clone();
            let tracked: BoxedPayloadStream = Box::pin(TrackedPayload { payload, monitor });
            request.set_payload(tracked.into());
        }
        let mut state = monitor.0.lock();
        let authorization = request.headers().get(AUTHORIZATION);
        // Behind Basic authentication, the `authorization` header belongs to the proxy.
        let secret = request.headers().get("x-ringtail-key");
        state.has_key = match secret.and_then(|it| it.to_str().ok()) {
            Some(secret) => state.limits.check_secret(&state.slot, secret),
            None => {
                authorization.is_some_and(|it| state.limits.check_key(&state.slot, it.as_bytes()))
            }
        };
        state.set_phase(Phase::Handling);
        state.has_unread_body = has_body;
        if !has_body {
            state.partial = None;
        }
        drop(state);
        Self(monitor)
    }
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        let state = &mut *self.0.0.lock();
        state.set_phase(Phase::Head);
        state.slot.record_use();
        state.has_key = false;
        state.partial = None;
        state.idle.restart(state.limits.idle);
    }
}

/// A request body that reports when its handler waits for it.
struct TrackedPayload {
    payload: Payload,
    monitor: HttpMonitor,
}

impl Stream for TrackedPayload {
    type Item = Result<Bytes, PayloadError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let polled = Pin::new(&mut self.payload).poll_next(context);
        let state = &mut *self.monitor.0.lock();
        match (&polled, state.phase) {
            (Poll::Pending, Phase::Handling) => {
                let limit = state.limits.body;
                let partial = state
                    .partial
                    .get_or_insert_with(|| PartialRequest::new(limit));
                partial.set_limit(limit);
                state.set_phase(Phase::Body);
            }
            (Poll::Ready(None), Phase::Body | Phase::Handling) => {
                state.set_phase(Phase::Handling);
                state.partial = None;
                state.has_unread_body = false;
            }
            _ => {}
        }
        polled
    }
}

/// A streamed response body that keeps its request active. Only callers with a key or a shared link receive one.
struct TrackedResponse {
    body: BoxBody,
    _active: Option<ActiveRequest>,
}

impl MessageBody for TrackedResponse {
    type Error = Box<dyn StdError>;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Bytes, Self::Error>>> {
        Pin::new(&mut self.body).poll_next(context)
    }
}

//! Applies the client limits to gRPC connections and calls.

use std::{
    convert::Infallible,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
};

use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use http_body::Frame;
use tokio::sync::OwnedSemaphorePermit;
use tonic::{
    Status,
    body::Body,
    codegen::{Service, http},
    service::Routes,
    transport::server::{Connected, TcpConnectInfo},
};

use super::{
    connection::{ClientConnection, ConnectionMonitor},
    countdown::Countdown,
    partial_request::{ClientLimits, PartialRequest, ReceiveFailure},
};

/// The length of the preface with which a client opens an HTTP/2 connection.
const PREFACE_BYTES: usize = 24;
/// The length of the prefix of a gRPC message: a flag byte and the message's length.
const PREFIX_BYTES: usize = 5;

/// The state that the calls of one connection share with its monitor.
#[derive(Default)]
struct CallActivity {
    /// True once a call has presented a valid key.
    has_key: AtomicBool,
    /// True if a call has received data since the monitor last checked.
    has_received: AtomicBool,
}

/// Closes a connection that stays silent, or that is idle and has never presented a key.
pub(super) struct GrpcMonitor {
    limits: ClientLimits,
    activity: Arc<CallActivity>,
    /// The preface, until it is complete.
    preface: Option<PartialRequest>,
    idle: Countdown,
    _slot: OwnedSemaphorePermit,
}

impl GrpcMonitor {
    pub(super) fn new(limits: ClientLimits, slot: OwnedSemaphorePermit) -> Self {
        Self {
            activity: Arc::default(),
            preface: Some(PartialRequest::new(limits.head)),
            idle: limits.idle_countdown(),
            limits,
            _slot: slot,
        }
    }
}

impl ConnectionMonitor for GrpcMonitor {
    const IS_CHECKED_ON_READ: bool = true;

    fn record_read(&mut self, bytes: usize) {
        self.preface.take_if(|preface| {
            preface.add(bytes);
            preface.bytes() >= PREFACE_BYTES
        });
    }

    fn record_write(&mut self) {}

    fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<Option<String>> {
        if let Some(preface) = &mut self.preface {
            ready!(preface.poll_failure(&self.limits.budget, context)).record();
            return Poll::Ready(None);
        }
        if self.activity.has_key.load(Relaxed) {
            return Poll::Pending;
        }
        if self.activity.has_received.swap(false, Relaxed) {
            self.idle.restart(self.limits.idle);
        }
        self.idle.poll_elapsed(context).map(|()| None)
    }
}

/// The request extension that links a call to its connection.
#[derive(Clone)]
pub(super) struct GrpcConnectInfo {
    tcp: TcpConnectInfo,
    activity: Arc<CallActivity>,
}

impl Connected for ClientConnection<GrpcMonitor> {
    type ConnectInfo = GrpcConnectInfo;

    fn connect_info(&self) -> GrpcConnectInfo {
        GrpcConnectInfo {
            tcp: self.info().clone(),
            activity: Arc::clone(&self.monitor().activity),
        }
    }
}

/// Returns `true` if a secret is a valid key.
pub(super) type KeyCheck = Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// The gRPC services, with limits on the request body of each call.
#[derive(Clone)]
pub(super) struct LimitedRoutes {
    pub(super) routes: Routes,
    pub(super) limits: ClientLimits,
    pub(super) is_key: KeyCheck,
}

impl Service<http::Request<Body>> for LimitedRoutes {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<http::Request<Body>>::poll_ready(&mut self.routes, context)
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let Some(GrpcConnectInfo { tcp, activity }) = request.extensions_mut().remove() else {
            return self.routes.call(request).boxed();
        };
        request.extensions_mut().insert(tcp);
        if !activity.has_key.load(Relaxed)
            && secret(request.headers()).is_some_and(|secret| (self.is_key)(secret.trim()))
        {
            activity.has_key.store(true, Relaxed);
        }
        let has_responded = Arc::new(AtomicBool::new(false));
        let request = request.map(|body| {
            Body::new(LimitedBody {
                body,
                limits: self.limits.clone(),
                activity,
                has_responded: Arc::clone(&has_responded),
                framing: MessageFraming::default(),
                partial: None,
            })
        });
        let response = self.routes.call(request);
        response
            .inspect(move |_| has_responded.store(true, Relaxed))
            .boxed()
    }
}

/// Returns the bearer token, or the password that some Flight SQL clients send instead.
fn secret(headers: &http::HeaderMap) -> Option<String> {
    let header = headers.get(http::header::AUTHORIZATION)?.to_str().ok()?;
    let (scheme, value) = header.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return Some(value.to_owned());
    }
    let pair = STANDARD_NO_PAD.decode(value.trim_end_matches('=')).ok()?;
    Some(str::from_utf8(&pair).ok()?.split_once(':')?.1.to_owned())
}

/// The request body of a call. Until the response begins, the limits apply to the whole body, because the server holds
/// the message of a unary call until the body ends. After that they apply to each message of the stream.
struct LimitedBody {
    body: Body,
    limits: ClientLimits,
    activity: Arc<CallActivity>,
    has_responded: Arc<AtomicBool>,
    framing: MessageFraming,
    partial: Option<PartialRequest>,
}

impl LimitedBody {
    fn partial(&mut self) -> &mut PartialRequest {
        let limit = self.limits.body;
        self.partial
            .get_or_insert_with(|| PartialRequest::multiplexed(limit))
    }

    fn record_data(&mut self, data: &[u8]) {
        self.activity.has_received.store(true, Relaxed);
        let mut bytes = data.len();
        if self.framing.advance(data) && self.has_responded.load(Relaxed) {
            self.partial = None;
            bytes = self.framing.received;
        }
        let partial = self.partial();
        partial.add(bytes);
        partial.extend(bytes);
    }

    fn poll_failure(&mut self, context: &mut Context<'_>) -> Poll<Status> {
        if self.framing.received == 0 && self.has_responded.load(Relaxed) {
            self.partial = None;
            return Poll::Pending;
        }
        let budget = Arc::clone(&self.limits.budget);
        let failure = ready!(self.partial().poll_failure(&budget, context));
        failure.record();
        (self.body, self.partial) = (Body::empty(), None);
        Poll::Ready(match failure {
            ReceiveFailure::TimedOut => Status::deadline_exceeded(failure.message()),
            ReceiveFailure::Evicted => Status::unavailable(failure.message()),
        })
    }
}

impl http_body::Body for LimitedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) else {
            return self.poll_failure(context).map(|status| Some(Err(status)));
        };
        match frame
            .as_ref()
            .and_then(|frame| frame.as_ref().ok()?.data_ref())
        {
            Some(data) => self.record_data(data),
            None => self.partial = None,
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

/// Finds the message boundaries in a request body.
#[derive(Default)]
struct MessageFraming {
    /// The bytes of the current message that have arrived, including its prefix.
    received: usize,
    /// The last four bytes of the prefix so far, which end up as the message's length.
    length: u32,
}

impl MessageFraming {
    /// Consumes `data` and returns `true` if it completes a message.
    fn advance(&mut self, mut data: &[u8]) -> bool {
        let mut has_completed = false;
        while let Some(&first) = data.first() {
            let step = if self.received < PREFIX_BYTES {
                self.length = (self.length << 8) | u32::from(first);
                1
            } else {
                data.len().min(self.size() - self.received)
            };
            self.received += step;
            data = data.get(step..).unwrap_or_default();
            if self.received == self.size() {
                *self = Self::default();
                has_completed = true;
            }
        }
        has_completed
    }

    const fn size(&self) -> usize {
        PREFIX_BYTES + self.length as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_boundaries_are_found_at_any_split() {
        let long = [[0, 0, 0, 1, 4].as_slice(), &[7; 260]].concat();
        let body = [[1, 0, 0, 0, 2, 9, 9].as_slice(), &[0; 5], &long].concat();
        for split in 0..body.len() {
            let mut framing = MessageFraming::default();
            assert_eq!(framing.advance(&body[..split]), split >= 7, "{split}");
            let start = [12, 7, 0].into_iter().find(|start| *start <= split);
            assert_eq!(framing.received, split - start.unwrap());
            assert!(framing.advance(&body[split..]));
            assert_eq!(framing.received, 0);
        }
    }

    #[test]
    fn secret_is_a_bearer_token_or_a_password() {
        for (header, expected) in [
            ("Bearer key", Some("key")),
            ("basic YTprZXk=", Some("key")),
            ("Basic YTprZXk", Some("key")),
            ("Basic !", None),
            ("key", None),
        ] {
            let header = (http::header::AUTHORIZATION, header.parse().unwrap());
            let headers = http::HeaderMap::from_iter([header]);
            assert_eq!(secret(&headers).as_deref(), expected);
        }
    }
}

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

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use http_body::Frame;
use tonic::{
    Status,
    body::Body,
    codegen::{Service, http},
    service::Routes,
    transport::server::{Connected, TcpConnectInfo},
};

use super::{
    budget::BudgetReservation,
    connection::{ClientConnection, ConnectionMonitor},
    countdown::Countdown,
    grpc_backlog::{Backlog, OpenCall},
    partial_request::{ClientLimits, PartialRequest, ReceiveFailure},
    slots::ConnectionSlot,
};

/// The length of the preface with which a client opens an HTTP/2 connection.
const PREFACE_BYTES: usize = 24;
/// The length of the prefix of a gRPC message: a flag byte and the message's length.
const PREFIX_BYTES: usize = 5;
/// A backlog of up to this size is not charged to the budget, so that a connection is not evicted before its first call.
const FREE_BACKLOG_BYTES: usize = 32 << 10;

/// The state that the calls of one connection share with its monitor.
struct CallActivity {
    slot: Arc<ConnectionSlot>,
    /// The buffered data, which is tracked until the connection presents a key.
    backlog: Arc<Backlog>,
    /// True if a call has received data since the monitor last checked.
    has_received: AtomicBool,
}

/// Closes a connection that stays silent. Until it presents a key, also closes it if it is idle or if its backlog is
/// evicted from the budget.
pub(super) struct GrpcMonitor {
    limits: ClientLimits,
    activity: Arc<CallActivity>,
    /// The preface, until it is complete.
    preface: Option<PartialRequest>,
    idle: Countdown,
    reservation: Option<BudgetReservation>,
    /// True if the limits were checked after the last read.
    has_paused: bool,
}

impl GrpcMonitor {
    pub(super) fn new(limits: ClientLimits, slot: Arc<ConnectionSlot>) -> Self {
        Self {
            activity: Arc::new(CallActivity {
                slot,
                backlog: Arc::default(),
                has_received: AtomicBool::new(false),
            }),
            preface: Some(PartialRequest::new(limits.head)),
            idle: limits.idle_countdown(),
            reservation: None,
            has_paused: false,
            limits,
        }
    }

    /// Charges the backlog to the budget. Returns `false` if it has been evicted.
    fn charge_backlog(&mut self, context: &Context<'_>) -> bool {
        let bytes = self.activity.backlog.bytes();
        if bytes <= FREE_BACKLOG_BYTES {
            self.reservation = None;
            return true;
        }
        let reservation = self
            .reservation
            .get_or_insert_with(|| self.limits.budget.reserve(false));
        reservation.resize(bytes, context.waker())
    }
}

impl ConnectionMonitor for GrpcMonitor {
    const IS_CHECKED_ON_READ: bool = true;

    fn record_read(&mut self, bytes: usize) {
        self.preface.take_if(|preface| {
            preface.add(bytes);
            preface.bytes() >= PREFACE_BYTES
        });
        if !self.activity.slot.has_key() {
            let follows_pause = std::mem::take(&mut self.has_paused);
            self.activity.backlog.record_read(bytes, follows_pause);
        }
    }

    fn record_write(&mut self, bytes: usize) {
        self.activity.backlog.record_write(bytes);
    }

    fn poll_evicted(&self, context: &Context<'_>) -> Poll<()> {
        self.activity.slot.poll_evicted(context)
    }

    fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<Option<String>> {
        if let Some(preface) = &mut self.preface {
            ready!(preface.poll_failure(&self.limits.budget, false, context)).record();
            return Poll::Ready(None);
        }
        if self.activity.slot.has_key() {
            self.reservation = None;
            return Poll::Pending;
        }
        self.has_paused = true;
        if !self.charge_backlog(context) {
            ReceiveFailure::Evicted.record();
            return Poll::Ready(None);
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

/// The gRPC services, with limits on the request body of each call.
#[derive(Clone)]
pub(super) struct LimitedRoutes {
    pub(super) routes: Routes,
    pub(super) limits: ClientLimits,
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
        let authorization = request.headers().get(http::header::AUTHORIZATION);
        let has_key =
            authorization.is_some_and(|it| self.limits.check_key(&activity.slot, it.as_bytes()));
        let call = (!activity.slot.has_key()).then(|| OpenCall::new(Arc::clone(&activity.backlog)));
        let has_responded = Arc::new(AtomicBool::new(false));
        let request = request.map(|body| {
            Body::new(LimitedBody {
                body,
                limits: self.limits.clone(),
                activity,
                has_key,
                has_responded: Arc::clone(&has_responded),
                framing: MessageFraming::default(),
                partial: None,
            })
        });
        let response = self.routes.call(request);
        response
            .map(move |response| {
                has_responded.store(true, Relaxed);
                match call {
                    Some(call) => Ok(response?.map(|body| call.track(body))),
                    None => response,
                }
            })
            .boxed()
    }
}

/// The request body of a call. Until the response begins, the limits apply to the whole body, because the server holds
/// the message of a unary call until the body ends. After that they apply to each message of the stream.
struct LimitedBody {
    body: Body,
    limits: ClientLimits,
    activity: Arc<CallActivity>,
    has_key: bool,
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
        self.activity.slot.record_use();
        let mut bytes = data.len();
        self.activity.backlog.record_consumed(bytes);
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
        let (budget, has_key) = (Arc::clone(&self.limits.budget), self.has_key);
        let failure = ready!(self.partial().poll_failure(&budget, has_key, context));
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
}

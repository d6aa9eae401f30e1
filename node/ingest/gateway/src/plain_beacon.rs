//! A short path for *plain beacons*: small `POST /api/event` requests as browsers send them.
//!
//! A web framework costs more than the beacon itself, and holds tens of kilobytes while it waits. This path takes only
//! requests whose framing is unambiguous, and leaves all others to the [ordinary route](crate::dialect).

use std::{mem::MaybeUninit, net::SocketAddr, sync::Arc};

use actix_web::{HttpResponse, http::header::HeaderValue};
use httparse::{Header, Request, Status};
use metrics::Counter;
use ringtail_proto::DropReason;
use ringtail_runtime::{
    stage_span,
    trace::{self, TraceParent},
};
use tokio::sync::SemaphorePermit;
use tracing::{Instrument as _, Span};

use crate::{
    CollectError, Gateway, RequestContext,
    counters::events_counter,
    dialect::Dialect,
    dialects::plausible::{self, PlausibleDialect},
    http::error_head,
    intake::{Beacon, Deliverable, Intake},
};

const REQUEST_LINE: &[u8] = b"POST /api/event HTTP/1.1\r\n";
const HEADERS_MAX: usize = 48;
/// The headers that only the ordinary route handles.
const EXCLUDED_HEADERS: [&str; 7] = [
    "transfer-encoding",
    "content-encoding",
    "expect",
    "upgrade",
    "authorization",
    "x-ringtail-key",
    "x-debug-request",
];

/// Parses and enriches plain beacons.
pub struct PlainBeacons {
    gateway: Arc<Gateway>,
    events: Counter,
}

/// The kind of request with which some bytes begin.
pub enum ParseOutcome<'a> {
    /// A whole plain beacon.
    Complete(PlainBeacon<'a>),
    /// A request that may still become a plain beacon.
    Partial,
    /// Any other request. The gateway has not seen it.
    Other,
}

/// A request whose events are enriched, but not submitted yet.
pub struct PlainBeacon<'a> {
    /// The size of the request.
    pub bytes: usize,
    /// Whether the client has asked to close the connection afterwards.
    pub is_last: bool,
    gateway: &'a Gateway,
    events: Result<(SemaphorePermit<'a>, Beacon), CollectError>,
    origin: Option<HeaderValue>,
    span: Span,
}

impl PlainBeacons {
    /// The maximum size of a plain beacon, with its head.
    pub const BYTES_MAX: usize = 16 << 10;

    /// Creates the short path of a gateway. Install the metrics recorder first.
    #[must_use]
    pub fn new(gateway: Arc<Gateway>) -> Self {
        Self {
            gateway,
            events: events_counter(PlausibleDialect::NAME),
        }
    }

    /// Parses the first request in the bytes that a connection has received.
    #[must_use]
    pub fn parse(&self, received: &[u8], peer: Option<SocketAddr>) -> ParseOutcome<'_> {
        if !received.starts_with(REQUEST_LINE) && !REQUEST_LINE.starts_with(received) {
            return ParseOutcome::Other;
        }
        let (mut headers, mut request) =
            ([MaybeUninit::uninit(); HEADERS_MAX], Request::new(&mut []));
        let head_bytes = match request.parse_with_uninit_headers(received, &mut headers) {
            Ok(Status::Complete(bytes)) => bytes,
            Ok(Status::Partial) if received.len() < Self::BYTES_MAX => {
                return ParseOutcome::Partial;
            }
            _ => return ParseOutcome::Other,
        };
        let (gateway, headers) = (&*self.gateway, &*request.headers);
        let body_bytes_max = Self::BYTES_MAX
            .saturating_sub(head_bytes)
            .min(gateway.settings().event_body_bytes_max);
        let Some((body_bytes, is_last)) =
            framing(headers).filter(|(bytes, _)| *bytes <= body_bytes_max)
        else {
            return ParseOutcome::Other;
        };
        let bytes = head_bytes + body_bytes;
        let Some(body) = received.get(head_bytes..bytes) else {
            return ParseOutcome::Partial;
        };
        let parent =
            TraceParent::sample(|| str::from_utf8(values(headers, trace::HEADER).next()?).ok());
        let span = stage_span!(parent, "collect", interface = PlausibleDialect::NAME);
        let events = span.in_scope(|| {
            self.enrich(
                &RequestContext::from_headers(peer, |name| values(headers, name)),
                body,
            )
        });
        let origin = values(headers, "origin")
            .next()
            .and_then(|it| HeaderValue::from_bytes(it).ok());
        ParseOutcome::Complete(PlainBeacon {
            bytes,
            is_last,
            gateway,
            events,
            origin,
            span,
        })
    }

    fn enrich(
        &self,
        context: &RequestContext<'_>,
        body: &[u8],
    ) -> Result<(SemaphorePermit<'_>, Beacon), CollectError> {
        let permit = self.gateway.begin_request()?;
        let mut intake = Intake::new(&self.gateway, context, &self.events);
        let parsed = plausible::parse_beacon(body, &mut intake);
        if parsed.is_err() && !intake.has_hits {
            self.gateway.count_dropped(DropReason::Malformed, 1);
        }
        Ok((permit, parsed?))
    }
}

impl PlainBeacon<'_> {
    /// Writes the events, and returns the response once they are durable. Its body is not a stream.
    pub async fn deliver(self) -> HttpResponse {
        let outcome = match self.events {
            Ok((_permit, beacon)) => {
                beacon
                    .deliver(self.gateway)
                    .instrument(self.span.clone())
                    .await
            }
            Err(error) => Err(error),
        };
        match outcome {
            Ok(outcome) => plausible::accepted(self.origin, &outcome),
            Err(error) => {
                self.gateway.count_rejected(&error);
                trace::record_error(&self.span, error.kind().name());
                error_head(self.origin, &error, error.http_status())
                    .body(plausible::error_body(&error).to_string())
            }
        }
    }
}

fn values<'a>(headers: &'a [Header<'a>], name: &'static str) -> impl Iterator<Item = &'a [u8]> {
    headers
        .iter()
        .filter(move |it| it.name.eq_ignore_ascii_case(name))
        .map(|it| it.value)
}

/// Returns the size of the body and whether the connection ends after it, or `None` if the request is not plain.
fn framing(headers: &[Header<'_>]) -> Option<(usize, bool)> {
    let (mut length, mut hosts, mut is_last) = (None, 0, false);
    for Header { name, value } in headers {
        let is = |other: &str| name.eq_ignore_ascii_case(other);
        if is("content-length") {
            if length.replace(value).is_some() {
                return None;
            }
        } else if is("connection") && value.eq_ignore_ascii_case(b"close") {
            is_last = true;
        } else if is("connection") && !value.eq_ignore_ascii_case(b"keep-alive")
            || EXCLUDED_HEADERS.into_iter().any(is)
        {
            return None;
        }
        hosts += usize::from(is("host"));
    }
    let digits = length.filter(|it| hosts == 1 && it.iter().all(u8::is_ascii_digit))?;
    Some((str::from_utf8(digits).ok()?.parse().ok()?, is_last))
}

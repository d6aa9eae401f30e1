//! The parts of HTTP that all dialects share: reading headers and bodies, CORS, and error responses.

use std::{convert::Infallible, net::IpAddr, time::Duration};

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder,
    body::SizedStream,
    http::{
        StatusCode,
        header::{self, ContentType, HeaderValue},
    },
    web,
};
use bytes::{Bytes, BytesMut};
use futures::StreamExt;
use serde_json::Value;

use crate::{
    error::CollectError, gateway::Gateway, request_context::RequestContext,
    responses::PlausibleResponse,
};

/// How long a browser may cache a preflight response: one day.
const PREFLIGHT_SECONDS: &str = "86400";
/// The number of steps in which the time limit of a body elapses.
const TIMEOUT_STEPS: u32 = 10;
const ALLOWED_HEADERS: &str = "content-type, content-encoding, authorization, x-debug-request";
const EXPOSED_HEADERS: &str = "x-plausible-dropped, x-ringtail-dropped, x-ringtail-left-out";

pub(crate) async fn preflight(request: HttpRequest) -> HttpResponse {
    let response = cors_response(&request, StatusCode::NO_CONTENT)
        .insert_header((header::ACCESS_CONTROL_ALLOW_METHODS, "POST, OPTIONS"))
        .insert_header((header::ACCESS_CONTROL_ALLOW_HEADERS, ALLOWED_HEADERS))
        .insert_header((header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_SECONDS))
        .finish();
    allow_requested_headers(&request, response)
}

/// Adds the headers that a preflight asks for to those that its response allows. The clients of other products send
/// headers of their own, some only when they retry.
#[must_use]
pub fn allow_requested_headers(request: &HttpRequest, mut response: HttpResponse) -> HttpResponse {
    let Some(requested) = request
        .headers()
        .get(header::ACCESS_CONTROL_REQUEST_HEADERS)
    else {
        return response;
    };
    let headers = response.headers_mut();
    let allowed = headers
        .get(header::ACCESS_CONTROL_ALLOW_HEADERS)
        .into_iter();
    let lists: Vec<&[u8]> = allowed
        .chain([requested])
        .map(HeaderValue::as_bytes)
        .collect();
    if let Ok(joined) = HeaderValue::from_bytes(&lists.join(b", ".as_slice())) {
        headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, joined);
    }
    response
}

/// Starts a response that allows any origin. Requests with credentials, such as those of `sendBeacon`, require the
/// exact origin. That is safe because no cookie has any effect here.
pub(crate) fn cors_response(request: &HttpRequest, status: StatusCode) -> HttpResponseBuilder {
    response_for_origin(origin(request), status)
}

pub(crate) fn origin(request: &HttpRequest) -> Option<HeaderValue> {
    request.headers().get(header::ORIGIN).cloned()
}

/// Like [`cors_response`], given the request's `Origin` header.
pub(crate) fn response_for_origin(
    origin: Option<HeaderValue>,
    status: StatusCode,
) -> HttpResponseBuilder {
    let mut response = HttpResponse::build(status);
    match origin {
        Some(origin) => response
            .insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, origin))
            .insert_header((
                header::ACCESS_CONTROL_ALLOW_CREDENTIALS,
                HeaderValue::from_static("true"),
            )),
        None => response.insert_header((
            header::ACCESS_CONTROL_ALLOW_ORIGIN,
            HeaderValue::from_static("*"),
        )),
    };
    response
}

/// Adds headers that show in the browser's network log which data was not counted, and why. Plausible's clients treat
/// any `x-plausible-dropped` header as a loss, so it is set only if there was a drop.
pub(crate) fn add_outcome_headers(outcome: &PlausibleResponse, response: &mut HttpResponseBuilder) {
    if outcome.dropped.is_empty() && outcome.ignored_fields.is_empty() {
        return;
    }
    response.insert_header((header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED_HEADERS));
    if !outcome.dropped.is_empty() {
        let reasons: Vec<_> = outcome.dropped.iter().map(|reason| reason.name()).collect();
        response.insert_header(("x-plausible-dropped", outcome.dropped.len()));
        response.insert_header(("x-ringtail-dropped", reasons.join(", ")));
    }
    if !outcome.ignored_fields.is_empty() {
        response.insert_header(("x-ringtail-left-out", outcome.ignored_fields.to_string()));
    }
}

/// Starts the response to a request that failed as a whole.
pub(crate) fn error_head(
    origin: Option<HeaderValue>,
    error: &CollectError,
    status: u16,
) -> HttpResponseBuilder {
    let status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    // A metric counts the refusals at overload. Logging thousands of them per second would add to the load.
    if error.http_status() >= 500 && !matches!(error, CollectError::Overloaded { .. }) {
        tracing::warn!(%error, "events rejected");
    }
    let mut response = response_for_origin(origin, status);
    if let Some(wait_ms) = error.retry_after_ms() {
        response.insert_header((header::RETRY_AFTER, wait_ms.div_ceil(1_000).to_string()));
        response.insert_header((header::ACCESS_CONTROL_EXPOSE_HEADERS, "retry-after"));
    }
    if status == StatusCode::UNAUTHORIZED {
        response.insert_header((header::WWW_AUTHENTICATE, "Bearer"));
    }
    response.content_type(ContentType::json());
    response
}

pub(crate) fn error_response(
    request: &HttpRequest,
    error: &CollectError,
    status: u16,
    body: &Value,
    payload: web::Payload,
) -> HttpResponse {
    let mut response = error_head(origin(request), error, status);
    let body = Bytes::from(body.to_string());
    if status != StatusCode::PAYLOAD_TOO_LARGE && status != StatusCode::REQUEST_TIMEOUT {
        return response.body(body);
    }
    // The rest of the body is still arriving, and the server would read it without limit. Holding the unread payload
    // for as long as the response makes the server close the connection instead.
    let length = body.len() as u64;
    let chunks = futures::stream::once(async move { Ok::<_, Infallible>(body) });
    let chunks = chunks.map(move |chunk| {
        let _unread = &payload;
        chunk
    });
    response.force_close();
    response.body(SizedStream::new(length, chunks))
}

/// Reads the body, enforcing the size limit and the timeout.
pub(crate) async fn read_body(
    request: &HttpRequest,
    payload: &mut web::Payload,
    gateway: &Gateway,
    bytes_max: usize,
) -> Result<Bytes, CollectError> {
    let announced =
        header_str(request, header::CONTENT_LENGTH).and_then(|length| length.parse::<u64>().ok());
    if announced.is_some_and(|length| length > bytes_max as u64) {
        return Err(CollectError::BodyTooLarge { bytes_max });
    }
    let ms_max = gateway.settings().body_read_ms_max;
    let reading = read_chunks(payload, bytes_max);
    // A frozen or starved process loses only one step, so it still reads a body that has arrived in the meantime.
    let deadline = async {
        for _ in 0..TIMEOUT_STEPS {
            tokio::time::sleep(Duration::from_millis(ms_max) / TIMEOUT_STEPS).await;
        }
    };
    tokio::select! {
        biased;
        body = reading => body,
        () = deadline => Err(CollectError::BodyTimeout { ms_max }),
    }
}

async fn read_chunks(payload: &mut web::Payload, bytes_max: usize) -> Result<Bytes, CollectError> {
    let mut first = Bytes::new();
    let mut combined = BytesMut::new();
    while let Some(chunk) = payload.next().await {
        let chunk = chunk.map_err(|error| CollectError::malformed("body", error.to_string()))?;
        if first.len() + combined.len() + chunk.len() > bytes_max {
            return Err(CollectError::BodyTooLarge { bytes_max });
        }
        // A beacon arrives in one chunk, which does not need to be copied.
        if first.is_empty() && combined.is_empty() {
            first = chunk;
            continue;
        }
        combined.extend_from_slice(&std::mem::take(&mut first));
        combined.extend_from_slice(&chunk);
    }
    Ok(if combined.is_empty() {
        first
    } else {
        combined.freeze()
    })
}

impl crate::Gateway {
    /// Returns the address of a request's client, which may be behind trusted proxies.
    #[must_use]
    pub fn client_address(&self, request: &HttpRequest) -> IpAddr {
        let context = request_context(request);
        let proxies = &self.settings().trusted_proxies;
        proxies.client_address(context.peer, context.forwarded_for.as_deref())
    }
}

pub(crate) fn request_context(request: &HttpRequest) -> RequestContext<'_> {
    RequestContext::from_headers(request.peer_addr(), |name| {
        request.headers().get_all(name).map(HeaderValue::as_bytes)
    })
}

pub(crate) fn header_str(request: &HttpRequest, name: impl header::AsHeaderName) -> Option<&str> {
    request
        .headers()
        .get(name)
        .and_then(|value| value.to_str().ok())
}

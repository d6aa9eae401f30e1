//! Middleware: reverse proxies, HEAD support, compression of long texts, and handlers that outlive their connection.

mod proxy;

use std::{convert::Infallible, pin::Pin, thread};

use actix_web::{
    Error,
    body::{BodySize, BodyStream, BoxBody, MessageBody},
    dev::{Service, ServiceRequest, ServiceResponse},
    http::{
        Method,
        header::{self, ContentEncoding, HeaderMap, HeaderValue},
    },
    middleware::Next,
    web::Bytes,
};
use flate2::Compression;

use super::encoding::{gzip, preferred_encoding};

/// The minimum size for compression. Smaller responses fit in one packet anyway.
const COMPRESSED_BYTES_MIN: u64 = 1 << 10;
/// The maximum size for compression, which blocks a worker thread for about 10 ms per megabyte.
const COMPRESSED_BYTES_MAX: u64 = 4 << 20;

/// Calls the route, treating HEAD as GET and compressing the response if the client accepts that.
pub fn handle_head_and_compress<S, B>(
    mut request: ServiceRequest,
    service: &S,
) -> impl Future<Output = Result<ServiceResponse, Error>> + use<S, B>
where
    S: Service<ServiceRequest, Response = ServiceResponse<B>, Error = Error>,
    B: MessageBody + 'static,
{
    proxy::strip_base_path(&mut request);
    let ignores_cookies = proxy::apply_key_header(&mut request);
    let is_head = request.method() == Method::HEAD;
    // The gateway handles HEAD for the pixel itself, because a GET would count as an event.
    if is_head && !ringtail_gateway::collect_paths().any(|path| path == request.path()) {
        request.head_mut().method = Method::GET;
    }
    let pending = service.call(request);
    async move {
        let mut response = pending.await?.map_into_boxed_body();
        if ignores_cookies {
            response.headers_mut().remove(header::SET_COOKIE);
        }
        // The server omits the body for HEAD, but it would still wait for a stream to end.
        if is_head && response.response().body().size() == BodySize::Stream {
            let empty = futures::stream::empty::<Result<Bytes, Infallible>>();
            return Ok(response.map_body(|_, _| BoxBody::new(BodyStream::new(empty))));
        }
        Ok(compress(response))
    }
}

/// Runs a handler to its end even if the client disconnects. Otherwise a client could stop a change between two of its
/// writes, or have a password checked without the attempt being counted.
pub(super) async fn run_to_completion(
    request: ServiceRequest,
    next: Next<BoxBody>,
) -> Result<ServiceResponse, Error> {
    // The handler stays in the connection's task for as long as possible, because that task times out a stalled body.
    let mut handler = SpawnOnDrop(Some(Box::pin(next.call(request))));
    let future = handler.0.as_mut().expect("the handler was just stored");
    let response = future.await;
    handler.0 = None;
    response
}

/// Holds an unfinished future, and moves it to its own task when dropped.
struct SpawnOnDrop<F: Future + 'static>(Option<Pin<Box<F>>>);

impl<F: Future + 'static> Drop for SpawnOnDrop<F> {
    fn drop(&mut self) {
        // A future that has panicked must not be polled again.
        if let Some(future) = self.0.take().filter(|_| !thread::panicking()) {
            actix_web::rt::spawn(future);
        }
    }
}

/// Compresses a buffered text response. This is safe from BREACH: a foreign page cannot add the `Authorization` header
/// to its requests, and the cookie is not accepted for them.
fn compress(response: ServiceResponse) -> ServiceResponse {
    let BodySize::Sized(length) = response.response().body().size() else {
        return response;
    };
    let is_long = (COMPRESSED_BYTES_MIN..=COMPRESSED_BYTES_MAX).contains(&length);
    if !is_long || !is_compressible(response.headers()) {
        return response;
    }
    let offered = [ContentEncoding::Gzip, ContentEncoding::Identity];
    let encoding = preferred_encoding(response.request(), offered.into_iter());
    let (request, response) = response.into_parts();
    let (mut response, body) = response.into_parts();
    let headers = response.headers_mut();
    headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
    let body = match body.try_into_bytes() {
        Ok(bytes) if encoding == ContentEncoding::Gzip => {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            BoxBody::new(gzip(&bytes, Compression::fast()))
        }
        Ok(bytes) => BoxBody::new(bytes),
        Err(body) => body,
    };
    ServiceResponse::new(request, response.set_body(body))
}

/// Returns `true` for text without a content encoding. Files with an ETag have already been negotiated.
fn is_compressible(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE);
    let kind = kind.and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let is_text = kind.starts_with("text/") || kind.starts_with("application/json");
    is_text
        && !headers.contains_key(header::CONTENT_ENCODING)
        && !headers.contains_key(header::ETAG)
}

//! What holds for the answers of all routes: HEAD works where GET does, and long text is compressed for who takes it.

use std::convert::Infallible;

use actix_web::{
    Error,
    body::{BodySize, BodyStream, BoxBody, MessageBody},
    dev::{Service, ServiceRequest, ServiceResponse},
    http::{
        Method,
        header::{self, ContentEncoding, HeaderMap, HeaderValue},
    },
    web::Bytes,
};
use flate2::Compression;

use super::encoding::{gzip, wanted};

/// Shorter answers fit into one packet anyway.
const COMPRESSED_BYTES_MIN: u64 = 1 << 10;
/// Compressing keeps one of the threads that answer busy, for some 10 ms each megabyte.
const COMPRESSED_BYTES_MAX: u64 = 4 << 20;

/// Answers as the route does, in the shape that the client asked for.
pub fn shape<S, B>(
    mut request: ServiceRequest,
    service: &S,
) -> impl Future<Output = Result<ServiceResponse, Error>> + use<S, B>
where
    S: Service<ServiceRequest, Response = ServiceResponse<B>, Error = Error>,
    B: MessageBody + 'static,
{
    let is_head = request.method() == Method::HEAD;
    // The gateway tells them apart itself: a look at the pixel is an event.
    if is_head && !ringtail_gateway::collect_paths().any(|path| path == request.path()) {
        request.head_mut().method = Method::GET;
    }
    let answering = service.call(request);
    async move {
        let answer = answering.await?.map_into_boxed_body();
        // The server leaves out the body by itself, but would wait for the end of a stream.
        if is_head && answer.response().body().size() == BodySize::Stream {
            let nothing = futures::stream::empty::<Result<Bytes, Infallible>>();
            return Ok(answer.map_body(|_, _| BoxBody::new(BodyStream::new(nothing))));
        }
        Ok(compress(answer))
    }
}

/// Compresses text that is there as a whole. Its length tells nobody a secret (BREACH): no foreign page can add the header
/// with the key to a request of its own making, and the cookie does not count there.
fn compress(answer: ServiceResponse) -> ServiceResponse {
    let BodySize::Sized(length) = answer.response().body().size() else {
        return answer;
    };
    let is_long = (COMPRESSED_BYTES_MIN..=COMPRESSED_BYTES_MAX).contains(&length);
    if !is_long || !is_plain_text(answer.headers()) {
        return answer;
    }
    let offered = [ContentEncoding::Gzip, ContentEncoding::Identity];
    let encoding = wanted(answer.request(), offered.into_iter());
    let (request, answer) = answer.into_parts();
    let (mut answer, body) = answer.into_parts();
    let headers = answer.headers_mut();
    headers.append(header::VARY, HeaderValue::from_static("accept-encoding"));
    let body = match body.try_into_bytes() {
        Ok(bytes) if encoding == ContentEncoding::Gzip => {
            headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
            BoxBody::new(gzip(&bytes, Compression::fast()))
        }
        Ok(bytes) => BoxBody::new(bytes),
        Err(body) => body,
    };
    ServiceResponse::new(request, answer.set_body(body))
}

/// True for text whose encoding nobody has chosen yet, as it is for files with a tag.
fn is_plain_text(headers: &HeaderMap) -> bool {
    let kind = headers.get(header::CONTENT_TYPE);
    let kind = kind.and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let is_text = kind.starts_with("text/") || kind.starts_with("application/json");
    is_text
        && !headers.contains_key(header::CONTENT_ENCODING)
        && !headers.contains_key(header::ETAG)
}

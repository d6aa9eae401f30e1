//! The parts of a response that all vendors' protocols share.

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder,
    http::{StatusCode, header},
    web,
};
use ringtail_proto::ErrorKind;
use serde_json::json;

use super::SdkOutcome;
use crate::{
    CollectError, PIXEL,
    http::{cors_response, error_response},
};

/// Starts a successful response. The vendors' bodies have no place for reasons, so headers list why events were dropped
/// and which fields were left out.
pub(crate) fn success<R>(
    request: &HttpRequest,
    status: StatusCode,
    outcome: &SdkOutcome<R>,
) -> HttpResponseBuilder {
    let mut response = cors_response(request, status);
    response.insert_header((header::CACHE_CONTROL, "no-store"));
    let mut reasons: Vec<_> = outcome.dropped.iter().map(|event| event.reason).collect();
    reasons.sort_unstable();
    reasons.dedup();
    for (name, list) in [
        ("x-ringtail-dropped", &reasons),
        ("x-ringtail-left-out", &outcome.left_out),
    ] {
        if !list.is_empty() {
            response.insert_header((name, list.join(", ")));
            response.append_header((header::ACCESS_CONTROL_EXPOSE_HEADERS, name));
        }
    }
    response
}

/// Responds with a transparent image.
pub(crate) fn image<R>(request: &HttpRequest, outcome: &SdkOutcome<R>) -> HttpResponse {
    let mut response = success(request, StatusCode::OK, outcome);
    response.content_type("image/gif").body(PIXEL.as_slice())
}

/// Responds to a request that failed as a whole. `unread` is the rest of its body.
///
/// One body serves all SDKs, because Amplitude and PostHog share a path. Amplitude's SDKs read `code`, and retry a 4xx
/// unless it has a `missing_field` or a message that starts with `Invalid API key`. Mixpanel's SDKs read `status`.
pub(crate) fn refusal(
    request: &HttpRequest,
    error: &CollectError,
    unread: web::Payload,
) -> HttpResponse {
    let status = error_status(error);
    let (message, field) = match error {
        CollectError::Unauthenticated { message } => (format!("Invalid API key: {message}"), None),
        CollectError::Malformed { field, .. } => (error.to_string(), Some(field)),
        _ => (error.to_string(), None),
    };
    let body = json!({
        "code": status,
        "status": 0,
        "error": message,
        "kind": error.kind().name(),
        "missing_field": field,
    });
    error_response(request, error, status, &body, unread)
}

/// Returns the status of a refusal. A rate limit is a 503, because posthog-js discards its batch after a 429.
fn error_status(error: &CollectError) -> u16 {
    match error.kind() {
        ErrorKind::RateLimited => ErrorKind::Overloaded.http_status(),
        _ => error.http_status(),
    }
}

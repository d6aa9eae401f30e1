//! Adapts the requests that a reverse proxy forwards, so that the routes need not know about the proxy.

use actix_web::{
    dev::ServiceRequest,
    http::{
        Uri,
        header::{self, HeaderName, HeaderValue},
    },
};

use crate::http::session::base_path;

/// Carries the key if a proxy's Basic authentication occupies `Authorization`.
const KEY_HEADER: &str = "x-ringtail-key";

/// Removes the path of `public_url` from the request's path, unless the proxy has done so. The gateway does not know
/// that setting, so it gets the path in `X-Forwarded-Prefix`.
pub(super) fn strip_base_path(request: &mut ServiceRequest) {
    let base = base_path(request.request());
    if base.is_empty() {
        return;
    }
    if let (Some(uri), Ok(prefix)) = (stripped_uri(request, base), HeaderValue::from_str(base)) {
        request
            .headers_mut()
            .insert(HeaderName::from_static("x-forwarded-prefix"), prefix);
        request.match_info_mut().get_mut().update(&uri);
        request.head_mut().uri = uri;
    }
}

fn stripped_uri(request: &ServiceRequest, base: &str) -> Option<Uri> {
    let decoded = request.match_info().as_str().strip_prefix(base)?;
    // Proxies hide these routes by their paths, so they must not get a second one.
    let is_internal = decoded == "/metrics" || decoded.starts_with("/health/");
    if is_internal || !decoded.starts_with('/') {
        return None;
    }
    let target = request.uri().path_and_query()?.as_str();
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = Some(target.strip_prefix(base)?.parse().ok()?);
    Uri::from_parts(parts).ok()
}

/// Makes the key header the only credential of a request, and returns `true` if the request has that header.
///
/// A browser sends a proxy's password only together with its cookies, but a guest's view must neither use nor replace
/// the session. The gateway's routes read only `Authorization`.
pub(super) fn apply_key_header(request: &mut ServiceRequest) -> bool {
    let Some(key) = request.headers().get(KEY_HEADER) else {
        return false;
    };
    let bearer = [b"Bearer ".as_slice(), key.as_bytes()].concat();
    let headers = request.headers_mut();
    headers.remove(header::COOKIE);
    if let Ok(bearer) = HeaderValue::from_bytes(&bearer) {
        headers.insert(header::AUTHORIZATION, bearer);
    }
    true
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    #[test]
    fn base_path_is_removed_once_and_only_as_whole_segments() {
        for (target, expected) in [
            ("/stats/", Some("/")),
            ("/stats/a%20b?c=/stats/", Some("/a%20b?c=/stats/")),
            ("/stats/stats/", Some("/stats/")),
            ("https://a.test/stats/js", Some("https://a.test/js")),
            ("/stats", None),
            ("/stats.example/-/sales", None),
            ("/api/event", None),
            ("/stats/metrics", None),
            ("/stats/%6detrics?a", None),
            ("/stats/health/ready", None),
        ] {
            let request = TestRequest::with_uri(target).to_srv_request();
            let stripped = stripped_uri(&request, "/stats").map(|uri| uri.to_string());
            assert_eq!(stripped.as_deref(), expected, "{target}");
        }
    }
}

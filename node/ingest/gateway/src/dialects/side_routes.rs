//! The routes from which SDKs load their settings. The answers turn off every feature that Ringtail does not have.
//!
//! They do not check the token. An SDK with an unknown token then sends its events, and the setup check shows them.

use actix_web::{
    HttpRequest, HttpResponse, guard,
    http::{Method, StatusCode, header},
    web,
};
use serde_json::{Value as Json, json};

use crate::{
    agents::truncate,
    http::{cors_response, header_str, preflight},
    sdk::{Query, basic_user},
};

/// The maximum number of bytes of a token that are repeated in an answer.
const TOKEN_BYTES_MAX: usize = 256;

type Answer = fn(&HttpRequest) -> HttpResponse;

const ROUTES: &[(Method, &[&str], Answer)] = &[
    (
        Method::GET,
        &["/v1/projects/{token}/settings"],
        segment_settings,
    ),
    // The browser SDK's own metrics.
    (Method::POST, &["/v1/m"], |request| {
        answer(request, &json!({"success": true}))
    }),
    (
        Method::GET,
        &["/sourceConfig", "/sourceConfig/"],
        rudderstack_settings,
    ),
    (Method::GET, &["/array/{token}/config"], |request| {
        answer(request, &posthog_settings())
    }),
    (Method::GET, &["/array/{token}/config.js"], posthog_script),
    (
        Method::POST,
        &["/flags", "/flags/", "/decide", "/decide/"],
        |request| answer(request, &posthog_settings()),
    ),
    (Method::GET, &["/api/surveys/"], |request| {
        answer(request, &json!({"surveys": []}))
    }),
    (Method::GET, &[r"/static/{file:.+\.js}"], missing_script),
    // Amplitude's remote configuration.
    (Method::GET, &["/config", "/config/{token}"], |request| {
        answer(request, &json!({"configs": {}}))
    }),
];

pub(super) fn mount(config: &mut web::ServiceConfig) {
    for (method, paths, answer) in ROUTES {
        for path in *paths {
            // The body is read and discarded, so that the connection can be reused.
            let handler = async move |request: HttpRequest, _: Option<web::Bytes>| answer(&request);
            let resource = web::resource(*path)
                .guard(guard::Any(guard::Method(method.clone())).or(guard::Options()))
                .route(web::method(Method::OPTIONS).to(preflight))
                .route(web::to(handler));
            config.service(resource);
        }
    }
}

fn answer(request: &HttpRequest, body: &Json) -> HttpResponse {
    cors_response(request, StatusCode::OK)
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(body)
}

fn token(request: &HttpRequest) -> &str {
    truncate(request.match_info().query("token"), TOKEN_BYTES_MAX)
}

/// Directs a page's events to the host that served the settings, so that the page needs to change only `cdnURL`.
///
/// An app gets no host. It would prefer that one to its own setting, and a proxy may have replaced the `Host` header.
fn segment_settings(request: &HttpRequest) -> HttpResponse {
    let connection = request.connection_info().clone();
    let host = connection.host();
    // A proxy may terminate TLS without setting `X-Forwarded-Proto`, and an HTTPS page can use HTTP only for localhost.
    let is_secure_page =
        header_str(request, header::ORIGIN).is_some_and(|origin| origin.starts_with("https:"));
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    let is_local = matches!(name, "localhost" | "127.0.0.1" | "[::1]");
    let is_secure = connection.scheme() == "https" || (is_secure_page && !is_local);
    let prefix = header_str(request, "x-forwarded-prefix").unwrap_or_default();
    let api_host = format!("{host}{prefix}/v1");
    let is_page = request.headers().contains_key(header::ORIGIN)
        || header_str(request, header::USER_AGENT)
            .is_some_and(|agent| agent.starts_with("Mozilla/"));
    let protocol = if is_secure { "https" } else { "http" };
    let integration = if is_page {
        json!({"apiKey": token(request), "apiHost": api_host, "protocol": protocol})
    } else {
        json!({"apiKey": token(request)})
    };
    answer(
        request,
        &json!({
            "integrations": {"Segment.io": integration},
            "plan": {"track": {}, "identify": {}, "group": {}},
            "edgeFunction": {},
            "middlewareSettings": {},
            "remotePlugins": [],
            "metrics": {"host": api_host, "sampleRate": 0},
        }),
    )
}

fn rudderstack_settings(request: &HttpRequest) -> HttpResponse {
    let (query, user) = (
        Query::parse(request.query_string()),
        basic_user(&crate::http::request_context(request)),
    );
    let key = truncate(
        query.get("writeKey").or(user.as_str().into()).raw(),
        TOKEN_BYTES_MAX,
    );
    let off = json!({"enabled": false});
    let source = json!({
        "id": key,
        "name": "Ringtail",
        "writeKey": key,
        "workspaceId": "ringtail",
        "enabled": true,
        "updatedAt": "1970-01-01T00:00:00.000Z",
        "config": {"statsCollection": {"errors": off, "metrics": off}},
        "destinations": [],
    });
    answer(request, &json!({"source": source}))
}

/// Returns PostHog's remote configuration together with an empty set of flags. Older SDKs expect both in one answer.
fn posthog_settings() -> Json {
    json!({
        "supportedCompression": ["gzip", "gzip-js"],
        "hasFeatureFlags": false,
        "sessionRecording": false,
        "surveys": false,
        "heatmaps": false,
        "flags": {},
        "featureFlags": {},
        "featureFlagPayloads": {},
        "errorsWhileComputingFlags": false,
    })
}

fn posthog_script(request: &HttpRequest) -> HttpResponse {
    let (token, config) = (Json::from(token(request)), posthog_settings());
    let all = "window._POSTHOG_REMOTE_CONFIG";
    cors_response(request, StatusCode::OK)
        .insert_header((header::X_CONTENT_TYPE_OPTIONS, "nosniff"))
        .content_type("text/javascript; charset=utf-8")
        .body(format!(
            "({all} = {all} || {{}})[{token}] = {{config: {config}, siteApps: []}};\n"
        ))
}

/// posthog-js asks for the scripts of optional features and works without them. Without CORS headers, the browser would
/// report a blocked request instead of a missing file.
fn missing_script(request: &HttpRequest) -> HttpResponse {
    let error = "Ringtail does not serve PostHog's scripts; load posthog-js from your bundle or from PostHog";
    cors_response(request, StatusCode::NOT_FOUND).json(json!({"error": error}))
}

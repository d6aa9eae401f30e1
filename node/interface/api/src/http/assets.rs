//! Static files: the dashboard, the tracker scripts, `robots.txt` and the favicon.

mod page;
mod plausible;
mod prefix;
mod variant;

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder, ResponseError as _, http::header, web,
};
use ringtail_api_model::OPENAPI_JSON;
use ringtail_dashboard::{CONTENT_SECURITY_POLICY, Dashboard};
use ringtail_proto::ErrorKind;
use ringtail_services::ApiError;
use ringtail_tracker::{MATOMO_SCRIPT, Tracker, UMAMI_SCRIPT};

use super::session::base_path;
use variant::AssetVariant;

/// The cache lifetime of the tracker scripts, in seconds.
const SCRIPT_AGE_SECONDS_MAX: u32 = 3_600;
/// The cache lifetime of the favicon: one day.
const ICON_AGE_SECONDS_MAX: u32 = 86_400;

/// Disallows all crawling. Nothing here should be indexed, and a crawler that does not load the tracker sends no
/// beacons.
const ROBOTS: &str = "User-agent: *\nDisallow: /\n";
/// The dashboard's icon, for clients that ignore the page's icon link.
const ICON: &[u8] = include_bytes!("assets/favicon.ico");

/// Serves the tracker, one of its modules or its Plausible-compatible variant.
pub(super) async fn script(request: HttpRequest, name: web::Path<String>) -> HttpResponse {
    let variants = match name.as_str() {
        name if ringtail_tracker::is_tracker_file(name) => AssetVariant::embedded::<Tracker>(name),
        name => plausible::script(name),
    };
    script_response(prefix::script(variants, base_path(&request)), &request)
}

pub(super) async fn matomo_script(request: HttpRequest) -> HttpResponse {
    script_response(AssetVariant::embedded::<Tracker>(MATOMO_SCRIPT), &request)
}

pub(super) async fn umami_script(request: HttpRequest) -> HttpResponse {
    script_response(AssetVariant::embedded::<Tracker>(UMAMI_SCRIPT), &request)
}

fn script_response(variants: Vec<AssetVariant>, request: &HttpRequest) -> HttpResponse {
    let cache = format!("public, max-age={SCRIPT_AGE_SECONDS_MAX}");
    let response = AssetVariant::respond(variants, request, &cache, |response| {
        response
            .content_type(ringtail_tracker::CONTENT_TYPE)
            // Pages on any host load the script, possibly with the `crossorigin` and `integrity` attributes.
            .insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"))
            .insert_header(("cross-origin-resource-policy", "cross-origin"));
    });
    response.unwrap_or_else(not_found)
}

pub(super) async fn openapi() -> HttpResponse {
    super::json_response(web::Bytes::from_static(OPENAPI_JSON.as_bytes()))
}

pub(super) async fn robots() -> HttpResponse {
    HttpResponse::Ok()
        .content_type("text/plain; charset=utf-8")
        .body(ROBOTS)
}

pub(super) async fn icon() -> HttpResponse {
    let cache = format!("public, max-age={ICON_AGE_SECONDS_MAX}");
    HttpResponse::Ok()
        .content_type("image/x-icon")
        .insert_header((header::CACHE_CONTROL, cache))
        .body(ICON)
}

/// Serves a dashboard file, or the index page for any page of the application.
pub(super) async fn file(request: HttpRequest, path: web::Path<String>) -> HttpResponse {
    let response = respond(&request, &path).or_else(|| {
        let is_page = page::is_page_request(&request, &path);
        let mut response = is_page.then(|| respond(&request, ringtail_dashboard::INDEX))??;
        if let Some(origins) = page::frame_ancestors(&request, &path) {
            let policy = CONTENT_SECURITY_POLICY.replace(
                "frame-ancestors 'none'",
                &format!("frame-ancestors {origins}"),
            );
            response
                .headers_mut()
                .insert(header::CONTENT_SECURITY_POLICY, policy.try_into().ok()?);
        }
        Some(response)
    });
    response.unwrap_or_else(not_found)
}

fn respond(request: &HttpRequest, path: &str) -> Option<HttpResponse> {
    let cache = if ringtail_dashboard::is_immutable(path) {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    };
    let content_type = ringtail_dashboard::content_type(path)?;
    let mut variants = AssetVariant::embedded::<Dashboard>(path);
    if path == ringtail_dashboard::INDEX {
        variants = prefix::page(variants, base_path(request));
    }
    AssetVariant::respond(
        variants,
        request,
        cache,
        |response: &mut HttpResponseBuilder| {
            response
                .content_type(content_type)
                .insert_header((header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY))
                .insert_header((header::REFERRER_POLICY, "same-origin"));
        },
    )
}

fn not_found() -> HttpResponse {
    super::HttpError::from(ApiError::new(ErrorKind::NotFound, "no such page")).error_response()
}

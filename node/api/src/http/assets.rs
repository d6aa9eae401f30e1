//! The dashboard's files, the tracker's scripts, and what browsers and robots look for by themselves.

mod page;
mod plausible;
mod variant;

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder, ResponseError as _, http::header, web,
};
use ringtail_api_model::OPENAPI_JSON;
use ringtail_dashboard::Dashboard;
use ringtail_proto::ErrorKind;
use ringtail_services::ApiError;
use ringtail_tracker::Tracker;

use variant::Variant;

/// Trackers ask again after this long, in seconds.
const SCRIPT_AGE_SECONDS_MAX: u32 = 3_600;
/// Icons, too: a day.
const ICON_AGE_SECONDS_MAX: u32 = 86_400;

/// Nothing here is for search engines, and a crawler that runs no tracker sends no beacons.
const ROBOTS: &str = "User-agent: *\nDisallow: /\n";
/// The dashboard's mark, for whoever does not read the page's own link to it.
const ICON: &[u8] = include_bytes!("assets/favicon.ico");

/// The tracker, or the one that goes by Plausible's names.
pub(super) async fn script(request: HttpRequest, name: web::Path<String>) -> HttpResponse {
    let variants = match name.as_str() {
        ringtail_tracker::SCRIPT => Variant::embedded::<Tracker>(ringtail_tracker::SCRIPT),
        name => plausible::script(name),
    };
    let cache = format!("public, max-age={SCRIPT_AGE_SECONDS_MAX}");
    let answer = Variant::respond(variants, &request, &cache, |answer| {
        answer
            .content_type(ringtail_tracker::CONTENT_TYPE)
            // Pages of any host load it, also with the attributes `crossorigin` and `integrity`.
            .insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"))
            .insert_header(("cross-origin-resource-policy", "cross-origin"));
    });
    answer.unwrap_or_else(not_found)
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

/// A file of the dashboard, or the page itself: `/{domain}` is its address for one site.
pub(super) async fn file(request: HttpRequest, path: web::Path<String>) -> HttpResponse {
    let answer = respond(&request, &path).or_else(|| {
        let is_page = page::is_asked_for(&request, &path);
        is_page.then(|| respond(&request, ringtail_dashboard::INDEX))?
    });
    answer.unwrap_or_else(not_found)
}

fn respond(request: &HttpRequest, path: &str) -> Option<HttpResponse> {
    let cache = if ringtail_dashboard::is_immutable(path) {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    };
    let content_type = ringtail_dashboard::content_type(path)?;
    let variants = Variant::embedded::<Dashboard>(path);
    Variant::respond(
        variants,
        request,
        cache,
        |answer: &mut HttpResponseBuilder| {
            answer
                .content_type(content_type)
                .insert_header((
                    header::CONTENT_SECURITY_POLICY,
                    ringtail_dashboard::CONTENT_SECURITY_POLICY,
                ))
                .insert_header((header::REFERRER_POLICY, "same-origin"));
        },
    )
}

fn not_found() -> HttpResponse {
    super::HttpError::from(ApiError::new(ErrorKind::NotFound, "no such page")).error_response()
}

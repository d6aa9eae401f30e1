//! `/api/v1/session`: browsers that are signed in.
//!
//! A cookie holds the key or the link itself, out of reach of scripts. Nodes keep nothing of it: so it works at all of them
//! and after a restart, and ends with the key.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::SessionDocument;
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller},
    admin::AdminService,
    forecast::ForecastService,
};

use super::{Encrypted, HttpError};

/// A browser stays signed in for so long after the page was opened: 90 days.
const AGE_SECONDS_MAX: u32 = 90 * 86_400;

/// Who is signed in; the cookie lasts from now on.
pub(super) async fn show(
    admin: web::Data<AdminService>,
    forecasting: web::Data<ForecastService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let access = &admin.access;

    let site = caller.site().and_then(|site| access.metadata_view.site(site));
    let site = site.map(|site| site.domain.to_string());
    let mut answer = HttpResponse::Ok();
    if !request.headers().contains_key(header::AUTHORIZATION)
        && let Some(secret) = secret(access, &request)?
    {
        answer.insert_header((header::SET_COOKIE, cookie(access, &request, &secret)));
    }
    let features = forecasting.features();
    Ok(answer
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(SessionDocument {
            name: caller.name(),
            scope: caller.scope(),
            site,
            features,
        }))
}

/// Signs the browser out; the key stays good.
pub(super) async fn end(
    admin: web::Data<AdminService>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    // Other pages may not do it.
    secret(&admin.access, &request)?;
    let name = cookie_name(&admin.access);
    let gone = format!("{name}=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax");
    Ok(HttpResponse::NoContent()
        .insert_header((header::SET_COOKIE, gone))
        .finish())
}

/// The cookie that signs a browser in.
pub(super) fn cookie(access: &AccessControl, request: &HttpRequest, secret: &str) -> String {
    let (name, value) = (cookie_name(access), hex::encode(secret));
    let is_encrypted = address(request).starts_with("https:");
    let secure = if is_encrypted { "; Secure" } else { "" };
    format!("{name}={value}; Path=/; Max-Age={AGE_SECONDS_MAX}; HttpOnly; SameSite=Lax{secure}")
}

/// What the cookie of a request holds, accepted or not; none without a cookie.
///
/// # Errors
/// When a page of another host is behind the request.
pub(super) fn secret(access: &AccessControl, request: &HttpRequest) -> Result<Option<String>, ApiError> {
    let name = cookie_name(access);
    let cookies = request.headers().get_all(header::COOKIE);
    let mut cookies = cookies
        .filter_map(|cookies| cookies.to_str().ok())
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='));
    let Some((_, value)) = cookies.find(|(found, _)| *found == name) else {
        return Ok(None);
    };
    if !is_from_own_page(request) {
        let message = "a browser is signed in for pages of this node only: others send a key";
        return Err(ApiError::new(ErrorKind::Forbidden, message));
    }
    let secret = hex::decode(value).ok();
    let secret = secret.and_then(|secret| String::from_utf8(secret).ok());
    Ok(Some(secret.unwrap_or_default()))
}

/// Browsers send cookies to all ports of a host: rings there have a name each.
fn cookie_name(access: &AccessControl) -> String {
    let cluster = access.metadata_view.cluster();
    let ring = cluster.map_or(0, |cluster| cluster.id.0);
    format!("ringtail-{:08x}", ring >> 96)
}

/// Browsers add cookies to what pages of other hosts of the same domain ask for. They say so to encrypted and local
/// addresses; to others they name at least the page that wants to change something.
fn is_from_own_page(request: &HttpRequest) -> bool {
    if let Some(relation) = text(request, "sec-fetch-site") {
        return matches!(relation, "same-origin" | "none");
    }
    match text(request, "origin").map(|origin| origin.split_once("://")) {
        None => request.method().is_safe(),
        Some(Some((_, host))) => host.eq_ignore_ascii_case(request.connection_info().host()),
        Some(None) => false,
    }
}

/// The node's address as the client reaches it: behind a proxy that is the proxy's.
pub(super) fn address(request: &HttpRequest) -> String {
    let origin = text(request, "origin").filter(|_| is_from_own_page(request));
    let node = request.connection_info();
    let scheme = match request.conn_data::<Encrypted>() {
        Some(Encrypted) => "https",
        None => node.scheme(),
    };
    // A browser knows it even where the proxy does not tell.
    origin.map_or_else(|| format!("{scheme}://{}", node.host()), str::to_owned)
}

fn text<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    let header = request.headers().get(name);
    header.and_then(|value| value.to_str().ok())
}

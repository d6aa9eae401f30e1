//! The route `/api/v1/session` and the session cookie of signed-in browsers.
//!
//! An `HttpOnly` cookie holds the secret of the key or shared link. Nodes store no session state, so a session works on
//! every node, survives restarts and ends with its key.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::SessionDocument;
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller},
    admin::AdminService,
    forecast::ForecastService,
};

use super::{HttpError, TlsConnection};

/// How long a browser stays signed in after it last opened the page: 90 days.
const AGE_SECONDS_MAX: u32 = 90 * 86_400;

/// Returns the signed-in caller and renews the cookie.
pub(super) async fn show(
    admin: web::Data<AdminService>,
    forecast_service: web::Data<ForecastService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let access = &admin.access;

    let site = caller
        .site()
        .and_then(|site| access.metadata_view.site(site));
    let site = site.map(|site| site.domain.to_string());
    let mut response = HttpResponse::Ok();
    if !request.headers().contains_key(header::AUTHORIZATION)
        && let Some(secret) = secret(access, &request)?
    {
        response.insert_header((header::SET_COOKIE, cookie(access, &request, &secret)));
    }
    let features = forecast_service.features();
    Ok(response
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(SessionDocument {
            name: caller.name(),
            scope: caller.scope(),
            site,
            features,
        }))
}

/// Signs the browser out. The key remains valid.
pub(super) async fn sign_out(
    admin: web::Data<AdminService>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    // Reject cross-origin requests.
    secret(&admin.access, &request)?;
    let name = cookie_name(&admin.access);
    let expired_cookie = format!("{name}=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax");
    Ok(HttpResponse::NoContent()
        .insert_header((header::SET_COOKIE, expired_cookie))
        .finish())
}

/// Returns the `Set-Cookie` value that signs a browser in.
pub(super) fn cookie(access: &AccessControl, request: &HttpRequest, secret: &str) -> String {
    let (name, value) = (cookie_name(access), hex::encode(secret));
    let is_encrypted = base_url(request).starts_with("https:");
    let secure = if is_encrypted { "; Secure" } else { "" };
    format!("{name}={value}; Path=/; Max-Age={AGE_SECONDS_MAX}; HttpOnly; SameSite=Lax{secure}")
}

/// Returns the unverified secret from the session cookie, or `None` if there is no cookie.
///
/// # Errors
///
/// Fails if the request is cross-origin.
pub(super) fn secret(
    access: &AccessControl,
    request: &HttpRequest,
) -> Result<Option<String>, ApiError> {
    let name = cookie_name(access);
    let cookies = request.headers().get_all(header::COOKIE);
    let mut cookies = cookies
        .filter_map(|cookies| cookies.to_str().ok())
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='));
    let Some((_, value)) = cookies.find(|(found, _)| *found == name) else {
        return Ok(None);
    };
    if !is_same_origin(request) {
        let message =
            "the session cookie is not valid for cross-origin requests; send a key instead";
        return Err(ApiError::new(ErrorKind::Forbidden, message));
    }
    let secret = hex::decode(value).ok();
    let secret = secret.and_then(|secret| String::from_utf8(secret).ok());
    Ok(Some(secret.unwrap_or_default()))
}

/// Returns a cookie name that is specific to the ring, because browsers send cookies to all ports of a host.
fn cookie_name(access: &AccessControl) -> String {
    let cluster = access.metadata_view.cluster();
    let ring = cluster.map_or(0, |cluster| cluster.id.0);
    format!("ringtail-{:08x}", ring >> 96)
}

/// Returns `true` for a same-origin request. Browsers also attach the cookie to requests from other hosts of the same
/// domain. They send `Sec-Fetch-Site` only to HTTPS and local addresses; other addresses get at least `Origin` on
/// unsafe requests.
fn is_same_origin(request: &HttpRequest) -> bool {
    if let Some(relation) = header_text(request, "sec-fetch-site") {
        return matches!(relation, "same-origin" | "none");
    }
    match header_text(request, "origin").map(|origin| origin.split_once("://")) {
        None => request.method().is_safe(),
        Some(Some((_, host))) => host.eq_ignore_ascii_case(request.connection_info().host()),
        Some(None) => false,
    }
}

/// Returns the node's base URL as the client sees it. Behind a proxy, this is the proxy's URL.
pub(super) fn base_url(request: &HttpRequest) -> String {
    let origin = header_text(request, "origin").filter(|_| is_same_origin(request));
    let node = request.connection_info();
    let scheme = match request.conn_data::<TlsConnection>() {
        Some(TlsConnection) => "https",
        None => node.scheme(),
    };
    // The browser's `Origin` is correct even if the proxy does not forward the host.
    origin.map_or_else(|| format!("{scheme}://{}", node.host()), str::to_owned)
}

fn header_text<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    let header = request.headers().get(name);
    header.and_then(|value| value.to_str().ok())
}

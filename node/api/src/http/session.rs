//! The route `/api/v1/session` and the session cookie of signed-in browsers.
//!
//! An `HttpOnly` cookie holds the secret of the key or shared link. Nodes store no session state, so a session works on
//! every node, survives restarts and ends with its key.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::SessionDocument;
use ringtail_metadata::LEVEL_7;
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

/// Ends the value of a `Secure` cookie. Browsers do not send a cookie's attributes, and a renewal must not weaken them.
const SECURE_SUFFIX: &str = ".s";

/// The `public_url` setting without a trailing slash, or an empty string.
pub(super) struct PublicUrl(pub(super) String);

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
    let was_secure =
        cookie_value(access, request).is_some_and(|value| value.ends_with(SECURE_SUFFIX));
    let (suffix, secure) = match was_secure || is_encrypted(request) {
        // Older nodes cannot decode a value with the suffix.
        true if access.metadata_view.is_feature_level_enabled(LEVEL_7) => {
            (SECURE_SUFFIX, "; Secure")
        }
        true => ("", "; Secure"),
        false => ("", ""),
    };
    format!(
        "{name}={value}{suffix}; Path=/; Max-Age={AGE_SECONDS_MAX}; HttpOnly; SameSite=Lax{secure}"
    )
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
    let Some(value) = cookie_value(access, request) else {
        return Ok(None);
    };
    if !is_same_origin(request) {
        let message =
            "the session cookie is not valid for cross-origin requests; send a key instead";
        return Err(ApiError::new(ErrorKind::Forbidden, message));
    }
    let secret = hex::decode(value.strip_suffix(SECURE_SUFFIX).unwrap_or(value)).ok();
    let secret = secret.and_then(|secret| String::from_utf8(secret).ok());
    Ok(Some(secret.unwrap_or_default()))
}

fn cookie_value<'a>(access: &AccessControl, request: &'a HttpRequest) -> Option<&'a str> {
    let name = cookie_name(access);
    let cookies = request.headers().get_all(header::COOKIE);
    cookies
        .filter_map(|cookies| cookies.to_str().ok())
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='))
        .find_map(|(found, value)| (found == name).then_some(value))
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

/// Returns `true` if the browser uses HTTPS. Without an `Origin`, a request for the host of `public_url` is assumed to
/// use the scheme of that URL.
fn is_encrypted(request: &HttpRequest) -> bool {
    if request_url(request).starts_with("https:") {
        return true;
    }
    let public =
        public_url(request).and_then(|url| url.strip_prefix("https://")?.split('/').next());
    header_text(request, "origin").is_none()
        && public.is_some_and(|host| host.eq_ignore_ascii_case(request.connection_info().host()))
}

fn public_url(request: &HttpRequest) -> Option<&str> {
    let url = request.app_data::<web::Data<PublicUrl>>()?;
    Some(url.0.as_str()).filter(|url| !url.is_empty())
}

/// Returns the base URL for links: `public_url`, or else the URL that the client used.
pub(super) fn base_url(request: &HttpRequest) -> String {
    public_url(request).map_or_else(|| request_url(request), str::to_owned)
}

/// Returns the node's base URL as the client sees it. Behind a proxy, this is the proxy's URL.
fn request_url(request: &HttpRequest) -> String {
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

//! The route `/api/v1/session` and the session cookie of signed-in browsers.
//!
//! An `HttpOnly` cookie holds the session secret of an account, or the secret of a key or shared link. For a key or
//! link, nodes store no session state, and the session ends with that key or link.

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder,
    http::{Method, header},
    web,
};
use ringtail_accounts::{SESSION_SECONDS_MAX, SessionCookie};
use ringtail_api_model::SessionDocument;
use ringtail_gateway::Gateway;
use ringtail_proto::{ErrorKind, Feature};
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller},
    accounts::{AccountService, RequestOrigin},
    forecast::ForecastService,
};

use super::{Credential, HttpError, TlsConnection, credential, public_url::PublicUrl, service};

/// How long a browser stays signed in with a key after it last opened the page: 90 days.
const KEY_SECONDS_MAX: u32 = 90 * 86_400;

/// Ends the value of a `Secure` cookie. Browsers do not send a cookie's attributes, and a renewal must not weaken them.
const SECURE_SUFFIX: &str = ".s";

/// Returns the signed-in caller and renews the cookie.
pub(super) async fn show(
    access: web::Data<AccessControl>,
    accounts: web::Data<AccountService>,
    forecast_service: web::Data<ForecastService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let site = caller
        .only_site()
        .and_then(|site| access.metadata_view.site(site));
    let mut response = HttpResponse::Ok();
    if let Credential::Cookie(value) = credential(&request)? {
        response.insert_header((
            header::SET_COOKIE,
            cookie(&request, &access.renew_cookie(&value))?,
        ));
    }
    Ok(response
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(SessionDocument {
            name: caller.name(),
            scope: caller.scope(),
            site: site.map(|site| site.domain.to_string()),
            features: forecast_service.features(),
            user: accounts.own_document(&caller),
            guest_scope: access.guest_scope(&caller)?,
        }))
}

/// Signs the browser out. The session of an account is revoked, and a key remains valid.
pub(super) async fn sign_out(
    accounts: web::Data<AccountService>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    if let Some(value) = secret(&request)? {
        accounts.sign_out(&value).await?;
    }
    signed_out(&request)
}

/// Returns the response that removes the cookie.
pub(super) fn signed_out(request: &HttpRequest) -> Result<HttpResponse, HttpError> {
    let expired_cookie = format!(
        "{}=; Path=/; Max-Age=0; HttpOnly; SameSite=Lax",
        cookie_name(request)?
    );
    Ok(HttpResponse::NoContent()
        .insert_header((header::SET_COOKIE, expired_cookie))
        .finish())
}

/// Adds the cookie that signs a browser in with `secret`, and revokes the session that it replaces.
pub(super) async fn replace_session(
    mut response: HttpResponseBuilder,
    request: &HttpRequest,
    secret: &str,
) -> Result<HttpResponseBuilder, ApiError> {
    if let Some(former) = unchecked_secret(request)?
        // The new cookie must still be delivered, because the link or code that created the session is used up.
        && let Err(error) = service::<AccountService>(request)?.sign_out(&former).await
    {
        tracing::warn!(%error, "cannot revoke a replaced session");
    }
    response
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .append_header((header::SET_COOKIE, cookie(request, secret)?));
    Ok(response)
}

/// Returns the client's address and user agent.
pub(super) fn origin(request: &HttpRequest) -> Result<RequestOrigin, ApiError> {
    Ok(RequestOrigin {
        address: service::<Gateway>(request)?.client_address(request),
        user_agent: header_text(request, "user-agent")
            .unwrap_or_default()
            .to_owned(),
    })
}

/// Returns the `Set-Cookie` value that signs a browser in.
fn cookie(request: &HttpRequest, secret: &str) -> Result<String, ApiError> {
    let (name, value) = (cookie_name(request)?, hex::encode(secret));
    let was_secure =
        cookie_value(request, &name).is_some_and(|value| value.ends_with(SECURE_SUFFIX));
    let view = &service::<AccessControl>(request)?.metadata_view;
    let (suffix, secure) = match was_secure || is_encrypted(request) {
        // Older nodes cannot decode a value with the suffix.
        true if view.has_feature(Feature::SecureSessionMarker) => (SECURE_SUFFIX, "; Secure"),
        true => ("", "; Secure"),
        false => ("", ""),
    };
    let seconds = SessionCookie::parse(secret).map_or(KEY_SECONDS_MAX, |_| SESSION_SECONDS_MAX);
    Ok(format!(
        "{name}={value}{suffix}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}"
    ))
}

/// Returns the unverified secret from the session cookie, or `None` if there is no cookie.
///
/// # Errors
///
/// Fails if the request is cross-origin.
pub(super) fn secret(request: &HttpRequest) -> Result<Option<String>, ApiError> {
    let Some(secret) = unchecked_secret(request)? else {
        return Ok(None);
    };
    if is_same_origin(request)
        || (SessionCookie::parse(&secret).is_some() && is_from_script(request))
    {
        return Ok(Some(secret));
    }
    let message = "the session cookie is not valid for cross-origin requests; send a key instead";
    Err(ApiError::new(ErrorKind::Forbidden, message))
}

fn unchecked_secret(request: &HttpRequest) -> Result<Option<String>, ApiError> {
    Ok(cookie_value(request, &cookie_name(request)?).map(|value| {
        let secret = hex::decode(value.strip_suffix(SECURE_SUFFIX).unwrap_or(value));
        String::from_utf8(secret.unwrap_or_default()).unwrap_or_default()
    }))
}

pub(super) fn cookie_value<'a>(request: &'a HttpRequest, name: &str) -> Option<&'a str> {
    cookies(request).find_map(|(found, value)| (found == name).then_some(value))
}

/// Returns the names and values of all cookies.
pub(super) fn cookies(request: &HttpRequest) -> impl Iterator<Item = (&str, &str)> {
    request
        .headers()
        .get_all(header::COOKIE)
        .filter_map(|cookies| cookies.to_str().ok())
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='))
}

/// Returns a cookie name that is specific to the ring, because browsers send cookies to all ports of a host.
pub(super) fn cookie_name(request: &HttpRequest) -> Result<String, ApiError> {
    let cluster = service::<AccessControl>(request)?.metadata_view.cluster();
    let ring = cluster.map_or(0, |cluster| cluster.id.0);
    Ok(format!("ringtail-{:08x}", ring >> 96))
}

/// Returns `true` if the request names no origin and is one that a foreign page can send only after a CORS preflight.
/// No route allows credentials in its preflight.
fn is_from_script(request: &HttpRequest) -> bool {
    let is_json = header_text(request, "content-type")
        .is_some_and(|kind| kind.starts_with("application/json"));
    let names_origin = ["sec-fetch-site", "origin"]
        .iter()
        .any(|name| request.headers().contains_key(*name));
    !names_origin && (is_json || request.method() != Method::POST)
}

/// Returns `true` for a same-origin request. Browsers also attach the cookie to requests from other hosts of the same
/// domain. They send `Sec-Fetch-Site` only to HTTPS and local addresses; other addresses get at least `Origin` on
/// unsafe requests.
fn is_same_origin(request: &HttpRequest) -> bool {
    if let Some(relation) = header_text(request, "sec-fetch-site") {
        return matches!(relation, "same-origin" | "none");
    }
    // A proxy may replace the `Host` header.
    if header_text(request, "origin")
        .zip(public_origin(request))
        .is_some_and(|(origin, public)| origin.eq_ignore_ascii_case(public))
    {
        return true;
    }
    match header_text(request, "origin").map(|origin| origin.split_once("://")) {
        None => request.method().is_safe(),
        Some(Some((_, host))) => host.eq_ignore_ascii_case(request.connection_info().host()),
        Some(None) => false,
    }
}

/// Returns `true` if the browser uses HTTPS. Without an `Origin`, a request for the host of `public_url` is assumed to
/// use the scheme of that URL. So is a step of a single sign-on, which works only at that URL, even if a proxy has replaced the host.
pub(super) fn is_encrypted(request: &HttpRequest) -> bool {
    if request_url(request).starts_with("https:") {
        return true;
    }
    let public =
        public_url(request).and_then(|url| url.strip_prefix("https://")?.split('/').next());
    header_text(request, "origin").is_none()
        && public.is_some_and(|host| {
            request.path().starts_with("/api/v1/sso")
                || host.eq_ignore_ascii_case(request.connection_info().host())
        })
}

fn public_url(request: &HttpRequest) -> Option<&str> {
    let url = request.app_data::<web::Data<PublicUrl>>()?;
    Some(url.url.as_str()).filter(|url| !url.is_empty())
}

/// Returns the path of `public_url`, such as `/stats`, or an empty string.
pub(super) fn base_path(request: &HttpRequest) -> &str {
    request
        .app_data::<web::Data<PublicUrl>>()
        .map_or("", |url| &url.base_path)
}

/// Returns the origin of `public_url` as browsers send it, without the scheme's default port.
fn public_origin(request: &HttpRequest) -> Option<&str> {
    let origin = public_url(request)?.strip_suffix(base_path(request))?;
    let default_port = if origin.starts_with("https:") {
        ":443"
    } else {
        ":80"
    };
    Some(origin.strip_suffix(default_port).unwrap_or(origin))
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

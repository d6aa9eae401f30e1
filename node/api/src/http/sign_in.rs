//! `/api/v1/sign-in-links` and `/api/v1/sign-in`: how browsers are signed in.

use actix_web::{Error, HttpRequest, HttpResponse, http::header, post, web};
use ringtail_metadata::{Scope, Secret};
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{Access, LIFETIME as SIGN_IN_LIFETIME, SignInLinks},
    admin::Admin,
};
use serde::Deserialize;
use serde_json::json;

use super::{
    HttpError, JSON_BYTES_MAX, secret,
    session::{self, address, cookie},
    whole,
};

/// What a link shows.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct NewLink {
    /// Domain; none for the site that the page picks.
    site: Option<String>,
}

/// Exactly one of both.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SignIn {
    /// Of a link that was made here.
    #[serde(default)]
    code: Option<String>,
    /// The secret of a key or of a shared link.
    #[serde(default)]
    key: Option<String>,
}

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(make).service(exchange);
}

/// Whoever has a key may make a link for itself; the body may be left out.
#[post("/api/v1/sign-in-links")]
async fn make(
    admin: web::Data<Admin>,
    links: web::Data<SignInLinks>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let secret = secret(&admin.access, &request)?;
    let caller = admin.access.caller(&secret)?;
    if !caller.has_key() {
        let message = "a shared link makes no other links";
        return Err(ApiError::new(ErrorKind::Forbidden, message).into());
    }
    let body = whole(body, JSON_BYTES_MAX)?;
    let link = match &body[..] {
        [] => NewLink::default(),
        text => serde_json::from_slice(text).map_err(|error| ApiError::not_json(&error))?,
    };
    let mut path = String::new();
    if let Some(domain) = &link.site {
        let site = admin.access.site(&caller, Scope::Read, domain)?;
        path = site.domain.to_string();
    }
    let token = Secret::from_text(&secret);
    let token = token.ok_or_else(|| ApiError::internal("a key that was accepted is none"))?;
    let code = links.make(token)?;
    let url = format!("{}/{path}#sign-in={code}", address(&request));
    let document = json!({"url": url, "expires_seconds": SIGN_IN_LIFETIME.as_secs()});
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(document))
}

/// Needs no key in its head: the code or the key in the body is the right.
#[post("/api/v1/sign-in")]
async fn exchange(
    admin: web::Data<Admin>,
    links: web::Data<SignInLinks>,
    request: HttpRequest,
    sign_in: web::Json<SignIn>,
) -> Result<HttpResponse, HttpError> {
    let token = match sign_in.into_inner() {
        SignIn {
            code: Some(code),
            key: None,
        } => links.exchange(&code)?.expose().to_owned(),
        SignIn {
            code: None,
            key: Some(key),
        } => key.trim().to_owned(),
        _ => return Err(ApiError::invalid("either `code` or `key` is needed").into()),
    };
    let access = &admin.access;
    if !access.caller(&token)?.has_key() && is_signed_in_with_key(access, &request) {
        let message = "the browser is signed in with a key, which a shared link does not replace";
        return Err(ApiError::new(ErrorKind::Conflict, message).into());
    }
    Ok(HttpResponse::Ok()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .insert_header((header::SET_COOKIE, cookie(access, &request, &token)))
        .json(json!({"token": token})))
}

/// Who looks at a page that somebody shared stays signed in to their own.
fn is_signed_in_with_key(access: &Access, request: &HttpRequest) -> bool {
    let secret = session::secret(access, request).ok().flatten();
    let caller = secret.and_then(|secret| access.caller(&secret).ok());
    caller.is_some_and(|caller| caller.has_key())
}

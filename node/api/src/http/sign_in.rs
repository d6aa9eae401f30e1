//! The routes `/api/v1/sign-in-links` and `/api/v1/sign-in`, which sign browsers in.

use actix_web::{Error, HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::{NewSignInLink, SignInLinkDocument, SignInRequest, SignInResponse};
use ringtail_metadata::{Scope, Secret};
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller, LIFETIME as SIGN_IN_LIFETIME, SignInService},
    admin::AdminService,
    quotas::SharedResource,
};

use super::{
    HttpError, JSON_BYTES_MAX, checked_body, secret,
    session::{self, base_url, cookie},
};

/// Creates a sign-in link for the caller's own key. The body is optional.
pub(super) async fn create_link(
    admin: web::Data<AdminService>,
    links: web::Data<SignInService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let secret = secret(&admin.access, &request)?;

    let body = checked_body(body, JSON_BYTES_MAX)?;
    let link = match &body[..] {
        [] => NewSignInLink::default(),
        text => serde_json::from_slice(text).map_err(|error| ApiError::invalid_json(&error))?,
    };
    let mut path = String::new();
    if let Some(domain) = &link.site {
        let site = admin.access.site(&caller, Scope::Read, domain)?;
        path = site.domain.to_string();
    }
    let token = Secret::from_text(&secret);
    let token = token.ok_or_else(|| ApiError::internal("an accepted key is not a valid secret"))?;
    let acquire = || {
        admin
            .access
            .shares
            .acquire(SharedResource::SignInLinks, &caller)
    };
    let code = links.create(token, acquire)?;
    let url = format!("{}/{path}#sign-in={code}", base_url(&request));
    let document = SignInLinkDocument {
        url,
        expires_seconds: SIGN_IN_LIFETIME.as_secs(),
    };
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(document))
}

/// Signs a browser in. The code or key in the body is the credential, so no `Authorization` header is needed.
pub(super) async fn exchange(
    admin: web::Data<AdminService>,
    links: web::Data<SignInService>,
    request: HttpRequest,
    sign_in: web::Json<SignInRequest>,
) -> Result<HttpResponse, HttpError> {
    let token = match sign_in.into_inner() {
        SignInRequest {
            code: Some(code),
            key: None,
        } => links.exchange(&code).await?.expose().to_owned(),
        SignInRequest {
            code: None,
            key: Some(key),
        } => key.trim().to_owned(),
        _ => return Err(ApiError::invalid("exactly one of `code` and `key` is required").into()),
    };
    let access = &admin.access;
    if !access.authenticate(&token)?.has_key() && is_signed_in_with_key(access, &request) {
        let message =
            "the browser is already signed in with a key; a shared link cannot replace it";
        return Err(ApiError::new(ErrorKind::Conflict, message).into());
    }
    Ok(HttpResponse::Ok()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .insert_header((header::SET_COOKIE, cookie(access, &request, &token)))
        .json(SignInResponse { token }))
}

/// Returns `true` if the browser has a key session. Opening a shared link must not replace that session.
fn is_signed_in_with_key(access: &AccessControl, request: &HttpRequest) -> bool {
    let secret = session::secret(access, request).ok().flatten();
    let caller = secret.and_then(|secret| access.authenticate(&secret).ok());
    caller.is_some_and(|caller| caller.has_key())
}

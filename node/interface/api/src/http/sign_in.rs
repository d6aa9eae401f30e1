//! The routes `/api/v1/sign-in-links` and `/api/v1/sign-in`, which sign browsers in.

use actix_web::{Error, HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::{NewSignInLink, SignInLinkDocument, SignInRequest, SignInResponse};
use ringtail_metadata::{Scope, Secret};
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{AccessControl, ApiCaller, LIFETIME as SIGN_IN_LIFETIME, SignInService},
    accounts::AccountService,
    admin::AdminService,
    quotas::SharedResource,
};

use super::{
    Credential, HttpError, JSON_BYTES_MAX, checked_body, credential,
    session::{self, base_url, origin, replace_session},
};

/// Creates a sign-in link for the caller's own key. The body is optional.
pub(super) async fn create_link(
    admin: web::Data<AdminService>,
    links: web::Data<SignInService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    body: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let (Credential::Header(secret) | Credential::Cookie(secret)) = credential(&request)?;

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
            .acquire(SharedResource::SignInLinks, &caller, None)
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

/// Signs a browser in. The credential is in the body, so no `Authorization` header is needed.
pub(super) async fn exchange(
    access: web::Data<AccessControl>,
    accounts: web::Data<AccountService>,
    links: web::Data<SignInService>,
    request: HttpRequest,
    sign_in: web::Json<SignInRequest>,
) -> Result<HttpResponse, HttpError> {
    let SignInRequest {
        code,
        key,
        email,
        password,
        totp,
    } = sign_in.into_inner();
    let token = match (code, key, email, password) {
        (Some(code), None, None, None) => links.exchange(&code).await?.expose().to_owned(),
        (None, Some(key), None, None) => key.trim().to_owned(),
        (None, Some(key), None, Some(password)) => {
            accounts
                .unlock_link(key.trim(), &password, &origin(&request)?)
                .await?
        }
        (None, None, Some(email), Some(password)) => {
            let cookie = accounts
                .sign_in(&email, &password, totp.as_deref(), &origin(&request)?)
                .await?;
            let mut response = replace_session(HttpResponse::Ok(), &request, &cookie).await?;
            return Ok(response.json(SignInResponse { token: None }));
        }
        _ => {
            return Err(ApiError::invalid(
                "exactly one of `code`, `key`, and `email` with `password` is required",
            )
            .into());
        }
    };
    if access.authenticate(&token)?.is_guest() && is_signed_in(&access, &request).await {
        let message = "the browser is already signed in with a key or account; a shared link cannot replace it";
        return Err(ApiError::new(ErrorKind::Conflict, message).into());
    }
    let mut response = replace_session(HttpResponse::Ok(), &request, &token).await?;
    Ok(response.json(SignInResponse { token: Some(token) }))
}

/// Returns `true` if the browser has the session of a key or account. Opening a shared link must not replace it.
async fn is_signed_in(access: &AccessControl, request: &HttpRequest) -> bool {
    let Ok(Some(value)) = session::secret(request) else {
        return false;
    };
    access
        .authenticate_cookie(&value)
        .await
        .is_ok_and(|caller| !caller.is_guest())
}

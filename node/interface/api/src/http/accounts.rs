//! The routes for signing up, for links that work once, and for the caller's own account.

use actix_web::{HttpRequest, HttpResponse, web};
use ringtail_api_model::{
    AccountLinkToken, AccountLinkUse, AccountPatch, EmailChange, EmailLinkRequest, PasswordChange,
    Reauthentication, RemovedRecord, TotpCode,
};
use ringtail_services::{access::ApiCaller, accounts::AccountService};

use super::{
    HttpError,
    records::record_id,
    session::{self, origin, replace_session},
};

type Accounts = web::Data<AccountService>;
type Caller = web::ReqData<ApiCaller>;
type Response = Result<HttpResponse, HttpError>;

pub(super) async fn options(accounts: Accounts) -> HttpResponse {
    HttpResponse::Ok().json(accounts.sign_in_options())
}

pub(super) async fn sign_up(
    accounts: Accounts,
    request: HttpRequest,
    body: web::Json<EmailLinkRequest>,
) -> Response {
    accounts.sign_up(&body, &origin(&request)?)?;
    Ok(HttpResponse::Accepted().finish())
}

pub(super) async fn request_reset(
    accounts: Accounts,
    request: HttpRequest,
    body: web::Json<EmailLinkRequest>,
) -> Response {
    accounts.request_password_reset(&body, &origin(&request)?)?;
    Ok(HttpResponse::Accepted().finish())
}

pub(super) async fn inspect_link(
    accounts: Accounts,
    body: web::Json<AccountLinkToken>,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.inspect_link(&body.token).await?))
}

pub(super) async fn use_link(
    accounts: Accounts,
    request: HttpRequest,
    body: web::Json<AccountLinkUse>,
) -> Response {
    let (result, cookie) = accounts.use_link(&body, &origin(&request)?).await?;
    let Some(cookie) = cookie else {
        return Ok(HttpResponse::Ok().json(result));
    };
    Ok(replace_session(HttpResponse::Ok(), &request, &cookie)
        .await?
        .json(result))
}

pub(super) async fn accept_invitation(
    accounts: Accounts,
    caller: Caller,
    body: web::Json<AccountLinkToken>,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.accept_invitation(&caller, &body.token).await?))
}

pub(super) async fn change(
    accounts: Accounts,
    caller: Caller,
    body: web::Json<AccountPatch>,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.change_account(&caller, body.into_inner()).await?))
}

pub(super) async fn delete(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<Reauthentication>,
) -> Response {
    accounts
        .delete_account(&caller, &body, &origin(&request)?)
        .await?;
    session::signed_out(&request)
}

pub(super) async fn change_password(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<PasswordChange>,
) -> Response {
    let cookie = accounts
        .change_password(&caller, body.into_inner(), &origin(&request)?)
        .await?;
    Ok(
        replace_session(HttpResponse::NoContent(), &request, &cookie)
            .await?
            .finish(),
    )
}

pub(super) async fn change_email(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<EmailChange>,
) -> Response {
    accounts
        .request_email_change(&caller, body.into_inner(), &origin(&request)?)
        .await?;
    Ok(HttpResponse::Accepted().finish())
}

pub(super) async fn start_totp(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<Reauthentication>,
) -> Response {
    Ok(HttpResponse::Ok().json(
        accounts
            .start_totp(&caller, &body, &origin(&request)?)
            .await?,
    ))
}

pub(super) async fn enable_totp(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<TotpCode>,
) -> Response {
    let (codes, cookie) = accounts
        .enable_totp(&caller, &body.totp, &origin(&request)?)
        .await?;
    Ok(replace_session(HttpResponse::Ok(), &request, &cookie)
        .await?
        .json(codes))
}

pub(super) async fn disable_totp(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<Reauthentication>,
) -> Response {
    let cookie = accounts
        .disable_totp(&caller, &body, &origin(&request)?)
        .await?;
    Ok(
        replace_session(HttpResponse::NoContent(), &request, &cookie)
            .await?
            .finish(),
    )
}

pub(super) async fn renew_recovery_codes(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<Reauthentication>,
) -> Response {
    Ok(HttpResponse::Ok().json(
        accounts
            .renew_recovery_codes(&caller, &body, &origin(&request)?)
            .await?,
    ))
}

pub(super) async fn sessions(accounts: Accounts, caller: Caller) -> Response {
    Ok(HttpResponse::Ok().json(accounts.sessions(&caller).await?))
}

pub(super) async fn revoke_session(
    accounts: Accounts,
    caller: Caller,
    id: web::Path<String>,
) -> Response {
    let id = record_id(&id)?;
    accounts.revoke_session(&caller, id).await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id }))
}

pub(super) async fn revoke_other_sessions(accounts: Accounts, caller: Caller) -> Response {
    accounts.revoke_other_sessions(&caller).await?;
    Ok(HttpResponse::NoContent().finish())
}

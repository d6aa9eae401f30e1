//! The routes under `/api/v1/users`, with which the operator manages accounts.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::{NewUser, PageParameters, RemovedRecord, UserPatch};
use ringtail_services::{access::ApiCaller, accounts::AccountService};

use super::{HttpError, records::record_id, session::base_url};

type Accounts = web::Data<AccountService>;
type Caller = web::ReqData<ApiCaller>;
type Response = Result<HttpResponse, HttpError>;

pub(super) async fn list(
    accounts: Accounts,
    caller: Caller,
    page: web::Query<PageParameters>,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.users(&caller, &page)?))
}

pub(super) async fn add(accounts: Accounts, caller: Caller, body: web::Json<NewUser>) -> Response {
    Ok(HttpResponse::Created().json(accounts.add_user(&caller, body.into_inner()).await?))
}

pub(super) async fn change(
    accounts: Accounts,
    caller: Caller,
    id: web::Path<String>,
    body: web::Json<UserPatch>,
) -> Response {
    Ok(HttpResponse::Ok().json(
        accounts
            .change_user(&caller, record_id(&id)?, body.into_inner())
            .await?,
    ))
}

pub(super) async fn remove(accounts: Accounts, caller: Caller, id: web::Path<String>) -> Response {
    let id = record_id(&id)?;
    accounts.remove_user(&caller, id).await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id }))
}

pub(super) async fn add_password_link(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    id: web::Path<String>,
) -> Response {
    let link = accounts
        .add_password_link(&caller, record_id(&id)?, &base_url(&request))
        .await?;
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(link))
}

//! The routes for teams, and for the members and invitations of teams and sites.

use actix_web::{HttpRequest, HttpResponse, http::header, web};
use ringtail_api_model::{
    HoldingList, NewInvitation, NewMember, PageParameters, RemovalParameters, RemovedMember,
    RemovedRecord, RoleChange, TeamName, TransferParameters,
};
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    accounts::{AccountService, TargetName, kept_kinds},
};

use super::{HttpError, records::record_id, session::base_url};

type Accounts = web::Data<AccountService>;
type Caller = web::ReqData<ApiCaller>;
type Page = web::Query<PageParameters>;
type Response = Result<HttpResponse, HttpError>;

pub(super) async fn list(accounts: Accounts, caller: Caller, page: Page) -> Response {
    Ok(HttpResponse::Ok().json(accounts.teams(&caller, &page)?))
}

pub(super) async fn add(accounts: Accounts, caller: Caller, body: web::Json<TeamName>) -> Response {
    Ok(HttpResponse::Created().json(accounts.add_team(&caller, &body.name).await?))
}

pub(super) async fn show(accounts: Accounts, caller: Caller, team: web::Path<u64>) -> Response {
    Ok(HttpResponse::Ok().json(accounts.team(&caller, *team)?))
}

pub(super) async fn rename(
    accounts: Accounts,
    caller: Caller,
    team: web::Path<u64>,
    body: web::Json<TeamName>,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.rename_team(&caller, *team, &body.name).await?))
}

pub(super) async fn remove(accounts: Accounts, caller: Caller, team: web::Path<u64>) -> Response {
    accounts.remove_team(&caller, *team).await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id: *team }))
}

pub(super) async fn sites(
    accounts: Accounts,
    caller: Caller,
    team: web::Path<u64>,
    page: Page,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.team_sites(&caller, *team, &page).await?))
}

pub(super) async fn members(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    page: Page,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.members(&caller, &target(&request)?, &page)?))
}

pub(super) async fn add_member(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<NewMember>,
) -> Response {
    Ok(HttpResponse::Created().json(
        accounts
            .add_member(&caller, &target(&request)?, &body)
            .await?,
    ))
}

pub(super) async fn change_member(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<RoleChange>,
) -> Response {
    let (target, user) = (target(&request)?, number(&request, "id")?);
    Ok(HttpResponse::Ok().json(
        accounts
            .change_member(&caller, &target, user, body.role)
            .await?,
    ))
}

pub(super) async fn member_holdings(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    options: web::Query<RemovalParameters>,
) -> Response {
    let (id, kept) = (
        number(&request, "id")?,
        kept_kinds(options.keep.as_deref())?,
    );
    let holdings = accounts.member_holdings(&caller, &target(&request)?, id, &kept)?;
    Ok(HttpResponse::Ok().json(HoldingList { holdings }))
}

pub(super) async fn transfer_holdings(
    accounts: Accounts,
    caller: Caller,
    domain: web::Path<String>,
    options: web::Query<TransferParameters>,
) -> Response {
    let holdings = accounts.transfer_holdings(
        &caller,
        &domain,
        options.team,
        &kept_kinds(options.keep.as_deref())?,
    )?;
    Ok(HttpResponse::Ok().json(HoldingList { holdings }))
}

pub(super) async fn remove_member(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    options: web::Query<RemovalParameters>,
) -> Response {
    let (id, kept) = (
        number(&request, "id")?,
        kept_kinds(options.keep.as_deref())?,
    );
    let holdings = accounts
        .remove_member(&caller, &target(&request)?, id, &kept)
        .await?;
    Ok(HttpResponse::Ok().json(RemovedMember { id, holdings }))
}

pub(super) async fn leave(accounts: Accounts, caller: Caller, request: HttpRequest) -> Response {
    accounts.leave(&caller, &target(&request)?).await?;
    Ok(HttpResponse::NoContent().finish())
}

pub(super) async fn invitations(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
) -> Response {
    Ok(HttpResponse::Ok().json(accounts.invitations(&caller, &target(&request)?)?))
}

pub(super) async fn invite(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
    body: web::Json<NewInvitation>,
) -> Response {
    let invitation = accounts
        .invite(
            &caller,
            &target(&request)?,
            body.into_inner(),
            &base_url(&request),
        )
        .await?;
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(invitation))
}

pub(super) async fn revoke_invitation(
    accounts: Accounts,
    caller: Caller,
    request: HttpRequest,
) -> Response {
    let id = number(&request, "id")?;
    accounts
        .revoke_invitation(&caller, &target(&request)?, id)
        .await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id }))
}

/// Returns the team or site in the path.
fn target(request: &HttpRequest) -> Result<TargetName, ApiError> {
    match super::authorization::request_target(request)?.domain {
        Some(domain) => Ok(TargetName::Site(domain)),
        None => number(request, "team").map(TargetName::Team),
    }
}

fn number(request: &HttpRequest, name: &str) -> Result<u64, ApiError> {
    record_id(request.match_info().query(name))
}

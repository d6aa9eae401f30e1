//! The routes for sites and their goals.

use actix_web::{HttpRequest, HttpResponse, web};
use ringtail_api_model::{
    DomainClaim, GoalList, NewGoal, NewSite, OverviewParameters, PageParameters, RemovedGoal,
    SiteList, SitePatch, SiteTransfer, TextId,
};
use ringtail_gateway::Gateway;
use ringtail_metadata::{GoalId, Scope};
use ringtail_services::{
    access::ApiCaller, accounts::AccountService, admin::AdminService, reports::ReportService,
    setup_check::SetupCheckService,
};

use super::{HttpError, cancel_on_disconnect, records::record_id};

/// Lists the sites. Ring administrators also get the untrusted proxies that hide visitor addresses, because this is the
/// dashboard's first request.
pub(super) async fn list(
    admin: web::Data<AdminService>,
    gateway: web::Data<Gateway>,
    caller: web::ReqData<ApiCaller>,
    page: web::Query<PageParameters>,
) -> Result<HttpResponse, HttpError> {
    let sites = admin.site_list(&caller, &page).await?;
    let overlooked_proxies = match caller.require(Scope::Admin, None) {
        Ok(()) => gateway
            .untrusted_proxies()
            .iter()
            .map(ToString::to_string)
            .collect(),
        Err(_) => Vec::new(),
    };
    Ok(HttpResponse::Ok().json(SiteList {
        overlooked_proxies,
        ..sites
    }))
}

pub(super) async fn overview(
    reports: web::Data<ReportService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    parameters: web::Query<OverviewParameters>,
) -> Result<HttpResponse, HttpError> {
    let overview = reports.overview(&caller, parameters.into_inner());
    Ok(HttpResponse::Ok().json(cancel_on_disconnect(&request, overview).await?))
}

pub(super) async fn check(
    checks: web::Data<SetupCheckService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(checks.check(&caller, &domain).await?))
}

pub(super) async fn show(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(admin.site_document(&caller, &domain)?))
}

pub(super) async fn add(
    accounts: web::Data<AccountService>,
    caller: web::ReqData<ApiCaller>,
    site: web::Json<NewSite>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Created().json(accounts.add_site(&caller, site.into_inner()).await?))
}

pub(super) async fn transfer(
    accounts: web::Data<AccountService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    transfer: web::Json<SiteTransfer>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(accounts.transfer_site(&caller, &domain, &transfer).await?))
}

pub(super) async fn start_claim(
    accounts: web::Data<AccountService>,
    caller: web::ReqData<ApiCaller>,
    claim: web::Json<DomainClaim>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(accounts.start_claim(&caller, &claim.domain)?))
}

pub(super) async fn finish_claim(
    accounts: web::Data<AccountService>,
    caller: web::ReqData<ApiCaller>,
    site: web::Json<NewSite>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Created().json(accounts.finish_claim(&caller, site.into_inner()).await?))
}

pub(super) async fn change(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    change: web::Json<SitePatch>,
) -> Result<HttpResponse, HttpError> {
    let site = admin
        .change_site(&caller, &domain, change.into_inner())
        .await?;
    Ok(HttpResponse::Ok().json(site))
}

pub(super) async fn goals(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(GoalList {
        goals: admin.goals(&caller, &domain)?,
    }))
}

pub(super) async fn add_goal(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    goal: web::Json<NewGoal>,
) -> Result<HttpResponse, HttpError> {
    let goal = admin.add_goal(&caller, &domain, goal.into_inner()).await?;
    Ok(HttpResponse::Created().json(goal))
}

pub(super) async fn remove_goal(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = path.into_inner();
    let goal = GoalId(record_id(&id)?);
    admin.remove_goal(&caller, &domain, goal).await?;
    Ok(HttpResponse::Ok().json(RemovedGoal { id: TextId(goal.0) }))
}

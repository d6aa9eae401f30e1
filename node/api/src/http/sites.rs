//! The routes under `/api/v1/sites` for sites and their goals.

use actix_web::{HttpResponse, web};
use ringtail_api_model::{GoalList, NewGoal, NewSite, RemovedGoal, SiteList, SitePatch, TextId};
use ringtail_gateway::Gateway;
use ringtail_metadata::{GoalId, Scope};
use ringtail_services::{access::ApiCaller, admin::AdminService};

use super::{HttpError, records::record_id};

/// Lists the sites. Ring administrators also get the untrusted proxies that hide visitor addresses, because this is the
/// dashboard's first request.
pub(super) async fn list(
    admin: web::Data<AdminService>,
    gateway: web::Data<Gateway>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    let sites = admin.sites(&caller);
    let overlooked_proxies = match caller.require(Scope::Admin, None) {
        Ok(()) => gateway
            .untrusted_proxies()
            .iter()
            .map(ToString::to_string)
            .collect(),
        Err(_) => Vec::new(),
    };
    Ok(HttpResponse::Ok().json(SiteList {
        sites,
        overlooked_proxies,
    }))
}

pub(super) async fn show(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(admin.site_document(&caller, &domain)?))
}

pub(super) async fn add(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    site: web::Json<NewSite>,
) -> Result<HttpResponse, HttpError> {
    let site = admin
        .add_site(&caller, &site.domain, &site.timezone)
        .await?;
    Ok(HttpResponse::Created().json(site))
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

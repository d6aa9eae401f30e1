//! `/api/v1/sites`: sites and their goals.

use actix_web::{HttpRequest, HttpResponse, delete, get, patch, post, web};
use ringtail_gateway::Gateway;
use ringtail_metadata::{GoalId, Scope};
use ringtail_services::admin::{Admin, NewGoal, SiteChange};
use serde::Deserialize;
use serde_json::json;

use super::{HttpError, caller, records::record_id};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewSite {
    domain: String,
    #[serde(default = "utc")]
    timezone: String,
}

fn utc() -> String {
    "UTC".to_owned()
}

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config
        .service(list)
        .service(show)
        .service(add)
        .service(change)
        .service(goals)
        .service(add_goal)
        .service(remove_goal);
}

/// Who administers the ring also learns which proxies hide its visitors: the dashboard asks for this first.
#[get("/api/v1/sites")]
async fn list(
    admin: web::Data<Admin>,
    gateway: web::Data<Gateway>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let sites = admin.sites(&caller);
    let proxies = gateway.overlooked_proxies();
    let document = match caller.require(Scope::Admin, None) {
        Ok(()) if !proxies.is_empty() => json!({"sites": sites, "overlooked_proxies": proxies}),
        _ => json!({"sites": sites}),
    };
    Ok(HttpResponse::Ok().json(document))
}

#[get("/api/v1/sites/{domain}")]
async fn show(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    Ok(HttpResponse::Ok().json(admin.site_document(&caller, &domain)?))
}

#[post("/api/v1/sites")]
async fn add(
    admin: web::Data<Admin>,
    request: HttpRequest,
    site: web::Json<NewSite>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let site = admin
        .add_site(&caller, &site.domain, &site.timezone)
        .await?;
    Ok(HttpResponse::Created().json(site))
}

#[patch("/api/v1/sites/{domain}")]
async fn change(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
    change: web::Json<SiteChange>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let site = admin
        .change_site(&caller, &domain, change.into_inner())
        .await?;
    Ok(HttpResponse::Ok().json(site))
}

#[get("/api/v1/sites/{domain}/goals")]
async fn goals(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    Ok(HttpResponse::Ok().json(json!({"goals": admin.goals(&caller, &domain)?})))
}

#[post("/api/v1/sites/{domain}/goals")]
async fn add_goal(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
    goal: web::Json<NewGoal>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let goal = admin.add_goal(&caller, &domain, goal.into_inner()).await?;
    Ok(HttpResponse::Created().json(goal))
}

#[delete("/api/v1/sites/{domain}/goals/{id}")]
async fn remove_goal(
    admin: web::Data<Admin>,
    request: HttpRequest,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let (domain, id) = path.into_inner();
    let goal = GoalId(record_id(&id)?);
    admin.remove_goal(&caller, &domain, goal).await?;
    Ok(HttpResponse::Ok().json(json!({"id": goal.to_string()})))
}

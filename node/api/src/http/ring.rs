//! `/api/v1/ring`.

use actix_web::{HttpRequest, HttpResponse, get, patch, post, web};
use ringtail_metadata::NodeState;
use ringtail_services::ring::{NewJoinToken, Ring, RingChange};
use serde::Deserialize;

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config
        .service(show)
        .service(hashes)
        .service(audit)
        .service(change)
        .service(create_token)
        .service(drain)
        .service(activate)
        .service(remove);
}

#[get("/api/v1/ring")]
async fn show(ring: web::Data<Ring>, request: HttpRequest) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, &request)?;
    Ok(HttpResponse::Ok().json(ring.document(&caller).await?))
}

#[patch("/api/v1/ring")]
async fn change(
    ring: web::Data<Ring>,
    request: HttpRequest,
    change: web::Json<RingChange>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, &request)?;
    Ok(HttpResponse::Ok().json(ring.change(&caller, &change).await?))
}

#[get("/api/v1/ring/hashes")]
async fn hashes(ring: web::Data<Ring>, request: HttpRequest) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, &request)?;
    Ok(HttpResponse::Ok().json(ring.hashes(&caller).await?))
}

/// How much of the audit log is asked for.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AuditQuery {
    #[serde(default = "AuditQuery::default_limit")]
    limit: usize,
}

impl AuditQuery {
    const fn default_limit() -> usize {
        100
    }
}

#[get("/api/v1/audit")]
async fn audit(
    ring: web::Data<Ring>,
    request: HttpRequest,
    query: web::Query<AuditQuery>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, &request)?;
    Ok(HttpResponse::Ok().json(ring.audit(&caller, query.limit)?))
}

#[post("/api/v1/ring/tokens")]
async fn create_token(
    ring: web::Data<Ring>,
    request: HttpRequest,
    token: web::Json<NewJoinToken>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, &request)?;
    Ok(HttpResponse::Created().json(ring.create_token(&caller, &token).await?))
}

/// How a node goes.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Going {
    #[serde(default)]
    force: bool,
}

/// Programs that know nothing of force are refused, too: it is their drain of one node of three that leaves groups with
/// fewer replicas than anybody meant.
#[post("/api/v1/ring/nodes/{id}/drain")]
async fn drain(
    ring: web::Data<Ring>,
    request: HttpRequest,
    node: web::Path<u64>,
    going: web::Query<Going>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &request, *node, NodeState::Draining, going.force).await
}

#[post("/api/v1/ring/nodes/{id}/activate")]
async fn activate(
    ring: web::Data<Ring>,
    request: HttpRequest,
    node: web::Path<u64>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &request, *node, NodeState::Active, false).await
}

#[post("/api/v1/ring/nodes/{id}/remove")]
async fn remove(
    ring: web::Data<Ring>,
    request: HttpRequest,
    node: web::Path<u64>,
    going: web::Query<Going>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &request, *node, NodeState::Left, going.force).await
}

async fn set_state(
    ring: &Ring,
    request: &HttpRequest,
    node: u64,
    state: NodeState,
    is_forced: bool,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&ring.access, request)?;
    let node = ring.set_state(&caller, node, state, is_forced).await?;
    Ok(HttpResponse::Ok().json(node))
}

//! The routes under `/api/v1/ring`, and the audit log.

use actix_web::{HttpResponse, web};
use ringtail_api_model::{
    AuditParameters, ForceParameters, NewJoinToken, PartitionsChange, RingChange,
};
use ringtail_metadata::NodeState;
use ringtail_services::{access::ApiCaller, ring::RingAdminService};

use super::HttpError;

pub(super) async fn show(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.document(&caller).await?))
}

pub(super) async fn change(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    change: web::Json<RingChange>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.change(&caller, &change).await?))
}

pub(super) async fn partitions(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.partitions(&caller)?))
}

pub(super) async fn change_partitions(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    change: web::Json<PartitionsChange>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.change_partitions(&caller, &change).await?))
}

pub(super) async fn hashes(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.hashes(&caller).await?))
}

pub(super) async fn audit(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    query: web::Query<AuditParameters>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(ring.audit(&caller, query.limit)?))
}

pub(super) async fn create_token(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    token: web::Json<NewJoinToken>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Created().json(ring.create_token(&caller, &token).await?))
}

/// Drains a node. The replica check also applies to clients that predate `force`, because draining one of three nodes
/// would silently reduce replication.
pub(super) async fn drain(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    node: web::Path<u64>,
    parameters: web::Query<ForceParameters>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &caller, *node, NodeState::Draining, parameters.force).await
}

pub(super) async fn activate(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    node: web::Path<u64>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &caller, *node, NodeState::Active, false).await
}

pub(super) async fn remove(
    ring: web::Data<RingAdminService>,
    caller: web::ReqData<ApiCaller>,
    node: web::Path<u64>,
    parameters: web::Query<ForceParameters>,
) -> Result<HttpResponse, HttpError> {
    set_state(&ring, &caller, *node, NodeState::Left, parameters.force).await
}

async fn set_state(
    ring: &RingAdminService,
    caller: &ApiCaller,
    node: u64,
    state: NodeState,
    is_forced: bool,
) -> Result<HttpResponse, HttpError> {
    let node = ring.set_state(caller, node, state, is_forced).await?;
    Ok(HttpResponse::Ok().json(node))
}

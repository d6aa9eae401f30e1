//! The routes for quotas and usage.

use actix_web::{HttpResponse, web};
use ringtail_api_model::UsageParameters;
use ringtail_services::{
    access::{ApiCaller, RequestTarget},
    quotas::QuotaService,
};
use serde_json::{Map, Value};

use super::HttpError;

pub(super) async fn show(
    quotas: web::Data<QuotaService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RequestTarget>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(quotas.quota(&caller, &path)?))
}

/// Changes a quota. The body is read as a map, because a null value differs from a missing one.
pub(super) async fn change(
    quotas: web::Data<QuotaService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RequestTarget>,
    patch: web::Json<Map<String, Value>>,
) -> Result<HttpResponse, HttpError> {
    let changed = quotas.change_quota(&caller, &path, &patch);
    Ok(HttpResponse::Ok().json(changed.await?))
}

pub(super) async fn usage(
    quotas: web::Data<QuotaService>,
    caller: web::ReqData<ApiCaller>,
    parameters: web::Query<UsageParameters>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(quotas.usage(&caller, &parameters).await?))
}

pub(super) async fn team_usage(
    quotas: web::Data<QuotaService>,
    caller: web::ReqData<ApiCaller>,
    team: web::Path<u64>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(quotas.team_usage(&caller, *team).await?))
}

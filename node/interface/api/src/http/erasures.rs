//! The routes for erasing people and deleting sites, including `/api/v1/erasures`.

use actix_web::{HttpResponse, web};
use ringtail_api_model::NewErasure;
use ringtail_services::{access::ApiCaller, admin::AdminService, erasure::ErasureService};

use super::HttpError;

pub(super) async fn erase(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    body: web::Json<NewErasure>,
) -> Result<HttpResponse, HttpError> {
    let erasure = erasures.erase(&caller, &domain, body.into_inner());
    Ok(HttpResponse::Accepted().json(erasure.await?))
}

pub(super) async fn delete_site(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let erasure = erasures.delete_site(&caller, &domain).await?;
    Ok(HttpResponse::Accepted().json(erasure))
}

pub(super) async fn delete_site_restorably(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(erasures.delete_site_restorably(&caller, &domain).await?))
}

pub(super) async fn deleted_sites(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
) -> HttpResponse {
    HttpResponse::Ok().json(erasures.deleted_sites(&caller))
}

pub(super) async fn restore_site(
    erasures: web::Data<ErasureService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    id: web::Path<u64>,
) -> Result<HttpResponse, HttpError> {
    let domain = erasures.restore_site(&caller, *id).await?;
    Ok(HttpResponse::Ok().json(admin.site_document(&caller, &domain)?))
}

pub(super) async fn purge_site(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
    id: web::Path<u64>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Accepted().json(erasures.purge_site(&caller, *id).await?))
}

pub(super) async fn list(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(erasures.documents(&caller).await?))
}

pub(super) async fn show(
    erasures: web::Data<ErasureService>,
    caller: web::ReqData<ApiCaller>,
    id: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(erasures.document(&caller, &id).await?))
}

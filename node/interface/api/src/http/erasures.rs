//! The routes for erasing people and deleting sites, including `/api/v1/erasures`.

use actix_web::{HttpResponse, web};
use ringtail_api_model::NewErasure;
use ringtail_services::{access::ApiCaller, erasure::ErasureService};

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

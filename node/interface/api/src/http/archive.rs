//! The routes under `/api/v1/archive`.

use actix_web::{HttpResponse, web};
use ringtail_services::{access::ApiCaller, archive::ArchiveAdminService};

use super::HttpError;

pub(super) async fn show(
    archive: web::Data<ArchiveAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.document(&caller)?))
}

pub(super) async fn archive_now(
    archive: web::Data<ArchiveAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.archive_now(&caller).await?))
}

pub(super) async fn verify(
    archive: web::Data<ArchiveAdminService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.verify(&caller).await?))
}

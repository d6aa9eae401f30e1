//! The routes under `/api/v1/backups`.

use actix_web::{HttpResponse, web};
use ringtail_api_model::NewBackup;
use ringtail_services::{access::ApiCaller, backups::BackupService};

use super::HttpError;

pub(super) async fn begin(
    backups: web::Data<BackupService>,
    caller: web::ReqData<ApiCaller>,
    body: web::Json<NewBackup>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Accepted().json(backups.begin(&caller, &body).await?))
}

pub(super) async fn show(
    backups: web::Data<BackupService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(backups.document(&caller)?))
}

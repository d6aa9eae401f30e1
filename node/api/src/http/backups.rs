//! `/api/v1/backups`.

use actix_web::{HttpResponse, web};
use ringtail_api_model::NewBackup;
use ringtail_services::{access::Caller, backups::Backups};

use super::HttpError;

pub(super) async fn begin(
    backups: web::Data<Backups>,
    caller: web::ReqData<Caller>,
    wanted: web::Json<NewBackup>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Accepted().json(backups.begin(&caller, &wanted)?))
}

pub(super) async fn show(
    backups: web::Data<Backups>,
    caller: web::ReqData<Caller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(backups.document(&caller)?))
}

//! `/api/v1/archive`.

use actix_web::{HttpResponse, web};
use ringtail_services::{access::Caller, archive::Archive};

use super::HttpError;

pub(super) async fn show(
    archive: web::Data<Archive>,
    caller: web::ReqData<Caller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.document(&caller)?))
}

pub(super) async fn seal(
    archive: web::Data<Archive>,
    caller: web::ReqData<Caller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.seal(&caller).await?))
}

pub(super) async fn verify(
    archive: web::Data<Archive>,
    caller: web::ReqData<Caller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(archive.verify(&caller).await?))
}

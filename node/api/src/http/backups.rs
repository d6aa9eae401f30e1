//! `/api/v1/backups`.

use actix_web::{HttpRequest, HttpResponse, get, post, web};
use ringtail_services::backups::{Backups, NewBackup};

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(begin).service(show);
}

#[post("/api/v1/backups")]
async fn begin(
    backups: web::Data<Backups>,
    request: HttpRequest,
    wanted: web::Json<NewBackup>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&backups.access, &request)?;
    Ok(HttpResponse::Accepted().json(backups.begin(&caller, &wanted)?))
}

#[get("/api/v1/backups")]
async fn show(
    backups: web::Data<Backups>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&backups.access, &request)?;
    Ok(HttpResponse::Ok().json(backups.document(&caller)?))
}

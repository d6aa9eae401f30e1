//! `/api/v1/status`.

use actix_web::{HttpRequest, HttpResponse, get, web};
use ringtail_services::status::Status;

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(status);
}

#[get("/api/v1/status")]
async fn status(
    status: web::Data<Status>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&status.access, &request)?;
    Ok(HttpResponse::Ok().json(status.document(&caller).await?))
}

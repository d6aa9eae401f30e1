//! `/api/v1/status`.

use actix_web::{HttpResponse, web};
use ringtail_services::{access::Caller, status::Status};

use super::HttpError;

pub(super) async fn status(
    status: web::Data<Status>,
    caller: web::ReqData<Caller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(status.document(&caller).await?))
}

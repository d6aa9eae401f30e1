//! The route `/api/v1/status`.

use actix_web::{HttpResponse, web};
use ringtail_services::{access::ApiCaller, status::StatusService};

use super::HttpError;

pub(super) async fn status(
    status: web::Data<StatusService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(status.document(&caller).await?))
}

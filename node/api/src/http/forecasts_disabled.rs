//! The forecast and alert routes in a binary that was built without forecasts.

use actix_web::{HttpResponse, web};
use ringtail_proto::ErrorKind;
use ringtail_services::{ApiError, forecast::ABSENT};

use super::HttpError;

/// Who asks is told why there is nothing.
pub(super) fn configure(config: &mut web::ServiceConfig) {
    let paths = [
        "/api/v1/forecast",
        "/api/v1/sites/{domain}/alerts",
        "/api/v1/sites/{domain}/alerts/{id}",
        "/api/v1/sites/{domain}/reports",
        "/api/v1/sites/{domain}/reports/{id}",
    ];
    config.service(web::resource(paths).to(absent));
}

async fn absent() -> Result<HttpResponse, HttpError> {
    Err(ApiError::new(ErrorKind::NotFound, ABSENT).into())
}

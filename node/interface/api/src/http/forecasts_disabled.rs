//! The forecast and alert routes in a binary that was built without forecasts.

use actix_web::{HttpResponse, Route, web};
use ringtail_api_model::ApiRoute;
use ringtail_proto::ErrorKind;
use ringtail_services::{ApiError, forecast::DISABLED_MESSAGE};

use super::HttpError;

/// Returns a handler that explains why the route is unavailable.
pub(super) fn handler(_route: ApiRoute) -> Option<Route> {
    Some(web::to(disabled))
}

async fn disabled() -> Result<HttpResponse, HttpError> {
    Err(ApiError::new(ErrorKind::NotFound, DISABLED_MESSAGE).into())
}

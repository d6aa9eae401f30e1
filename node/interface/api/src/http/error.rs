//! Renders the error of a service as an HTTP response.

use std::fmt;

use actix_web::{HttpResponse, ResponseError, http::StatusCode};
use ringtail_api_model::ErrorBody;
use ringtail_services::ApiError;

use super::data_api;

/// The `Retry-After` delay for retryable errors, in seconds.
pub(super) const RETRY_AFTER_SECONDS: u32 = 1;

/// The error of an HTTP handler.
#[derive(Debug)]
pub(crate) struct HttpError(ApiError);

impl<E: Into<ApiError>> From<E> for HttpError {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl fmt::Display for HttpError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}

impl ResponseError for HttpError {
    fn status_code(&self) -> StatusCode {
        StatusCode::from_u16(self.0.kind.http_status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    fn error_response(&self) -> HttpResponse {
        let mut response = HttpResponse::build(self.status_code());
        if self.0.kind.is_retryable() {
            response.insert_header(("retry-after", RETRY_AFTER_SECONDS.to_string()));
        }
        response.json(error_body(&self.0))
    }
}

/// Renders an error in the format of the API that the path belongs to.
pub(super) fn error_response(path: &str, error: ApiError) -> HttpResponse {
    if data_api::is_data_api_path(path) {
        data_api::error_response(&error.into())
    } else {
        HttpResponse::from_error(HttpError(error))
    }
}

pub(super) fn error_body(error: &ApiError) -> ErrorBody {
    ErrorBody {
        error: error.message.clone(),
        kind: error.kind.name().to_owned(),
        code: error.code,
    }
}

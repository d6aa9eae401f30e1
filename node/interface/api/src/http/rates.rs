//! The routes for exchange rates.

use actix_web::{Error, HttpResponse, web};
use ringtail_api_model::{RATES_FILE_BYTES_MAX, RatesParameters};
use ringtail_services::{access::ApiCaller, rates::RateService};

use super::{HttpError, checked_body};

pub(super) async fn status(
    rates: web::Data<RateService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(rates.status(&caller).await?))
}

pub(super) async fn load(
    rates: web::Data<RateService>,
    caller: web::ReqData<ApiCaller>,
    parameters: web::Query<RatesParameters>,
    bytes: Result<web::Bytes, Error>,
) -> Result<HttpResponse, HttpError> {
    let bytes = checked_body(bytes, RATES_FILE_BYTES_MAX)?;
    Ok(HttpResponse::Ok().json(rates.load(&caller, &parameters, bytes).await?))
}

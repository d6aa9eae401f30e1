//! `/api/v1/sites/{domain}/reprocess`: history under other rules.

use actix_web::{HttpResponse, web};
use ringtail_api_model::{DiffParameters, NewReprocess, ReprocessStep};
use ringtail_services::{access::ApiCaller, reprocess::ReprocessService};

use super::HttpError;

pub(super) async fn begin(
    reprocess: web::Data<ReprocessService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    wanted: web::Json<NewReprocess>,
) -> Result<HttpResponse, HttpError> {
    let begun = reprocess
        .begin(&caller, &domain, wanted.into_inner())
        .await?;
    Ok(HttpResponse::Created().json(begun))
}

pub(super) async fn show(
    reprocess: web::Data<ReprocessService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(reprocess.document(&caller, &domain).await?))
}

pub(super) async fn difference(
    reprocess: web::Data<ReprocessService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    wanted: web::Query<DiffParameters>,
) -> Result<HttpResponse, HttpError> {
    let difference = reprocess.difference(&caller, &domain, &wanted).await?;
    Ok(HttpResponse::Ok().json(difference))
}

pub(super) async fn step(
    reprocess: web::Data<ReprocessService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, ReprocessStep)>,
) -> Result<HttpResponse, HttpError> {
    let (domain, step) = path.into_inner();
    Ok(HttpResponse::Ok().json(reprocess.apply(&caller, &domain, step).await?))
}

//! The routes under `/api/v1/sites/{domain}/reprocess`, which recompute a site's history with new rules.

use actix_web::{HttpResponse, web};
use ringtail_api_model::{DiffParameters, NewReprocess, ReprocessStep};
use ringtail_services::{access::ApiCaller, reprocess::ReprocessService};

use super::HttpError;

pub(super) async fn begin(
    reprocess: web::Data<ReprocessService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    parameters: web::Json<NewReprocess>,
) -> Result<HttpResponse, HttpError> {
    let document = reprocess
        .begin(&caller, &domain, parameters.into_inner())
        .await?;
    Ok(HttpResponse::Created().json(document))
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
    parameters: web::Query<DiffParameters>,
) -> Result<HttpResponse, HttpError> {
    let difference = reprocess.difference(&caller, &domain, &parameters).await?;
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

//! The routes that verify the ring, repair its archive and rotate its certificate authority.

use actix_web::{HttpResponse, web};
use ringtail_api_model::ArchiveRepair;
use ringtail_services::{access::ApiCaller, authority::AuthorityService, scrub::ScrubService};

use super::HttpError;

pub(super) async fn begin_verification(
    scrub: web::Data<ScrubService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Accepted().json(scrub.begin_verification(&caller)?))
}

pub(super) async fn verification(
    scrub: web::Data<ScrubService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(scrub.verification(&caller)?))
}

pub(super) async fn repair_archive(
    scrub: web::Data<ScrubService>,
    caller: web::ReqData<ApiCaller>,
    body: web::Json<ArchiveRepair>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(scrub.repair_archive(&caller, body.into_inner()).await?))
}

pub(super) async fn rotate_authority(
    authority: web::Data<AuthorityService>,
    caller: web::ReqData<ApiCaller>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(authority.rotate(&caller).await?))
}

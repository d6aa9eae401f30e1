//! The routes under `/api/v1/sites/DOMAIN/sources`.

use actix_web::{HttpRequest, HttpResponse, web};
use ringtail_api_model::{NewSource, RemovedRecord, SourceList, SourcePatch};
use ringtail_services::{access::ApiCaller, admin::AdminService};

use super::{HttpError, records::record_id, session::base_url};

pub(super) async fn list(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let sources = admin.sources(&caller, &domain, &base_url(&request))?;
    Ok(HttpResponse::Ok().json(SourceList { sources }))
}

pub(super) async fn add(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    domain: web::Path<String>,
    source: web::Json<NewSource>,
) -> Result<HttpResponse, HttpError> {
    let url = base_url(&request);
    let added = admin.add_source(&caller, &domain, &source, &url).await?;
    Ok(HttpResponse::Created().json(added))
}

pub(super) async fn change(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    path: web::Path<(String, String)>,
    patch: web::Json<SourcePatch>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = path.into_inner();
    let (id, url) = (record_id(&id)?, base_url(&request));
    let changed = admin
        .change_source_secret(&caller, &domain, id, patch.secret.as_deref(), &url)
        .await?;
    Ok(HttpResponse::Ok().json(changed))
}

pub(super) async fn remove(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = path.into_inner();
    let id = record_id(&id)?;
    admin.remove_source(&caller, &domain, id).await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id }))
}

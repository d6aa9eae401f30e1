//! The routes under `/api/v1/keys`.

use actix_web::{HttpResponse, web};
use ringtail_api_model::{CreatedKey, KeyListParameters, NewApiKey};
use ringtail_services::{access::ApiCaller, admin::AdminService};

use super::HttpError;

pub(super) async fn list(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    filter: web::Query<KeyListParameters>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(admin.keys(&caller, &filter)?))
}

pub(super) async fn add(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    key: web::Json<NewApiKey>,
) -> Result<HttpResponse, HttpError> {
    let (key, secret) = admin.add_key(&caller, key.into_inner()).await?;
    let secret = secret.expose().to_owned();
    Ok(HttpResponse::Created().json(CreatedKey { key, secret }))
}

pub(super) async fn revoke(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    id: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    Ok(HttpResponse::Ok().json(admin.revoke_key(&caller, &id).await?))
}

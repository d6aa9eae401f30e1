//! The routes for segments, funnels and annotations under `/api/v1/sites/DOMAIN`, generic over the record type.

use actix_web::{HttpResponse, web};
use ringtail_api_model::RemovedRecord;
use ringtail_metadata::Record;
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    admin::{AdminService, EditableRecord},
};
use serde_json::{Map, json};

use super::HttpError;

pub(super) async fn list<T: Record>(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let records = json!(admin.records::<T>(&caller, &domain)?);
    let document = Map::from_iter([(format!("{}s", T::KIND), records)]);
    Ok(HttpResponse::Ok().json(document))
}

pub(super) async fn add<T: EditableRecord>(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    domain: web::Path<String>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let record = record.into_inner();
    let added = admin.put_record(&caller, &domain, None, record).await?;
    Ok(HttpResponse::Created().json(added))
}

pub(super) async fn replace<T: EditableRecord>(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = path.into_inner();
    let (id, record) = (record_id(&id)?, record.into_inner());
    let replaced = admin.put_record(&caller, &domain, Some(id), record).await?;
    Ok(HttpResponse::Ok().json(replaced))
}

pub(super) async fn remove<T: Record>(
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let (domain, id) = path.into_inner();
    let id = record_id(&id)?;
    admin.remove_record::<T>(&caller, &domain, id).await?;
    Ok(HttpResponse::Ok().json(RemovedRecord { id }))
}

pub(crate) fn record_id(text: &str) -> Result<u64, ApiError> {
    let id = text.parse();
    id.map_err(|_| ApiError::invalid(format!("id {text:?} is not a number")))
}

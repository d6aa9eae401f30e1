//! `/api/v1/keys`.

use actix_web::{HttpRequest, HttpResponse, delete, get, post, web};
use ringtail_services::{
    ApiError,
    admin::{Admin, NewKey, WantedKeys},
};
use serde_json::json;

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(list).service(add).service(revoke);
}

#[get("/api/v1/keys")]
async fn list(
    admin: web::Data<Admin>,
    request: HttpRequest,
    wanted: web::Query<WantedKeys>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    Ok(HttpResponse::Ok().json(admin.keys(&caller, &wanted)?))
}

#[post("/api/v1/keys")]
async fn add(
    admin: web::Data<Admin>,
    request: HttpRequest,
    key: web::Json<NewKey>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let (key, secret) = admin.add_key(&caller, key.into_inner()).await?;
    let mut document = serde_json::to_value(&key).map_err(ApiError::internal)?;
    if let Some(fields) = document.as_object_mut() {
        fields.insert("secret".to_owned(), json!(secret.expose()));
    }
    Ok(HttpResponse::Created().json(document))
}

#[delete("/api/v1/keys/{id}")]
async fn revoke(
    admin: web::Data<Admin>,
    request: HttpRequest,
    id: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    Ok(HttpResponse::Ok().json(admin.revoke_key(&caller, &id).await?))
}

//! `/api/v1/sites/DOMAIN/segments` and `…/annotations`: the same routes for each kind of record.

use actix_web::{HttpRequest, HttpResponse, web};
use ringtail_metadata::{Annotation, Record, Segment};
use ringtail_services::{
    ApiError,
    admin::{Admin, Written},
};
use serde_json::{Map, json};

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    add_routes::<Segment>(config);
    add_routes::<Annotation>(config);
}

fn add_routes<T: Written + 'static>(config: &mut web::ServiceConfig) {
    let all = format!("/api/v1/sites/{{domain}}/{}s", T::KIND);
    let one = format!("{all}/{{id}}");
    config
        .service(
            web::resource(all)
                .route(web::get().to(list::<T>))
                .route(web::post().to(add::<T>)),
        )
        .service(
            web::resource(one)
                .route(web::put().to(replace::<T>))
                .route(web::delete().to(remove::<T>)),
        );
}

async fn list<T: Record>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let records = json!(admin.records::<T>(&caller, &domain)?);
    let document = Map::from_iter([(format!("{}s", T::KIND), records)]);
    Ok(HttpResponse::Ok().json(document))
}

async fn add<T: Written>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let record = record.into_inner();
    let added = admin.put_record(&caller, &domain, None, record).await?;
    Ok(HttpResponse::Created().json(added))
}

async fn replace<T: Written>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    path: web::Path<(String, String)>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let (domain, id) = path.into_inner();
    let (id, record) = (record_id(&id)?, record.into_inner());
    let replaced = admin.put_record(&caller, &domain, Some(id), record).await?;
    Ok(HttpResponse::Ok().json(replaced))
}

pub(crate) async fn remove<T: Record>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    path: web::Path<(String, String)>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let (domain, id) = path.into_inner();
    let id = record_id(&id)?;
    admin.remove_record::<T>(&caller, &domain, id).await?;
    Ok(HttpResponse::Ok().json(json!({"id": id})))
}

pub(crate) fn record_id(text: &str) -> Result<u64, ApiError> {
    let id = text.parse();
    id.map_err(|_| ApiError::invalid(format!("id {text:?} is not a number")))
}

//! `/api/v1/erasures`: people who are erased, and sites that are deleted.

use actix_web::{HttpRequest, HttpResponse, delete, get, post, web};
use ringtail_services::erasure::{Erasures, NewErasure};

use super::{HttpError, caller};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config
        .service(erase)
        .service(delete_site)
        .service(list)
        .service(show);
}

#[post("/api/v1/sites/{domain}/erasures")]
async fn erase(
    erasures: web::Data<Erasures>,
    request: HttpRequest,
    domain: web::Path<String>,
    wanted: web::Json<NewErasure>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&erasures.access, &request)?;
    let begun = erasures.erase(&caller, &domain, wanted.into_inner());
    Ok(HttpResponse::Accepted().json(begun.await?))
}

#[delete("/api/v1/sites/{domain}")]
async fn delete_site(
    erasures: web::Data<Erasures>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&erasures.access, &request)?;
    let begun = erasures.delete_site(&caller, &domain).await?;
    Ok(HttpResponse::Accepted().json(begun))
}

#[get("/api/v1/erasures")]
async fn list(
    erasures: web::Data<Erasures>,
    request: HttpRequest,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&erasures.access, &request)?;
    Ok(HttpResponse::Ok().json(erasures.documents(&caller).await?))
}

#[get("/api/v1/erasures/{id}")]
async fn show(
    erasures: web::Data<Erasures>,
    request: HttpRequest,
    id: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&erasures.access, &request)?;
    Ok(HttpResponse::Ok().json(erasures.document(&caller, &id).await?))
}

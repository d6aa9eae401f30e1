//! `/api/v1/sites/DOMAIN/links`: links that show a site's page to others.

use actix_web::{HttpRequest, HttpResponse, get, http::header, post, web};
use ringtail_metadata::SharedLink;
use ringtail_services::{
    ApiError,
    admin::{Admin, NewLink},
};
use serde_json::json;

use super::{HttpError, caller, records, session::address};

pub(super) fn configure(config: &mut web::ServiceConfig) {
    let one = web::resource("/api/v1/sites/{domain}/links/{id}");
    config
        .service(list)
        .service(add)
        .service(one.route(web::delete().to(records::remove::<SharedLink>)));
}

#[get("/api/v1/sites/{domain}/links")]
async fn list(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    Ok(HttpResponse::Ok().json(json!({"links": admin.links(&caller, &domain)?})))
}

/// The page takes the secret out of its address, where servers and logs do not see it.
#[post("/api/v1/sites/{domain}/links")]
async fn add(
    admin: web::Data<Admin>,
    request: HttpRequest,
    domain: web::Path<String>,
    link: web::Json<NewLink>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let (link, secret) = admin.add_link(&caller, &domain, link.into_inner()).await?;
    let site = admin.site_document(&caller, &domain)?;
    let url = format!("{}/{}#token={secret}", address(&request), site.domain);
    let mut document = serde_json::to_value(&link).map_err(ApiError::internal)?;
    if let Some(fields) = document.as_object_mut() {
        fields.insert("url".to_owned(), json!(url));
    }
    Ok(HttpResponse::Created()
        .insert_header((header::CACHE_CONTROL, "no-store"))
        .json(document))
}

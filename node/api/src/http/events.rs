//! `/api/v1/events/{id}`: what became of one event.

use actix_web::{HttpRequest, HttpResponse, get, web};
use ringtail_services::lookup::Lookup;
use serde::Deserialize;

use super::{HttpError, caller, json_response};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Query {
    site: String,
    name: Option<String>,
}

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(event);
}

#[get("/api/v1/events/{id}")]
async fn event(
    lookup: web::Data<Lookup>,
    request: HttpRequest,
    id: web::Path<String>,
    query: web::Query<Query>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&lookup.access, &request)?;
    let name = query.name.as_deref();
    let event = lookup.event(&caller, &query.site, &id, name).await?;
    Ok(json_response(event))
}

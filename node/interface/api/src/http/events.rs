//! The route `/api/v1/events/{id}`, which looks up the outcome of one event.

use actix_web::{HttpResponse, web};
use ringtail_api_model::EventLookupParameters;
use ringtail_services::{access::ApiCaller, lookup::EventLookupService};

use super::{HttpError, json_response};

pub(super) async fn event(
    lookup: web::Data<EventLookupService>,
    caller: web::ReqData<ApiCaller>,
    id: web::Path<String>,
    query: web::Query<EventLookupParameters>,
) -> Result<HttpResponse, HttpError> {
    let name = query.name.as_deref();
    let event = lookup.event(&caller, &query.site, &id, name).await?;
    Ok(json_response(event))
}

//! `/api/v1/forecast`, and `/api/v1/sites/DOMAIN/alerts` and `…/reports`, which are for administrators alone: they hold
//! addresses of people and secrets of webhooks.

use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, post, web};
use ringtail_forecast::{Outgoing, Request};
use ringtail_metadata::{Alert, DeliveryState, MailedReport, Muted, Recorded, Scope, Site};
use ringtail_services::{
    ApiError,
    access::Caller,
    admin::{Admin, RecordDocument, WHY},
    forecast::{Forecasting, source},
    reports::Reports,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    HttpError, caller,
    records::{record_id, remove as remove_record},
    while_waited_for,
};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Muting {
    muted: Muted,
}

/// The site, and for one record its id.
#[derive(Deserialize)]
struct Place {
    domain: String,
    id: Option<String>,
}

pub(super) fn configure(config: &mut web::ServiceConfig) {
    config.service(forecast);
    add_routes::<Alert>(config);
    add_routes::<MailedReport>(config);
}

fn add_routes<T: Outgoing>(config: &mut web::ServiceConfig) {
    let all = format!("/api/v1/sites/{{domain}}/{}s", T::KIND);
    let one = web::resource(format!("{all}/{{id}}"))
        .route(web::put().to(put::<T>))
        .route(web::patch().to(mute::<T>))
        .route(web::delete().to(remove_record::<T>));
    let all = web::resource(all)
        .route(web::get().to(list::<T>))
        .route(web::post().to(put::<T>));
    config.service(all).service(one);
}

#[post("/api/v1/forecast")]
async fn forecast(
    forecasting: web::Data<Forecasting>,
    reports: web::Data<Reports>,
    admin: web::Data<Admin>,
    request: HttpRequest,
    asked: web::Json<Request>,
) -> Result<HttpResponse, HttpError> {
    let caller = caller(&admin.access, &request)?;
    let source = source(
        &reports,
        &admin,
        admin.access.shown_site(&caller, &asked.site_id)?,
    )?;
    let answer = async {
        Ok(forecasting
            .forecaster
            .answer(&source, asked.into_inner())
            .await?)
    };
    Ok(HttpResponse::Ok().json(while_waited_for(&request, answer).await?))
}

async fn list<T: Outgoing>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    place: web::Path<Place>,
) -> Result<HttpResponse, HttpError> {
    let (_, site) = administered(&admin, &request, &place)?;
    let records = admin.directory.records(site.id).all::<T>()?.into_iter();
    let documents: Result<Vec<Value>, ApiError> = records
        .map(|record| document(&admin, &site, record))
        .collect();
    Ok(HttpResponse::Ok().json(Map::from_iter([(
        format!("{}s", T::KIND),
        documents?.into(),
    )])))
}

/// Adds a record, or replaces the one of this id.
async fn put<T: Outgoing>(
    forecasting: web::Data<Forecasting>,
    reports: web::Data<Reports>,
    admin: web::Data<Admin>,
    request: HttpRequest,
    place: web::Path<Place>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let (caller, site) = administered(&admin, &request, &place)?;
    let (id, record) = (
        place.id.as_deref().map(record_id).transpose()?,
        record.into_inner(),
    );
    forecasting.post.check(&record)?;
    // It may name what was just made at another node.
    admin.metadata.read_barrier().await?;
    record
        .check_reports(&source(&reports, &admin, Arc::clone(&site))?)
        .await?;
    let put = admin
        .metadata
        .put_record(site.id, id, record, &caller.actor(), WHY)
        .await?;
    let mut answer = match id {
        Some(_) => HttpResponse::Ok(),
        None => HttpResponse::Created(),
    };
    Ok(answer.json(document(&admin, &site, put)?))
}

/// Nothing else is checked: one that has gone wrong can be muted, too.
async fn mute<T: Outgoing>(
    admin: web::Data<Admin>,
    request: HttpRequest,
    place: web::Path<Place>,
    muting: web::Json<Muting>,
) -> Result<HttpResponse, HttpError> {
    let (caller, site) = administered(&admin, &request, &place)?;
    let id = record_id(place.id.as_deref().unwrap_or_default())?;
    admin.metadata.read_barrier().await?;
    let record = admin
        .directory
        .records(site.id)
        .get::<T>(id)?
        .record
        .with_muted(muting.muted);
    let put = admin
        .metadata
        .put_record(site.id, Some(id), record, &caller.actor(), WHY)
        .await?;
    Ok(HttpResponse::Ok().json(document(&admin, &site, put)?))
}

fn administered(
    admin: &Admin,
    request: &HttpRequest,
    place: &Place,
) -> Result<(Caller, Arc<Site>), ApiError> {
    let caller = caller(&admin.access, request)?;
    let site = admin.access.site(&caller, Scope::Admin, &place.domain)?;
    Ok((caller, site))
}

/// A record with what has come of it.
fn document<T: Outgoing>(
    admin: &Admin,
    site: &Site,
    record: Recorded<T>,
) -> Result<Value, ApiError> {
    let outbox = admin.directory.records(site.id).outbox(record.id)?;
    let state = match record.record.muted().holds_at(admin.clock.now()) {
        true => "muted",
        false if site.is_paused => "paused",
        false if outbox.is_firing => "firing",
        false => "ok",
    };
    let notices = outbox.notices.iter().map(|notice| {
        let deliveries = notice.deliveries.iter().map(|delivery| {
            json!({
                "to": delivery.to,
                "state": delivery.state,
                "attempts": delivery.attempts,
                "due": (delivery.state == DeliveryState::Waiting).then_some(delivery.due),
                "error": delivery.error,
            })
        });
        json!({"id": notice.id, "at": notice.at, "reason": notice.reason, "deliveries": Value::from_iter(deliveries)})
    });
    let mut document = json!(RecordDocument::from(record));
    if let Some(fields) = document.as_object_mut() {
        fields.insert("state".to_owned(), json!(state));
        fields.insert("covered_until".to_owned(), json!(outbox.covered_until));
        fields.insert("problem".to_owned(), json!(outbox.problem));
        fields.insert("notices".to_owned(), notices.collect());
    }
    Ok(document)
}

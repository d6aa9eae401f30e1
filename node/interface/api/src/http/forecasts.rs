//! The routes `/api/v1/forecast`, `/api/v1/sites/DOMAIN/alerts` and `/api/v1/sites/DOMAIN/reports`. Alerts and reports
//! require admin rights because they contain email addresses and webhook secrets.

use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, Route, web};
use ringtail_api_model::{
    ApiRoute, DeliveryDocument, DeliveryOutcome, NotificationDocument, NotifierActivity,
    NotifierState, WebhookTestResult,
};
use ringtail_forecast::{ForecastRequest, Notification, test_notice};
use ringtail_metadata::{Alert, DeliveryState, MailedReport, Muted, Scope, Site, Stored};
use ringtail_notify::{OutgoingNotice, SigningKey};
use ringtail_services::{
    ApiError,
    access::ApiCaller,
    accounts::AccountService,
    admin::{AUDIT_REASON, AdminService, RecordDocument},
    forecast::{ForecastService, limit_to_scope, source},
    reports::ReportService,
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{
    HttpError, cancel_on_disconnect,
    records::{record_id, remove as remove_record},
    unsubscribe,
};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MuteRequest {
    muted: Muted,
}

/// Serializes as an `AlertDocument` or an `EmailReportDocument`.
#[derive(serde::Serialize)]
struct RecordWithActivity<T> {
    #[serde(flatten)]
    record: RecordDocument<T>,
    #[serde(flatten)]
    activity: NotifierActivity,
    #[serde(skip_serializing_if = "Option::is_none")]
    webhook_secret: Option<String>,
}

/// The path parameters: a site and, for routes of a single record, its ID.
#[derive(Deserialize)]
struct RecordPath {
    domain: String,
    id: Option<String>,
}

/// Returns the handler of a forecast, alert or email report route.
pub(super) fn handler(route: ApiRoute) -> Option<Route> {
    Some(match route {
        ApiRoute::Forecast => web::to(forecast),
        ApiRoute::ListAlerts => web::to(list::<Alert>),
        ApiRoute::AddAlert | ApiRoute::ReplaceAlert => web::to(put::<Alert>),
        ApiRoute::MuteAlert => web::to(mute::<Alert>),
        ApiRoute::RemoveAlert => web::to(remove_record::<Alert>),
        ApiRoute::TestAlert => web::to(send_test),
        ApiRoute::ConfirmUnsubscribe => web::to(unsubscribe::confirm),
        ApiRoute::Unsubscribe => web::to(unsubscribe::unsubscribe),
        ApiRoute::ListEmailReports => web::to(list::<MailedReport>),
        ApiRoute::AddEmailReport | ApiRoute::ReplaceEmailReport => web::to(put::<MailedReport>),
        ApiRoute::MuteEmailReport => web::to(mute::<MailedReport>),
        ApiRoute::RemoveEmailReport => web::to(remove_record::<MailedReport>),
        _ => return None,
    })
}

async fn forecast(
    forecast_service: web::Data<ForecastService>,
    reports: web::Data<ReportService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    request: HttpRequest,
    mut body: web::Json<ForecastRequest>,
) -> Result<HttpResponse, HttpError> {
    let source = source(
        &reports,
        &admin,
        admin.access.viewable_site(&caller, &body.site_id)?,
    )?;
    if let Some(scope) = admin.access.guest_scope(&caller)? {
        limit_to_scope(&scope, &mut body)?;
    }
    let response = async {
        Ok(forecast_service
            .forecaster
            .forecast(&source, body.into_inner())
            .await?)
    };
    Ok(HttpResponse::Ok().json(cancel_on_disconnect(&request, response).await?))
}

async fn list<T: Notification>(
    accounts: web::Data<AccountService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RecordPath>,
) -> Result<HttpResponse, HttpError> {
    let site = admin.access.site(&caller, Scope::Admin, &path.domain)?;
    let records = admin.metadata_view.records(site.id).all::<T>()?.into_iter();
    let documents: Result<Vec<Value>, ApiError> = records
        .map(|record| document(&admin, &accounts, &site, record))
        .collect();
    Ok(HttpResponse::Ok().json(Map::from_iter([(
        format!("{}s", T::KIND),
        documents?.into(),
    )])))
}

/// Adds a record, or replaces the one with the given ID.
async fn put<T: Notification>(
    accounts: web::Data<AccountService>,
    forecast_service: web::Data<ForecastService>,
    reports: web::Data<ReportService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RecordPath>,
    record: web::Json<T>,
) -> Result<HttpResponse, HttpError> {
    let site = admin.access.site(&caller, Scope::Admin, &path.domain)?;
    let (id, record) = (
        path.id.as_deref().map(record_id).transpose()?,
        record.into_inner(),
    );
    forecast_service.transport.check(&record)?;
    admin.access.check_room_for_record(&caller, site.id)?;
    // The record may refer to a goal or segment that was just created on another node.
    admin.metadata.read_barrier().await?;
    admin.metadata_view.check_feature(record.feature())?;
    record
        .check_reports(&source(&reports, &admin, Arc::clone(&site))?)
        .await?;
    // The response includes the webhook's secret.
    SigningKey::load_or_create(&admin.metadata, &caller.actor()).await?;
    let put = admin
        .metadata
        .put_record(site.id, id, record, &caller.actor(), AUDIT_REASON)
        .await?;
    let mut response = match id {
        Some(_) => HttpResponse::Ok(),
        None => HttpResponse::Created(),
    };
    Ok(response.json(document(&admin, &accounts, &site, put)?))
}

/// Mutes or unmutes a record without validating it, so that a broken record can also be muted.
async fn mute<T: Notification>(
    accounts: web::Data<AccountService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RecordPath>,
    body: web::Json<MuteRequest>,
) -> Result<HttpResponse, HttpError> {
    let site = admin.access.site(&caller, Scope::Admin, &path.domain)?;
    let id = record_id(path.id.as_deref().unwrap_or_default())?;
    let change = |record: T| record.with_muted(body.muted);
    let put = admin
        .metadata
        .update_record(site.id, id, change, &caller.actor(), AUDIT_REASON)
        .await?;
    Ok(HttpResponse::Ok().json(document(&admin, &accounts, &site, put)?))
}

async fn send_test(
    forecast_service: web::Data<ForecastService>,
    admin: web::Data<AdminService>,
    caller: web::ReqData<ApiCaller>,
    path: web::Path<RecordPath>,
) -> Result<HttpResponse, HttpError> {
    let site = admin.access.site(&caller, Scope::Admin, &path.domain)?;
    let id = record_id(path.id.as_deref().unwrap_or_default())?;
    admin.metadata.read_barrier().await?;
    let alert = admin.metadata_view.records(site.id).get::<Alert>(id)?;
    let key = SigningKey::load_or_create(&admin.metadata, &caller.actor()).await?;
    let outgoing = OutgoingNotice {
        site: &site,
        owner: &alert,
        notice: &test_notice(site.id, &alert, admin.clock.now())?,
        key: key.as_ref(),
    };
    let error = forecast_service
        .transport
        .send_test(&admin.metadata_view, &outgoing)
        .await?;
    Ok(HttpResponse::Ok().json(WebhookTestResult {
        is_sent: error.is_none(),
        error,
    }))
}

/// Returns a record as JSON, with its state and notification history.
fn document<T: Notification>(
    admin: &AdminService,
    accounts: &AccountService,
    site: &Site,
    record: Stored<T>,
) -> Result<Value, ApiError> {
    let outbox = admin.metadata_view.records(site.id).outbox(record.id)?;

    let state = match record.record.muted().is_muted_at(admin.clock.now()) {
        true => NotifierState::Muted,
        false if site.is_paused || !accounts.may_notify(site.id) => NotifierState::Paused,
        false if outbox.is_firing => NotifierState::Firing,
        false => NotifierState::Ok,
    };
    let notifications = outbox.notices.iter().map(|notification| {
        let deliveries = notification
            .deliveries
            .iter()
            .map(|delivery| DeliveryDocument {
                to: delivery.to.clone(),
                state: match delivery.state {
                    DeliveryState::Waiting => DeliveryOutcome::Waiting,
                    DeliveryState::Sent => DeliveryOutcome::Sent,
                    DeliveryState::Failed => DeliveryOutcome::Failed,
                    DeliveryState::Cancelled => DeliveryOutcome::Cancelled,
                },
                attempts: delivery.attempts,
                due: (delivery.state == DeliveryState::Waiting).then(|| delivery.due.to_string()),
                error: delivery.error.clone(),
            });
        NotificationDocument {
            id: notification.id.clone(),
            at: notification.at.to_string(),
            reason: notification.reason.clone(),
            deliveries: deliveries.collect(),
        }
    });
    let activity = NotifierActivity {
        state,
        covered_until: outbox.covered_until.map(|time| time.to_string()),
        problem: outbox.problem.clone(),
        notices: notifications.collect(),
        unconfirmed: record
            .record
            .mail()
            .iter()
            .filter(|address| !accounts.may_receive(site.id, address))
            .cloned()
            .collect(),
    };
    let key = SigningKey::load(&admin.metadata_view)?.filter(|_| record.record.webhook().is_some());
    Ok(json!(RecordWithActivity {
        webhook_secret: key.map(|key| key.webhook_secret(site.id, &record).expose()),
        record: admin.record_document(record),
        activity
    }))
}

//! The node's HTTP surface: thin handlers over the services. Beacons are the gateway's own.

mod answers;
mod app;
mod archive;
mod assets;
mod authorization;
mod backups;
mod encoding;
mod erasures;
mod error;
mod events;
mod export;
#[cfg_attr(not(feature = "forecast"), path = "http/forecasts_disabled.rs")]
mod forecasts;
mod health;
mod imports;
mod keys;
mod links;
mod query;
mod records;
mod reprocess;
mod ring;
mod routes;
mod session;
mod sign_in;
mod sites;
mod status;
mod subscribe;
mod waiting;

use std::sync::Arc;

use actix_web::{
    Error, HttpRequest, HttpResponse,
    dev::{Service, ServiceRequest, ServiceResponse},
    error::JsonPayloadError,
    http::{ConnectionType, StatusCode, header},
    web,
};
use ringtail_membership::{NodeLifecycle, LifecycleState};
use ringtail_proto::ErrorKind;
use ringtail_services::{
    ApiError,
    access::{AccessControl, bearer_secret},
};

use self::error::HttpError;

pub use answers::shape;
pub use app::{ready_routes, replaying_routes};
pub use health::{HealthView, MetricsRenderer};
pub use waiting::{HungUp, while_waited_for};

/// Noted for connections with TLS of the node's own.
pub struct Encrypted;

/// Largest JSON document that the API takes; beacons have limits of their own.
const JSON_BYTES_MAX: usize = 64 << 10;

/// Adds every route but the beacons'.
pub(crate) fn configure(config: &mut web::ServiceConfig) {
    let query = web::QueryConfig::default().error_handler(|error, _| {
        HttpError::from(ApiError::invalid(format!("query string: {error}"))).into()
    });
    let body = web::PayloadConfig::new(JSON_BYTES_MAX);
    config
        .app_data(json_config(JSON_BYTES_MAX))
        .app_data(query)
        .app_data(body);
    routes::register(config);
    config.default_service(web::to(nothing));
}

fn json_config(bytes_max: usize) -> web::JsonConfig {
    web::JsonConfig::default()
        .limit(bytes_max)
        .error_handler(|error, _| HttpError::from(json_error(&error)).into())
}

/// GET of what is nowhere is answered among the dashboard's files.
async fn nothing(request: HttpRequest) -> Result<HttpResponse, HttpError> {
    let message = format!("there is no {} {}", request.method(), request.path());
    Err(ApiError::new(ErrorKind::NotFound, message).into())
}

/// The routes of a node that replays its log: health, metrics, and a refusal for everything else.
pub(crate) fn configure_replaying(config: &mut web::ServiceConfig) {
    routes::register_replaying(config);
    config.default_service(web::to(async || -> Result<HttpResponse, HttpError> {
        let message = "the node replays its log";
        Err(ApiError::new(ErrorKind::Unavailable, message).into())
    }));
}

/// Tells clients of a node that stops to go elsewhere with their next request.
pub fn close_when_stopping<S, B>(
    health: &Arc<NodeLifecycle>,
    request: ServiceRequest,
    service: &S,
) -> impl Future<Output = Result<ServiceResponse<B>, actix_web::Error>> + use<S, B>
where
    S: Service<ServiceRequest, Response = ServiceResponse<B>, Error = actix_web::Error>,
{
    let health = Arc::clone(health);
    let answering = service.call(request);
    async move {
        let mut answer = answering.await?;
        if health.state() > LifecycleState::Ready {
            let head = answer.response_mut().head_mut();
            head.set_connection_type(ConnectionType::Close);
        }
        Ok(answer)
    }
}

/// What a request shows to be let in, accepted or not: a header, else the cookie of a browser that is signed in.
fn secret(access: &AccessControl, request: &HttpRequest) -> Result<String, ApiError> {
    let header = request.headers().get(header::AUTHORIZATION);
    let header = header.and_then(|value| value.to_str().ok());
    if header.is_none()
        && let Some(secret) = session::secret(access, request)?
    {
        return Ok(secret);
    }
    bearer_secret(header).map(str::to_owned)
}

/// A document that is JSON already.
fn json_response(document: web::Bytes) -> HttpResponse {
    let json = header::ContentType::json();
    HttpResponse::Ok().insert_header(json).body(document)
}

fn json_error(error: &JsonPayloadError) -> ApiError {
    match error {
        JsonPayloadError::Overflow { limit }
        | JsonPayloadError::OverflowKnownLength { limit, .. } => too_large(*limit),
        JsonPayloadError::Deserialize(error) => ApiError::invalid_json(error),
        other => ApiError::invalid(other),
    }
}

/// A body as it came, if its route takes so many bytes.
fn whole(body: Result<web::Bytes, Error>, bytes_max: usize) -> Result<web::Bytes, ApiError> {
    body.map_err(|error| match error.as_response_error().status_code() {
        StatusCode::PAYLOAD_TOO_LARGE => too_large(bytes_max),
        _ => ApiError::invalid(error),
    })
}

fn too_large(bytes_max: usize) -> ApiError {
    let message = format!("the document is over {bytes_max} bytes");
    ApiError::new(ErrorKind::TooLarge, message)
}

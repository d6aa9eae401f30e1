//! The node's HTTP API: thin handlers over the services. The beacon routes are in the gateway crate.

mod accounts;
mod analyses;
mod app;
mod archive;
mod assets;
mod authorization;
mod backups;
mod data_api;
mod disconnect;
mod encoding;
mod erasures;
mod error;
mod events;
mod export;
#[cfg_attr(not(feature = "forecast"), path = "http/forecasts_disabled.rs")]
mod forecasts;
mod health;
mod imported_totals;
mod imports;
mod keys;
mod links;
mod middleware;
mod public_url;
mod query;
mod quotas;
mod rates;
mod records;
mod repair;
mod reprocess;
mod ring;
mod routes;
mod session;
mod sign_in;
mod sites;
mod sources;
mod sso;
mod status;
mod subscribe;
mod teams;
#[cfg(feature = "forecast")]
mod unsubscribe;
mod users;

use std::sync::Arc;

use actix_web::{
    Error, HttpRequest, HttpResponse,
    dev::{Service, ServiceRequest, ServiceResponse},
    error::JsonPayloadError,
    http::{ConnectionType, StatusCode, header},
    web,
};
use ringtail_membership::{LifecycleState, NodeLifecycle};
use ringtail_proto::ErrorKind;
use ringtail_services::{ApiError, access::bearer_secret};

use self::error::HttpError;

pub use app::{ready_routes, replaying_routes};
pub use disconnect::{DisconnectToken, cancel_on_disconnect};
pub use health::{HealthView, MetricsRenderer};
pub use middleware::handle_head_and_compress;
pub use routes::{hide_metrics, metrics_route, standby_routes};

/// Marks connections whose TLS is terminated by this node.
pub struct TlsConnection;

/// The maximum size of a JSON request body. Beacons have separate limits.
pub(crate) const JSON_BYTES_MAX: usize = 64 << 10;

/// Registers all routes except the beacon routes.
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
    config.default_service(web::to(not_found));
}

fn json_config(bytes_max: usize) -> web::JsonConfig {
    web::JsonConfig::default()
        .limit(bytes_max)
        .error_handler(|error, _| HttpError::from(json_error(&error)).into())
}

/// Responds to unknown routes. Unknown GET requests go to the dashboard's file handler instead.
async fn not_found(request: HttpRequest) -> Result<HttpResponse, HttpError> {
    let message = format!("no such route: {} {}", request.method(), request.path());
    Err(ApiError::new(ErrorKind::NotFound, message).into())
}

/// Registers the routes available during log replay: health and metrics. All other requests get status 503.
pub(crate) fn configure_replaying(config: &mut web::ServiceConfig) {
    routes::register_replaying(config);
    config.default_service(web::to(async |request: HttpRequest| {
        let message = "the node is replaying its log";
        error::error_response(
            request.path(),
            ApiError::new(ErrorKind::Unavailable, message),
        )
    }));
}

/// Adds `Connection: close` during shutdown, so that clients send their next request to another node.
pub fn close_when_stopping<S, B>(
    health: &Arc<NodeLifecycle>,
    request: ServiceRequest,
    service: &S,
) -> impl Future<Output = Result<ServiceResponse<B>, actix_web::Error>> + use<S, B>
where
    S: Service<ServiceRequest, Response = ServiceResponse<B>, Error = actix_web::Error>,
{
    let health = Arc::clone(health);
    let pending = service.call(request);
    async move {
        let mut response = pending.await?;
        if health.state() > LifecycleState::Ready {
            let head = response.response_mut().head_mut();
            head.set_connection_type(ConnectionType::Close);
        }
        Ok(response)
    }
}

/// The unverified credential of a request.
enum Credential {
    Header(String),
    Cookie(String),
}

/// Returns the key in the headers of a request, or else its session cookie.
fn credential(request: &HttpRequest) -> Result<Credential, ApiError> {
    match header_key(request.headers()) {
        Ok(secret) => Ok(Credential::Header(secret.to_owned())),
        Err(missing) => session::secret(request)?
            .map(Credential::Cookie)
            .ok_or(missing),
    }
}

/// Returns the bearer key of a request. Any other `Authorization` header belongs to a proxy.
fn header_key(headers: &header::HeaderMap) -> Result<&str, ApiError> {
    bearer_secret(
        headers
            .get(header::AUTHORIZATION)
            .and_then(|value| value.to_str().ok()),
    )
}

/// Returns a service that the application has registered.
fn service<T: 'static>(request: &HttpRequest) -> Result<&T, ApiError> {
    let service = request.app_data::<web::Data<T>>().map(web::Data::get_ref);
    service.ok_or_else(|| {
        ApiError::internal(format!(
            "the application has no {}",
            std::any::type_name::<T>()
        ))
    })
}

/// Returns a response with an already serialized JSON body.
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

/// Returns the raw request body, or an API error if it is unreadable or exceeds the route's limit.
fn checked_body(body: Result<web::Bytes, Error>, bytes_max: usize) -> Result<web::Bytes, ApiError> {
    body.map_err(|error| match error.as_response_error().status_code() {
        StatusCode::PAYLOAD_TOO_LARGE => too_large(bytes_max),
        _ => ApiError::invalid(error),
    })
}

fn too_large(bytes_max: usize) -> ApiError {
    let message = format!("the request body exceeds {bytes_max} bytes");
    ApiError::new(ErrorKind::TooLarge, message)
}

//! The interface of a collect protocol over HTTP, and the one handler that serves all of them.

use actix_web::{
    HttpRequest, HttpResponse, guard,
    http::{Method, header},
    web,
};
use metrics::Counter;
use ringtail_proto::DropReason;
use ringtail_runtime::{
    stage_span,
    trace::{self, TraceParent},
};
use serde_json::json;
use tracing::Instrument as _;

use crate::{
    CollectError, Gateway, GatewaySettings, body,
    counters::events_counter,
    http::{error_response, header_str, preflight, read_body, request_context},
    intake::{Deliverable, Intake},
    sdk,
};

/// A format in which events arrive over HTTP.
///
/// The shared handler reads and inflates the body within its limits, answers CORS preflights and counts errors.
pub(crate) trait Dialect: 'static {
    /// The `interface` label of `ringtail_collect_events_total`.
    const NAME: &'static str;
    /// The paths at which the dialect is served.
    const PATHS: &'static [&'static str];
    /// The methods of those paths. Only a `POST` has a body.
    const METHODS: &'static [Method] = &[Method::POST];
    /// Whether clients retry. If they do not, an overloaded node does not refuse them.
    const HAS_RETRIES: bool = true;
    /// Whether this is the protocol of another product's SDKs. Their bodies may be batches and may be compressed without
    /// a header, and their errors have the shape that those SDKs read.
    const IS_VENDOR: bool = false;
    /// Whether the dialect also takes a `POST` to `/`. A `GET` there serves the dashboard.
    const IS_AT_ROOT: bool = false;

    /// The result of [`Intake::beacon`], [`Intake::batch`] or [`Intake::sdk_batch`].
    type Events: Deliverable;

    /// Returns the limit of the body in bytes, before and after it is inflated.
    fn body_bytes_max(settings: &GatewaySettings) -> usize {
        if Self::IS_VENDOR {
            settings.batch_body_bytes_max
        } else {
            settings.event_body_bytes_max
        }
    }

    /// Returns the response to a request that carries no events. The body has not been read yet.
    fn intercept(_request: &HttpRequest, _gateway: &Gateway) -> Option<HttpResponse> {
        None
    }

    /// Parses the request into hits and hands them to `intake`.
    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Self::Events, CollectError>;

    /// Builds the response after the events have been written or dropped.
    fn respond(
        request: &HttpRequest,
        outcome: <Self::Events as Deliverable>::Outcome,
    ) -> HttpResponse;

    /// Builds the response to a request that failed as a whole. `unread` is the rest of its body.
    fn respond_to_error(
        request: &HttpRequest,
        error: &CollectError,
        unread: web::Payload,
    ) -> HttpResponse {
        if Self::IS_VENDOR {
            return sdk::response::refusal(request, error, unread);
        }
        let body = json!({"error": error.to_string(), "kind": error.kind().name()});
        error_response(request, error, error.http_status(), &body, unread)
    }
}

/// A [`Dialect`] without its type, for the list of all dialects. Requests are still dispatched statically.
pub(crate) struct DialectRoutes {
    pub(crate) paths: &'static [&'static str],
    pub(crate) is_vendor: bool,
    pub(crate) mount: fn(&mut web::ServiceConfig),
}

impl DialectRoutes {
    pub(crate) const fn of<D: Dialect>() -> Self {
        Self {
            paths: D::PATHS,
            is_vendor: D::IS_VENDOR,
            mount: mount::<D>,
        }
    }
}

fn mount<D: Dialect>(config: &mut web::ServiceConfig) {
    let root = D::IS_AT_ROOT
        .then(|| web::resource("/").guard(guard::Any(guard::Post()).or(guard::Options())));
    let resources = D::PATHS.iter().map(|path| web::resource(*path));
    for mut resource in resources.chain(root) {
        for method in D::METHODS {
            let events = events_counter(D::NAME);
            let handler = move |request, payload, gateway| {
                serve::<D>(request, payload, gateway, events.clone())
            };
            resource = resource.route(web::method(method.clone()).to(handler));
        }
        if D::IS_VENDOR || D::METHODS.contains(&Method::POST) {
            resource = resource.route(web::method(Method::OPTIONS).to(preflight));
        }
        config.service(resource);
    }
}

async fn serve<D: Dialect>(
    request: HttpRequest,
    mut payload: web::Payload,
    gateway: web::Data<Gateway>,
    events: Counter,
) -> HttpResponse {
    if let Some(response) = D::intercept(&request, &gateway) {
        return response;
    }
    let parent = TraceParent::sample(|| request.headers().get(trace::HEADER)?.to_str().ok());
    let span = stage_span!(parent, "collect", interface = D::NAME);
    let outcome = async {
        let body = receive::<D>(&request, &mut payload, &gateway).await?;
        // The body is read first, so that a slow client holds no permit and a refused one can keep its connection.
        let permit = D::HAS_RETRIES.then(|| gateway.begin_request());
        let _permit = permit.transpose()?;
        let events = parse::<D>(&request, body, &gateway, &events)?;
        events.deliver(&gateway).await
    };
    match outcome.instrument(span.clone()).await {
        Ok(outcome) => D::respond(&request, outcome),
        Err(error) => {
            gateway.count_rejected(&error);
            trace::record_error(&span, error.kind().name());
            D::respond_to_error(&request, &error, payload)
        }
    }
}

/// Reads the body of a request, if its method has one.
async fn receive<D: Dialect>(
    request: &HttpRequest,
    payload: &mut web::Payload,
    gateway: &Gateway,
) -> Result<(body::Encoding, web::Bytes), CollectError> {
    if request.method() != Method::POST {
        return Ok((body::Encoding::Identity, web::Bytes::new()));
    }
    let bytes_max = D::body_bytes_max(gateway.settings());
    let header = header_str(request, header::CONTENT_ENCODING);
    let announced = (!D::IS_VENDOR).then(|| body::Encoding::from_header(header));
    let announced = announced.transpose()?;
    let body = read_body(request, payload, gateway, bytes_max).await?;
    let encoding = announced.unwrap_or_else(|| body::Encoding::detect(header, &body));
    Ok((encoding, body))
}

/// Parses and enriches the events of a request. Its body is freed before they are written.
fn parse<D: Dialect>(
    request: &HttpRequest,
    (encoding, body): (body::Encoding, web::Bytes),
    gateway: &Gateway,
    events: &Counter,
) -> Result<D::Events, CollectError> {
    let settings = gateway.settings();
    let bytes_max = D::body_bytes_max(settings);
    let envelope = request_context(request);
    let mut intake = Intake::new(gateway, &envelope, events);
    let parsed = body::inflate(&body, encoding, bytes_max, settings.inflate_ratio_max)
        .and_then(|body| D::parse(request, &body, &mut intake));
    if parsed.is_err() && !intake.has_hits {
        gateway.count_dropped(DropReason::Malformed, 1);
    }
    parsed
}

//! What load balancers and scrapers ask. No key is needed, and no site is named.

use std::sync::Arc;

use actix_web::{HttpResponse, web};
use ringtail_api_model::HealthDocument;
use ringtail_membership::{NodeLifecycle, ingest_state};
use ringtail_metadata::MetadataView;
use ringtail_router::IngestGate;

/// What the health pages show.
#[derive(Clone)]
pub struct HealthView {
    /// The lifecycle state of the node.
    pub health: Arc<NodeLifecycle>,
    /// Reports whether the node accepts events.
    pub gate: Arc<IngestGate>,
    /// The local view of the metadata.
    pub directory: Arc<MetadataView>,
}

/// Renders all metrics of the process in the Prometheus text format.
#[derive(Clone)]
pub struct MetricsRenderer(pub Arc<dyn Fn() -> String + Send + Sync>);

/// Not caught up.
pub(super) async fn replaying(health: web::Data<NodeLifecycle>) -> HttpResponse {
    HttpResponse::ServiceUnavailable().json(document(health.state().name(), None))
}

/// Alive: the process answers.
pub(super) async fn live() -> HttpResponse {
    HttpResponse::Ok().json(document("live", None))
}

/// Caught up: queries are answered. A full disk closes ingest and leaves queries ready.
pub(super) async fn ready(view: web::Data<HealthView>) -> HttpResponse {
    let ingest = ingest_state(&view.gate, &view.directory);
    let document = document(view.health.state().name(), Some(ingest));
    if view.health.is_ready() {
        HttpResponse::Ok().json(document)
    } else {
        HttpResponse::ServiceUnavailable().json(document)
    }
}

/// Where Plausible's clients look.
pub(super) async fn plausible(view: web::Data<HealthView>) -> HttpResponse {
    let state = view.health.state().name();
    HttpResponse::Ok().json(document(state, None))
}

/// Prometheus text format; no series carries a site.
pub(super) async fn metrics(metrics: web::Data<MetricsRenderer>) -> HttpResponse {
    HttpResponse::Ok()
        .content_type("text/plain; version=0.0.4; charset=utf-8")
        .body(metrics.0())
}

fn document(status: &str, ingest: Option<&str>) -> HealthDocument {
    HealthDocument {
        ingest: ingest.map(str::to_owned),
        status: status.to_owned(),
    }
}

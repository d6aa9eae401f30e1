//! The health and metrics routes. They require no key and reveal no site names.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use actix_web::{HttpResponse, web};
use ringtail_api_model::HealthDocument;
use ringtail_membership::{NodeHealthMonitor, NodeLifecycle, ingest_state};
use ringtail_metadata::MetadataView;
use ringtail_router::IngestGate;

/// The state that the health routes report.
#[derive(Clone)]
pub struct HealthView {
    /// The lifecycle state of the node.
    pub health: Arc<NodeLifecycle>,
    /// True once the node has been an up-to-date voter of all its groups.
    pub has_caught_up: Arc<AtomicBool>,
    /// The health of this node's replicas and of those of its peers.
    pub node_health: Arc<NodeHealthMonitor>,
    /// Reports whether the node accepts events.
    pub gate: Arc<IngestGate>,
    /// The local view of the metadata.
    pub metadata_view: Arc<MetadataView>,
}

/// Renders all metrics of the process in the Prometheus text format.
#[derive(Clone)]
pub struct MetricsRenderer(pub Arc<dyn Fn() -> String + Send + Sync>);

/// Reports that the node is not ready yet.
pub(super) async fn replaying(health: web::Data<NodeLifecycle>) -> HttpResponse {
    HttpResponse::ServiceUnavailable().json(document(health.state().name(), None))
}

/// Reports that the process is running.
pub(super) async fn live() -> HttpResponse {
    HttpResponse::Ok().json(document("live", None))
}

/// Reports whether the node serves queries. A full disk pauses ingestion but does not affect readiness.
pub(super) async fn ready(view: web::Data<HealthView>) -> HttpResponse {
    let ingest = ingest_state(&view.gate, &view.metadata_view);
    let document = document(view.health.state().name(), Some(ingest));
    if view.health.is_ready() && !view.gate.is_paused() {
        HttpResponse::Ok().json(document)
    } else {
        HttpResponse::ServiceUnavailable().json(document)
    }
}

/// Reports whether the node is ready, has caught up with the ring since it started, and has healthy replicas. Without a
/// healthy peer it ignores their faults, because the ring would otherwise have no available node.
pub(super) async fn caught_up(view: web::Data<HealthView>) -> HttpResponse {
    let state = if !view.has_caught_up.load(Ordering::Relaxed) {
        "catching_up"
    } else if view.node_health.is_worse_than_a_peer() {
        "repairing"
    } else {
        return ready(view).await;
    };
    HttpResponse::ServiceUnavailable().json(document(state, None))
}

/// Reports that the node has no data and belongs to no ring.
pub(super) async fn standby() -> HttpResponse {
    HttpResponse::ServiceUnavailable().json(document("standby", None))
}

/// Reports the state at the path that Plausible's clients use.
pub(super) async fn plausible(view: web::Data<HealthView>) -> HttpResponse {
    let state = view.health.state().name();
    HttpResponse::Ok().json(document(state, None))
}

/// Returns the metrics in the Prometheus text format. No series has a site label.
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

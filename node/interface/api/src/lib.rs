//! The HTTP and gRPC interfaces of a node.
//!
//! Handlers translate between the wire and `node/app/services` and contain no product rules. The routes that collect events
//! belong to `node/ingest/gateway`, and the listeners to `node/server`.

mod grpc;
mod http;

pub use grpc::grpc_routes;
pub use http::{
    DisconnectToken, HealthView, MetricsRenderer, TlsConnection, cancel_on_disconnect,
    close_when_stopping, handle_head_and_compress, hide_metrics, metrics_route, ready_routes,
    replaying_routes, standby_routes,
};

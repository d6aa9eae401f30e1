//! The HTTP and gRPC interfaces of a node.
//!
//! Handlers translate between the wire and `node/services` and contain no product rules. The routes that collect events
//! belong to `node/gateway`, and the listeners to `node/server`.

mod grpc;
mod http;

pub use grpc::grpc_routes;
pub use http::{
    TlsConnection, HealthView, DisconnectToken, MetricsRenderer, close_when_stopping, ready_routes,
    replaying_routes, handle_head_and_compress, cancel_on_disconnect,
};

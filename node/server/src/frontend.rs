//! The client-facing servers: HTTP, gRPC and the Postgres protocol.

mod acceptor;
mod budget;
mod connection;
mod countdown;
mod grpc_backlog;
mod grpc_limits;
mod grpc_server;
mod http_limits;
mod http_server;
mod partial_request;
mod short_path;
mod slots;
#[cfg(test)]
mod tests;

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use actix_web::web::ServiceConfig;
use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_api::{grpc_routes, hide_metrics, metrics_route, ready_routes, replaying_routes};
use ringtail_gateway::PlainBeacons;
use ringtail_membership::NodeLifecycle;
use ringtail_proto::wire;
use tokio_rustls::TlsAcceptor;
use tonic_health::{pb::health_server::HealthServer, server::HealthService};

use self::{
    acceptor::ClientAcceptor,
    grpc_limits::LimitedRoutes,
    grpc_server::GrpcServer,
    http_server::{HttpOptions, HttpRoutes, HttpServer},
    partial_request::ClientLimits,
};
use crate::{
    certificate::ServerCertificate,
    config::Config,
    exit::{ExitError, ExitKind},
    proxy_protocol::ProxyProtocol,
    telemetry,
    wiring::RunningNode,
};

/// The divisor that gives gRPC's share of the connection limit. gRPC has few clients that each send many events.
const GRPC_SHARE: u64 = 4;
/// The ALPN protocol names.
pub(crate) const HTTP: &str = "http/1.1";
const GRPC: &str = "h2";
const POSTGRES: &str = "postgresql";
/// The maximum number of connections to a server that serves only probes and metrics.
const SMALL_SERVER_CONNECTIONS_MAX: usize = 1_024;

/// The sockets on which the node accepts clients.
pub(crate) struct ClientListeners {
    pub(crate) http: TcpListener,
    pub(crate) grpc: TcpListener,
    pub(crate) postgres: Option<TcpListener>,
    /// The maximum number of HTTP and gRPC connections together.
    pub(crate) connections_max: u64,
    /// The TLS certificate, or `None` if TLS is disabled.
    pub(crate) certificate: Option<Arc<ServerCertificate>>,
}

/// The running servers.
pub(crate) struct Frontend {
    http: HttpServer,
    grpc: GrpcServer,
}

impl Frontend {
    /// Starts the servers. The services reject requests that the node cannot handle yet.
    pub(crate) fn start(
        config: &Config,
        node: &RunningNode,
        listeners: ClientListeners,
    ) -> Result<Self, ExitError> {
        let connections_max = listeners.connections_max;
        let acceptor = |protocol: &str| ClientAcceptor {
            proxies: node.proxy_protocol(config),
            tls: tls(listeners.certificate.as_ref(), protocol),
        };
        let access = node.services.admin.access.clone();
        // A shared link is public, so it does not count as a key.
        let limits = ClientLimits {
            is_key: Arc::new(move |secret| {
                access.authenticate(secret).is_ok_and(|it| !it.is_guest())
            }),
            ..ClientLimits::default()
        };
        let options = HttpOptions {
            limits: limits.clone(),
            short_path: Some(Arc::new(short_path::ShortPath {
                beacons: PlainBeacons::new(Arc::clone(&node.gateway)),
                health: Arc::clone(&node.health),
            })),
            threads: config.threads,
            connections_max: (connections_max - connections_max / GRPC_SHARE) as usize,
            drain_seconds_max: config.drain_seconds_max,
            acceptor: acceptor(HTTP),
        };
        let (health, grpc) = (Arc::clone(&node.health), acceptor(GRPC));
        let http = HttpServer::start(listeners.http, options, health, routes(config, node))?;
        let grpc_connections_max = (connections_max / GRPC_SHARE) as usize;
        let grpc = limited_routes(node, limits)
            .and_then(|routes| {
                GrpcServer::start(listeners.grpc, grpc, grpc_connections_max, routes)
            })
            .map_err(|error| ExitError::new(ExitKind::Address, format!("grpc: {error}")))?;
        if let Some(postgres) = listeners.postgres {
            let tls = tls(listeners.certificate.as_ref(), POSTGRES);
            node.sql.serve_postgres(postgres, tls)?;
        }
        Ok(Self { http, grpc })
    }

    /// Stops accepting connections and waits up to `drain` for in-flight requests.
    pub(crate) async fn stop(self, drain: Duration) {
        futures::future::join(self.http.stop(drain), self.grpc.stop(drain)).await;
    }
}

/// Starts a temporary HTTP server that reports the node as live but not ready during log replay.
pub(crate) fn start_replay_server(
    config: &Config,
    listener: &TcpListener,
    health: &Arc<NodeLifecycle>,
    metrics: &PrometheusHandle,
    certificate: Option<&Arc<ServerCertificate>>,
) -> Result<HttpServer, ExitError> {
    let routes = replaying_routes(Arc::clone(health), telemetry::renderer(metrics));
    start_small_server(listener, client_routes(config, routes), certificate)
}

/// Starts the HTTP server for `metrics_address`.
pub(crate) fn start_metrics_server(
    listener: &TcpListener,
    metrics: &PrometheusHandle,
    certificate: Option<&Arc<ServerCertificate>>,
) -> Result<HttpServer, ExitError> {
    let renderer = telemetry::renderer(metrics);
    let routes: HttpRoutes = Arc::new(move |routes| metrics_route(routes, renderer.clone()));
    start_small_server(listener, routes, certificate)
}

/// Starts an HTTP server with one thread, for probes and metrics.
pub(crate) fn start_small_server(
    listener: &TcpListener,
    routes: HttpRoutes,
    certificate: Option<&Arc<ServerCertificate>>,
) -> Result<HttpServer, ExitError> {
    let fail = |error: io::Error| ExitError::new(ExitKind::Address, format!("http: {error}"));
    let options = HttpOptions {
        limits: ClientLimits::default(),
        short_path: None,
        threads: 1,
        connections_max: SMALL_SERVER_CONNECTIONS_MAX,
        drain_seconds_max: 0,
        acceptor: ClientAcceptor {
            proxies: ProxyProtocol::new(None),
            tls: tls(certificate, HTTP),
        },
    };
    let listener = listener.try_clone().map_err(fail)?;
    HttpServer::start(listener, options, Arc::default(), routes)
}

/// Returns `routes` without the metrics if those have an address of their own.
fn client_routes(
    config: &Config,
    routes: impl Fn(&mut ServiceConfig) + Send + Sync + 'static,
) -> HttpRoutes {
    let hides_metrics = !config.metrics_address.is_empty();
    Arc::new(move |service| {
        if hides_metrics {
            hide_metrics(service);
        }
        routes(service);
    })
}

fn tls(certificate: Option<&Arc<ServerCertificate>>, protocol: &str) -> Option<TlsAcceptor> {
    certificate.map(|certificate| certificate.acceptor(protocol))
}

/// Returns the HTTP routes of a node that is ready.
fn routes(config: &Config, node: &RunningNode) -> HttpRoutes {
    let renderer = telemetry::renderer(&node.metrics);
    let gateway = Arc::clone(&node.gateway);
    client_routes(
        config,
        ready_routes(
            &node.services,
            &node.forecast_service,
            gateway,
            node.health_view.clone(),
            renderer,
            &config.public_url,
        ),
    )
}

/// Returns the gRPC services of a node that is ready.
fn limited_routes(node: &RunningNode, limits: ClientLimits) -> io::Result<LimitedRoutes> {
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(wire::DESCRIPTORS)
            .register_encoded_file_descriptor_set(ringtail_data_api::wire::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let reflection_v1 = reflection().build_v1().map_err(io::Error::other)?;
    // evans and older releases of Postman and Kreya only support v1alpha.
    let reflection_v1alpha = reflection().build_v1alpha().map_err(io::Error::other)?;
    let routes = node
        .sql
        .add_flight_sql(grpc_routes(&node.services))
        .add_service(HealthServer::new(HealthService::from_health_reporter(
            node.grpc_health.clone(),
        )))
        .add_service(reflection_v1)
        .add_service(reflection_v1alpha)
        .add_service(node.collector());
    Ok(LimitedRoutes {
        routes: routes.prepare(),
        limits,
    })
}

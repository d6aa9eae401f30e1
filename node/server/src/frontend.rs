//! The client-facing servers: HTTP, gRPC and the Postgres protocol.

mod acceptor;
mod connection;
mod http_server;

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_api::{grpc_routes, ready_routes, replaying_routes};
use ringtail_membership::NodeLifecycle;
use ringtail_proto::wire;
use tokio::{sync::oneshot, task::JoinHandle};
use tokio_rustls::TlsAcceptor;
use tonic::transport::{Server as GrpcServer, server::TcpIncoming};
use tonic_health::{pb::health_server::HealthServer, server::HealthService};

use self::{
    acceptor::ClientAcceptor,
    http_server::{HttpOptions, HttpRoutes, HttpServer},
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
/// The HTTP/2 flow control window of a stream, enough for a few hundred event batches.
const STREAM_WINDOW_BYTES: u32 = 2 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
/// The ALPN protocol names.
const HTTP: &str = "http/1.1";
const GRPC: &str = "h2";
const POSTGRES: &str = "postgresql";
/// The maximum number of connections while the node replays its log.
const REPLAYING_CONNECTIONS_MAX: usize = 1_024;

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
    grpc_stop: oneshot::Sender<()>,
    grpc_task: JoinHandle<Result<(), tonic::transport::Error>>,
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
        let options = HttpOptions {
            threads: config.threads,
            connections_max: (connections_max - connections_max / GRPC_SHARE) as usize,
            drain_seconds_max: config.drain_seconds_max,
            acceptor: acceptor(HTTP),
        };
        let (health, grpc) = (Arc::clone(&node.health), acceptor(GRPC));
        let http = HttpServer::start(listeners.http, options, health, routes(node))?;
        let (grpc_stop, grpc_task) = start_grpc(node, listeners.grpc, grpc)
            .map_err(|error| ExitError::new(ExitKind::Address, format!("grpc: {error}")))?;
        if let Some(postgres) = listeners.postgres {
            let tls = tls(listeners.certificate.as_ref(), POSTGRES);
            node.sql.serve_postgres(postgres, tls)?;
        }
        Ok(Self {
            http,
            grpc_stop,
            grpc_task,
        })
    }

    /// Stops accepting connections and waits up to `drain` for in-flight requests.
    pub(crate) async fn stop(self, drain: Duration) {
        // The receiver is gone if the server has already stopped.
        let _ = self.grpc_stop.send(());
        let grpc_abort = self.grpc_task.abort_handle();
        let stopped = futures::future::join(
            self.http.stop(drain),
            tokio::time::timeout(drain, self.grpc_task),
        );
        let ((), grpc) = stopped.await;
        if grpc.is_err() {
            grpc_abort.abort();
        }
    }
}

/// Starts a temporary HTTP server that reports the node as live but not ready during log replay.
pub(crate) fn start_replay_server(
    listener: &TcpListener,
    health: &Arc<NodeLifecycle>,
    metrics: &PrometheusHandle,
    certificate: Option<&Arc<ServerCertificate>>,
) -> Result<HttpServer, ExitError> {
    let fail = |error: io::Error| ExitError::new(ExitKind::Address, format!("http: {error}"));
    let options = HttpOptions {
        threads: 1,
        connections_max: REPLAYING_CONNECTIONS_MAX,
        drain_seconds_max: 0,
        acceptor: ClientAcceptor {
            proxies: ProxyProtocol::new(None),
            tls: tls(certificate, HTTP),
        },
    };
    let routes = replaying_routes(Arc::clone(health), telemetry::renderer(metrics));
    let listener = listener.try_clone().map_err(fail)?;
    HttpServer::start(listener, options, Arc::clone(health), Arc::new(routes))
}

fn tls(certificate: Option<&Arc<ServerCertificate>>, protocol: &str) -> Option<TlsAcceptor> {
    certificate.map(|certificate| certificate.acceptor(protocol))
}

/// Returns the HTTP routes of a node that is ready.
fn routes(node: &RunningNode) -> HttpRoutes {
    let renderer = telemetry::renderer(&node.metrics);
    let gateway = Arc::clone(&node.gateway);
    Arc::new(ready_routes(
        &node.services,
        &node.forecast_service,
        gateway,
        node.health_view.clone(),
        renderer,
    ))
}

type GrpcTask = JoinHandle<Result<(), tonic::transport::Error>>;

fn start_grpc(
    node: &RunningNode,
    listener: TcpListener,
    acceptor: ClientAcceptor,
) -> io::Result<(oneshot::Sender<()>, GrpcTask)> {
    listener.set_nonblocking(true)?;
    let incoming = TcpIncoming::from(tokio::net::TcpListener::from_std(listener)?);
    let incoming = acceptor.connections(incoming);
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(wire::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let reflection_v1 = reflection().build_v1().map_err(io::Error::other)?;
    // evans and older releases of Postman and Kreya only support v1alpha.
    let reflection_v1alpha = reflection().build_v1alpha().map_err(io::Error::other)?;
    let (stop, stopped) = oneshot::channel::<()>();
    let server = GrpcServer::builder()
        .initial_stream_window_size(Some(STREAM_WINDOW_BYTES))
        .initial_connection_window_size(Some(CONNECTION_WINDOW_BYTES))
        .add_routes(node.sql.add_flight_sql(grpc_routes(&node.services)))
        .add_service(HealthServer::new(HealthService::from_health_reporter(
            node.grpc_health.clone(),
        )))
        .add_service(reflection_v1)
        .add_service(reflection_v1alpha)
        .add_service(node.collector())
        .serve_with_incoming_shutdown(incoming, async {
            // An error means that the sender was dropped, which also requests a shutdown.
            let _ = stopped.await;
        });
    Ok((stop, tokio::spawn(server)))
}

//! The servers that face clients: HTTP, gRPC and the Postgres protocol.

mod connection;
mod door;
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
    door::Door,
    http_server::{HttpOptions, HttpServer, Routes},
};
use crate::{
    certificate::Certificate,
    config::Config,
    exit::{ExitKind, ExitError},
    proxy_protocol::ProxyProtocol,
    telemetry,
    wiring::Node,
};

/// Of the connections that the system has room for, the share of gRPC: few clients, many events each.
const GRPC_SHARE: u64 = 4;
/// What a client may send ahead: some hundred batches of events.
const STREAM_WINDOW_BYTES: u32 = 2 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
/// The protocols by their names in TLS.
const HTTP: &str = "http/1.1";
const GRPC: &str = "h2";
const POSTGRES: &str = "postgresql";
/// Connections to a node that replays its log.
const REPLAYING_CONNECTIONS_MAX: usize = 1_024;

/// Where clients come in.
pub(crate) struct Listeners {
    pub(crate) http: TcpListener,
    pub(crate) grpc: TcpListener,
    pub(crate) postgres: Option<TcpListener>,
    /// Of HTTP and gRPC, as many as the system has room for.
    pub(crate) connections_max: u64,
    /// What clients see of the node; none: they do without TLS.
    pub(crate) certificate: Option<Arc<Certificate>>,
}

/// The running servers.
pub(crate) struct Frontend {
    http: HttpServer,
    grpc_stop: oneshot::Sender<()>,
    grpc_task: JoinHandle<Result<(), tonic::transport::Error>>,
}

impl Frontend {
    /// Starts to accept; what the node cannot answer yet it refuses by itself.
    pub(crate) fn start(
        config: &Config,
        node: &Node,
        listeners: Listeners,
    ) -> Result<Self, ExitError> {
        let connections_max = listeners.connections_max;
        let door = |protocol: &str| Door {
            proxies: node.proxy_protocol(config),
            tls: tls(listeners.certificate.as_ref(), protocol),
        };
        let options = HttpOptions {
            threads: config.threads,
            connections_max: (connections_max - connections_max / GRPC_SHARE) as usize,
            drain_seconds_max: config.drain_seconds_max,
            door: door(HTTP),
        };
        let (health, grpc) = (Arc::clone(&node.health), door(GRPC));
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

    /// Accepts nothing more and lets what is under way finish, for as long as `drain`.
    pub(crate) async fn stop(self, drain: Duration) {
        // The receiver is gone when the server has ended by itself.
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

/// Answers on the HTTP address while the node replays its log: alive, and not ready.
pub(crate) fn start_replaying(
    listener: &TcpListener,
    health: &Arc<NodeLifecycle>,
    metrics: &PrometheusHandle,
    certificate: Option<&Arc<Certificate>>,
) -> Result<HttpServer, ExitError> {
    let fail = |error: io::Error| ExitError::new(ExitKind::Address, format!("http: {error}"));
    let options = HttpOptions {
        threads: 1,
        connections_max: REPLAYING_CONNECTIONS_MAX,
        drain_seconds_max: 0,
        door: Door {
            proxies: ProxyProtocol::new(None),
            tls: tls(certificate, HTTP),
        },
    };
    let routes = replaying_routes(Arc::clone(health), telemetry::renderer(metrics));
    let listener = listener.try_clone().map_err(fail)?;
    HttpServer::start(listener, options, Arc::clone(health), Arc::new(routes))
}

fn tls(certificate: Option<&Arc<Certificate>>, protocol: &str) -> Option<TlsAcceptor> {
    certificate.map(|certificate| certificate.acceptor(protocol))
}

/// The routes of a node that is ready.
fn routes(node: &Node) -> Routes {
    let renderer = telemetry::renderer(&node.metrics);
    let gateway = Arc::clone(&node.gateway);
    Arc::new(ready_routes(
        &node.services,
        &node.forecasting,
        gateway,
        node.health_view.clone(),
        renderer,
    ))
}

type GrpcTask = JoinHandle<Result<(), tonic::transport::Error>>;

fn start_grpc(
    node: &Node,
    listener: TcpListener,
    door: Door,
) -> io::Result<(oneshot::Sender<()>, GrpcTask)> {
    listener.set_nonblocking(true)?;
    let incoming = TcpIncoming::from(tokio::net::TcpListener::from_std(listener)?);
    let incoming = door.connections(incoming);
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(wire::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let reflection_v1 = reflection().build_v1().map_err(io::Error::other)?;
    // evans and older releases of Postman and Kreya ask for no other.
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
            // An error says that the node drops the sender: that is a stop as well.
            let _ = stopped.await;
        });
    Ok((stop, tokio::spawn(server)))
}

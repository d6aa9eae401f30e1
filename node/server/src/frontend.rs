//! The servers that face clients: HTTP, gRPC and the Postgres protocol.

mod connection;
mod door;
mod http_server;

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use actix_web::web::{self, ServiceConfig};
use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_proto::wire::{self, v1};
use tokio::{sync::oneshot, task::JoinHandle};
use tokio_rustls::TlsAcceptor;
use tonic::transport::{Server as GrpcServer, server::TcpIncoming};
use tonic_health::{pb::health_server::HealthServer, server::HealthService};

use crate::{
    certificate::Certificate,
    config::Config,
    exit::{Exit, ExitError},
    grpc::{AdminService, ReportsService, SubscriberService},
    health::Health,
    http,
    proxy_protocol::ProxyProtocol,
    services::SignInLinks,
    wiring::Node,
};

use door::Door;
use http_server::{HttpOptions, HttpServer, Routes};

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
            .map_err(|error| ExitError::new(Exit::Address, format!("grpc: {error}")))?;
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
    health: &Arc<Health>,
    metrics: &PrometheusHandle,
    certificate: Option<&Arc<Certificate>>,
) -> Result<HttpServer, ExitError> {
    let fail = |error: io::Error| ExitError::new(Exit::Address, format!("http: {error}"));
    let options = HttpOptions {
        threads: 1,
        connections_max: REPLAYING_CONNECTIONS_MAX,
        drain_seconds_max: 0,
        door: Door {
            proxies: ProxyProtocol::new(None),
            tls: tls(certificate, HTTP),
        },
    };
    let shown = web::Data::from(Arc::clone(health));
    let metrics = web::Data::new(metrics.clone());
    let routes = move |config: &mut ServiceConfig| {
        config.app_data(shown.clone()).app_data(metrics.clone());
        http::configure_replaying(config);
    };
    let listener = listener.try_clone().map_err(fail)?;
    HttpServer::start(listener, options, Arc::clone(health), Arc::new(routes))
}

fn tls(certificate: Option<&Arc<Certificate>>, protocol: &str) -> Option<TlsAcceptor> {
    certificate.map(|certificate| certificate.acceptor(protocol))
}

/// The routes of a node that is ready.
fn routes(node: &Node) -> Routes {
    let view = web::Data::new(node.health_view.clone());
    let metrics = web::Data::new(node.metrics.clone());
    let admin = web::Data::new(node.services.admin.clone());
    let sign_in_links = web::Data::new(SignInLinks::new(Arc::clone(&admin.clock)));
    let reports = web::Data::new(node.services.reports.clone());
    let realtime = web::Data::new(node.services.realtime.clone());
    let imports = web::Data::new(node.services.imports.clone());
    let lookup = web::Data::new(node.services.lookup.clone());
    let status = web::Data::new(node.services.status.clone());
    let ring = web::Data::new(node.services.ring.clone());
    let archive = web::Data::new(node.services.archive.clone());
    let backups = web::Data::new(node.services.backups.clone());
    let subscriptions = web::Data::new(node.services.subscriptions.clone());
    let reprocess = web::Data::new(node.services.reprocess.clone());
    let erasures = web::Data::new(node.services.erasures.clone());
    let forecasting = web::Data::new(node.forecasting.clone());
    let gateway = web::Data::from(node.gateway.clone());
    Arc::new(move |config| {
        config
            .app_data(view.clone())
            .app_data(metrics.clone())
            .app_data(admin.clone())
            .app_data(sign_in_links.clone())
            .app_data(reports.clone())
            .app_data(forecasting.clone())
            .app_data(realtime.clone())
            .app_data(imports.clone())
            .app_data(lookup.clone())
            .app_data(status.clone())
            .app_data(ring.clone())
            .app_data(archive.clone())
            .app_data(backups.clone())
            .app_data(subscriptions.clone())
            .app_data(reprocess.clone())
            .app_data(erasures.clone());
        ringtail_gateway::configure(config, gateway.clone());
        http::configure(config);
    })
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
    let admin = AdminService {
        admin: node.services.admin.clone(),
        status: node.services.status.clone(),
    };
    let (stop, stopped) = oneshot::channel::<()>();
    let server = GrpcServer::builder()
        .initial_stream_window_size(Some(STREAM_WINDOW_BYTES))
        .initial_connection_window_size(Some(CONNECTION_WINDOW_BYTES))
        .add_routes(node.sql.add_flight_sql(tonic::service::Routes::default()))
        .add_service(HealthServer::new(HealthService::from_health_reporter(
            node.grpc_health.clone(),
        )))
        .add_service(reflection_v1)
        .add_service(reflection_v1alpha)
        .add_service(node.collector())
        .add_service(v1::reports_server::ReportsServer::new(ReportsService {
            reports: node.services.reports.clone(),
            realtime: node.services.realtime.clone(),
        }))
        .add_service(v1::admin_server::AdminServer::new(admin))
        .add_service(v1::subscriber_server::SubscriberServer::new(
            SubscriberService {
                subscriptions: node.services.subscriptions.clone(),
            },
        ))
        .serve_with_incoming_shutdown(incoming, async {
            // An error says that the node drops the sender: that is a stop as well.
            let _ = stopped.await;
        });
    Ok((stop, tokio::spawn(server)))
}

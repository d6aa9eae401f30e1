//! The HTTP server. It is not generic over its routes, because actix would monomorphize all connection handling for
//! each instance.

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use actix_http::{HttpService, Protocol, error::DispatchError};
use actix_service::{ServiceFactoryExt as _, fn_service, map_config};
use actix_web::{
    App,
    dev::{AppConfig, Server, ServerHandle},
    web::ServiceConfig,
};
use ringtail_api::{DisconnectToken, TlsConnection, close_when_stopping, handle_head_and_compress};
use ringtail_membership::NodeLifecycle;
use tokio::{net::TcpStream, task::JoinHandle, time::timeout};

use super::{
    acceptor::ClientAcceptor,
    connection::ClientConnection,
    http_limits::{HttpMonitor, track_request},
    partial_request::ClientLimits,
    short_path::ShortPath,
    slots::ConnectionSlots,
};
use crate::exit::{ExitError, ExitKind};

/// How long a client gets to acknowledge that its connection is closing.
const DISCONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// One in this many connections is kept spare, so that actix can accept while evicted connections close.
const SPARE_SHARE: usize = 16;

/// Registers routes and their application data. It is called once for each worker thread.
pub(crate) type HttpRoutes = Arc<dyn Fn(&mut ServiceConfig) + Send + Sync>;

/// The options of an HTTP server.
pub(super) struct HttpOptions {
    /// The number of worker threads.
    pub(super) threads: usize,
    /// The maximum number of concurrent connections over all threads.
    pub(super) connections_max: usize,
    /// The time that in-flight requests get to finish during shutdown.
    pub(super) drain_seconds_max: u64,
    /// Sets up accepted connections.
    pub(super) acceptor: ClientAcceptor,
    /// The time and memory limits of requests.
    pub(super) limits: ClientLimits,
    /// The short path for beacons, if the server collects events.
    pub(super) short_path: Option<Arc<ShortPath>>,
}

/// A running HTTP server.
pub(crate) struct HttpServer {
    handle: ServerHandle,
    task: JoinHandle<io::Result<()>>,
}

impl HttpServer {
    pub(super) fn start(
        listener: TcpListener,
        options: HttpOptions,
        health: Arc<NodeLifecycle>,
        routes: HttpRoutes,
    ) -> Result<Self, ExitError> {
        let app = move || {
            let (health, routes) = (Arc::clone(&health), Arc::clone(&routes));
            App::new()
                .wrap_fn(move |request, service| close_when_stopping(&health, request, service))
                .wrap_fn(handle_head_and_compress)
                .wrap_fn(track_request)
                .configure(|config| routes(config))
        };
        // actix's `HttpServer` has no hook that runs before a connection's first request.
        let threads = options.threads.max(1);
        let per_thread = (options.connections_max / threads).max(2);
        let total = per_thread * threads;
        let slots = ConnectionSlots::new(total - total.div_ceil(SPARE_SHARE));
        let server = Server::build()
            .workers(options.threads)
            .max_concurrent_connections(per_thread)
            .shutdown_timeout(options.drain_seconds_max)
            .disable_signals();
        let (stopping, acceptor) = (server.graceful_shutdown_signal(), options.acceptor);
        let (limits, short_path) = (options.limits, options.short_path);
        let server = server.listen("http", listener, move || {
            let (stopping, acceptor) = (stopping.clone(), acceptor.clone());
            let (limits, slots) = (limits.clone(), Arc::clone(&slots));
            let short_path = short_path.clone().map(|it| (it, stopping.clone()));
            let http = HttpService::build()
                .keep_alive(limits.idle)
                // Zero disables this timer, which `HttpMonitor` replaces.
                .client_request_timeout(Duration::ZERO)
                .client_disconnect_timeout(DISCONNECT_TIMEOUT)
                .on_connect_ext(|connection: &ClientConnection<HttpMonitor>, data| {
                    data.insert(connection.monitor().clone());
                    data.insert(DisconnectToken(connection.disconnected()));
                    if connection.is_encrypted() {
                        data.insert(TlsConnection);
                    }
                })
                .graceful_shutdown_signal(move || {
                    let stopping = stopping.clone();
                    async move { stopping.notified().await }
                })
                .finish(map_config(app(), |()| AppConfig::default()));
            fn_service(move |stream: TcpStream| {
                let (acceptor, short_path) = (acceptor.clone(), short_path.clone());
                let monitor = slots
                    .acquire()
                    .map(|slot| HttpMonitor::new(limits.clone(), slot));
                async move {
                    let monitor =
                        monitor.ok_or(io::Error::from(io::ErrorKind::ConnectionRefused))?;
                    let mut connection = acceptor.accept(stream, monitor).await?;
                    if let Some((short_path, stopping)) = short_path {
                        short_path
                            .serve(&mut connection, stopping.notified())
                            .await?;
                    }
                    let source = connection.source();
                    Ok::<_, DispatchError>((connection, Protocol::Http1, source))
                }
            })
            .and_then(http)
        });
        let server =
            server.map_err(|error| ExitError::new(ExitKind::Address, format!("http: {error}")));
        let server = server?.run();
        Ok(Self {
            handle: server.handle(),
            task: tokio::spawn(server),
        })
    }

    /// Stops accepting connections, waits up to `drain` for in-flight requests, and drops those that remain.
    pub(super) async fn stop(mut self, drain: Duration) {
        // The command is sent without polling the future, and the end of the task implies its completion.
        drop(self.handle.stop(true));
        if timeout(drain, &mut self.task).await.is_err() {
            // actix reads no command after the first stop, and one that is sent just as it exits is never answered.
            // Dropping the server stops its workers and releases the address.
            self.task.abort();
            let _ = self.task.await;
        }
    }

    /// Stops immediately and releases the address, dropping in-flight requests.
    pub(crate) async fn abort(self) {
        self.handle.stop(false).await;
        // The server is shutting down, so its result does not matter.
        let _ = self.task.await;
    }
}

#[cfg(test)]
mod tests {
    use std::{future::pending, net::SocketAddr};

    use actix_web::{HttpRequest, web};
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        sync::mpsc::{self, UnboundedReceiver, UnboundedSender},
    };

    use super::*;
    use crate::proxy_protocol::ProxyProtocol;
    use ringtail_api::cancel_on_disconnect;

    /// Responds once the client has closed its sending side. If `more` is set, the work never finishes.
    async fn handler(
        request: HttpRequest,
        tracker: web::Data<UnboundedSender<()>>,
        more: web::Path<bool>,
    ) -> &'static str {
        let DisconnectToken(disconnected) = request.conn_data::<DisconnectToken>().unwrap().clone();
        let is_running = UnboundedSender::clone(&tracker);
        let work = async move {
            is_running.send(()).unwrap();
            disconnected.cancelled().await;
            if *more {
                pending::<()>().await;
            }
            Ok("done")
        };
        let done = cancel_on_disconnect(&request, work).await;
        tracker.send(()).unwrap();
        done.unwrap_or("ended")
    }

    /// Starts a server for `handler`. The receiver gets a message when a request starts and when it ends.
    fn start() -> (HttpServer, SocketAddr, UnboundedReceiver<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let options = HttpOptions {
            short_path: None,
            threads: 1,
            connections_max: 8,
            drain_seconds_max: 600,
            limits: ClientLimits::default(),
            acceptor: ClientAcceptor {
                proxies: ProxyProtocol::new(None),
                tls: None,
            },
        };
        let (tracker, steps) = mpsc::unbounded_channel::<()>();
        let routes: HttpRoutes = Arc::new(move |config| {
            let tracker = web::Data::new(tracker.clone());
            config
                .app_data(tracker)
                .route("/{more}", web::get().to(handler));
        });
        let server = HttpServer::start(listener, options, Arc::default(), routes).unwrap();
        (server, address, steps)
    }

    #[tokio::test]
    async fn stop_drops_the_requests_that_outlast_the_drain_time() {
        // Without a drain time, the server may not have read the command to stop yet.
        for drain in [Duration::ZERO, Duration::from_millis(20)] {
            let (server, address, mut steps) = start();
            let mut client = TcpStream::connect(address).await.unwrap();
            let request = b"GET /true HTTP/1.1\r\nhost: node\r\n\r\n";
            client.write_all(request).await.unwrap();
            steps.recv().await.unwrap();
            let mut response = String::new();
            let closed = async {
                server.stop(drain).await;
                // A reset closes the connection too.
                let _ = client.read_to_string(&mut response).await;
            };
            let closed = timeout(Duration::from_secs(30), closed).await;
            assert!(closed.is_ok(), "the request outlasted {drain:?}");
            assert_eq!(response, "");
        }
    }

    #[tokio::test]
    async fn request_is_cancelled_when_the_client_disconnects() {
        let (server, address, mut steps) = start();
        for (more, expected) in [(false, "done"), (true, "ended")] {
            let mut client = TcpStream::connect(address).await.unwrap();
            let request = format!("GET /{more} HTTP/1.1\r\nhost: node\r\n\r\n");
            client.write_all(request.as_bytes()).await.unwrap();
            steps.recv().await.unwrap();
            client.shutdown().await.unwrap();
            steps.recv().await.unwrap();
            let mut response = String::new();
            client.read_to_string(&mut response).await.unwrap();
            assert!(response.ends_with(expected), "{response}");
        }
        server.abort().await;
    }
}

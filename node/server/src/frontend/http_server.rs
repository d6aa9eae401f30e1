//! The HTTP server, whatever its routes: one kind of it, as actix compiles all that a connection does for each kind.

use std::{io, net::TcpListener, sync::Arc, time::Duration};

use actix_http::{HttpService, Protocol, error::DispatchError};
use actix_service::{ServiceFactoryExt as _, fn_service, map_config};
use actix_web::{
    App,
    dev::{AppConfig, Server, ServerHandle},
    web::ServiceConfig,
};
use futures::future::join;
use ringtail_api::{TlsConnection, DisconnectToken, close_when_stopping, handle_head_and_compress};
use ringtail_membership::NodeLifecycle;
use tokio::{net::TcpStream, task::JoinHandle, time::timeout};

use super::{connection::Connection, door::Door};
use crate::exit::{ExitKind, ExitError};

const KEEP_ALIVE: Duration = Duration::from_secs(75);
const REQUEST_HEAD_MAX: Duration = Duration::from_secs(10);
/// For a client to take note that its connection ends.
const FAREWELL_MAX: Duration = Duration::from_secs(1);

/// Adds routes, and what they need, for each thread.
pub(super) type Routes = Arc<dyn Fn(&mut ServiceConfig) + Send + Sync>;

/// How a server is run.
pub(super) struct HttpOptions {
    /// Threads that answer.
    pub(super) threads: usize,
    /// Connections at one time, over all threads.
    pub(super) connections_max: usize,
    /// How long requests under way get on a stop.
    pub(super) drain_seconds_max: u64,
    /// How connections begin.
    pub(super) door: Door,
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
        routes: Routes,
    ) -> Result<Self, ExitError> {
        let app = move || {
            let (health, routes) = (Arc::clone(&health), Arc::clone(&routes));
            App::new()
                .wrap_fn(move |request, service| close_when_stopping(&health, request, service))
                .wrap_fn(handle_head_and_compress)
                .configure(|config| routes(config))
        };
        // Not `HttpServer` of actix, which leaves no room before a connection's first request.
        let server = Server::build()
            .workers(options.threads)
            .max_concurrent_connections(options.connections_max / options.threads.max(1))
            .shutdown_timeout(options.drain_seconds_max)
            .disable_signals();
        let (stopping, door) = (server.graceful_shutdown_signal(), options.door);
        let server = server.listen("http", listener, move || {
            let (stopping, door) = (stopping.clone(), door.clone());
            let http = HttpService::build()
                .keep_alive(KEEP_ALIVE)
                .client_request_timeout(REQUEST_HEAD_MAX)
                .client_disconnect_timeout(FAREWELL_MAX)
                .on_connect_ext(|connection: &Connection, data| {
                    data.insert(DisconnectToken(connection.hung_up()));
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
                let door = door.clone();
                async move {
                    let connection = door.open(stream).await?;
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

    /// Accepts nothing more and lets what is under way finish, for as long as `drain`.
    pub(super) async fn stop(self, drain: Duration) {
        let stopped = join(
            timeout(drain, self.handle.stop(true)),
            timeout(drain, self.task),
        );
        let (_, ended) = stopped.await;
        if ended.is_err() {
            self.handle.stop(false).await;
        }
    }

    /// Gives the address over, whatever is under way.
    pub(crate) async fn end(self) {
        self.handle.stop(false).await;
        // The server has been told to stop; how it ended changes nothing.
        let _ = self.task.await;
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use actix_web::{HttpRequest, web};
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        sync::mpsc::{self, UnboundedSender},
    };

    use super::*;
    use crate::proxy_protocol::ProxyProtocol;
    use ringtail_api::cancel_on_disconnect;

    /// Answers once its client has closed its side; one who asks for more waits for ever.
    async fn answer(
        request: HttpRequest,
        running: web::Data<UnboundedSender<()>>,
        more: web::Path<bool>,
    ) -> &'static str {
        let DisconnectToken(noted) = request.conn_data::<DisconnectToken>().unwrap().clone();
        let is_running = UnboundedSender::clone(&running);
        let work = async move {
            is_running.send(()).unwrap();
            noted.cancelled().await;
            if *more {
                pending::<()>().await;
            }
            Ok("done")
        };
        let done = cancel_on_disconnect(&request, work).await;
        running.send(()).unwrap();
        done.unwrap_or("ended")
    }

    #[tokio::test]
    async fn work_for_a_client_that_has_gone_ends() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let options = HttpOptions {
            threads: 1,
            connections_max: 8,
            drain_seconds_max: 0,
            door: Door {
                proxies: ProxyProtocol::new(None),
                tls: None,
            },
        };
        let (running, mut steps) = mpsc::unbounded_channel::<()>();
        let routes: Routes = Arc::new(move |config| {
            let running = web::Data::new(running.clone());
            config
                .app_data(running)
                .route("/{more}", web::get().to(answer));
        });
        let server = HttpServer::start(listener, options, Arc::default(), routes).unwrap();
        for (more, expect) in [(false, "done"), (true, "ended")] {
            let mut client = TcpStream::connect(address).await.unwrap();
            let request = format!("GET /{more} HTTP/1.1\r\nhost: node\r\n\r\n");
            client.write_all(request.as_bytes()).await.unwrap();
            steps.recv().await.unwrap();
            client.shutdown().await.unwrap();
            steps.recv().await.unwrap();
            let mut answer = String::new();
            client.read_to_string(&mut answer).await.unwrap();
            assert!(answer.ends_with(expect), "{answer}");
        }
        server.end().await;
    }
}

//! The listener for connections from other nodes.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use futures::Stream;
use ringtail_proto::NodeId;
use rustls::{ServerConfig, server::Acceptor};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{mpsc, watch},
    task::JoinHandle,
    time::timeout,
};
use tokio_rustls::{LazyConfigAcceptor, server::TlsStream};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Extensions, Request, Status};

use crate::{
    NodeCredentials, PeerError, PeerIdentity, PeerInfo, PeerStream, UnauthenticatedConnections,
    error::certificate_error,
    handshakes::{HandshakePermit, Handshakes},
    peer_stream::ConnectionLifetime,
    tls::{self, TlsConfigs},
};

/// The timeout of a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of concurrent connections without a certificate. They serve only to join, and are closed after a
/// time limit or to make room for newer ones.
const UNAUTHENTICATED_PEERS_MAX: usize = 16;
const UNAUTHENTICATED_LIFETIME_MAX: Duration = Duration::from_secs(20);
/// The maximum number of accepted connections queued for the server.
const CONNECTIONS_WAITING_MAX: usize = 64;
/// The delay after `accept` fails, for example at the open-file limit.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections and authenticates the clients.
pub struct PeerListener {
    address: SocketAddr,
    streams: mpsc::Receiver<io::Result<PeerStream>>,
    accept_task: AcceptTask,
}

impl PeerListener {
    /// Starts accepting connections. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// Fails if the socket or the certificate cannot be used.
    pub fn start(
        socket: std::net::TcpListener,
        credentials: &NodeCredentials,
    ) -> Result<Self, PeerError> {
        socket.set_nonblocking(true).map_err(certificate_error)?;
        let listener = TcpListener::from_std(socket).map_err(certificate_error)?;
        let address = listener.local_addr().map_err(certificate_error)?;
        let (alive, listening) = watch::channel(());
        let acceptor = PeerAcceptor {
            listening,
            tls: Arc::clone(&credentials.tls),
            former_ring_tls: tls::former_ring_server(credentials)?,
            cluster: credentials.identity().cluster,
            unauthenticated: UnauthenticatedConnections::new(UNAUTHENTICATED_PEERS_MAX),
        };
        // Initialize the counters, because a series that starts with its first failure shows no increase.
        metrics::counter!("ringtail_replicate_connections_refused_total").increment(0);
        metrics::counter!("ringtail_replicate_handshakes_given_up_total").increment(0);
        let (accepted, streams) = mpsc::channel(CONNECTIONS_WAITING_MAX);
        let task = tokio::spawn(accept(listener, Arc::new(acceptor), accepted));
        let accept_task = AcceptTask {
            task,
            _alive: alive,
        };
        Ok(Self {
            address,
            streams,
            accept_task,
        })
    }

    /// Returns the listening address.
    #[must_use]
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the stream of connections for a server. Dropping it closes all of them.
    pub fn into_stream(self) -> impl Stream<Item = io::Result<PeerStream>> {
        let accept_task = self.accept_task;
        futures::StreamExt::map(ReceiverStream::new(self.streams), move |stream| {
            let _accept_task = &accept_task;
            stream
        })
    }
}

/// Aborts the accept task on drop.
struct AcceptTask {
    task: JoinHandle<()>,
    _alive: watch::Sender<()>,
}

impl Drop for AcceptTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Returns the id of the calling node.
///
/// # Errors
/// Fails if the caller presented no certificate of the ring.
pub fn caller<T>(request: &Request<T>) -> Result<NodeId, Status> {
    caller_from_extensions(request.extensions())
}

fn caller_from_extensions(extensions: &Extensions) -> Result<NodeId, Status> {
    let info = extensions.get::<PeerInfo>();
    if info.is_some_and(|info| info.is_former_member) {
        let message = "the ring was recovered without this node";
        return Err(Status::permission_denied(message));
    }
    let identity = info.and_then(|info| info.identity);
    identity
        .map(|identity| identity.node)
        .ok_or_else(|| Status::unauthenticated("a certificate of the ring is required"))
}

struct PeerAcceptor {
    listening: watch::Receiver<()>,
    tls: Arc<TlsConfigs>,
    former_ring_tls: Option<Arc<ServerConfig>>,
    cluster: u128,
    unauthenticated: Arc<UnauthenticatedConnections>,
}

async fn accept(
    listener: TcpListener,
    acceptor: Arc<PeerAcceptor>,
    accepted: mpsc::Sender<io::Result<PeerStream>>,
) {
    let handshakes = Arc::new(Handshakes::default());
    loop {
        let (socket, from) = match listener.accept().await {
            Ok(connection) => connection,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a peer connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let permit = handshakes.permit();
        let number = permit.number();
        let letting_in = handle_connection(Arc::clone(&acceptor), socket, permit, accepted.clone());
        let task = tokio::spawn(letting_in).abort_handle();
        handshakes.begin(number, from.ip(), task);
    }
}

async fn handle_connection(
    acceptor: Arc<PeerAcceptor>,
    socket: TcpStream,
    permit: HandshakePermit,
    accepted: mpsc::Sender<io::Result<PeerStream>>,
) {
    let authenticated = acceptor.authenticate(socket).await;
    drop(permit);
    match authenticated {
        // The send fails only if the server has stopped.
        Ok(stream) => drop(accepted.send(Ok(stream)).await),
        Err(reason) => {
            metrics::counter!("ringtail_replicate_connections_refused_total").increment(1);
            tracing::warn!(reason, "connection rejected");
        }
    }
}

impl PeerAcceptor {
    /// Performs the handshake. Also returns whether the client addressed the ring from which this one was recovered.
    async fn handshake(&self, socket: TcpStream) -> io::Result<(TlsStream<TcpStream>, bool)> {
        let started = LazyConfigAcceptor::new(Acceptor::default(), socket).await?;
        let addressed = started
            .client_hello()
            .server_name()
            .and_then(PeerIdentity::parse);
        let is_other_ring = addressed.is_some_and(|addressed| addressed.cluster != self.cluster);
        let former = self.former_ring_tls.as_ref().filter(|_| is_other_ring);
        let config = former.cloned().unwrap_or_else(|| self.tls.server());
        Ok((started.into_stream(config).await?, former.is_some()))
    }

    async fn authenticate(&self, socket: TcpStream) -> Result<PeerStream, String> {
        let addresses = (socket.peer_addr(), socket.local_addr());
        let (from, at) = match addresses {
            (Ok(from), Ok(at)) => (from, at),
            (Err(error), _) | (_, Err(error)) => return Err(error.to_string()),
        };
        socket
            .set_nodelay(true)
            .map_err(|error| error.to_string())?;
        // This precedes the handshake, which may use an authority that is retired meanwhile.
        let closing = self.tls.closing();
        let handshake = timeout(HANDSHAKE_TIMEOUT, self.handshake(socket)).await;
        let (stream, is_former_member) = match handshake {
            Ok(Ok(accepted)) => accepted,
            Ok(Err(error)) => return Err(format!("{from}: {error}")),
            Err(_elapsed) => return Err(format!("{from}: the handshake timed out")),
        };
        let (_, session) = stream.get_ref();
        let presented = session.peer_certificates().and_then(<[_]>::first);
        let identity = match presented {
            None => None,
            Some(presented) => {
                let identity = tls::identity_of(presented)
                    .ok_or_else(|| format!("{from}: its certificate names no node"))?;
                if identity.cluster != self.cluster {
                    return Err(format!(
                        "{from} is {}, which belongs to another ring",
                        identity.name()
                    ));
                }
                Some(identity)
            }
        };
        let lifetime = match identity {
            Some(_) => ConnectionLifetime::until_listener_stops(self.listening.clone())
                .until_retirement(closing),
            None => {
                let permit = self.unauthenticated.add(from.ip());
                ConnectionLifetime::until_listener_stops(self.listening.clone())
                    .limit_to(UNAUTHENTICATED_LIFETIME_MAX, permit)
            }
        };
        let info = PeerInfo {
            identity,
            is_former_member,
            from,
            at,
        };
        Ok(PeerStream::new(stream, info, lifetime))
    }
}

//! The connections to the nodes of the ring.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use hyper_util::rt::TokioIo;
use parking_lot::RwLock;
use ringtail_proto::NodeId;
use ringtail_runtime::boxed;
use rustls::pki_types::ServerName;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    runtime::Handle,
    sync::watch,
    time::{Instant, timeout},
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tonic::transport::{Channel, Endpoint, Uri};
use tower::service_fn;

use crate::{
    NodeCredentials, PeerError,
    resolver::Resolver,
    tls::{self, TlsConfigs},
};

/// The timeout for connecting, including the handshake but not the name lookup.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1_000);
/// An idle connection is pinged at this interval, and closed if the ping times out.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(2);
const STREAM_WINDOW_BYTES: u32 = 8 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 32 << 20;
const SEPARATE_KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(15);
/// The stream window is much smaller than the connection window, so stalled streams never block a separate connection.
const SEPARATE_STREAM_WINDOW_BYTES: u32 = 1 << 20;
const SEPARATE_CONNECTION_WINDOW_BYTES: u32 = 1 << 30;

/// The reachability of a node, according to the last connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerState {
    /// No connection has been attempted yet.
    Unknown,
    /// The last attempt to connect succeeded.
    Reached,
    /// The last attempt to connect failed.
    Unreachable,
}

/// The connections to the nodes of the ring. Clones share the connections.
#[derive(Clone)]
pub struct Peers {
    inner: Arc<Inner>,
}

struct Inner {
    cluster: u128,
    own: NodeId,
    tls: Arc<TlsConfigs>,
    peers: RwLock<BTreeMap<NodeId, Peer>>,
    resolver: Arc<Resolver>,
}

struct Peer {
    address: watch::Sender<String>,
    state: Arc<watch::Sender<PeerState>>,
    reached_since: watch::Receiver<Option<Instant>>,
    link: Arc<PeerLink>,
    channel: Channel,
    /// The runtime that drives all connections to the node.
    runtime: Handle,
}

impl Peers {
    /// Creates a set without any known nodes.
    ///
    /// # Errors
    /// Fails if the certificate cannot be used.
    pub fn new(credentials: &NodeCredentials) -> Result<Self, PeerError> {
        let identity = credentials.identity();
        Ok(Self {
            inner: Arc::new(Inner {
                cluster: identity.cluster,
                own: identity.node,
                tls: Arc::clone(&credentials.tls),
                peers: RwLock::default(),
                resolver: Arc::default(),
            }),
        })
    }

    /// Keeps the results of name lookups in `file`, so that a restarted node reaches the others without a name server.
    pub fn cache_lookups_in(&self, file: PathBuf) {
        self.inner.resolver.persist_in(file);
    }

    /// Sets the addresses (`host:port`) of all nodes. A changed address is used from the next connection on, and nodes
    /// that are not listed are removed. Must be called within a tokio runtime.
    ///
    /// # Errors
    /// Fails if a node's id does not form a valid server name.
    pub fn set_addresses(&self, addresses: &BTreeMap<NodeId, String>) -> Result<(), PeerError> {
        let mut peers = self.inner.peers.write();
        peers.retain(|node, _| addresses.contains_key(node));
        for (node, address) in addresses {
            if *node == self.inner.own {
                continue;
            }
            match peers.get(node) {
                Some(peer) => {
                    peer.address.send_if_modified(|known| {
                        let is_new = known != address;
                        if is_new {
                            known.clone_from(address);
                        }
                        is_new
                    });
                }
                None => {
                    let name = tls::server_name(self.inner.cluster, *node)?;
                    let (sender, receiver) = watch::channel(address.clone());
                    let state = Arc::new(watch::Sender::new(PeerState::Unknown));
                    let (since, reached_since) = watch::channel(None);
                    let link = PeerLink {
                        tls: Arc::clone(&self.inner.tls),
                        name,
                        address: receiver,
                        resolver: Arc::clone(&self.inner.resolver),
                        state: state.clone(),
                        reached_since: since,
                    };
                    let link = Arc::new(link);
                    let peer = Peer {
                        address: sender,
                        state,
                        reached_since,
                        channel: channel(endpoint(), Arc::clone(&link)),
                        link,
                        runtime: Handle::current(),
                    };
                    peers.insert(*node, peer);
                }
            }
        }
        Ok(())
    }

    /// Returns the channel to a known node. It connects on first use.
    #[must_use]
    pub fn channel(&self, node: NodeId) -> Option<Channel> {
        let peers = self.inner.peers.read();
        peers.get(&node).map(|peer| peer.channel.clone())
    }

    /// Returns a separate channel for streams whose readers may stall. On the shared channel they would use up the flow
    /// control window that Raft needs. The connection closes when its last clone is dropped.
    #[must_use]
    pub fn separate_channel(&self, node: NodeId) -> Option<Channel> {
        let peers = self.inner.peers.read();
        let peer = peers.get(&node)?;
        let shared = &peer.link;
        // The caller's threads may be starved, and the other node closes a connection that does not answer its pings.
        let _runtime = peer.runtime.enter();
        // Failures of this channel must not affect the node's state.
        let link = Arc::new(PeerLink {
            tls: Arc::clone(&shared.tls),
            name: shared.name.clone(),
            address: shared.address.clone(),
            resolver: Arc::clone(&shared.resolver),
            state: Arc::new(watch::Sender::new(PeerState::Unknown)),
            reached_since: watch::Sender::new(None),
        });
        let endpoint = endpoint()
            .keep_alive_timeout(SEPARATE_KEEP_ALIVE_TIMEOUT)
            .initial_stream_window_size(SEPARATE_STREAM_WINDOW_BYTES)
            .initial_connection_window_size(SEPARATE_CONNECTION_WINDOW_BYTES);
        Some(channel(endpoint, link))
    }

    /// Returns the result of the last attempt to connect to a node.
    #[must_use]
    pub fn state(&self, node: NodeId) -> PeerState {
        let peers = self.inner.peers.read();
        peers
            .get(&node)
            .map_or(PeerState::Unknown, |peer| *peer.state.borrow())
    }

    /// Returns the time since a node was connected, or `None` unless the last attempt succeeded.
    #[must_use]
    pub fn reached_for(&self, node: NodeId) -> Option<Duration> {
        let peers = self.inner.peers.read();
        let since = peers.get(&node)?.reached_since.borrow();
        since.map(|since| since.elapsed())
    }

    /// Returns the known nodes.
    #[must_use]
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.inner.peers.read().keys().copied().collect()
    }
}

/// The connector and connection state of one node's channel.
struct PeerLink {
    tls: Arc<TlsConfigs>,
    name: ServerName<'static>,
    address: watch::Receiver<String>,
    resolver: Arc<Resolver>,
    state: Arc<watch::Sender<PeerState>>,
    reached_since: watch::Sender<Option<Instant>>,
}

impl PeerLink {
    fn record_attempt(&self, address: &str, error: Option<&std::io::Error>) {
        let (state, since) = match error {
            None => (PeerState::Reached, Some(Instant::now())),
            Some(_) => (PeerState::Unreachable, None),
        };
        self.reached_since.send_replace(since);
        let has_changed = self
            .state
            .send_if_modified(|known| std::mem::replace(known, state) != state);
        if let (true, Some(error)) = (has_changed, error) {
            let node = self.name.to_str();
            tracing::warn!(%node, address, %error, "a node cannot be reached");
        }
    }
}

fn channel(endpoint: Endpoint, link: Arc<PeerLink>) -> Channel {
    let connect = service_fn(move |_uri: Uri| {
        let link = link.clone();
        async move {
            let address = link.address.borrow().clone();
            let connector = TlsConnector::from(link.tls.client());
            let connected = connect(&connector, link.name.clone(), &link.resolver, &address).await;
            link.record_attempt(&address, connected.as_ref().err());
            connected.map(TokioIo::new)
        }
    });
    endpoint.connect_with_connector_lazy(connect)
}

async fn connect(
    connector: &TlsConnector,
    name: ServerName<'static>,
    resolver: &Arc<Resolver>,
    address: &str,
) -> std::io::Result<TlsStream<TcpStream>> {
    let resolved = resolver.resolve(address).await?;
    let connecting = async {
        let stream = TcpStream::connect(resolved.as_slice()).await?;
        stream.set_nodelay(true)?;
        connector.connect(name, stream).await
    };
    let connected = timeout(CONNECT_TIMEOUT, connecting).await;
    connected.unwrap_or_else(|_elapsed| {
        let text = format!("{address} does not respond");
        Err(std::io::Error::new(std::io::ErrorKind::TimedOut, text))
    })
}

fn endpoint() -> Endpoint {
    // The connector chooses the address. This URI only sets the authority of requests.
    Endpoint::from_static("http://node.ringtail")
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
        .keep_alive_while_idle(true)
}

/// Connects a node that has no certificate yet to a node of the ring whose authority has this fingerprint.
///
/// # Errors
/// Fails if the address is invalid or no node of that ring responds there.
#[boxed]
pub async fn admission_channel(address: &str, fingerprint: [u8; 32]) -> Result<Channel, PeerError> {
    let connector = TlsConnector::from(tls::pinned_client(fingerprint)?);
    let name = tls::any_node_server_name()?;
    let target = address.to_owned();
    let connect = service_fn(move |_uri: Uri| {
        let (connector, name, target) = (connector.clone(), name.clone(), target.clone());
        async move {
            connect(&connector, name, &Arc::default(), &target)
                .await
                .map(TokioIo::new)
        }
    });
    endpoint()
        .connect_with_connector(connect)
        .await
        .map_err(|error| PeerError::Address {
            address: address.to_owned(),
            reason: error_chain(&error),
        })
}

/// Opens an authenticated TLS connection to a node without sending anything, so that tests can send arbitrary data as a
/// peer.
///
/// # Errors
/// Fails if the certificates cannot be used or either end rejects the other.
#[boxed]
pub async fn connect_raw(
    credentials: &NodeCredentials,
    node: NodeId,
    address: &str,
) -> Result<impl AsyncRead + AsyncWrite + Unpin, PeerError> {
    let connector = TlsConnector::from(credentials.tls.client());
    let name = tls::server_name(credentials.identity().cluster, node)?;
    connect(&connector, name, &Arc::default(), address)
        .await
        .map_err(|error| PeerError::Address {
            address: address.to_owned(),
            reason: error.to_string(),
        })
}

/// Formats an error with its causes, because the transport's own message has no details.
fn error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

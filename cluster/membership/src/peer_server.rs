//! The gRPC server for other nodes.

use std::{net::TcpListener, time::Duration};

use ringtail_peers::{NodeCredentials, PeerListener};
use tokio::task::JoinHandle;
use tonic::{service::Routes, transport::Server};

use crate::error::{MembershipError, MembershipErrorKind};

/// The keep-alive interval, which detects peers that vanish without closing their connection.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(4);
const STREAM_WINDOW_BYTES: u32 = 8 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 32 << 20;

/// The running peer server. Dropping it stops the server and closes its connections.
pub struct PeerServer {
    task: JoinHandle<()>,
}

impl PeerServer {
    /// Starts serving on a clone of `socket`. The caller's handle keeps the address bound between servers.
    pub fn start(
        socket: &TcpListener,
        credentials: &NodeCredentials,
        routes: Routes,
    ) -> Result<Self, MembershipError> {
        let fail = |error: &dyn std::fmt::Display| {
            MembershipError::new(MembershipErrorKind::Address, format!("peer: {error}"))
        };
        let socket = socket.try_clone().map_err(|error| fail(&error))?;
        let listener = PeerListener::start(socket, credentials).map_err(|error| fail(&error))?;
        let server = Server::builder()
            .http2_keepalive_interval(Some(KEEP_ALIVE_INTERVAL))
            .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
            .initial_stream_window_size(Some(STREAM_WINDOW_BYTES))
            .initial_connection_window_size(Some(CONNECTION_WINDOW_BYTES))
            .add_routes(routes);
        let task = tokio::spawn(async move {
            if let Err(error) = server.serve_with_incoming(listener.into_stream()).await {
                tracing::error!(%error, "the peer server has stopped");
            }
        });
        Ok(Self { task })
    }
}

impl Drop for PeerServer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

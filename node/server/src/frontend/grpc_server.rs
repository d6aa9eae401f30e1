//! The gRPC server for clients.

use std::{io, net::TcpListener, time::Duration};

use futures::{StreamExt as _, future::ready};
use tokio::{sync::oneshot, task::JoinHandle, time::timeout};
use tonic::transport::{Server, server::TcpIncoming};

use super::{
    acceptor::ClientAcceptor,
    grpc_limits::{GrpcMonitor, LimitedRoutes},
    slots::ConnectionSlots,
};

/// The HTTP/2 flow control window of a stream, enough for a few hundred event batches.
const STREAM_WINDOW_BYTES: u32 = 2 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 8 << 20;
/// The maximum number of concurrent calls on one connection. Clients queue further calls.
const CALLS_MAX: u32 = 1_024;

/// A running gRPC server.
pub(super) struct GrpcServer {
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), tonic::transport::Error>>,
}

impl GrpcServer {
    /// Starts serving. A new connection is closed immediately if `connections_max` others have presented a key.
    pub(super) fn start(
        listener: TcpListener,
        acceptor: ClientAcceptor,
        connections_max: usize,
        routes: LimitedRoutes,
    ) -> io::Result<Self> {
        listener.set_nonblocking(true)?;
        let streams = TcpIncoming::from(tokio::net::TcpListener::from_std(listener)?);
        let (slots, limits) = (ConnectionSlots::new(connections_max), routes.limits.clone());
        let admitted = streams.filter_map(move |stream| {
            let slot = slots.acquire();
            let monitor = slot.map(|slot| GrpcMonitor::new(limits.clone(), slot));
            ready(monitor.map(|monitor| stream.map(|stream| (stream, monitor))))
        });
        let (stop, stopped) = oneshot::channel::<()>();
        let server = Server::builder()
            .initial_stream_window_size(Some(STREAM_WINDOW_BYTES))
            .initial_connection_window_size(Some(CONNECTION_WINDOW_BYTES))
            .max_concurrent_streams(CALLS_MAX)
            .serve_with_incoming_shutdown(routes, acceptor.connections(admitted), async {
                // An error means that the sender was dropped, which also requests a shutdown.
                let _ = stopped.await;
            });
        Ok(Self {
            stop,
            task: tokio::spawn(server),
        })
    }

    /// Stops accepting connections and waits up to `drain` for in-flight calls.
    pub(super) async fn stop(self, drain: Duration) {
        // The receiver is gone if the server has already stopped.
        let _ = self.stop.send(());
        let abort = self.task.abort_handle();
        if timeout(drain, self.task).await.is_err() {
            abort.abort();
        }
    }
}

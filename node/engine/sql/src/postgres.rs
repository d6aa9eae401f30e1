//! The Postgres protocol. `pgwire` encodes and decodes the messages. The message flow is implemented here, because
//! every step needs a limit and a statement must end when its client disconnects.

pub(crate) mod cancel;
mod command;
mod connection;
mod copy;
mod extended;
mod handshakes;
mod parameter_types;
mod prepare;
mod session;
mod startup;
mod time_zone;
mod values;
mod wire;

use std::{sync::Arc, time::Duration};

use ringtail_peers::UnauthenticatedConnections;
use ringtail_runtime::pause_for_urgent;
use tokio::{net::TcpListener, time::sleep};
use tokio_rustls::TlsAcceptor;

use crate::engine::EngineState;
use handshakes::{HANDSHAKES_MAX, HandshakeSlot};
use startup::PostgresAcceptor;

/// The delay after `accept` fails for lack of system resources.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) async fn serve(
    shared: Arc<EngineState>,
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
) {
    let acceptor = Arc::new(PostgresAcceptor::new(shared, tls));
    let handshakes = UnauthenticatedConnections::new(HANDSHAKES_MAX);
    loop {
        pause_for_urgent();
        let Ok((socket, from)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let slot = HandshakeSlot::new(handshakes.add(from.ip()));
        let acceptor = Arc::clone(&acceptor);
        tokio::spawn(async move {
            if let Err(error) = acceptor.serve_connection(socket, from.ip(), slot).await {
                tracing::debug!(%error, "Postgres connection closed with an error");
            }
        });
    }
}

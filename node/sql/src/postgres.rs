//! The Postgres protocol. `pgwire` encodes and decodes the messages. The message flow is implemented here, because
//! every step needs a limit and a statement must end when its client disconnects.

mod command;
mod connection;
mod copy;
mod extended;
mod parameter_types;
mod prepare;
mod session;
mod startup;
mod time_zone;
mod values;
mod wire;

use std::{sync::Arc, time::Duration};

use ringtail_runtime::pause_for_urgent;
use tokio::{net::TcpListener, sync::Semaphore, time::sleep};
use tokio_rustls::TlsAcceptor;

use crate::{engine::EngineState, error::SqlErrorKind};
use startup::PostgresAcceptor;

/// The maximum number of connections per node, including unauthenticated ones.
const CONNECTIONS_MAX: usize = 512;
/// The delay after `accept` fails for lack of system resources.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) async fn serve(
    shared: Arc<EngineState>,
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
) {
    let acceptor = Arc::new(PostgresAcceptor::new(shared, tls));
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        pause_for_urgent();
        let Ok((socket, from)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let Ok(permit) = Arc::clone(&slots).try_acquire_owned() else {
            let message = format!("this node already has {CONNECTIONS_MAX} connections");
            wire::reject(socket, &SqlErrorKind::Overloaded.error(message));
            continue;
        };
        let acceptor = Arc::clone(&acceptor);
        tokio::spawn(async move {
            if let Err(error) = acceptor.serve_connection(socket, from.ip()).await {
                tracing::debug!(%error, "Postgres connection closed with an error");
            }
            drop(permit);
        });
    }
}

//! The Postgres protocol. `pgwire` reads and writes its messages; the conversation is ours, because each step of it has a
//! limit, and a statement has to end when its client leaves.

mod command;
mod connection;
mod extended;
mod session;
mod startup;
mod values;
mod wire;

use std::{sync::Arc, time::Duration};

use ringtail_runtime::pause_for_urgent;
use tokio::{net::TcpListener, sync::Semaphore, time::sleep};
use tokio_rustls::TlsAcceptor;

use crate::{engine::Shared, error::Kind};
use startup::Door;

/// Of a node, with those that have not said their password yet.
const CONNECTIONS_MAX: usize = 512;
/// After the system had no room for a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

pub(crate) async fn serve(shared: Arc<Shared>, listener: TcpListener, tls: Option<TlsAcceptor>) {
    let door = Arc::new(Door::new(shared, tls));
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        pause_for_urgent();
        let Ok((socket, from)) = listener.accept().await else {
            sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let Ok(place) = Arc::clone(&places).try_acquire_owned() else {
            let full = format!("this node has {CONNECTIONS_MAX} connections already");
            wire::turn_away(socket, &Kind::Overloaded.error(full));
            continue;
        };
        let door = Arc::clone(&door);
        tokio::spawn(async move {
            if let Err(error) = door.receive(socket, from.ip()).await {
                tracing::debug!(%error, "a Postgres connection has ended");
            }
            drop(place);
        });
    }
}

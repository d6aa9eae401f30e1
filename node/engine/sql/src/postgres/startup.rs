//! Connection startup: negotiates TLS, checks the database name and authenticates the key given as the password.

use std::{net::IpAddr, sync::Arc};

use futures::TryStreamExt as _;
use pgwire::{
    api::ClientInfo as _,
    messages::{
        PgWireBackendMessage as Backend, PgWireFrontendMessage as Frontend,
        startup::{Authentication, BackendKeyData, NegotiateProtocolVersion, SecretKey, Startup},
    },
    tokio::server::negotiate_tls,
};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use super::{
    connection::Connection,
    handshakes::HandshakeSlot,
    session::PostgresSession,
    wire::{self, MessageReader, MessageWriter},
};
use crate::{
    SqlCaller,
    catalog::DATABASE,
    engine::EngineState,
    error::{Result, SqlErrorKind},
};

/// Protocol version 3.0 in its wire encoding.
const PROTOCOL: i32 = 3 << 16;

/// Accepts and authenticates the Postgres connections of a node.
pub(super) struct PostgresAcceptor {
    shared: Arc<EngineState>,
    tls: Option<TlsAcceptor>,
}

/// Counts an authenticated connection against its caller's quota until it is dropped.
struct ConnectionPermit {
    _share: Box<dyn Send + Sync>,
}

impl ConnectionPermit {
    fn new(caller: &dyn SqlCaller) -> Result<Self> {
        let share = caller.admit_connection()?;
        metrics::gauge!("ringtail_sql_connections").increment(1);
        Ok(Self { _share: share })
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        metrics::gauge!("ringtail_sql_connections").decrement(1);
    }
}

impl PostgresAcceptor {
    pub(super) fn new(shared: Arc<EngineState>, tls: Option<TlsAcceptor>) -> Self {
        Self { shared, tls }
    }

    /// Serves a connection until it closes.
    pub(super) async fn serve_connection(
        &self,
        socket: TcpStream,
        from: IpAddr,
        mut slot: HandshakeSlot,
    ) -> Result<()> {
        let is_local = from.to_canonical().is_loopback() || from == socket.local_addr()?.ip();
        let negotiated = slot.run(negotiate_tls::<()>(socket, self.tls.clone()));
        let Some(socket) = negotiated.await?? else {
            return Ok(());
        };
        let (is_secure, socket) = (socket.is_secure() || is_local, socket.into_parts());
        let write_timeout = self.shared.options.duration_max;
        let (mut reader, mut writer) = wire::open(socket.io, socket.read_buf, write_timeout);
        let handshake = self.handshake(&mut reader, &mut writer, is_secure);
        let authenticated = slot.run(handshake).await;
        drop(slot);
        let (session, _permit) = match authenticated.flatten() {
            Ok(Some(authenticated)) => authenticated,
            Ok(None) => return Ok(()),
            Err(error) => return writer.send_fatal(&error).await,
        };
        let registration = self.shared.cancels.register(self.shared.ring.node)?;
        let (process, secret) = registration.key;
        writer
            .enqueue(Backend::Authentication(Authentication::Ok))
            .await?;
        let key = BackendKeyData::new(process, SecretKey::I32(secret));
        writer.enqueue(Backend::BackendKeyData(key)).await?;
        let connection = Connection::new(Arc::clone(&self.shared), session, writer);
        connection.run(reader, &registration.signal).await
    }

    /// Performs the startup handshake. Returns `None` if the client only sends a cancel request, or disconnects to
    /// prompt for the password.
    async fn handshake(
        &self,
        reader: &mut MessageReader,
        writer: &mut MessageWriter,
        is_secure: bool,
    ) -> Result<Option<(PostgresSession, ConnectionPermit)>> {
        let startup = match reader.try_next().await? {
            Some(Frontend::Startup(startup)) => startup,
            Some(Frontend::CancelRequest(request)) => {
                if let Some(secret) = request.secret_key.as_i32() {
                    let (cancels, ring) = (&self.shared.cancels, &self.shared.ring);
                    cancels.cancel_in_ring(ring, (request.pid, secret)).await;
                }
                return Ok(None);
            }
            _ => return Ok(None),
        };
        if self.tls.is_some() && !is_secure {
            return Err(SqlErrorKind::Unauthenticated
                .error("this node accepts keys only over TLS; connect with sslmode=require"));
        }
        check_database(&startup)?;
        let names = startup.parameters.keys();
        let extensions: Vec<String> = names
            .filter(|name| name.starts_with("_pq_."))
            .cloned()
            .collect();
        if startup.protocol_number_minor > 0 || !extensions.is_empty() {
            let older = NegotiateProtocolVersion::new(PROTOCOL, extensions);
            writer
                .enqueue(Backend::NegotiateProtocolVersion(older))
                .await?;
        }
        // Keys are stored hashed, which rules out challenge-response authentication.
        writer
            .enqueue(Backend::Authentication(Authentication::CleartextPassword))
            .await?;
        writer.flush().await?;
        let Some(Frontend::PasswordMessageFamily(password)) = reader.try_next().await? else {
            return Ok(None);
        };
        let caller = self.authenticate(&password.into_password()?.password)?;
        let permit = ConnectionPermit::new(&*caller)?;
        Ok(Some((
            PostgresSession::new(caller, &startup.parameters),
            permit,
        )))
    }

    /// Checks the password. Wrong ones do not block their address, because clients behind a proxy share it.
    fn authenticate(&self, password: &str) -> Result<Arc<dyn SqlCaller>> {
        self.shared
            .ring
            .host
            .caller(password.trim())
            .map_err(|error| {
                SqlErrorKind::Unauthenticated.error(format!(
                    "the password must be a key with read access: {error}"
                ))
            })
    }
}

fn check_database(startup: &Startup) -> Result<()> {
    match startup.parameters.get("database").map(String::as_str) {
        None | Some("" | DATABASE) => Ok(()),
        Some(other) => Err(SqlErrorKind::NoDatabase.error(format!(
            "database {other:?} does not exist; connect to {DATABASE}"
        ))),
    }
}

//! From a new connection to a caller: TLS, the database's name, and a key as the password.

use std::{collections::HashMap, net::IpAddr, sync::Arc, time::Duration};

use futures::TryStreamExt as _;
use parking_lot::Mutex;
use pgwire::{
    api::ClientInfo as _,
    messages::{
        PgWireBackendMessage as Backend, PgWireFrontendMessage as Frontend,
        startup::{Authentication, BackendKeyData, NegotiateProtocolVersion, SecretKey, Startup},
    },
    tokio::server::negotiate_tls,
};
use quick_cache::sync::Cache;
use tokio::{
    net::TcpStream,
    sync::Notify,
    time::{Instant, timeout_at},
};
use tokio_rustls::TlsAcceptor;

use super::{
    connection::Connection,
    session::Session,
    wire::{self, Incoming, Outgoing},
};
use crate::{
    Caller,
    catalog::DATABASE,
    engine::Shared,
    error::{Kind, Result},
    limits::Place,
};

/// From the connection until the password.
const STARTUP_WAIT_MAX: Duration = Duration::from_secs(30);
/// After so many wrong passwords from an address, none is looked at until the pause is over.
const FAILURES_MAX: u32 = 10;
const FAILURES_PAUSE: Duration = Duration::from_secs(30);
const FAILING_ADDRESSES_MAX: usize = 10_000;
/// Version 3.0, as the protocol writes it.
const PROTOCOL: i32 = 3 << 16;

/// What the connections of a node share.
pub(super) struct Door {
    shared: Arc<Shared>,
    tls: Option<TlsAcceptor>,
    /// How many wrong passwords came, and when the first did.
    failures: Cache<IpAddr, (u32, Instant)>,
    /// By the two numbers with which a client cancels.
    cancels: Mutex<HashMap<(i32, i32), Arc<Notify>>>,
}

/// A connection's entry among those that can be cancelled.
struct Cancellable<'a> {
    door: &'a Door,
    key: (i32, i32),
    signal: Arc<Notify>,
}

impl Door {
    pub(super) fn new(shared: Arc<Shared>, tls: Option<TlsAcceptor>) -> Self {
        Self {
            shared,
            tls,
            failures: Cache::new(FAILING_ADDRESSES_MAX),
            cancels: Mutex::default(),
        }
    }

    /// Serves a connection to its end.
    pub(super) async fn receive(&self, socket: TcpStream, from: IpAddr) -> Result<()> {
        let is_near = from.to_canonical().is_loopback() || from == socket.local_addr()?.ip();
        let until = Instant::now() + STARTUP_WAIT_MAX;
        let late =
            |_| Kind::Protocol.error(format!("no password came within {STARTUP_WAIT_MAX:?}"));
        let negotiated = timeout_at(until, negotiate_tls::<()>(socket, self.tls.clone())).await;
        let Some(socket) = negotiated.map_err(late)?? else {
            return Ok(());
        };
        let (is_secure, socket) = (socket.is_secure() || is_near, socket.into_parts());
        let patience = self.shared.options.duration_max;
        let (mut incoming, mut outgoing) = wire::open(socket.io, socket.read_buf, patience);
        let greeting = self.greet(&mut incoming, &mut outgoing, from, is_secure);
        let greeted = timeout_at(until, greeting).await.map_err(late);
        let (session, _place) = match greeted.flatten() {
            Ok(Some(greeted)) => greeted,
            Ok(None) => return Ok(()),
            Err(error) => return outgoing.end(&error).await,
        };
        let cancellable = Cancellable::new(self)?;
        let (process, secret) = cancellable.key;
        outgoing
            .put(Backend::Authentication(Authentication::Ok))
            .await?;
        let key = BackendKeyData::new(process, SecretKey::I32(secret));
        outgoing.put(Backend::BackendKeyData(key)).await?;
        let connection = Connection::new(Arc::clone(&self.shared), session, outgoing);
        connection.converse(incoming, &cancellable.signal).await
    }

    /// None when the client only cancels, or leaves to ask somebody for the password.
    async fn greet(
        &self,
        incoming: &mut Incoming,
        outgoing: &mut Outgoing,
        from: IpAddr,
        is_secure: bool,
    ) -> Result<Option<(Session, Place)>> {
        let startup = match incoming.try_next().await? {
            Some(Frontend::Startup(startup)) => startup,
            Some(Frontend::CancelRequest(request)) => {
                let key = request
                    .secret_key
                    .as_i32()
                    .map(|secret| (request.pid, secret));
                let signal = key.and_then(|key| self.cancels.lock().get(&key).cloned());
                signal.inspect(|signal| signal.notify_waiters());
                return Ok(None);
            }
            _ => return Ok(None),
        };
        if self.tls.is_some() && !is_secure {
            return Err(Kind::Unauthenticated
                .error("this node takes keys only over TLS: say sslmode=require"));
        }
        check_database(&startup)?;
        if startup.protocol_number_minor > 0 {
            let older = NegotiateProtocolVersion::new(PROTOCOL, Vec::new());
            outgoing
                .put(Backend::NegotiateProtocolVersion(older))
                .await?;
        }
        // Keys are stored hashed, which rules out the protocol's challenges.
        outgoing
            .put(Backend::Authentication(Authentication::CleartextPassword))
            .await?;
        outgoing.flush().await?;
        let Some(Frontend::PasswordMessageFamily(password)) = incoming.try_next().await? else {
            return Ok(None);
        };
        let caller = self.caller(&password.into_password()?.password, from)?;
        let place = self.shared.shares.connect(caller.key())?;
        Ok(Some((Session::new(caller, &startup.parameters), place)))
    }

    fn caller(&self, password: &str, from: IpAddr) -> Result<Arc<dyn Caller>> {
        let recent = self.failures.get(&from);
        let recent = recent.filter(|(_, first)| first.elapsed() < FAILURES_PAUSE);
        let (failures, first) = recent.unwrap_or((0, Instant::now()));
        if failures >= FAILURES_MAX {
            return Err(Kind::Overloaded.error(format!(
                "{FAILURES_MAX} wrong passwords came from this address: try again in {FAILURES_PAUSE:?}"
            )));
        }
        self.shared
            .ring
            .host
            .caller(password.trim())
            .map_err(|error| {
                self.failures.insert(from, (failures + 1, first));
                Kind::Unauthenticated.error(format!(
                    "the password has to be a key that may read: {error}"
                ))
            })
    }
}

fn check_database(startup: &Startup) -> Result<()> {
    match startup.parameters.get("database").map(String::as_str) {
        None | Some("" | DATABASE) => Ok(()),
        Some(other) => Err(Kind::NoDatabase.error(format!(
            "there is no database {other:?}: it is called {DATABASE}"
        ))),
    }
}

impl<'a> Cancellable<'a> {
    fn new(door: &'a Door) -> Result<Self> {
        let random = getrandom::u64().map_err(|error| Kind::Internal.error(error))?;
        let key = ((random >> 33) as i32, random as i32);
        let signal = Arc::new(Notify::new());
        door.cancels.lock().insert(key, Arc::clone(&signal));
        Ok(Self { door, key, signal })
    }
}

impl Drop for Cancellable<'_> {
    fn drop(&mut self) {
        self.door.cancels.lock().remove(&self.key);
    }
}

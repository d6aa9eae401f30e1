//! The connection to the servers, with background connecting, retries and a circuit breaker.

use std::{
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use parking_lot::Mutex;
use ringtail_proto::{SiteGeneration, SiteId};
use ringtail_runtime::{Backoff, Breaker, boxed};
use scylla::client::session::Session;
use tokio::{runtime::Handle, sync::watch, task::AbortHandle};
use uuid::Uuid;

use super::{
    CassandraOptions, MirrorError, MirrorReader, MirrorWriter, schema,
    session::{connect, user},
    statements::PreparedStatements,
};

/// The number of consecutive failures that opens the circuit breaker.
const FAILURES_MAX: u32 = 5;
/// The breaker's cooldown. The maximum is short, because one probe per second costs nothing and a longer cooldown
/// delays recovery.
const BREAKER_COOLDOWN: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(1));
/// The delay between attempts.
const RETRY: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(3));

/// The mirror of a cluster's checkpoints in ScyllaDB or Cassandra. Clones share the session, the breaker and the limits.
#[derive(Clone)]
pub struct Mirror {
    link: Arc<MirrorLink>,
    /// Aborts the connection attempts when the last clone is dropped.
    _connecting: Arc<StopOnDrop>,
}

/// The state of the connection to the servers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MirrorState {
    /// There is no session yet, and connection attempts continue.
    Connecting {
        /// The error of the last attempt.
        last_error: Option<MirrorError>,
    },
    /// The servers respond to requests.
    Up,
    /// The circuit breaker is open and admits only occasional probes.
    Paused {
        /// The error of the last request.
        last_error: Option<MirrorError>,
    },
}

pub(super) struct MirrorLink {
    pub(super) options: CassandraOptions,
    /// The cluster that must own the keyspace. `None` for a read-only mirror, which accepts any owner.
    cluster: Option<Uuid>,
    connection: OnceLock<MirrorConnection>,
    /// True once the first connection attempt has succeeded or failed.
    has_tried: watch::Sender<bool>,
    started: Instant,
    breaker: Mutex<Breaker>,
    last_error: Mutex<Option<MirrorError>>,
}

/// A session whose keyspace was checked.
#[derive(Clone)]
pub(super) struct MirrorConnection {
    pub(super) session: Arc<Session>,
    pub(super) statements: Arc<PreparedStatements>,
}

struct StopOnDrop(Option<AbortHandle>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        if let Some(task) = &self.0 {
            task.abort();
        }
    }
}

impl Mirror {
    /// Makes one attempt to connect, and checks the keyspace, tables, owner and permissions.
    ///
    /// # Errors
    /// Returns a distinct [`MirrorError`] variant for each reason the keyspace cannot be used.
    #[boxed]
    pub async fn open(options: CassandraOptions, cluster: Uuid) -> Result<Self, MirrorError> {
        let link = Arc::new(MirrorLink::new(options, Some(cluster)));
        link.open().await?;
        Ok(Self::new(link, None))
    }

    /// Makes one attempt to connect for reading, regardless of which ring owns the keyspace. Writes nothing.
    ///
    /// # Errors
    /// See [`Self::open`].
    #[boxed]
    pub async fn open_to_read(options: CassandraOptions) -> Result<Self, MirrorError> {
        let link = Arc::new(MirrorLink::new(options, None));
        link.open().await?;
        Ok(Self::new(link, None))
    }

    /// Returns immediately and keeps connecting in the background, so that unavailable servers do not prevent a node
    /// from starting. Until it is connected, requests fail with the last connection error.
    #[must_use]
    pub fn start(options: CassandraOptions, cluster: Uuid, runtime: &Handle) -> Self {
        let link = Arc::new(MirrorLink::new(options, Some(cluster)));
        let task = runtime.spawn(connect_until_done(link.clone()));
        Self::new(link, Some(task.abort_handle()))
    }

    fn new(link: Arc<MirrorLink>, connecting: Option<AbortHandle>) -> Self {
        Self {
            link,
            _connecting: Arc::new(StopOnDrop(connecting)),
        }
    }

    /// Returns the state of the connection.
    #[must_use]
    pub fn state(&self) -> MirrorState {
        self.link.state()
    }

    /// Waits until the first connection attempt has succeeded or failed. Before that, requests fail even if the servers
    /// are healthy.
    #[boxed]
    pub async fn wait_for_first_attempt(&self) {
        let mut has_tried = self.link.has_tried.subscribe();
        // The sender lives as long as the link.
        let _ = has_tried.wait_for(|has_tried| *has_tried).await;
    }

    /// Sends a trivial query, so that an outage is detected even without traffic.
    ///
    /// # Errors
    /// Fails if the servers do not respond.
    #[boxed]
    pub async fn ping(&self) -> Result<(), MirrorError> {
        let unused_site = SiteGeneration::first(SiteId(0));
        self.reader().written_index(unused_site).await.map(drop)
    }

    /// Removes the tables of earlier schema versions. No node that uses them may remain in the ring.
    ///
    /// # Errors
    /// Fails if the servers reject the request or do not respond.
    #[boxed]
    pub async fn remove_old_tables(&self) -> Result<(), MirrorError> {
        let (options, cluster) = (&self.link.options, self.link.cluster);
        let remove = |connection: MirrorConnection| async move {
            schema::remove_old_tables(&connection.session, options).await?;
            match cluster {
                Some(cluster) => schema::write_marker(&connection.session, options, cluster).await,
                None => Ok(()),
            }
        };
        self.link.call(remove).await
    }

    /// Returns a writer for the mirror.
    #[must_use]
    pub fn writer(&self) -> MirrorWriter {
        MirrorWriter::new(self.clone())
    }

    /// Returns a reader for the mirror.
    #[must_use]
    pub fn reader(&self) -> MirrorReader {
        MirrorReader::new(self.clone())
    }

    pub(super) const fn link(&self) -> &Arc<MirrorLink> {
        &self.link
    }
}

async fn connect_until_done(link: Arc<MirrorLink>) {
    let mut failures = 0;
    while let Err(error) = link.open().await {
        failures += 1;
        // Log the first failure and every tenth one after it.
        if failures % 10 == 1 {
            tracing::warn!(%error, failures, "cannot connect to the mirror; retrying");
        }
        tokio::time::sleep(RETRY.after_with_jitter(failures, rand::random())).await;
    }
    tracing::info!(keyspace = %link.options.keyspace, "connected to the mirror");
}

impl MirrorLink {
    fn new(options: CassandraOptions, cluster: Option<Uuid>) -> Self {
        // The driver tries other servers within the request timeout, so twice that is enough for a probe.
        let probe_timeout = options.request_timeout * 2;
        Self {
            options,
            cluster,
            connection: OnceLock::new(),
            has_tried: watch::Sender::new(false),
            started: Instant::now(),
            breaker: Mutex::new(Breaker::new(FAILURES_MAX, BREAKER_COOLDOWN, probe_timeout)),
            last_error: Mutex::default(),
        }
    }

    async fn open(&self) -> Result<(), MirrorError> {
        let opened = self.connect().await;
        let opened = self.record_connect_result(opened);
        self.has_tried.send_replace(true);
        opened
    }

    fn record_connect_result(
        &self,
        opened: Result<MirrorConnection, MirrorError>,
    ) -> Result<(), MirrorError> {
        match opened {
            Ok(connection) => {
                let _ = self.connection.set(connection);
                *self.last_error.lock() = None;
                metrics::gauge!("ringtail_mirror_connected").set(1.0);
                Ok(())
            }
            Err(error) => {
                metrics::gauge!("ringtail_mirror_connected").set(0.0);
                self.record_error(&error);
                Err(error)
            }
        }
    }

    async fn connect(&self) -> Result<MirrorConnection, MirrorError> {
        let session = connect(&self.options).await?;
        match self.cluster {
            Some(cluster) => schema::check(&session, &self.options, cluster).await?,
            None => schema::check_to_read(&session, &self.options).await?,
        }
        let statements = PreparedStatements::prepare(&session, &self.options).await?;
        Ok(MirrorConnection {
            session: Arc::new(session),
            statements: Arc::new(statements),
        })
    }

    fn state(&self) -> MirrorState {
        let last_error = self.last_error.lock().clone();
        if self.connection.get().is_none() {
            return MirrorState::Connecting { last_error };
        }
        if self.breaker.lock().is_closed() {
            MirrorState::Up
        } else {
            MirrorState::Paused { last_error }
        }
    }

    /// Returns the user name for error messages.
    pub(super) fn user(&self) -> &str {
        user(&self.options)
    }

    /// Makes a request and retries it while the servers do not respond, up to `attempts_max` attempts. Requests are
    /// idempotent, so one with an unknown outcome can be repeated.
    pub(super) async fn call<T, F>(
        &self,
        request: impl Fn(MirrorConnection) -> F,
    ) -> Result<T, MirrorError>
    where
        F: Future<Output = Result<T, MirrorError>>,
    {
        let mut attempts = 0;
        loop {
            attempts += 1;
            let outcome = match self.admit() {
                Ok(connection) => {
                    let outcome = request(connection).await;
                    self.record_outcome(&outcome);
                    outcome
                }
                Err(error) => return Err(error),
            };
            match outcome {
                Err(error) if error.is_outage() && attempts < self.options.attempts_max => {
                    tokio::time::sleep(RETRY.after_with_jitter(attempts, rand::random())).await;
                }
                outcome => return outcome,
            }
        }
    }

    fn admit(&self) -> Result<MirrorConnection, MirrorError> {
        let Some(connection) = self.connection.get() else {
            return Err(self.last_error.lock().clone().unwrap_or_else(|| {
                let message = "no connection was made yet".to_owned();
                MirrorError::NoResponse { message }
            }));
        };
        let admitted = self.breaker.lock().admit(self.started.elapsed());
        admitted.map_err(|retry_after| MirrorError::Paused {
            retry_after: retry_after.max(Duration::from_millis(1)),
            message: match self.last_error.lock().as_ref() {
                Some(error) => error.to_string(),
                None => "no failure is known".to_owned(),
            },
        })?;
        Ok(connection.clone())
    }

    fn record_outcome<T>(&self, outcome: &Result<T, MirrorError>) {
        if let Err(error) = outcome {
            self.record_error(error);
        }
        let mut breaker = self.breaker.lock();
        match outcome {
            Err(error) if error.is_outage() => {
                breaker.failed(self.started.elapsed(), rand::random());
            }
            // A rejection shows that the servers are responding.
            _ => breaker.succeeded(),
        }
        metrics::gauge!("ringtail_mirror_breaker").set(breaker.gauge());
    }

    fn record_error(&self, error: &MirrorError) {
        metrics::counter!("ringtail_mirror_errors_total", "error" => error.name()).increment(1);
        *self.last_error.lock() = Some(error.clone());
    }
}

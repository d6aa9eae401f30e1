//! `ringtail serve`: start, be ready, stop.

use std::{
    io::{self, Write as _},
    net::{SocketAddr, TcpListener},
    path::Path,
    sync::Arc,
    time::Duration,
};

use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_checkpoint::DiskFreeSpace;
use ringtail_gateway::Salts;
use ringtail_membership::{
    NodeLifecycle, JoinOptions, LifecycleState, check_advertised, check_same_ring,
    data_directory::{ServingAddresses, DataDirectory, LockedDirectory, require_data, spooled_files},
};
use serde_json::json;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::{
    certificate::Certificate,
    config::{self, Config, Layers, Loaded, Stranger, WITHOUT_MEANING},
    disk_watch,
    exit::{ExitKind, ExitError, exit_error},
    file_limit,
    frontend::{Frontend, Listeners, start_replaying},
    notify::{READY, STOPPING, notify},
    reloading::Reloading,
    sql,
    telemetry::{self, Logging},
    wiring::Node,
};

/// Runs a node until a signal or a failure of its disk ends it.
pub(crate) fn serve(
    layers: Layers,
    loaded: Loaded,
    join: Option<JoinOptions>,
) -> Result<(), ExitError> {
    let config = loaded.config;
    let logging = Logging::start(&config.log, config.log_format)?;
    check_strangers(&loaded.strangers, &config)?;
    for key in WITHOUT_MEANING {
        if let Some(origin) = loaded.origins.get(key) {
            tracing::warn!(
                key,
                origin,
                "this setting has no meaning any more and can go"
            );
        }
    }
    // What they name is missed before anything is made on the disk.
    config::mirror::options(&config)?;
    config::forecast::open(&config)?;
    let certificate = Certificate::open(&config)?;
    let metrics = telemetry::start_metrics()?;
    let threads = config.threads;
    let system = actix_rt::System::with_tokio_rt(move || {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads)
            .enable_all()
            .build()
            .expect("the system gives threads to a starting process")
    });
    let (data, reserve_bytes) = (config.data_directory.clone(), config.disk_reserve_bytes);
    let ended = system.block_on(async {
        let reloading = Reloading {
            layers,
            config: config.clone(),
            logging,
            certificate: certificate.clone(),
        };
        reloading.start()?;
        run(config, certificate, join, metrics).await
    });
    ended.map_err(|error| match error.exit {
        ExitKind::Removed => with_spool(error, &data),
        _ => disk_watch::blame(error, &DiskFreeSpace::new(data), reserve_bytes),
    })
}

/// What a node has acknowledged and could not hand on before it left only a person can bring to the ring.
fn with_spool(error: ExitError, data: &Path) -> ExitError {
    let left = match spooled_files(data) {
        Ok((_, 0)) => "no events wait in its spool".to_owned(),
        Ok((spool, files)) => format!(
            "acknowledged events wait in {files} files: stop a node of the ring, copy {}/*.spool into its spool, and \
             start it",
            spool.display()
        ),
        Err(error) => error.to_string(),
    };
    ExitError::new(error.exit, format!("{error}; {left}"))
}

/// Tells of variables that set nothing. A misspelt `RINGTAIL_REQUIRES_DATA` is meant to keep a new ring from being made, so
/// it does; all others may be somebody else's.
fn check_strangers(strangers: &[Stranger], config: &Config) -> Result<(), ExitError> {
    let mut misspelt = strangers.iter().filter(|stranger| stranger.requires_data());
    if let Some(misspelt) = misspelt.next()
        && require_data(&config.data_directory).is_err()
    {
        let directory = config.data_directory.display();
        let message = format!(
            "{misspelt} sets nothing, and {directory} holds no data of a node: no new ring is made"
        );
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    if !strangers.is_empty() {
        let names: Vec<String> = strangers.iter().map(ToString::to_string).collect();
        tracing::warn!(variables = names.join(", "), "these set nothing");
    }
    Ok(())
}

async fn run(
    config: Config,
    certificate: Option<Arc<Certificate>>,
    join: Option<JoinOptions>,
    metrics: PrometheusHandle,
) -> Result<(), ExitError> {
    let mut signals = Signals::listen()?;
    let connections_max = file_limit::raise();
    if config.requires_data {
        require_data(&config.data_directory).map_err(exit_error)?;
    }
    let unclaimed = LockedDirectory::open(&config.data_directory).map_err(exit_error)?;
    let http = bind("http", config.http_address)?;
    let grpc = bind("grpc", config.grpc_address)?;
    let peer = bind_peer(&config)?;
    let postgres = bind_postgres(&config)?;
    let postgres_address = postgres.as_ref().map(address_of).transpose()?;
    let addresses = ServingAddresses {
        http: address_of(&http)?,
        grpc: address_of(&grpc)?,
        peer: match config.peer_advertised.as_str() {
            "" => address_of(&peer)?,
            advertised => advertised.to_owned(),
        },
    };
    let data = claim(unclaimed, join, &addresses).await?;
    let health = Arc::new(NodeLifecycle::default());
    let replaying = start_replaying(&http, &health, &metrics, certificate.as_ref())?;
    let opening = async {
        let free = DiskFreeSpace::new(config.data_directory.clone());
        disk_watch::wait_to_start(&free, config.disk_reserve_bytes).await;
        Node::open(&config, &data, &addresses, &peer, &health, metrics).await
    };
    let opened = tokio::select! {
        node = opening => node,
        () = signals.received() => return Ok(()),
    };
    let node = opened?;
    let drain = Duration::from_secs(config.drain_seconds_max);
    let ready = tokio::select! {
        ready = ready_or_failed(&node, &data) => ready.map(|()| true),
        () = signals.received() => Ok(false),
    };
    // Nobody reaches the node before it knows what the ring knows.
    replaying.end().await;
    if !matches!(ready, Ok(true)) {
        health.advance(LifecycleState::Draining);
        node.stop(drain).await;
        return ready.map(drop);
    }
    let listeners = Listeners {
        http,
        grpc,
        postgres,
        connections_max,
        certificate,
    };
    let frontend = Frontend::start(&config, &node, listeners)?;
    let ended = tokio::select! {
        ended = serve_until_failed(&node, &data, &addresses, postgres_address.as_deref()) => ended,
        () = signals.received() => Ok(()),
    };
    // Load balancers are told first; what still comes in is answered until leaders are elsewhere.
    health.advance(LifecycleState::Draining);
    notify(STOPPING);
    if ended.is_ok() {
        node.hand_over(drain).await;
    }
    node.close_streams().await;
    frontend.stop(drain).await;
    node.stop(drain).await;
    ended
}

/// The directory of this node, which joins a ring first if it was told to and belongs to none yet.
async fn claim(
    unclaimed: LockedDirectory,
    join: Option<JoinOptions>,
    addresses: &ServingAddresses,
) -> Result<DataDirectory, ExitError> {
    let claimed = match (unclaimed.identity().map_err(exit_error)?, join) {
        (None, Some(options)) => {
            check_advertised(&addresses.peer).map_err(exit_error)?;
            ringtail_membership::join(unclaimed, &options, addresses, Salts::initialize_from)
                .await
                .map_err(exit_error)?
        }
        (Some(identity), Some(options)) => {
            check_same_ring(&unclaimed, &identity, &options).map_err(exit_error)?;
            tracing::info!(node = %identity.node, "a node of a ring already, the join token is left alone");
            unclaimed
        }
        (_, None) => unclaimed,
    };
    claimed.into_data_directory().map_err(exit_error)
}

/// Ends when the node is ready, or cannot become so.
async fn ready_or_failed(node: &Node, data: &DataDirectory) -> Result<(), ExitError> {
    tokio::select! {
        ready = node.become_ready(data) => ready,
        failure = node.failed() => Err(failed(node, failure)),
    }
}

/// Says where the node serves; ends only when it cannot go on.
async fn serve_until_failed(
    node: &Node,
    data: &DataDirectory,
    addresses: &ServingAddresses,
    postgres: Option<&str>,
) -> Result<(), ExitError> {
    data.write_addresses(addresses).map_err(exit_error)?;
    announce(addresses, postgres, data);
    notify(READY);
    Err(failed(node, node.failed().await))
}

fn failed(node: &Node, failure: ExitError) -> ExitError {
    node.health.advance(LifecycleState::Failed);
    failure
}

/// The signals that end a node in order.
struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    fn listen() -> Result<Self, ExitError> {
        let listen = |kind| signal(kind).map_err(ExitError::failure);
        Ok(Self {
            terminate: listen(SignalKind::terminate())?,
            interrupt: listen(SignalKind::interrupt())?,
        })
    }

    async fn received(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}

/// One line of JSON on stdout for programs, and three on stderr for people: the node is ready.
fn announce(addresses: &ServingAddresses, postgres: Option<&str>, data: &DataDirectory) {
    let ServingAddresses { http, grpc, peer } = addresses;
    let version = env!("CARGO_PKG_VERSION");
    tracing::info!(%http, %grpc, postgres = postgres.map(tracing::field::display), %peer, "serving");
    let token = data.admin_token_file();
    match token.exists() {
        true => {
            tracing::info!(file = %token.display(), "the admin token, which commands here find")
        }
        false => tracing::info!("no admin token here: commands need --token or RINGTAIL_TOKEN"),
    }
    tracing::info!(%version, node = %data.identity.node, "ready");
    let line = json!({
        "http": http,
        "grpc": grpc,
        "postgres": postgres,
        "peer": peer,
        "version": version,
        "pid": std::process::id(),
    });
    let mut stdout = io::stdout().lock();
    // Whoever reads it has gone; the node's clients have not.
    if let Err(error) = writeln!(stdout, "{line}").and_then(|()| stdout.flush()) {
        tracing::warn!(%error, "stdout");
    }
}

/// Nobody but the ring looks for this address, and the ring is told: a node that was given none takes any when the
/// usual one is taken, so that several can be tried on one machine.
fn bind_peer(config: &Config) -> Result<TcpListener, ExitError> {
    let usual = Config::default().peer_address;
    match bind("peer", config.peer_address) {
        Err(_) if config.peer_address == usual => {
            let any = SocketAddr::new(usual.ip(), 0);
            tracing::warn!(address = %usual, "peer address is taken, another one is used");
            bind("peer", any)
        }
        bound => bound,
    }
}

/// The usual port is often a real Postgres's, and nobody has asked for it: the node serves on without.
fn bind_postgres(config: &Config) -> Result<Option<TcpListener>, ExitError> {
    let address = config.postgres_address;
    let is_usual = address == Config::default().postgres_address;
    if !sql::IS_BUILT {
        if !is_usual && address.port() != 0 {
            tracing::warn!(
                "this binary was built without SQL: nothing listens on postgres_address"
            );
        }
        return Ok(None);
    }
    match bind("postgres", address) {
        Err(_) if is_usual => {
            tracing::warn!(%address, "postgres address is taken: no Postgres protocol here, unless --postgres names another");
            Ok(None)
        }
        bound => bound.map(Some),
    }
}

fn bind(name: &str, address: SocketAddr) -> Result<TcpListener, ExitError> {
    TcpListener::bind(address).map_err(|error| {
        ExitError::new(
            ExitKind::Address,
            format!("{name} address {address} cannot be bound: {error}"),
        )
    })
}

fn address_of(listener: &TcpListener) -> Result<String, ExitError> {
    listener
        .local_addr()
        .map(|address| address.to_string())
        .map_err(|error| ExitError::new(ExitKind::Address, error))
}

//! The `ringtail serve` command: startup, serving and shutdown.

mod host;

use std::{
    io,
    net::{SocketAddr, TcpListener},
    path::Path,
    sync::Arc,
    time::Duration,
};

use actix_rt::SystemRunner;
use ringtail_checkpoint::DiskFreeSpace;
use ringtail_gateway::Salts;
use ringtail_membership::{
    JoinOptions, LifecycleState, NodeLifecycle, check_advertised, check_same_ring,
    data_directory::{
        BOOTSTRAP_NODE, DataDirectory, LockedDirectory, ServingAddresses, require_data,
        spooled_files,
    },
};
use serde_json::{Value, json};

pub(crate) use self::host::NodeHost;
use crate::{
    acme,
    certificate::ServerCertificate,
    config::{self, Config, ConfigLayers, LoadedConfig, OBSOLETE_SETTINGS, UnknownVariable},
    disk_watch,
    exit::{ExitError, ExitKind, exit_error},
    file_limit,
    frontend::{
        ClientListeners, Frontend, start_metrics_server, start_replay_server, start_small_server,
    },
    notify::{READY, STOPPING, notify},
    reload::ConfigReloader,
    sql,
    telemetry::{self, LogFilterHandle},
    wiring::RunningNode,
};

/// Runs a node until it receives a signal or fails.
pub(crate) fn serve(
    layers: ConfigLayers,
    loaded: LoadedConfig,
    join: Option<JoinOptions>,
) -> Result<(), ExitError> {
    let config = loaded.config;
    let traces = telemetry::traces::TraceExport::start(&config)?;
    let logging = LogFilterHandle::start(&config.log, config.log_format, traces.as_ref())?;
    check_unknown_variables(&loaded.unknown_variables, &config)?;
    for key in OBSOLETE_SETTINGS {
        if let Some(origin) = loaded.origins.get(key) {
            tracing::warn!(key, origin, "this setting is obsolete and can be removed");
        }
    }
    // Check the files that these settings name before anything is written to disk.
    config::mirror::options(&config)?;
    config::accounts::options(&config, &config::forecast::open(&config)?)?;
    let certificate = ServerCertificate::open(&config)?;
    let metrics = telemetry::start_metrics()?;
    let system = actor_system(&config);
    let (data, reserve_bytes) = (config.data_directory.clone(), config.disk_reserve_bytes);
    let result = system.block_on(async {
        let reloader = ConfigReloader {
            layers,
            config: config.clone(),
            logging,
            certificate: certificate.clone(),
        };
        reloader.start()?;
        run(config, certificate, join, NodeHost::of_process(metrics)?).await
    });
    result.map_err(|error| match error.exit {
        ExitKind::Removed => add_spool_instructions(error, &data),
        _ => disk_watch::classify_full_disk(error, &DiskFreeSpace::new(data), reserve_bytes),
    })
}

/// Creates the threads on which a node runs.
pub(crate) fn actor_system(config: &Config) -> SystemRunner {
    let threads = config.threads;
    actix_rt::System::with_tokio_rt(move || {
        tokio::runtime::Builder::new_multi_thread()
            .worker_threads(threads)
            .enable_all()
            .build()
            .expect("cannot create the runtime's threads")
    })
}

/// Tells other nodes that this one has no data, until it receives a signal.
pub(crate) fn stand_by(config: &Config) -> Result<(), ExitError> {
    if require_data(&config.data_directory).is_ok() {
        let directory = config.data_directory.display();
        let message = format!("{directory} contains a node's data; start without --standby");
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    if !config.domain.is_empty() {
        let message = "a node on standby cannot obtain a certificate; set domain after the node has joined the ring";
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    let certificate = ServerCertificate::open(config)?;
    actix_rt::System::new().block_on(async {
        let shutdown = host::shutdown_signal()?;
        let http = bind("http", config.http_address)?;
        let routes = Arc::new(ringtail_api::standby_routes);
        let server = start_small_server(&http, routes, certificate.as_ref())?;
        shutdown.await;
        server.abort().await;
        Ok(())
    })
}

/// Adds instructions for recovering spooled events to the exit message of a removed node.
fn add_spool_instructions(error: ExitError, data: &Path) -> ExitError {
    let instructions = match spooled_files(data) {
        Ok((_, 0)) => "its spool is empty".to_owned(),
        Ok((spool, files)) => format!(
            "{files} spool files contain acknowledged events; stop a node of the ring, copy {}/*.spool into \
             its spool, and start it again",
            spool.display()
        ),
        Err(error) => error.to_string(),
    };
    ExitError::new(error.exit, format!("{error}; {instructions}"))
}

/// Warns about unknown variables, which may belong to other programs. A misspelled `RINGTAIL_REQUIRES_DATA` still
/// prevents the creation of a new ring.
fn check_unknown_variables(
    unknown_variables: &[UnknownVariable],
    config: &Config,
) -> Result<(), ExitError> {
    let mut misspelt = unknown_variables
        .iter()
        .filter(|variable| variable.requires_data());
    if let Some(misspelt) = misspelt.next()
        && require_data(&config.data_directory).is_err()
    {
        let directory = config.data_directory.display();
        let message = format!(
            "{misspelt} is not a setting, and {directory} contains no node data; not creating a new ring"
        );
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    if !unknown_variables.is_empty() {
        let names: Vec<String> = unknown_variables.iter().map(ToString::to_string).collect();
        tracing::warn!(
            variables = names.join(", "),
            "ignoring unknown environment variables"
        );
    }
    Ok(())
}

/// Starts a node, serves until the host asks for a shutdown or the node fails, and stops it.
pub(crate) async fn run(
    config: Config,
    certificate: Option<Arc<ServerCertificate>>,
    join: Option<JoinOptions>,
    host: NodeHost,
) -> Result<(), ExitError> {
    let NodeHost {
        clock,
        metrics,
        mut shutdown,
        announce,
    } = host;
    let connections_max = file_limit::raise();
    if config.requires_data {
        require_data(&config.data_directory).map_err(exit_error)?;
    }
    let locked = LockedDirectory::open(&config.data_directory).map_err(exit_error)?;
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
    let data = open_or_join(locked, join, &addresses).await?;
    telemetry::traces::start_sampling(&config, data.identity.node);
    let health = Arc::new(NodeLifecycle::default());
    let metrics_address = config.metrics_address().map_err(ExitError::failure)?;
    let _metrics_server = metrics_address
        .map(|address| {
            start_metrics_server(&bind("metrics", address)?, &metrics, certificate.as_ref())
        })
        .transpose()?;
    let replaying = start_replay_server(&config, &http, &health, &metrics, certificate.as_ref())?;
    let opening = async {
        let free_space = DiskFreeSpace::new(config.data_directory.clone());
        disk_watch::wait_for_startup_space(&free_space, config.disk_reserve_bytes).await;
        RunningNode::open(
            &config,
            &data,
            &addresses,
            &peer,
            &health,
            metrics,
            Arc::clone(&clock),
        )
        .await
    };
    let opened = tokio::select! {
        node = opening => node,
        () = &mut shutdown => return Ok(()),
    };
    let mut node = opened?;
    let drain = Duration::from_secs(config.drain_seconds_max);
    let ready = tokio::select! {
        ready = ready_or_failed(&node, &data) => ready.map(|()| true),
        () = &mut shutdown => Ok(false),
    };
    // Clients only reach the real routes once the node has caught up with the ring.
    replaying.abort().await;
    if !matches!(ready, Ok(true)) {
        health.advance(LifecycleState::Draining);
        node.stop(drain).await;
        return ready.map(drop);
    }
    let listeners = ClientListeners {
        http,
        grpc,
        postgres,
        connections_max,
        certificate: certificate.clone(),
    };
    let frontend = Frontend::start(&config, &node, listeners)?;
    if let Some(ServerCertificate::Acme(resolver)) = certificate.as_deref() {
        acme::start(&mut node, resolver, &clock);
    }
    let result = tokio::select! {
        result = serve_until_failed(&config, &node, &data, &addresses, postgres_address.as_deref(), announce) => result,
        () = &mut shutdown => Ok(()),
    };
    // Fail the readiness check first. Requests are still served until leadership has moved.
    health.advance(LifecycleState::Draining);
    notify(STOPPING);
    if result.is_ok() {
        node.hand_over(drain).await;
    }
    node.close_streams().await;
    frontend.stop(drain).await;
    node.stop(drain).await;
    result
}

/// Returns the node's data directory, first joining a ring if that was requested and the node has no identity.
async fn open_or_join(
    locked: LockedDirectory,
    join: Option<JoinOptions>,
    addresses: &ServingAddresses,
) -> Result<DataDirectory, ExitError> {
    let claimed = match (locked.identity().map_err(exit_error)?, join) {
        (None, Some(options)) => {
            check_advertised(&addresses.peer).map_err(exit_error)?;
            ringtail_membership::join(locked, &options, addresses, Salts::initialize_from)
                .await
                .map_err(exit_error)?
        }
        (Some(identity), Some(options)) => {
            check_same_ring(&locked, &identity, &options).map_err(exit_error)?;
            tracing::info!(node = %identity.node, "already a member of the ring; ignoring the join token");
            locked
        }
        (_, None) => locked,
    };
    claimed.into_data_directory().map_err(exit_error)
}

/// Waits until the node is ready or has failed.
async fn ready_or_failed(node: &RunningNode, data: &DataDirectory) -> Result<(), ExitError> {
    tokio::select! {
        ready = node.become_ready(data) => ready,
        failure = node.failed() => Err(failed(node, failure)),
    }
}

/// Announces the node's addresses and waits until the node fails.
async fn serve_until_failed(
    config: &Config,
    node: &RunningNode,
    data: &DataDirectory,
    addresses: &ServingAddresses,
    postgres: Option<&str>,
    announce: impl FnOnce(Value),
) -> Result<(), ExitError> {
    data.write_addresses(addresses).map_err(exit_error)?;
    let setup_url = setup_url(config, node, data, &addresses.http).await;
    announce(report_ready(
        addresses,
        postgres,
        setup_url.as_deref(),
        data,
    ));
    notify(READY);
    Err(failed(node, node.failed().await))
}

/// Returns the link that creates the operator's account, if this is the first node of an unused ring.
async fn setup_url(
    config: &Config,
    node: &RunningNode,
    data: &DataDirectory,
    http: &str,
) -> Option<String> {
    if data.identity.node != BOOTSTRAP_NODE {
        return None;
    }
    let base_url = config::accounts::base_url(config, http);
    let created = node.services.accounts.create_setup_link(&base_url).await;
    created
        .inspect_err(
            |error| tracing::warn!(%error, "cannot create the link for the operator's account"),
        )
        .ok()?
}

fn failed(node: &RunningNode, failure: ExitError) -> ExitError {
    node.health.advance(LifecycleState::Failed);
    failure
}

/// Logs that the node is ready, and returns the same facts for programs.
fn report_ready(
    addresses: &ServingAddresses,
    postgres: Option<&str>,
    setup_url: Option<&str>,
    data: &DataDirectory,
) -> Value {
    let ServingAddresses { http, grpc, peer } = addresses;
    let version = env!("CARGO_PKG_VERSION");
    tracing::info!(%http, %grpc, postgres = postgres.map(tracing::field::display), %peer, "serving");
    let token = data.admin_token_file();
    if token.exists() {
        tracing::info!(file = %token.display(), "local commands read the admin token from this file")
    } else {
        tracing::info!("this node has no admin token; commands need --key or RINGTAIL_TOKEN")
    }
    tracing::info!(%version, node = %data.identity.node, "ready");
    if let Some(url) = setup_url {
        tracing::info!("to create the operator's account, open this link within 24 hours: {url}");
    }
    json!({
        "http": http,
        "grpc": grpc,
        "postgres": postgres,
        "peer": peer,
        "version": version,
        "pid": std::process::id(),
        "setup_url": setup_url,
    })
}

/// Binds the peer address. If the default address is in use, a free port is used so that several nodes can run on one
/// machine. Only the ring needs this address, and the node announces it.
fn bind_peer(config: &Config) -> Result<TcpListener, ExitError> {
    let default_address = Config::default().peer_address;
    match bind("peer", config.peer_address) {
        Err(_) if config.peer_address == default_address => {
            let any = SocketAddr::new(default_address.ip(), 0);
            tracing::warn!(address = %default_address, "the peer address is in use; using another port");
            bind("peer", any)
        }
        bound => bound,
    }
}

/// Binds the Postgres address. A real Postgres server often uses the default port, in which case the node starts
/// without this protocol.
fn bind_postgres(config: &Config) -> Result<Option<TcpListener>, ExitError> {
    let address = config.postgres_address;
    let is_default = address == Config::default().postgres_address;
    if !sql::IS_BUILT {
        if !is_default && address.port() != 0 {
            tracing::warn!("this binary was built without SQL; ignoring postgres_address");
        }
        return Ok(None);
    }
    match bind("postgres", address) {
        Err(_) if is_default => {
            tracing::warn!(%address, "the postgres address is in use; the Postgres protocol is disabled unless --postgres sets another \
                 address");
            Ok(None)
        }
        bound => bound.map(Some),
    }
}

fn bind(name: &str, address: SocketAddr) -> Result<TcpListener, ExitError> {
    TcpListener::bind(address).map_err(|error| {
        let advice = if error.kind() == io::ErrorKind::PermissionDenied && address.port() < 1_024 {
            "; this port needs root or the capability CAP_NET_BIND_SERVICE"
        } else {
            ""
        };
        ExitError::new(
            ExitKind::Address,
            format!("{name} address {address} cannot be bound: {error}{advice}"),
        )
    })
}

fn address_of(listener: &TcpListener) -> Result<String, ExitError> {
    listener
        .local_addr()
        .map(|address| address.to_string())
        .map_err(|error| ExitError::new(ExitKind::Address, error))
}

//! A node on a thread of the calling process, for tests. It has the wiring and the listeners of `ringtail serve`, and the
//! caller's clock.

use std::{
    ffi::OsString,
    sync::{Arc, OnceLock, mpsc},
    thread::{self, JoinHandle},
};

use futures::FutureExt as _;
use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_runtime::Clock;
use serde_json::Value;
use tokio::sync::oneshot;

use crate::{
    certificate::ServerCertificate,
    config::{Config, ConfigLayers},
    exit::ExitError,
    serve::{self, NodeHost},
    telemetry::{self, LogFilterHandle},
};

type NodeThread = JoinHandle<Result<(), ExitError>>;

/// A running node. Dropping it shuts the node down.
///
/// The nodes of one process share the log filter and the Prometheus metrics.
#[derive(Debug)]
pub struct InProcessNode {
    /// The document that `ringtail serve` prints when it is ready.
    pub ready_line: Value,
    /// Dropping the sender asks the node to stop.
    running: Option<(oneshot::Sender<()>, NodeThread)>,
}

impl InProcessNode {
    /// Starts a node whose settings are these `RINGTAIL_*` variables, and blocks until it is ready. A later variable
    /// replaces an earlier one, and the process's environment is ignored.
    ///
    /// # Errors
    ///
    /// Fails if a setting is unknown or invalid, or if the node cannot start.
    pub fn start(variables: &[(&str, &str)], clock: Arc<dyn Clock>) -> Result<Self, ExitError> {
        let variables = variables
            .iter()
            .map(|(name, value)| (OsString::from(name), OsString::from(value)));
        let loaded = ConfigLayers::default().load_with(variables.collect())?;
        if let Some(unknown) = loaded.unknown_variables.first() {
            return Err(ExitError::failure(format!("{unknown} is not a setting")));
        }
        let config = loaded.config;
        let certificate = ServerCertificate::open(&config)?;
        let (stop, stopped) = oneshot::channel::<()>();
        let (announce, announced) = mpsc::channel();
        let host = NodeHost {
            clock,
            metrics: start_telemetry(&config)?,
            shutdown: stopped.map(drop).boxed(),
            announce: Box::new(move |line| drop(announce.send(line))),
        };
        let thread = thread::spawn(move || {
            serve::actor_system(&config).block_on(serve::run(config, certificate, None, host))
        });
        match announced.recv() {
            Ok(ready_line) => Ok(Self {
                ready_line,
                running: Some((stop, thread)),
            }),
            Err(_) => Err(join(thread)
                .err()
                .unwrap_or_else(|| ExitError::failure("the node stopped before it was ready"))),
        }
    }
}

impl Drop for InProcessNode {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            if let Err(error) = join(thread) {
                assert!(thread::panicking(), "the node failed: {error}");
            }
        }
    }
}

fn join(thread: NodeThread) -> Result<(), ExitError> {
    thread
        .join()
        .unwrap_or_else(|_| Err(ExitError::failure("the node's thread panicked")))
}

/// Installs the process's logger and metrics recorder, with the settings of its first node.
fn start_telemetry(config: &Config) -> Result<PrometheusHandle, ExitError> {
    static METRICS: OnceLock<Result<PrometheusHandle, ExitError>> = OnceLock::new();
    let started = METRICS.get_or_init(|| {
        LogFilterHandle::start(&config.log, config.log_format, None)?;
        telemetry::start_metrics()
    });
    started.as_ref().cloned().map_err(ExitError::failure)
}

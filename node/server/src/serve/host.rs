//! The clock, the shutdown signal and the output that a process gives its node.

use std::{
    io::{self, Write as _},
    sync::Arc,
};

use futures::{FutureExt as _, future::BoxFuture};
use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_runtime::{Clock, SteadyClock};
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};

use crate::exit::ExitError;

/// The parts in which a node of `ringtail serve` differs from one in a test's process.
pub(crate) struct NodeHost {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: PrometheusHandle,
    /// Resolves when the node should shut down gracefully.
    pub(crate) shutdown: BoxFuture<'static, ()>,
    /// Receives the node's addresses once it is ready.
    pub(crate) announce: Box<dyn FnOnce(Value) + Send>,
}

impl NodeHost {
    /// Returns the host of a node that has its own process. Must be called within a runtime.
    pub(super) fn of_process(metrics: PrometheusHandle) -> Result<Self, ExitError> {
        Ok(Self {
            clock: Arc::new(SteadyClock::of_system()),
            metrics,
            shutdown: shutdown_signal()?,
            announce: Box::new(print_line),
        })
    }
}

/// Starts listening for SIGTERM and SIGINT, and returns a future that resolves at the first of them.
pub(super) fn shutdown_signal() -> Result<BoxFuture<'static, ()>, ExitError> {
    let listen = |kind| signal(kind).map_err(ExitError::failure);
    let mut terminate = listen(SignalKind::terminate())?;
    let mut interrupt = listen(SignalKind::interrupt())?;
    let received = async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
    };
    Ok(received.boxed())
}

fn print_line(line: Value) {
    let mut stdout = io::stdout().lock();
    // A closed stdout is no reason to stop serving clients.
    if let Err(error) = writeln!(stdout, "{line}").and_then(|()| stdout.flush()) {
        tracing::warn!(%error, "stdout");
    }
}

//! Where log lines and metrics go.

mod descriptions;
mod logging;
mod process;

use std::sync::Arc;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use ringtail_api::MetricsRenderer;

use crate::exit::ExitError;

pub(crate) use logging::{LogFormat, Logging, check_levels};

/// Metrics are kept in memory and rendered when they are scraped.
pub(crate) fn start_metrics() -> Result<PrometheusHandle, ExitError> {
    let metrics = PrometheusBuilder::new()
        .install_recorder()
        .map_err(ExitError::failure)?;
    descriptions::describe_all();
    Ok(metrics)
}

/// All metrics as Prometheus reads them: the node's, and those of its process.
pub(crate) fn renderer(metrics: &PrometheusHandle) -> MetricsRenderer {
    let metrics = metrics.clone();
    MetricsRenderer(Arc::new(move || metrics.render() + &process::metrics()))
}

//! Logging, metrics and traces.

mod descriptions;
mod logging;
mod process;
pub(crate) mod traces;

use std::sync::Arc;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use ringtail_api::MetricsRenderer;

use crate::exit::ExitError;

pub(crate) use logging::{LogFilterHandle, LogFormat, check_levels};

/// Installs the metrics recorder. Metrics are kept in memory and rendered on each scrape.
pub(crate) fn start_metrics() -> Result<PrometheusHandle, ExitError> {
    let metrics = PrometheusBuilder::new()
        .install_recorder()
        .map_err(ExitError::failure)?;
    descriptions::describe_all();
    Ok(metrics)
}

/// Renders the node and process metrics in the Prometheus text format.
pub(crate) fn renderer(metrics: &PrometheusHandle) -> MetricsRenderer {
    let metrics = metrics.clone();
    MetricsRenderer(Arc::new(move || metrics.render() + &process::metrics()))
}

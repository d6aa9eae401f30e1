//! Exports sampled spans to an OpenTelemetry collector, by OTLP over gRPC.

use std::{num::NonZeroU64, time::Duration};

use opentelemetry::{Key, KeyValue, Value, trace::TracerProvider as _};
use opentelemetry_otlp::{WithExportConfig as _, WithTonicConfig as _};
use opentelemetry_sdk::{
    Resource,
    error::OTelSdkResult,
    resource::{EnvResourceDetector, ResourceDetector as _},
    trace::{Sampler, SdkTracerProvider, SpanData, SpanExporter},
};
use ringtail_proto::NodeId;
use ringtail_runtime::trace;
use tokio::runtime::{Builder, Runtime};
use tonic::transport::Endpoint;
use tracing::Subscriber;
use tracing_subscriber::{Layer, filter::filter_fn, registry::LookupSpan};

use crate::{config::Config, exit::ExitError};

/// The time limit for exporting one batch of spans.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the last spans may delay the exit of the process.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The export pipeline. Its queue is bounded, so a slow collector loses spans but never delays a request.
pub(crate) struct TraceExport {
    provider: SdkTracerProvider,
    /// Drives the connection. It is separate from the node's runtime, because it must outlive the last span.
    _runtime: Runtime,
}

impl TraceExport {
    /// Starts the pipeline without connecting, or returns `None` if no collector is configured.
    pub(crate) fn start(config: &Config) -> Result<Option<Self>, ExitError> {
        let Some(endpoint) = parse_endpoint(&config.otlp_endpoint).map_err(ExitError::failure)?
        else {
            return Ok(None);
        };
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("otlp")
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let entered = runtime.enter();
        let endpoint = endpoint
            .timeout(EXPORT_TIMEOUT)
            .connect_timeout(EXPORT_TIMEOUT);
        let exporter = opentelemetry_otlp::SpanExporter::builder()
            .with_tonic()
            .with_channel(endpoint.connect_lazy())
            .with_timeout(EXPORT_TIMEOUT)
            .build()
            .map_err(ExitError::failure)?;
        drop(entered);
        let resource = Resource::builder()
            .with_service_name(service_name())
            .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")));
        let provider = SdkTracerProvider::builder()
            // Requests are sampled before their spans are created.
            .with_sampler(Sampler::AlwaysOn)
            .with_resource(resource.build())
            .with_batch_exporter(ReportingExporter(exporter))
            .build();
        Ok(Some(Self {
            provider,
            _runtime: runtime,
        }))
    }

    /// Returns the layer that feeds the pipeline. It ignores log entries and the spans of libraries.
    pub(super) fn layer<S>(&self) -> impl Layer<S> + use<S>
    where
        S: Subscriber + for<'span> LookupSpan<'span>,
    {
        tracing_opentelemetry::layer()
            .with_tracer(self.provider.tracer("ringtail"))
            .with_context_activation(false)
            .with_location(false)
            .with_target(false)
            .with_threads(false)
            .with_tracked_inactivity(false)
            .with_filter(filter_fn(|metadata| metadata.target() == trace::TARGET))
    }
}

impl Drop for TraceExport {
    fn drop(&mut self) {
        if let Err(error) = self.provider.shutdown_with_timeout(FLUSH_TIMEOUT) {
            tracing::warn!(%error, "cannot export the last spans");
        }
    }
}

/// Returns the name from `OTEL_SERVICE_NAME` or `OTEL_RESOURCE_ATTRIBUTES`. The SDK's own default is `unknown_service`.
fn service_name() -> Value {
    let name = std::env::var("OTEL_SERVICE_NAME")
        .ok()
        .filter(|name| !name.is_empty());
    name.map(Value::from)
        .or_else(|| {
            EnvResourceDetector::new()
                .detect()
                .get(&Key::new("service.name"))
        })
        .unwrap_or_else(|| Value::from("ringtail"))
}

/// Starts sampling requests if a collector is configured.
pub(crate) fn start_sampling(config: &Config, node: NodeId) {
    if !config.otlp_endpoint.is_empty()
        && let Some(one_in) = NonZeroU64::new(config.trace_one_in)
    {
        trace::enable(node, one_in);
    }
}

/// Parses the setting `otlp_endpoint`. Returns `None` if it is empty.
pub(crate) fn parse_endpoint(url: &str) -> Result<Option<Endpoint>, String> {
    if url.is_empty() {
        return Ok(None);
    }
    let endpoint = Endpoint::from_shared(url.to_owned()).ok();
    let endpoint = endpoint.filter(|endpoint| {
        let uri = endpoint.uri();
        uri.scheme_str() == Some("http") && uri.port().is_some() && uri.path() == "/"
    });
    endpoint.map(Some).ok_or_else(|| {
        format!(
            "otlp_endpoint is {url:?}, but must be http://HOST:PORT, such as http://127.0.0.1:4317"
        )
    })
}

/// Counts exported spans and logs failures, which the SDK would discard.
#[derive(Debug)]
struct ReportingExporter(opentelemetry_otlp::SpanExporter);

impl SpanExporter for ReportingExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let spans = batch.len() as u64;
        let result = self.0.export(batch).await;
        let outcome = if result.is_ok() { "exported" } else { "failed" };
        metrics::counter!("ringtail_trace_spans_total", "outcome" => outcome).increment(spans);
        result.inspect_err(|error| tracing::warn!(%error, spans, "cannot export spans"))
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.0.set_resource(resource);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_is_a_plain_grpc_address() {
        assert!(parse_endpoint("").unwrap().is_none());
        assert!(
            parse_endpoint("http://collector.example:4317")
                .unwrap()
                .is_some()
        );
        for url in [
            "collector.example:4317",
            "http://collector.example",
            "https://collector.example:4317",
            "http://collector.example:4318/v1/traces",
        ] {
            assert!(
                parse_endpoint(url)
                    .unwrap_err()
                    .contains("http://HOST:PORT"),
                "{url}"
            );
        }
    }
}

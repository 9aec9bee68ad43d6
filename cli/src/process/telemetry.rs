//! Logging and OTLP trace export for the commands that run a server.

use std::collections::HashMap;
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use node::config::Telemetry;
use node::telemetry::{LogQueue, SpanExport, TracingOptions};
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::{TraceContextExt as _, TracerProvider as _};
use opentelemetry::{Context, Key, KeyValue};
use opentelemetry_otlp::WithExportConfig as _;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider, SpanData, SpanExporter};
use proto::trace::{self, Propagator, TRACEPARENT};
use tracing::{Span, info, warn};
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

/// How long exit waits for the collector to take the last spans, and for the log's reader.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// The process as traces name it.
#[derive(Clone, Copy)]
pub(crate) enum Service {
    Node(u64),
    Edge,
}

/// Exports the remaining spans and writes the remaining log lines when dropped.
#[must_use]
pub(crate) struct Flush {
    provider: Option<SdkTracerProvider>,
    log: Option<LogQueue>,
}

impl Drop for Flush {
    fn drop(&mut self) {
        if let Some(provider) = &self.provider {
            // The exporter has logged any failure.
            let _ = provider.shutdown_with_timeout(FLUSH_TIMEOUT);
        }
        if self.log.as_ref().is_some_and(|log| !log.flush(FLUSH_TIMEOUT)) {
            discard_output();
        }
    }
}

/// Keeps a last message from blocking the exit.
#[expect(unsafe_code, reason = "dup2 is a C function")]
fn discard_output() {
    let Ok(null) = File::options().write(true).open("/dev/null") else { return };
    for stream in [libc::STDOUT_FILENO, libc::STDERR_FILENO] {
        // SAFETY: both descriptors are open, and the stream stays open.
        unsafe { libc::dup2(null.as_raw_fd(), stream) };
    }
}

/// Starts logging to `file` or stderr, and tracing if a collector is configured.
///
/// Unusable `OTEL_*` variables only turn tracing off: they are often set for a whole fleet.
pub(crate) fn start(
    service: Service,
    logs: &Telemetry,
    file: Option<File>,
    options: &TracingOptions,
) -> Flush {
    let provider = endpoint(options, variable).and_then(|endpoint| {
        endpoint.map(|endpoint| provider(service, &endpoint, options.sample_ratio)).transpose()
    });
    let export = provider.as_ref().ok().and_then(Option::as_ref).map(|provider| -> SpanExport {
        let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("seatgrid"));
        let layer = layer.with_location(false).with_threads(false).with_target(false);
        Box::new(layer.with_tracked_inactivity(false))
    });
    let log = match service {
        Service::Node(_) => node::telemetry::start_queued_logging(logs, file, export)
            .inspect_err(|_| node::telemetry::start_logging(logs))
            .ok(),
        Service::Edge => {
            node::telemetry::start_logging_with(logs, file, export);
            None
        }
    };
    match &provider {
        Ok(None) => {}
        Ok(Some(_)) => {
            trace::install(W3c(TraceContextPropagator::new()));
            info!("exporting traces over OTLP");
        }
        Err(reason) => warn!(reason, "tracing is off"),
    }
    Flush { provider: provider.unwrap_or_default(), log }
}

/// The URL to which [`start`] would export traces.
#[cfg(feature = "gateway")]
pub(crate) fn collector(options: &TracingOptions) -> Option<String> {
    endpoint(options, variable).ok().flatten()
}

/// OpenTelemetry treats an empty variable as unset.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The collector's URL, or `None` if tracing is off. Variables override the file.
fn endpoint(
    options: &TracingOptions,
    variable: impl Fn(&str) -> Option<String>,
) -> Result<Option<String>, String> {
    let is = |name, value| variable(name).is_some_and(|found| found.eq_ignore_ascii_case(value));
    let otlp = |name: &str| {
        variable(&format!("OTEL_EXPORTER_OTLP_TRACES_{name}"))
            .or_else(|| variable(&format!("OTEL_EXPORTER_OTLP_{name}")))
    };
    if is("OTEL_SDK_DISABLED", "true") || is("OTEL_TRACES_EXPORTER", "none") {
        return Ok(None);
    }
    let Some(url) = otlp("ENDPOINT").or_else(|| options.endpoint.clone()) else { return Ok(None) };
    if let Some(protocol) = otlp("PROTOCOL").filter(|protocol| protocol != "grpc") {
        return Err(format!("the OTLP protocol must be grpc, not {protocol}"));
    }
    if !url.starts_with("http://") {
        return Err("the OTLP endpoint must be an http:// URL; use a local collector".into());
    }
    Ok(Some(url))
}

fn provider(service: Service, url: &str, ratio: Option<f64>) -> Result<SdkTracerProvider, String> {
    let exporter = opentelemetry_otlp::SpanExporter::builder().with_tonic().with_endpoint(url);
    let inner = exporter.build().map_err(|error| error.to_string())?;
    let mut builder = SdkTracerProvider::builder()
        .with_batch_exporter(Logged { inner, is_failing: AtomicBool::new(false) })
        .with_resource(resource(service));
    // Otherwise the SDK reads the variable, and by default follows the parent or samples.
    if let Some(ratio) = ratio.filter(|_| variable("OTEL_TRACES_SAMPLER").is_none()) {
        let root = Sampler::TraceIdRatioBased(ratio);
        builder = builder.with_sampler(Sampler::ParentBased(Box::new(root)));
    }
    Ok(builder.build())
}

/// Fills in the attributes that `OTEL_SERVICE_NAME` and `OTEL_RESOURCE_ATTRIBUTES` do not set.
fn resource(service: Service) -> Resource {
    let (name, instance) = match service {
        Service::Node(id) => ("seatgrid-node", id.to_string()),
        Service::Edge => ("seatgrid-edge", client_sdk::new_command_id().to_string()),
    };
    let detected = Resource::builder().build();
    let is_unset = |key: &Key| {
        detected.get(key).is_none_or(|value| value.as_str().starts_with("unknown_service"))
    };
    let defaults = [
        KeyValue::new("service.name", name),
        KeyValue::new("service.instance.id", instance),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
    ];
    let defaults = defaults.into_iter().filter(|default| is_unset(&default.key));
    Resource::builder().with_attributes(defaults).build()
}

struct W3c(TraceContextPropagator);

impl Propagator for W3c {
    fn current(&self) -> Option<String> {
        if !Context::map_current(|context| context.span().span_context().is_sampled()) {
            return None;
        }
        let mut headers: HashMap<String, String> = HashMap::new();
        self.0.inject(&mut headers);
        headers.remove(TRACEPARENT)
    }

    fn set_parent(&self, span: &Span, traceparent: &str) {
        let headers = HashMap::from([(TRACEPARENT.to_owned(), traceparent.to_owned())]);
        // This fails only for a span that is disabled.
        let _ = span.set_parent(self.0.extract_with_context(&Context::new(), &headers));
    }
}

/// Logs the start and the end of a collector outage, instead of every lost batch.
#[derive(Debug)]
struct Logged {
    inner: opentelemetry_otlp::SpanExporter,
    is_failing: AtomicBool,
}

impl SpanExporter for Logged {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let result = self.inner.export(batch).await;
        match (&result, self.is_failing.swap(result.is_err(), Ordering::Relaxed)) {
            (Err(error), false) => warn!(%error, "cannot export traces; spans are dropped"),
            (Ok(()), true) => info!("trace export has recovered"),
            _ => {}
        }
        result
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.inner.shutdown_with_timeout(timeout)
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.inner.set_resource(resource);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(file: &str, variables: &[(&str, &str)]) -> Result<Option<String>, String> {
        let variables: HashMap<&str, &str> = variables.iter().copied().collect();
        endpoint(&toml::from_str(file).unwrap(), |name| variables.get(name).map(|&v| v.to_owned()))
    }

    #[test]
    fn variables_override_the_file_and_nothing_is_exported_by_default() {
        let file = "endpoint = 'http://a'";
        let general = ("OTEL_EXPORTER_OTLP_ENDPOINT", "http://b");
        let traces = ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://c");
        let http = ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
        assert_eq!(resolve("", &[http]), Ok(None));
        assert_eq!(resolve(file, &[]), Ok(Some("http://a".into())));
        assert_eq!(resolve(file, &[general]), Ok(Some("http://b".into())));
        assert_eq!(resolve(file, &[general, traces]), Ok(Some("http://c".into())));
        assert_eq!(resolve(file, &[("OTEL_SDK_DISABLED", "TRUE")]), Ok(None));
        assert_eq!(resolve(file, &[("OTEL_TRACES_EXPORTER", "none")]), Ok(None));
        assert!(resolve(file, &[http]).unwrap_err().contains("must be grpc"));
        assert!(resolve("", &[(general.0, "https://b")]).unwrap_err().contains("http://"));
    }
}

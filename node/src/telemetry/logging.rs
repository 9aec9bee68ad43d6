//! Log output, with the ids of the current trace.

use std::fmt;
use std::fs::File;
use std::io::IsTerminal as _;
use std::os::fd::AsFd as _;

use proto::trace;
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::{FilterExt as _, filter_fn};
use tracing_subscriber::fmt::format::{FmtSpan, Writer};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer, Registry};

use super::log_queue::LogQueue;
use crate::config::{LogFormat, Telemetry};

/// A layer that receives the spans of [`proto::trace`], and warnings and errors.
pub type SpanExport = Box<dyn Layer<Registry> + Send + Sync>;

/// Starts logging to stderr, unless a global subscriber is already installed.
pub fn start_logging(settings: &Telemetry) {
    start_logging_with(settings, None, None);
}

/// Like [`start_logging`], optionally to a file and with a layer that exports traces.
pub fn start_logging_with(settings: &Telemetry, file: Option<File>, export: Option<SpanExport>) {
    let is_terminal = file.is_none() && std::io::stderr().is_terminal();
    let writer = file.map_or_else(|| BoxMakeWriter::new(std::io::stderr), BoxMakeWriter::new);
    install(settings, lines(settings.log_format, writer, is_terminal), export);
}

/// Like [`start_logging_with`], through a queue that drops lines instead of blocking. Flush it
/// before the process exits.
///
/// # Errors
/// If the process can have no further thread or file descriptor.
pub fn start_queued_logging(
    settings: &Telemetry,
    file: Option<File>,
    export: Option<SpanExport>,
) -> std::io::Result<LogQueue> {
    // A descriptor of its own, so that a blocked write does not hold the lock of `stderr`.
    let stderr = || std::io::stderr().as_fd().try_clone_to_owned().map(File::from);
    let output = file.map_or_else(stderr, Ok)?;
    let is_terminal = output.is_terminal();
    let queue = LogQueue::start(output)?;
    let shared = queue.clone();
    let writer = BoxMakeWriter::new(move || shared.writer());
    install(settings, lines(settings.log_format, writer, is_terminal), export);
    Ok(queue)
}

type Lines = Box<dyn Layer<Registry> + Send + Sync>;

fn install(settings: &Telemetry, lines: Lines, export: Option<SpanExport>) {
    let filter =
        EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(&settings.log_filter));
    // Tests with several nodes in one process initialize logging repeatedly.
    let _ = match export {
        None => Registry::default().with(lines).with(filter).try_init(),
        Some(export) => {
            // The log filter must not affect traces, and their spans must not appear in the log.
            let logged = filter_fn(|site| site.target() != trace::TARGET);
            let logged = logged.with_max_level_hint(LevelFilter::TRACE).and(filter);
            let exported = filter_fn(|site| {
                site.target() == trace::TARGET || site.is_event() && *site.level() <= Level::WARN
            });
            let export = export.with_filter(exported.with_max_level_hint(LevelFilter::INFO));
            // `and_then` would apply the exporter's level to the log too.
            let layers = vec![lines.with_filter(logged).boxed(), export.boxed()];
            Registry::default().with(layers).try_init()
        }
    };
}

fn lines(format: LogFormat, writer: BoxMakeWriter, is_terminal: bool) -> Lines {
    // Hold tracing uses spans as point events, so log their creation.
    let lines = tracing_subscriber::fmt::layer::<Registry>()
        .with_span_events(FmtSpan::NEW)
        .with_ansi(is_terminal)
        .with_writer(writer);
    match format {
        LogFormat::Text => {
            lines.with_target(false).map_event_format(|inner| WithIds { inner, format }).boxed()
        }
        LogFormat::Json => {
            let lines = lines.json().flatten_event(true);
            lines.map_event_format(|inner| WithIds { inner, format }).boxed()
        }
    }
}

/// Appends `trace_id` and `span_id` to the lines that are logged within a sampled trace.
struct WithIds<F> {
    inner: F,
    format: LogFormat,
}

impl<S, N, F> FormatEvent<S, N> for WithIds<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let traceparent = trace::current();
        let ids = traceparent.as_ref().and_then(|value| value.get(3..35).zip(value.get(36..52)));
        let Some((trace, span)) = ids else {
            return self.inner.format_event(context, writer, event);
        };
        let mut line = String::new();
        self.inner.format_event(context, Writer::new(&mut line), event)?;
        let line = line.trim_end();
        match (self.format, line.strip_suffix('}')) {
            (LogFormat::Json, Some(fields)) => {
                writeln!(writer, r#"{fields},"trace_id":"{trace}","span_id":"{span}"}}"#)
            }
            _ => writeln!(writer, "{line} trace_id={trace} span_id={span}"),
        }
    }
}

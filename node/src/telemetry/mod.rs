//! Logging, metrics and the admin HTTP server.

pub(crate) mod admin;
mod histogram;
mod metrics;
pub(crate) mod traffic;

use std::io::IsTerminal as _;

use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt;
use tracing_subscriber::fmt::format::FmtSpan;

pub(crate) use self::metrics::{Reading, describe};
use crate::config::{LogFormat, Telemetry};

/// Starts logging to stderr, unless a global subscriber is already installed.
pub fn start_logging(settings: &Telemetry) {
    let filter =
        EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(&settings.log_filter));
    // Hold tracing uses spans as point events, so log their creation.
    let lines = fmt()
        .with_env_filter(filter)
        .with_span_events(FmtSpan::NEW)
        .with_ansi(std::io::stderr().is_terminal())
        .with_writer(std::io::stderr);
    // Tests with several nodes in one process initialize logging repeatedly.
    let _ = match settings.log_format {
        LogFormat::Text => lines.with_target(false).try_init(),
        LogFormat::Json => lines.json().flatten_event(true).try_init(),
    };
}

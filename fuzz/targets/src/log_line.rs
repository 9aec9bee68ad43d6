//! A log line on its way into a debug bundle. No mail address or control character passes.

use crate::Seed;

/// Redacts a line.
pub fn run(bytes: &[u8]) {
    if let Some(kept) = node::telemetry::redact::log_line(&String::from_utf8_lossy(bytes)) {
        assert!(!kept.contains(|c: char| c == '@' || c.is_control()), "{kept:?}");
    }
}

/// A line with every part that is kept.
pub fn seeds() -> Vec<Seed> {
    let line = "2030-01-02T03:04:05.678901Z ERROR audit failed shard=3 a@b (os error 28)";
    vec![("text", line.into())]
}

//! The parts of a bundle that come from local files.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use node::telemetry::redact;
use serde_json::{Value, json};

const MAX_CONFIG_BYTES: u64 = 1 << 20;

/// How much of the end of a log is read, and how many of its lines are kept.
const MAX_LOG_BYTES: u64 = 64 << 20;
const MAX_LOG_LINES: usize = 20_000;

/// The sections whose numbers and booleans are kept. A valid file has only known keys in them.
const SECTIONS: [&str; 16] = [
    "audit",
    "auth",
    "clients",
    "cluster",
    "disk",
    "faults",
    "membership",
    "memory",
    "processor",
    "raft",
    "retention",
    "scrub",
    "storage",
    "tls",
    "tracing",
    "trips",
];

pub(super) fn settings(path: &Path) -> io::Result<Value> {
    let text = node::text_file::read(path, MAX_CONFIG_BYTES)?;
    // The reason may quote a value.
    if let Err(error) = node::Config::parse(path, &text) {
        return Ok(json!({ "invalid_at_line": error.line }));
    }
    let file: toml::Table = toml::from_str(&text)
        .map_err(|error| io::Error::other(config_errors::Mistake::of_toml(&text, &error)))?;
    let section = |name: &'static str| {
        let keys = file.get(name)?.as_table()?.iter().map(|(key, value)| {
            let is_plain = value.is_integer() || value.is_float() || value.is_bool();
            (key.as_str(), if is_plain { json!(value) } else { json!("[omitted]") })
        });
        Some((name, Value::from_iter(keys)))
    };
    Ok(SECTIONS.into_iter().filter_map(section).collect())
}

pub(super) fn log(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    // A pipe has no length and is read from its start.
    if let Some(start) = file.metadata()?.len().checked_sub(MAX_LOG_BYTES) {
        file.seek(SeekFrom::Start(start))?;
    }
    let mut lines = VecDeque::new();
    for line in BufReader::new(file.take(MAX_LOG_BYTES)).split(b'\n') {
        lines.extend(redact::log_line(String::from_utf8_lossy(&line?).trim_end()));
        if lines.len() > MAX_LOG_LINES {
            lines.pop_front();
        }
    }
    Ok(lines.into_iter().map(|line| line + "\n").collect())
}

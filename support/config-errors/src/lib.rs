//! Words the error about a TOML configuration file. It names the line and the key, and leaves out
//! the value, which may be a secret.
//!
//! Example: a file has `keys = "00ff"` where a list belongs, and serde reports `invalid type:
//! string "00ff", expected a sequence`. That becomes `line 2: invalid type: string, expected a
//! sequence for key edge.encryption.keys`.

#![warn(missing_docs)]

mod keys;
mod values;

use std::fmt;

use crate::keys::Keys;
use crate::values::without_value;

/// A mistake in a configuration file.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mistake {
    /// One-based, or 0 if no line has the mistake.
    pub line: usize,
    /// With the keys of its tables, joined by dots. Empty if it is unknown.
    pub key: String,
    /// What is wrong, and with which key.
    pub reason: String,
}

impl Mistake {
    /// The mistake that the TOML library has found in `text`.
    #[must_use]
    pub fn of_toml(text: &str, error: &toml::de::Error) -> Self {
        let reason = without_value(error.message());
        let Some(span) = error.span() else { return Self { line: 0, key: String::new(), reason } };
        let line = line_of(text, span.start);
        let key = if reason.starts_with("missing field") {
            // The message names the absent key, and the span is that of another one.
            None
        } else if reason.starts_with("duplicate key") {
            // The parser has kept only the first one.
            text.get(span).filter(|key| keys::is_name(key)).map(str::to_owned)
        } else {
            Keys::of(text).at(span.start)
        };
        let key = key.unwrap_or_default();
        Self { line, reason: with_key(reason, &key), key }
    }

    /// The mistake that a deserializer has found at `key`, such as `edge.encryption.keys[0]`.
    #[must_use]
    pub fn at_key(text: &str, key: &str, message: &str) -> Self {
        let reason = with_key(without_value(message), key);
        let parts = key.split('.').map(|part| part.split('[').next().unwrap_or(part));
        let mut parts = Vec::from_iter(parts);
        // For an unknown field, `key` is that of its table.
        if let Some(field) = message.strip_prefix("unknown field `") {
            parts.extend(field.split('`').next());
        }
        Self { line: Keys::of(text).line_of(&parts), key: parts.join("."), reason }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.reason),
            line => write!(f, "line {line}: {}", self.reason),
        }
    }
}

impl std::error::Error for Mistake {}

fn with_key(reason: String, key: &str) -> String {
    if reason.contains(key) { reason } else { format!("{reason} for key `{key}`") }
}

/// The one-based line of the byte at `offset`.
#[must_use]
pub fn line_of(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|&byte| byte == b'\n').count()
}

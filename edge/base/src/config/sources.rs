//! Merges the configuration file with the environment, and says in which of them a mistake is.

use std::collections::BTreeMap;

use config::ConfigError;
use config_errors::Mistake;
use serde::de::DeserializeOwned;

use crate::error::{Code, Error, Result};

const ENV_PREFIX: &str = "SEATGRID_EDGE__";
/// The last parts of the keys whose values are lists.
const LIST_KEYS: &[&str] = &[
    "endpoints",
    "trusted_proxies",
    "cors_origins",
    "fallback_fonts",
    "font_directories",
    "webhook_origins",
    "insecure_hosts",
    "keys",
    "payment_methods",
    "kinds",
    "secrets",
    "servers",
];

struct Variable {
    name: String,
    text: String,
}

pub(super) struct Sources<'a> {
    toml: &'a str,
    /// By the key that each overrides.
    variables: BTreeMap<String, Variable>,
}

impl<'a> Sources<'a> {
    pub(super) fn new(toml: &'a str, env: impl IntoIterator<Item = (String, String)>) -> Self {
        let mut variables = BTreeMap::new();
        for (name, text) in env {
            let Some(key) = name.strip_prefix(ENV_PREFIX) else { continue };
            let key = format!("edge.{}", key.to_ascii_lowercase().replace("__", "."));
            variables.insert(key, Variable { name, text });
        }
        Self { toml, variables }
    }

    pub(super) fn read<T: DeserializeOwned>(&self) -> Result<T> {
        let invalid = |message: String| Code::VALIDATION_ERROR.error(message);
        // `config` would quote the whole line of a syntax error.
        if let Err(error) = self.toml.parse::<toml::Table>() {
            return Err(invalid(Mistake::of_toml(self.toml, &error).to_string()));
        }
        let merged = self.merge().and_then(config::Config::try_deserialize);
        merged.map_err(|error| {
            let (key, message) = key_and_message(error);
            invalid(self.describe(&key, &message))
        })
    }

    /// Adds the line or variable to an error that names its key.
    pub(super) fn locate(&self, mut error: Error) -> Error {
        if let Some(key) = error.details.get("field").and_then(|key| key.as_str()) {
            error.message = self.describe(key, &error.message);
        }
        error
    }

    fn merge(&self) -> Result<config::Config, ConfigError> {
        let file = config::File::from_str(self.toml, config::FileFormat::Toml);
        let mut builder = config::Config::builder().add_source(file);
        // `config::Environment` splits lists only if it also guesses types, which would turn the
        // phone number +15550100 into an integer.
        for (key, Variable { text, .. }) in &self.variables {
            let value: config::Value = if LIST_KEYS.iter().any(|last| key.ends_with(last)) {
                let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
                Vec::from_iter(items).into()
            } else {
                text.as_str().into()
            };
            builder = builder.set_override(key, value)?;
        }
        builder.build()
    }

    fn describe(&self, key: &str, message: &str) -> String {
        let mistake = Mistake::at_key(self.toml, key, message);
        match self.variables.get(&mistake.key) {
            Some(Variable { name, .. }) => format!("{name}: {}", mistake.reason),
            None => mistake.to_string(),
        }
    }
}

/// The key is empty if the error has none.
fn key_and_message(error: ConfigError) -> (String, String) {
    match error {
        ConfigError::At { error, key, .. } => (key.unwrap_or_default(), error.to_string()),
        ConfigError::Type { unexpected, expected, key, .. } => {
            (key.unwrap_or_default(), format!("invalid type: {unexpected}, expected {expected}"))
        }
        ConfigError::NotFound(ref key) => (key.clone(), error.to_string()),
        other => (String::new(), other.to_string()),
    }
}

//! The security sections of the configuration file.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::StartOptions;
use crate::error::StartError;

/// `[tls]`. In each path, `{id}` stands for the node's id.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct TlsOptions {
    /// The trusted CA certificates.
    pub ca_file: PathBuf,
    /// The node's certificate, followed by any intermediates.
    pub cert_file: PathBuf,
    /// The node's private key.
    pub key_file: PathBuf,
    /// Whether plaintext is still accepted or used.
    #[serde(default)]
    pub mode: TlsMode,
}

/// A running cluster moves to TLS with one rolling restart per mode, in this order.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum TlsMode {
    /// Accepts TLS and plaintext, and connects to other nodes in plaintext.
    Allow,
    /// Accepts TLS and plaintext, and connects with TLS.
    Prefer,
    /// Accepts and uses only TLS.
    #[default]
    Require,
}

/// `[auth]`
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(deny_unknown_fields, default)]
#[non_exhaustive]
pub struct AuthOptions {
    /// Requires a client certificate or token, and enforces its roles and tenant.
    pub enabled: bool,
}

impl AuthOptions {
    /// Checks what access control depends on.
    pub(crate) fn check(&self, all: &StartOptions) -> Result<(), StartError> {
        let requires_tls = all.tls.as_ref().is_some_and(|tls| tls.mode == TlsMode::Require);
        if self.enabled && !requires_tls {
            return Err(StartError::Auth("it needs [tls] with mode = \"require\""));
        }
        Ok(())
    }
}

impl TlsOptions {
    /// Makes relative paths start at the directory of the configuration file.
    pub(crate) fn resolve(&mut self, config: &Path) {
        let dir = config.parent().unwrap_or(Path::new(""));
        for path in [&mut self.ca_file, &mut self.cert_file, &mut self.key_file] {
            *path = dir.join(&*path);
        }
    }

    /// The CA, certificate and key files of a node.
    pub(crate) fn files(&self, node: u64) -> [PathBuf; 3] {
        [&self.ca_file, &self.cert_file, &self.key_file].map(|path| match path.to_str() {
            Some(text) => text.replace("{id}", &node.to_string()).into(),
            None => path.clone(),
        })
    }
}

//! The crate's error type.

/// Why a backup or archive could not be read or written. Messages can contain stored text, which
/// must be escaped for a terminal.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    #[error("{0} is not a directory")]
    NoDirectory(String),
    #[error("there is no backup in {0}")]
    NoBackup(String),
    #[error("there is no log archive in {0}")]
    NoArchive(String),
    #[error("invalid S3 settings: {0}")]
    Settings(String),
    /// A call to the file system or the S3 server failed.
    #[error("cannot {action}: {why}")]
    Store { action: String, why: String, is_s3: bool, is_transient: bool },
    #[error("cannot {action}: no response within {timeout:?}")]
    Timeout { action: String, timeout: std::time::Duration },
    #[error("{0} is incomplete: manifest.json is missing")]
    Unfinished(String),
    #[error("{location} is incomplete: {name} is missing")]
    Missing { location: String, name: String },
    #[error("{name} in {location} is damaged: {why}")]
    Damaged { location: String, name: String, why: String },
    #[error("{location} has format {found}, but this release reads {supported}")]
    Format { location: String, found: u32, supported: u32 },
    #[error("expected 64 hexadecimal digits")]
    InvalidKey,
    #[error("{0} is encrypted")]
    Encrypted(String),
    #[error("{0} is not encrypted")]
    NotEncrypted(String),
    #[error("{0} was encrypted with another key")]
    WrongKey(String),
    /// The archive belongs to another cluster or history, which `source_text` describes.
    #[error("the archive in {location} is of {source_text}")]
    Foreign { location: String, source_text: String },
    #[error("cannot encode a manifest: {0}")]
    Encode(serde_json::Error),
    #[error("the cryptographic library cannot {0}")]
    Crypto(&'static str),
}

impl Error {
    /// Whether the same call may succeed later with the same settings and credentials.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Store { is_transient: true, .. } | Self::Timeout { .. })
    }

    /// A failure of the local file system.
    pub(crate) fn local(action: String, error: &dyn std::error::Error) -> Self {
        Self::Store { action, why: error.to_string(), is_s3: false, is_transient: false }
    }
}

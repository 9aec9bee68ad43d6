//! Exit codes and hints for the errors of the backup commands.

use backup::Error;
use client_sdk::pb::Code;

use crate::base::escape;
use crate::base::failure::{Exit, Failure};

const S3_HINT: &str = "check AWS_ENDPOINT_URL, AWS_REGION, the credentials, and that the bucket \
                       exists";

/// An error of a command that copies from the cluster to a store.
#[derive(Debug, thiserror::Error)]
pub(super) enum BackupError {
    #[error(transparent)]
    Cluster(client_sdk::Error),
    #[error(transparent)]
    Store(#[from] Error),
}

impl BackupError {
    /// Whether the cluster or the store may recover.
    pub(super) fn is_transient(&self) -> bool {
        use client_sdk::Error::{Invalid, Refused};
        match self {
            Self::Cluster(error) => !matches!(error, Invalid(_) | Refused(_)),
            Self::Store(error) => error.is_transient(),
        }
    }

    pub(super) fn is_history_changed(&self) -> bool {
        matches!(self, Self::Cluster(error) if error.is_history_changed())
    }
}

impl From<client_sdk::Error> for BackupError {
    fn from(error: client_sdk::Error) -> Self {
        Self::Cluster(match error {
            // These calls have no id, and are safe to repeat.
            client_sdk::Error::Unknown { message } => client_sdk::Error::Unavailable { message },
            other => other,
        })
    }
}

impl From<BackupError> for Failure {
    fn from(error: BackupError) -> Self {
        let error = match error {
            BackupError::Cluster(error) => error,
            BackupError::Store(error) => return error.into(),
        };
        let hint = match error.code() {
            Code::Unauthenticated | Code::PermissionDenied => {
                "run it again with a valid token or certificate that has the role ops"
            }
            Code::HistoryChanged => "run it again to copy the new history",
            _ if error.is_retryable() => "see `seatgrid cluster health`, or raise --timeout",
            _ => return error.into(),
        };
        Self::from(error).hint(hint)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let failure = |exit| Self::with_exit(exit, escape::inline(&error.to_string()));
        let (exit, hint) = match error {
            Error::NoDirectory(_) | Error::NoBackup(_) => return failure(Exit::NotFound),
            Error::Settings(_) => return failure(Exit::Usage),
            Error::NoArchive(_) => {
                (Exit::NotFound, "pass the destination of `seatgrid backup archive` as --archive")
            }
            Error::Store { is_s3: true, .. } => (Exit::Failed, S3_HINT),
            Error::Timeout { .. } => (Exit::Failed, "check the store, or raise --store-timeout"),
            Error::Unfinished(_) => (Exit::Failed, "the backup is still running or has failed"),
            Error::Missing { .. } | Error::Damaged { .. } => {
                (Exit::Failed, "use another copy, or an earlier backup")
            }
            Error::Format { .. } => (Exit::Failed, "use the release that wrote it, or a later one"),
            Error::Encrypted(_) => (Exit::Refused, "pass its key with --key-file"),
            Error::NotEncrypted(_) => (Exit::Refused, "omit --key-file if you trust it"),
            Error::WrongKey(_) => (Exit::Refused, "check --key-file"),
            Error::Foreign { .. } => (
                Exit::Refused,
                "`seatgrid backup list` shows the cluster and history of backups and archives",
            ),
            _ => return failure(Exit::Failed),
        };
        failure(exit).hint(hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_does_not_suggest_an_id() {
        let error = client_sdk::Error::Unknown { message: "request timed out".to_owned() };
        let failure = Failure::from(BackupError::from(error));
        let text = format!("{failure:?}");
        assert!(
            failure.reports_outage() && text.contains("--timeout") && !text.contains("same id")
        );
    }
}

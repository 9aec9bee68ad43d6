//! Exit codes and hints for the errors of the backup commands.

use backup::Error;

use crate::escape;
use crate::failure::{Exit, Failure};

const S3_HINT: &str = "check AWS_ENDPOINT_URL, AWS_REGION, the credentials, and that the bucket \
                       exists";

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
            Error::Unfinished(_) => (Exit::Failed, "the backup is still running or has failed"),
            Error::Missing { .. } | Error::Damaged { .. } => {
                (Exit::Failed, "use another copy, or an earlier backup")
            }
            Error::Format { .. } => (Exit::Failed, "use the release that wrote it, or a later one"),
            Error::Encrypted(_) => (Exit::Refused, "pass its key with --key-file"),
            Error::NotEncrypted(_) => (Exit::Refused, "omit --key-file if you trust it"),
            Error::WrongKey(_) => (Exit::Refused, "check --key-file"),
            Error::Foreign { .. } => {
                (Exit::Refused, "a restored or recreated cluster needs its own archive")
            }
            _ => return failure(Exit::Failed),
        };
        failure(exit).hint(hint)
    }
}

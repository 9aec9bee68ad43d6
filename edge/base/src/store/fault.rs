//! Sorts database errors. A [`Fault`] is answered with 503; any other error is a bug and gets 500.

use std::fmt::Display;

use serde::{Deserialize, Serialize};
use sqlx::postgres::{PgDatabaseError, PgSeverity};
use sqlx::sqlite::SqliteError;

use super::text_enum;
use crate::error::{Code, Error};

/// The key of the fault in an error's details.
const DETAIL: &str = "database";
const POOLER_ADVICE: &str = "PgBouncer needs ignore_startup_parameters = extra_float_digits, and \
    pool_mode = session or max_prepared_statements above 0";

/// The first four pass by themselves. The others need an operator.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    Timeout,
    Connection,
    Locked,
    Busy,
    ReadOnly,
    DiskFull,
    Storage,
    Denied,
    Pooler,
    Misconfigured,
}
text_enum!(Fault);

impl Fault {
    pub const ALL: [Self; 10] = [
        Self::Timeout,
        Self::Connection,
        Self::Locked,
        Self::Busy,
        Self::ReadOnly,
        Self::DiskFull,
        Self::Storage,
        Self::Denied,
        Self::Pooler,
        Self::Misconfigured,
    ];

    pub fn of(error: &Error) -> Option<Self> {
        error.details.get(DETAIL)?.as_str()?.parse().ok()
    }

    pub fn counter(self) -> metrics::Counter {
        metrics::counter!("db_errors_total", "kind" => self.to_string())
    }

    pub(super) fn error(self, cause: impl Display) -> Error {
        self.counter().increment(1);
        let message = match self {
            Self::Timeout => "the database did not answer in time",
            Self::Connection => "the database is unavailable",
            Self::Locked => "another database session holds a lock",
            Self::Busy => "the database is overloaded",
            Self::ReadOnly => "the database is read-only",
            Self::DiskFull => "the database's disk is full",
            Self::Storage => "the database cannot read or write its files",
            Self::Denied => "the database denies access",
            Self::Pooler => "the database's connection pooler is misconfigured",
            Self::Misconfigured => "a setting of the database or of a table prevents the statement",
        };
        Code::UNAVAILABLE.error(message).detail(DETAIL, self.to_string()).caused_by(cause)
    }

    /// Whether a new connection may do better, for example by reaching a new primary.
    pub(super) fn needs_reconnect(self) -> bool {
        matches!(self, Self::Timeout | Self::Connection | Self::ReadOnly | Self::Pooler)
    }

    fn classify(error: &sqlx::Error) -> Option<Self> {
        use sqlx::Error::{Database, Io, Protocol, Tls, WorkerCrashed};
        match error {
            Io(_) | Tls(_) | Protocol(_) | WorkerCrashed => Some(Self::Connection),
            Database(cause) if cause.try_downcast_ref::<SqliteError>().is_some() => {
                Self::from_sqlite(cause.code()?.parse().ok()?)
            }
            Database(cause) if cause.message().starts_with("unsupported startup parameter") => {
                Some(Self::Pooler)
            }
            Database(cause) => {
                let severity = cause.try_downcast_ref::<PgDatabaseError>()?.severity();
                Self::from_sqlstate(&cause.code()?, severity == PgSeverity::Fatal)
            }
            _ => None,
        }
    }

    /// The low byte of an extended result code is the primary code.
    fn from_sqlite(code: u32) -> Option<Self> {
        Some(match code & 0xff {
            3 => Self::Denied,                  // PERM
            5 | 6 | 15 => Self::Locked,         // BUSY, LOCKED, PROTOCOL
            7 => Self::Busy,                    // NOMEM
            8 => Self::ReadOnly,                // READONLY
            10 | 11 | 14 | 26 => Self::Storage, // IOERR, CORRUPT, CANTOPEN, NOTADB
            13 => Self::DiskFull,               // FULL
            _ => return None,
        })
    }

    fn from_sqlstate(code: &str, ends_session: bool) -> Option<Self> {
        Some(match code.split_at_checked(2)? {
            ("25", "006") => Self::ReadOnly,
            ("53", "100") => Self::DiskFull,
            // A deadlock, a lock timeout or an object in use.
            ("40", _) | ("55", "P03" | "006") => Self::Locked,
            // The database does not accept connections.
            ("55", _) if ends_session => Self::Connection,
            // For example, a published table has no replica identity.
            ("55", _) => Self::Misconfigured,
            // Insufficient resources or a statement timeout.
            ("53", _) | ("57", "014") => Self::Busy,
            // Includes a shutdown and the timeout of an idle transaction.
            ("08" | "57", _) | ("25", "P03" | "P04") => Self::Connection,
            // An I/O error or corruption.
            ("58", _) | ("XX", "001" | "002") => Self::Storage,
            // A wrong password, an unknown database or a missing privilege.
            ("28" | "3D", _) | ("42", "501") => Self::Denied,
            // A prepared statement is missing or exists already.
            ("26", _) | ("42", "P05") => Self::Pooler,
            _ => return None,
        })
    }
}

impl From<sqlx::Error> for Error {
    fn from(error: sqlx::Error) -> Self {
        match Fault::classify(&error) {
            Some(Fault::Pooler) => Fault::Pooler.error(format!("{error}; {POOLER_ADVICE}")),
            Some(fault) => fault.error(error),
            None => Self::internal(error),
        }
    }
}

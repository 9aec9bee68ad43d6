//! The HTTP facade, the web shop and the thin services behind them.
//!
//! The edge is an ordinary SDK client. The cluster owns seats; SQL owns users and money. [`Server`]
//! serves requests, and [`Operator`] and [`Database`] back the administrative commands.

#![warn(missing_docs)]

mod database;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod http;
mod jobs;
mod layers;
mod operator;
#[doc(hidden)]
pub mod rehearsal;
mod server;

pub use base::error::Error;
pub use base::jobs::JobState;
pub use base::time::Time;
pub use identity::accounts::password::Password;
pub use identity::accounts::users::{Role, User};
pub use identity::auth::api_keys::{NewApiKey, Scope};
pub use s3;
pub use sales::catalog::pricing::Price;
pub use sales::catalog::shows::Offer;
pub use sales::orders::issues::{IssueKind, PaymentIssue, Resolution};
pub use sales::orders::reconcile::Reconciliation;
pub use sales::tickets::check_in;

pub use self::config::{ClusterAccess, Config};
pub use self::jobs::{Job, JobKind};
pub use self::operator::{Database, Operator};
pub use self::server::Server;

/// The `[edge]` section and its environment overrides.
pub mod config {
    pub use base::config::{ClusterAccess, Config};
}

/// Converts between decimal text and integer minor units.
pub mod money {
    pub use base::money::{format, parse};
}

//! The edge's server: the gateway and, with the feature `shop`, the shop.
//!
//! The edge is an ordinary SDK client. The cluster owns seats; SQL owns users and money. [`Server`]
//! serves requests, and [`Operator`] and [`Database`] back the administrative commands.
//!
//! A part of the `seatgrid` binary, with no stable API of its own.

#![warn(missing_docs)]

mod database;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod http;
mod jobs;
mod layers;
mod operator;
#[cfg(feature = "shop")]
#[doc(hidden)]
pub mod rehearsal;
mod server;
#[cfg_attr(not(feature = "shop"), path = "no_shop.rs")]
mod shop;

pub use base::error::Error;
pub use base::jobs::JobState;
pub use base::time::Time;
pub use identity::accounts::password::Password;
pub use identity::accounts::users::{Role, User};
pub use identity::auth::api_keys::{NewApiKey, Scope};
pub use s3;
#[cfg(feature = "shop")]
pub use sales::{
    catalog::pricing::Price,
    catalog::shows::Offer,
    orders::issues::{IssueKind, PaymentIssue, Resolution},
    orders::reconcile::Reconciliation,
    pricing::upgrade::PriceChange,
    tickets::check_in,
};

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

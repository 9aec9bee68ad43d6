//! The HTTP facade, the web shop and the thin services behind them.
//!
//! The edge is an ordinary SDK client. The cluster owns seats; SQL owns users and money. [`Server`]
//! serves requests, and [`Operator`] and [`Database`] back the administrative commands.

#![warn(missing_docs)]

mod app;
mod audit;
mod auth;
mod breaker;
mod catalog;
mod checkout;
mod cluster;
pub mod config;
mod crash;
mod error;
mod fleet;
mod fraud;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod http;
mod ids;
mod inventory;
mod journeys;
pub mod money;
mod notifications;
mod operator;
mod orgs;
mod payments;
mod personal_data;
mod pricing;
mod reports;
mod rules;
pub mod s3;
mod search;
mod server;
mod service;
mod sinks;
mod spans;
mod store;
mod tickets;
mod time;
mod validate;
mod waiting_room;
mod waitlist;
mod workers;

pub use self::auth::api_keys::{NewApiKey, Scope};
pub use self::auth::password::Password;
pub use self::auth::users::{Role, User};
pub use self::catalog::pricing::Price;
pub use self::catalog::shows::Offer;
pub use self::checkout::reconcile::Reconciliation;
pub use self::config::{ClusterAccess, Config};
pub use self::error::Error;
pub use self::operator::{Database, Operator};
pub use self::server::Server;
pub use self::store::jobs::{Job, JobKind, JobState};
pub use self::tickets::check_in;
pub use self::time::Time;

//! TLS and access control. `docs/cluster/security.md` describes the model.
//!
//! [`layer`] authenticates each call and checks it against [`rules`]. The handler then runs with
//! the caller in a task-local, and passes trip ids and commands to the checks in [`scope`].

mod access;
pub mod audit_chain;
mod audit_log;
mod caller;
pub(crate) mod data_dir;
mod directory;
mod layer;
mod options;
mod rate;
mod registry;
mod rules;
pub(crate) mod scope;
mod transport;

pub(crate) use access::Access;
pub(crate) use audit_log::{AuditNote, entries as audit_entries};
pub(crate) use caller::Caller;
pub(crate) use directory::{Tenant, TripCount};
pub(crate) use layer::{AccessLayer, UntilRevoked, guard_admin_port};
pub use options::{AuthOptions, TlsMode, TlsOptions};
pub(crate) use rate::Priority;
pub(crate) use transport::NodeTls;

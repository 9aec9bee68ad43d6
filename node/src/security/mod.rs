//! Access control. `docs/cluster/security.md` describes the model.
//!
//! [`layer`] authenticates each call and checks it against [`rules`]. The handler then runs with
//! the caller in a task-local, and passes trip ids and commands to the checks in [`scope`].

mod access;
pub mod audit_chain;
mod audit_details;
mod audit_log;
mod audit_queue;
mod audit_store;
mod caller;
mod deleted_tenants;
mod directory;
mod expiry;
mod former_prefixes;
pub(crate) mod import_settings;
mod layer;
mod rate;
mod reach;
mod registry;
mod rules;
pub(crate) mod scope;

pub(crate) use access::Access;
pub(crate) use audit_log::AuditNote;
pub(crate) use audit_store::{entries as audit_entries, kept_entries as kept_audit_entries};
pub(crate) use caller::Caller;
pub(crate) use directory::{Tenant, is_decodable};
pub(crate) use layer::{AccessLayer, guard_admin_port};
pub(crate) use rate::Priority;
pub(crate) use reach::Reach;
pub(crate) use registry::NameUse;

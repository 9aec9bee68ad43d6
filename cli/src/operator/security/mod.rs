//! Certificates, tokens, tenants and the audit logs.

pub(crate) mod audit_log;
pub(crate) mod certs;
pub(crate) mod revocation;
pub(crate) mod tenant;
pub(crate) mod token;

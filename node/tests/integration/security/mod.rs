//! Clusters with TLS and access control.

mod credentials;
mod matrix;
mod rig;
mod tenants;
mod transport;

//! Clusters with TLS and access control.

mod bundles;
mod credentials;
mod matrix;
mod rig;
mod tenants;
mod transport;

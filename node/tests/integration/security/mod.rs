//! Clusters with TLS and access control.

mod after_close;
mod bundles;
mod credentials;
mod matrix;
mod rig;
mod tenants;
mod transport;

//! Clusters with TLS and access control.

mod after_close;
mod bundles;
mod credentials;
mod matrix;
mod noisy_tenant;
mod rebooking;
mod rig;
mod shares;
mod tenants;
mod transport;
mod while_closed;

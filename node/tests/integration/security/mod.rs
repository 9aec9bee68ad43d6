//! Clusters with TLS and access control.

mod rig;
mod transport;

//! TLS and access control. `docs/SECURITY.md` describes the model.

pub(crate) mod data_dir;
mod options;
mod transport;

pub use options::{TlsMode, TlsOptions};
pub(crate) use transport::NodeTls;

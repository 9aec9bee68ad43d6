//! Copying a group out of a running replica, and creating a new group from such a copy.

mod export;
pub(crate) mod seed;

pub use export::{Export, ExportError};
pub use seed::Seed;

#[cfg(test)]
mod tests;

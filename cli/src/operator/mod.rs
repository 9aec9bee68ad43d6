//! The commands of a cluster's operator.

pub(crate) mod backup;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod data;
pub(crate) mod debug;
pub(crate) mod feed;
pub(crate) mod security;
pub(crate) mod top;

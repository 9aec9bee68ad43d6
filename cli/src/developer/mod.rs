//! The commands of a developer: a local cluster, load, benchmarks and faults.

#[cfg(feature = "bench")]
pub(crate) mod bench;
#[cfg(feature = "bench")]
pub(crate) mod capacity;
pub(crate) mod clock;
pub(crate) mod completions;
pub(crate) mod dev;
pub(crate) mod fault;
pub(crate) mod load;
pub(crate) mod man;
#[cfg(feature = "edge")]
pub(crate) mod rush;

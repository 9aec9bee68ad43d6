//! Decides which nodes hold and lead each shard. Everything here is pure: the inputs are the
//! cluster map and the nodes' reports, and `control` carries out the results.

mod assignment;
pub(crate) mod groups;
pub(crate) mod leaders;
pub(crate) mod map;
pub(crate) mod members;
pub(crate) mod plan;
pub(crate) mod progress;
pub(crate) mod redundancy;
mod replicas;
pub(crate) mod stops;
pub(crate) mod survey;

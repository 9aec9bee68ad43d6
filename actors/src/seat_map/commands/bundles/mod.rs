//! The steps that a bundle's coordinator sends to its parts.

mod join;
mod steps;

pub(super) use steps::apply;

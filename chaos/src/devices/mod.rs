//! What a simulation replaces: randomness, clocks, disks and the network. Also its trace.

pub mod clock;
pub mod disk;
pub mod network;
pub mod rng;
pub mod trace;

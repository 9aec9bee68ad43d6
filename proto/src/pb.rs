//! Messages and services generated from the `.proto` files, which carry their documentation.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::disallowed_methods)]

pub use crate::receipt::Receipt;

tonic::include_proto!("seatgrid.v1");
include!(concat!(env!("OUT_DIR"), "/servers/seatgrid.v1.rs"));

/// The compiled descriptors of every file, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/seatgrid_descriptor.bin"));

/// Leaves out the secret, so that a caller cannot log it by accident.
impl std::fmt::Debug for CreateTokenResponse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CreateTokenResponse").field("token", &self.token).finish_non_exhaustive()
    }
}

impl GroupState {
    /// The number of changes before `end_offset` that the group has not committed.
    #[must_use]
    pub fn lag(&self, end_offset: u64) -> u64 {
        end_offset.saturating_sub(self.offset).saturating_sub(self.skipped_offsets)
    }
}

impl TripProgress {
    /// The index of the last stop that the trip has left; `None` before it departs.
    #[must_use]
    pub fn last_stop_left(&self) -> Option<u32> {
        self.departed_stops.checked_sub(1)
    }

    /// Whether the trip has left the stop with this index.
    #[must_use]
    pub fn has_left(&self, stop: u32) -> bool {
        stop < self.departed_stops
    }

    /// Whether the trip has left the stop at which a ride ends.
    #[must_use]
    pub fn is_over(&self, legs: Legs) -> bool {
        self.has_left(legs.to)
    }

    /// When a stop counts as left, in Unix milliseconds; `None` if no time tells.
    #[must_use]
    pub fn left_at(&self, stop: u32) -> Option<u64> {
        self.left_at_ms.get(stop as usize).copied()
    }

    /// The progress at another time, if the trip does not change.
    #[must_use]
    pub fn at(&self, now_ms: u64) -> Self {
        let departed_stops = self.left_at_ms.partition_point(|&left_at| left_at <= now_ms) as u32;
        Self { departed_stops, ..self.clone() }
    }
}

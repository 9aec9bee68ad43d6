//! Messages and services generated from the `.proto` files, which carry their documentation.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::disallowed_methods)]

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

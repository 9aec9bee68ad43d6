//! Sales channels.

/// Seats or a quota reserved for one seller. It uses names, which survive a change of layout.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Channel {
    /// Unique in the trip.
    #[prost(string, tag = "1")]
    pub name: String,
    /// The reserved seats; empty for a quota.
    #[prost(string, repeated, tag = "2")]
    pub seats: Vec<String>,
    /// The zone of the quota.
    #[prost(string, tag = "3")]
    pub zone: String,
    /// Places per leg.
    #[prost(uint32, tag = "4")]
    pub quota: u32,
    /// When unsold places go on general sale, in Unix milliseconds; 0 for never.
    #[prost(uint64, tag = "5")]
    pub release_at_ms: u64,
}

impl Channel {
    /// The number of its seats, or its quota.
    pub(crate) fn places(&self) -> u32 {
        self.quota.max(self.seats.len() as u32)
    }
}

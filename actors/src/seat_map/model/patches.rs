//! The parts of an update that change one stop, one block or the zones of displaced bookings.

/// Changes one stop. `None` keeps a value, and a time of 0 removes it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct StopPatch {
    /// Its id, station or name; empty if only `index` is given.
    #[prost(string, tag = "1")]
    pub stop: String,
    /// Its index. With `stop`, it selects one of several visits.
    #[prost(uint32, optional, tag = "2")]
    pub index: Option<u32>,
    /// The planned arrival in Unix milliseconds.
    #[prost(uint64, optional, tag = "3")]
    pub arrival_ms: Option<u64>,
    /// The planned departure.
    #[prost(uint64, optional, tag = "4")]
    pub departure_ms: Option<u64>,
    /// The expected arrival.
    #[prost(uint64, optional, tag = "5")]
    pub expected_arrival_ms: Option<u64>,
    /// The expected departure.
    #[prost(uint64, optional, tag = "6")]
    pub expected_departure_ms: Option<u64>,
    /// Display text.
    #[prost(string, optional, tag = "7")]
    pub platform: Option<String>,
    /// Whether rides may begin here.
    #[prost(bool, optional, tag = "8")]
    pub boarding: Option<bool>,
    /// Whether rides may end here.
    #[prost(bool, optional, tag = "9")]
    pub alighting: Option<bool>,
}

/// A block that may take sold places. Its names and legs are those after its update.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct NewBlock {
    /// Seat names. Either these are set, or `zone` and `quantity`.
    #[prost(string, repeated, tag = "1")]
    pub seats: Vec<String>,
    /// A general-admission zone.
    #[prost(string, tag = "2")]
    pub zone: String,
    /// How many of its places.
    #[prost(uint32, tag = "3")]
    pub quantity: u32,
    /// The index of its first stop.
    #[prost(uint32, tag = "4")]
    pub from: u32,
    /// The index of its last stop, or 0 for the whole trip.
    #[prost(uint32, tag = "5")]
    pub to: u32,
    /// The reason for the block.
    #[prost(string, tag = "6")]
    pub note: String,
}

/// A zone that the bookings which lack a place may use.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct OtherZone {
    /// The zone that was sold; empty for any.
    #[prost(string, tag = "1")]
    pub sold: String,
    /// The zone that may be used.
    #[prost(string, tag = "2")]
    pub allowed: String,
}

//! A short pause of a trip's sale, while passengers are rebooked onto it.

/// The longest pause that one command can ask for. A node that stops delays buyers by this much.
pub const MAX_PAUSE_MS: u64 = 5_000;

/// Begins, renews or ends a pause. The sale resumes once no owner has one.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct SalesPause {
    /// Random, and the same in all commands of one rebooking.
    #[prost(fixed64, tag = "1")]
    pub owner: u64,
    /// From now on, and at most [`MAX_PAUSE_MS`]. 0 ends the owner's pause.
    #[prost(uint64, tag = "2")]
    pub duration_ms: u64,
}

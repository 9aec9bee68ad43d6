//! The optional sale rules of a trip.

use super::attributes::Attributes;
use super::open::TripFault;

/// Sale rules in addition to [`super::Rules`]. All are off by default.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct TripPolicy {
    /// Refuse a hold once its boarding stop has been left.
    #[prost(bool, tag = "1")]
    pub close_at_departure: bool,
    /// Added to the departure time.
    #[prost(sint64, tag = "2")]
    pub close_offset_ms: i64,
    /// Bits of the [`Attributes::KEPT`] for which a hold must state an entitlement.
    #[prost(uint32, tag = "3")]
    pub entitlements: u32,
    /// Sell a companion seat only together with its accessible seat.
    #[prost(bool, tag = "4")]
    pub companion_needs_accessible: bool,
    /// Archive the trip this long after the last time in its stops; 0 for never.
    #[prost(uint64, tag = "5")]
    pub archive_after_ms: u64,
    /// An opaque tag for the origin of the trip. Only [`super::Update::source`] changes it.
    #[prost(fixed64, tag = "6")]
    pub source: u64,
    /// Sell the seats of a [unit](super::Layout::with_units) only all together.
    #[prost(bool, tag = "7")]
    pub whole_units: bool,
    /// Refuse a choice that isolates a free seat, if another choice would not.
    #[prost(bool, tag = "8")]
    pub no_single_gaps: bool,
}

impl TripPolicy {
    #[inline]
    pub(crate) fn has_selection_rules(&self) -> bool {
        self.whole_units || self.no_single_gaps
    }

    pub(crate) fn check(&self) -> Result<(), TripFault> {
        if !Attributes::KEPT.contains(Attributes::from_bits(self.entitlements)) {
            return Err(TripFault::Rule { rule: "entitlements" });
        }
        Ok(())
    }
}

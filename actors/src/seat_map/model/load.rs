//! A booking that was sold elsewhere, or before a restore.

use proto::ids::Legs;

use super::arguments::Span;
use super::conditions::Conditions;
use super::options::HoldOptions;

/// Books given places at once. The booking has the id of the command.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct Load {
    /// The buyer; empty for none.
    #[prost(string, tag = "1")]
    pub buyer: String,
    /// One for each segment, in travel order. Only a ride with seat changes has several.
    #[prost(message, repeated, tag = "2")]
    pub segments: Vec<LoadSegment>,
    /// The general-admission zone, if the only segment has no seats.
    #[prost(string, tag = "3")]
    pub zone: String,
    /// The places in that zone.
    #[prost(uint32, tag = "4")]
    pub quantity: u32,
    /// Its reference, channel, fare class and entitlements.
    #[prost(message, required, tag = "5")]
    pub options: HoldOptions,
    /// The stops of its ride, and the names id that the trip must have.
    #[prost(message, required, tag = "6")]
    pub conditions: Conditions,
}

/// The seats of a [`Load`] on some legs.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct LoadSegment {
    /// The names of the seats.
    #[prost(string, repeated, tag = "1")]
    pub seats: Vec<String>,
    /// The index of the boarding stop.
    #[prost(uint32, tag = "2")]
    pub(super) from: u32,
    /// The index of the alighting stop, or 0 for the whole trip.
    #[prost(uint32, tag = "3")]
    pub(super) to: u32,
}

impl LoadSegment {
    /// These seats on these legs.
    pub fn new(seats: Vec<String>, span: Span) -> Self {
        match span {
            Span::Whole => Self { seats, from: 0, to: 0 },
            Span::Legs(legs) => Self { seats, from: legs.from().into(), to: legs.to().into() },
        }
    }

    /// Its legs, unless the indexes are invalid.
    pub fn span(&self) -> Option<Span> {
        if (self.from, self.to) == (0, 0) {
            return Some(Span::Whole);
        }
        let legs = Legs::new(self.from.try_into().ok()?, self.to.try_into().ok()?);
        legs.ok().map(Span::Legs)
    }
}

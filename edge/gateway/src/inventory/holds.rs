//! Turns a request for seats into one of the cluster's three hold commands.

use base::error::{Error, Result};
use bytes::Bytes;
use client_sdk::ids::{HoldId, Legs, TripId};
use client_sdk::layout::Attribute;
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{attribute_bits, pb};
use serde::Deserialize;
use utoipa::ToSchema;

use super::views::Entitlement;

/// Named seats, or a quantity for the cluster to choose.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"seats": ["1A", "1B"]}))]
pub struct HoldRequest {
    #[serde(default)]
    pub seats: Vec<String>,
    pub quantity: Option<u32>,
    /// Required for general admission.
    pub zone: Option<String>,
    /// Refuse rather than split the party.
    #[serde(default)]
    pub adjacent: bool,
    /// Attributes that every seat must have, such as `window`.
    #[serde(default)]
    pub require: Vec<String>,
    #[serde(default)]
    pub avoid: Vec<String>,
    #[serde(default)]
    pub prefer: Vec<String>,
    pub buyer_id: Option<String>,
    /// The caller's order number, at most 128 bytes.
    pub reference: Option<String>,
    /// Sells from this channel's allocation.
    pub channel: Option<String>,
    #[serde(default)]
    pub entitlements: Vec<Entitlement>,
    /// Exempts the hold from the rule `close_at_departure`.
    #[serde(default)]
    pub after_departure: bool,
    pub ttl_ms: Option<u64>,
    pub from_stop: Option<u16>,
    pub to_stop: Option<u16>,
    /// The boarding stop by id, station or name. With `from_stop`, a guard against changed stops.
    pub origin: Option<String>,
    /// The alighting stop, likewise.
    pub destination: Option<String>,
}

impl HoldRequest {
    /// `standing` says whether `zone` is a general-admission zone.
    pub fn into_command(self, trip: &TripId, id: HoldId, standing: bool) -> Result<Command> {
        let (trip_id, hold_id) = (trip.as_str().to_owned(), wire_id(id));
        let (buyer_id, ttl_ms) = (self.buyer_id.unwrap_or_default(), self.ttl_ms.unwrap_or(0));
        let reference = self.reference.unwrap_or_default();
        let channel = self.channel.unwrap_or_default();
        let entitlements = Entitlement::to_wire(&self.entitlements);
        let legs = wire_legs(self.from_stop, self.to_stop)?;
        let [from_stop, to_stop] = [self.origin, self.destination].map(Option::unwrap_or_default);
        let require = attributes("require", &self.require)?;
        let avoid = attributes("avoid", &self.avoid)?;
        let prefer = attributes("prefer", &self.prefer)?;
        let (seats, zone, adjacent) = (self.seats, self.zone.unwrap_or_default(), self.adjacent);
        if (standing || !seats.is_empty()) && (adjacent || require | avoid | prefer != 0) {
            return Err(Error::invalid("seats", "preferences need a quantity of numbered seats"));
        }
        match self.quantity {
            None if !seats.is_empty() && zone.is_empty() => {
                let seat_numbers = Vec::new();
                Ok(Command::Hold(pb::HoldRequest {
                    trip_id,
                    hold_id,
                    buyer_id,
                    seats,
                    seat_numbers,
                    legs,
                    from_stop,
                    to_stop,
                    ttl_ms,
                    reference,
                    channel,
                    after_departure: self.after_departure,
                    entitlements,
                }))
            }
            Some(quantity) if seats.is_empty() && standing => {
                Ok(Command::HoldQuantity(pb::HoldQuantityRequest {
                    trip_id,
                    hold_id,
                    buyer_id,
                    zone,
                    quantity,
                    legs,
                    from_stop,
                    to_stop,
                    ttl_ms,
                    reference,
                    channel,
                    after_departure: self.after_departure,
                }))
            }
            Some(quantity) if seats.is_empty() => Ok(Command::HoldBest(pb::HoldBestRequest {
                trip_id,
                hold_id,
                buyer_id,
                quantity,
                zone,
                require,
                avoid,
                prefer,
                adjacent,
                legs,
                from_stop,
                to_stop,
                ttl_ms,
                reference,
                channel,
                after_departure: self.after_departure,
                entitlements,
            })),
            _ => Err(Error::invalid("seats", "give either seats, or a quantity and its zone")),
        }
    }
}

/// The seats of a granted hold. The reply names them only if the cluster chose them.
pub fn granted_seats(command: Command, chosen: Vec<String>) -> Vec<String> {
    if let Command::Hold(hold) = command { hold.seats } else { chosen }
}

pub fn legs(from_stop: Option<u16>, to_stop: Option<u16>) -> Result<Option<Legs>> {
    match (from_stop, to_stop) {
        (None, None) => Ok(None),
        (Some(from), Some(to)) => Legs::new(from, to)
            .map(Some)
            .map_err(|_| Error::invalid("to_stop", "must be after from_stop")),
        _ => Err(Error::invalid("to_stop", "give both from_stop and to_stop, or neither")),
    }
}

pub(super) fn wire_legs(from_stop: Option<u16>, to_stop: Option<u16>) -> Result<Option<pb::Legs>> {
    let legs = legs(from_stop, to_stop)?;
    Ok(legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() }))
}

pub(super) fn wire_id(id: impl Into<HoldId>) -> Bytes {
    Bytes::copy_from_slice(id.into().as_bytes())
}

fn attributes(field: &str, names: &[String]) -> Result<u32> {
    let all = names.iter().map(|name| Attribute::from_name(name)).collect::<Option<_>>();
    all.map(attribute_bits).ok_or_else(|| {
        Error::invalid(field, format!("must be among {}", Attribute::NAMES.join(", ")))
    })
}

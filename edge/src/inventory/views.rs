//! Trips and their changes as JSON.

use client_sdk::ids::HoldId;
use client_sdk::layout::Attribute;
use client_sdk::{attribute_bits, pb};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::error::{Result, enum_word};
use crate::time::Time;
use crate::validate;

pub(super) fn id_text(bytes: &[u8]) -> Option<String> {
    HoldId::from_slice(bytes).ok().map(|id| id.to_string())
}

pub(super) fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

#[derive(Serialize, ToSchema)]
pub(crate) struct Trip {
    trip_id: String,
    title: String,
    /// The number of the last change.
    version: u64,
    frozen: bool,
    closed: bool,
    stops: Vec<Stop>,
    rules: Rules,
    totals: Totals,
    zones: Vec<ZoneTotals>,
    /// Empty unless the seat map was requested.
    seats: Vec<Seat>,
}

impl From<&pb::GetTripResponse> for Trip {
    fn from(trip: &pb::GetTripResponse) -> Self {
        let zone = |zone: &pb::ZoneTotals| ZoneTotals {
            name: zone.zone.clone(),
            general_admission: zone.general_admission,
            totals: zone.totals.into(),
        };
        Self {
            trip_id: trip.trip_id.clone(),
            title: trip.title.clone(),
            version: trip.version,
            frozen: trip.frozen,
            closed: trip.closed,
            stops: trip.stops.iter().map(Stop::from).collect(),
            rules: trip.rules.unwrap_or_default().into(),
            totals: trip.totals.into(),
            zones: trip.zones.iter().map(zone).collect(),
            seats: trip.seats.iter().map(Seat::from).collect(),
        }
    }
}

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Stop {
    pub(crate) name: String,
    pub(crate) arrival: Option<Time>,
    pub(crate) departure: Option<Time>,
    #[serde(default)]
    no_boarding: bool,
    #[serde(default)]
    no_alighting: bool,
}

impl Stop {
    pub(super) fn to_wire(&self) -> Result<pb::Stop> {
        Ok(pb::Stop {
            name: validate::line("stops.name", &self.name, 1..=128)?,
            arrival_ms: Time::to_wire(self.arrival),
            departure_ms: Time::to_wire(self.departure),
            no_boarding: self.no_boarding,
            no_alighting: self.no_alighting,
        })
    }
}

impl From<&pb::Stop> for Stop {
    fn from(stop: &pb::Stop) -> Self {
        Self {
            name: stop.name.clone(),
            arrival: Time::from_wire(stop.arrival_ms),
            departure: Time::from_wire(stop.departure_ms),
            no_boarding: stop.no_boarding,
            no_alighting: stop.no_alighting,
        }
    }
}

/// What a confirm does after the hold has expired.
#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum LatePolicy {
    Refuse,
    Reacquire,
}

impl LatePolicy {
    pub(super) fn to_wire(policy: Option<Self>) -> i32 {
        i32::from(match policy {
            None => pb::LatePolicy::Unspecified,
            Some(Self::Refuse) => pb::LatePolicy::Refuse,
            Some(Self::Reacquire) => pb::LatePolicy::Reacquire,
        })
    }
}

/// Sale rules. Zero selects the cluster's default.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Rules {
    sale_opens_at: Option<Time>,
    sale_closes_at: Option<Time>,
    max_seats_per_buyer: u32,
    max_seats_per_hold: u32,
    min_hold_ttl_ms: u64,
    default_hold_ttl_ms: u64,
    max_hold_ttl_ms: u64,
    max_payment_window_ms: u64,
    hold_cap_ms: u64,
    late: Option<LatePolicy>,
}

impl From<pb::SaleRules> for Rules {
    fn from(rules: pb::SaleRules) -> Self {
        let reacquire = rules.late() == pb::LatePolicy::Reacquire;
        Self {
            sale_opens_at: Time::from_wire(rules.sale_opens_at_ms),
            sale_closes_at: Time::from_wire(rules.sale_closes_at_ms),
            max_seats_per_buyer: rules.max_seats_per_buyer,
            max_seats_per_hold: rules.max_seats_per_hold,
            min_hold_ttl_ms: rules.min_hold_ttl_ms,
            default_hold_ttl_ms: rules.default_hold_ttl_ms,
            max_hold_ttl_ms: rules.max_hold_ttl_ms,
            max_payment_window_ms: rules.max_payment_window_ms,
            hold_cap_ms: rules.hold_cap_ms,
            late: Some(if reacquire { LatePolicy::Reacquire } else { LatePolicy::Refuse }),
        }
    }
}

impl From<Rules> for pb::SaleRules {
    fn from(rules: Rules) -> Self {
        Self {
            sale_opens_at_ms: Time::to_wire(rules.sale_opens_at),
            sale_closes_at_ms: Time::to_wire(rules.sale_closes_at),
            max_seats_per_buyer: rules.max_seats_per_buyer,
            max_seats_per_hold: rules.max_seats_per_hold,
            min_hold_ttl_ms: rules.min_hold_ttl_ms,
            default_hold_ttl_ms: rules.default_hold_ttl_ms,
            max_hold_ttl_ms: rules.max_hold_ttl_ms,
            max_payment_window_ms: rules.max_payment_window_ms,
            hold_cap_ms: rules.hold_cap_ms,
            late: LatePolicy::to_wire(rules.late),
        }
    }
}

#[derive(Serialize, ToSchema)]
struct Totals {
    capacity: u32,
    free: u32,
    held: u32,
    paying: u32,
    sold: u32,
    blocked: u32,
}

impl From<Option<pb::Totals>> for Totals {
    fn from(totals: Option<pb::Totals>) -> Self {
        let pb::Totals { capacity, free, held, paying, sold, blocked } = totals.unwrap_or_default();
        Self { capacity, free, held, paying, sold, blocked }
    }
}

#[derive(Serialize, ToSchema)]
struct ZoneTotals {
    name: String,
    general_admission: bool,
    totals: Totals,
}

#[derive(Serialize, ToSchema)]
struct Seat {
    name: String,
    zone: String,
    /// `free`, `held`, `paying`, `sold` or `blocked`.
    state: String,
    deck: u32,
    row: Option<u32>,
    /// Position in the row, counting aisles.
    place: u32,
    attributes: Vec<&'static str>,
}

impl From<&pb::SeatInfo> for Seat {
    fn from(seat: &pb::SeatInfo) -> Self {
        let has =
            |one: &Attribute| seat.attributes & attribute_bits([*one].into_iter().collect()) != 0;
        Self {
            name: seat.name.clone(),
            zone: seat.zone.clone(),
            state: enum_word(seat.state().as_str_name()),
            deck: seat.deck,
            row: seat.row,
            place: seat.place,
            attributes: Attribute::ALL.into_iter().filter(has).map(Attribute::name).collect(),
        }
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct Stops {
    from_stop: Option<u32>,
    to_stop: Option<u32>,
}

impl From<Option<pb::Legs>> for Stops {
    fn from(legs: Option<pb::Legs>) -> Self {
        Self { from_stop: legs.map(|legs| legs.from), to_stop: legs.map(|legs| legs.to) }
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct Change {
    version: u64,
    kind: String,
    at: Option<Time>,
    seats: Vec<String>,
    zone: Option<String>,
    quantity: u32,
    #[serde(flatten)]
    stops: Stops,
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    buyer_id: Option<String>,
}

impl Change {
    pub(super) fn new(change: &pb::Change, seats: Vec<String>) -> Self {
        Self {
            version: change.version,
            kind: enum_word(change.kind().as_str_name()),
            at: Time::from_wire(change.at_ms),
            quantity: change.quantity.max(seats.len() as u32),
            seats,
            zone: non_empty(&change.zone),
            stops: change.legs.into(),
            hold_id: id_text(&change.hold_id),
            buyer_id: non_empty(&change.buyer_id),
        }
    }

    pub(super) fn anonymized(self) -> Self {
        Self { hold_id: None, buyer_id: None, ..self }
    }
}

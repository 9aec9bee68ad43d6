//! Trips as JSON.

mod exchange;
mod hold;
mod ride;
mod stop_patch;
mod suspension;

pub(crate) use self::exchange::{BookingLink, ExchangeLinks};
pub(crate) use self::hold::{Hold, HoldLinks, RideChanges, SeatSegment, state_word};
pub(crate) use self::ride::Ride;
pub use self::stop_patch::StopPatch;
pub use self::suspension::Suspension;

use base::error::{Result, enum_word};
use base::time::Time;
use base::validate;
use client_sdk::ids::HoldId;
use client_sdk::layout::Attribute;
use client_sdk::{attribute_bits, attribute_names, pb};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::names::NamesId;
use super::progress::TripProgress;
use super::seating::Directory;

pub(crate) fn id_text(bytes: &[u8]) -> Option<String> {
    HoldId::from_slice(bytes).ok().map(|id| id.to_string())
}

pub fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

/// Tells null from an absent field.
pub(super) fn present<'de, T: Deserialize<'de>, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}

/// The cluster sends no labels for seats that have none.
pub fn labels(texts: Vec<String>) -> Option<Vec<String>> {
    (!texts.is_empty()).then_some(texts)
}

#[derive(Serialize, ToSchema)]
pub struct Trip {
    trip_id: String,
    title: String,
    /// The number of the last change.
    version: u64,
    frozen: bool,
    closed: bool,
    cancelled: bool,
    /// What is off sale, and why. Absent if nothing is.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    suspensions: Vec<Suspension>,
    /// Changes when the id is opened again, which restarts the versions.
    incarnation: u64,
    /// Send it as `if_names` with the places that a buyer has chosen.
    names_id: Option<NamesId>,
    /// Identifies the trip in the timetable that it comes from.
    #[serde(skip_serializing_if = "Option::is_none")]
    source_key: Option<String>,
    channels: Vec<Channel>,
    stops: Vec<Stop>,
    /// At the time of the read.
    progress: Option<TripProgress>,
    rules: Rules,
    totals: Totals,
    /// Absent if no booking is displaced, and with `as_of`.
    #[serde(skip_serializing_if = "Option::is_none")]
    displaced: Option<DisplacedTotals>,
    zones: Vec<ZoneTotals>,
    /// Empty unless the seat map was requested.
    seats: Vec<Seat>,
}

impl From<&pb::GetTripResponse> for Trip {
    fn from(trip: &pb::GetTripResponse) -> Self {
        Self { seats: trip.seats.iter().map(Seat::from).collect(), ..Self::without_seats(trip) }
    }
}

impl Trip {
    pub(super) fn with_labels(mut self, directory: &Directory) -> Self {
        self.seats.iter_mut().for_each(|seat| seat.label = directory.label(&seat.name));
        self
    }

    pub(super) fn without_seats(trip: &pb::GetTripResponse) -> Self {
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
            cancelled: trip.cancelled,
            suspensions: trip.suspensions.iter().map(Suspension::from).collect(),
            incarnation: trip.incarnation,
            names_id: NamesId::from_wire(trip.names_id),
            source_key: non_empty(&trip.source_key),
            channels: trip.channels.iter().map(Channel::from).collect(),
            stops: trip.stops.iter().map(Stop::from).collect(),
            progress: trip.progress.as_ref().map(Into::into),
            rules: trip.rules.unwrap_or_default().into(),
            totals: trip.totals.into(),
            displaced: trip.displaced.map(Into::into),
            zones: trip.zones.iter().map(zone).collect(),
            seats: Vec::new(),
        }
    }
}

#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Stop {
    pub name: String,
    pub arrival: Option<Time>,
    pub departure: Option<Time>,
    #[serde(default)]
    pub no_boarding: bool,
    #[serde(default)]
    pub no_alighting: bool,
    /// A stable id, such as a GTFS `stop_id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The id of the station that the stop is part of.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub station: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub platform: Option<String>,
    /// Absent if as planned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected_arrival: Option<Time>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expected_departure: Option<Time>,
}

impl Stop {
    pub fn to_wire(&self) -> Result<pb::Stop> {
        let text = |field, text: &Option<String>| {
            validate::line(field, text.as_deref().unwrap_or_default(), 0..=128)
        };
        Ok(pb::Stop {
            name: validate::line("stops.name", &self.name, 1..=128)?,
            arrival_ms: Time::to_wire(self.arrival),
            departure_ms: Time::to_wire(self.departure),
            no_boarding: self.no_boarding,
            no_alighting: self.no_alighting,
            id: text("stops.id", &self.id)?,
            station: text("stops.station", &self.station)?,
            platform: text("stops.platform", &self.platform)?,
            expected_arrival_ms: Time::to_wire(self.expected_arrival),
            expected_departure_ms: Time::to_wire(self.expected_departure),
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
            id: non_empty(&stop.id),
            station: non_empty(&stop.station),
            platform: non_empty(&stop.platform),
            expected_arrival: Time::from_wire(stop.expected_arrival_ms),
            expected_departure: Time::from_wire(stop.expected_departure_ms),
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
        policy.map(pb::LatePolicy::from).unwrap_or_default().into()
    }
}

impl From<LatePolicy> for pb::LatePolicy {
    fn from(policy: LatePolicy) -> Self {
        match policy {
            LatePolicy::Refuse => Self::Refuse,
            LatePolicy::Reacquire => Self::Reacquire,
        }
    }
}

#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Entitlement {
    Accessible,
    Companion,
    WomenOnly,
}

impl Entitlement {
    /// What a party with a wheelchair may book.
    pub const WHEELCHAIR: &[Self] = &[Self::Accessible, Self::Companion];

    pub fn to_wire(all: &[Self]) -> u32 {
        let attributes = all.iter().map(|one| match one {
            Self::Accessible => Attribute::Accessible,
            Self::Companion => Attribute::Companion,
            Self::WomenOnly => Attribute::WomenOnly,
        });
        attribute_bits(attributes.collect())
    }

    pub fn from_wire(bits: u32) -> Vec<Self> {
        let all = [Self::Accessible, Self::Companion, Self::WomenOnly];
        all.into_iter().filter(|&one| Self::to_wire(&[one]) & bits != 0).collect()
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
    /// Refuses a hold once its boarding stop has been left.
    close_at_departure: bool,
    /// Added to the departure time; negative closes earlier.
    close_offset_ms: i64,
    /// A hold of such a seat must state the entitlement.
    entitlements: Vec<Entitlement>,
    companion_needs_accessible: bool,
    /// Archives the trip this long after its last stop.
    archive_after_ms: u64,
    /// Sells the seats of a unit, such as a table, only all together.
    whole_units: bool,
    /// Refuses a choice that isolates a free seat if another choice would not.
    no_single_gaps: bool,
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
            entitlements: Entitlement::from_wire(rules.entitlements),
            close_at_departure: rules.close_at_departure,
            close_offset_ms: rules.close_offset_ms,
            companion_needs_accessible: rules.companion_needs_accessible,
            archive_after_ms: rules.archive_after_ms,
            whole_units: rules.whole_units,
            no_single_gaps: rules.no_single_gaps,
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
            entitlements: Entitlement::to_wire(&rules.entitlements),
            close_at_departure: rules.close_at_departure,
            close_offset_ms: rules.close_offset_ms,
            companion_needs_accessible: rules.companion_needs_accessible,
            archive_after_ms: rules.archive_after_ms,
            whole_units: rules.whole_units,
            no_single_gaps: rules.no_single_gaps,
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

/// The bookings that lack a place on any remaining leg.
#[derive(Serialize, ToSchema)]
struct DisplacedTotals {
    bookings: u32,
    /// The members of their parties who lack a place, each booking counted on its worst leg.
    passengers: u32,
}

impl From<pb::DisplacedTotals> for DisplacedTotals {
    fn from(totals: pb::DisplacedTotals) -> Self {
        Self { bookings: totals.bookings, passengers: totals.passengers }
    }
}

#[derive(Serialize, ToSchema)]
struct ZoneTotals {
    name: String,
    general_admission: bool,
    totals: Totals,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Seat {
    name: String,
    /// What buyers see, such as `Row D, seat 16`. Absent if that is the name.
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    zone: String,
    /// `free`, `held`, `paying`, `sold` or `blocked`.
    state: String,
    deck: u32,
    row: Option<u32>,
    /// Position in the row, counting aisles.
    place: u32,
    /// Lower ranks are chosen first.
    rank: Option<u32>,
    /// Seats with the same number form a unit, such as a table or compartment.
    #[serde(skip_serializing_if = "Option::is_none")]
    unit: Option<u32>,
    attributes: Vec<&'static str>,
}

impl From<&pb::SeatInfo> for Seat {
    fn from(seat: &pb::SeatInfo) -> Self {
        Self {
            name: seat.name.clone(),
            label: None,
            zone: seat.zone.clone(),
            state: enum_word(seat.state().as_str_name()),
            deck: seat.deck,
            row: seat.row,
            place: seat.place,
            rank: (seat.rank > 0).then_some(seat.rank),
            unit: (seat.unit > 0).then_some(seat.unit),
            attributes: attribute_names(seat.attributes),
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

/// Seats or general-admission places, on some legs.
#[derive(Serialize, ToSchema)]
pub(crate) struct Places {
    seats: Vec<String>,
    zone: Option<String>,
    quantity: u32,
    #[serde(flatten)]
    stops: Stops,
}

impl Places {
    pub(crate) fn new(
        seats: Vec<String>,
        zone: &str,
        quantity: u32,
        legs: Option<pb::Legs>,
    ) -> Self {
        let quantity = quantity.max(seats.len() as u32);
        Self { seats, zone: non_empty(zone), quantity, stops: legs.into() }
    }
}

#[derive(Serialize, ToSchema)]
pub struct Channel {
    name: String,
    seats: Vec<String>,
    zone: Option<String>,
    quota: u32,
    release_at: Option<Time>,
    /// Places held or booked through the channel on the fullest leg.
    used: u32,
}

impl From<&pb::Channel> for Channel {
    fn from(channel: &pb::Channel) -> Self {
        Self {
            name: channel.name.clone(),
            seats: channel.seats.clone(),
            zone: non_empty(&channel.zone),
            quota: channel.quota,
            release_at: Time::from_wire(channel.release_at_ms),
            used: channel.used,
        }
    }
}

//! The plan of a trip update as JSON.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

use super::classes::ClassDefinition;
use super::definition::zone_names;
use super::progress::TripProgress;
use super::views::{Hold, Ride, SeatSegment, Stop, id_text, labels, non_empty};

/// What an update would do. The totals cover all pages.
#[derive(Serialize, ToSchema)]
pub(super) struct UpdatePlan {
    version: u64,
    /// Pass it as `if_plan` to apply exactly this plan.
    plan_id: Option<String>,
    kept: u32,
    moved: u32,
    /// The part of `moved` that stays on its seats.
    same_seats: u32,
    /// The parts of `moved` whose ride is shortened, and whose ride is over.
    shortened: u32,
    rides_over: u32,
    /// The holds, bookings and blocks for which the update needs consent.
    unfit: u32,
    /// The parts of `unfit` that need no more than `shorten_rides`, and that `force` ends although
    /// `displace` keeps them.
    only_shortened: u32,
    ends_if_forced: u32,
    /// The trip's displaced bookings after the update with `displace`, including earlier ones.
    displaced: u32,
    /// The bookings that are displaced now, and get all their places.
    seated: u32,
    retimed: u32,
    /// Channels and blocks that lose places, and items with `needs_force`. The update needs
    /// `displace` or `force` if this or `unfit` is not 0.
    shrunk: u32,
    /// The items of `waitlist` that are dropped.
    waitlist_dropped: u32,
    /// Those that do not fit, then those that move.
    moves: Vec<Move>,
    allocations: Vec<AllocationChange>,
    classes: Vec<ClassCarryOver>,
    units: Vec<UnitChange>,
    retimings: Vec<HoldRetiming>,
    waitlist: Vec<WaitlistChange>,
    /// New zone names by old name.
    zone_mapping: BTreeMap<String, String>,
    /// After the update.
    progress: Option<TripProgress>,
    /// As they will be stored.
    stops: Vec<Stop>,
    /// How many of the first stops keep their times, because the trip has left them.
    kept_departures: u32,
    /// The indexes in `stops` of those that the trip has left, and will not have left afterwards.
    reopened_stops: Vec<u32>,
    next_page_token: Option<String>,
    /// The parts of the layout file that are not used or may be misread.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) warning: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct Move {
    hold: Hold,
    /// What to show for the seats of `hold`. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_seat_labels: Option<Vec<String>>,
    /// It stays on its seats. Only their names, zones or attributes change.
    same_seats: bool,
    /// Why it needs consent. It then ends, unless it has `is_kept`.
    unfit_reason: Option<String>,
    /// Restricted kinds of seat and berth levels that it gives up, such as `berth_lower`.
    lost_attributes: Vec<&'static str>,
    /// Indexes among the new stops. Null if it does not fit or is joined.
    new_from_stop: Option<u32>,
    new_to_stop: Option<u32>,
    /// The zones of its places before the update.
    zones: Vec<String>,
    new_zones: Vec<String>,
    /// A segment that its split booking no longer needs.
    joined: bool,
    /// It loses a stop of its ride.
    shortened: bool,
    /// Its ride is over, and its places are gone or needed. It gets no others, and does not end.
    ride_over: bool,
    /// The move stands for a whole booking with all its segments, which `displace` keeps.
    is_kept: bool,
    /// With `is_kept`. Absent if its new places are again what was sold.
    #[serde(skip_serializing_if = "Option::is_none")]
    new_ride: Option<Ride>,
    /// With `is_kept`: all its places after the update. Absent if it gets none.
    #[serde(skip_serializing_if = "Option::is_none")]
    new_segments: Option<Vec<SeatSegment>>,
    /// It gets no place and is not on board, so `force` ends it.
    ends_if_forced: bool,
}

/// The entry of a fare class that gets another zone or other limits, or ends with its zone.
#[derive(Serialize, ToSchema)]
struct ClassCarryOver {
    old_class: ClassDefinition,
    /// Null if it ends.
    new_class: Option<ClassDefinition>,
    /// It ends, or loses a limit or its sale window in a merge of zones.
    needs_force: bool,
}

/// A party whose new seats break the rule `whole_units`.
#[derive(Serialize, ToSchema)]
struct UnitChange {
    hold: Hold,
    /// What to show for the seats of `hold`. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    /// It had a table or compartment to itself, and gets open or shared seats instead.
    needs_force: bool,
    /// The free seats of its new units.
    unsellable_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unsellable_seat_labels: Option<Vec<String>>,
}

/// A party that leaves the waitlist.
#[derive(Serialize, ToSchema)]
struct WaitlistChange {
    hold_id: String,
    buyer_id: Option<String>,
    quantity: u32,
    /// Null if it gets an offer.
    drop_reason: Option<String>,
    /// The trip could still serve it, but its waitlist is too long.
    needs_force: bool,
}

/// A channel that gets other or fewer places, or a block that loses some of its seats.
#[derive(Serialize, ToSchema)]
struct AllocationChange {
    channel: Option<String>,
    block_id: Option<String>,
    places: u32,
    new_places: u32,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_seat_labels: Option<Vec<String>>,
    new_zone: Option<String>,
}

/// Expected times if known, else planned ones.
#[derive(Serialize, ToSchema)]
struct HoldRetiming {
    hold: Hold,
    /// What to show for the seats of `hold`. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    departure: Option<Time>,
    new_departure: Option<Time>,
    arrival: Option<Time>,
    new_arrival: Option<Time>,
}

impl From<pb::PreviewUpdateResponse> for UpdatePlan {
    fn from(plan: pb::PreviewUpdateResponse) -> Self {
        let moves = plan.moves.into_iter().map(|one| Move {
            hold: one.hold.unwrap_or_default().into(),
            new_seats: one.new_seats,
            seat_labels: labels(one.seat_labels),
            new_seat_labels: labels(one.new_seat_labels),
            same_seats: one.same_seats,
            unfit_reason: non_empty(&one.unfit_reason),
            lost_attributes: client_sdk::attribute_names(one.lost_attributes),
            new_from_stop: one.new_legs.map(|legs| legs.from),
            new_to_stop: one.new_legs.map(|legs| legs.to),
            zones: one.zones,
            new_zones: one.new_zones,
            joined: one.joined,
            shortened: one.shortened,
            ride_over: one.ride_over,
            is_kept: one.is_kept,
            new_ride: one.new_ride.as_deref().map(Ride::from),
            new_segments: SeatSegment::all(&one.new_segments),
            ends_if_forced: one.ends_if_forced,
        });
        let classes = plan.classes.into_iter().map(|one| ClassCarryOver {
            old_class: (&one.old_class.unwrap_or_default()).into(),
            new_class: one.new_class.as_ref().map(Into::into),
            needs_force: one.needs_force,
        });
        let units = plan.units.into_iter().map(|one| UnitChange {
            hold: one.hold.unwrap_or_default().into(),
            needs_force: one.needs_force,
            unsellable_seats: one.unsellable_seats,
            seat_labels: labels(one.seat_labels),
            unsellable_seat_labels: labels(one.unsellable_seat_labels),
        });
        let waitlist = plan.waitlist.into_iter().map(|one| WaitlistChange {
            hold_id: id_text(&one.hold_id).unwrap_or_default(),
            buyer_id: non_empty(&one.buyer_id),
            quantity: one.quantity,
            drop_reason: non_empty(&one.drop_reason),
            needs_force: one.needs_force,
        });
        let allocations = plan.allocations.into_iter().map(|one| AllocationChange {
            channel: non_empty(&one.channel),
            block_id: id_text(&one.block_id),
            places: one.places,
            new_places: one.new_places,
            new_seats: one.new_seats,
            new_seat_labels: labels(one.new_seat_labels),
            new_zone: non_empty(&one.new_zone),
        });
        let retimings = plan.retimings.into_iter().map(|one| HoldRetiming {
            hold: one.hold.unwrap_or_default().into(),
            seat_labels: labels(one.seat_labels),
            departure: Time::from_wire(one.departure_ms),
            new_departure: Time::from_wire(one.new_departure_ms),
            arrival: Time::from_wire(one.arrival_ms),
            new_arrival: Time::from_wire(one.new_arrival_ms),
        });
        Self {
            version: plan.version,
            // A JSON number would lose bits in JavaScript.
            plan_id: (plan.plan_id != 0).then(|| format!("{:016x}", plan.plan_id)),
            kept: plan.kept,
            moved: plan.moved,
            same_seats: plan.same_seats,
            shortened: plan.shortened,
            rides_over: plan.rides_over,
            unfit: plan.unfit,
            only_shortened: plan.only_shortened,
            ends_if_forced: plan.ends_if_forced,
            displaced: plan.displaced,
            seated: plan.seated,
            retimed: plan.retimed,
            shrunk: plan.shrunk,
            waitlist_dropped: plan.waitlist_dropped,
            moves: moves.collect(),
            allocations: allocations.collect(),
            classes: classes.collect(),
            units: units.collect(),
            retimings: retimings.collect(),
            waitlist: waitlist.collect(),
            zone_mapping: zone_names(plan.zone_mapping),
            progress: plan.progress.as_ref().map(Into::into),
            stops: plan.stops.iter().map(Stop::from).collect(),
            kept_departures: plan.kept_departures,
            reopened_stops: plan.reopened_stops,
            next_page_token: non_empty(&plan.next_page_token),
            warning: None,
        }
    }
}

/// Refuses 0, which would skip the check.
pub(super) fn parse_id(text: &str) -> Result<u64> {
    let id = u64::from_str_radix(text, 16).ok().filter(|&id| id != 0);
    id.ok_or_else(|| Error::invalid("if_plan", "must be the plan_id of a preview"))
}

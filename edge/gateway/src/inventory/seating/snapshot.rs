//! Which seats are free at one version, and the difference between two versions.

use std::collections::{BTreeMap, HashSet};
use std::sync::OnceLock;

use base::http::{Data, Tagged};
use base::store::columns::to_json;
use base::time::Time;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use client_sdk::pb;
use serde::{Serialize, Serializer};
use utoipa::ToSchema;

use super::SeatMap;
use crate::inventory::cache::Viewer;
use crate::inventory::names::NamesId;
use crate::inventory::progress;
use crate::inventory::seat_map::state_letters;
use crate::inventory::seats::Seats;
use crate::inventory::views::{Stop, non_empty};

/// The most places of a class that are shown, and the most that a picker token can hold.
pub(crate) const MAX_SELECTED_PLACES: u32 = 100;

/// What can be bought on some legs of a trip. Seats are in the order of the plan.
#[derive(PartialEq, Serialize, ToSchema)]
pub struct Seating {
    #[serde(flatten)]
    sale: SeatingSale,
    version: u64,
    /// In the order of the plan.
    zones: Vec<SeatingZone>,
    /// The fare classes that have places, cheapest first.
    classes: Vec<SeatingClass>,
    /// A bitmap in Base64. Bit `i % 8` of byte `i / 8` is set if seat `i` can be bought.
    #[serde(serialize_with = "as_base64")]
    #[schema(value_type = String)]
    free: Vec<u8>,
    /// For staff, one letter per seat: `f`ree, `h`eld, `p`aying, `s`old or `b`locked.
    #[serde(skip_serializing_if = "Option::is_none")]
    states: Option<String>,
}

/// The fields that a delta does not change.
#[derive(PartialEq, Serialize, ToSchema)]
struct SeatingSale {
    trip_id: String,
    title: String,
    incarnation: u64,
    /// Send it as `if_names` with the places that a buyer has chosen.
    names_id: Option<NamesId>,
    /// The path of the plan.
    plan_url: String,
    stops: Vec<Stop>,
    /// Index of the boarding stop.
    from: usize,
    /// Index of the alighting stop.
    to: usize,
    /// False while the sale is paused, closed or not yet open.
    on_sale: bool,
    closed: bool,
    frozen: bool,
    sale_opens_at: Option<Time>,
    sale_closes_at: Option<Time>,
    rules: SeatingRules,
}

#[derive(PartialEq, Serialize, ToSchema)]
struct SeatingRules {
    whole_units: bool,
    no_single_gaps: bool,
    max_seats_per_hold: u32,
    /// 0 for no limit.
    max_seats_per_buyer: u32,
}

#[derive(PartialEq, Serialize, ToSchema)]
struct SeatingZone {
    name: String,
    free: u32,
    /// The cheapest fare class that has places.
    class: Option<String>,
    /// False if the zone is not for sale. Absent otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    for_sale: Option<bool>,
}

#[derive(PartialEq, Serialize, ToSchema)]
struct SeatingClass {
    name: String,
    /// Null if all zones share the places.
    zone: Option<String>,
    /// What the class has left, counted up to 100 and to `max_seats_per_hold`.
    places: u32,
}

#[derive(Serialize)]
struct Delta<'a> {
    version: u64,
    taken: Vec<usize>,
    freed: Vec<usize>,
    zones: &'a [SeatingZone],
    /// Absent if they have not changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    classes: Option<&'a [SeatingClass]>,
    /// The seats whose state has changed, by its new letter.
    #[serde(skip_serializing_if = "Option::is_none")]
    states: Option<BTreeMap<char, Vec<usize>>>,
}

/// A [`Seating`] and its encodings.
pub(crate) struct Snapshot {
    seating: Seating,
    body: OnceLock<Tagged>,
    event: OnceLock<Bytes>,
}

impl Snapshot {
    pub(super) fn new(map: &SeatMap) -> Self {
        let trip = map.trip();
        let classes = open_classes(trip);
        let is_excluded = |zone: &String| match &map.viewer {
            Viewer::Buyer(access) => access.not_for_sale.contains(zone),
            Viewer::Seller => false,
        };
        let zones = Vec::from_iter(trip.zones.iter().map(|zone| SeatingZone {
            name: zone.zone.clone(),
            free: zone.totals.map_or(0, |totals| totals.free),
            class: cheapest_class(&classes, &zone.zone),
            for_sale: is_excluded(&zone.zone).then_some(false),
        }));
        let seating = Seating {
            sale: SeatingSale::new(map),
            version: trip.version,
            free: free_seats(&map.read.seats, &zones),
            zones,
            classes,
            states: matches!(map.viewer, Viewer::Seller).then(|| state_letters(&map.read.seats)),
        };
        Self { seating, body: OnceLock::new(), event: OnceLock::new() }
    }

    pub(super) fn version(&self) -> u64 {
        self.seating.version
    }

    pub(super) fn sale_opens_at(&self) -> Option<Time> {
        self.seating.sale.sale_opens_at
    }

    pub(super) fn body(&self) -> &Tagged {
        self.body.get_or_init(|| Tagged::new(to_json(&Data::from(&self.seating)).into()))
    }

    pub(super) fn event(&self) -> Bytes {
        self.event.get_or_init(|| encode("snapshot", &self.seating)).clone()
    }

    /// The event for a client that has `old`, or `None` if nothing has changed.
    pub(super) fn event_after(&self, old: &Self) -> Option<Bytes> {
        if self.seating == old.seating {
            return None;
        }
        let whole = self.event();
        let delta = self.seating.delta(&old.seating).map(|delta| encode("delta", &delta));
        Some(delta.filter(|delta| delta.len() < whole.len()).unwrap_or(whole))
    }
}

impl Seating {
    fn delta(&self, old: &Self) -> Option<Delta<'_>> {
        if self.sale != old.sale {
            return None;
        }
        let states = self.states.as_ref().zip(old.states.as_ref()).map(|(new, old)| {
            let mut changed = BTreeMap::<char, Vec<usize>>::new();
            for (seat, (new, old)) in new.bytes().zip(old.bytes()).enumerate() {
                if new != old {
                    changed.entry(new.into()).or_default().push(seat);
                }
            }
            changed
        });
        Some(Delta {
            version: self.version,
            taken: set_only_in(&old.free, &self.free),
            freed: set_only_in(&self.free, &old.free),
            zones: &self.zones,
            classes: (self.classes != old.classes).then_some(self.classes.as_slice()),
            states,
        })
    }
}

impl SeatingSale {
    fn new(map: &SeatMap) -> Self {
        let trip = map.trip();
        let legs = map.query.legs().ok().flatten();
        let rules = trip.rules.unwrap_or_default();
        let whole = (0, trip.stops.len().saturating_sub(1));
        let (from, to) = legs.map_or(whole, |legs| (legs.from().into(), legs.to().into()));
        Self {
            trip_id: trip.trip_id.clone(),
            title: trip.title.clone(),
            incarnation: trip.incarnation,
            names_id: NamesId::from_wire(trip.names_id),
            plan_url: map.plan_url(),
            stops: trip.stops.iter().map(Stop::from).collect(),
            from,
            to,
            on_sale: is_on_sale(trip, from, to),
            closed: trip.closed,
            frozen: trip.frozen,
            sale_opens_at: Time::from_wire(rules.sale_opens_at_ms),
            sale_closes_at: Time::from_wire(rules.sale_closes_at_ms),
            rules: SeatingRules {
                whole_units: rules.whole_units,
                no_single_gaps: rules.no_single_gaps,
                max_seats_per_hold: rules.max_seats_per_hold,
                max_seats_per_buyer: rules.max_seats_per_buyer,
            },
        }
    }
}

/// Only for display. The cluster decides whether it grants a hold.
fn is_on_sale(trip: &pb::GetTripResponse, from: usize, to: usize) -> bool {
    let rules = trip.rules.unwrap_or_default();
    let has_passed = |time| Time::from_wire(time).is_some_and(Time::has_passed);
    let is_open = Time::from_wire(rules.sale_opens_at_ms).is_none_or(Time::has_passed);
    let is_over = progress::left_at(trip, to).is_some_and(Time::has_passed);
    is_open
        && !(is_over
            || trip.frozen
            || trip.closed
            || has_passed(rules.sale_closes_at_ms)
            || has_departed(trip, from))
}

/// Whether the rule `close_at_departure` has ended the sale from this stop.
pub(crate) fn has_departed(trip: &pb::GetTripResponse, from: usize) -> bool {
    let rules = trip.rules.unwrap_or_default();
    let departure = progress::left_at(trip, from).filter(|_| rules.close_at_departure);
    departure.is_some_and(|at| Time(at.0.saturating_add(rules.close_offset_ms)).has_passed())
}

/// In the order in which the cluster tries them. The cap hides the seller's limits, and keeps the
/// list constant until a class is nearly sold out.
fn open_classes(trip: &pb::GetTripResponse) -> Vec<SeatingClass> {
    let cap = trip.rules.unwrap_or_default().max_seats_per_hold.min(MAX_SELECTED_PLACES);
    let mut open = Vec::from_iter(trip.classes.iter().filter(|class| class.available > 0));
    open.sort_by(|a, b| (a.rank, &a.name).cmp(&(b.rank, &b.name)));
    let shown = open.into_iter().map(|class| SeatingClass {
        name: class.name.clone(),
        zone: non_empty(&class.zone),
        places: class.available.min(cap),
    });
    shown.collect()
}

fn cheapest_class(classes: &[SeatingClass], zone: &str) -> Option<String> {
    let found = classes.iter().find(|class| class.zone.as_deref().is_none_or(|own| own == zone));
    found.map(|class| class.name.clone())
}

/// A zone can have free seats and nothing to sell, if a channel's quota needs them all.
fn free_seats(seats: &Seats, zones: &[SeatingZone]) -> Vec<u8> {
    let sold_out = zones.iter().filter(|zone| zone.free == 0);
    let sold_out: HashSet<_> = sold_out.map(|zone| &zone.name).collect();
    let mut bits = vec![0; seats.states().len().div_ceil(8)];
    for (index, (seat, &state)) in seats.layout().iter().zip(seats.states()).enumerate() {
        let is_free = state == pb::SeatState::Free && !sold_out.contains(&seat.zone);
        bits[index / 8] |= u8::from(is_free) << (index % 8);
    }
    bits
}

fn set_only_in(bits: &[u8], other: &[u8]) -> Vec<usize> {
    let bytes = bits.iter().zip(other).map(|(byte, other)| byte & !other).enumerate();
    let seats = bytes.filter(|&(_, byte)| byte != 0).flat_map(|(index, byte)| {
        (0..8).filter(move |bit| byte >> bit & 1 == 1).map(move |bit| index * 8 + bit)
    });
    seats.collect()
}

fn encode(event: &str, data: &impl Serialize) -> Bytes {
    format!("event: {event}\ndata: {}\n\n", to_json(data)).into()
}

fn as_base64<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&BASE64.encode(bytes))
}

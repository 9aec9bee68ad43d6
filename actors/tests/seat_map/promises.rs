//! What cluster version 8 promises to a booking, judged by brute force from what a caller can read.
//!
//! 1. It ends only by a cancel, or by an update with `force`.
//! 2. While it lacks a place, no place is free that it could use.
//! 3. Its ride, the lists and the totals tell exactly what it lacks.
//! 4. Its revision rises with each change.

use std::collections::BTreeSet;

use proto::ids::{HoldId, SeatNo, Timestamp, ZoneNo};
use seatgrid_actors::seat_map::*;

use crate::bookings::{self, Booking, Bookings};
use crate::venue::commands::legs;

/// The other zones that staff have allowed to a booking's passengers of one zone.
pub(crate) type Allowed<'a> = &'a dyn Fn(HoldId, &str) -> Vec<String>;

/// Checks all promises for one command. The holds that were due have expired in `before`.
pub(crate) fn assert_kept(before: &SeatMap, body: &CommandBody, after: &SeatMap) {
    assert_step(before, body, after);
    assert_no_usable_place(after, after.clock(), &|_, _| Vec::new());
}

/// Checks all promises but the second.
pub(crate) fn assert_step(before: &SeatMap, body: &CommandBody, after: &SeatMap) {
    let [old, new] = [before, after].map(bookings::of);
    for (id, was) in &old {
        let Some(is) = new.get(id) else {
            let may_end = !was.is_paid() || ends(body, *id) || is_forced_out(before, body, was);
            assert!(may_end, "{id} has ended: {was:?}");
            continue;
        };
        assert!(is.size == was.size || is.size < was.size && ends(body, *id), "{was:?} is {is:?}");
        let differs = looks(before, was) != looks(after, is);
        let is_renamed = before.trip().names_id() != after.trip().names_id();
        assert!(is.revision >= was.revision, "{was:?} is {is:?}");
        assert!(is.revision > was.revision || !differs || is_renamed, "{was:?} is {is:?}");
    }
    assert_lacks_are_told(after, &new);
}

/// Whether the command asks for the end of the booking, or of a part of it.
fn ends(body: &CommandBody, booking: HoldId) -> bool {
    match body.base() {
        CommandBody::Cancel(Cancel { hold, .. }) | CommandBody::Release(Release { hold }) => {
            *hold == booking
        }
        CommandBody::ExpireNow(expire) => expire.hold.is_none_or(|hold| hold == booking),
        CommandBody::Batch(commands) => commands.iter().any(|one| ends(&one.body, booking)),
        CommandBody::Manage(manage) => match &**manage {
            Manage::CancelTripWith(cancellation) => !cancellation.displace,
            Manage::LeaveWaitlist(hold) => *hold == booking,
            Manage::Bundle(step) => step.bundle == booking,
            Manage::CancelTrip
            | Manage::CancelTripIf(_)
            | Manage::CancelNotDeparted(_)
            | Manage::Delete { .. } => true,
            _ => false,
        },
        _ => false,
    }
}

/// `force` does not end a passenger who has boarded, unless the update can say that it has not.
fn is_forced_out(before: &SeatMap, body: &CommandBody, was: &Booking) -> bool {
    let Some(Manage::Update(update)) = body.manage() else { return false };
    let may_change_progress = update.stops.is_some()
        || update.departed_stops.is_some()
        || !update.stop_patches.is_empty();
    let departed_stops = before.departed_stops(before.clock());
    let has_boarded = was.legs.is_some_and(|legs| legs.from() < departed_stops);
    update.force && !update.displace && (may_change_progress || !has_boarded)
}

/// All that a revision stands for.
fn looks(map: &SeatMap, booking: &Booking) -> impl PartialEq + use<> {
    let layout = map.layout();
    let names = |places: &Places| {
        let seats = places.seats().iter().map(|seat| layout.seats()[seat.index()].name.clone());
        (places.count(), BTreeSet::from_iter(seats))
    };
    let segments = Vec::from_iter(booking.segments.iter().map(|(legs, it)| (*legs, names(it))));
    let ride = booking.ride.as_ref().map(|ride| (ride.legs(), ride.missing.clone()));
    (booking.state, booking.buyer.clone(), booking.size, segments, ride)
}

/// How far the trip has taken its bookings. Its cancellation takes them no further.
pub(crate) fn departed_stops(map: &SeatMap, at: Timestamp) -> u16 {
    map.departed_stops(at)
}

fn assert_lacks_are_told(map: &SeatMap, all: &Bookings) {
    let at = map.clock();
    let departed_stops = map.departed_stops(at);
    let mut displaced = Vec::new();
    let mut passengers = 0;
    for (id, booking) in all {
        let gaps = booking.ride.iter().flat_map(|ride| &ride.missing);
        for leg in booking.remaining_legs(departed_stops) {
            let told = gaps.clone().filter(|gap| gap.legs().overlaps(legs(leg, leg + 1)));
            let told: u32 = told.map(|gap| gap.count).sum();
            assert_eq!(booking.lacking_on(leg), told, "leg {leg} of {id}: {booking:?}");
        }
        let lacking = booking.ride.as_ref().map_or(0, |ride| ride.missing_after(departed_stops));
        if lacking > 0 {
            assert!(booking.is_paid(), "an unpaid hold is displaced: {booking:?}");
            displaced.push(*id);
            passengers += lacking;
        }
    }
    let mut filter = HoldFilter::default();
    filter.displaced_at = Some(at);
    let listed = map.list_holds(&filter, usize::MAX);
    assert_eq!(Vec::from_iter(listed.iter().map(|one| one.hold.id)), displaced);
    let totals = map.displaced_totals(at);
    assert_eq!((totals.bookings, totals.passengers), (displaced.len() as u32, passengers));
}

/// The caller leaves out the times at which the cluster is closed.
pub(crate) fn assert_no_usable_place(map: &SeatMap, at: Timestamp, allowed: Allowed<'_>) {
    let is_restoring = map.restore_status().is_some_and(|status| status.running);
    if map.is_cancelled() || is_restoring {
        return;
    }
    let departed_stops = map.departed_stops(at);
    for (id, booking) in bookings::of(map) {
        let Some(ride) = &booking.ride else { continue };
        // Such a part takes all its places at once, or none.
        if booking.is_part && booking.state != HoldState::Sold {
            continue;
        }
        let members = ride.groups.iter().flat_map(|group| {
            let zones = [vec![group.zone.clone()], allowed(id, &group.zone)].concat();
            vec![Passenger { zones, needs: group.needs }; group.count as usize]
        });
        let party = Vec::from_iter(members);
        for leg in booking.remaining_legs(departed_stops).filter(|&it| booking.lacking_on(it) > 0) {
            let own = Vec::from_iter(booking.places_on(leg).flat_map(|it| Spot::all(map, it)));
            for free in free_spots(map, at, leg, &booking.channel) {
                let spots = [&own[..], &[free]].concat();
                let is_usable = can_seat(map, &party, &spots);
                assert!(!is_usable, "{id} could use {free:?} on leg {leg}: {booking:?}");
            }
        }
    }
}

#[derive(Clone)]
struct Passenger {
    zones: Vec<String>,
    /// The bits of the restricted attributes of the seat that was sold.
    needs: u32,
}

/// A seat, or one place of general admission.
#[derive(Clone, Copy, Debug)]
struct Spot {
    zone: ZoneNo,
    seat: Option<SeatNo>,
}

impl Spot {
    fn all(map: &SeatMap, places: &Places) -> Vec<Self> {
        let on_seat = |&seat: &SeatNo| Self {
            zone: map.layout().seats()[seat.index()].zone,
            seat: Some(seat),
        };
        match places {
            Places::Seats(seats) => seats.iter().map(on_seat).collect(),
            Places::Quantity { zone, count } => {
                vec![Self { zone: *zone, seat: None }; *count as usize]
            }
        }
    }

    fn suits(self, map: &SeatMap, passenger: &Passenger) -> bool {
        let layout = map.layout();
        let policy = map.policy();
        let zone = &*layout.zones()[self.zone.index()].name;
        let attributes =
            self.seat.map_or(Attributes::NONE, |it| layout.seats()[it.index()].attributes);
        let kinds = attributes.shared_with(Attributes::KEPT).bits();
        let required = passenger.needs & (Attributes::ACCESSIBLE.bits() | policy.entitlements);
        let spare = kinds & !passenger.needs;
        let reserved = Attributes::WOMEN_ONLY.bits() | policy.entitlements;
        // Under that rule, who may sit where depends on the neighbours.
        let depends_on_neighbours = policy.companion_needs_accessible
            && (spare != 0 || (kinds | passenger.needs) & Attributes::COMPANION.bits() != 0);
        passenger.zones.iter().any(|name| name == zone)
            && kinds & required == required
            && spare & reserved == 0
            && !depends_on_neighbours
    }
}

/// Whether each spot can go to another passenger. Tries every assignment.
fn can_seat(map: &SeatMap, party: &[Passenger], spots: &[Spot]) -> bool {
    let Some((spot, other_spots)) = spots.split_last() else { return true };
    (0..party.len())
        .filter(|&index| spot.suits(map, &party[index]))
        .any(|index| can_seat(map, &[&party[..index], &party[index + 1..]].concat(), other_spots))
}

/// The places on one leg that nobody has, and that no other seller's channel withholds.
fn free_spots(map: &SeatMap, at: Timestamp, leg: u16, own_channel: &str) -> Vec<Spot> {
    let layout = map.layout();
    let on_leg = map.view().live().into_iter().filter(|it| it.legs.overlaps(legs(leg, leg + 1)));
    let taken = Vec::from_iter(on_leg.flat_map(|hold| {
        let channel = map.view().hold_options(hold.id).channel;
        Spot::all(map, &hold.places).into_iter().map(move |spot| (spot, channel.clone()))
    }));
    let is_withholding = |channel: &&Channel| {
        let is_released = (1..=at.as_unix_ms()).contains(&channel.release_at_ms);
        !is_released && channel.name != own_channel
    };
    let others = Vec::from_iter(map.channels().map(|(channel, _)| channel).filter(is_withholding));

    let mut spots = Vec::new();
    for (zone, spec) in (0..).map(ZoneNo::new).zip(layout.zones()) {
        let in_zone = taken.iter().filter(|(spot, _)| spot.zone == zone);
        let is_free = |seat: SeatNo| in_zone.clone().all(|(spot, _)| spot.seat != Some(seat));
        let seats = (0..).map(SeatNo::new).zip(layout.seats());
        let (listed, open): (Vec<_>, Vec<_>) =
            seats.filter(|(seat, it)| it.zone == zone && is_free(*seat)).partition(|(_, seat)| {
                others.iter().flat_map(|it| &it.seats).any(|it| **it == *seat.name)
            });
        let unsold_quota = |channel: &&Channel| {
            let sold = in_zone.clone().filter(|(_, seller)| *seller == channel.name).count();
            (channel.quota as usize).saturating_sub(sold)
        };
        let quotas: usize =
            others.iter().filter(|it| *it.zone == *spec.name).map(unsold_quota).sum();
        if in_zone.clone().count() + listed.len() + quotas >= layout.capacity(zone) as usize {
            continue;
        }
        match spec.kind {
            ZoneKind::Numbered => {
                spots.extend(open.iter().map(|&(it, _)| Spot { zone, seat: Some(it) }))
            }
            ZoneKind::GeneralAdmission { .. } => spots.push(Spot { zone, seat: None }),
        }
    }
    spots
}

//! The property that the state after an update differs only by what its plan listed.

use std::collections::BTreeSet;

use proto::ids::{HoldId, Legs, SeatNo};
use seatgrid_actors::seat_map::*;

use crate::bookings::{self, Booking};

/// Whether the update lacks a consent that its plan needs.
pub(crate) fn is_refused(plan: &UpdatePreview<'_>, update: &Update) -> bool {
    let has_losses = plan.moves.iter().any(|one| one.to.is_err()) || plan.shrunk() > 0;
    has_losses && !update.force && !update.displace
}

pub(crate) fn assert_follows(
    plan: &UpdatePreview<'_>,
    update: &Update,
    [before, after]: [&SeatMap; 2],
) {
    assert_eq!(*after.trip(), plan.trip);
    let [old, new] = [before, after].map(bookings::of);
    let mut kept_records = BTreeSet::new();
    for one in &plan.moves {
        let Some(kept) = &one.kept else { continue };
        let id = one.from.hold.id;
        check_kept(kept, &old[&id], new.get(&id));
        kept_records.extend(
            old[&id].records.iter().chain(new.get(&id).into_iter().flat_map(|it| &it.records)),
        );
    }
    let mut lifted = 0;
    for old in before.view().live().iter().filter(|old| !kept_records.contains(&old.id)) {
        let is_listed = plan.moves.iter().any(|one| one.from.hold.id == old.id);
        if !is_listed && after.view().hold(old.id).unwrap().state == HoldState::Unblocked {
            lifted += 1;
        } else {
            check_record(plan, old, [before, after]);
        }
    }
    assert_eq!(lifted, update.unblock.len());
    check_channels(plan, before, after);
    check_classes(plan, before, after);
    check_waitlist(plan, before, after);
    check_new_records(plan, update, [before, after], &kept_records);
}

/// A booking that the plan lists as a whole has exactly the ride and places that are listed.
fn check_kept(kept: &KeptBooking, old: &Booking, new: Option<&Booking>) {
    let Some(new) = new else { return assert!(kept.ends_if_forced, "{old:?} has ended") };
    assert_eq!((new.state, &new.buyer, new.fence), (old.state, &old.buyer, old.fence));
    assert_eq!(new.ride.as_ref(), kept.ride.as_ref());
    let places = |one: &SeatSegment| match one.standing {
        Some((zone, count)) => Places::Quantity { zone, count },
        None => Places::Seats(one.seats.clone()),
    };
    assert_eq!(new.segments, Vec::from_iter(kept.segments.iter().map(|it| (it.legs, places(it)))));
}

fn check_record(plan: &UpdatePreview<'_>, old: &HoldView, [before, after]: [&SeatMap; 2]) {
    let new = after.view().hold(old.id).unwrap();
    match plan.moves.iter().find(|one| one.from.hold.id == old.id) {
        Some(one) if one.to.is_err() || one.joined => return assert_eq!(new.state.class(), None),
        Some(one) if one.ride_over => {
            let kept = after.hold_details(old.id).unwrap();
            let names = |layout, own| places(layout, own, &ZoneMapping::new());
            assert!(kept.options.is_unseated());
            assert_eq!(names(kept.layout, &new.places), names(before.layout(), &old.places));
            return assert_eq!((new.state, new.fence), (old.state, old.fence));
        }
        Some(one) => assert_eq!((Ok(&new.places), Some(new.legs)), (one.to.as_ref(), one.legs)),
        None => assert_eq!(
            places(after.layout(), &new.places, &ZoneMapping::new()),
            places(before.layout(), &old.places, &plan.zone_mapping)
        ),
    }
    let terms = |map: &SeatMap, it: &HoldView| {
        let HoldOptions { fare_class, channel, bundle, .. } =
            map.hold_details(it.id).unwrap().options;
        (it.state, it.buyer.clone(), it.fence, it.expires_at, fare_class, channel, bundle)
    };
    assert_eq!(terms(after, &new), terms(before, old));
    let is_listed = plan.allocations.iter().any(|one| one.block == Some(old.id));
    assert_eq!(new.places.count() != old.places.count(), is_listed);
    let is_retimed = |id| plan.retimings.iter().any(|one| one.hold == id);
    if old.state == HoldState::Blocked {
        return assert!(!is_retimed(old.id));
    }
    // An exchange that shares places is listed once, for its whole ride.
    let options = before.view().hold_options(old.id);
    if options.exchange.as_ref().is_some_and(|it| it.form() == PartForm::Sharing) {
        let part = options.split_of().unwrap_or(old.id);
        assert!(part == old.id || !is_retimed(old.id));
        return assert_eq!(is_retimed(part), times(before, part) != times(after, part));
    }
    check_units(plan, HoldIn { map: before, hold: old }, HoldIn { map: after, hold: &new });
    let segments = before.hold_details(old.id).unwrap().segments;
    let is_own = |id| id == old.id || segments.iter().any(|one| one.hold == id);
    if plan.moves.iter().any(|one| one.shortened && is_own(one.from.hold.id)) {
        return assert!(after.hold_details(old.id).unwrap().options.booked_to().is_some());
    }
    let differs = times(before, old.id) != times(after, old.id);
    match segments.is_empty() {
        true => assert_eq!(is_retimed(old.id), differs),
        false => assert!(!differs || segments.iter().any(|one| is_retimed(one.hold))),
    }
}

/// A hold, and the seat map that has it.
#[derive(Clone, Copy)]
struct HoldIn<'a> {
    map: &'a SeatMap,
    hold: &'a HoldView,
}

fn check_units(plan: &UpdatePreview<'_>, old: HoldIn<'_>, new: HoldIn<'_>) {
    if !old.map.policy().whole_units || !new.map.policy().whole_units {
        return;
    }
    if plan.departures.as_ref().is_some_and(|it| it.progress.is_over(new.hold.legs)) {
        return;
    }
    let listed = plan.units.iter().find(|one| one.hold == old.hold.id);
    // Whether the party has only units of its own, and the free seats in its units.
    let [was, is] = [old, new].map(|HoldIn { map, hold }| {
        let unit =
            |seat: &SeatNo| map.layout().units().get(seat.index()).filter(|&&unit| unit != 0);
        let own = hold.places.seats();
        let all = (0..map.layout().seats().len() as u32).map(SeatNo::new);
        let rest = all.filter(|seat| {
            !own.contains(seat)
                && unit(seat).is_some()
                && own.iter().any(|own| unit(own) == unit(seat))
        });
        let owners = |seat| {
            let all = map.view().owners(seat).filter(|it| it.legs.overlaps(hold.legs));
            Vec::from_iter(all.map(|it| it.class))
        };
        let is_shared = rest.clone().flat_map(owners).any(|class| class != Class::Blocked);
        let is_private = !is_shared && own.iter().all(|seat| unit(seat).is_some());
        (is_private, BTreeSet::from_iter(rest.filter(|&seat| owners(seat).is_empty())))
    });
    if was.0 && was.1.is_empty() && !is.0 {
        assert!(listed.is_some_and(|one| one.needs_force), "{:?} loses its unit", old.hold);
    }
    match listed {
        Some(one) => assert_eq!(BTreeSet::from_iter(one.unsellable.clone()), is.1),
        None => assert!(is.1.len() <= was.1.len(), "{:?} divides a unit", new.hold),
    }
}

fn check_channels(plan: &UpdatePreview<'_>, before: &SeatMap, after: &SeatMap) {
    let planned = before.channels().filter_map(|(old, _)| {
        let mut new = old.clone();
        if let Some(one) = plan.allocations.iter().find(|one| one.channel == old.name) {
            new.seats = one.new_seats.clone();
            new.zone = one.new_zone.clone();
            new.quota = one.new_places - one.new_seats.len() as u32;
        }
        (new.quota > 0 || !new.seats.is_empty()).then_some(new)
    });
    assert_eq!(
        Vec::from_iter(after.channels().map(|(new, _)| new.clone())),
        Vec::from_iter(planned)
    );
}

fn check_classes(plan: &UpdatePreview<'_>, before: &SeatMap, after: &SeatMap) {
    let [old, new] = [before, after].map(classes);
    let planned =
        old.into_iter().filter_map(|old| match plan.classes.iter().find(|one| one.old == old) {
            Some(one) => one.new.clone(),
            None => Some(old),
        });
    let mut planned = Vec::from_iter(planned);
    planned.sort_by_key(|class| (class.zone.clone(), class.rank, class.name.clone()));
    planned.dedup();
    assert_eq!(new, planned);
}

pub(crate) fn classes(map: &SeatMap) -> Vec<FareClass> {
    let statuses = map.fare_classes(map.clock(), map.trip().whole());
    statuses.iter().map(|status| status.class.clone()).collect()
}

/// The parties keep their order.
fn check_waitlist(plan: &UpdatePreview<'_>, before: &SeatMap, after: &SeatMap) {
    let party = |it: &WaitlistEntry| (it.join.hold, it.position, it.join.request.quantity);
    let stays = |entry: &&WaitlistEntry| plan.waitlist.iter().all(|one| one.entry != *entry);
    assert_eq!(
        Vec::from_iter(after.waitlist().iter().map(party)),
        Vec::from_iter(before.waitlist().iter().filter(stays).map(party))
    );
}

/// Offers and the update's own block are the only new records.
fn check_new_records(
    plan: &UpdatePreview<'_>,
    update: &Update,
    [before, after]: [&SeatMap; 2],
    kept_records: &BTreeSet<HoldId>,
) {
    let [old, new] =
        [before, after].map(|map| BTreeSet::from_iter(map.view().live().iter().map(|it| it.id)));
    // An unseated record that gets places again is not new.
    let old = &old | &plan.moves.iter().map(|one| one.from.hold.id).collect();
    let old = &old | kept_records;
    let offers = plan.waitlist.iter().filter(|one| one.drop_reason.is_none());
    let is_block = |id: &HoldId| after.view().hold(*id).unwrap().state == HoldState::Blocked;
    let (blocks, holds): (BTreeSet<_>, BTreeSet<_>) = (&new - &old).into_iter().partition(is_block);
    assert_eq!(holds, offers.map(|one| one.entry.join.hold).collect());
    assert_eq!(blocks.len(), usize::from(update.block.is_some()));
}

/// The zone, name and restrictions of each seat, or the zone of general admission.
fn places(
    layout: &Layout,
    places: &Places,
    renamed: &ZoneMapping,
) -> BTreeSet<(String, String, u32)> {
    let zone_name = |zone| {
        let name = &*layout.zone(zone).unwrap().name;
        renamed.get(name).map_or(name, String::as_str).to_owned()
    };
    let seat = |&seat: &SeatNo| {
        let SeatSpec { name, zone, attributes, .. } = layout.seat(seat).unwrap();
        (zone_name(*zone), name.to_string(), attributes.shared_with(Attributes::KEPT).bits())
    };
    match places {
        Places::Seats(seats) => seats.iter().map(seat).collect(),
        Places::Quantity { zone, .. } => [(zone_name(*zone), String::new(), 0)].into(),
    }
}

/// The times at both ends of the whole ride. Generated stops have only departure times.
fn times(map: &SeatMap, hold: HoldId) -> [Option<u64>; 2] {
    let HoldDetails { hold, segments, ride, .. } = map.hold_details(hold).unwrap();
    let [first, last]: [Legs; 2] =
        [segments.first(), segments.last()].map(|it| it.map_or(hold.legs, |it| it.legs));
    let served = ride.and_then(|ride| ride.legs());
    served.map_or([first.from(), last.to()], |legs| [legs.from(), legs.to()]).map(usize::from).map(
        |stop| match map.trip_details().stop(stop).expected_departure_ms {
            0 => map.trip().stops[stop].departs_at.map(|at| at.as_unix_ms()),
            expected => Some(expected),
        },
    )
}

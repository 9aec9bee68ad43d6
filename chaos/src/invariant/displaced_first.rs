//! Displaced bookings come first: after every command, no place is free that one could use.
//!
//! The free places are recounted from the holds, bookings and blocks. A place is usable on a
//! remaining leg of the ride if it is in the zone that was sold or that staff have allowed, meets
//! the party's need, and is not kept for another seller or another kind of passenger. Nobody is
//! seated while the cluster is closed, or the trip is cancelled or being restored.

use std::collections::{BTreeMap, BTreeSet};

use actors::ids::{HoldId, TripId, ZoneNo};
use actors::seat_map::{
    Attributes, ChangeKind, Channel, HoldView, Manage, OtherZone, Places, RideGroup, SeatMap,
    SeatSpec, ZoneKind,
};

use super::bookings::{Booking, covers, live_bookings};
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct DisplacedFirst {
    /// The trips on which a booking has ever had a ride.
    trips: BTreeMap<TripId, AllowedZones>,
    is_cluster_closed: bool,
}

/// The other zones that the last update has allowed, for the bookings that it left displaced.
type AllowedZones = BTreeMap<HoldId, Vec<OtherZone>>;

impl Invariant for DisplacedFirst {
    fn name(&self) -> &'static str {
        "displaced_first"
    }

    fn demands(&self) -> &'static str {
        "no place is free that a displaced booking could use"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        match *observation {
            Observation::Deciding { settings, .. } => self.is_cluster_closed = settings.is_closed,
            // It can rename zones or allow others, and a restore takes the permission back.
            Observation::Emitted { trip, change } if change.change.kind == ChangeKind::Updated => {
                self.trips.entry(trip.clone()).and_modify(BTreeMap::clear);
            }
            Observation::Emitted { trip, change } if change.options.sold_ride().is_some() => {
                self.trips.entry(trip.clone()).or_default();
            }
            _ => {}
        }
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, outcome, map, .. } = *event else {
            return Ok(());
        };
        let Some(allowed) = self.trips.get_mut(trip) else { return Ok(()) };
        let departed_stops = map.progress(map.clock()).map_or(0, |it| it.departed_stops);
        let mut displaced = live_bookings(map);
        displaced.retain(|_, booking| short_legs(booking, departed_stops).next().is_some());
        allowed.retain(|id, _| displaced.contains_key(id));
        if let Some(Manage::Update(update)) = command.body.manage()
            && outcome.is_ok()
            && !map.was_replayed()
        {
            allowed.extend(displaced.keys().map(|&id| (id, update.other_zones.clone())));
        }
        let is_restoring = map.restore_status().is_some_and(|status| status.running);
        if self.is_cluster_closed || is_restoring || map.is_cancelled() || map.is_removed() {
            return Ok(());
        }
        for (id, booking) in &displaced {
            let allowed = allowed.get(id).map_or(&[][..], Vec::as_slice);
            let mut legs = short_legs(booking, departed_stops);
            if let Some(leg) = legs.find(|&leg| could_be_seated(map, booking, allowed, leg)) {
                return Err(format!(
                    "trip {trip} at {position}: {id} lacks a place on leg {leg} although one is \
                     free: {:?}",
                    booking.ride
                ));
            }
        }
        Ok(())
    }
}

/// The remaining legs on which the booking has fewer places than its party.
fn short_legs(booking: &Booking, departed_stops: u16) -> impl Iterator<Item = u16> {
    let legs = booking.ride.as_ref().and_then(|ride| ride.legs());
    let first_leg = departed_stops.saturating_sub(1);
    let remaining = legs.map_or(0..0, |legs| legs.from().max(first_leg)..legs.to());
    remaining.filter(|&leg| booking.places_on(leg) < booking.quantity())
}

fn could_be_seated(map: &SeatMap, booking: &Booking, allowed: &[OtherZone], leg: u16) -> bool {
    let options = map.view().hold_options(booking.records[0].id);
    // Its coordinator knows one record of it, so it cannot change seats on the way.
    let is_open_part = options.bundle.is_some() && booking.state().can_expire();
    if is_open_part {
        return false;
    }
    let supply = Supply::on_leg(map, leg, &options.channel);
    let has_place = |group: &RideGroup| {
        let others = allowed.iter().filter(|it| it.sold.is_empty() || it.sold == group.zone);
        let mut zones = [&group.zone].into_iter().chain(others.map(|it| &it.allowed));
        let needs = Attributes::from_bits(group.needs);
        zones.any(|name| map.layout().find_zone(name).is_some_and(|zone| supply.has(zone, needs)))
    };
    let mut groups = booking.ride.iter().flat_map(|ride| &ride.groups);
    // If some of the party have a place, it is not recorded which of them.
    if booking.places_on(leg) == 0 { groups.any(has_place) } else { groups.all(has_place) }
}

/// What is taken or kept for other sellers on one leg.
struct Supply<'a> {
    map: &'a SeatMap,
    owners: Vec<HoldView>,
    other_sellers: Vec<&'a Channel>,
}

impl<'a> Supply<'a> {
    fn on_leg(map: &'a SeatMap, leg: u16, seller: &str) -> Self {
        let mut owners = map.view().live();
        owners.retain(|owner| covers(owner.legs, leg));
        let now_ms = map.clock().as_unix_ms();
        let is_kept = |it: &Channel| it.release_at_ms == 0 || now_ms < it.release_at_ms;
        let channels = map.channels().map(|(channel, _)| channel);
        let other_sellers = channels.filter(|it| it.name != seller && is_kept(it)).collect();
        Self { map, owners, other_sellers }
    }

    fn has(&self, zone: ZoneNo, needs: Attributes) -> bool {
        let layout = self.map.layout();
        let needs_access = needs.contains(Attributes::ACCESSIBLE);
        let kept_quota = self.kept_quota(zone);
        if layout.zones()[zone.index()].kind != ZoneKind::Numbered {
            let taken: u32 = self.owners.iter().map(|owner| self.count(owner, zone)).sum();
            return !needs_access && taken + kept_quota < layout.capacity(zone);
        }
        let taken = BTreeSet::from_iter(self.owners.iter().flat_map(|it| it.places.seats()));
        let taken = BTreeSet::from_iter(taken.into_iter().map(|seat| seat.index()));
        let is_listed = |seat: &SeatSpec| {
            self.other_sellers.iter().flat_map(|it| &it.seats).any(|name| **name == *seat.name)
        };
        let seats = layout.seats().iter().enumerate().filter(|(index, _)| !taken.contains(index));
        let seats = seats.map(|(_, seat)| seat);
        let free = Vec::from_iter(seats.filter(|seat| seat.zone == zone && !is_listed(seat)));
        // An accessible seat that nobody needs is as good as any.
        let restricted = Attributes::KEPT.without(Attributes::ACCESSIBLE);
        let restricted = restricted.bits() | self.map.policy().entitlements;
        let suits = |seat: &&SeatSpec| {
            (seat.attributes.bits() & restricted) == (needs.bits() & restricted)
                && (!needs_access || seat.attributes.contains(Attributes::ACCESSIBLE))
        };
        free.len() as u32 > kept_quota && free.iter().any(suits)
    }

    /// The places of the zone that other sellers have yet to sell from their quotas.
    fn kept_quota(&self, zone: ZoneNo) -> u32 {
        let view = self.map.view();
        let of_zone = |it: &&&Channel| self.map.layout().find_zone(&it.zone) == Some(zone);
        let unsold = |channel: &&Channel| {
            let own =
                self.owners.iter().filter(|it| view.hold_options(it.id).channel == channel.name);
            channel.quota.saturating_sub(own.map(|owner| self.count(owner, zone)).sum())
        };
        self.other_sellers.iter().filter(of_zone).map(unsold).sum()
    }

    fn count(&self, owner: &HoldView, zone: ZoneNo) -> u32 {
        match &owner.places {
            Places::Quantity { zone: own, count } if *own == zone => *count,
            places => {
                let seats = places.seats().iter().map(|it| &self.map.layout().seats()[it.index()]);
                seats.filter(|seat| seat.zone == zone).count() as u32
            }
        }
    }
}

//! Carries channels over to a new layout, once the holds, bookings and blocks have their places.

use std::collections::{BTreeMap, VecDeque};

use proto::ids::{SeatNo, ZoneNo};

use crate::seat_map::commands::reseat::placement::{Placed, Placement};
use crate::seat_map::model::{Channel, LayoutMatch, Places};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::ChannelState;

/// The sellers of a seat in the new layout, over all legs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Seller<'a> {
    None,
    /// A channel, or general sale if empty.
    One(&'a str),
    Several,
}

struct Allocator<'a> {
    map: &'a SeatMap,
    layouts: LayoutMatch<'a>,
    /// The new places of each record, with its channel.
    placements: Vec<(&'a str, &'a Placement)>,
    /// Whether a channel has each new seat.
    is_listed: Vec<bool>,
}

/// The unreleased channels that change, each as it is and as it will be.
pub(super) fn channels(
    map: &SeatMap,
    layouts: LayoutMatch<'_>,
    leg_count: u16,
    placed: &[Placed],
) -> Vec<(Channel, Channel)> {
    let active = map.channels.iter().filter(|channel| channel.is_active(map.clock));
    let (quotas, lists): (Vec<_>, Vec<_>) = active.partition(|channel| channel.spec.quota > 0);
    if quotas.is_empty() && lists.is_empty() {
        return Vec::new();
    }
    let placements = placed
        .iter()
        .filter_map(|(slot, to)| Some((map.registry.record(*slot).channel(), to.as_ref().ok()?)))
        .collect();
    let is_listed = vec![false; layouts.new.seats().len()];
    let mut allocator = Allocator { map, layouts, placements, is_listed };
    let new = [allocator.seat_lists(&lists), allocator.quotas(&quotas, leg_count)].concat();
    let old = lists.into_iter().chain(quotas).map(|channel| channel.spec.clone());
    old.zip(new).filter(|(old, new)| old != new).collect()
}

impl<'a> Allocator<'a> {
    /// A channel keeps seats of the same name. For each other seat it gets one in the matching
    /// zone: where its own booking has moved, or else a free one.
    fn seat_lists(&mut self, channels: &[&'a ChannelState]) -> Vec<Channel> {
        let (LayoutMatch { old, new, .. }, sellers) = (self.layouts, self.sellers());
        let mut specs: Vec<_> = channels.iter().map(|channel| channel.spec.clone()).collect();
        let mut missing = Vec::new();
        for (index, spec) in specs.iter_mut().enumerate() {
            let own = Seller::One(&channels[index].spec.name);
            spec.seats.retain_mut(|name| {
                let Some(seat) = old.find_seat(name) else { return false };
                let same = self.layouts.seat(seat).filter(|same| {
                    [Seller::None, own].contains(&sellers[same.index()])
                        && !self.is_listed[same.index()]
                });
                match same {
                    Some(same) => self.is_listed[same.index()] = true,
                    None => missing.push((index, own, seat)),
                }
                if let Some(same) = same.filter(|_| self.layouts.seats.renamed.contains_key(&seat))
                {
                    *name = new.seats()[same.index()].name.to_string();
                }
                same.is_some()
            });
        }
        let mut spare = BTreeMap::<_, VecDeque<SeatNo>>::new();
        for (seat, seller) in (0..).map(SeatNo::new).zip(sellers) {
            if !missing.is_empty() && !self.is_listed[seat.index()] {
                let key = (seller, new.zone_of(seat), new.restrictions(seat).bits());
                spare.entry(key).or_default().push_back(seat);
            }
        }
        for (index, own, seat) in missing {
            let Some(zone) = self.layouts.zone(old.zone_of(seat)) else { continue };
            let was_sold = self.map.occupancy.claims_on(seat).next().is_some();
            let sellers = was_sold.then_some(own).into_iter().chain([Seller::None]);
            // An ordinary seat does not replace one that needs an entitlement.
            let kind = old.restrictions(seat).bits();
            let kinds = [kind, kind & self.map.policy.entitlements];
            let mut keys = sellers.flat_map(|seller| kinds.map(|kind| (seller, zone, kind)));
            if let Some(seat) = keys.find_map(|key| spare.get_mut(&key)?.pop_front()) {
                self.is_listed[seat.index()] = true;
                specs[index].seats.push(new.seats()[seat.index()].name.to_string());
            }
        }
        specs
    }

    fn sellers(&self) -> Vec<Seller<'a>> {
        let mut sellers = vec![Seller::None; self.is_listed.len()];
        for &(channel, placement) in &self.placements {
            for seat in placement.places.seats() {
                let (seller, own) = (&mut sellers[seat.index()], Seller::One(channel));
                *seller = if [Seller::None, own].contains(seller) { own } else { Seller::Several };
            }
        }
        sellers
    }

    /// Older quotas come first. Each shrinks to what its zone has left on the fullest leg.
    fn quotas(&self, channels: &[&ChannelState], leg_count: u16) -> Vec<Channel> {
        let LayoutMatch { old, new, .. } = self.layouts;
        let mut rooms = BTreeMap::new();
        let carry_over = |channel: &&ChannelState| {
            let spec = &channel.spec;
            let Some(zone) = old.find_zone(&spec.zone).and_then(|zone| self.layouts.zone(zone))
            else {
                return Channel { quota: 0, ..spec.clone() };
            };
            let room: &mut Vec<u32> = rooms.entry(zone).or_insert_with(|| {
                let seats = new.runs_of(zone).iter().cloned().flatten();
                let listed = seats.filter(|&seat| self.is_listed[seat as usize]).count() as u32;
                let taken = self.taken(zone, leg_count, |_| true);
                taken.iter().map(|taken| new.capacity(zone) - listed - taken).collect()
            });
            let used = self.taken(zone, leg_count, |channel| channel == spec.name);
            let quota =
                room.iter().zip(&used).map(|(room, used)| room + used).fold(spec.quota, u32::min);
            room.iter_mut().zip(used).for_each(|(room, used)| *room -= quota.saturating_sub(used));
            Channel { zone: new.zones()[zone.index()].name.to_string(), quota, ..spec.clone() }
        };
        channels.iter().map(carry_over).collect()
    }

    /// The places on each leg that some channels have sold in a zone, apart from listed seats.
    fn taken(&self, zone: ZoneNo, leg_count: u16, includes: impl Fn(&str) -> bool) -> Vec<u32> {
        let counts = |seat: &&SeatNo| {
            self.layouts.new.zone_of(**seat) == zone && !self.is_listed[seat.index()]
        };
        // The places that board and that alight at each stop.
        let mut stops = vec![(0, 0); usize::from(leg_count) + 1];
        for (_, to) in self.placements.iter().filter(|(channel, _)| includes(channel)) {
            let count = match &to.places {
                Places::Quantity { zone: own, count } if *own == zone => *count,
                places => places.seats().iter().filter(counts).count() as u32,
            };
            stops[usize::from(to.legs.from())].0 += count;
            stops[usize::from(to.legs.to())].1 += count;
        }
        let mut aboard = 0;
        let on_leg = |(boarding, alighting)| {
            aboard = aboard + boarding - alighting;
            aboard
        };
        stops.into_iter().take(leg_count.into()).map(on_leg).collect()
    }
}

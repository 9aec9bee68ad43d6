//! Decides the places of each channel in a new layout, once the holds, bookings and blocks have
//! theirs. Released channels are left alone.
//!
//! 1. A channel keeps each of its seats that still exists, unless another seller's record or an
//!    older channel has it.
//! 2. For each other seat it gets one of the same kind in the matching zone: where one of its own
//!    records has moved, or else a free one. If there is none of that kind, it gets one with only
//!    the restrictions for which the trip requires an entitlement.
//! 3. Each quota then shrinks to what its zone has left on the fullest leg, older quotas first.
//!
//! # Example
//! The box office has 1A and 12A, and has sold 12A to Ann. The new coach lacks row 12, and Ann
//! moves to 3C. The box office then has 1A and 3C.

use std::collections::{BTreeMap, VecDeque};

use proto::ids::{Legs, SeatNo, ZoneNo};

use crate::seat_map::matching::LayoutMatch;
use crate::seat_map::model::{Channel, Places};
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

impl Seller<'_> {
    /// Whether no seller other than this channel has sold the seat.
    fn is_at_most(self, channel: &str) -> bool {
        self == Seller::None || self == Seller::One(channel)
    }
}

/// The new seats that no channel lists, ascending, by their seller, zone and restrictions.
type Spare<'a> = BTreeMap<(Seller<'a>, ZoneNo, u32), VecDeque<SeatNo>>;

/// Places that a record has in the new layout.
#[derive(Clone, Copy)]
pub(super) struct Sold<'a> {
    /// Empty for general sale.
    pub(super) channel: &'a str,
    pub(super) places: &'a Places,
    pub(super) legs: Legs,
}

struct Allocator<'a> {
    map: &'a SeatMap,
    layouts: LayoutMatch<'a>,
    sold: Vec<Sold<'a>>,
    /// Whether a channel has each new seat.
    is_listed: Vec<bool>,
}

/// The unreleased channels that change, each as it is and as it will be.
pub(super) fn channels(
    map: &SeatMap,
    layouts: LayoutMatch<'_>,
    leg_count: u16,
    sold: Vec<Sold<'_>>,
) -> Vec<(Channel, Channel)> {
    let active = map.channels.iter().filter(|channel| channel.is_active(map.clock));
    let (quotas, lists): (Vec<_>, Vec<_>) = active.partition(|channel| channel.spec.quota > 0);
    if quotas.is_empty() && lists.is_empty() {
        return Vec::new();
    }
    let is_listed = vec![false; layouts.new.seats().len()];
    let mut allocator = Allocator { map, layouts, sold, is_listed };
    let new = [allocator.seat_lists(&lists), allocator.quotas(&quotas, leg_count)].concat();
    let old = lists.into_iter().chain(quotas).map(|channel| channel.spec.clone());
    old.zip(new).filter(|(old, new)| old != new).collect()
}

impl<'a> Allocator<'a> {
    /// The channels that list seats, with their seats in the new layout.
    fn seat_lists(&mut self, channels: &[&'a ChannelState]) -> Vec<Channel> {
        let sellers = self.sellers();
        // All channels keep their own seats before any gets a replacement.
        let mut lists = Vec::new();
        for channel in channels {
            lists.push(self.keep_seats(&channel.spec, &sellers));
        }
        let mut spare = Spare::new();
        if lists.iter().any(|(_, missing)| !missing.is_empty()) {
            spare = self.spare_seats(&sellers);
        }
        let mut specs = Vec::new();
        for (channel, (mut seats, missing)) in channels.iter().zip(lists) {
            for seat in missing {
                let replacement = self.take_spare(&mut spare, &channel.spec.name, seat);
                if let Some(replacement) = replacement {
                    self.is_listed[replacement.index()] = true;
                    seats.push(self.new_name(replacement));
                }
            }
            specs.push(Channel { seats, ..channel.spec.clone() });
        }
        specs
    }

    /// Returns the names of the seats that a channel keeps, and the old seats that it cannot keep.
    fn keep_seats(
        &mut self,
        channel: &Channel,
        sellers: &[Seller<'_>],
    ) -> (Vec<String>, Vec<SeatNo>) {
        let mut kept = Vec::new();
        let mut missing = Vec::new();
        for name in &channel.seats {
            let Some(seat) = self.layouts.old.find_seat(name) else { continue };
            let Some(same) = self.layouts.seat(seat) else {
                missing.push(seat);
                continue;
            };
            // Reseating takes the seat of a channel rather than end another seller's booking.
            let is_sold_by_others = !sellers[same.index()].is_at_most(&channel.name);
            if is_sold_by_others || self.is_listed[same.index()] {
                missing.push(seat);
                continue;
            }
            self.is_listed[same.index()] = true;
            // A name that is unchanged keeps its spelling, so that the channel is not reported.
            let is_renamed = self.layouts.seats.renamed.contains_key(&seat);
            kept.push(if is_renamed { self.new_name(same) } else { name.clone() });
        }
        (kept, missing)
    }

    fn spare_seats(&self, sellers: &[Seller<'a>]) -> Spare<'a> {
        let new = self.layouts.new;
        let mut spare = Spare::new();
        for (seat, &seller) in (0..).map(SeatNo::new).zip(sellers) {
            if !self.is_listed[seat.index()] {
                let key = (seller, new.zone_of(seat), new.restrictions(seat).bits());
                spare.entry(key).or_default().push_back(seat);
            }
        }
        spare
    }

    /// Takes the replacement for an old seat of a channel.
    fn take_spare(&self, spare: &mut Spare<'a>, channel: &'a str, seat: SeatNo) -> Option<SeatNo> {
        let old = self.layouts.old;
        let zone = self.layouts.zone(old.zone_of(seat))?;
        // A seat that was sold follows its booking, so that the channel gains no unsold seat.
        let was_sold = self.map.occupancy.claims_on(seat).next().is_some();
        let sellers: &[_] =
            if was_sold { &[Seller::One(channel), Seller::None] } else { &[Seller::None] };
        // An ordinary seat does not replace one that needs an entitlement.
        let kind = old.restrictions(seat).bits();
        let needed_kind = kind & self.map.policy.entitlements;
        for &seller in sellers {
            for kind in [kind, needed_kind] {
                let first = spare.get_mut(&(seller, zone, kind)).and_then(VecDeque::pop_front);
                if first.is_some() {
                    return first;
                }
            }
        }
        None
    }

    fn new_name(&self, seat: SeatNo) -> String {
        self.layouts.new.seats()[seat.index()].name.to_string()
    }

    /// For each new seat, who has sold it.
    fn sellers(&self) -> Vec<Seller<'a>> {
        let mut sellers = vec![Seller::None; self.is_listed.len()];
        for &Sold { channel, places, .. } in &self.sold {
            for seat in places.seats() {
                let seller = &mut sellers[seat.index()];
                *seller =
                    if seller.is_at_most(channel) { Seller::One(channel) } else { Seller::Several };
            }
        }
        sellers
    }

    /// The channels with quotas, each with its new zone and quota.
    fn quotas(&self, channels: &[&ChannelState], leg_count: u16) -> Vec<Channel> {
        let LayoutMatch { old, new, .. } = self.layouts;
        // For each zone and leg, the places that are neither sold nor reserved.
        let mut rooms = BTreeMap::new();
        let mut specs = Vec::new();
        for ChannelState { spec, .. } in channels {
            let zone = old.find_zone(&spec.zone).and_then(|zone| self.layouts.zone(zone));
            let Some(zone) = zone else {
                specs.push(Channel { quota: 0, ..spec.clone() });
                continue;
            };
            let room = rooms.entry(zone).or_insert_with(|| self.room(zone, leg_count));
            // What the channel has sold counts towards its quota, and is not part of the room.
            let sold = self.taken(zone, leg_count, |channel| channel == spec.name);
            let most = room.iter().zip(&sold).map(|(room, sold)| room + sold);
            let quota = most.fold(spec.quota, u32::min);
            for (room, sold) in room.iter_mut().zip(sold) {
                *room -= quota.saturating_sub(sold);
            }
            let zone = new.zones()[zone.index()].name.to_string();
            specs.push(Channel { zone, quota, ..spec.clone() });
        }
        specs
    }

    /// The places on each leg of a zone that are neither sold nor listed by a channel.
    fn room(&self, zone: ZoneNo, leg_count: u16) -> Vec<u32> {
        let new = self.layouts.new;
        let seats = new.runs_of(zone).iter().cloned().flatten();
        let listed = seats.filter(|&seat| self.is_listed[seat as usize]).count() as u32;
        let taken = self.taken(zone, leg_count, |_| true);
        taken.iter().map(|taken| new.capacity(zone) - listed - taken).collect()
    }

    /// The places on each leg that some channels have sold in a zone, apart from listed seats.
    fn taken(&self, zone: ZoneNo, leg_count: u16, includes: impl Fn(&str) -> bool) -> Vec<u32> {
        let counts = |seat: &&SeatNo| {
            self.layouts.new.zone_of(**seat) == zone && !self.is_listed[seat.index()]
        };
        // The places that board and that alight at each stop.
        let mut stops = vec![(0, 0); usize::from(leg_count) + 1];
        for to in self.sold.iter().filter(|to| includes(to.channel)) {
            let count = match to.places {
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

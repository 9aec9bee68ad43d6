//! SetChannel, and the limits that channels put on every command that takes places.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use crate::seat_map::model::limits::MAX_CHANNELS;
use crate::seat_map::model::{Channel, Class, Places, Receipt, Record, Refusal, stored_wording};
use crate::seat_map::prepare::bounds::{check_channel, unknown_seat, unknown_zone};
use crate::seat_map::state::channels::{ChannelSet, ChannelState, indexes};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Legs whose counters are combined at once.
const CHUNK_LEGS: u16 = 64;

/// The places that one seller may take at a given time.
#[derive(Clone, Copy)]
pub(crate) struct Access<'a> {
    map: &'a SeatMap,
    pub(crate) at: Timestamp,
    /// `None` for general sale, which includes released channels.
    own: Option<usize>,
    /// The other channels that have not been released.
    others: ChannelSet,
}

impl<'a> Access<'a> {
    /// Refuses an unknown channel. An empty name is general sale.
    #[inline]
    pub(crate) fn new(map: &'a SeatMap, at: Timestamp, name: &str) -> Result<Self, Refusal> {
        if !name.is_empty() && map.channels.index_of(name).is_none() {
            return Err(stored_wording::unknown_channel(name));
        }
        Ok(Self::or_general(map, at, name))
    }

    /// Treats an unknown channel as general sale.
    #[inline]
    pub(crate) fn or_general(map: &'a SeatMap, at: Timestamp, name: &str) -> Self {
        let is_active = |index: &usize| map.channels[*index].is_active(at);
        let own = map.channels.index_of(name).filter(is_active);
        let others = (0..map.channels.len()).filter(is_active).filter(|&index| Some(index) != own);
        Self { map, at, own, others: others.fold(0, |set, index| set | 1 << index) }
    }

    /// The access of an existing hold, whose channel may have been removed.
    pub(crate) fn of(map: &'a SeatMap, at: Timestamp, record: &Record) -> Self {
        Self::or_general(map, at, record.channel())
    }

    #[inline]
    pub(crate) fn allows(self, seat: SeatNo) -> bool {
        let channels = &self.map.channels;
        let listing = self.map.channels.listing(seat);
        listing & self.others == 0
            && self
                .own
                .is_none_or(|own| listing >> own & 1 == 1 || channels[own].spec.seats.is_empty())
    }

    /// How many places of the zone the seller may take on all of the legs.
    pub(crate) fn available(self, zone: ZoneNo, legs: Legs) -> u32 {
        self.available_by_chunk(zone, legs).min().expect("legs are never empty")
    }

    /// Whether that many places are available.
    pub(crate) fn has(self, zone: ZoneNo, legs: Legs, quantity: u32) -> bool {
        self.available_by_chunk(zone, legs).all(|available| available >= quantity)
    }

    fn available_by_chunk(self, zone: ZoneNo, legs: Legs) -> impl Iterator<Item = u32> {
        (legs.from()..legs.to()).step_by(CHUNK_LEGS.into()).map(move |from| {
            let counts = &mut [0; CHUNK_LEGS as usize][..CHUNK_LEGS.min(legs.to() - from).into()];
            self.count_available(zone, from, counts);
            counts.iter().copied().fold(u32::MAX, u32::min)
        })
    }

    /// Fills `counts` with the available places on each leg from `from` on.
    fn count_available(self, zone: ZoneNo, from: u16, counts: &mut [u32]) {
        let SeatMap { terms, counters, channels, .. } = self.map;
        counts.fill(terms.layout.capacity(zone));
        for class in [Class::Held, Class::Paying, Class::Sold, Class::Blocked] {
            let taken = counters.starting_at(zone, from, class);
            counts.iter_mut().zip(taken).for_each(|(count, taken)| *count -= taken);
        }
        if let Some(own) = self.own {
            let unsold = channels[own].unsold(zone, from);
            counts.iter_mut().zip(unsold).for_each(|(count, unsold)| *count = unsold.min(*count));
            return;
        }
        for other in indexes(self.others).filter(|&other| channels[other].reserves_in(zone)) {
            for (count, unsold) in counts.iter_mut().zip(channels[other].unsold(zone, from)) {
                *count = count.saturating_sub(unsold);
            }
        }
    }

    pub(crate) fn check(self, places: &Places, legs: Legs) -> Result<(), Refusal> {
        match places {
            Places::Seats(seats) => self.check_seats(seats, &[], legs),
            Places::Quantity { zone, count } => self.check_quantity(*zone, legs, *count),
        }
    }

    pub(crate) fn check_quantity(
        self,
        zone: ZoneNo,
        legs: Legs,
        requested: u32,
    ) -> Result<(), Refusal> {
        let available = self.available(zone, legs);
        if requested > available {
            return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
        }
        Ok(())
    }

    /// Checks free seats that are taken in exchange for `given`.
    #[inline]
    pub(crate) fn check_seats(
        self,
        seats: &[SeatNo],
        given: &[SeatNo],
        legs: Legs,
    ) -> Result<(), Refusal> {
        if self.map.channels.is_empty() {
            return Ok(());
        }
        let layout = &self.map.terms.layout;
        let mut counts = BTreeMap::<ZoneNo, u32>::new();
        for &seat in seats {
            self.check_seat(seat)?;
            *counts.entry(layout.zone_of(seat)).or_default() += 1;
        }
        for &seat in given.iter().filter(|&&seat| self.allows(seat)) {
            counts.entry(layout.zone_of(seat)).and_modify(|count| *count = count.saturating_sub(1));
        }
        counts.into_iter().try_for_each(|(zone, count)| self.check_quantity(zone, legs, count))
    }

    fn check_seat(self, seat: SeatNo) -> Result<(), Refusal> {
        let name = &self.map.terms.layout.seats()[seat.index()].name;
        let reserved_by = indexes(self.map.channels.listing(seat) & self.others).next();
        match reserved_by.map(|other| &self.map.channels[other].spec) {
            Some(other) => Err(stored_wording::seat_reserved(name, other)),
            None if self.allows(seat) => Ok(()),
            None => Err(stored_wording::seat_outside_channel(name)),
        }
    }
}

/// Creates, replaces or removes a channel.
pub(crate) fn set(
    map: &mut SeatMap,
    ctx: ApplyContext,
    spec: &Channel,
) -> Result<Receipt, Refusal> {
    check_channel(spec)?;
    let index = map.channels.index_of(&spec.name);
    let reported = if spec.places() == 0 {
        Access::new(map, ctx.at, &spec.name)?;
        remove(map, &spec.name)
    } else {
        let channel = check(map, ctx.at, spec)?;
        match index {
            Some(index) => map.channels.edit(|list| list[index] = channel),
            None if map.channels.len() < MAX_CHANNELS => {
                map.channels.edit(|list| list.push(channel))
            }
            None => return Err(stored_wording::too_many_channels()),
        }
        spec.clone()
    };
    map.record_update(ctx, None, vec![reported]);
    Ok(Receipt::default())
}

/// Removes a channel, and returns it as the feed reports that.
pub(crate) fn remove(map: &mut SeatMap, name: &str) -> Channel {
    map.channels.edit(|list| list.retain(|channel| channel.spec.name != name));
    map.remove_waitlist_channel(name);
    Channel { name: name.to_owned(), ..Channel::default() }
}

/// Checks that the places exist and, unless they are already released, can be reserved.
fn check(map: &SeatMap, at: Timestamp, spec: &Channel) -> Result<ChannelState, Refusal> {
    let layout = &map.terms.layout;
    let mut zones = BTreeSet::new();
    for name in &spec.seats {
        zones.insert(layout.zone_of(layout.find_seat(name).ok_or_else(|| unknown_seat(name))?));
    }
    if spec.quota > 0 {
        zones.insert(layout.find_zone(&spec.zone).ok_or_else(|| unknown_zone(&spec.zone))?);
    }
    let channel = map.resolve_channel(spec.clone());
    if let Some(pair) = channel.seats.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(Refusal::DuplicateSeat { seat: pair[0] });
    }
    if !channel.is_active(at) {
        return Ok(channel);
    }
    // General sale, as it would be without this channel.
    let access = Access { own: None, ..Access::or_general(map, at, &spec.name) };
    for &seat in &channel.seats {
        access.check_seat(seat)?;
        if map
            .occupancy
            .claims_on(seat)
            .any(|claim| map.registry.record(claim.owner).channel() != spec.name)
        {
            let name = &layout.seats()[seat.index()].name;
            return Err(stored_wording::seat_taken_outside_channel(name));
        }
    }
    let mut unreserved = vec![0; map.terms.leg_count.into()];
    for zone in zones {
        access.count_available(zone, 0, &mut unreserved);
        for (requested, &available) in channel.unsold(zone, 0).zip(&unreserved) {
            if requested > available {
                return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
            }
        }
    }
    Ok(channel)
}

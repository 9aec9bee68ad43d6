//! SetChannel, and the limits that channels put on every command that takes places.

use std::collections::{BTreeMap, BTreeSet};

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use super::waitlist;
use crate::seat_map::model::bounds::{check_channel, unknown_seat, unknown_zone};
use crate::seat_map::model::limits::MAX_CHANNELS;
use crate::seat_map::model::{Channel, Places, Receipt, Record, Refusal, RejectionCode};
use crate::seat_map::state::channels::ChannelState;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The places that one seller may take at a given time.
#[derive(Clone, Copy)]
pub(super) struct Access<'a> {
    map: &'a SeatMap,
    pub(super) at: Timestamp,
    /// `None` for general sale, which includes released channels.
    own: Option<&'a ChannelState>,
}

impl<'a> Access<'a> {
    /// Refuses an unknown channel. An empty name is general sale.
    #[inline]
    pub(super) fn new(map: &'a SeatMap, at: Timestamp, name: &str) -> Result<Self, Refusal> {
        let own = map.channels.iter().find(|channel| channel.spec.name == name);
        if own.is_none() && !name.is_empty() {
            return Err(RejectionCode::WrongChannel.because(format!("there is no channel {name}")));
        }
        Ok(Self { map, at, own: own.filter(|channel| channel.is_active(at)) })
    }

    /// The access of an existing hold, whose channel may have been removed.
    pub(super) fn of(map: &'a SeatMap, at: Timestamp, record: &Record) -> Self {
        Self::new(map, at, record.channel()).unwrap_or(Self { map, at, own: None })
    }

    fn others(self) -> impl Iterator<Item = &'a ChannelState> {
        self.map.channels.iter().filter(move |other| {
            other.is_active(self.at) && self.own.is_none_or(|own| own.spec.name != other.spec.name)
        })
    }

    /// The other channel that has reserved the seat.
    #[inline]
    pub(super) fn reserved_by(self, seat: SeatNo) -> Option<&'a Channel> {
        self.others().find(|other| other.has(seat)).map(|other| &other.spec)
    }

    #[inline]
    pub(super) fn allows(self, seat: SeatNo) -> bool {
        self.reserved_by(seat).is_none()
            && self.own.is_none_or(|own| own.spec.seats.is_empty() || own.has(seat))
    }

    /// How many places of the zone the seller may take on all of the legs.
    pub(super) fn available(self, zone: ZoneNo, legs: Legs) -> u32 {
        let on_leg = |leg| match self.own {
            Some(own) => own.unsold(zone, leg).min(self.free(zone, leg)),
            None => self.unreserved(zone, leg),
        };
        (legs.from()..legs.to()).map(on_leg).min().expect("legs are never empty")
    }

    fn free(self, zone: ZoneNo, leg: u16) -> u32 {
        self.map.terms.layout.capacity(zone)
            - self.map.counters.on_leg(zone, leg).iter().sum::<u32>()
    }

    /// Free places that no other channel has reserved.
    fn unreserved(self, zone: ZoneNo, leg: u16) -> u32 {
        self.others()
            .fold(self.free(zone, leg), |free, other| free.saturating_sub(other.unsold(zone, leg)))
    }

    pub(super) fn check(self, places: &Places, legs: Legs) -> Result<(), Refusal> {
        match places {
            Places::Seats(seats) => self.check_seats(seats, &[], legs),
            Places::Quantity { zone, count } => self.check_quantity(*zone, legs, *count),
        }
    }

    pub(super) fn check_quantity(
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
    pub(super) fn check_seats(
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
        match self.reserved_by(seat) {
            Some(other) => Err(RejectionCode::WrongChannel.until(
                other.release_at_ms,
                format!("seat {name} is reserved for channel {}", other.name),
            )),
            None if self.allows(seat) => Ok(()),
            None => Err(RejectionCode::WrongChannel
                .because(format!("seat {name} is not part of the channel"))),
        }
    }
}

/// Creates, replaces or removes a channel.
pub(super) fn set(
    map: &mut SeatMap,
    ctx: ApplyContext,
    spec: &Channel,
) -> Result<Receipt, Refusal> {
    check_channel(spec)?;
    let index = map.channels.iter().position(|channel| channel.spec.name == spec.name);
    let reported = if spec.places() == 0 {
        Access::new(map, ctx.at, &spec.name)?;
        remove(map, &spec.name)
    } else {
        let channel = check(map, ctx.at, spec)?;
        match index {
            Some(index) => map.channels[index] = channel,
            None if map.channels.len() < MAX_CHANNELS => map.channels.push(channel),
            None => {
                return Err(RejectionCode::InvalidTrip
                    .because(format!("a trip has at most {MAX_CHANNELS} channels")));
            }
        }
        spec.clone()
    };
    map.record_update(ctx, None, vec![reported]);
    Ok(Receipt::default())
}

/// Removes a channel, and returns it as the feed reports that.
pub(super) fn remove(map: &mut SeatMap, name: &str) -> Channel {
    map.channels.retain(|channel| channel.spec.name != name);
    waitlist::remove_channel(map, name);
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
    let access = Access { map, at, own: Some(&channel) };
    for &seat in &channel.seats {
        access.check_seat(seat)?;
        if map
            .occupancy
            .claims_on(seat)
            .any(|claim| map.registry.record(claim.owner).channel() != spec.name)
        {
            let name = &layout.seats()[seat.index()].name;
            return Err(RejectionCode::BookingsAffected
                .because(format!("seat {name} is taken outside the channel")));
        }
    }
    for zone in zones {
        for leg in 0..map.terms.leg_count {
            let (requested, available) = (channel.unsold(zone, leg), access.unreserved(zone, leg));
            if requested > available {
                return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
            }
        }
    }
    Ok(channel)
}

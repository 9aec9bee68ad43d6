//! Channels and entitlements, in the model. `self.options` are those of the hold in question.

use proto::ids::{BuyerId, HoldId, Legs, SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::item::Item;
use super::model::Model;

/// A rejection without its message.
pub(crate) fn rejected(code: RejectionCode) -> Refusal {
    let mut rejection = Box::<Rejection>::default();
    rejection.code = code.into();
    Refusal::Rejected(rejection)
}

pub(crate) fn require(condition: bool, code: RejectionCode) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(rejected(code)) }
}

impl Model {
    pub(crate) fn seat(&self, seat: SeatNo) -> &SeatSpec {
        self.open.layout.seat(seat).unwrap()
    }

    pub(crate) fn zones(&self) -> impl Iterator<Item = ZoneNo> {
        (0..).map(ZoneNo::new).take(self.open.layout.zones().len())
    }

    fn active(&self) -> impl Iterator<Item = &Channel> {
        self.channels
            .iter()
            .filter(|channel| !(1..=self.at.as_unix_ms()).contains(&channel.release_at_ms))
    }

    fn own(&self) -> Option<&Channel> {
        self.active().find(|channel| channel.name == self.options.channel)
    }

    fn others(&self) -> impl Iterator<Item = &Channel> {
        self.active().filter(|channel| channel.name != self.options.channel)
    }

    fn listed(&self, channel: &Channel) -> Vec<SeatNo> {
        let mut seats: Vec<_> =
            channel.seats.iter().filter_map(|name| self.open.layout.seat_named(name)).collect();
        seats.sort();
        seats
    }

    fn taken(&self, zone: ZoneNo, leg: u16, by: impl Fn(&Item) -> bool) -> u32 {
        let count = |item: &Item| match item.places {
            Places::Quantity { zone: own, count } if own == zone => count,
            _ => self.in_zone(item.places.seats(), zone),
        };
        self.live().filter(|item| item.legs.contains(leg) && by(item)).map(count).sum()
    }

    fn in_zone(&self, seats: &[SeatNo], zone: ZoneNo) -> u32 {
        seats.iter().filter(|&&seat| self.seat(seat).zone == zone).count() as u32
    }

    pub(crate) fn free(&self, zone: ZoneNo, leg: u16) -> u32 {
        self.open.layout.capacity(zone) - self.taken(zone, leg, |_| true)
    }

    fn unsold(&self, channel: &Channel, zone: ZoneNo, leg: u16) -> u32 {
        if self.open.layout.zone_named(&channel.zone) == Some(zone) {
            let sold = self.taken(zone, leg, |item| item.options.channel == channel.name);
            return channel.quota.saturating_sub(sold);
        }
        let mut seats = self.listed(channel);
        seats.retain(|&seat| self.is_free(seat, Legs::new(leg, leg + 1).unwrap()));
        self.in_zone(&seats, zone)
    }

    fn unreserved(&self, zone: ZoneNo, leg: u16) -> u32 {
        let reserved = self.others().map(|other| self.unsold(other, zone, leg)).sum();
        self.free(zone, leg).saturating_sub(reserved)
    }

    pub(crate) fn check_stock(
        &self,
        zone: ZoneNo,
        legs: Legs,
        requested: u32,
    ) -> Result<(), Refusal> {
        let on_leg = |leg| match self.own() {
            Some(own) => self.unsold(own, zone, leg).min(self.free(zone, leg)),
            None => self.unreserved(zone, leg),
        };
        enough(zone, requested, (legs.from()..legs.to()).map(on_leg).min().unwrap())
    }

    pub(crate) fn may_sell(&self, seat: SeatNo) -> bool {
        let has = |channel| self.listed(channel).contains(&seat);
        !self.others().any(has) && self.own().is_none_or(|own| own.quota > 0 || has(own))
    }

    pub(crate) fn check_channel_exists(&self) -> Result<(), Refusal> {
        let name = &self.options.channel;
        let exists = self.channels.iter().any(|channel| channel.name == *name);
        require(exists || name.is_empty(), RejectionCode::WrongChannel)
    }

    pub(crate) fn check_channel(
        &self,
        take: &[SeatNo],
        give: &[SeatNo],
        legs: Legs,
    ) -> Result<(), Refusal> {
        require(take.iter().all(|&seat| self.may_sell(seat)), RejectionCode::WrongChannel)?;
        let give: Vec<_> = give.iter().copied().filter(|&seat| self.may_sell(seat)).collect();
        self.zones().try_for_each(|zone| {
            self.check_stock(
                zone,
                legs,
                self.in_zone(take, zone).saturating_sub(self.in_zone(&give, zone)),
            )
        })
    }

    /// The caller rolls back after a refusal.
    pub(crate) fn set_channel(&mut self, channel: &Channel) -> Result<(), Refusal> {
        self.options.channel.clone_from(&channel.name);
        let existed = self.check_channel_exists();
        self.channels.retain(|other| other.name != channel.name);
        if channel.seats.is_empty() && channel.quota == 0 {
            return existed;
        }
        self.number(&mut Seats::Names(
            channel.seats.iter().map(|name| name.as_str().into()).collect(),
        ))?;
        self.channels.push(channel.clone());
        if self.own().is_none() {
            return Ok(());
        }
        for seat in self.listed(channel) {
            require(self.may_sell(seat), RejectionCode::WrongChannel)?;
            let mut owners = self.live().filter(|item| item.places.seats().contains(&seat));
            require(
                owners.all(|item| item.options.channel == channel.name),
                RejectionCode::BookingsAffected,
            )?;
        }
        for zone in self.zones() {
            for leg in 0..self.open.leg_count() {
                enough(zone, self.unsold(channel, zone, leg), self.unreserved(zone, leg))?;
            }
        }
        Ok(())
    }

    /// Follows the plan of an update, and asserts that the channels have what it says.
    pub(crate) fn reallocate(&mut self) {
        for channel in &mut self.channels {
            if let Some(new) = self.allocations.iter().find(|new| new.channel == channel.name) {
                channel.seats.clone_from(&new.new_seats);
                channel.quota = new.new_places - new.new_seats.len() as u32;
            }
        }
        self.channels.retain(|channel| channel.quota > 0 || !channel.seats.is_empty());
        for channel in self.active() {
            assert_eq!(self.clone().set_channel(channel), Ok(()), "{channel:?}");
        }
    }

    /// Takes the options of an existing hold, which is entitled to seats like its own.
    pub(crate) fn act_as(&mut self, item: &Item) {
        self.options = item.options.clone();
        for &seat in item.places.seats() {
            self.options.entitlements |= self.seat(seat).attributes.bits();
        }
    }

    pub(crate) fn is_entitled(&self, attributes: Attributes) -> bool {
        attributes.bits() & self.policy.entitlements & !self.options.entitlements == 0
    }

    /// Generated layouts have at most one accessible seat.
    pub(crate) fn check_entitled(
        &self,
        hold: HoldId,
        buyer: &BuyerId,
        seats: &[SeatNo],
        legs: Legs,
    ) -> Result<(), Refusal> {
        let has = |seats: &[SeatNo], kind| {
            seats.iter().any(|&seat| self.seat(seat).attributes.contains(kind))
        };
        let accompanies = |item: &Item| {
            item.id != hold
                && item.buyer == *buyer
                && !buyer.is_anonymous()
                && (legs.from()..legs.to()).all(|leg| item.legs.contains(leg))
                && has(item.places.seats(), Attributes::ACCESSIBLE)
        };
        let alone = self.policy.companion_needs_accessible
            && has(seats, Attributes::COMPANION)
            && !has(seats, Attributes::ACCESSIBLE)
            && !self.live().any(accompanies);
        let entitled = seats.iter().all(|&seat| self.is_entitled(self.seat(seat).attributes));
        require(entitled && !alone, RejectionCode::NotEntitled)
    }
}

fn enough(zone: ZoneNo, requested: u32, available: u32) -> Result<(), Refusal> {
    if requested > available {
        return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
    }
    Ok(())
}

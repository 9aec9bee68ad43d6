//! Swaps and trades, in the model. From cluster version 8 on, only their net effect counts.

use proto::ids::{SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::commands::command_id;
use super::item::{Item, grant_of};
use super::model::Model;
use super::rules::{numbers, part_of};

/// What a swap changes.
struct NetSwap {
    /// The index of its item, and that item before the swap.
    at: usize,
    item: Item,
    give: Vec<SeatNo>,
    take: Vec<SeatNo>,
}

fn without(seats: &[SeatNo], removed: &[SeatNo]) -> Vec<SeatNo> {
    seats.iter().copied().filter(|seat| !removed.contains(seat)).collect()
}

impl NetSwap {
    fn kept(&self) -> Places {
        Places::Seats(without(self.item.places.seats(), &self.give).into_iter().collect())
    }

    fn result(&self) -> Places {
        let mut seats = [self.kept().seats(), &self.take[..]].concat();
        seats.sort();
        Places::Seats(seats.into_iter().collect())
    }
}

impl Model {
    pub(crate) fn swap(&mut self, swap: &Swap) -> Outcome {
        if let Some(reply) = self.traded.pop_front() {
            return Ok(reply);
        }
        let net = self.check_given(swap)?;
        self.check_taken(&net, &net.give)?;
        Ok(self.store(&net))
    }

    fn check_given(&mut self, swap: &Swap) -> Result<NetSwap, Refusal> {
        let give = numbers(&swap.give);
        let take = numbers(&swap.take);
        self.check_seats(&take)?;
        if give.is_empty() || give.len() != take.len() {
            let wanted = (give.len() as u32).max(1);
            let quantity = take.len() as u32;
            return Err(Refusal::InvalidQuantity { quantity, min: wanted, max: wanted });
        }
        if self.frozen {
            return Err(Refusal::TripFrozen);
        }
        let at = self.known(swap.hold)?;
        let item = self.items[at].clone();
        if swap.fence.is_some_and(|fence| fence != item.fence) {
            return Err(Refusal::HoldFenced { fence: item.fence });
        }
        if item.state == HoldState::Expired {
            return Err(self.expired(at));
        }
        part_of(&item.places, &Part::Seats(swap.give.clone()))?;
        if !self.v8 || give == take {
            return Ok(NetSwap { at, item, give, take });
        }
        Ok(NetSwap { at, item, give: without(&give, &take), take: without(&take, &give) })
    }

    /// A channel counts the `returned` seats in favour of the hold.
    fn check_taken(&mut self, net: &NetSwap, returned: &[SeatNo]) -> Result<(), Refusal> {
        let Item { id, buyer, legs, .. } = &net.item;
        self.check_free(&net.take, *legs)?;
        self.act_as(&net.item);
        self.check_entitled(*id, buyer, net.result().seats(), *legs)?;
        self.check_channel(&net.take, returned, *legs)
    }

    fn store(&mut self, net: &NetSwap) -> Reply {
        let item = &mut self.items[net.at];
        item.places = net.result();
        item.fence = self.pos.into();
        Reply::Swapped(grant_of(item))
    }

    /// The new swaps of different holds that the commands begin with, if one of them takes a seat
    /// that a later one gives up. Otherwise none.
    pub(crate) fn find_trade(&self, commands: &[Command]) -> Vec<Swap> {
        let mut swaps = Vec::<Swap>::new();
        for command in commands {
            let Ok(body) = self.canonical(&command.body) else { break };
            let CommandBody::Swap(swap) = body.base() else { break };
            if self.earlier(command).is_some() || swaps.iter().any(|it| it.hold == swap.hold) {
                break;
            }
            swaps.push(swap.clone());
        }
        let takes_from_later = |place: usize| {
            let mut given = swaps[place + 1..].iter().flat_map(|later| numbers(&later.give));
            given.any(|seat| numbers(&swaps[place].take).contains(&seat))
        };
        if self.v8 && (0..swaps.len()).any(takes_from_later) { swaps } else { Vec::new() }
    }

    /// Applies the swaps together, and leaves their replies in `traded`. A refusal has the place of
    /// its swap, and the caller rolls back.
    pub(crate) fn trade(&mut self, swaps: &[Swap]) -> Result<(), (u16, Refusal)> {
        let mut nets = Vec::new();
        for (place, swap) in (0..).zip(swaps) {
            nets.push(self.check_given(swap).map_err(|refusal| (place, refusal))?);
        }
        nets.iter().for_each(|net| self.items[net.at].places = net.kept());
        for (place, net) in (0..).zip(&nets) {
            self.check_free(&net.take, net.item.legs).map_err(|refusal| (place, refusal))?;
            self.items[net.at].places = net.result();
        }
        for (place, net) in (0..).zip(&nets) {
            let keeps_zones = self.zones_of(&net.give) == self.zones_of(&net.take);
            let returned = if keeps_zones { &net.give[..] } else { &[] };
            self.items[net.at].places = net.kept();
            self.check_taken(net, returned).map_err(|refusal| (place, refusal))?;
            let reply = self.store(net);
            self.traded.push_back(reply);
        }
        Ok(())
    }

    fn zones_of(&self, seats: &[SeatNo]) -> Vec<ZoneNo> {
        let mut zones = Vec::from_iter(seats.iter().map(|&seat| self.seat(seat).zone));
        zones.sort();
        zones
    }
}

/// A swap that keeps all seats but one, or a batch in which two or three holds each take a seat of
/// the next. `None` if no hold has a seat.
pub(crate) fn command(luck: u32, index: u64, map: &SeatMap) -> Option<Command> {
    let mut holds = map.view().live();
    holds.retain(|hold| hold.state != HoldState::Blocked && !hold.places.seats().is_empty());
    let first = (luck as usize >> 4).checked_rem(holds.len())?;
    holds.rotate_left(first);
    holds.truncate([1, 2, 2, 3][luck as usize % 4]);
    let any_seat = SeatNo::new((luck >> 12) % map.layout().seats().len() as u32);
    let swap = |place: usize| {
        let own = holds[place].places.seats();
        let mut new = holds[(place + 1) % holds.len()].places.seats()[0];
        // Now and then the last one takes another seat than the first gives up.
        if place + 1 == holds.len() && (holds.len() == 1 || luck >> 20 & 3 == 0) {
            new = any_seat;
        }
        let give = Seats::Numbers(own.into());
        let take = Seats::Numbers(own[1..].iter().copied().chain([new]).collect());
        let body = CommandBody::Swap(Swap { hold: holds[place].id, fence: None, give, take });
        Command { id: command_id(u128::from(index) * 100 + 1 + place as u128), body }
    };
    let mut swaps = Vec::from_iter((0..holds.len()).map(swap));
    if swaps.len() == 1 {
        return swaps.pop();
    }
    Some(Command { id: command_id(u128::from(index) * 100), body: CommandBody::Batch(swaps) })
}

//! Trades: consecutive swaps of a batch in which one takes a seat that a later one gives up.
//!
//! Run one by one, the first would find its seat taken. So they run together:
//!
//! 1. Every hold must be able to give up its seats. All of these become free.
//! 2. Every hold takes its new seats, if they are free.
//! 3. The rules of a swap judge each hold, with all the others in their new seats.
//!
//! # Example
//! A row is full. Ann has 1A and Bob has 1B. A batch swaps Ann from 1A to 1B, and then Bob from 1B
//! to 1A. The feed has both `SwappedOut`, and then both `SwappedIn`.

use std::collections::BTreeSet;

use proto::ids::Timestamp;

use super::fares::channel::Access;
use super::restore;
use super::sale::swap::{self, NetSwap};
use super::sale::{lookup, segments};
use super::selection::conflicts;
use crate::seat_map::encoding::fingerprint;
use crate::seat_map::model::{BodyRef, CommandRef, OpRef, Places, Refusal, Reply, Swap, gate};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The canonical swaps of a trade, in the order of their batch.
pub(super) struct Trade<'a>(Vec<BodyRef<'a>>);

/// A refusal, and the place of its command among those that have run together.
pub(super) type Refused = (usize, Refusal);

fn swap_of<'a>(body: &'a BodyRef<'_>) -> &'a Swap {
    let OpRef::Swap(swap) = &body.op else { unreachable!("a trade has only swaps") };
    swap
}

/// What the remaining commands of a batch begin with.
pub(super) enum Start<'a> {
    Trade(Trade<'a>),
    /// This many commands, at least one, of which none begins a trade. They need not be examined
    /// again, so the work of a batch stays linear in its seats.
    Plain(usize),
}

pub(super) fn find<'a>(map: &SeatMap, at: Timestamp, commands: &[CommandRef<'a>]) -> Start<'a> {
    if !map.has(gate::NET_SWAPS) {
        return Start::Plain(commands.len());
    }
    let mut bodies = Vec::<BodyRef<'a>>::new();
    let mut repeated = None;
    for command in commands {
        let OpRef::Swap(swap) = &command.body.op else { break };
        // A second swap of a hold builds on the first, and a retry changes nothing.
        repeated = bodies.iter().position(|earlier| swap_of(earlier).hold == swap.hold);
        if repeated.is_some() || map.known(at, command).is_some() {
            break;
        }
        let Ok(body) = map.to_canonical(&command.body, &mut None).cloned() else { break };
        bodies.push(body);
    }
    let mut given_later = BTreeSet::new();
    for body in bodies.iter().rev() {
        let swap = swap_of(body);
        if swap.take.numbers().iter().any(|seat| given_later.contains(seat)) {
            return Start::Trade(Trade(bodies));
        }
        given_later.extend(swap.give.numbers().iter().copied());
    }
    // Once a hold's first swap has run, its second can be part of a trade with those between.
    Start::Plain(repeated.map_or(bodies.len().max(1), |first| first + 1))
}

/// Applies all swaps or none, and records their outcomes. `commands` begins with the trade.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    Trade(bodies): &Trade<'_>,
    commands: &[CommandRef<'_>],
) -> Result<Vec<Reply>, Refused> {
    let mut swaps = Vec::with_capacity(bodies.len());
    for (place, body) in bodies.iter().enumerate() {
        swaps.push(check_given(map, ctx.at, body).map_err(|refusal| (place, refusal))?);
    }
    swaps.iter().for_each(|net| map.free_places(net.slot, &net.give));
    let mut taken = 0;
    let checked = take_seats(map, ctx.at, &swaps, &mut taken)
        .and_then(|()| check_rules(map, ctx.at, &swaps, bodies));
    if let Err(refused) = checked {
        swaps[..taken].iter().for_each(|net| map.free_places(net.slot, &net.take));
        swaps.iter().for_each(|net| map.take_places(net.slot, &net.give));
        return Err(refused);
    }
    let replies = Vec::from_iter(swaps.iter().map(|net| swap::store(map, ctx, net)));
    swap::publish(map, ctx, &swaps);
    for ((command, body), reply) in commands.iter().zip(bodies).zip(&replies) {
        let ctx = ApplyContext { fingerprint: fingerprint::of(body), ..ctx };
        map.remember(ctx, command, &Ok(reply.clone()));
    }
    Ok(replies)
}

fn check_given(map: &SeatMap, at: Timestamp, body: &BodyRef<'_>) -> Result<NetSwap, Refusal> {
    restore::check_allowed(map, at, body)?;
    lookup::check_revision(map, at, body)?;
    // This refuses a booking with seat changes.
    segments::later_commands(map, at, body)?;
    swap::check_given(map, at, swap_of(body))
}

/// Counts the swaps that have got their seats in `taken`.
fn take_seats(
    map: &mut SeatMap,
    at: Timestamp,
    swaps: &[NetSwap],
    taken: &mut usize,
) -> Result<(), Refused> {
    for net in swaps {
        let record = map.registry.record(net.slot);
        conflicts::check_free(map, Access::of(map, at, record), net.take.seats(), record.legs)
            .map_err(|refusal| (*taken, refusal))?;
        map.take_places(net.slot, &net.take);
        *taken += 1;
    }
    Ok(())
}

fn check_rules(
    map: &mut SeatMap,
    at: Timestamp,
    swaps: &[NetSwap],
    bodies: &[BodyRef<'_>],
) -> Result<(), Refused> {
    for (place, (net, body)) in swaps.iter().zip(bodies).enumerate() {
        // The old seats are no longer counted, so they are not returned again. But a hold that
        // stays in its zones adds to no count, and must pass even if a limit was lowered.
        let none = Places::none();
        let returned = if keeps_zones(map, net) { &net.give } else { &none };
        map.free_places(net.slot, &net.take);
        let checked = swap::check_taken(map, at, net, &body.options, returned);
        map.take_places(net.slot, &net.take);
        checked.map_err(|refusal| (place, refusal))?;
    }
    Ok(())
}

fn keeps_zones(map: &SeatMap, net: &NetSwap) -> bool {
    let [given, taken] = [&net.give, &net.take].map(|places| {
        let mut zones = Vec::from_iter(places.seats().iter().map(|&it| map.layout().zone_of(it)));
        zones.sort_unstable();
        zones
    });
    given == taken
}

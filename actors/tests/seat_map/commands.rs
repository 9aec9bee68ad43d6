//! Command builders. Places are seat names, or a number of places in the zone `floor`.

// The crate's unit tests include this file too. Outside the crate, its types have no literals.
#![allow(clippy::field_reassign_with_default)]

use std::sync::Arc;

use proto::ids::{BuyerId, HoldId, Legs, Timestamp, TripId};
use seatgrid_actors::seat_map::*;

pub(crate) const HOUR_MS: u64 = 3_600_000;

pub(crate) fn id(number: u64) -> HoldId {
    HoldId::from_u128(number.into()).unwrap()
}

pub(crate) fn buyer(name: &str) -> BuyerId {
    BuyerId::new(name).unwrap()
}

pub(crate) fn legs(from: u16, to: u16) -> Legs {
    Legs::new(from, to).unwrap()
}

/// One stop per letter. The first is left after an hour, and each leg takes another.
pub(crate) fn stops(names: &str) -> Box<[Stop]> {
    let stop = |(hour, name): (u64, char)| Stop {
        name: name.to_string().into(),
        arrives_at: None,
        departs_at: Some(Timestamp::from_unix_ms(hour * HOUR_MS)),
        boarding: true,
        alighting: true,
    };
    (1..).zip(names.chars()).map(stop).collect()
}

fn seats(names: &str) -> Seats {
    Seats::Names(names.split_whitespace().map(Box::from).collect())
}

fn floor() -> ZoneRef {
    ZoneRef::Name("floor".into())
}

fn part(places: &str) -> Part {
    if places.is_empty() {
        return Part::All;
    }
    places.parse().map_or_else(|_| Part::Seats(seats(places)), Part::Quantity)
}

pub(crate) fn hold(places: &str) -> CommandBody {
    hold_for("ann", places, Span::Whole, 0)
}

pub(crate) fn hold_on(places: &str, from: u16, to: u16) -> CommandBody {
    hold_for("ann", places, Span::Legs(legs(from, to)), 0)
}

pub(crate) fn hold_for(name: &str, places: &str, legs: Span, ttl_ms: u64) -> CommandBody {
    let buyer = buyer(name);
    let zone = floor();
    match places.parse() {
        Ok(quantity) => {
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
        }
        Err(_) => CommandBody::Hold(Hold { buyer, seats: seats(places), legs, ttl_ms }),
    }
}

pub(crate) fn best(quantity: u32, wanted: Attributes) -> CommandBody {
    CommandBody::HoldBest(HoldBest {
        buyer: buyer("ann"),
        quantity,
        zone: None,
        required: Attributes::NONE,
        wanted,
        avoided: Attributes::NONE,
        adjacent: Adjacent::Preferred,
        legs: Span::Whole,
        ttl_ms: 0,
    })
}

pub(crate) fn with(hold: CommandBody, set: impl FnOnce(&mut HoldOptions)) -> CommandBody {
    let mut options = HoldOptions::default();
    set(&mut options);
    hold.with_options(options).unwrap()
}

/// Makes a command that can have legs require the names that the trip has now.
pub(crate) fn as_seen(map: &SeatMap, body: CommandBody) -> CommandBody {
    let can_have_legs = match body.base() {
        CommandBody::Hold(_)
        | CommandBody::HoldBest(_)
        | CommandBody::HoldQuantity(_)
        | CommandBody::Block(_) => true,
        _ => matches!(
            body.manage(),
            Some(
                Manage::JoinWaitlist(_)
                    | Manage::SetClass(_)
                    | Manage::SetClasses(_)
                    | Manage::Update(_)
            )
        ),
    };
    if can_have_legs { body.if_names(map.trip().names_id()).unwrap() } else { body }
}

pub(crate) fn pay(hold: HoldId, window_ms: u64) -> CommandBody {
    CommandBody::BeginPayment(BeginPayment { hold, window_ms })
}

pub(crate) fn confirm(hold: HoldId) -> CommandBody {
    CommandBody::Confirm(Confirm { hold, fence: None, late: None })
}

pub(crate) fn reacquire(hold: HoldId) -> CommandBody {
    CommandBody::Confirm(Confirm { hold, fence: None, late: Some(LatePolicy::Reacquire) })
}

pub(crate) fn release(hold: HoldId) -> CommandBody {
    CommandBody::Release(Release { hold })
}

/// Empty `places` cancels everything.
pub(crate) fn cancel(hold: HoldId, places: &str) -> CommandBody {
    CommandBody::Cancel(Cancel { hold, part: part(places) })
}

pub(crate) fn swap(hold: HoldId, give: &str, take: &str) -> CommandBody {
    CommandBody::Swap(Swap { hold, fence: None, give: seats(give), take: seats(take) })
}

pub(crate) fn block(places: &str) -> CommandBody {
    let quantity = |count| Stock::Quantity { zone: floor(), count };
    let stock = places.parse().map_or_else(|_| Stock::Seats(seats(places)), quantity);
    CommandBody::Block(Block { stock, legs: Span::Whole, note: Note::default() })
}

pub(crate) fn unblock(block: HoldId, places: &str) -> CommandBody {
    CommandBody::Unblock(Unblock { block, part: part(places) })
}

pub(crate) fn transfer(hold: HoldId, name: &str) -> CommandBody {
    Manage::Transfer(Transfer::new(hold, buyer(name))).into()
}

/// The id of a waitlist entry. Commands have lower ids.
pub(crate) fn entry_id(number: u64) -> HoldId {
    id(1_000_000 + number)
}

/// Joins the waitlist for one seat on the whole trip, unless `set` changes that.
pub(crate) fn join(number: u64, set: impl FnOnce(&mut Join)) -> CommandBody {
    let CommandBody::HoldBest(request) = best(1, Attributes::NONE) else { unreachable!() };
    let mut join = Join::new(entry_id(number), HoldBest { buyer: buyer("wim"), ..request });
    set(&mut join);
    Manage::JoinWaitlist(join).into()
}

pub(crate) fn update(set: impl FnOnce(&mut Update)) -> CommandBody {
    let mut update = Box::default();
    set(&mut update);
    Manage::Update(update).into()
}

pub(crate) fn forced(body: &CommandBody) -> CommandBody {
    edited(body, |update| update.force = true)
}

pub(crate) fn displacing(body: &CommandBody) -> CommandBody {
    edited(body, |update| update.displace = true)
}

pub(crate) fn stop_patch(stop: &str, set: impl FnOnce(&mut StopPatch)) -> StopPatch {
    let mut patch = StopPatch::default();
    patch.stop = stop.into();
    set(&mut patch);
    patch
}

pub(crate) fn patch(stop: &str, set: impl FnOnce(&mut StopPatch)) -> CommandBody {
    update(|update| update.stop_patches = vec![stop_patch(stop, set)])
}

/// A block for an update, on the whole trip.
pub(crate) fn new_block(places: &str) -> NewBlock {
    let mut block = NewBlock::default();
    match places.parse() {
        Ok(quantity) => {
            block.zone = "floor".into();
            block.quantity = quantity;
        }
        Err(_) => block.seats = places.split_whitespace().map(String::from).collect(),
    }
    block
}

pub(crate) fn other_zone(sold: &str, allowed: &str) -> OtherZone {
    let mut zone = OtherZone::default();
    zone.sold = sold.into();
    zone.allowed = allowed.into();
    zone
}

pub(crate) fn cancel_trip_with(set: impl FnOnce(&mut Cancellation)) -> CommandBody {
    let mut cancellation = Cancellation::default();
    set(&mut cancellation);
    Manage::CancelTripWith(cancellation).into()
}

pub(crate) fn edited(body: &CommandBody, set: impl FnOnce(&mut Update)) -> CommandBody {
    let Some(Manage::Update(given)) = body.manage() else { panic!("not an update") };
    update(|update| {
        update.clone_from(given);
        set(update);
    })
}

pub(crate) fn vehicle(spec: LayoutSpec) -> CommandBody {
    update(|update| update.layout = Some(Arc::new(Layout::new(spec).unwrap())))
}

pub(crate) fn capacity(places: u32) -> CommandBody {
    update(|update| update.capacities = vec![("floor".into(), places)])
}

pub(crate) fn rules(set: impl FnOnce(&mut Rules, &mut TripPolicy)) -> CommandBody {
    update(|update| {
        let (rules, policy) = update.rules.insert(Default::default());
        set(rules, policy);
    })
}

/// Sets the channel `agent` to seats, or to a quota such as `floor=4`, for the first hour.
pub(crate) fn channel(places: &str) -> CommandBody {
    let mut channel = Channel::default();
    channel.name = "agent".into();
    channel.release_at_ms = HOUR_MS;
    match places.split_once('=') {
        Some((zone, quota)) => {
            channel.zone = zone.into();
            channel.quota = quota.parse().unwrap();
        }
        None => channel.seats = places.split_whitespace().map(String::from).collect(),
    }
    Manage::SetChannel(channel).into()
}

pub(crate) fn by_agent(hold: CommandBody) -> CommandBody {
    with(hold, |options| options.channel = "agent".into())
}

pub(crate) fn without_id(body: CommandBody) -> Command {
    Command { id: derived_id::of(&body).unwrap(), body }
}

/// Sets a limit for all zones and legs, unless `set` changes that.
pub(crate) fn class(name: &str, limit: u32, set: impl FnOnce(&mut ClassUpdate)) -> CommandBody {
    let mut update = ClassUpdate::default();
    update.name = name.into();
    update.limit = Some(limit);
    set(&mut update);
    Manage::SetClass(update).into()
}

pub(crate) fn in_class(name: &str, hold: CommandBody) -> CommandBody {
    with(hold, |options| options.fare_class = name.into())
}

pub(crate) fn cheapest(hold: CommandBody) -> CommandBody {
    with(hold, |options| options.cheapest_class = true)
}

/// A best-available hold that may change seats.
pub(crate) fn split(quantity: u32) -> CommandBody {
    with(best(quantity, Attributes::NONE), |options| options.split_seats = true)
}

pub(crate) fn selection_rules() -> CommandBody {
    rules(|_, policy| {
        policy.whole_units = true;
        policy.no_single_gaps = true;
    })
}

pub(crate) fn vehicle_with_units(spec: LayoutSpec, units: Vec<u32>) -> CommandBody {
    let layout = Layout::new(spec).unwrap().with_units(units).unwrap();
    update(|update| update.layout = Some(Arc::new(layout)))
}

/// Makes a hold a part of a bundle that the trip `lead` decides.
pub(crate) fn as_part(options: &mut HoldOptions) {
    options.bundle.get_or_insert_default().lead_trip = "lead".into();
}

pub(crate) fn step(bundle: HoldId, action: BundleAction) -> CommandBody {
    Manage::Bundle(BundleStep::new(bundle, TripId::new("lead").unwrap(), action)).into()
}

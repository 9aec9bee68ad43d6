//! Which seat a ticket gets on a new date, after updates and once dates are played.

use std::sync::Arc;

use actors::seat_map::*;
use prost::Message as _;
use proto::ids::{SeatNo, ZoneNo};
use proto::pb::{self, Code};

use super::super::DateState::{Cancelled, Played, Remaining};
use super::super::machine::Goal;
use super::super::{DateNames, DateState, Joined, NewDate};
use super::world::*;
use crate::wire::layout_hashes;

const OLD: &[&str] = &["Left", "Right"];
const INSERTED: &[&str] = &["Middle", "Left", "Right"];
const REORDERED: &[&str] = &["Right", "Left"];
/// Right, row A, seat 1 in the old layout.
const SOLD: &str = "S2-A-1";

/// Each section has one row of two seats, which are named after the section's position.
fn hall(sections: &[&str]) -> Arc<Layout> {
    let zones = vec![ZoneSpec { name: "Stalls".into(), kind: ZoneKind::Numbered }];
    let mut spec = LayoutSpec { zones, seats: Vec::new(), rows: Vec::new() };
    let mut geometry = pb::Geometry::default();
    for (deck, section) in (0..).zip(sections) {
        let label = format!("{section} side of the grand balcony, north");
        geometry.sections.push(pb::Section { label, outline: Vec::new() });
        geometry.row_labels.push("A".into());
        spec.rows.push((0..2).map(|n| Some(SeatNo::new(2 * u32::from(deck) + n))).collect());
        for number in 1..=2 {
            let name = format!("S{}-A-{number}", deck + 1).into();
            let zone = ZoneNo::new(0);
            spec.seats.push(SeatSpec { name, zone, deck, attributes: Attributes::NONE });
            geometry.seat_labels.push(number.to_string());
        }
    }
    let geometry = Geometry::new(geometry.encode_to_vec().into()).unwrap();
    Arc::new(Layout::new(spec).unwrap().with_geometry(Some(geometry)))
}

fn sold_ticket() -> World {
    let mut world = World::new(DATES);
    DATES.into_iter().chain([NEW_DATE]).for_each(|date| world.open_with(date, hall(OLD)));
    world.holding_seat(SOLD, None).finish(&mut world).unwrap();
    world.run(DATES[0], Goal::Confirm(None)).unwrap();
    world
}

fn update(world: &mut World, dates: &[&str], layout: Arc<Layout>) {
    for date in dates {
        let mut update = Update::default();
        update.layout = Some(Arc::clone(&layout));
        world.apply(date, Manage::Update(Box::new(update))).unwrap();
    }
}

fn swap(world: &mut World, dates: &[&str], give: &str, take: &str) {
    for date in dates {
        let swap = Swap { hold: id(), fence: None, give: seats(give), take: seats(take) };
        world.apply(date, CommandBody::Swap(swap)).unwrap();
    }
}

fn give_back(world: &mut World, dates: &[&str]) {
    for date in dates {
        world.apply(date, CommandBody::Cancel(Cancel { hold: id(), part: Part::All })).unwrap();
    }
}

/// Reads the new date as the service does.
fn read_date(world: &mut World, states: [DateState; 3]) -> NewDate {
    let map = world.maps.get_mut(NEW_DATE).unwrap();
    map.configure(ClusterVersion::LATEST.into());
    let layout = Some(layout_hashes::of_layout(map.layout()));
    let id = map.names_id().unwrap_or(0);
    let states = DATES.into_iter().map(str::to_owned).zip(states).collect();
    NewDate { names: Ok(DateNames { layout, id }), states, ..new_date() }
}

/// The seat that the ticket gets, or `None` if it is skipped.
fn added_seat(world: &World, states: [DateState; 3]) -> Result<Option<String>, Code> {
    let mut world = world.clone();
    let date = read_date(&mut world, states);
    let joined = add(&mut world, date);
    let part = world.part(NEW_DATE);
    assert_eq!(joined == Ok(Joined::Served), part.is_some());
    let name = |seat: SeatNo| world.maps[NEW_DATE].layout().seats()[seat.index()].name.to_string();
    joined.map(|_| part.map(|part| name(part.places.seats()[0])))
}

fn seat(name: &str) -> Result<Option<String>, Code> {
    Ok(Some(name.into()))
}

#[test]
fn a_new_date_gets_the_seat_that_the_updates_mapped() {
    for (sections, own) in [(INSERTED, "S3-A-1"), (REORDERED, "S1-A-1")] {
        for played in 0..3 {
            let mut world = sold_ticket();
            let states = [0, 1, 2].map(|date| if date < played { Played } else { Remaining });
            update(&mut world, &DATES[played..], hall(sections));
            assert_eq!(added_seat(&world, states), seat(SOLD));
            update(&mut world, &[NEW_DATE], hall(sections));
            world.restart();
            assert_eq!(added_seat(&world, states), seat(own), "{sections:?}, {played} played");
        }
    }
}

#[test]
fn a_ticket_is_listed_if_no_date_shows_its_seat_in_the_new_layout() {
    for (sections, own, other) in [(INSERTED, "S3-A-1", "S3-A-2"), (REORDERED, "S1-A-1", "S1-A-2")]
    {
        let mut world = sold_ticket();
        update(&mut world, &[NEW_DATE], hall(sections));
        assert_eq!(added_seat(&world, [Remaining; 3]), Err(Code::NamesChanged));
        update(&mut world, &DATES[2..], hall(sections));
        swap(&mut world, &DATES[2..], own, other);
        assert_eq!(added_seat(&world, [Remaining; 3]), Err(Code::NamesChanged));
        update(&mut world, &DATES[1..2], hall(sections));
        assert_eq!(added_seat(&world, [Remaining; 3]), seat(own));
        swap(&mut world, &DATES[1..2], own, other);
        assert_eq!(added_seat(&world, [Remaining; 3]), seat(other));
    }
}

#[test]
fn a_date_without_labels_has_the_seats_of_the_same_name() {
    let mut world = sold_ticket();
    world.open_with(NEW_DATE, Arc::new((*hall(OLD)).clone().with_geometry(None)));
    assert_eq!(added_seat(&world, [Remaining; 3]), seat(SOLD));
}

#[test]
fn an_update_of_the_new_date_at_any_moment_gives_no_other_seat() {
    let mut world = sold_ticket();
    let join = Goal::Join(read_date(&mut world, [Remaining; 3]));
    let mut seats = Vec::new();
    for (mut world, coordinator) in Coordinator::new(DATES[0], join).moments(world) {
        update(&mut world, &[NEW_DATE], hall(INSERTED));
        let refusal = coordinator.finish(&mut world).unwrap().cause.map(|why| why.code());
        let seat = world.part(NEW_DATE).map(|part| part.places.seats()[0].index());
        seats.push((refusal, seat));
    }
    seats.dedup();
    assert_eq!(seats, [(Some(Code::NamesChanged), None), (None, Some(4))]);
}

#[test]
fn played_dates_do_not_keep_a_ticket_alive() {
    let mut world = sold_ticket();
    assert_eq!(added_seat(&world, [Played; 3]), seat(SOLD));
    give_back(&mut world, &DATES[1..2]);
    assert_eq!(added_seat(&world, [Played; 3]), seat(SOLD));
    assert_eq!(added_seat(&world, [Played, Remaining, Remaining]), seat(SOLD));
    world.apply(DATES[2], transfer("bob")).unwrap();
    assert_eq!(added_seat(&world, [Played, Remaining, Remaining]), Err(Code::HoldFenced));
    give_back(&mut world, &DATES[2..]);
    assert_eq!(added_seat(&world, [Remaining; 3]), seat(SOLD));
    assert_eq!(added_seat(&world, [Played, Remaining, Remaining]), Ok(None));
    assert_eq!(added_seat(&world, [Played; 3]), Err(Code::HoldCancelled));
}

#[test]
fn a_cancelled_date_does_not_count_as_given_back() {
    let mut world = sold_ticket();
    world.apply(DATES[1], Manage::CancelTrip).unwrap();
    give_back(&mut world, &DATES[2..]);
    assert_eq!(added_seat(&world, [Played, Cancelled, Remaining]), Err(Code::HoldCancelled));
    world.apply(DATES[2], Manage::CancelTrip).unwrap();
    assert_eq!(added_seat(&world, [Played, Cancelled, Cancelled]), seat(SOLD));
}

#[test]
fn swaps_on_played_dates_count_only_if_none_remains() {
    let mut world = sold_ticket();
    swap(&mut world, &DATES[..2], SOLD, "S2-A-2");
    assert_eq!(added_seat(&world, [Played, Played, Remaining]), seat(SOLD));
    assert_eq!(added_seat(&world, [Played; 3]), seat("S2-A-2"));
}

/// Blocks seats on these dates, and keeps the ticket if it has one of them.
fn block(world: &mut World, dates: &[&str], seats: &[&str]) {
    for date in dates {
        let mut block = NewBlock::default();
        block.seats = seats.iter().map(|&seat| seat.to_owned()).collect();
        let mut update = Update::default();
        update.block = Some(block);
        update.displace = true;
        world.apply(date, Manage::Update(Box::new(update))).unwrap();
    }
}

const ALL_SEATS: &[&str] = &["S1-A-1", "S1-A-2", "S2-A-1", "S2-A-2"];

#[test]
fn a_ticket_that_is_displaced_gets_its_own_seat_on_a_new_date() {
    let mut world = sold_ticket();
    for date in DATES.into_iter().rev() {
        block(&mut world, &[date], ALL_SEATS);
        assert!(world.maps[date].hold_details(id()).unwrap().ride.unwrap().is_displaced);
        assert_eq!(added_seat(&world, [Remaining; 3]), seat(SOLD));
    }
}

#[test]
fn a_cancel_of_the_ticket_ends_its_displaced_dates() {
    let mut world = sold_ticket();
    block(&mut world, &DATES[..2], ALL_SEATS);
    world.run(DATES[0], Goal::Cancel).unwrap();
    for date in DATES {
        assert_eq!(world.part(date).unwrap().state, HoldState::Cancelled);
    }
}

#[test]
fn a_date_that_was_cancelled_with_displace_does_not_count_as_given_back() {
    let mut world = sold_ticket();
    let mut cancellation = Cancellation::default();
    cancellation.displace = true;
    world.apply(DATES[1], Manage::CancelTripWith(cancellation)).unwrap();
    assert_eq!(added_seat(&world, [Played, Cancelled, Remaining]), seat(SOLD));
    give_back(&mut world, &DATES[2..]);
    assert_eq!(added_seat(&world, [Played, Cancelled, Remaining]), Err(Code::HoldCancelled));
}

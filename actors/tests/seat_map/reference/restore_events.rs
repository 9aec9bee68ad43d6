//! Random sales and disruptions of a small train, on which most updates displace somebody.

use proptest::prelude::*;
use seatgrid_actors::seat_map::*;

use super::restore_cases::definition;
use crate::layouts::rows;
use crate::venue::commands::*;

const VEHICLES: [&[&str]; 6] = [
    &["first: 1A 1B", "2A/a 2B", "3A 3B"],
    &["first: 1A", "2A/a 2B"],
    &["2A/a 2B", "3A"],
    &["first: 1A 1B", "3A"],
    &["first: X", "Y Z"],
    &["3A"],
];

const ROUTES: [&str; 7] = ["ABCD", "ABCD", "ABC", "ABD", "BCD", "AD", "ABXCD"];

/// A command whose details are chosen from the trip as it is then.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    kind: Kind,
    picks: [usize; 4],
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Sale,
    Cancel,
    Swap,
    Transfer,
    Confirm,
    Vehicle,
    Route,
    Block,
    Unblock,
    OtherZone,
    Progress,
    CancelTrip,
}

pub(crate) fn event() -> impl Strategy<Value = Event> {
    let kind = prop_oneof![
        28 => Just(Kind::Sale),
        10 => Just(Kind::Cancel),
        3 => Just(Kind::Swap),
        2 => Just(Kind::Transfer),
        2 => Just(Kind::Confirm),
        8 => Just(Kind::Vehicle),
        5 => Just(Kind::Route),
        5 => Just(Kind::Block),
        2 => Just(Kind::Unblock),
        3 => Just(Kind::OtherZone),
        2 => Just(Kind::Progress),
        1 => Just(Kind::CancelTrip),
    ];
    (kind, prop::array::uniform4(0..840_usize)).prop_map(|(kind, picks)| Event { kind, picks })
}

pub(crate) fn train() -> Open {
    Open { stops: stops(ROUTES[0]), ..definition(rows(VEHICLES[0])) }
}

impl Event {
    /// What follows a sale: mostly its confirm.
    pub(super) fn checkout(&self, hold: proto::ids::HoldId) -> Option<CommandBody> {
        match self.picks[3] % 8 {
            6 => Some(pay(hold, 0)),
            7 => None,
            _ => Some(confirm(hold)),
        }
    }

    pub(super) fn body(&self, map: &SeatMap) -> CommandBody {
        let [first, second, third, fourth] = self.picks;
        let seats = map.layout().seats();
        let seat = |pick: usize| &*seats[pick % seats.len()].name;
        let leg_count = usize::from(map.trip().leg_count());
        let from = second % leg_count;
        let to = from + 1 + third % (leg_count - from);
        let records = map.list_holds(&HoldFilter::default(), usize::MAX);
        let record = records.get(first % records.len().max(1));
        let booking = record.map_or(id(1), |it| it.options.split_of().unwrap_or(it.hold.id));
        let own_seat = record.and_then(|it| {
            let own = it.hold.places.seats();
            Some(&*it.layout.seats()[own.get(second % own.len().max(1))?.index()].name)
        });
        let change = match self.kind {
            Kind::Sale => {
                let pair = format!("{} {}", seat(first), seat(first + 1));
                let places = [seat(first), &pair, &pair, "4"][fourth / 8 % 4];
                return as_seen(map, hold_on(places, from as u16, to as u16));
            }
            Kind::Cancel => return cancel(booking, ["", "1", own_seat.unwrap_or("1")][third % 3]),
            Kind::Swap => return swap(booking, own_seat.unwrap_or("1A"), seat(third)),
            Kind::Transfer => return transfer(booking, "bob"),
            Kind::Confirm => return confirm(booking),
            Kind::CancelTrip => return cancel_trip_with(|it| it.displace = true),
            Kind::Vehicle => vehicle(rows(VEHICLES[first % VEHICLES.len()])),
            Kind::Route => update(|it| it.stops = Some(stops(ROUTES[first % ROUTES.len()]))),
            Kind::Block => update(|it| {
                let block =
                    it.block.insert(new_block(if first % 5 == 4 { "8" } else { seat(first / 5) }));
                block.from = from as u32;
                block.to = to as u32;
            }),
            Kind::Unblock => update(|it| {
                let blocks =
                    map.view().live().into_iter().filter(|it| it.state == HoldState::Blocked);
                it.unblock = blocks.map(|block| block.id).collect();
            }),
            Kind::OtherZone => update(|it| {
                it.other_zones = vec![other_zone("", ["main", "first", "floor"][first % 3])];
            }),
            Kind::Progress => update(|it| it.departed_stops = Some(first as u32 % 4)),
        };
        as_seen(map, if fourth % 4 == 3 { forced(&change) } else { displacing(&change) })
    }
}

/// After a reopening, the versions continue those of the deleted trip with an update that blocks a
/// seat which that trip did not have.
pub(crate) fn block_after_reopening() -> Vec<Event> {
    let events = [
        (Kind::Sale, [0, 621, 492, 216]),
        (Kind::Swap, [0, 0, 0, 0]),
        (Kind::Vehicle, [1, 0, 0, 0]),
        (Kind::Sale, [0, 0, 0, 152]),
        (Kind::Cancel, [0, 0, 0, 0]),
        (Kind::Sale, [0, 0, 0, 696]),
        (Kind::Vehicle, [1, 0, 0, 0]),
        (Kind::Sale, [16, 687, 54, 518]),
        (Kind::Sale, [71, 61, 267, 271]),
        (Kind::Vehicle, [333, 133, 20, 70]),
        (Kind::Sale, [238, 719, 556, 331]),
        (Kind::Block, [225, 575, 585, 233]),
        (Kind::Sale, [606, 555, 611, 809]),
        (Kind::CancelTrip, [538, 240, 20, 395]),
        (Kind::Cancel, [304, 551, 828, 443]),
        (Kind::Route, [107, 338, 147, 635]),
        (Kind::Block, [467, 276, 512, 207]),
    ];
    events.map(|(kind, picks)| Event { kind, picks }).into()
}

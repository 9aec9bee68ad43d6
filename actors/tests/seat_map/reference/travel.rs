//! Takes one coach through sales, delays, corrections, swaps, early ends and restores, at any point
//! of its ride.
//!
//! The model keeps its own times, and walks along the stops to tell how far the coach has come. It
//! knows each booking by the names of its stops and seats.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::restore::{ItemAction, Prefer};
use seatgrid_actors::seat_map::*;

use super::restore_rig::Rig;
use crate::layouts::rows;
use crate::plan_check::assert_follows;
use crate::venue::commands::*;
use crate::{bookings, promises};

const STOPS: &str = "ABCDE";
const SEATS: u8 = 6;
const MINUTE_MS: u64 = 60_000;

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Book {
        seat: u8,
        from: u16,
        legs: u16,
    },
    BookStanding {
        from: u16,
        legs: u16,
    },
    /// A best-available hold, which changes seats if it has to.
    BookSplit,
    Hold {
        seat: u8,
        from: u16,
    },
    Block {
        seat: u8,
    },
    Cancel {
        nth: usize,
    },
    Wait {
        minutes: u64,
    },
    Delay {
        minutes: u64,
        is_planned: bool,
    },
    Correct {
        departed_stops: usize,
    },
    /// The new vehicle has the seats of these bits.
    Swap {
        seats: u8,
        standing: u32,
    },
    EndEarly,
    Backup,
    Restore,
}

pub(crate) fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        12 => (0..SEATS, 0..4_u16, 1..4_u16)
            .prop_map(|(seat, from, legs)| Event::Book { seat, from, legs }),
        2 => (0..4_u16, 1..4_u16).prop_map(|(from, legs)| Event::BookStanding { from, legs }),
        3 => Just(Event::BookSplit),
        1 => (0..SEATS, 0..4_u16).prop_map(|(seat, from)| Event::Hold { seat, from }),
        1 => (0..SEATS).prop_map(|seat| Event::Block { seat }),
        1 => any::<usize>().prop_map(|nth| Event::Cancel { nth }),
        5 => (1..100_u64).prop_map(|minutes| Event::Wait { minutes }),
        2 => (1..120_u64, any::<bool>())
            .prop_map(|(minutes, is_planned)| Event::Delay { minutes, is_planned }),
        2 => (0..6_usize).prop_map(|departed_stops| Event::Correct { departed_stops }),
        4 => (1..1_u8 << SEATS, 1..5_u32).prop_map(|(seats, standing)| Event::Swap { seats, standing }),
        1 => Just(Event::EndEarly),
        1 => Just(Event::Backup),
        1 => Just(Event::Restore),
    ]
}

/// A booking as its passenger knows it.
#[derive(Clone, Debug, PartialEq)]
struct Booking {
    from: usize,
    to: usize,
    /// Those of each segment; empty for standing places.
    seats: Vec<String>,
    /// Whether its last segment is.
    is_unseated: bool,
    is_standing: bool,
    /// Whether its places differ from what was sold.
    has_ride: bool,
}

impl Booking {
    fn is_served(&self) -> bool {
        self.from < self.to
    }
}

struct Model {
    rig: Rig,
    /// The departure from each stop, with its delay.
    times: Vec<u64>,
    /// How many stops had been left, and when staff said so.
    correction: Option<(usize, u64)>,
    backup: (SeatMap, Vec<u64>),
}

pub(crate) fn run(events: &[Event]) {
    let layout = Layout::new(coach(u8::MAX, 4)).unwrap().into();
    let open = Open { title: "T".into(), stops: stops(STOPS), layout, rules: Rules::default() };
    let times = Vec::from_iter((1..=STOPS.len() as u64).map(|hour| hour * HOUR_MS));
    let mut rig = Rig::new(open, Timestamp::default());
    rig.ok(rules(|_, policy| policy.close_at_departure = true));
    let backup = (rig.backup(), times.clone());
    let mut model = Model { rig, times, correction: None, backup };
    for event in events {
        model.apply(event);
        model.check_progress();
        promises::assert_no_usable_place(model.rig.map(), model.rig.now, &|_, _| Vec::new());
    }
    model.check_deletion_is_undone();
}

fn coach(seats: u8, standing: u32) -> LayoutSpec {
    let names = (0..SEATS).filter(|seat| seats >> seat & 1 == 1).map(|seat| format!("S{seat} "));
    let mut spec = rows([String::from_iter(names)]);
    spec.zones[1].kind = ZoneKind::GeneralAdmission { capacity: standing };
    spec
}

impl Model {
    fn apply(&mut self, event: &Event) {
        let last = self.times.len() as u16 - 1;
        let names_id = self.rig.map().trip().names_id();
        let ride = |places: &str, from: u16, legs: u16| {
            let from = from % last;
            hold_on(places, from, last.min(from + legs)).if_names(names_id).unwrap()
        };
        match *event {
            Event::Book { seat, from, legs } => self.book(ride(&format!("S{seat}"), from, legs)),
            Event::BookStanding { from, legs } => self.book(ride("1", from, legs)),
            Event::BookSplit => self.book(with(best(1, Attributes::NONE), |options| {
                options.split_seats = true;
                options.after_departure = true;
            })),
            Event::Hold { seat, from } => _ = self.rig.run(ride(&format!("S{seat}"), from, 1)),
            Event::Block { seat } => _ = self.rig.run(block(&format!("S{seat}"))),
            Event::Cancel { nth } => {
                let ids = Vec::from_iter(self.bookings().into_keys());
                if let Some(index) = nth.checked_rem(ids.len()) {
                    self.rig.ok(cancel(ids[index], ""));
                }
            }
            Event::Wait { minutes } => {
                self.rig.now = self.rig.now.plus_ms(minutes * MINUTE_MS);
                self.rig.ok(CommandBody::Expire);
            }
            Event::Delay { minutes, is_planned } => self.delay(minutes * MINUTE_MS, is_planned),
            Event::Correct { departed_stops } => {
                let count = departed_stops.min(self.times.len());
                self.correction = Some((count, self.now()));
                self.update(&update(|it| it.departed_stops = Some(count as u32)));
            }
            Event::Swap { seats, standing } => self.update(&vehicle(coach(seats, standing))),
            Event::EndEarly => self.end_early(),
            Event::Backup => self.backup = (self.rig.backup(), self.times.clone()),
            Event::Restore => self.restore(),
        }
    }

    fn now(&self) -> u64 {
        self.rig.now.as_unix_ms()
    }

    /// Walks along the route until a stop's time has not come.
    fn departed_stops(&self) -> usize {
        let (mut departed, corrected_at) = self.correction.unwrap_or_default();
        for (stop, &time) in self.times.iter().enumerate().skip(departed) {
            if time > self.now() {
                break;
            }
            if time > corrected_at {
                departed = stop + 1;
            }
        }
        departed
    }

    /// Each stop is on sale exactly until the coach has left it.
    fn check_progress(&self) {
        let map = self.rig.map();
        let departed = self.departed_stops();
        assert_eq!(usize::from(map.progress(self.rig.now).unwrap().departed_stops), departed);
        for from in 0..map.trip().leg_count() {
            let body = as_seen(map, hold_on("1", from, from + 1));
            let command = Command { id: id(1 << 50).into(), body };
            let is_closed = map.check(self.rig.now, &command) == Check::Refuse(Refusal::SaleClosed);
            assert_eq!(is_closed, usize::from(from) < departed);
        }
    }

    fn book(&mut self, hold: CommandBody) {
        let command = self.rig.command(hold);
        if self.rig.send(&command).is_ok() {
            self.rig.ok(confirm(command.id.into()));
        }
    }

    /// Delays every stop, as a caller does who does not know where the coach is.
    fn delay(&mut self, by_ms: u64, is_planned: bool) {
        let mut stops = self.rig.map().trip().stops.clone();
        let mut details = vec![StopDetails::default(); stops.len()];
        let late = Vec::from_iter(self.times.iter().map(|time| time + by_ms));
        for ((stop, details), &time) in stops.iter_mut().zip(&mut details).zip(&late) {
            if is_planned {
                stop.departs_at = Some(Timestamp::from_unix_ms(time));
            } else {
                details.expected_departure_ms = time;
            }
        }
        let left = self.departed_stops().min(stops.len() - 1);
        let kept = late[..left].iter().rposition(|&time| time > self.now()).map_or(0, |it| it + 1);
        self.times[kept..].copy_from_slice(&late[kept..]);
        self.update(&update(|update| {
            update.stops = Some(stops);
            update.stop_details = details;
            update.keep_past_departures = is_planned;
        }));
    }

    /// Removes the last stop.
    fn end_early(&mut self) {
        let count = self.times.len() - 1;
        if count < 2 {
            return;
        }
        self.times.truncate(count);
        self.clamp_correction();
        let map = self.rig.map();
        let stops = map.trip().stops[..count].into();
        let details = (0..count).map(|stop| map.trip_details().stop(stop).clone()).collect();
        self.update(&update(|update| {
            update.stops = Some(stops);
            update.stop_details = details;
            update.shorten_rides = true;
        }));
    }

    fn clamp_correction(&mut self) {
        if let Some((count, _)) = &mut self.correction {
            *count = self.times.len().min(*count);
        }
    }

    /// Forces an update that the model's times and correction already include.
    fn update(&mut self, body: &CommandBody) {
        let Some(Manage::Update(given)) = body.manage() else { unreachable!() };
        let map = self.rig.map().clone();
        let before = self.bookings();
        let plan = map.preview_at(self.rig.now, given).unwrap();
        // Some updates keep the bookings that get no place.
        let displace = self.rig.index % 4 < 2;
        let body = edited(&forced(body), |update| {
            update.if_plan = plan.plan_id;
            update.displace = displace;
        });
        self.rig.ok(body.clone());
        promises::assert_step(&map, &body, self.rig.map());
        assert_follows(&plan, given, [&map, self.rig.map()]);

        let after = self.bookings();
        let departed = self.departed_stops();
        let last = self.times.len() - 1;
        let mut on_board = Vec::new();
        for (id, was) in before.iter().filter(|(_, was)| was.is_served()) {
            let is = after.get(id);
            let to = was.to.min(last);
            let has_arrived = was.to < usize::from(map.departed_stops(self.rig.now));
            if has_arrived && was.to > last {
                // It has lost its destination afterwards, and is not shortened for that.
                assert!(is.is_some(), "a ride that is over stays");
                continue;
            }
            if was.to < departed {
                let is = is.expect("a ride that is over stays");
                assert_eq!((is.from, is.to), (was.from, was.to));
                assert!(is.seats == was.seats || was.has_ride, "{was:?} is {is:?}");
            } else if was.from < departed && to >= departed {
                assert!(is.is_some(), "{was:?} is on board");
                on_board.push((*id, was.is_standing));
            }
            if let Some(is) = is.filter(|_| was.from < to) {
                assert!(!is.is_unseated || is.to < departed || is.has_ride, "{is:?} needs a place");
                assert_eq!((is.from, is.to), (was.from, to));
            }
        }
        self.check_on_board(&on_board, departed as u16);
    }

    /// No passenger on board lacks a place while the vehicle has one for each of them.
    fn check_on_board(&self, on_board: &[(HoldId, bool)], departed_stops: u16) {
        let Some(leg) = departed_stops.checked_sub(1).filter(|_| !on_board.is_empty()) else {
            return;
        };
        let map = self.rig.map();
        let all = bookings::of(map);
        for (zone, is_standing) in [("main", false), ("floor", true)] {
            let own = on_board.iter().filter(|booking| booking.1 == is_standing);
            let counts = map.view().zone(map.layout().zone_named(zone).unwrap(), leg);
            let seated = own.clone().filter(|(id, _)| all[id].lacking_on(leg) == 0).count();
            let capacity = (counts.capacity - counts.blocked) as usize;
            assert_eq!(seated, own.count().min(capacity), "{}", bookings::describe(map));
        }
    }

    /// A restore ends no booking that its plan does not list, and leaves the correction.
    fn restore(&mut self) {
        let before = self.bookings();
        let plan = self.rig.restore(&self.backup.0, Prefer::Earlier);
        let after = self.bookings();
        for id in before.keys().filter(|id| !after.contains_key(id)) {
            assert!(plan.items.iter().any(|it| it.id == *id && it.action == ItemAction::Ends));
        }
        self.times.clone_from(&self.backup.1);
        self.clamp_correction();
    }

    /// A restore brings back every ride and the progress, and the seats of those who need them.
    fn check_deletion_is_undone(&mut self) {
        let before = self.bookings();
        let backup = self.rig.backup();
        self.rig.delete();
        self.rig.restore(&backup, Prefer::Earlier);
        self.check_progress();
        let after = self.bookings();
        assert!(after.keys().eq(before.keys()));
        for (was, is) in before.values().zip(after.values()) {
            assert_eq!((is.from, is.to, is.is_unseated), (was.from, was.to, was.is_unseated));
            assert!(is.is_unseated || is.seats.last() == was.seats.last(), "{was:?} is {is:?}");
        }
    }

    fn bookings(&self) -> BTreeMap<HoldId, Booking> {
        let mut filter = HoldFilter::default();
        filter.states = vec![HoldState::Sold];
        let mut bookings = BTreeMap::<HoldId, Booking>::new();
        let mut records = self.rig.map().list_holds(&filter, usize::MAX);
        records.sort_by_key(|record| record.hold.legs.from());
        for HoldDetails { hold, options, layout, ride, .. } in records {
            let from = usize::from(hold.legs.from());
            let is_standing = match (&ride, &hold.places) {
                (Some(ride), _) => ride.groups[0].zone == "floor",
                (None, Places::Quantity { zone, .. }) => {
                    *layout.zones()[zone.index()].name == *"floor"
                }
                (None, Places::Seats(_)) => false,
            };
            let has_ride = ride.is_some();
            let empty = Booking {
                from,
                to: from,
                seats: Vec::new(),
                is_unseated: false,
                is_standing,
                has_ride,
            };
            let booking = bookings.entry(options.split_of().unwrap_or(hold.id)).or_insert(empty);
            let names =
                hold.places.seats().iter().map(|it| layout.seat(*it).unwrap().name.to_string());
            booking.to = hold.legs.to().into();
            booking.seats.extend(names);
            booking.is_unseated = options.is_unseated();
            if let Some(ride) = ride {
                booking.from = ride.legs().map_or(0, |legs| legs.from().into());
                booking.to = ride.legs().map_or(0, |legs| legs.to().into());
            }
        }
        bookings
    }
}

//! Random commands for a small train that is nearly full, and that loses and regains its seats and
//! stops.

use std::sync::Arc;

use proto::ids::{HoldId, Legs, SeatNo, Timestamp};
use seatgrid_actors::seat_map::*;

use super::world::World;
use crate::layouts::rows;
use crate::venue::*;

/// The stops that the train can have. X is only on a diversion.
const STOPS: &str = "ABCXDE";
const ZONES: [&str; 3] = ["first", "second", "floor"];
const MINUTE_MS: u64 = 60_000;

/// The full train, and four smaller ones. All have the same zones.
pub(crate) fn layout(number: u32) -> Arc<Layout> {
    let (seats, standing): (&[&str], u32) = match number {
        0 => (&["first: 1A 1B _ 1C", "second: 2A/a 2B/c _ 2C 2D", "second: 3A 3B _ 3C/w"], 3),
        1 => (&["first: 1A 1B", "second: 2A/a 2B/c _ 2C", "second: 3A 3B"], 2),
        2 => (&["first: 7A", "second: 8A 8B _ 8C/w", "second: 9A"], 4),
        3 => (&["first: 1C 1B 1A 1D", "second: 2C/a 3A/a"], 1),
        _ => (&["first: 1A", "second: 2D"], 1),
    };
    let mut spec = rows(seats);
    spec.zones[2].kind = ZoneKind::GeneralAdmission { capacity: standing };
    Arc::new(Layout::new(spec).unwrap())
}

/// The stops with these names. Each has the same planned time on every route.
pub(crate) fn calls(names: &str) -> Box<[Stop]> {
    stops(STOPS).into_iter().filter(|stop| names.contains(&*stop.name)).collect()
}

impl World {
    pub(super) fn next_body(&mut self) -> CommandBody {
        let is_filling = self.trace.len() < 25;
        let unpaid =
            self.bookings.iter().find(|(_, it)| it.state == HoldState::Held).map(|it| *it.0);
        if let Some(hold) = unpaid.filter(|_| self.dice.one_in(2) || is_filling) {
            return if self.dice.one_in(5) { pay(hold, 0) } else { confirm(hold) };
        }
        match self.dice.below(if is_filling { 20 } else { 100 }) {
            0..19 => self.hold(),
            19..26 => self.allocate(),
            26..52 => self.change(),
            52..55 => self.batch(),
            55..58 => self.join(),
            58 if self.dice.one_in(5) => cancel_trip_with(|it| {
                it.displace = true;
                it.ran = self.dice.pick(&[None, Some(false), Some(true)]).unwrap();
            }),
            _ => self.update(),
        }
    }

    fn ride(&mut self) -> Legs {
        let whole = self.venue.map.trip().whole();
        let any = self.dice.pick(&journeys(whole.count())).unwrap();
        if self.dice.one_in(3) { whole } else { any }
    }

    /// The names of up to this many seats, which are mostly free on these legs.
    fn seats(&mut self, legs: Legs, count: u32) -> String {
        let map = &self.venue.map;
        let seats = (0..).map(SeatNo::new).zip(map.layout().seats());
        let free = seats.filter(|(seat, _)| map.view().seat(*seat, legs).is_none());
        let names = Vec::from_iter(free.map(|(_, seat)| &*seat.name));
        let first = self.dice.below(names.len().max(1) as u32) as usize;
        let chosen = Vec::from_iter(names.into_iter().skip(first).take(count as usize));
        if chosen.is_empty() { "1A".into() } else { chosen.join(" ") }
    }

    fn hold(&mut self) -> CommandBody {
        let ride = self.ride();
        let size = self.dice.pick(&[1, 1, 2, 2, 3]).unwrap();
        let name = self.dice.pick(&["ann", "bob"]).unwrap();
        let mut options = HoldOptions::default();
        options.entitlements = Attributes::KEPT.bits();
        if self.venue.map.channels().next().is_some() && self.dice.one_in(3) {
            options.channel = "agent".into();
        }
        let body = match self.dice.below(6) {
            0 => hold_for(name, &size.to_string(), Span::Legs(ride), 0),
            1 => {
                options.split_seats = true;
                best(size, Attributes::NONE)
            }
            _ => hold_for(name, &self.seats(ride, size), Span::Legs(ride), 0),
        };
        body.with_options(options).unwrap()
    }

    fn join(&mut self) -> CommandBody {
        let ride = self.ride();
        let zone = self.dice.pick(&ZONES).unwrap();
        join(self.trace.len() as u64, |join| {
            join.request.legs = Span::Legs(ride);
            join.request.zone = Some(ZoneRef::Name(zone.into()));
        })
    }

    fn some_block(&mut self) -> Option<HoldId> {
        let live = self.venue.map.view().live().into_iter();
        let blocks = live.filter(|it| it.state == HoldState::Blocked).map(|it| it.id);
        self.dice.pick(&Vec::from_iter(blocks))
    }

    fn allocate(&mut self) -> CommandBody {
        let whole = self.venue.map.trip().whole();
        let places = match self.dice.below(6) {
            0 => return block(&self.seats(whole, 1)),
            1..4 => return unblock(self.some_block().unwrap_or(id(1)), ""),
            4 => self.seats(whole, 2),
            _ => format!("{}=1", self.dice.pick(&ZONES).unwrap()),
        };
        let Some(Manage::SetChannel(mut spec)) = channel(&places).manage().cloned() else {
            unreachable!("the builder makes this command")
        };
        spec.release_at_ms = self.venue.now.as_unix_ms() + 20 * MINUTE_MS;
        Manage::SetChannel(spec).into()
    }

    /// A command on a booking, often on one that has a ride.
    fn change(&mut self) -> CommandBody {
        let wants_ride = self.dice.one_in(2);
        let all = Vec::from_iter(self.bookings.iter());
        let with_ride =
            Vec::from_iter(all.iter().copied().filter(|it| it.1.ride.is_some() && wants_ride));
        let Some((&hold, booking)) = self.dice.pick(&with_ride).or_else(|| self.dice.pick(&all))
        else {
            return CommandBody::Expire;
        };
        let booking = booking.clone();
        let segment = self.dice.pick(&booking.segments);
        let seat = segment.as_ref().and_then(|(_, places)| places.seats().first());
        let seat =
            seat.map_or("1A".into(), |it| self.venue.map.layout().seats()[it.index()].name.clone());
        let body = match (booking.state, self.dice.below(10)) {
            (HoldState::Sold, 0..3) => cancel(hold, ""),
            (HoldState::Sold, 3..5) => cancel(hold, "1"),
            (HoldState::Sold, 5..7) => cancel(hold, &seat),
            (HoldState::Sold, 7) => transfer(hold, "cy"),
            (_, 8 | 9) => {
                let legs = segment.map_or(self.venue.map.trip().whole(), |(legs, _)| legs);
                swap(hold, &seat, &self.seats(legs, 1))
            }
            (_, 0..3) => release(hold),
            _ => confirm(hold),
        };
        let revision = self.dice.pick(&[0, 0, booking.revision, booking.revision - 1]).unwrap();
        body.if_revision(revision).unwrap()
    }

    /// Frees places, and asks for some in the same batch.
    fn batch(&mut self) -> CommandBody {
        let parts = [self.change(), best(1, Attributes::NONE)];
        let can_be_part = |part: &CommandBody| part.manage().is_none() && !part.is_upkeep();
        let count = 1 + self.dice.below(2) as usize;
        self.venue.batch(parts.into_iter().filter(can_be_part).take(count))
    }

    fn update(&mut self) -> CommandBody {
        let mut update = Update::default();
        for _ in 0..self.dice.pick(&[1, 1, 1, 2]).unwrap() {
            self.disrupt(&mut update);
        }
        match self.dice.below(12) {
            0 | 1 => {}
            2 => update.shorten_rides = true,
            3 | 4 => update.force = true,
            _ => update.displace = true,
        }
        update.force |= self.dice.one_in(20);
        update.shorten_rides |= self.dice.one_in(10);
        Manage::Update(Box::new(update)).into()
    }

    fn disrupt(&mut self, update: &mut Update) {
        let trip = Arc::clone(self.venue.map.trip());
        let stop = self.dice.pick(&trip.stops).unwrap();
        let is_open = !self.dice.one_in(3);
        let late = |time: Option<Timestamp>, minutes: u32| {
            time.map(|it| it.as_unix_ms() + u64::from(minutes) * MINUTE_MS)
        };
        match self.dice.below(20) {
            0..6 => update.layout = Some(layout(self.dice.below(7).saturating_sub(2))),
            6..9 => {
                let routes = ["ABCDE", "ABCDE", "ABCDE", "ABC", "BCDE", "ABDE", "ABXE", "ABCXDE"];
                update.stops = Some(calls(self.dice.pick(&routes).unwrap()));
            }
            9 => {
                update.stop_patches = vec![stop_patch(&stop.name, |it| it.boarding = Some(is_open))]
            }
            10 => {
                update.stop_patches =
                    vec![stop_patch(&stop.name, |it| it.alighting = Some(is_open))]
            }
            11 => {
                let time = late(stop.departs_at, self.dice.below(90));
                update.stop_patches =
                    vec![stop_patch(&stop.name, |it| it.expected_departure_ms = time)];
            }
            12..15 => {
                let layout = update.layout.as_ref().unwrap_or(&trip.layout);
                let seat = self.dice.pick(layout.seats()).unwrap().name;
                let block =
                    update.block.insert(new_block(if self.dice.one_in(5) { "1" } else { &seat }));
                let ride = self.ride();
                if self.dice.one_in(2) {
                    block.from = ride.from().into();
                    block.to = ride.to().into();
                }
            }
            15 => update.unblock = Vec::from_iter(self.some_block()),
            16 | 17 => {
                let sold = self.dice.pick(&["", "first", "second", "floor"]).unwrap();
                update.other_zones = vec![other_zone(sold, self.dice.pick(&ZONES).unwrap())];
            }
            18 => update.departed_stops = Some(self.dice.below(4)),
            _ => {
                let (_, policy) = update.rules.insert(Default::default());
                policy.entitlements = self.dice.pick(&[0, 0, Attributes::KEPT.bits()]).unwrap();
                policy.companion_needs_accessible = self.dice.one_in(4);
                policy.no_single_gaps = self.dice.one_in(2);
            }
        }
    }
}

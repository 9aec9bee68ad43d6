//! Large trips for benchmarks and for tests of the cost of commands.

#![allow(dead_code, reason = "each benchmark and test uses a part")]

#[path = "commands.rs"]
pub(crate) mod commands;

use std::sync::Arc;

pub(crate) use commands::*;
use proto::ids::{HoldId, Legs, LogIndex, LogPosition, SeatNo, Timestamp, ZoneNo};
use seatgrid_actors::seat_map::*;

/// Seats `s0`, `s1`, … in zones `z0`, `z1`, … of equal size. Each row begins at a window.
pub(crate) fn hall(seats: u32, row_length: usize, zones: u32) -> LayoutSpec {
    let zone = |zone| ZoneSpec { name: format!("z{zone}").into(), kind: ZoneKind::Numbered };
    let seat = |seat: u32| SeatSpec {
        name: format!("s{seat}").into(),
        zone: ZoneNo::new((seat * zones / seats) as u16),
        deck: 0,
        attributes: match seat as usize % row_length {
            0 => Attributes::WINDOW,
            _ => Attributes::NONE,
        },
    };
    let places: Vec<_> = (0..seats).map(|seat| Some(SeatNo::new(seat))).collect();
    LayoutSpec {
        zones: (0..zones).map(zone).collect(),
        seats: (0..seats).map(seat).collect(),
        rows: places.chunks(row_length).map(<[_]>::to_vec).collect(),
    }
}

/// Adds the general-admission zone `floor`.
pub(crate) fn with_floor(mut spec: LayoutSpec, capacity: u32) -> LayoutSpec {
    let kind = ZoneKind::GeneralAdmission { capacity };
    spec.zones.push(ZoneSpec { name: "floor".into(), kind });
    spec
}

/// The same layout with other seat names, so that a swap moves every party.
pub(crate) fn renamed(mut spec: LayoutSpec) -> LayoutSpec {
    spec.seats.iter_mut().for_each(|seat| seat.name = format!("n{}", seat.name).into());
    spec
}

pub(crate) fn names(seats: impl IntoIterator<Item = u32>) -> String {
    seats.into_iter().map(|seat| format!("s{seat} ")).collect()
}

pub(crate) fn route(legs: u16) -> Box<[Stop]> {
    stops(&('A'..).filter(|c| c.is_alphabetic()).take(usize::from(legs) + 1).collect::<String>())
}

/// Every journey on a trip with this many legs.
pub(crate) fn journeys(count: u16) -> Vec<Legs> {
    (0..count).flat_map(|from| (from + 1..=count).map(move |to| legs(from, to))).collect()
}

/// Like [`channel`], named `c0`, `c1`, ….
pub(crate) fn nth_channel(number: u32, places: &str) -> CommandBody {
    let Some(Manage::SetChannel(mut spec)) = channel(places).manage().cloned() else {
        unreachable!("the builder makes this command")
    };
    spec.name = format!("c{number}");
    Manage::SetChannel(spec).into()
}

/// Makes a waiting party a couple that must sit side by side.
pub(crate) fn couple(join: &mut Join) {
    join.request.quantity = 2;
    join.request.adjacent = Adjacent::Required;
}

/// A trip with a clock and a source of ids and log positions.
#[derive(Clone)]
pub(crate) struct Venue {
    pub(crate) map: SeatMap,
    pub(crate) now: Timestamp,
    /// Whether commands that can have legs require the present names.
    pub(crate) guards_names: bool,
    counter: u64,
}

impl Venue {
    pub(crate) fn new(spec: LayoutSpec, legs: u16) -> Self {
        Self::ranked(spec, Vec::new(), legs)
    }

    pub(crate) fn ranked(spec: LayoutSpec, ranks: Vec<u16>, legs: u16) -> Self {
        let layout = Arc::new(Layout::ranked(spec, ranks).unwrap());
        let open = Open { title: "T".into(), stops: route(legs), layout, rules: Rules::default() };
        let now = Timestamp::default();
        let mut map = SeatMap::open(now, position(1), id(1).into(), &Arc::new(open)).unwrap();
        map.configure(ClusterVersion::LATEST.into());
        Self { map, now, guards_names: false, counter: 1 }
    }

    /// Blocks the even seats, so that no two free seats are adjacent and none is at a window.
    pub(crate) fn leave_singles(mut self) -> Self {
        let even: Vec<_> = (0..self.map.layout().seats().len() as u32).step_by(2).collect();
        for seats in even.chunks(limits::MAX_SEATS_PER_COMMAND) {
            self.ok(block(&names(seats.iter().copied())));
        }
        self
    }

    /// Adds `count` waiting parties, or as many as the limits allow.
    pub(crate) fn queue(mut self, count: usize, party: impl Fn(usize, &mut Join)) -> Self {
        for number in 0..count {
            if let Err(refusal) = self.run(join(number as u64, |join| party(number, join))) {
                assert_eq!(refusal.code(), "WAITLIST_FULL");
                break;
            }
            assert_eq!(self.map.waitlist().len(), number + 1);
        }
        self
    }

    /// Gives the body a new id, above those of [`entry_id`].
    pub(crate) fn command(&mut self, body: CommandBody) -> Command {
        let body = if self.guards_names { as_seen(&self.map, body) } else { body };
        self.counter += 1;
        Command { id: id(1 << 40 | self.counter).into(), body }
    }

    pub(crate) fn batch(&mut self, parts: impl IntoIterator<Item = CommandBody>) -> CommandBody {
        CommandBody::Batch(parts.into_iter().map(|part| self.command(part)).collect())
    }

    pub(crate) fn apply(&mut self, command: &Command) -> Outcome {
        let position = self.next_position();
        self.map.apply(self.now, position, command)
    }

    pub(crate) fn next_position(&mut self) -> LogPosition {
        self.counter += 1;
        position(self.counter)
    }

    pub(crate) fn run(&mut self, body: CommandBody) -> Outcome {
        let command = self.command(body);
        self.apply(&command)
    }

    /// Runs a command that must succeed, and returns its id.
    #[track_caller]
    pub(crate) fn ok(&mut self, body: CommandBody) -> HoldId {
        let command = self.command(body);
        self.apply(&command).unwrap();
        command.id.into()
    }
}

/// 1,000 seats, and waiting parties that differ in size, legs, attributes and channel.
pub(crate) fn mixed_waitlist(legs: u16, count: usize) -> Venue {
    let mut venue = Venue::new(hall(1000, 100, 1), legs).leave_singles();
    let journeys = journeys(legs);
    for number in 0..limits::MAX_CHANNELS as u32 {
        venue.ok(nth_channel(number, "z0=5"));
    }
    venue.queue(count, |n, join| {
        join.request.quantity = 2 + n as u32 % 9;
        join.request.legs = Span::Legs(journeys[n % journeys.len()]);
        match n % 2 {
            0 => join.request.adjacent = Adjacent::Required,
            _ => join.request.required = Attributes::WINDOW,
        }
        if n % 3 == 0 {
            join.options.channel = format!("c{}", n % limits::MAX_CHANNELS);
        }
    })
}

/// 1,000 free seats, and waiting buyers who have since reached their limit.
pub(crate) fn buyers_at_limit(count: usize) -> Venue {
    let mut venue = Venue::new(with_floor(hall(1000, 100, 1), limits::MAX_ZONE_CAPACITY), 1);
    venue.ok(rules(|rules, _| rules.max_seats_per_buyer = 100));
    let all = venue.ok(block(&names(0..1000)));
    let mut venue = venue.queue(count, |n, join| join.request.buyer = buyer(&format!("b{n}")));
    for n in 0..count {
        venue.ok(hold_for(&format!("b{n}"), "100", Span::Whole, 0));
    }
    venue.ok(unblock(all, ""));
    venue
}

fn position(index: u64) -> LogPosition {
    LogPosition::new(LogIndex::new(index), 0)
}

//! Four trips with a common clock, and coordinators that a test can pause between any two calls.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use actors::ids::{BuyerId, CommandId, HoldId, LogPosition, ShardId, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::limits::PIN_CHECK_MS;
use actors::seat_map::*;
use proto::ids::{SeatNo, ZoneNo};
use proto::pb::{self, Code, Problem};

use super::super::machine::{Call, Goal, Machine, Progress};
use super::super::{Joined, NewBundle, NewDate, NewPart, PartResult, hold, join};
use crate::wire::bundle::{dry_run_response, part_call, part_request, part_response};

/// The dates of the season. The first has the greatest id, so it leads.
pub(super) const DATES: [&str; 3] = ["game-9", "game-10", "game-11"];
pub(super) const NEW_DATE: &str = "playoff";
pub(super) const MINUTE_MS: u64 = 60_000;

pub(super) fn id() -> HoldId {
    HoldId::from_u128(1).unwrap()
}

pub(super) fn trip(name: &str) -> TripId {
    TripId::new(name).unwrap()
}

pub(super) fn seats(seat: &str) -> Seats {
    Seats::Names([seat.into()].into())
}

pub(super) fn hold_of(buyer: &str, seat: &str) -> CommandBody {
    let buyer = BuyerId::new(buyer).unwrap();
    CommandBody::Hold(Hold { buyer, seats: seats(seat), legs: Span::Whole, ttl_ms: MINUTE_MS })
}

pub(super) fn transfer(to: &str) -> Manage {
    Manage::Transfer(Transfer::new(id(), BuyerId::new(to).unwrap()))
}

pub(super) fn short_windows() -> Manage {
    let mut update = Update::default();
    let ms = 5 * MINUTE_MS;
    let rules =
        Rules { ttl_default_ms: ms, ttl_max_ms: ms, payment_window_ms: ms, ..Rules::default() };
    update.rules = Some((rules, TripPolicy::default()));
    Manage::Update(Box::new(update))
}

fn change(body: CommandBody) -> Goal {
    Goal::Change { command: Command { id: CommandId::from_u128(2).unwrap(), body }, resent: false }
}

pub(super) fn extend() -> Goal {
    change(CommandBody::Extend(Extend { hold: id(), ttl_ms: 10 * MINUTE_MS }))
}

pub(super) fn pay() -> Goal {
    change(CommandBody::BeginPayment(BeginPayment { hold: id(), window_ms: 10 * MINUTE_MS }))
}

pub(super) fn season(name: &str, dates: &[&str]) -> pb::Season {
    pb::Season { name: name.into(), trip_ids: dates.iter().map(|&date| date.into()).collect() }
}

pub(super) fn new_date() -> NewDate {
    NewDate::new(trip(NEW_DATE), season("league", &DATES))
}

pub(super) fn add(world: &mut World, date: NewDate) -> Result<Joined, Code> {
    match join::outcome(&Coordinator::new(DATES[2], Goal::Join(date)).finish(world).unwrap()) {
        Joined::Unserved(ticket) => Err(ticket.code()),
        joined => Ok(joined),
    }
}

pub(super) fn stop(name: &str) -> Stop {
    Stop { name: name.into(), arrives_at: None, departs_at: None, boarding: true, alighting: true }
}

#[derive(Clone)]
pub(super) struct World {
    pub(super) maps: BTreeMap<&'static str, SeatMap>,
    /// The trips that answer every call with this error.
    pub(super) failing: BTreeMap<&'static str, Code>,
    /// Whether holds are logged without their links, as under cluster version 4.
    pub(super) drops_links: bool,
    /// The order of the request, and that in which concurrent calls arrive.
    pub(super) order: [&'static str; 3],
    /// The trips on which the bundle has ever been a booking.
    pub(super) booked_on: BTreeSet<&'static str>,
    /// Those that any trip has had.
    layouts: BTreeMap<LayoutDigest, Arc<Layout>>,
    now_ms: u64,
    position: u64,
}

impl World {
    pub(super) fn new(order: [&'static str; 3]) -> Self {
        let mut world = Self {
            maps: Default::default(),
            failing: Default::default(),
            drops_links: false,
            order,
            booked_on: Default::default(),
            layouts: Default::default(),
            now_ms: 1_000,
            position: 0,
        };
        DATES.into_iter().chain([NEW_DATE]).for_each(|name| world.open(name));
        world
    }

    pub(super) fn held(order: [&'static str; 3]) -> Self {
        let mut world = Self::new(order);
        world.holding().finish(&mut world).unwrap();
        world
    }

    pub(super) fn confirmed(order: [&'static str; 3]) -> Self {
        let mut world = Self::held(order);
        world.run(order[0], Goal::Confirm(None)).unwrap();
        world
    }

    /// A held bundle as cluster version 4 has stored it.
    pub(super) fn held_without_links() -> Self {
        let mut world = Self { drops_links: true, ..Self::new(DATES) };
        world.holding().finish(&mut world).unwrap();
        Self { drops_links: false, ..world }
    }

    /// Likewise a confirmed one. A coordinator would add the links.
    pub(super) fn confirmed_without_links() -> Self {
        let mut world = Self::held_without_links();
        for date in DATES {
            let step = BundleStep::new(id(), trip(DATES[0]), BundleAction::Confirm);
            world.apply(date, Manage::Bundle(step)).unwrap();
            assert!(world.maps[date].view().hold_options(id()).bundle.unwrap().links.is_none());
        }
        world
    }

    pub(super) fn open(&mut self, name: &'static str) {
        let zone = ZoneNo::new(0);
        let attributes = Attributes::NONE;
        let spec = LayoutSpec {
            zones: vec![ZoneSpec { name: "Stalls".into(), kind: ZoneKind::Numbered }],
            seats: ["1", "2"]
                .map(|name| SeatSpec { name: name.into(), zone, deck: 0, attributes })
                .into(),
            rows: vec![vec![Some(SeatNo::new(0)), Some(SeatNo::new(1))]],
        };
        self.open_with(name, Arc::new(Layout::new(spec).unwrap()));
    }

    pub(super) fn open_with(&mut self, name: &'static str, layout: Arc<Layout>) {
        let stops = [stop("A"), stop("B")].into();
        let open = Arc::new(Open { title: name.into(), stops, layout, rules: Rules::default() });
        let (at, position) = self.next_entry();
        self.maps.insert(name, SeatMap::open(at, position, self.new_id(), &open).unwrap());
    }

    fn next_entry(&mut self) -> (Timestamp, LogPosition) {
        self.position += 1;
        (Timestamp::from_unix_ms(self.now_ms), LogPosition::from_packed(self.position << 20))
    }

    fn new_id(&self) -> CommandId {
        CommandId::from_u128(u128::from(self.position) << 8 | self.maps.len() as u128).unwrap()
    }

    /// Runs a command on one trip, without a coordinator.
    pub(super) fn apply(&mut self, name: &str, body: impl Into<CommandBody>) -> Outcome {
        self.position += 1;
        self.log(name, &Command { id: self.new_id(), body: body.into() })
    }

    pub(super) fn log(&mut self, name: &str, command: &Command) -> Outcome {
        let (at, position) = self.next_entry();
        let (name, map) = self.maps.iter_mut().find(|(own, _)| **own == name).unwrap();
        map.configure(ClusterVersion::LATEST.into());
        self.layouts.insert(map.layout().digest(), Arc::clone(&map.trip().layout));
        let outcome = map.apply(at, position, command);
        if map.view().hold(id()).is_some_and(|hold| hold.state == HoldState::Sold) {
            self.booked_on.insert(name);
        }
        self.maps.retain(|_, map| !map.is_removed());
        outcome
    }

    fn call(&mut self, trip: &TripId, id: HoldId, call: Call) -> PartResult {
        let name = trip.as_str();
        let shard = ShardId::new(0);
        if let Some(&code) = self.failing.get(name) {
            return Err(Problem::new(code, "injected"));
        }
        let map =
            self.maps.get_mut(name).ok_or_else(|| Problem::new(Code::TripNotFound, "gone"))?;
        map.configure(ClusterVersion::LATEST.into());
        let call = part_call(id, &part_request(trip, id, call), false).unwrap();
        let Call::Run { mut command, .. } = call else {
            return Ok(dry_run_response(map, &call, part_response(map, trip, shard, id, None)?));
        };
        if self.drops_links {
            command.body.replace_bundle_links(None);
        }
        let outcome = self.log(name, &command);
        let map = &self.maps[name];
        let status = map.status(&command, &outcome, map.was_replayed().then(|| map.decided_at()));
        let layout = Some(Arc::clone(&map.trip().layout));
        let answer = Answer::Decided { outcome, position: map.decided_at(), layout };
        part_response(map, trip, shard, id, Some((&answer, Some(&status))))
    }

    /// Holds seat 1 on all dates for Ann.
    pub(super) fn holding(&self) -> Coordinator {
        self.holding_seat("1", None)
    }

    pub(super) fn holding_seat(&self, seat: &str, obstacle: Option<Problem>) -> Coordinator {
        let part = |name| NewPart {
            trip: trip(name),
            hold: hold_of("ann", seat),
            options: HoldOptions::default(),
            conditions: Conditions::default(),
        };
        let parts = self.order.map(part).into();
        let season = Some("league".to_owned());
        let new = NewBundle { id: id(), parts, request_hash: 7, season, resent: false, obstacle };
        Coordinator::of(hold::machine(new).unwrap())
    }

    pub(super) fn run(&mut self, entry: &str, goal: Goal) -> Result<pb::Bundle, Problem> {
        Ok(Coordinator::new(entry, goal).finish(self)?.view.describe())
    }

    /// Advances the clock, and returns the reachable trips that ask for recovery.
    pub(super) fn wait(&mut self, ms: u64) -> Vec<&'static str> {
        self.now_ms += ms;
        let mut names = Vec::from_iter(self.maps.keys().copied());
        names.retain(|name| {
            let deadline = self.maps[name].next_deadline();
            !self.failing.contains_key(name)
                && deadline.is_some_and(|at| at.as_unix_ms() <= self.now_ms)
                && self.apply(name, CommandBody::Expire).is_ok()
                && !self.maps[name].stalled_parts().is_empty()
        });
        names
    }

    /// Recovers as the nodes do. Returns the errors.
    pub(super) fn recover(&mut self) -> Vec<Problem> {
        let stalled = self.wait(PIN_CHECK_MS);
        stalled.into_iter().filter_map(|name| self.run(name, Goal::Recover).err()).collect()
    }

    /// Loads every trip from a snapshot.
    pub(super) fn restart(&mut self) {
        for map in self.maps.values_mut() {
            invariants::check(map).unwrap();
            self.layouts.insert(map.layout().digest(), Arc::clone(&map.trip().layout));
            let resolve = |digest| self.layouts.get(&digest).cloned();
            *map = codec::decode_state(&codec::encode_state(map), &resolve).unwrap();
        }
    }

    pub(super) fn part(&self, name: &str) -> Option<HoldView> {
        self.maps.get(name)?.view().hold(id())
    }

    pub(super) fn state(&self, name: &str) -> Option<HoldState> {
        self.part(name).map(|part| part.state)
    }
}

#[derive(Clone)]
pub(super) struct Coordinator {
    machine: Machine,
    calls: Vec<(TripId, Call, Option<PartResult>)>,
    answer: Option<Result<(), Problem>>,
}

impl Coordinator {
    pub(super) fn new(entry: &str, goal: Goal) -> Self {
        Self::of(Machine::new(trip(entry), id(), goal))
    }

    pub(super) fn of(machine: Machine) -> Self {
        Self { machine, calls: Vec::new(), answer: None }
    }

    /// Makes one call. False once the command has its answer.
    pub(super) fn step(&mut self, world: &mut World) -> bool {
        if self.answer.is_none() && self.calls.iter().all(|(.., result)| result.is_some()) {
            match self.machine.advance(self.calls.drain(..).filter_map(|call| call.2).collect()) {
                Ok(Progress::Calls(calls)) => {
                    self.calls.extend(calls.into_iter().map(|(trip, call)| (trip, call, None)));
                }
                end => self.answer = Some(end.map(drop)),
            }
        }
        let waiting = self.calls.iter_mut().filter(|(.., result)| result.is_none());
        let rank = |trip: &TripId| world.order.iter().position(|own| *own == trip.as_str());
        let Some((trip, call, result)) = waiting.min_by_key(|call| rank(&call.0)) else {
            return false;
        };
        *result = Some(world.call(trip, self.machine.view.id, call.clone()));
        true
    }

    pub(super) fn finish(mut self, world: &mut World) -> Result<Machine, Problem> {
        while self.step(world) {}
        self.answer.unwrap().map(|()| self.machine)
    }

    /// The state before the first call, and after each.
    pub(super) fn moments(mut self, mut world: World) -> Vec<(World, Self)> {
        let mut moments = vec![(world.clone(), self.clone())];
        while self.step(&mut world) {
            moments.push((world.clone(), self.clone()));
        }
        moments
    }
}

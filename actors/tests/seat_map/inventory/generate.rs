//! Random commands for a small trip that is nearly full.

use std::sync::Arc;

use proto::ids::{HoldId, Legs, SeatNo, Timestamp, TripId};
use seatgrid_actors::seat_map::*;

use super::scene::Record;
use super::world::{World, code};
use crate::layouts::rows;
use crate::venue::*;

const CLASSES: [&str; 3] = ["saver", "standard", "flex"];

/// The SplitMix64 generator.
pub(crate) struct Dice(u64);

impl Dice {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn below(&mut self, bound: u32) -> u32 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % u64::from(bound)) as u32
    }

    pub(crate) fn one_in(&mut self, count: u32) -> bool {
        self.below(count) == 0
    }

    pub(crate) fn pick<T: Clone>(&mut self, all: &[T]) -> Option<T> {
        all.get(self.below(all.len().max(1) as u32) as usize).cloned()
    }
}

/// Four vehicles: the original, one with renamed zones, one with a single zone, and a smaller one.
/// Seats `T…` form one unit and `U…` another.
pub(crate) fn layout(number: u32) -> Arc<Layout> {
    let spec = rows(match number {
        0 => ["first: 1A 1B 1C _ U1 U2", "second: 2A 2B 2C 2D 2E", "second: T1 T2 _ T3"],
        1 => ["upper: U1 U2 _ 1A 1B 1C", "lower: T1 T2 _ T3", "lower: 2A 2B 2C 2D 3E"],
        2 => ["main: 1A 1B 1C 2A 2B 2C", "main: 2D 2E _ U1 U2", "main: T1 T2 T3"],
        _ => ["first: 1A 1B _ U1 U2", "second: 2A 2B 2C 2D", "second: T1 T2"],
    });
    let unit = |seat: &SeatSpec| "TU".find(&seat.name[..1]).map_or(0, |index| index as u32 + 1);
    let units = spec.seats.iter().map(unit).collect();
    Arc::new(Layout::new(spec).unwrap().with_units(units).unwrap())
}

impl World {
    pub(crate) fn next_command(&mut self) -> Command {
        let refused = self.sent.iter().filter(|(_, outcome)| code(outcome) == "PINNED").cloned();
        let retry = match self.dice.below(50) {
            0 => self.dice.pick(&refused.collect::<Vec<_>>()),
            1..3 => self.dice.pick(&self.sent[self.sent.len().saturating_sub(20)..]),
            _ => None,
        };
        if let Some((command, _)) = retry {
            return command;
        }
        let mut options = HoldOptions::default();
        let body = match self.dice.below(100) {
            0..42 => self.hold(&mut options),
            42..62 => self.change(),
            62..66 => self.swap(&mut options).unwrap_or(CommandBody::Expire),
            66..70 => self.batch(),
            70..79 => self.bundle_step(),
            79..83 => self.join(),
            83..92 => self.set_class(),
            92..96 => self.update(),
            _ => self.allocate(),
        };
        let command = self.venue.command(body);
        self.options.insert(command.id, options);
        command
    }

    fn ride(&mut self) -> Legs {
        self.dice.pick(&journeys(self.scene.open.leg_count())).unwrap()
    }

    fn zone(&mut self) -> Box<str> {
        self.dice.pick(self.scene.open.layout.zones()).unwrap().name
    }

    /// Seats with consecutive numbers, beginning at a free one.
    fn seats(&mut self, legs: Legs, count: usize) -> Seats {
        let free: Vec<_> =
            self.scene.seats().filter(|&seat| self.scene.is_free(seat, legs)).collect();
        let first = self.dice.pick(&free).unwrap_or(SeatNo::new(0));
        Seats::Numbers(self.scene.seats().skip(first.index()).take(count).collect())
    }

    fn sale_options(&mut self) -> HoldOptions {
        let mut options = HoldOptions::default();
        match self.dice.below(4) {
            0 => {}
            1 => options.cheapest_class = true,
            _ => {
                let entry = self.dice.pick(&self.scene.classes.0);
                options.fare_class = entry.map(|entry| entry.name).unwrap_or_default();
            }
        }
        if self.venue.map.channels().next().is_some() && self.dice.one_in(5) {
            options.channel = "agent".into();
        }
        options
    }

    fn party(&mut self, legs: Legs) -> HoldBest {
        let CommandBody::HoldBest(party) = best(1, Attributes::NONE) else { unreachable!() };
        HoldBest {
            quantity: self.dice.pick(&[1, 1, 1, 2, 2, 3, 4]).unwrap(),
            zone: self.dice.one_in(3).then(|| ZoneRef::Name(self.zone())),
            adjacent: if self.dice.one_in(3) { Adjacent::Required } else { Adjacent::Preferred },
            legs: Span::Legs(legs),
            ttl_ms: self.dice.pick(&[1000, 3000, 20_000]).unwrap(),
            ..party
        }
    }

    fn hold(&mut self, options: &mut HoldOptions) -> CommandBody {
        *options = self.sale_options();
        options.override_rules = self.dice.one_in(15);
        let kind = self.dice.below(10);
        let mut ride = self.ride();
        options.split_seats = kind > 5;
        if options.split_seats && self.dice.one_in(2) {
            ride = self.scene.open.whole();
        } else if kind < 3 {
            // Short rides on any seat leave the gaps that split seats fill.
            ride = legs(ride.to() - 1, ride.to());
        }
        if !options.split_seats && self.dice.one_in(5) {
            let mark = options.bundle.insert(Box::default());
            mark.lead_trip = "lead".into();
            mark.follows_lead = self.dice.one_in(4);
        }
        let party = self.party(ride);
        let HoldBest { buyer, quantity, legs, ttl_ms, .. } = party.clone();
        let hold = match kind {
            0..4 => {
                let seats = self.seats(ride, quantity as usize);
                CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms })
            }
            4 => hold_for("ann", &quantity.to_string(), legs, ttl_ms),
            _ => CommandBody::HoldBest(party),
        };
        hold.with_options(options.clone()).unwrap()
    }

    /// A recent record in any state, or often a live split booking or part.
    fn target(&mut self) -> HoldId {
        let is_split =
            |record: &Record| record.segments.first().is_some_and(|one| one.hold == record.hold.id);
        let special: Vec<_> = match self.dice.below(8) {
            0 | 1 => {
                self.known.values().filter(|one| is_split(one)).map(|one| one.hold.id).collect()
            }
            2 => self.parts.keys().copied().filter(|&id| self.is_pinned(id)).collect(),
            3 | 4 => self.scene.records.keys().copied().collect(),
            _ => Vec::new(),
        };
        let recent = &self.ids[self.ids.len().saturating_sub(15)..];
        self.dice.pick(&special).or_else(|| self.dice.pick(recent)).unwrap_or(id(1))
    }

    fn change(&mut self) -> CommandBody {
        let hold = self.target();
        let view = self.venue.map.view().hold(hold);
        match (view.as_ref().map(|view| view.state), self.dice.below(10)) {
            (Some(HoldState::Blocked), _) => unblock(hold, ""),
            (Some(HoldState::Sold), 0..3) | (_, 0) => transfer(hold, "bob"),
            (Some(HoldState::Sold), 3..6) => {
                let part = match view.unwrap().places.seats().first() {
                    Some(&seat) => Part::Seats(Seats::Numbers(InlineVec::one(seat))),
                    None => Part::Quantity(1),
                };
                CommandBody::Cancel(Cancel { hold, part })
            }
            (Some(HoldState::Sold), _) => cancel(hold, ""),
            (Some(HoldState::Expired), _) | (_, 1..5) => reacquire(hold),
            (_, 5) => pay(hold, 4000),
            (_, 6) => CommandBody::Extend(Extend { hold, ttl_ms: 5000 }),
            (_, 7) => {
                CommandBody::ExpireNow(ExpireNow { hold: self.dice.one_in(2).then_some(hold) })
            }
            _ => release(hold),
        }
    }

    fn swap(&mut self, options: &mut HoldOptions) -> Option<CommandBody> {
        let holds: Vec<_> = self.scene.records.values().map(|one| one.hold.clone()).collect();
        let HoldView { id: hold, places, legs, .. } = self.dice.pick(&holds)?;
        let give = places.seats().get(..1 + self.dice.below(places.count()) as usize)?;
        let take = self.seats(legs, give.len());
        let give = Seats::Numbers(give.into());
        options.override_rules = self.dice.one_in(10);
        CommandBody::Swap(Swap { hold, fence: None, give, take }).with_options(options.clone()).ok()
    }

    fn batch(&mut self) -> CommandBody {
        let ride = self.ride();
        let options = self.sale_options();
        let hold = CommandBody::HoldBest(self.party(ride)).with_options(options).unwrap();
        let parts = [self.change(), hold];
        self.venue.batch(parts.into_iter().filter(|part| part.manage().is_none()))
    }

    fn bundle_step(&mut self) -> CommandBody {
        let recent: Vec<_> = self.parts.keys().rev().take(3).copied().collect();
        let pinned: Vec<_> = self.parts.keys().copied().filter(|&id| self.is_pinned(id)).collect();
        let candidates = if self.dice.one_in(2) { recent } else { pinned };
        let part = self.dice.pick(&candidates).unwrap_or_else(|| self.target());
        let intent = [IntentKind::Release, IntentKind::Cancel][self.parts.len() % 2].into();
        let action = match (self.is_pinned(part), self.dice.below(13)) {
            (_, 10 | 11) => BundleAction::Begin(intent),
            (_, 12) => BundleAction::End(intent),
            (_, 0 | 1) => BundleAction::Abort { failure: vec![7], failed_to_confirm: true },
            (_, 2) | (true, 3..6) => BundleAction::Commit,
            (_, 6) | (true, 7 | 8) => BundleAction::Confirm,
            (_, 3) => BundleAction::Pin(None),
            _ => BundleAction::Pin(Some(LatePolicy::Reacquire)),
        };
        Manage::Bundle(BundleStep::new(part, TripId::new("lead").unwrap(), action)).into()
    }

    fn join(&mut self) -> CommandBody {
        if self.scene.waitlist.len() > 4 {
            return Manage::LeaveWaitlist(self.scene.waitlist[0].hold).into();
        }
        let ride = self.ride();
        let options = self.sale_options();
        let request = self.party(ride);
        join(self.options.len() as u64, |join| {
            join.request = request;
            join.options = options;
        })
    }

    fn set_class(&mut self) -> CommandBody {
        if !self.dice.one_in(4) {
            return Manage::SetClass(self.class_update()).into();
        }
        let mut all = ClassChanges::default();
        all.changes = (0..3).map(|_| self.class_update()).collect();
        all.replace = self.dice.one_in(5);
        Manage::SetClasses(all).into()
    }

    fn class_update(&mut self) -> ClassUpdate {
        let mut update = ClassUpdate::default();
        let now_ms = self.venue.now.as_unix_ms();
        update.name = self.dice.pick(&CLASSES).unwrap().into();
        let zone = self.zone();
        let is_shared = self.scene.entries(&update.name).next().map(|one| one.zone.is_empty());
        if !is_shared.unwrap_or_else(|| self.dice.one_in(3)) {
            update.zone = zone.into();
        }
        update.limit = Some(self.dice.below(6));
        update.nested = self.dice.pick(&[None, Some(true), Some(true), Some(false)]).unwrap();
        match self.dice.below(16) {
            0..4 => {
                let ride = self.ride();
                update.from_stop = ride.from().into();
                update.to_stop = ride.to().into();
            }
            4 => {
                update.limit = None;
                update.unlimited = true;
            }
            5 => {
                update.limit = None;
                update.rank = Some(self.dice.below(4));
            }
            6 => {
                update.opens_at_ms = Some(now_ms + 2000);
                update.closes_at_ms = Some(0);
            }
            7 => update.closes_at_ms = Some(now_ms + 4000),
            8 => update.remove = true,
            _ => {}
        }
        update.closed = self.dice.one_in(3).then(|| self.dice.one_in(3));
        update
    }

    fn update(&mut self) -> CommandBody {
        let dice = &mut self.dice;
        let old = &self.scene.open.layout;
        update(|update| {
            update.force = !dice.one_in(4);
            update.displace = dice.one_in(3);
            match dice.below(6) {
                0 => {
                    let mut new = stops("ABCDEFG").into_vec();
                    new[3].boarding = !dice.one_in(3);
                    new.remove(dice.below(7) as usize);
                    update.stops = Some(new.into());
                }
                1 => {
                    let new = layout(dice.below(4));
                    let seated = |layout: &Layout| layout.zones().len() - 1;
                    for (index, zone) in old.zones()[..seated(old)].iter().enumerate() {
                        let to = &new.zones()[index.min(seated(&new) - 1)].name;
                        update.zone_mapping.insert((*zone.name).into(), (**to).into());
                    }
                    update.layout = Some(new);
                }
                2 => update.block = Some(new_block(&dice.pick(old.seats()).unwrap().name)),
                _ => {
                    let (rules, policy) = update.rules.insert(Default::default());
                    rules.max_seats_per_buyer = dice.below(2) * 1000;
                    policy.whole_units = !dice.one_in(3);
                    policy.no_single_gaps = !dice.one_in(3);
                }
            }
        })
    }

    fn allocate(&mut self) -> CommandBody {
        let seat = self.dice.pick(self.scene.open.layout.seats()).unwrap().name;
        let places = match self.dice.below(6) {
            0 => return CommandBody::Forget { before: Timestamp::MAX },
            1..4 => {
                let ride = self.ride();
                let note = Note::default();
                let stock = Stock::Seats(self.seats(ride, 1));
                return CommandBody::Block(Block { stock, legs: Span::Legs(ride), note });
            }
            4 => seat.into(),
            _ => format!("{}=2", self.zone()),
        };
        let Some(Manage::SetChannel(mut spec)) = channel(&places).manage().cloned() else {
            unreachable!("the builder makes this command")
        };
        spec.release_at_ms = self.venue.now.as_unix_ms() + 10_000;
        Manage::SetChannel(spec).into()
    }
}

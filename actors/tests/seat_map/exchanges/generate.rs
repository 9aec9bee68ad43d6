//! Random sales, exchanges and disruptions of a small train that is nearly full.

use proto::ids::{HoldId, Legs, SeatNo};
use seatgrid_actors::seat_map::*;

use super::commands::*;
use super::world::{ExchangePart, Stage, World};
use crate::bookings::Booking;
use crate::disruption::{calls, layout};
use crate::venue::*;

const TTL_MS: u64 = 60_000;

impl World {
    pub(super) fn next_body(&mut self) -> CommandBody {
        let is_unpaid = |booking: &Booking| booking.state == HoldState::Held && !booking.is_part;
        let unpaid = self.bookings.iter().find(|(_, it)| is_unpaid(it)).map(|(id, _)| *id);
        if let Some(hold) = unpaid
            && !self.dice.one_in(4)
        {
            return confirm(hold);
        }
        let is_filling = self.bookings.len() < 4;
        match self.dice.below(if is_filling { 20 } else { 100 }) {
            0..12 => self.sale(),
            12..32 => self.exchange(),
            32..66 => self.bundle_step(),
            66..70 => self.change_part(),
            70..78 => self.change_booking(),
            78..81 => self.trade(),
            81..85 => self.allocate(),
            85..87 => pause(self.dice.below(2).into(), self.dice.pick(&[0, 3_000, 9_000]).unwrap()),
            87 if self.dice.one_in(2) => cancel_trip_with(|it| {
                it.displace = !self.dice.one_in(4);
                it.ran = Some(false);
            }),
            _ => self.update(),
        }
    }

    fn ride(&mut self) -> Legs {
        let whole = self.rig.map().trip().whole();
        if self.dice.one_in(4) { whole } else { self.dice.pick(&journeys(whole.count())).unwrap() }
    }

    fn names(&self, seats: &[SeatNo]) -> String {
        let all = self.rig.map().layout().seats();
        Vec::from_iter(seats.iter().map(|seat| &*all[seat.index()].name)).join(" ")
    }

    /// Up to this many consecutive ones of the seats that are free on the legs, or are in `own`.
    fn seats(&mut self, legs: Legs, own: &[SeatNo], count: u32) -> String {
        let map = self.rig.map();
        let all = (0..).map(SeatNo::new).take(map.layout().seats().len());
        let is_usable =
            |seat: &SeatNo| own.contains(seat) || map.view().seat(*seat, legs).is_none();
        let usable = Vec::from_iter(all.filter(is_usable));
        let start = if self.dice.one_in(2) { own } else { &usable };
        let Some(first) = self.dice.pick(start) else { return "1A".into() };
        let chosen = usable.into_iter().filter(|&seat| seat >= first).take(count as usize);
        self.names(&Vec::from_iter(chosen))
    }

    fn options(&mut self) -> HoldOptions {
        let mut options = HoldOptions::default();
        options.entitlements = Attributes::KEPT.bits();
        options.after_departure = true;
        if self.rig.map().channels().next().is_some() && self.dice.one_in(3) {
            options.channel = "agent".into();
        }
        if self.dice.one_in(3) {
            options.fare_class = "saver".into();
        }
        options
    }

    fn hold(&mut self, name: &str, own: &[SeatNo]) -> CommandBody {
        let ride = self.ride();
        let size = self.dice.pick(&[1, 1, 2, 2, 3]).unwrap();
        let places = match self.dice.below(6) {
            0 => {
                let CommandBody::HoldBest(party) = best(size, Attributes::NONE) else {
                    unreachable!("the builder makes this command")
                };
                let legs = Span::Legs(ride);
                return CommandBody::HoldBest(HoldBest { buyer: buyer(name), legs, ..party });
            }
            1 => size.to_string(),
            _ => self.seats(ride, own, size),
        };
        hold_for(name, &places, Span::Legs(ride), TTL_MS)
    }

    fn sale(&mut self) -> CommandBody {
        let name = self.dice.pick(&["ann", "bob", "cy"]).unwrap();
        let mut options = self.options();
        options.split_seats = self.dice.one_in(5);
        let hold =
            if options.split_seats { best(1, Attributes::NONE) } else { self.hold(name, &[]) };
        hold.with_options(options).unwrap()
    }

    /// Often one that is displaced or changes seats, or that an exchange is about to replace.
    fn some_booking(&mut self) -> Option<(HoldId, Booking)> {
        let all = self.bookings.iter().map(|(id, booking)| (*id, booking.clone()));
        let sold = Vec::from_iter(all.filter(|(_, it)| it.state == HoldState::Sold));
        let is_wanted = |id: HoldId| {
            let open = self.parts.values().filter(|it| it.stage == Stage::Held || it.is_pinned());
            open.flat_map(|part| &part.old).any(|old| old.id == id)
        };
        let mut preferred = sold.clone();
        match self.dice.below(4) {
            0 => preferred.retain(|(_, it)| it.ride.is_some() || it.segments.len() > 1),
            1 => preferred.retain(|(id, _)| is_wanted(*id)),
            _ => {}
        }
        self.dice.pick(&preferred).or_else(|| self.dice.pick(&sold))
    }

    /// All places of a booking, one of its seats, or one member of its party.
    fn some_places(&mut self, booking: &Booking) -> String {
        match (self.dice.below(5), self.dice.pick(&seats_of(booking))) {
            (0, Some(seat)) => self.names(&[seat]),
            (0, None) => "1".into(),
            (1, _) if booking.ride.is_some() => "1".into(),
            _ => String::new(),
        }
    }

    fn exchange(&mut self) -> CommandBody {
        let mut ends = Vec::<Replacement>::new();
        let mut own = Vec::new();
        let mut name = "ann".to_owned();
        for _ in 0..self.dice.pick(&[0, 1, 1, 1, 1, 2]).unwrap() {
            let Some((id, booking)) = self.some_booking() else { break };
            if ends.iter().any(|end| end.hold == id.as_bytes()) {
                continue;
            }
            let mut end = old(id, &self.some_places(&booking));
            end.revision = self.dice.pick(&[0, booking.revision]).unwrap();
            end.fence = self.dice.pick(&[0, booking.fence.get()]).unwrap();
            ends.push(end);
            own.extend(seats_of(&booking));
            name = booking.buyer.as_str().to_owned();
        }
        if !ends.is_empty() && self.dice.one_in(5) {
            let mut options = HoldOptions::default();
            as_exchange(&mut options, &ends);
            return self.part(hold_for("", "", Span::Whole, TTL_MS), options);
        }
        let mut options = self.options();
        let request = as_exchange(&mut options, &ends);
        request.is_rebooking = self.dice.one_in(6);
        if let Some(block) = self.some_block()
            && self.dice.one_in(2)
        {
            request.takes_blocked = true;
            own = block.places.seats().to_vec();
        }
        let hold = self.hold(&name, &own);
        self.part(hold, options)
    }

    fn part(&mut self, hold: CommandBody, options: HoldOptions) -> CommandBody {
        self.part_options = Some(options.clone());
        hold.with_options(options).unwrap()
    }

    /// Mostly one that can still be confirmed. The others get delayed steps.
    fn some_part(&mut self) -> Option<(HoldId, ExchangePart)> {
        let all = Vec::from_iter(self.parts.iter().map(|(id, part)| (*id, part.clone())));
        let mut live = all.clone();
        live.retain(|(id, _)| {
            self.rig.map().view().hold(*id).is_some_and(|it| it.state.can_expire())
        });
        if live.is_empty() || self.dice.one_in(6) {
            self.dice.pick(&all)
        } else {
            self.dice.pick(&live)
        }
    }

    fn bundle_step(&mut self) -> CommandBody {
        let Some((id, part)) = self.some_part() else { return self.exchange() };
        match (part.stage, self.dice.below(10)) {
            (_, 0) => abort(id),
            (Stage::Held, _) | (_, 1) => pin(id),
            (_, 2) => step(id, BundleAction::Commit),
            _ => confirm_part(id),
        }
    }

    fn change_part(&mut self) -> CommandBody {
        let Some((hold, _)) = self.some_part() else { return self.exchange() };
        match self.dice.below(7) {
            0 | 1 => pay(hold, 0),
            2 => CommandBody::Extend(Extend { hold, ttl_ms: 0 }),
            3 => release(hold),
            4 => step(hold, BundleAction::Begin(IntentKind::Release.into())),
            5 => CommandBody::ExpireNow(ExpireNow {
                hold: self.dice.pick(&[None, Some(hold)]).unwrap(),
            }),
            // The batch is rolled back.
            _ => self.batch([release(hold), confirm(id(1))]),
        }
    }

    fn batch(&mut self, bodies: [CommandBody; 2]) -> CommandBody {
        CommandBody::Batch(bodies.map(|body| self.rig.command(body)).into())
    }

    fn change_booking(&mut self) -> CommandBody {
        let Some((id, booking)) = self.some_booking() else { return self.sale() };
        match (self.dice.below(5), booking.segments.first()) {
            (0, _) => transfer(id, "dee"),
            (1 | 2, Some((legs, places))) => {
                let take = self.seats(*legs, places.seats(), places.count());
                swap(id, &self.names(places.seats()), &take)
            }
            _ => cancel(id, &self.some_places(&booking)),
        }
    }

    fn trade(&mut self) -> CommandBody {
        let mut party = || {
            let (id, booking) = self.some_booking()?;
            let seat = self.dice.pick(&seats_of(&booking))?;
            Some((id, self.names(&[seat])))
        };
        let Some(((first, own), (second, other))) = party().zip(party()) else {
            return self.sale();
        };
        self.batch([swap(first, &own, &other), swap(second, &other, &own)])
    }

    fn some_block(&mut self) -> Option<HoldView> {
        let mut blocks = self.rig.map().view().live();
        blocks.retain(|it| it.state == HoldState::Blocked);
        self.dice.pick(&blocks)
    }

    fn allocate(&mut self) -> CommandBody {
        let whole = self.rig.map().trip().whole();
        match self.dice.below(7) {
            0 | 1 => block(&self.seats(whole, &[], 2)),
            2 | 3 => unblock(self.some_block().map_or(id(1), |block| block.id), ""),
            4 => channel(self.dice.pick(&["floor=1", "second=2", "3A"]).unwrap()),
            _ => {
                let ride = self.ride();
                join(self.rig.index, |join| join.request.legs = Span::Legs(ride))
            }
        }
    }

    fn update(&mut self) -> CommandBody {
        let mut update = Update::default();
        match self.dice.below(14) {
            0..4 => update.layout = Some(layout(self.dice.below(6).saturating_sub(2))),
            4 | 5 => {
                let routes = ["ABCDE", "ABCDE", "ABC", "BCDE", "ABDE", "ABCXDE"];
                update.stops = Some(calls(self.dice.pick(&routes).unwrap()));
            }
            6 => {
                let is_open = self.dice.one_in(2);
                update.stop_patches = vec![stop_patch("B", |it| it.alighting = Some(is_open))];
            }
            7 => {
                let time = 2 * HOUR_MS + u64::from(self.dice.below(60_000));
                update.stop_patches = vec![stop_patch("B", |it| it.departure_ms = Some(time))];
            }
            8 | 9 => {
                let seat = self.dice.pick(self.rig.map().layout().seats()).unwrap().name;
                update.block = Some(new_block(&seat));
            }
            10 => update.unblock = Vec::from_iter(self.some_block().map(|block| block.id)),
            11 => update.other_zones = vec![other_zone("", "floor")],
            12 => update.departed_stops = Some(self.dice.below(4)),
            _ => {
                let (rules, policy) = update.rules.insert(Default::default());
                rules.max_seats_per_buyer = self.dice.pick(&[0, 3, 5]).unwrap();
                policy.no_single_gaps = self.dice.one_in(2);
            }
        }
        match self.dice.below(8) {
            0 => {}
            1 => update.force = true,
            _ => update.displace = true,
        }
        Manage::Update(Box::new(update)).into()
    }
}

fn seats_of(booking: &Booking) -> Vec<SeatNo> {
    booking.segments.iter().flat_map(|(_, places)| places.seats()).copied().collect()
}

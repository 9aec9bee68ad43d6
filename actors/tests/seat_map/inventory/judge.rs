//! Compares the outcome of a new command with the brute-force answer.
//!
//! Selection rules and fare classes are checked last, so a command that fails for an earlier reason
//! is left to `crate::reference`.

use proto::ids::{HoldId, Legs, SeatNo};
use seatgrid_actors::seat_map::*;

use super::scene::{Record, Sale, Scene, ZoneCounts};
use super::world::{World, code};
use crate::venue::*;

fn rejection(outcome: &Outcome) -> &Rejection {
    let Err(Refusal::Rejected(rejection)) = outcome else { panic!("not a rejection") };
    rejection
}

fn ride(span: Span) -> Legs {
    let Span::Legs(legs) = span else { panic!("every request names its legs") };
    legs
}

fn numbers(seats: &Seats) -> &[SeatNo] {
    let Seats::Numbers(numbers) = seats else { panic!("every request has numbers") };
    numbers
}

fn target(body: &CommandBody) -> Option<HoldId> {
    match (body, body.manage()) {
        (CommandBody::Confirm(Confirm { hold, .. }), _)
        | (CommandBody::Release(Release { hold }), _)
        | (CommandBody::Cancel(Cancel { hold, .. }), _)
        | (CommandBody::Swap(Swap { hold, .. }), _)
        | (_, Some(Manage::Transfer(Transfer { hold, .. }))) => Some(*hold),
        _ => None,
    }
}

impl World {
    pub(crate) fn judge(&self, command: &Command, outcome: &Outcome, [before, after]: [&Scene; 2]) {
        let options = &self.options_of(command);
        let result = code(outcome);
        let reached_rules = ["OK", "SELECTION_RULE", "CLASS_CLOSED"].contains(&result);
        let granted = after.records.get(&command.id.into());
        match command.body.base() {
            CommandBody::Hold(hold) if reached_rules => {
                let sale = before.sale(options, ride(hold.legs));
                let seats = numbers(&hold.seats);
                if self.judge_rules(sale, seats, outcome) {
                    self.judge_class(sale, &Places::Seats(seats.into()), outcome, granted);
                } else {
                    self.try_alternatives(sale, outcome, |seats| {
                        let again = CommandBody::Hold(Hold { seats, ..hold.clone() });
                        with(again, |new| new.clone_from(options))
                    });
                }
            }
            CommandBody::HoldQuantity(hold) if reached_rules => {
                let zone = before.open.layout.find_zone("floor").unwrap();
                let places = Places::Quantity { zone, count: hold.quantity };
                self.judge_class(before.sale(options, ride(hold.legs)), &places, outcome, granted);
            }
            CommandBody::HoldBest(best)
                if reached_rules || ["INSUFFICIENT_STOCK", "NOT_ADJACENT"].contains(&result) =>
            {
                let sale = before.sale(options, ride(best.legs));
                match granted {
                    Some(record) => self.judge_best(sale, best, record),
                    None => self.judge_no_seats(sale, best, outcome),
                }
            }
            CommandBody::Swap(_) if reached_rules && options.override_rules => {
                assert_eq!(result, "OK")
            }
            CommandBody::Swap(swap) if reached_rules => self.judge_swap(before, swap, outcome),
            CommandBody::Confirm(confirm) if ["OK", "HOLD_LOST"].contains(&result) => {
                self.judge_late_confirm(before, confirm.hold, outcome);
            }
            _ => {}
        }
        self.note_combinations(&command.body, outcome, [before, after]);
    }

    /// Returns whether the rules accept the seats.
    fn judge_rules(&self, sale: Sale<'_>, seats: &[SeatNo], outcome: &Outcome) -> bool {
        let divides = sale.divides_unit(seats);
        let gap = sale.leaves_avoidable_gap(seats);
        assert_eq!(code(outcome) == "SELECTION_RULE", divides || gap);
        self.note("rules: divided unit", divides);
        self.note("rules: single gap", gap && !divides);
        if outcome.is_ok() {
            let mut strict = HoldOptions::default();
            strict.channel.clone_from(&sale.options.channel);
            let strict = Sale { options: &strict, ..sale };
            let is_avoidable = strict.leaves_avoidable_gap(seats);
            let is_gap = sale.scene.policy.no_single_gaps && strict.isolates(seats);
            self.note("rules: unavoidable gap", is_gap && !is_avoidable);
            self.note("rules: overridden", is_avoidable || strict.divides_unit(seats));
            let units = sale.scene.open.layout.units();
            let size = |unit| units.iter().filter(|&&other| other == unit).count();
            let is_reduced = |unit| unit != 0 && sale.unit_seats(unit).len() < size(unit);
            let is_reduced = seats.iter().any(|&seat| is_reduced(sale.unit(seat)));
            self.note("rules: unit without its blocked seat", is_reduced);
        }
        !divides && !gap
    }

    /// The alternatives are free and pass the rules. A class or a quota may still refuse them.
    fn try_alternatives(
        &self,
        sale: Sale<'_>,
        outcome: &Outcome,
        again: impl FnOnce(Seats) -> CommandBody,
    ) {
        let Rejection { alternatives, message, .. } = rejection(outcome);
        if alternatives.is_empty() {
            let is_move = !sale.given.is_empty() && message.contains("the party can move");
            return assert!(
                is_move || message.contains("table"),
                "an avoidable gap has an alternative"
            );
        }
        let layout = &sale.scene.open.layout;
        let seats: Vec<_> = alternatives.iter().map(|one| layout.find_seat(one).unwrap()).collect();
        assert!(seats.iter().all(|&seat| sale.can_take(seat)));
        assert!(!sale.divides_unit(&seats) && !sale.leaves_avoidable_gap(&seats));
        let result = code(&self.venue.clone().run(again(Seats::Numbers(seats.into()))));
        assert!(["OK", "CLASS_CLOSED", "INSUFFICIENT_STOCK"].contains(&result), "{result}");
        self.note("rules: alternatives accepted", result == "OK");
    }

    fn judge_class(
        &self,
        sale: Sale<'_>,
        places: &Places,
        outcome: &Outcome,
        new: Option<&Record>,
    ) {
        let scene = sale.scene;
        let zones = &sale.scene.zones_of(places);
        let expected = scene.class_for(sale.options, sale.legs, zones).map(|(_, name)| name);
        assert_eq!(new.map(|record| record.options.fare_class.clone()), expected);
        if let Some(name) = expected {
            let is_dearer = scene.classes.0.iter().any(|other| {
                other.share(zones) > 0 && scene.entries(&name).all(|own| other.rank < own.rank)
            });
            let is_chosen = sale.options.cheapest_class;
            return self.note("class: the cheapest is not the first", is_chosen && is_dearer);
        }
        let next = scene.cheapest(sale.legs, zones).map_or("", |entry| &entry.name);
        let Rejection { next_class, requested, .. } = rejection(outcome);
        assert_eq!((&**next_class, *requested), (next, places.count()));
        self.note("class: closed, with a next one", !next.is_empty());
        self.note("class: closed, without a next one", next.is_empty());
        let has_places =
            scene.may_exchange(&sale.options.fare_class, sale.legs, [zones, &ZoneCounts::new()]);
        self.note("class: closed by its window", has_places);
    }

    fn judge_best(&self, sale: Sale<'_>, best: &HoldBest, record: &Record) {
        let zones = sale.zones(best);
        let open = || zones.iter().filter_map(|(zone, class)| Some((*zone, class.as_ref()?)));
        let zone = sale.scene.zone_of(record.hold.places.seats()[0]);
        let (_, (rank, class)) = open().find(|(open, _)| *open == zone).expect("the class is open");
        assert_eq!(*class, record.options.fare_class);
        let whole = open().filter(|(zone, _)| sale.fits(*zone, best)).map(|(_, (rank, _))| rank);
        let mut parts: Vec<_> = record.segments.iter().map(|one| (&*one.seats, one.legs)).collect();
        if parts.is_empty() {
            assert_eq!(whole.min(), Some(rank));
            parts.push((record.hold.places.seats(), record.hold.legs));
            self.note("split: not needed", sale.options.split_seats);
            self.note("rules: best seats in a unit", parts[0].0.iter().any(|&s| sale.unit(s) != 0));
        } else {
            assert!(sale.options.split_seats && whole.count() == 0);
            let fewest = open().filter_map(|(zone, _)| sale.fewest_segments(zone, best)).min();
            assert_eq!(Some(parts.len()), fewest);
            self.note("split: one change", parts.len() == 2);
            self.note("split: several changes", parts.len() > 2);
            self.note("split: with a class", !class.is_empty());
        }
        assert_eq!(legs(parts[0].1.from(), parts[parts.len() - 1].1.to()), sale.legs);
        for (seats, legs) in parts {
            let sale = Sale { legs, ..sale };
            assert_eq!(seats.len(), best.quantity as usize);
            assert!(seats.iter().all(|&seat| sale.can_take(seat)));
            assert!(!sale.divides_unit(seats) && !sale.leaves_avoidable_gap(seats));
        }
    }

    fn judge_no_seats(&self, sale: Sale<'_>, best: &HoldBest, outcome: &Outcome) {
        let mut closed = Vec::new();
        for (zone, class) in sale.zones(best) {
            if class.is_some() {
                assert!(!sale.fits(zone, best), "{zone:?} has seats");
                assert!(!sale.options.split_seats || sale.fewest_segments(zone, best).is_none());
            } else if sale.has_room(zone, best.quantity) {
                closed.push(sale.scene.zones_of(&Places::Quantity { zone, count: best.quantity }));
            }
        }
        assert_eq!(code(outcome) == "CLASS_CLOSED", !closed.is_empty());
        if !closed.is_empty() {
            let next = closed.iter().filter_map(|places| sale.scene.cheapest(sale.legs, places));
            let next = next.min_by_key(|entry| entry.rank).map_or("", |entry| &entry.name);
            assert_eq!(rejection(outcome).next_class, next);
            self.note("class: closed for best seats", true);
        } else if code(outcome) == "SELECTION_RULE" {
            let buyer = best.buyer.clone();
            let legs = best.legs;
            let ttl_ms = best.ttl_ms;
            self.try_alternatives(sale, outcome, |seats| {
                let hold = CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms });
                with(hold, |new| new.channel.clone_from(&sale.options.channel))
            });
        }
    }

    fn judge_swap(&self, scene: &Scene, swap: &Swap, outcome: &Outcome) {
        let Record { hold, options: own, .. } = &scene.records[&swap.hold];
        // A seat in both lists stays, and the rules judge only the others.
        let [give, take] = [&swap.give, &swap.take].map(numbers);
        let given = &Vec::from_iter(give.iter().copied().filter(|seat| !take.contains(seat)))[..];
        let taken = &Vec::from_iter(take.iter().copied().filter(|seat| !give.contains(seat)))[..];
        let kept = hold.places.seats().iter().copied().filter(|seat| !given.contains(seat));
        let kept = &kept.collect::<Vec<_>>();
        let mut options = HoldOptions::default();
        options.channel.clone_from(&own.channel);
        let sale = Sale { kept, given, ..scene.sale(&options, hold.legs) };
        if !self.judge_rules(sale, taken, outcome) {
            self.note("rules: refuse a swap", true);
            let net = Swap { give: Seats::Numbers(given.into()), ..swap.clone() };
            let again = |take| CommandBody::Swap(Swap { take, ..net.clone() });
            return self.try_alternatives(sale, outcome, again);
        }
        let places = [taken, given].map(|seats| scene.zones_of(&Places::Seats(seats.into())));
        let is_allowed = scene.entries(&own.fare_class).next().is_none()
            || scene.may_exchange(&own.fare_class, hold.legs, places.each_ref());
        assert_eq!(outcome.is_ok(), is_allowed);
        self.note("class: refuses a swap", !is_allowed);
    }

    /// Judges holds that have expired since the last update. Channels can only refuse more.
    fn judge_late_confirm(&self, scene: &Scene, id: HoldId, outcome: &Outcome) {
        let Some(first) = self.known.get(&id).filter(|_| !scene.records.contains_key(&id)) else {
            return;
        };
        let later = first.segments.iter().skip(1).map(|segment| &self.known[&segment.hold]);
        let mut is_free = true;
        let mut is_open = true;
        let class = &first.options.fare_class;
        let has_class = scene.entries(class).next().is_some();
        for Record { hold, options, zones, .. } in [first].into_iter().chain(later) {
            let sale = scene.sale(options, hold.legs);
            let has_room = |(zone, count): (&String, &u32)| {
                sale.has_room(scene.open.layout.find_zone(zone).unwrap(), *count)
            };
            is_free &= hold.places.seats().iter().all(|&seat| sale.can_take(seat))
                && zones.iter().all(has_room);
            is_open &=
                !has_class || scene.may_exchange(class, hold.legs, [zones, &ZoneCounts::new()]);
        }
        // A displaced hold that lacks places is not sold late, because its buyer was never told.
        let lacks_places = first.options.sold_ride().is_some_and(|ride| !ride.missing.is_empty());
        is_free &= !lacks_places;
        assert_eq!(outcome.is_ok(), is_free && is_open, "{:?}: {outcome:?}", first.hold);
        self.note("class: refuses a late confirm", is_free && !is_open);
        self.note("class: allows a late confirm", has_class && outcome.is_ok());
        self.note("split: reacquired", !first.segments.is_empty() && outcome.is_ok());
    }

    fn note_combinations(&self, body: &CommandBody, outcome: &Outcome, scenes: [&Scene; 2]) {
        let [before, after] = scenes;
        let record = |body| before.records.get(&target(body)?);
        let is_split = |body| record(body).is_some_and(|record| !record.segments.is_empty());
        self.note("split: not supported", is_split(body) && code(outcome) == "NOT_SUPPORTED");
        match (body, body.manage(), outcome) {
            (CommandBody::Batch(commands), ..) => {
                self.note("split: in a batch", is_split(&commands[0].body) && outcome.is_ok());
                if let Err(Refusal::InBatch { place: 1.., .. }) = outcome {
                    self.note("split: in a refused batch", is_split(&commands[0].body));
                    let holds = |scene: &Scene| -> Vec<_> {
                        scene.records.values().map(|record| record.hold.clone()).collect()
                    };
                    assert_eq!(holds(before), holds(after));
                }
            }
            (_, _, Ok(Reply::Cancelled { left: 1.., .. })) => {
                let class = &record(body).unwrap().options.fare_class;
                self.note("class: partly cancelled", before.entries(class).next().is_some());
            }
            (_, Some(Manage::SetClasses(_)), _) => {
                self.note("class: several changed", outcome.is_ok());
                self.note("class: several refused", outcome.is_err());
            }
            (_, Some(Manage::Transfer(_)), Ok(_)) => {
                self.note("split: transferred", is_split(body))
            }
            (_, Some(Manage::Update(_)), Ok(_)) => {
                for (id, was) in &before.records {
                    let is_split = !was.segments.is_empty();
                    let is_moved = after.records.get(id).is_some_and(|is| is.hold != was.hold);
                    let is_ended = !after.records.contains_key(id);
                    self.note("split: moved by an update", is_split && is_moved);
                    self.note("split: ended by an update", is_split && is_ended);
                    self.note("part: moved while pinned", self.is_pinned(*id) && is_moved);
                }
            }
            _ => {}
        }
    }
}

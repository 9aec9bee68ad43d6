//! The sales and management commands of a history. The numbers in `uses` are the cluster version
//! that brought the feature, and how rare it is.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::history::History;
use crate::venue::commands::*;

const CLASSES: [&str; 2] = ["saver", "flex"];

impl History {
    pub(super) fn next_body(&mut self) -> CommandBody {
        if self.uses("update", 3, 9) {
            self.update()
        } else if self.uses("class", 4, 20) {
            Manage::SetClass(self.class_update()).into()
        } else if self.uses("several classes", 5, 50) {
            let mut all = ClassChanges::default();
            all.changes = vec![self.class_update(), self.class_update()];
            all.replace = self.dice.one_in(3);
            Manage::SetClasses(all).into()
        } else if !self.parts.is_empty() && self.uses("bundle step", 4, 10) {
            self.bundle_step()
        } else if self.uses("channel", 3, 40) {
            channel(&self.seats(2))
        } else if self.uses("transfer", 3, 30) {
            transfer(self.earlier(), "bob")
        } else if self.uses("waitlist", 3, 20) {
            let (number, request) = (self.index, self.party());
            self.ids.push(entry_id(number));
            join(number, |join| join.request = request)
        } else if self.uses("batch", 1, 15) {
            let parts = [self.change(), CommandBody::HoldBest(self.party())];
            CommandBody::Batch(parts.into_iter().map(|part| self.command(part)).collect())
        } else if self.uses("forget", 1, 50) {
            CommandBody::Forget { before: Timestamp::from_unix_ms(self.now.as_unix_ms() / 2) }
        } else if self.dice.one_in(2) {
            self.hold()
        } else {
            self.change()
        }
    }

    pub(super) fn cancel_trip(&mut self) -> CommandBody {
        if self.uses("cancel a trip that never left", 7, 3) {
            Manage::CancelNotDeparted(TripGuard::default()).into()
        } else if self.uses("guarded cancellation", 4, 2) {
            let mut guard = TripGuard::default();
            guard.version = Some(self.map.version());
            Manage::CancelTripIf(guard).into()
        } else {
            Manage::CancelTrip.into()
        }
    }

    /// The names of up to `count` seats with consecutive numbers.
    fn seats(&mut self, count: usize) -> String {
        let seats = self.map.layout().seats();
        let first = self.dice.below(seats.len() as u32) as usize;
        seats[first..].iter().take(count).map(|seat| format!("{} ", seat.name)).collect()
    }

    fn ride(&mut self) -> Span {
        let count = u32::from(self.map.trip().leg_count());
        let [a, b] = [(); 2].map(|()| self.dice.below(count) as u16);
        Span::Legs(legs(a.min(b), a.max(b) + 1))
    }

    fn earlier(&mut self) -> HoldId {
        let back = self.dice.below(self.ids.len().min(6) as u32) as usize;
        self.ids[self.ids.len() - 1 - back]
    }

    fn party(&mut self) -> HoldBest {
        let CommandBody::HoldBest(mut party) = best(1, Attributes::NONE) else { unreachable!() };
        party.buyer = buyer(self.dice.pick(&["ann", "bob", "cem"]));
        party.quantity = self.dice.pick(&[1, 1, 2, 2, 3, 5]);
        party.adjacent = self.dice.pick(&[Adjacent::Required, Adjacent::Preferred]);
        party.legs = self.ride();
        if self.uses("another normal form", 3, 8) {
            party.zone = Some(ZoneRef::Name("cafe\u{301}".into()));
        }
        party
    }

    fn hold(&mut self) -> CommandBody {
        let mut party = self.party();
        let mut conditions = Conditions::default();
        if self.uses("named stops", 4, 5) {
            party.legs = Span::Whole;
            conditions.from_stop = self.dice.pick(&["A", "A", "B"]).into();
            conditions.to_stop = self.dice.pick(&["C", "D"]).into();
        }
        if self.uses("names id", 6, 5) {
            conditions.if_names = self.map.trip().names_id() ^ u64::from(self.dice.one_in(4));
        }
        let mut options = self.options();
        let hold = match self.dice.below(5) {
            0 | 1 => hold_for("ann", &self.seats(party.quantity as usize), party.legs, 0),
            2 => hold_for("bob", "2", party.legs, 0),
            _ => {
                options.split_seats = options.bundle.is_none() && self.uses("split seats", 4, 2);
                CommandBody::HoldBest(party)
            }
        };
        hold.with_options(options).unwrap().with_conditions(conditions).unwrap()
    }

    fn options(&mut self) -> HoldOptions {
        let mut options = HoldOptions::default();
        if self.uses("reference", 2, 4) {
            options.reference = format!("order {}", self.index);
        }
        if self.uses("sale by a channel", 3, 12) {
            options.channel = "agent".into();
        }
        if self.uses("entitlements", 3, 4) {
            options.entitlements = Attributes::KEPT.bits();
        }
        if self.uses("sale in a class", 4, 6) {
            options.fare_class = self.dice.pick(&CLASSES).into();
        } else {
            options.cheapest_class = self.uses("cheapest class", 4, 6);
        }
        options.after_departure = self.uses("after departure", 4, 5);
        options.override_rules = self.uses("override rules", 4, 10);
        options.after_close = self.uses("after close", 5, 4);
        options.override_buyer_limit = self.uses("override buyer limit", 5, 8);
        if self.uses("bundle part", 4, 6) {
            as_part(&mut options);
            if self.uses("bundle links", 5, 2) {
                options.bundle.as_mut().unwrap().links = Some(links());
            }
        }
        options
    }

    /// A command on an earlier hold, or a block. It can be part of a batch.
    fn change(&mut self) -> CommandBody {
        let hold = self.earlier();
        let first = self.map.view().hold(hold).and_then(|it| it.places.seats().first().copied());
        let own = first.and_then(|seat| self.map.layout().seat(seat));
        let own = own.map(|seat| seat.name.to_string()).unwrap_or_default();
        match self.dice.below(20) {
            0..5 => confirm(hold),
            5..8 => reacquire(hold),
            8 | 9 => pay(hold, 0),
            10 => CommandBody::Extend(Extend { hold, ttl_ms: 0 }),
            11 => release(hold),
            12 | 13 => cancel(hold, self.dice.pick(&["", own.as_str()])),
            14..17 => {
                let body = swap(hold, &own, &self.seats(1));
                let overrides = self.uses("swap that overrides rules", 5, 4);
                with(body, |options| options.override_rules = overrides)
            }
            17 => block(&self.seats(1)),
            18 => unblock(hold, ""),
            _ if self.dice.one_in(8) => CommandBody::Freeze,
            _ => CommandBody::Thaw,
        }
    }

    fn class_update(&mut self) -> ClassUpdate {
        let mut update = ClassUpdate::default();
        update.name = self.dice.pick(&CLASSES).into();
        update.zone = self.dice.pick(&["", "", "front"]).into();
        update.limit = Some(self.dice.below(10));
        update.nested = Some(self.dice.one_in(2));
        if self.uses("limit on some legs", 4, 3) {
            update.from_stop = self.dice.below(2);
            update.to_stop = update.from_stop + 1;
        }
        if self.uses("closed class", 5, 3) {
            update.closed = Some(self.dice.one_in(2));
        }
        update
    }

    fn bundle_step(&mut self) -> CommandBody {
        let part = self.dice.pick(&self.parts[self.parts.len().saturating_sub(2)..]);
        let action = if self.uses("intent", 5, 5) {
            let intent = self.dice.pick(&[IntentKind::Release, IntentKind::Cancel]).into();
            if self.dice.one_in(3) {
                BundleAction::End(intent)
            } else {
                BundleAction::Begin(intent)
            }
        } else if self.uses("link", 5, 8) {
            let mut links = links();
            links.add("later");
            BundleAction::Link(links)
        } else if self.uses("suspend", 5, 8) {
            BundleAction::Suspend
        } else {
            match self.dice.below(8) {
                0..3 => BundleAction::Pin(Some(LatePolicy::Reacquire)),
                3 | 4 => BundleAction::Commit,
                5 | 6 => BundleAction::Confirm,
                _ => BundleAction::Abort { failure: vec![7], failed_to_confirm: true },
            }
        };
        step(part, action)
    }
}

fn links() -> BundleLinks {
    BundleLinks::new(&["lead".to_owned(), "trip".to_owned()], Some(String::new()))
}

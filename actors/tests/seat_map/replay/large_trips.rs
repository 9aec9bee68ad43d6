//! Seeded logs must lead to the states that release 88ac380 reached, whatever indexes and shortcuts
//! this build uses. The trips are larger than those of the model test, and every choice of seats
//! counts.

use std::sync::Arc;

use super::Dice;
use crate::store::Store;
use crate::venue::*;
use proto::ids::{HoldId, ZoneNo};
use seatgrid_actors::seat_map::*;

/// Random commands.
struct Workload {
    dice: Dice,
    seats: u32,
    legs: u16,
    /// Ids of holds, blocks and waiting parties.
    ids: Vec<HoldId>,
}

impl Workload {
    fn attributes(&mut self, one_in: u32) -> Attributes {
        use Attributes as A;
        let all = [A::WINDOW, A::WINDOW, A::TABLE, A::ACCESSIBLE, A::COMPANION, A::KEPT];
        if self.dice.below(one_in) == 0 { self.dice.pick(&all) } else { A::NONE }
    }

    fn layout(&mut self) -> (LayoutSpec, Vec<u16>) {
        let mut spec = with_floor(hall(self.seats, self.dice.pick(&[1, 3, 4, 12, 90]), 2), 12);
        let one_in = self.dice.pick(&[3, 12, 1000]);
        for seat in &mut spec.seats {
            seat.attributes = self.attributes(one_in);
            seat.deck = u8::from(self.dice.below(one_in) == 0);
            if self.dice.below(one_in * 3) == 0 {
                seat.zone = ZoneNo::new(0);
            }
        }
        for place in spec.rows.iter_mut().flatten() {
            place.take_if(|_| self.dice.below(one_in * 3) == 0);
        }
        match self.dice.below(5) {
            0 => spec.rows.reverse(),
            1 => spec.rows.iter_mut().for_each(|row| row.reverse()),
            _ => {}
        }
        let (lowest, spread) = self.dice.pick(&[(0, 1), (0, 1), (2, 1), (0, 4), (1, 50)]);
        (spec, (0..self.seats).map(|_| (lowest + self.dice.below(spread)) as u16).collect())
    }

    fn party(&mut self, Join { request, options, .. }: &mut Join) {
        request.buyer = buyer(&format!("b{}", self.dice.below(12)));
        request.quantity = self.dice.pick(&[1, 1, 2, 2, 2, 3, 5, 9, 70]);
        let zone = self.dice.pick(&[None, None, None, Some("z0"), Some("z1"), Some("floor")]);
        request.zone = zone.map(|name| ZoneRef::Name(name.into()));
        [request.required, request.wanted, request.avoided] = [6, 3, 9].map(|n| self.attributes(n));
        request.adjacent = self.dice.pick(&[Adjacent::Required, Adjacent::Preferred]);
        if self.dice.below(2) == 0 {
            let [a, b] = [(); 2].map(|()| self.dice.below(self.legs.into()) as u16);
            request.legs = Span::Legs(legs(a.min(b), a.max(b) + 1));
        }
        request.ttl_ms = self.dice.pick(&[60_000, 0, HOUR_MS]);
        options.channel = self.dice.pick(&["", "", "", "", "c0", "c1"]).into();
        options.entitlements = self.dice.pick(&[0, Attributes::KEPT.bits()]);
    }

    fn places(&mut self) -> String {
        let first = self.dice.below(self.seats);
        let count = self.dice.pick(&[1, 1, 2, 4, 80]);
        names((first..self.seats).step_by(self.dice.pick(&[1, 2])).take(count))
    }

    fn earlier(&mut self) -> HoldId {
        let back = self.dice.below(self.ids.len().min(40) as u32) as usize;
        self.ids[self.ids.len() - 1 - back]
    }

    /// A command that can be part of a batch.
    fn sale(&mut self, map: &SeatMap) -> CommandBody {
        let id = self.earlier();
        let own = map.view().hold(id).and_then(|hold| hold.places.seats().first().copied());
        let own = names(own.map(|seat| seat.get()));
        match self.dice.below(64) {
            0..20 => {
                let body = join(0, |join| self.party(join));
                let Some(Manage::JoinWaitlist(join)) = body.manage().cloned() else { panic!() };
                CommandBody::HoldBest(join.request).with_options(join.options).unwrap()
            }
            20..26 => {
                hold_for(&format!("b{}", self.dice.below(12)), &self.places(), Span::Whole, 0)
            }
            26..38 => release(id),
            38..44 => reacquire(id),
            44..48 => cancel(id, &own),
            48..52 => swap(id, &own, &names([self.dice.below(self.seats)])),
            52..54 => block(&self.places()),
            54..57 => unblock(id, self.dice.pick(&["", &own])),
            57 => pay(id, 0),
            58 => {
                CommandBody::ExpireNow(ExpireNow { hold: (self.dice.below(4) > 0).then_some(id) })
            }
            59 => CommandBody::Freeze,
            _ => CommandBody::Thaw,
        }
    }

    fn management(&mut self) -> CommandBody {
        match self.dice.below(40) {
            0 => nth_channel(self.dice.below(2), &self.places()),
            1 => nth_channel(self.dice.below(2), self.dice.pick(&["z0=3", "z1=6", "floor=4", ""])),
            2 => rules(|rules, policy| {
                rules.max_seats_per_buyer = self.dice.pick(&[0, 0, 6, 20]);
                rules.max_seats_per_hold = self.dice.pick(&[4, 100, 100]);
                policy.companion_needs_accessible = self.dice.below(3) > 0;
                policy.close_at_departure = self.dice.below(4) == 0;
                policy.entitlements = self.dice.pick(&[0, Attributes::KEPT.bits()]);
            }),
            3 if self.dice.below(3) == 0 => {
                let (spec, ranks) = self.layout();
                let layout = Arc::new(Layout::ranked(spec, ranks).unwrap());
                forced(&update(|update| update.layout = Some(layout)))
            }
            3 => forced(&capacity(8 + self.dice.below(8))),
            4 => transfer(self.earlier(), "b0"),
            5..8 => Manage::LeaveWaitlist(self.earlier()).into(),
            _ => {
                let number = self.ids.len() as u64;
                self.ids.push(entry_id(number));
                join(number, |join| self.party(join))
            }
        }
    }
}

/// The digest of the final state, which includes the outcome of every command.
fn replay(seed: u64, version: ClusterVersion) -> u64 {
    let mut work = Workload { dice: Dice(seed), seats: 0, legs: 0, ids: vec![id(2)] };
    work.seats = work.dice.pick(&[16, 40, 40, 150, 150, 2500]);
    work.legs = work.dice.pick(&[1, 3, 7, 150]);
    let (spec, ranks) = work.layout();
    let store = Arc::<Store>::default();
    let mut venue = Venue::ranked(spec, ranks, work.legs);
    for step in 0..500 {
        venue.now = venue.now.plus_ms(work.dice.below(20_000).into());
        let body = match work.dice.below(10) {
            0..4 if version >= ClusterVersion::V3 => work.management(),
            4 | 5 => {
                let parts: Vec<_> =
                    (0..2 + work.dice.below(3)).map(|_| work.sale(&venue.map)).collect();
                venue.batch(parts)
            }
            _ => work.sale(&venue.map),
        };
        if step % 100 == 0 || matches!(body.manage(), Some(Manage::Update(_))) {
            invariants::check(&venue.map).unwrap();
            let restored = store.restored(&venue.map);
            if work.dice.below(2) == 0 {
                venue.map = restored;
            }
        }
        venue.map.configure(version.into());
        let command = venue.command(body);
        if let Ok(Reply::Held(_) | Reply::Blocked { .. }) = venue.apply(&command) {
            work.ids.push(command.id.into());
        }
    }
    venue.map.digest()
}

fn digest(seeds: u64, version: ClusterVersion) -> u64 {
    (0..seeds).fold(0, |all, seed| all ^ replay(seed, version))
}

#[test]
fn version_2_logs_reach_the_released_states() {
    assert_eq!(digest(50, ClusterVersion::V2), 2611679066988372065);
}

#[test]
fn version_3_logs_reach_the_released_states() {
    assert_eq!(digest(300, ClusterVersion::V3), 15790715788855931075);
}

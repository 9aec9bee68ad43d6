//! Exchanges, trades and pauses of the sale, as one trip sees them.

use proto::ids::HoldId;
use seatgrid_actors::seat_map::ChangeKind::*;
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::exchanges::commands::*;
use crate::layouts::rows;
use crate::venue::commands::*;

fn row(seats: &str) -> Trip {
    let mut trip = Trip::new(rows([seats]));
    trip.settings.version = ClusterVersion::V8;
    trip
}

impl Trip {
    /// Holds a part and takes it through the steps of a confirm.
    #[track_caller]
    fn exchange(&mut self, body: CommandBody) -> HoldId {
        let part = self.ok(body);
        self.ok(pin(part));
        self.ok(confirm_part(part));
        part
    }

    fn states<const N: usize>(&self, ids: [HoldId; N]) -> [HoldState; N] {
        ids.map(|id| self.get(id).state)
    }

    fn trade(&mut self, swaps: [CommandBody; 2]) -> Outcome {
        let commands = swaps.map(|body| self.command(body));
        self.run(CommandBody::Batch(commands.into()))
    }
}

/// A trip with a pause and parts of every form and stage, and the commands that have made it.
pub(super) fn fixture() -> (Trip, Vec<(&'static str, Command)>) {
    let mut trip = row("A B C D E");
    let [short, pair] = [hold_on("A", 0, 1), hold("B C")].map(|body| trip.book(body));
    let standing = trip.book(hold("3"));
    trip.ok(block("E"));
    let mut guarded = old(pair, "C");
    guarded.fence = trip.get(pair).fence.get();
    guarded.revision = trip.map.hold_details(pair).unwrap().revision;
    let rebooking = with(hold("E"), |options| {
        let exchange = as_exchange(options, &[guarded]);
        exchange.is_rebooking = true;
        exchange.takes_blocked = true;
    });
    let ending = with(hold(""), |options| {
        as_exchange(options, &[old(standing, "2")]);
        let mark = options.bundle.as_mut().unwrap();
        mark.links = Some(BundleLinks::new(&["lead".into()], None).with_ending(&["trip".into()]));
    });
    let commands = [
        ("exchange-sharing", exchange(hold("A"), &[old(short, "")])),
        ("exchange-rebooking", rebooking),
        ("exchange-ending", ending),
        ("pause-sales", pause(9, 4_000)),
    ];
    let commands = commands.map(|(name, body)| (name, trip.command(body))).to_vec();
    commands.iter().for_each(|(_, command)| drop(trip.send(command).unwrap()));
    let [sharing, rebooked] = [0, 1].map(|index| commands[index].1.id.into());
    for body in [pin(sharing), pin(rebooked), confirm_part(rebooked)] {
        trip.ok(body);
    }
    (trip, commands)
}

#[test]
fn of_two_exchanges_of_one_booking_only_one_succeeds() {
    let mut trip = row("A B C");
    let booking = trip.book(hold("A"));
    let [first, second] = ["B", "C"].map(|it| trip.ok(exchange(hold(it), &[old(booking, "")])));
    trip.ok(pin(first));
    trip.refuses(pin(second), "VERSION_MISMATCH");
    trip.refuses(cancel(booking, ""), "PINNED");
    trip.ok(confirm_part(first));
    assert_eq!(trip.changes, [Cancelled, Confirmed]);
    trip.refuses(pin(second), "HOLD_CANCELLED");
    trip.ok(abort(second));
    let expected = [HoldState::Cancelled, HoldState::Sold, HoldState::Released];
    assert_eq!(trip.states([booking, first, second]), expected);
}

#[test]
fn a_ride_is_extended_on_its_own_seat() {
    let mut trip = row("A");
    let short = trip.book(hold_on("A", 0, 1));
    let abandoned = trip.ok(exchange(hold("A"), &[old(short, "")]));
    trip.refuses(hold_on("A", 1, 2), "SEAT_TAKEN");
    trip.ok(abort(abandoned));
    assert_eq!((trip.get(short).state, &trip.changes[..]), (HoldState::Sold, &[Released][..]));

    let long = trip.exchange(exchange(hold("A"), &[old(short, "")]));
    assert_eq!(trip.changes, [Released, Cancelled, Held, Confirmed]);
    assert_eq!(trip.states([short, long]), [HoldState::Cancelled, HoldState::Sold]);
    assert_eq!((trip.places(long), trip.get(long).legs), ("A".into(), legs(0, 2)));
}

#[test]
fn limits_count_the_net_effect() {
    let mut trip = row("A B C D");
    trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 2));
    trip.ok(class("saver", 2, |_| ()));
    let pair = trip.book(in_class("saver", hold("A B")));
    let saver = |seats: &str, given: &str| {
        with(hold(seats), |options| {
            options.fare_class = "saver".into();
            as_exchange(options, &[old(pair, given)]);
        })
    };
    trip.refuses(saver("C D", "A"), "MAX_PER_BUYER_EXCEEDED");
    let new = trip.exchange(saver("B C", ""));
    assert_eq!(trip.places(new), "B C");
    trip.refuses(in_class("saver", hold_for("bob", "A", Span::Whole, 0)), "CLASS_CLOSED");
}

#[test]
fn a_kept_place_cannot_enter_a_quota() {
    let mut trip = row("A B C D");
    let public = trip.book(hold_on("A", 0, 1));
    let zone = trip.map.layout().zones()[0].name.to_string();
    trip.ok(channel(&format!("{zone}=1")));
    let by_agent = |seats: &str, booking: HoldId| {
        with(hold(seats), |options| {
            options.channel = "agent".into();
            as_exchange(options, &[old(booking, "")]);
        })
    };
    trip.refuses(by_agent("A", public), "NOT_SUPPORTED");
    let moved = trip.exchange(by_agent("B", public));
    let kept = trip.exchange(by_agent("B", moved));
    assert_eq!(trip.places(kept), "B");
    assert_eq!(Vec::from_iter(trip.map.channels().map(|(_, used)| used)), [1]);
}

#[test]
fn a_standing_passenger_on_board_gets_a_seat() {
    let mut trip = row("A");
    let standing = trip.book(hold("1"));
    trip.now_ms = HOUR_MS + 1;
    let seated = trip.exchange(with(hold("A"), |options| {
        options.after_departure = true;
        as_exchange(options, &[old(standing, "")]);
    }));
    assert_eq!(trip.states([standing, seated]), [HoldState::Cancelled, HoldState::Sold]);
}

#[test]
fn staff_move_a_ticket_to_a_blocked_seat_that_is_never_on_sale() {
    let mut trip = row("A B C");
    let booking = trip.book(hold("A"));
    let crew = trip.ok(block("B C"));
    trip.refuses(exchange(hold("B"), &[old(booking, "")]), "SEAT_TAKEN");
    let by_staff = with(hold("B"), |it| as_exchange(it, &[old(booking, "")]).takes_blocked = true);
    let part = trip.ok(by_staff);
    assert_eq!(trip.places(crew), "B C");
    trip.ok(pin(part));
    trip.refuses(unblock(crew, ""), "PINNED");
    trip.ok(confirm_part(part));
    assert_eq!([part, crew].map(|id| trip.places(id)), ["B", "C"]);
}

#[test]
fn a_party_that_is_seated_again_after_the_pin_still_loses_the_replaced_member() {
    let mut trip = row("A B");
    let pair = trip.book(hold("A B"));
    let other = trip.book(hold("1"));
    trip.ok(displacing(&update(|update| update.block = Some(new_block("B")))));
    let live = trip.map.view().live();
    let broken = live.iter().find(|it| it.state == HoldState::Blocked).unwrap().id;
    let part = trip.ok(exchange(hold(""), &[old(pair, "1"), old(other, "")]));
    trip.ok(pin(part));
    trip.ok(unblock(broken, ""));
    assert_eq!(trip.places(pair), "A B");

    trip.ok(confirm_part(part));
    assert_eq!(trip.get(pair).places.count(), 1);
    assert_eq!(trip.states([pair, other]), [HoldState::Sold, HoldState::Cancelled]);
}

#[test]
fn a_swap_keeps_the_seats_that_it_gives_and_takes() {
    let mut trip = row("A B C");
    let pair = trip.book(hold("A B"));
    trip.settings.version = ClusterVersion::V7;
    trip.refuses(swap(pair, "A B", "B C"), "SEAT_TAKEN");
    trip.settings.version = ClusterVersion::V8;
    trip.ok(swap(pair, "A B", "B C"));
    assert_eq!(trip.places(pair), "B C");
    assert_eq!(trip.changes, [SwappedOut, SwappedIn]);
}

#[test]
fn two_parties_of_a_full_row_trade_seats() {
    let mut trip = row("A B C");
    let [pair, single] = ["A C", "B"].map(|seats| trip.book(hold(seats)));
    let refused = trip.trade([swap(pair, "C", "B"), swap(single, "B", "A")]).unwrap_err();
    assert!(matches!(refused, Refusal::InBatch { place: 1, .. }), "{refused:?}");
    assert_eq!([pair, single].map(|id| trip.places(id)), ["A C", "B"]);

    trip.trade([swap(pair, "C", "B"), swap(single, "B", "C")]).unwrap();
    assert_eq!(trip.changes, [SwappedOut, SwappedOut, SwappedIn, SwappedIn]);
    assert_eq!([pair, single].map(|id| trip.places(id)), ["A B", "C"]);
}

#[test]
fn a_rebooking_goes_before_the_waitlist_and_the_public_and_the_pause_ends_by_itself() {
    let mut trip = row("A B");
    let pair = trip.book(hold("A B"));
    trip.ok(join(1, |_| ()));
    trip.ok(pause(1, 2 * MAX_PAUSE_MS));
    trip.ok(pause(2, 0));
    trip.ok(cancel(pair, ""));
    let public = trip.command(hold("1"));
    assert_eq!(trip.send(&public).unwrap_err().code(), "PINNED");
    trip.exchange(with(hold("A"), |options| as_exchange(options, &[]).is_rebooking = true));
    assert_eq!(trip.map.waitlist().len(), 1);

    trip.now_ms = trip.map.next_deadline().unwrap().as_unix_ms();
    assert_eq!(trip.now_ms, MAX_PAUSE_MS);
    trip.send(&public).unwrap();
    assert_eq!(trip.places(entry_id(1)), "B");
}

#[test]
fn a_rebooking_ignores_a_closed_sale_and_a_full_class() {
    let mut trip = row("A");
    trip.ok(class("saver", 0, |_| ()));
    trip.ok(CommandBody::CloseSales);
    let saver = |is_rebooking: bool| {
        with(hold("A"), |options| {
            options.fare_class = "saver".into();
            as_exchange(options, &[]).is_rebooking = is_rebooking;
        })
    };
    trip.refuses(saver(false), "SALE_CLOSED");
    let new = trip.exchange(saver(true));
    assert_eq!(trip.map.view().hold_options(new).fare_class, "saver");
    trip.refuses(saver(true), "SEAT_TAKEN");
}

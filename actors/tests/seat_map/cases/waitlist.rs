//! The waitlist. `scripts/38_waitlist.txt` shows the order of offers.

use proto::ids::{HoldId, Timestamp};
use seatgrid_actors::seat_map::limits::{MAX_WAITLIST_ENTRIES, MAX_WAITLIST_WORK, REMEMBER_MS};
use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::rows;
use crate::venue::commands::*;

impl Trip {
    /// Queues a party of one for the whole trip, after `set` has adjusted its request.
    #[track_caller]
    fn wait(&mut self, number: u64, set: impl FnOnce(&mut Join)) -> HoldId {
        self.ok(join(number, set));
        assert!(self.map.waitlist_entry(entry_id(number)).is_some(), "the party has to wait");
        entry_id(number)
    }

    fn is_waiting(&self, entry: HoldId) -> bool {
        self.map.waitlist_entry(entry).is_some()
    }

    fn expire_at(&mut self, now_ms: u64) {
        assert_eq!(self.map.next_deadline(), Some(Timestamp::from_unix_ms(now_ms)));
        assert!(!self.map.is_idle());
        self.now_ms = now_ms;
        self.ok(CommandBody::Expire);
    }
}

fn sold_out() -> (Trip, HoldId) {
    let mut trip = Trip::new(rows(["A B"]));
    let booking = trip.book(hold("A B"));
    (trip, booking)
}

fn zone(name: &str) -> Option<ZoneRef> {
    Some(ZoneRef::Name(name.into()))
}

#[test]
fn the_command_that_frees_a_seat_offers_it() {
    let frees: [fn(&mut Trip) -> CommandBody; 6] = [
        |trip| release(trip.ok(hold("A"))),
        |trip| cancel(trip.book(hold("A")), ""),
        |trip| unblock(trip.ok(block("A")), ""),
        |trip| swap(trip.book(hold("A")), "A", "W"),
        |trip| CommandBody::ExpireNow(ExpireNow { hold: Some(trip.ok(hold("A"))) }),
        |trip| {
            trip.ok(channel("A"));
            channel("")
        },
    ];
    for prepare in frees {
        let mut trip = Trip::new(rows(["A W/w"]));
        let free = prepare(&mut trip);
        let [first, second] = [1, 2].map(|number| trip.wait(number, |_| ()));
        trip.ok(free);
        assert_eq!((&*trip.places(first), trip.get(first).state), ("A", HoldState::Held));
        assert_eq!(trip.map.waitlist_entry(second).unwrap().0, 0);
        trip.refuses(hold("A"), "SEAT_TAKEN");
    }
}

#[test]
fn a_late_confirm_loses_to_the_waitlist() {
    let mut trip = Trip::new(rows(["A"]));
    let late = trip.ok(hold_for("ann", "A", Span::Whole, 1_000));
    let entry = trip.wait(1, |join| join.request.ttl_ms = 5_000);
    trip.now_ms = 2_000;
    let early = trip.command(confirm(entry));
    assert_eq!(trip.map.check(Timestamp::from_unix_ms(2_000), &early), Check::Propose);
    trip.refuses(reacquire(late), "HOLD_LOST");
    assert_eq!(trip.changes, [ChangeKind::Expired, ChangeKind::WaitlistOffered, ChangeKind::Held]);
    assert_eq!(trip.get(entry).expires_at.as_unix_ms(), 7_000);
    trip.send(&early).unwrap();
}

#[test]
fn a_batch_is_served_as_a_whole() {
    let (mut trip, booking) = sold_out();
    let entry = trip.wait(1, |_| ());
    let failing = vec![trip.command(cancel(booking, "A")), trip.command(hold("B"))];
    trip.refuses(CommandBody::Batch(failing), "SEAT_TAKEN");
    assert!(trip.is_waiting(entry));
    let rebooking = vec![trip.command(cancel(booking, "")), trip.command(hold("A"))];
    trip.ok(CommandBody::Batch(rebooking));
    assert_eq!(trip.places(entry), "B");
}

#[test]
fn added_capacity_is_offered() {
    let (mut trip, _) = sold_out();
    trip.book(hold("10"));
    let standing = trip.wait(1, |join| {
        join.request.zone = zone("floor");
        join.request.quantity = 3;
    });
    let seated = trip.wait(2, |_| ());
    trip.manage(capacity(12));
    assert!(trip.is_waiting(standing));
    trip.manage(capacity(13));
    assert_eq!(trip.places(standing), "3");
    let mut larger = rows(["C A B"]);
    larger.zones[1].kind = ZoneKind::GeneralAdmission { capacity: 13 };
    trip.manage(vehicle(larger));
    assert_eq!(trip.places(seated), "C");
}

#[test]
fn an_update_renumbers_entries_and_drops_those_without_a_stop_or_zone() {
    let mut trip = Trip::new(rows(["first: F", "main: A"]));
    let booking = trip.book(hold("A"));
    trip.ok(block("F"));
    let kept = trip.wait(1, |join| {
        join.request.zone = zone("main");
        join.request.ttl_ms = HOUR_MS;
    });
    trip.wait(2, |join| join.request.legs = Span::Legs(legs(0, 1)));
    trip.wait(3, |join| join.request.zone = zone("first"));
    trip.ok(update(|update| update.stops = Some(stops("XAC"))));
    trip.ok(forced(&vehicle(rows(["main: A"]))));
    trip.ok(rules(|rules, _| rules.ttl_max_ms = HOUR_MS / 2));
    assert_eq!(trip.map.waitlist().len(), 1);
    trip.ok(cancel(booking, ""));
    let offer = trip.get(kept);
    assert_eq!((offer.legs, offer.expires_at.as_unix_ms()), (legs(1, 2), HOUR_MS / 2));
}

#[test]
fn channels_limit_offers_until_their_release() {
    let mut trip = Trip::new(rows(["A B"]));
    trip.ok(channel("A B"));
    let booking = trip.book(by_agent(hold("A B")));
    let general = trip.wait(1, |_| ());
    let agent = trip.wait(2, |join| join.options.channel = "agent".into());
    trip.ok(cancel(booking, ""));
    trip.ok(confirm(agent));
    assert!(trip.is_waiting(general));
    trip.expire_at(HOUR_MS);
    assert_eq!(trip.places(general), "B");
}

#[test]
fn entries_of_a_removed_channel_move_to_general_sale() {
    let mut trip = Trip::new(rows(["A"]));
    trip.ok(channel("A"));
    let booking = trip.book(by_agent(hold("A")));
    let entry = trip.wait(1, |join| join.options.channel = "agent".into());
    trip.ok(channel(""));
    trip.ok(cancel(booking, ""));
    assert_eq!(trip.places(entry), "A");
}

#[test]
fn restricted_seats_go_only_to_entitled_parties() {
    let mut trip = Trip::new(rows(["A/a"]));
    let booking = trip.book(hold("A"));
    trip.ok(rules(|_, policy| policy.entitlements = Attributes::ACCESSIBLE.bits()));
    trip.refuses(join(1, |join| join.request.required = Attributes::ACCESSIBLE), "NOT_ENTITLED");
    trip.wait(2, |join| join.request.wanted = Attributes::ACCESSIBLE);
    let entitled = trip.wait(3, |join| {
        join.request.required = Attributes::ACCESSIBLE;
        join.options.entitlements = Attributes::ACCESSIBLE.bits();
    });
    trip.ok(cancel(booking, ""));
    assert_eq!(trip.places(entitled), "A");
}

#[test]
fn the_buyer_limit_applies_to_joining_and_to_offers() {
    let (mut trip, booking) = sold_out();
    trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 2));
    let pair = trip.wait(1, |join| join.request.quantity = 2);
    trip.refuses(join(2, |_| ()), "MAX_PER_BUYER_EXCEEDED");
    let standing = trip.ok(hold_for("wim", "1", Span::Whole, 0));
    trip.ok(cancel(booking, ""));
    assert!(trip.is_waiting(pair));
    trip.ok(release(standing));
    assert_eq!(trip.places(pair), "A B");
}

#[test]
fn offers_wait_for_a_thaw_and_for_the_sale_to_open() {
    let (mut trip, booking) = sold_out();
    let [first, second] = [1, 2].map(|number| trip.wait(number, |_| ()));
    trip.ok(CommandBody::Freeze);
    trip.refuses(join(3, |_| ()), "TRIP_FROZEN");
    trip.ok(cancel(booking, "A"));
    assert!(trip.is_waiting(first) && trip.map.is_idle());
    trip.ok(CommandBody::Thaw);
    trip.ok(confirm(first));
    trip.ok(rules(|rules, _| rules.sale_opens_at = Some(Timestamp::from_unix_ms(500))));
    trip.ok(cancel(booking, ""));
    trip.expire_at(500);
    assert_eq!(trip.places(second), "B");
}

#[test]
fn entries_are_dropped_when_their_stop_or_the_sale_closes() {
    let (mut trip, _) = sold_out();
    trip.ok(rules(|rules, policy| {
        rules.sale_closes_at = Some(Timestamp::from_unix_ms(HOUR_MS + 5));
        policy.close_at_departure = true;
        policy.close_offset_ms = -5;
    }));
    trip.wait(1, |_| ());
    let later = trip.wait(2, |join| join.request.legs = Span::Legs(legs(1, 2)));
    trip.expire_at(HOUR_MS - 5);
    assert!(trip.changes == [ChangeKind::WaitlistDropped] && trip.is_waiting(later));
    trip.expire_at(HOUR_MS + 5);
    assert!(trip.map.waitlist().is_empty() && trip.map.is_idle());
}

#[test]
fn the_waitlist_ends_with_its_trip_and_gets_none_of_its_seats() {
    use ChangeKind::*;
    let cancelled = [SalesClosed, TripCancelled, Cancelled, WaitlistDropped];
    let deleted = [Cancelled, WaitlistDropped, Deleted];
    let delete = Manage::Delete { archive: false, force: true };
    for (end, changes) in [(Manage::CancelTrip, &cancelled[..]), (delete, &deleted)] {
        let (mut trip, _) = sold_out();
        trip.wait(1, |_| ());
        trip.ok(end.into());
        assert_eq!(trip.changes, changes);
    }
}

#[test]
fn a_join_is_idempotent_for_as_long_as_its_entry_or_offer_lasts() {
    let (mut trip, booking) = sold_out();
    let command = trip.command(join(1, |_| ()));
    let first = trip.send(&command);
    assert_eq!(trip.send(&command), first);
    assert!(trip.status.replayed && !trip.status.superseded);
    trip.now_ms += REMEMBER_MS;
    trip.send(&command).unwrap();
    assert!(trip.changes.is_empty() && trip.map.waitlist().len() == 1);
    trip.refuses(join(1, |join| join.request.quantity = 2), "ID_REUSED");
    trip.ok(cancel(booking, ""));
    trip.ok(confirm(entry_id(1)));
    trip.now_ms += REMEMBER_MS;
    trip.send(&command).unwrap();
    assert!(trip.changes.is_empty() && trip.status.state == Some(HoldState::Sold));
}

#[test]
fn a_retry_after_leaving_does_not_join_again() {
    let (mut trip, _) = sold_out();
    let command = trip.command(join(1, |_| ()));
    trip.send(&command).unwrap();
    trip.ok(Manage::LeaveWaitlist(entry_id(1)).into());
    trip.send(&command).unwrap();
    assert!(trip.status.superseded && trip.map.waitlist().is_empty());
}

#[test]
fn an_entry_cannot_take_an_id_that_is_in_use() {
    let (mut trip, booking) = sold_out();
    let thaw = trip.ok(CommandBody::Thaw);
    for hold in [booking, thaw, id(1)] {
        trip.refuses(join(1, |join| join.hold = hold), "ID_REUSED");
    }
    let own = Command { id: entry_id(1).into(), body: join(1, |_| ()) };
    assert_eq!(trip.send(&own), Err(Refusal::IdReused));
}

#[test]
fn the_length_is_bounded_and_shorter_for_a_large_layout() {
    let seats = |row| (0..100).map(|seat| format!("{row}-{seat} ")).collect::<String>();
    let large = rows((0..100).map(seats));
    let large_limit = MAX_WAITLIST_WORK / (10_000 + 2 * 2);
    let fill = |spec: LayoutSpec, limit: usize| {
        let mut trip = Trip::new(spec);
        let all: Vec<_> =
            trip.map.layout().seats().iter().map(|seat| seat.name.to_string()).collect();
        trip.ok(block(&all.join(" ")));
        for number in 0..limit {
            let command = trip.command(join(number as u64, |_| ()));
            trip.apply(&command).unwrap();
        }
        trip.refuses(join(limit as u64, |_| ()), "WAITLIST_FULL");
        trip
    };
    fill(large.clone(), large_limit);
    let mut trip = fill(rows(["0-0"]), MAX_WAITLIST_ENTRIES);
    trip.ok(CommandBody::Freeze);
    trip.ok(vehicle(large));
    assert_eq!(trip.map.waitlist().len(), large_limit);
}

#[test]
fn a_limit_per_buyer_keeps_the_parties_that_joined_without_a_buyer_id() {
    let anonymous = |number: u64, zone: &str| {
        join(number, |join| {
            join.request.buyer = buyer("");
            join.request.zone = Some(ZoneRef::Name(zone.into()));
        })
    };
    let limited = |version: ClusterVersion| {
        let mut trip = Trip::new(rows(["A"]));
        trip.settings.version = version;
        let bookings = [hold("A"), hold("10")].map(|it| trip.book(it));
        trip.ok(anonymous(0, "main"));
        trip.ok(anonymous(1, "floor"));
        trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 4));
        (trip, bookings)
    };
    assert!(limited(ClusterVersion::V7).0.map.waitlist().is_empty());

    let (mut trip, bookings) = limited(ClusterVersion::V8);
    assert_eq!(trip.map.waitlist().len(), 2);
    trip.refuses(anonymous(2, "main"), "BUYER_REQUIRED");
    for (number, (booking, places)) in (0..).zip(bookings.into_iter().zip(["A", "1"])) {
        trip.ok(cancel(booking, ""));
        trip.ok(confirm(entry_id(number)));
        assert_eq!(trip.places(entry_id(number)), places);
    }
    trip.refuses(anonymous(3, "floor"), "BUYER_REQUIRED");
}

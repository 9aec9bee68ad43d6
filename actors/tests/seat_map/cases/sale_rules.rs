//! Departures, outages, entitlements, transfers and queries.

use seatgrid_actors::seat_map::*;

use super::trip::Trip;
use crate::layouts::couchettes;
use crate::venue::commands::*;

#[test]
fn a_stop_closes_at_its_departure_and_later_ones_stay_open() {
    for places in ["1A", "1"] {
        for offset_ms in [0, -300_000, 60_000] {
            let mut trip = Trip::coach();
            trip.ok(rules(|_, policy| {
                policy.close_at_departure = true;
                policy.close_offset_ms = offset_ms;
            }));
            trip.now_ms = HOUR_MS.saturating_add_signed(offset_ms) - 1;
            let in_time = trip.ok(hold("3A"));
            trip.now_ms += 1;
            trip.refuses(hold(places), "SALE_CLOSED");
            trip.refuses(best(1, Attributes::NONE), "SALE_CLOSED");
            trip.ok(with(hold("3B"), |options| options.after_departure = true));
            trip.refuses(hold(places), "SALE_CLOSED");
            trip.ok(hold_on(places, 1, 2));
            trip.ok(confirm(in_time));
            trip.ok(rules(|_, _| {}));
            trip.ok(hold_on(places, 0, 1));
        }
    }
}

#[test]
fn an_outage_is_added_once_to_holds_and_payments() {
    for places in [["1A", "1B", "1C"], ["1"; 3]] {
        let mut trip = Trip::coach();
        trip.settings.outage_ms = 50_000;
        let [held, paying, idle] =
            places.map(|places| trip.ok(hold_for("ann", places, Span::Whole, 5_000)));
        trip.ok(pay(paying, 5_000));
        trip.now_ms = 7_000;
        trip.settings.outage_ms = 57_000;
        trip.ok(confirm(held));
        trip.ok(confirm(paying));
        assert_eq!(trip.get(idle).expires_at.as_unix_ms(), 12_000);
        trip.now_ms = 12_000;
        trip.refuses(confirm(idle), "HOLD_EXPIRED");
    }
}

#[test]
fn a_restricted_seat_needs_its_entitlement() {
    let mut trip = Trip::new(couchettes());
    let women = Attributes::WOMEN_ONLY;
    trip.ok(hold("305-1L1"));
    trip.ok(rules(|_, policy| policy.entitlements = women.bits()));
    trip.refuses(hold("303-1L1"), "NOT_ENTITLED");
    let other = trip.ok(best(1, women));
    assert_eq!(trip.places(other), "303-2L1");
    trip.refuses(swap(other, "303-2L1", "303-1L1"), "NOT_ENTITLED");
    let entitled = trip.book(with(hold("303-1L1"), |options| options.entitlements = women.bits()));
    trip.refuses(transfer(entitled, "bob"), "NOT_ENTITLED");
    trip.refuses(rules(|_, policy| policy.entitlements = Attributes::TABLE.bits()), "INVALID_TRIP");
}

#[test]
fn a_companion_seat_goes_with_its_accessible_seat() {
    let mut trip = Trip::coach();
    trip.ok(rules(|_, policy| policy.companion_needs_accessible = true));
    trip.refuses(hold("2B"), "NOT_ENTITLED");
    assert_eq!(trip.granted(best(1, Attributes::COMPANION)), "1A");
    let both = trip.ok(hold("2A 2B"));
    trip.refuses(swap(both, "2A", "3A"), "NOT_ENTITLED");
    trip.ok(release(both));
    trip.ok(hold_on("2A", 0, 1));
    trip.refuses(hold("2B"), "NOT_ENTITLED");
    trip.refuses(hold_for("bob", "2B", Span::Legs(legs(0, 1)), 0), "NOT_ENTITLED");
    trip.ok(hold_on("2B", 0, 1));
}

#[test]
fn a_booking_changes_its_buyer_after_the_sale_has_closed() {
    for places in ["1A 1B", "2"] {
        let mut trip = Trip::coach();
        trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 2));
        let booking = trip.book(hold(places));
        let unpaid = trip.ok(hold_for("eve", "3A", Span::Whole, 0));
        let fence = trip.get(booking).fence;
        trip.ok(CommandBody::CloseSales);
        trip.refuses(transfer(unpaid, "bob"), "HOLD_NOT_CONFIRMED");
        trip.refuses(transfer(booking, "eve"), "MAX_PER_BUYER_EXCEEDED");
        trip.ok(transfer(booking, "bob"));
        assert_eq!((trip.get(booking).buyer, &*trip.places(booking)), (buyer("bob"), places));
        assert!(trip.get(booking).fence > fence);
        let buyers = trip.map.history(booking).into_iter().map(|change| change.buyer);
        assert!(buyers.eq(["ann", "ann", "bob"].map(buyer)));
    }
}

#[test]
fn places_beyond_the_buyer_limit_are_granted_on_request_and_count() {
    for places in ["2A", "1"] {
        let mut trip = Trip::coach();
        trip.settings.version = ClusterVersion::V5;
        trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 2));
        let old = trip.book(hold("1A 1B"));
        trip.refuses(hold(places), "MAX_PER_BUYER_EXCEEDED");
        let replacement = with(hold(places), |options| options.override_buyer_limit = true);
        trip.book(replacement);
        trip.ok(cancel(old, ""));
        trip.refuses(hold("3A 3B"), "MAX_PER_BUYER_EXCEEDED");
        trip.ok(hold("3A"));
    }
}

#[test]
fn holds_are_listed_by_buyer_reference_state_and_leg_in_pages() {
    let mut trip = Trip::coach();
    let seated = trip.book(hold_on("1A", 0, 1));
    let standing = trip.book(with(hold("2"), |options| options.reference = "order".into()));
    let unpaid = trip.ok(hold_for("bob", "1B", Span::Whole, 0));
    let released = trip.ok(hold("1C"));
    trip.ok(release(released));
    trip.ok(block("1D"));
    let list = |set: &dyn Fn(&mut HoldFilter)| {
        let mut filter = HoldFilter::default();
        set(&mut filter);
        trip.map.list_holds(&filter, 2).iter().map(|found| found.hold.id).collect::<Vec<_>>()
    };
    assert_eq!(list(&|_| {}), [seated, standing]);
    assert_eq!(list(&|filter| filter.after = Some(standing)), [unpaid]);
    assert_eq!(list(&|filter| filter.buyer = Some(buyer("bob"))), [unpaid]);
    assert_eq!(list(&|filter| filter.reference = Some("order".into())), [standing]);
    assert_eq!(list(&|filter| filter.legs = Some(legs(1, 2))), [standing, unpaid]);
    let states = [HoldState::Held, HoldState::Released];
    assert_eq!(list(&|filter| filter.states = states.into()), [unpaid, released]);
}

#[test]
fn a_ride_that_is_over_is_not_sold() {
    let mut trip = Trip::coach();
    trip.settings.version = ClusterVersion::V8;
    trip.now_ms = 2 * HOUR_MS - 1;
    trip.ok(hold_on("1A", 0, 1));
    trip.now_ms += 1;
    trip.refuses(hold_on("1B", 0, 1), "SALE_CLOSED");
    trip.ok(hold_on("1B", 0, 2));
    trip.ok(with(hold_on("3A", 0, 1), |options| options.after_departure = true));
    trip.ok(with(hold_on("3B", 0, 1), |options| options.after_close = true));
    trip.map.configure(trip.settings);
    let availability = trip.map.availability(trip.map.clock(), legs(0, 1), &HoldOptions::default());
    assert!(availability.unwrap().is_closed);

    // Entries of the previous version replay as they ran.
    trip.settings.version = ClusterVersion::V7;
    trip.ok(hold_on("1", 0, 1));
}

#[test]
fn a_party_whose_ride_is_over_gets_no_offer() {
    let mut trip = Trip::new(crate::layouts::rows(["1A"]));
    trip.settings.version = ClusterVersion::V8;
    let booking = trip.book(hold("1A"));
    trip.ok(join(1, |join| join.request.legs = Span::Legs(legs(0, 1))));
    trip.now_ms = 2 * HOUR_MS;
    trip.ok(cancel(booking, ""));
    assert_eq!(trip.map.waitlist().len(), 1);

    // The coach was only late.
    trip.ok(update(|update| update.departed_stops = Some(1)));
    assert_eq!(trip.places(entry_id(1)), "1A");
}

#[test]
fn each_rule_can_be_changed_by_its_name_alone() {
    let mut trip = Trip::coach();
    trip.settings.version = ClusterVersion::V8;
    trip.ok(rules(|rules, _| rules.max_seats_per_buyer = 1));
    let gaps = rules(|_, policy| policy.no_single_gaps = true);
    let only = |name: &str| RuleSet::of([name]).unwrap();
    let given = edited(&gaps, |it| it.rule_scope = RuleScope::Given(only("no_single_gaps")));
    let refusal = trip.run(given).unwrap_err().to_string();
    assert!(refusal.ends_with("It leaves out max_seats_per_buyer"), "{refusal}");
    for &name in proto::pb::SaleRules::FIELDS.iter().rev() {
        let before = trip.map.trip().rules.max_seats_per_buyer;
        trip.ok(edited(&gaps, |it| it.rule_scope = RuleScope::Named(only(name))));
        let expected = if name == "max_seats_per_buyer" { 0 } else { before };
        assert_eq!(trip.map.trip().rules.max_seats_per_buyer, expected);
        assert!(trip.map.policy().no_single_gaps);
    }
}

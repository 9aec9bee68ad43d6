//! Pins the stored wordings. If a test here fails, replicas of different releases would disagree:
//! restore the wording, and leave the test as it is.

use prost::Message as _;
use proto::ids::{HoldId, Legs, ZoneNo};

use super::stored_wording::*;
use super::{
    Attributes, Cause, Channel, FareClass, InvalidOption, Layout, LayoutFault, LayoutSpec,
    Obstacle, Places, Refusal, Rejection, RejectionCode, TripFault, ZoneKind, ZoneSpec,
};

fn id() -> HoldId {
    HoldId::from_u128(7).unwrap()
}

fn legs(from: u16, to: u16) -> Legs {
    Legs::new(from, to).unwrap()
}

fn layout() -> Layout {
    let floor = ZoneSpec { name: "floor".into(), kind: ZoneKind::GeneralAdmission { capacity: 1 } };
    Layout::new(LayoutSpec { zones: vec![floor], ..LayoutSpec::default() }).unwrap()
}

fn class() -> FareClass {
    FareClass { name: "saver".into(), zone: "vip".into(), ..FareClass::default() }
}

fn stored(refusal: Refusal) -> Rejection {
    let Refusal::Rejected(rejection) = refusal else { panic!("not a rejection: {refusal:?}") };
    *rejection
}

/// `{id}` in a text stands for [`id`].
fn assert_stored<const N: usize>(code: RejectionCode, cases: [(Refusal, &str); N]) {
    for (refusal, text) in cases {
        let rejection = stored(refusal);
        let text = text.replace("{id}", &id().to_string());
        assert_eq!((rejection.code(), &rejection.message), (code, &text));
        assert_eq!(rejection.cause, None);
    }
}

#[test]
fn a_newer_refusal_stores_its_cause_and_no_wording() {
    let refusal = Refusal::from(Cause::NamesChanged(()));
    let bytes = stored(refusal.clone()).encode_to_vec();
    assert_eq!(bytes, [0x08, 13, 0x42, 0]);
    assert_eq!(Refusal::from(Rejection::decode(&bytes[..]).unwrap()), refusal);
}

#[test]
fn invalid_trip_keeps_its_wording() {
    assert_stored(
        RejectionCode::InvalidTrip,
        [
            (too_many_records(), "a trip has at most 1048576 holds, bookings and blocks"),
            (too_many_channels(), "a trip has at most 32 channels"),
            (too_many_classes(), "a trip has at most 256 entries of fare classes"),
            (
                too_many_leg_limits(5000),
                "a trip has at most 4096 class limits for single legs, and would have 5000",
            ),
            (too_many_stop_details(3, 2), "there are details for 3 stops, but only 2 stops"),
            (stop_details_too_long(1), "the id, station or platform of stop 1 exceeds 128 bytes"),
            (source_key_too_long(), "the source key exceeds 512 bytes"),
            (
                invalid_new_trip(TripFault::TitleTooLong { bytes: 300 }),
                "the title has 300 bytes, at most 256 are allowed",
            ),
            (
                invalid_new_trip(TripFault::StopCount { stops: 1 }),
                "the trip has 1 stops, 2 to 1025 are allowed",
            ),
            (
                invalid_new_trip(TripFault::StopNameTooLong { stop: 1 }),
                "the name of stop 1 is longer than the 128 bytes allowed",
            ),
            (
                invalid_new_trip(TripFault::TooManyLegs { legs: 9 }),
                "the layout has too many zones or seats for a trip of 9 legs",
            ),
            (invalid_new_trip(TripFault::SaleWindow), "the sale ends before it begins"),
            (
                invalid_new_trip(TripFault::Rule { rule: "hold_cap_ms" }),
                "the rule hold_cap_ms is out of range",
            ),
            (invalid_capacities(LayoutFault::NothingToSell), "the layout has nothing to sell"),
            (
                invalid_capacities(LayoutFault::BadZone { zone: ZoneNo::new(1) }),
                "zone 1 needs a name of its own of 1 to 64 bytes and at most 1000000 places",
            ),
            (
                invalid_units(InvalidOption { field: "unit", reason: "is too large".into() }),
                "unit: is too large",
            ),
            (too_many_capacities(), "there are more capacities than zones"),
            (too_many_revisions(), "seats, stops and default rules can change at most 256 times"),
            (renamed_stops_differ(), "renaming stops must not change their number"),
            (too_many_moves(9, 8), "9 places need new seats; this layout allows 8 per update"),
        ],
    );
}

#[test]
fn invalid_argument_keeps_its_wording() {
    assert_stored(
        RejectionCode::InvalidArgument,
        [
            (too_many_swaps(), "the hold has reached its limit of swaps and transfers; book anew"),
            (
                too_many_unblocks(),
                "the block has reached its limit of partial unblocks; replace it in a batch",
            ),
            (
                too_many_searches(),
                "the selection rules search too many seats for one batch; end the batch before \
                 this command",
            ),
            (invalid_option(InvalidOption::not_a_hold()), "options: apply only to holds"),
            (bundle_too_large(), "the bundle has too many trips"),
            (malformed_bundle_step(), "the step of the bundle is malformed or too long"),
            (
                invalid_channel_name(),
                "a channel must have a name of 1 to 64 bytes without control characters",
            ),
            (invalid_channel_stock(), "a channel must have either seats, or a zone and a quota"),
            (too_many_channel_seats(), "a channel must have at most 10000 seats"),
            (class_entries_overlap("saver", ""), "class saver has limits per zone; name the zone"),
            (
                class_entries_overlap("saver", "vip"),
                "class saver has one limit for all zones; name no zone, or remove it",
            ),
            (class_closes_before_opening(), "the class would close before it opens"),
            (
                party_too_large(9),
                "a party of 9 exceeds the numbered seats of a zone; split it or name another zone",
            ),
            (zone_mapping_too_large(), "a zone mapping needs a layout, and has at most 1024 zones"),
            (unknown_old_zone("vip"), "invalid zone mapping: the trip has no zone vip"),
            (unknown_new_zone("vip"), "invalid zone mapping: the new layout has no zone vip"),
            (
                zone_kinds_differ("vip", "floor"),
                "invalid zone mapping: only one of vip and floor has numbered seats",
            ),
        ],
    );
}

#[test]
fn not_supported_keeps_its_wording() {
    assert_stored(
        RejectionCode::NotSupported,
        [
            (
                split_or_bundle_in_batch(),
                "a batch cannot ask for split seats or hold a part of a bundle",
            ),
            (confirm_of_part(), "the hold is a part of a bundle; confirm the bundle"),
            (split_of_part(), "a part of a bundle cannot be split"),
            (later_segment(id()), "the hold is a segment of {id}; use that id"),
            (
                partial_change_of_split(),
                "a booking with seat changes can only be changed or ended as a whole",
            ),
            (
                unsupported_waitlist_option(),
                "a waiting party cannot override rules, ask for split seats or join a bundle",
            ),
        ],
    );
}

#[test]
fn pinned_keeps_its_wording() {
    assert_stored(
        RejectionCode::Pinned,
        [(pinned(id()), "bundle {id} is being confirmed; retry with the same id")],
    );
}

#[test]
fn version_mismatch_keeps_its_wording() {
    assert_stored(
        RejectionCode::VersionMismatch,
        [
            (stop_differs(1, "A"), "stop 1 of the trip is not A; read it again"),
            (trip_reopened(), "the trip was deleted and opened again"),
            (version_differs(2, 1), "the trip is at version 2, not 1"),
            (plan_differs(), "the update no longer does what its plan listed; preview it again"),
        ],
    );
}

#[test]
fn invalid_legs_keeps_its_wording() {
    assert_stored(
        RejectionCode::InvalidLegs,
        [
            (unknown_stop("A"), "the trip does not stop at A"),
            (no_ride("A", "B"), "the trip does not run from A to B"),
            (
                ambiguous_ride("A", "B", [legs(0, 1), legs(2, 3)]),
                "the trip runs from A to B more than once; give legs such as 0..1 or 2..3",
            ),
            (class_beyond_last_stop(2, 3), "the trip ends at stop 2, not 3"),
        ],
    );
}

#[test]
fn not_entitled_keeps_its_wording() {
    assert_stored(
        RejectionCode::NotEntitled,
        [
            (required_seats_restricted(), "the required seats need an entitlement"),
            (not_entitled("1A", Attributes::KEPT), "seat 1A needs the accessible entitlement"),
            (not_entitled("1A", Attributes::COMPANION), "seat 1A needs the companion entitlement"),
            (
                not_entitled("1A", Attributes::WOMEN_ONLY),
                "seat 1A needs the women_only entitlement",
            ),
            (
                companion_alone("1A"),
                "seat 1A needs its accessible seat, in the same hold or for the same buyer",
            ),
        ],
    );
}

#[test]
fn selection_rule_keeps_its_wording() {
    assert_stored(
        RejectionCode::SelectionRule,
        [
            (no_unit_fits(3, Vec::new()), "no free table or compartment fits a party of 3"),
            (unit_abandoned("1A"), "seat 1A can be given up only with its table or compartment"),
            (
                unit_divided("1A", Vec::new()),
                "the table or compartment of seat 1A is sold as a whole",
            ),
            (single_gap("1A", None, Vec::new()), "the choice would leave seat 1A on its own"),
            (
                single_gap("1A", Some("2A"..="2A"), Vec::new()),
                "the choice would leave seat 1A on its own; the party can move to 2A",
            ),
            (
                single_gap("1A", Some("2A"..="2C"), Vec::new()),
                "the choice would leave seat 1A on its own; the party can move to 2A through 2C",
            ),
        ],
    );
}

#[test]
fn wrong_channel_keeps_its_wording() {
    assert_stored(
        RejectionCode::WrongChannel,
        [
            (unknown_channel("web"), "there is no channel web"),
            (
                seat_reserved("1A", &Channel { name: "web".into(), ..Channel::default() }),
                "seat 1A is reserved for channel web",
            ),
            (seat_outside_channel("1A"), "seat 1A is not part of the channel"),
        ],
    );
}

#[test]
fn bookings_affected_keeps_its_wording() {
    assert_stored(
        RejectionCode::BookingsAffected,
        [
            (seat_taken_outside_channel("1A"), "seat 1A is taken outside the channel"),
            (trip_in_use(3), "the trip still has holds or bookings (3)"),
            (
                records_do_not_fit(2, id(), NO_STOP),
                "holds, bookings or blocks would not fit (2), such as {id}: it can no longer \
                 board or alight at its stop",
            ),
            (
                records_do_not_fit(2, id(), NO_ZONE),
                "holds, bookings or blocks would not fit (2), such as {id}: the layout does not \
                 have its zone",
            ),
            (
                records_do_not_fit(2, id(), NO_ROOM),
                "holds, bookings or blocks would not fit (2), such as {id}: its zone has too \
                 few free places",
            ),
            (
                records_do_not_fit(2, id(), NO_SEAT_OF_KIND),
                "holds, bookings or blocks would not fit (2), such as {id}: its zone has too \
                 few accessible, companion or women-only seats",
            ),
            (
                records_do_not_fit(2, id(), NO_BLOCKED_SEAT),
                "holds, bookings or blocks would not fit (2), such as {id}: the blocked seats \
                 do not exist or are needed for bookings",
            ),
            (
                records_do_not_fit(2, id(), OTHER_SEGMENT),
                "holds, bookings or blocks would not fit (2), such as {id}: another segment of \
                 its split booking does not fit",
            ),
            (
                records_do_not_fit(2, id(), ARCHIVED),
                "holds, bookings or blocks would not fit (2), such as {id}: the new times have \
                 passed, so the trip would be archived at once",
            ),
            (
                allocation_shrinks(None, "web", [3, 2]),
                "channel web would shrink from 3 to 2 places",
            ),
            (
                allocation_shrinks(Some(id()), "", [3, 2]),
                "block {id} would shrink from 3 to 2 places",
            ),
            (
                class_loss(&class(), true),
                "class saver of zone vip would lose a limit or its sale window",
            ),
            (class_loss(&class(), false), "class saver of zone vip would end"),
            (unit_loss(id()), "{id} would no longer have a table or compartment to itself"),
            (waitlist_loss(2), "the waitlist would lose its last parties (2)"),
        ],
    );
}

#[test]
fn unknown_class_keeps_its_wording() {
    assert_stored(
        RejectionCode::UnknownClass,
        [
            (unknown_class("saver"), "there is no fare class saver"),
            (unknown_class_entry("saver", ""), "class saver has no entry for all zones"),
            (unknown_class_entry("saver", "vip"), "class saver has no entry for zone vip"),
            (
                in_class_change(1, unknown_class("saver")),
                "changes[1]: there is no fare class saver",
            ),
        ],
    );
}

#[test]
fn class_closed_keeps_its_wording() {
    assert_stored(
        RejectionCode::ClassClosed,
        [
            (
                class_closed(&layout(), "saver", Obstacle::NotInZone(ZoneNo::new(0)), "", 2),
                "class saver is not sold in zone floor",
            ),
            (
                class_closed(&layout(), "saver", Obstacle::OpensAt(1), "", 2),
                "class saver is not on sale yet",
            ),
            (
                class_closed(&layout(), "saver", Obstacle::HasClosed, "", 2),
                "class saver is no longer on sale",
            ),
            (class_closed(&layout(), "saver", Obstacle::IsClosed, "", 2), "class saver is closed"),
            (
                class_closed(&layout(), "saver", Obstacle::SoldOut(0), "", 2),
                "class saver is sold out",
            ),
            (
                class_closed(&layout(), "saver", Obstacle::SoldOut(1), "flex", 2),
                "class saver has only 1 left; the next open class is flex",
            ),
            (
                all_classes_closed(&Places::none(), None, "", 0),
                "no fare class is open for these places",
            ),
            (
                all_classes_closed(&Places::none(), None, "flex", 1),
                "no fare class is open for these places; class flex has only 1 left",
            ),
        ],
    );
}

#[test]
fn waitlist_full_keeps_its_wording() {
    assert_stored(
        RejectionCode::WaitlistFull,
        [
            (waitlist_full(9), "the waitlist is full (9 entries)"),
            (
                waitlist_too_long_for_class(9),
                "the waitlist is too long for another fare class (9 entries)",
            ),
        ],
    );
}

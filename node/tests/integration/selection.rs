//! Selection rules and split seats, in unary calls and pipelines.

use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, HoldState};

use crate::calls::{TRIP, id, names};
use crate::support::{Cluster, trip_of};

/// Two rows, of which the first is a table.
fn with_table() -> pb::OpenTripRequest {
    let rules = pb::SaleRules { whole_units: true, no_single_gaps: true, ..Default::default() };
    let mut request = pb::OpenTripRequest { rules: Some(rules), ..trip_of(TRIP, 8) };
    request.layout.as_mut().unwrap().rows[0].places.iter_mut().for_each(|place| place.unit = 7);
    request
}

fn hold(hold: u128, seat_numbers: &[u32]) -> pb::HoldRequest {
    request!(HoldRequest { hold_id: id(hold), seat_numbers: seat_numbers.to_vec() })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refusals_name_a_valid_choice_and_split_bookings_their_segments() {
    let cluster = Cluster::start().await;
    let mut too_large = trip_of(TRIP, 36);
    let rows = &mut too_large.layout.as_mut().unwrap().rows;
    rows.iter_mut().flat_map(|row| &mut row.places).for_each(|place| place.unit = 1);
    assert_eq!(
        rpc!(cluster, Inventory.open_trip, too_large).unwrap_err().code(),
        Code::InvalidLayout
    );
    rpc!(cluster, Inventory.open_trip, with_table()).unwrap();
    let trip = cluster.trip(TRIP).await;
    assert_eq!(Vec::from_iter(trip.seats.iter().map(|seat| seat.unit)), [7, 7, 7, 7, 0, 0, 0, 0]);
    assert!(trip.rules.is_some_and(|rules| rules.whole_units && rules.no_single_gaps));

    for (number, seat) in [(1, 0), (2, 5)] {
        let unary = rpc!(cluster, Inventory.hold, hold(number, &[seat])).unwrap_err();
        assert_eq!(unary.code(), Code::SelectionRule);
        assert!(!unary.alternatives.is_empty(), "{unary:?}");
        let reply = cluster.pipelined(Command::Hold(hold(10 + number, &[seat]))).await;
        let Reply::Problem(piped) = reply else { panic!("{reply:?}") };
        assert_eq!((piped.code(), piped.alternatives), (Code::SelectionRule, unary.alternatives));
    }

    // Only 2A is free on the first leg, and only 2D on the second.
    for (number, seats, from) in [(20, [0, 1, 2, 3, 5, 6, 7], 0), (21, [0, 1, 2, 3, 4, 5, 6], 1)] {
        let legs = Some(pb::Legs { from, to: from + 1 });
        let request = pb::HoldRequest { legs, override_rules: true, ..hold(number, &seats) };
        rpc!(cluster, Inventory.hold, request).unwrap();
    }
    splits_the_ride(&cluster).await;
    cluster.audit().await;
    cluster.stop().await;
}

async fn splits_the_ride(cluster: &Cluster) {
    let best = |hold, split_seats| {
        request!(HoldBestRequest { hold_id: id(hold), quantity: 1, split_seats })
    };
    let whole = rpc!(cluster, Inventory.hold_best, best(30, false)).unwrap_err();
    assert_eq!(whole.code(), Code::InsufficientStock);
    let reply = cluster.pipelined(Command::HoldBest(best(31, true))).await;
    let Reply::Held(held) = reply else { panic!("{reply:?}") };
    let segments = held.places.unwrap().segments;
    let rides = segments.iter().map(|one| (one.seats.clone(), one.legs.unwrap().from));
    assert_eq!(Vec::from_iter(rides), [(names(&["2A"]), 0), (names(&["2D"]), 1)]);
    let again = rpc!(cluster, Inventory.hold_best, best(31, true)).unwrap().held.unwrap();
    assert_eq!((again.replayed, &again.places.unwrap().segments), (true, &segments));

    let confirm = Command::Confirm(request!(ConfirmRequest { hold_id: id(31) }));
    let reply = cluster.pipelined(confirm).await;
    let Reply::Confirmed(confirmed) = reply else { panic!("{reply:?}") };
    assert_eq!(confirmed.places.unwrap().segments, segments);
    assert_eq!(cluster.lookup(31).await.segments, segments);
    let hold_id = segments[1].hold_id.clone();
    let later = rpc!(cluster, Inventory.get_hold, request!(GetHoldRequest { hold_id })).unwrap();
    assert_eq!((later.state(), later.split_of), (HoldState::Confirmed, id(31)));
    let alone = request!(CancelRequest { hold_id: later.hold_id });
    assert_eq!(rpc!(cluster, Inventory.cancel, alone).unwrap_err().code(), Code::NotSupported);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_replaces_the_selection_rules_too() {
    let cluster = Cluster::start().await;
    rpc!(cluster, Inventory.open_trip, with_table()).unwrap();
    let present = cluster.trip(TRIP).await.rules.unwrap();
    let rules = Some(pb::SaleRules { whole_units: false, no_single_gaps: false, ..present });
    let update = Some(pb::TripUpdate { rules, ..Default::default() });
    let request = request!(UpdateTripRequest { command_id: id(4), update });
    rpc!(cluster, Management.update_trip, request).unwrap();
    assert_eq!(cluster.trip(TRIP).await.rules, rules);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_update_changes_only_the_rules_that_it_names() {
    let cluster = Cluster::start().await;
    rpc!(cluster, Inventory.open_trip, with_table()).unwrap();
    let present = cluster.trip(TRIP).await.rules.unwrap();
    let send = async |command: u128, names: &[&str]| {
        let rules = pb::SaleRules { max_seats_per_buyer: 2, ..Default::default() };
        let update = Some(pb::TripUpdate::of_rules(rules, names));
        let request = request!(UpdateTripRequest { command_id: id(command), update });
        rpc!(cluster, Management.update_trip, request)
    };
    let unnamed = send(4, &[]).await.unwrap_err();
    assert_eq!(unnamed.code(), Code::InvalidArgument);
    assert!(unnamed.message.ends_with("whole_units, no_single_gaps"), "{unnamed:?}");
    assert_eq!(send(5, &["max_per_buyer"]).await.unwrap_err().field, "rule_fields");
    send(6, &["max_seats_per_buyer", "whole_units"]).await.unwrap();
    let changed = pb::SaleRules { max_seats_per_buyer: 2, whole_units: false, ..present };
    assert_eq!(cluster.trip(TRIP).await.rules, Some(changed));
    cluster.stop().await;
}

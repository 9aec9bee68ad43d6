//! Trips that exchange their starts or ends.

use client_sdk::{UpdateTrip, pb};

use super::import::{Cluster, FIRST};
use super::network::network;

const OTHER: &str = "u@2090-06-01";
const BEFORE: &str = "t R A@8:00 B@8:30 C@9:00 D@9:30; u R E@8:05 F@8:35 C@9:05 G@9:35";
const AFTER: &str = "t R A@8:00 B@8:30 C@9:00 G@9:35; u R E@8:05 F@8:35 C@9:05 D@9:30";

fn both_matches() -> String {
    format!("--match {FIRST} {FIRST} --match {OTHER} {OTHER}")
}

#[test]
fn three_trips_without_sales_exchange_their_ends_as_previewed() {
    let cluster = Cluster::start();
    cluster.sync(&network(&format!("{BEFORE}; v R H@8:00 I@8:30 C@9:02 J@9:30")), "", 0);
    let after = network(&format!("{}; v R H@8:00 I@8:30 C@9:02 D@9:30", AFTER.replace('D', "J")));
    let preview = cluster.sync(&after, "--dry-run", 0);
    let plan = format!("--plan {}", preview["plan_id"].as_str().unwrap());
    assert_eq!(cluster.sync(&after, &plan, 0)["changed"], 3);
    assert_eq!(cluster.routes(), "t=A,B,C,G u=E,F,C,J v=H,I,C,D");
    assert_eq!(cluster.sync(&after, "", 0)["unchanged"], 3);
}

#[test]
fn an_exchange_keeps_the_bookings_that_fit_and_needs_consent_for_the_others() {
    let cluster = Cluster::start();
    cluster.sync(&network(BEFORE), "", 0);
    let kept = [FIRST, OTHER].map(|trip| (trip, cluster.book(trip, "1A --legs 0..2")));
    let through = cluster.book(OTHER, "1B");
    assert_eq!(cluster.sync_twice(AFTER, "--force", 4)["ambiguous"], 2);
    let matches = both_matches();
    assert!(cluster.sync_twice(AFTER, &matches, 4).to_string().contains(&through));
    assert_eq!(cluster.routes(), "t=A,B,C,D u=E,F,C,G");

    let preview = cluster.sync(&network(AFTER), &format!("{matches} --dry-run"), 0);
    let options = format!("{matches} --force --plan {}", preview["plan_id"].as_str().unwrap());
    let result = cluster.sync(&network(AFTER), &options, 0);
    assert_eq!(result["trips"][1]["shortened"][0]["hold"], through);
    assert_eq!(cluster.lookup(OTHER, &through)["legs"], "0..2");
    assert_eq!(cluster.sync(&network(AFTER), "", 0)["unchanged"], 2);
    for (trip, hold) in kept {
        assert_eq!(cluster.lookup(trip, &hold)["legs"], "0..2");
        assert!(cluster.takes_holds(trip));
    }
}

#[test]
fn an_interrupted_exchange_opens_an_end_only_after_the_other_trip_has_lost_it() {
    let cluster = Cluster::start();
    cluster.sync(&network(BEFORE), "", 0);
    cluster.book(OTHER, "1A");
    let mut stops = cluster.trip(FIRST).stops;
    let end = cluster.trip(OTHER).stops.remove(3);
    stops[3] = pb::Stop { no_boarding: true, no_alighting: true, ..end };
    let update = pb::TripUpdate { stops, ..Default::default() };
    let update = UpdateTrip::new(&FIRST.parse().unwrap(), update);
    cluster.with_client(async |client| client.update_trip(update).await.unwrap());
    cluster.sync_twice(AFTER, &both_matches(), 4);
    assert!(cluster.trip(FIRST).stops[3].no_alighting);
    cluster.sync_twice(AFTER, &format!("{} --force", both_matches()), 0);
    assert!(cluster.takes_holds(FIRST));
}

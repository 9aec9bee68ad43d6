//! A sync respects the stops that a trip has left.

use serde_json::json;

use super::import::{Cluster, FIRST, feed, statuses};
use super::network::network;

const PLANNED: &str = "t R Ash@8:00 Birch@9:00 Cedar@10:00";
const LATER: &str = "t R Ash@8:30 Birch@9:30 Cedar@10:30";

/// The trip has left Ash in 2020, and is due to leave Birch in 2090.
fn under_way() -> Cluster {
    let cluster = Cluster::start();
    cluster.sync(&network(PLANNED), "--close-at-departure", 0);
    cluster.book(FIRST, "1A");
    cluster.cli.json(&format!("trip update {FIRST} --departure Ash=2020-01-01T08:00Z"), 0);
    cluster
}

#[test]
fn later_times_in_the_feed_do_not_reopen_a_stop_that_was_left() {
    let cluster = under_way();
    let before = cluster.trip(FIRST).stops;
    let kept = "Ash: already left, so departure 2020-01-01T08:00:00Z (feed: 2090-06-01T06:30:00Z)";
    for (options, count) in [("--dry-run", "changed"), ("", "changed"), ("", "unchanged")] {
        // With 70 years between two stops, the trip no longer resembles its departure.
        let options = format!("--match {FIRST} {FIRST} {options}");
        let result = cluster.sync(&network(LATER), &options, 0);
        assert_eq!(result[count], 1, "{result}");
        assert_eq!(result["kept_changes"], json!([{"trip": FIRST, "changes": [kept]}]));
    }
    let after = cluster.trip(FIRST).stops;
    assert_eq!(after[0], before[0]);
    assert_eq!(after[1].departure_ms, before[1].departure_ms + 30 * 60_000);
    let refusal = cluster.cli.error(&format!("hold {FIRST} 2A --from Ash"), 4);
    assert!(refusal.contains("SALE_CLOSED"), "{refusal}");
    cluster.book(FIRST, "2A --from Birch");

    cluster.cli.json(&format!("trip update {FIRST} --not-departed"), 0);
    assert_eq!(cluster.sync(&network(LATER), "", 0)["kept_changes"], json!([]));
    cluster.book(FIRST, "3A --from Ash");
}

#[test]
fn a_correction_survives_a_sync_and_decides_whether_the_vehicle_is_swapped() {
    let cluster = Cluster::start();
    let swap = "--swap-vehicles --layout samples/layouts/minibus.txt";
    let capacity = || cluster.trip(FIRST).totals.unwrap().capacity;
    cluster.sync(&network(PLANNED), "", 0);
    cluster.cli.json(&format!("trip update {FIRST} --last-stop-left Ash"), 0);
    assert_eq!(cluster.sync(&network(LATER), swap, 0)["changed"], 1);
    assert_eq!(cluster.trip(FIRST).progress.unwrap().departed_stops, 1);
    assert_eq!(capacity(), 50);
    cluster.cli.json(&format!("trip update {FIRST} --not-departed"), 0);
    cluster.sync(&network(LATER), swap, 0);
    assert_eq!(capacity(), 15);
}

#[test]
fn a_shortened_ride_stays_as_it_is() {
    let cluster = under_way();
    cluster.cli.json(&format!("trip update {FIRST} --stops Ash,Birch --shorten-rides"), 0);
    let version = cluster.trip(FIRST).version;
    assert_eq!(cluster.sync(&network(PLANNED), "--force", 0)["unchanged"], 1);
    assert_eq!(cluster.trip(FIRST).version, version);
}

#[test]
fn a_feed_that_ends_the_trip_early_can_shorten_the_rides() {
    let cluster = Cluster::start();
    cluster.sync(&network(&format!("{PLANNED} Dale@11:00")), "--close-at-departure", 0);
    let hold = cluster.book(FIRST, "1A");
    cluster.cli.json(&format!("trip update {FIRST} --last-stop-left Ash"), 0);
    let files = network(PLANNED);
    for (options, code) in [("--dry-run", 0), ("--sync", 4)] {
        let text = cluster.text(&files, &format!("--days 1 --feed-id rail {options}"), code);
        assert!(text.contains("--shorten-rides is enough"), "{text}");
    }
    let plan = |options: &str| {
        let preview = cluster.sync(&files, &format!("--dry-run {options}"), 0);
        format!("--shorten-rides --plan {}", preview["plan_id"].as_str().unwrap())
    };
    // The refused sync has taken the rides to Dale off sale.
    cluster.cli.json(&format!("sale resume {FIRST}"), 0);
    // Without the option, an unpaid hold would end.
    let unpaid = cluster.cli.json(&format!("hold {FIRST} 3A --from Birch"), 0);
    cluster.sync(&files, &plan(""), 4);
    cluster.cli.json(&format!("release {FIRST} {}", unpaid["hold"].as_str().unwrap()), 0);
    let trip = &cluster.sync(&files, &plan("--shorten-rides"), 0)["trips"][0];
    assert_eq!(trip["bookings"], json!([]));
    assert_eq!(trip["shortened"][0]["reason"], "shortened to Cedar");
    let booking = cluster.lookup(FIRST, &hold);
    assert_eq!([&booking["state"], &booking["legs"]], ["confirmed", "0..2"]);
    cluster.cli.error(&format!("hold {FIRST} 1A --from Birch"), 4);

    // A ride that starts at the new end cannot be shortened.
    cluster.cli.json(&format!("cancel {FIRST} {hold}"), 0);
    cluster.book(FIRST, "2A --from Birch");
    let files = network("t R Ash@8:00 Birch@9:00");
    assert!(!cluster.sync(&files, "", 4).to_string().contains("--shorten-rides"));
    cluster.sync(&files, "--shorten-rides", 4);
}

#[test]
fn a_feed_that_runs_the_whole_way_again_makes_the_rides_whole() {
    let cluster = Cluster::start();
    let whole = network(&format!("{PLANNED} Dale@11:00"));
    cluster.sync(&whole, "", 0);
    cluster.book(FIRST, "1A");
    let stranded = cluster.book(FIRST, "1B --from Cedar");
    let result = cluster.sync(&network(PLANNED), "--displace", 0);
    assert_eq!(result["displaced"], 1);
    assert_eq!(result["trips"][0]["bookings"][0]["hold"], stranded);
    assert_eq!(cluster.trip(FIRST).totals.unwrap().sold, 1);
    cluster.sync(&whole, "", 0);
    let trip = cluster.trip(FIRST);
    assert_eq!((trip.totals.unwrap().sold, trip.displaced), (2, None));
    cluster.cli.error(&format!("hold {FIRST} 1A --from Cedar --to Dale"), 4);
}

#[test]
fn a_sync_leaves_a_trip_alone_that_has_arrived() {
    let cluster = Cluster::start();
    let today = "t@2001-01-01";
    let days = "--from 2001-01-01 --days 2 --feed-id rail";
    cluster.import(&feed(), days, 0);
    cluster.book(today, "1A --after-departure");
    let version = cluster.trip(today).version;
    let from_tomorrow = "service_id,date,exception_type\ndaily,20010101,2\n";
    let removed = feed().with("calendar_dates.txt", from_tomorrow);
    let ends_early = feed().edit("stop_times.txt", "t,10:00:00,10:00:00,c,3\n", "");
    for files in [removed, ends_early] {
        for consent in ["", "--displace", "--force"] {
            let result = cluster.import(&files, &format!("{days} --sync {consent}"), 0);
            assert_eq!(statuses(&result)[0], json!([today, "past"]));
        }
    }
    let trip = cluster.trip(today);
    assert_eq!((trip.version, trip.totals.unwrap().sold), (version, 1));
}

#[test]
fn a_delay_does_not_reopen_a_trip_that_counts_as_arrived() {
    let cluster = under_way();
    let end = "--stops Ash,Birch --shorten-rides --arrival Birch=2020-01-01T09:00Z \
               --departure Birch=2020-01-01T09:00Z";
    cluster.cli.json(&format!("trip update {FIRST} {end}"), 0);
    let before = cluster.trip(FIRST);
    assert_eq!(before.progress.unwrap().departed_stops, 2);
    for count in ["changed", "unchanged"] {
        let result = cluster.sync(&network(LATER), &format!("--match {FIRST} {FIRST}"), 0);
        assert_eq!(result[count], 1, "{result}");
    }
    assert_eq!(cluster.trip(FIRST).stops[0], before.stops[0]);
    let refusal = cluster.cli.error(&format!("hold {FIRST} 2A"), 4);
    assert!(refusal.contains("SALE_CLOSED"), "{refusal}");
}

//! Applies changed feeds to trips that have bookings.

use std::time::Duration;

use client_sdk::{Client, Options, TripView, pb};
use serde_json::{Value, json};

use super::import::{Cluster, FIRST, SECOND, feed, statuses, without_second_day};
use crate::gtfs_support::Files;

impl Cluster {
    pub(crate) fn book(&self, trip: &str, places: &str) -> String {
        let hold =
            self.cli.json(&format!("hold {trip} {places}"), 0)["hold"].as_str().unwrap().to_owned();
        self.cli.json(&format!("confirm {trip} {hold}"), 0);
        hold
    }

    pub(crate) fn lookup(&self, trip: &str, hold: &str) -> Value {
        self.cli.json(&format!("lookup {trip} {hold}"), 0)
    }

    /// Syncs one day of a tagged feed.
    pub(crate) fn sync(&self, files: &Files, options: &str, code: i32) -> Value {
        self.import(files, &format!("--sync --days 1 --feed-id rail {options}"), code)
    }

    pub(crate) fn with_client<T>(&self, work: impl AsyncFnOnce(Client) -> T) -> T {
        let endpoint = format!("http://127.0.0.1:{}", self.cli.ports.first);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let deadline = Duration::from_secs(60);
        let options = Options { deadline, attempt_timeout: deadline, ..Options::default() };
        runtime.block_on(async { work(Client::connect([endpoint], options).await.unwrap()).await })
    }

    pub(crate) fn trip(&self, id: &str) -> pb::GetTripResponse {
        let id = id.parse().unwrap();
        self.with_client(async |client| client.trip(&id, TripView::default()).await.unwrap())
    }

    pub(crate) fn takes_holds(&self, trip: &str) -> bool {
        let mut hold = self.cli.command(&format!("hold {trip} --best 1 --timeout 30s"));
        hold.output().unwrap().status.success()
    }
}

/// A feed with one trip from Aach to Celle for each pair in a text such as `t=8:00 u=16:00`.
pub(crate) fn timetable(trips: &str) -> Files {
    let mut files = feed()
        .with("trips.txt", "trip_id,route_id,service_id,trip_headsign\n")
        .with("stop_times.txt", "trip_id,departure_time,stop_id,stop_sequence\n");
    for (id, time) in trips.split(' ').map(|trip| trip.split_once('=').unwrap()) {
        let (hour, minute) = time.split_once(':').unwrap();
        files = files.plus("trips.txt", &format!("{id},r,daily,Celle\n"));
        for (hour, stop) in (hour.parse::<u32>().unwrap()..).zip(["a,1", "b,2", "c,3"]) {
            files = files.plus("stop_times.txt", &format!("{id},{hour}:{minute},{stop}\n"));
        }
    }
    files
}

fn with_trip(files: Files, id: &str) -> Files {
    let times = format!("{id},12:00,12:00,a,1\n{id},13:00,13:00,c,2\n");
    files.plus("trips.txt", &format!("{id},r,daily,\n")).plus("stop_times.txt", &times)
}

#[test]
fn a_delay_and_an_added_stop_keep_bookings_and_a_cancellation_reports_them() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "--days 3 --max-per-hold 2", 0);
    let kept = cluster.book(FIRST, "1A --legs 1..2");
    let ended = cluster.book(SECOND, "1A");
    let edited = without_second_day(feed()).plus("stops.txt", "d,Dorf\n").edit(
        "stop_times.txt",
        "10:00:00,10:00:00,c,3",
        "9:30,9:30,d,3\nt,10:20,10:20,c,4",
    );
    for (options, state) in
        [("--sync --dry-run", "confirmed"), ("--sync --force --max-per-buyer 9", "cancelled")]
    {
        let result = cluster.import(&edited, options, 0);
        assert_eq!(statuses(&result), json!([[FIRST, "changed"], [SECOND, "vanished"]]));
        assert_eq!(result["trips"][0]["details"][0], "Dorf: stop added");
        assert_eq!(result["trips"][0]["kept"], 1);
        assert_eq!(result["trips"][1]["bookings"][0]["hold"], ended);
        assert_eq!(cluster.lookup(SECOND, &ended)["state"], state);
    }
    let booking = cluster.lookup(FIRST, &kept);
    assert_eq!([&booking["state"], &booking["legs"]], ["confirmed", "1..3"]);
    assert!(!cluster.takes_holds(SECOND) && cluster.takes_holds("t@2090-06-03"));
    assert_eq!(
        cluster.import(&edited, "--max-per-hold 2 --max-per-buyer 9", 0)["trips"],
        json!([])
    );
    let reverted = cluster.import(&feed(), "--sync", 0);
    assert_eq!(statuses(&reverted), json!([[FIRST, "changed"], [SECOND, "cancelled"]]));
}

#[test]
fn a_booking_that_loses_its_stop_is_ended_only_by_force() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "", 0);
    let hold = cluster.book(FIRST, "1A --legs 0..1");
    let renamed = |name| feed().edit("stops.txt", "Bern", name);
    cluster.import(&renamed("Bern Süd"), "--sync --rename-stops", 0);
    assert_eq!(cluster.import(&renamed("Bern\u{a0}Su\u{308}d"), "--sync", 0)["unchanged"], 2);
    let diverted = feed().plus("stops.txt", "d,Basel\n").edit("stop_times.txt", "b,2", "d,2");
    for (options, code, state) in [("--sync", 4, "confirmed"), ("--sync --force", 0, "cancelled")] {
        assert!(cluster.text(&diverted, options, code).contains(&hold));
        assert_eq!(cluster.lookup(FIRST, &hold)["state"], state);
    }
}

#[test]
fn trips_of_other_feeds_are_never_touched() {
    let cluster = Cluster::start();
    let sync = |files: &Files, options: &str, code| {
        statuses(&cluster.import(files, &format!("--sync --days 1 {options}"), code))
    };
    let both = with_trip(feed(), "u");
    let removed = "u@2090-06-01";
    sync(&both, "", 0);
    assert_eq!(sync(&feed(), "", 0), json!([[removed, "unclaimed"]]));
    assert_eq!(
        sync(&feed().edit("stops.txt", "Aach\nb,Bern", "Au\nb,Bonn"), "", 4),
        json!([[FIRST, "conflict"]])
    );
    let previous = tempfile::tempdir().unwrap();
    both.write(previous.path());
    let options = format!("--dry-run --previous {}", previous.path().display());
    assert_eq!(sync(&feed(), &options, 0), json!([[removed, "vanished"]]));

    sync(&both, "--feed-id rail", 0);
    assert_eq!(sync(&feed(), "--feed-id bus", 4), json!([[FIRST, "conflict"]]));
    sync(&both, "--feed-id bus --id-prefix bus- --sell-anyway duplicate", 0);
    assert!(cluster.takes_holds(removed));
    assert_eq!(sync(&feed(), "--feed-id rail --force", 0), json!([[removed, "vanished"]]));
    assert!(!cluster.takes_holds(removed) && cluster.takes_holds("bus-u@2090-06-01"));
}

#[test]
fn a_damaged_or_expired_feed_cancels_nothing() {
    let cluster = Cluster::start();
    let files = || with_trip(feed(), "u");
    cluster.import(&files(), "--feed-id rail", 0);
    for (damaged, code) in [
        (files().edit("stop_times.txt", "b,2", "b,two"), 4),
        (files().edit("trips.txt", "t,r", "T,r"), 4),
        (files().edit("trips.txt", "t,r", ",r"), 4),
        (files().edit("trips.txt", "t,r,daily", "t,r,Daily"), 4),
        (files().edit("calendar.txt", "99991231", "20011231"), 3),
    ] {
        cluster.import(&damaged, "--feed-id rail --sync", code);
        assert!(cluster.takes_holds(FIRST));
    }
    let past = "--feed-id rail --sync --from 2001-01-01";
    cluster.import(&files(), "--feed-id rail --from 2001-01-01", 0);
    assert_eq!(
        cluster.import(&files().edit("calendar.txt", "20000101", "20010102"), past, 0)["vanished"],
        0
    );
}

#[test]
fn a_moved_frequency_replaces_its_departure() {
    let cluster = Cluster::start();
    for start in ["06:00", "06:15"] {
        let table = format!("trip_id,start_time,end_time,headway_secs\nt,{start},07:00,3600\n");
        cluster.import(&feed().with("frequencies.txt", table), "--sync", 0);
    }
    assert!(!cluster.takes_holds("t@2090-06-01T06:00:00"));
    assert!(cluster.takes_holds("t@2090-06-01T06:15:00"));
}

#[test]
fn imported_times_are_shown_and_can_close_the_sale() {
    let cluster = Cluster::start();
    cluster.import(&feed(), "--from 2001-01-01 --close-at-departure", 0);
    assert!(!cluster.takes_holds("t@2001-01-01"));
    let show = "trip show t@2001-01-01";
    assert!(cluster.cli.json(show, 0).to_string().contains("978336600000"));
    let table = cluster.cli.command(show).output().unwrap().stdout;
    assert!(String::from_utf8(table).unwrap().contains("08:10"));
}

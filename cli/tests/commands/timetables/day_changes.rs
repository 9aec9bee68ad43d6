//! The operator's changes to a trip last until the feed changes the same field.

use client_sdk::{UpdateTrip, pb};
use serde_json::{Value, json};

use super::import::{Cluster, FIRST, feed};
use super::network::network;
use crate::gtfs_support::Files;

const THROUGH: &str = "t R Ash@8:00 Birch@9:00 Cedar@10:00 Dale@11:00";
const STOPS: &str = "stop_id,stop_name,platform_code\nAsh,Ash,1\nBirch,Birch,\nCedar,Cedar,3\n\
                     Dale,Dale,\nElm,Elm,\n";

fn with_platforms(trips: &str) -> Files {
    network(trips).with("stops.txt", STOPS)
}

/// The feed with one trip from Aach to Celle, and this `pickup_type` in Bern.
fn with_pickup(kind: u8) -> Files {
    let files = feed().edit("stop_times.txt", "stop_sequence", "stop_sequence,pickup_type");
    files.edit("stop_times.txt", "b,2", &format!("b,2,{kind}"))
}

fn close(stop: &mut pb::Stop) {
    stop.no_boarding = true;
    stop.no_alighting = true;
}

impl Cluster {
    fn update(&self, update: pb::TripUpdate) {
        let update = UpdateTrip::new(&FIRST.parse().unwrap(), update);
        self.with_client(async |client| client.update_trip(update).await.unwrap());
    }

    fn edit_stops(&self, edit: impl FnOnce(&mut Vec<pb::Stop>)) {
        let mut stops = self.trip(FIRST).stops;
        edit(&mut stops);
        self.update(pb::TripUpdate { stops, ..Default::default() });
    }

    /// The stops with their platforms, and `!` for one without boarding, as in `Ash/7 Birch!`.
    fn calls(&self) -> String {
        let calls = self.trip(FIRST).stops.into_iter().map(|stop| {
            let slash = if stop.platform.is_empty() { "" } else { "/" };
            let mark = if stop.no_boarding { "!" } else { "" };
            format!("{}{slash}{}{mark}", stop.name, stop.platform)
        });
        Vec::from_iter(calls).join(" ")
    }

    /// Leaves the trip with the key that releases before 0.5.0 stored.
    pub(crate) fn forget_baseline(&self) {
        let mut key: Value = serde_json::from_str(&self.trip(FIRST).source_key).unwrap();
        key.as_object_mut().unwrap().remove("base").unwrap();
        self.update(pb::TripUpdate { source_key: Some(key.to_string()), ..Default::default() });
    }
}

#[test]
fn a_closed_stop_and_another_platform_survive_an_unchanged_feed() {
    let cluster = Cluster::start();
    let files = with_platforms(THROUGH);
    cluster.sync(&files, "", 0);
    cluster.edit_stops(|stops| close(&mut stops[1]));
    cluster.cli.json(&format!("trip update {FIRST} --platform Ash=7 --title Relief"), 0);
    let version = cluster.trip(FIRST).version;
    let changes = [
        "title: Relief (feed: R → Dale)",
        "Ash: platform 7 (feed: 1)",
        "Birch: boarding not allowed (feed: allowed)",
        "Birch: alighting not allowed (feed: allowed)",
    ];
    for options in ["--dry-run", ""] {
        let result = cluster.sync(&files, options, 0);
        assert_eq!(result["unchanged"], 1);
        assert_eq!(result["kept_changes"], json!([{"trip": FIRST, "changes": changes}]));
    }
    let text = cluster.text(&files, "--days 1 --feed-id rail", 0);
    assert!(text.contains(&format!("{FIRST} keeps, unlike the feed: title: Relief")), "{text}");
    assert_eq!(cluster.trip(FIRST).version, version);
    let refusal = cluster.cli.error(&format!("hold {FIRST} 1A --from Birch --to Dale"), 4);
    assert!(refusal.contains("NO_BOARDING"), "{refusal}");

    assert_eq!(cluster.sync(&files, "--discard-changes", 0)["changed"], 1);
    assert_eq!(cluster.calls(), "Ash/1 Birch Cedar/3 Dale");
    assert_eq!(cluster.trip(FIRST).title, "R → Dale");
}

#[test]
fn a_change_ends_only_when_the_feed_changes_its_field() {
    let cluster = Cluster::start();
    cluster.sync(&with_platforms(THROUGH), "", 0);
    cluster.edit_stops(|stops| {
        stops[0].platform = "7".into();
        close(&mut stops[1]);
    });
    let retimed = with_platforms(&THROUGH.replace("9:00", "9:05"));
    let longer = with_platforms(&THROUGH.replace("t R", "x R Elm@7:45"));
    let moved = longer.clone().edit("stops.txt", "Cedar,3", "Cedar,4");
    for (files, calls) in [
        (retimed, "Ash/7 Birch! Cedar/3 Dale"),
        (longer, "Elm Ash/7 Birch! Cedar/3 Dale"),
        (moved.clone(), "Elm Ash/7 Birch! Cedar/4 Dale"),
        (moved.clone().edit("stops.txt", "Ash,1", "Ash,2"), "Elm Ash/2 Birch! Cedar/4 Dale"),
        (moved, "Elm Ash/1 Birch! Cedar/4 Dale"),
    ] {
        assert_eq!(cluster.sync(&files, "", 0)["changed"], 1, "{calls}");
        assert_eq!(cluster.sync(&files, "", 0)["unchanged"], 1, "{calls}");
        assert_eq!(cluster.calls(), calls);
    }
}

#[test]
fn a_closure_that_the_feed_adopts_ends_with_that_of_the_feed() {
    let cluster = Cluster::start();
    cluster.sync(&with_pickup(0), "", 0);
    cluster.edit_stops(|stops| stops[1].no_boarding = true);
    let adopted = cluster.sync(&with_pickup(1), "", 0);
    assert_eq!([&adopted["unchanged"], &adopted["kept_changes"]], [&json!(1), &json!([])]);
    cluster.sync(&with_pickup(0), "", 0);
    assert_eq!(cluster.calls(), "Aach Bern Celle");

    // The operator can also open what the feed closes.
    cluster.sync(&with_pickup(1), "", 0);
    cluster.edit_stops(|stops| stops[1].no_boarding = false);
    cluster.sync(&with_pickup(1), "", 0);
    assert_eq!(cluster.calls(), "Aach Bern Celle");
}

#[test]
fn an_early_end_and_a_diversion_last_while_the_trip_can_run() {
    let cluster = Cluster::start();
    cluster.sync(&with_platforms(THROUGH), "", 0);
    let diversion = "--stops Ash,Fir,Cedar --departure Fir=2090-06-01T07:15:00Z";
    cluster.cli.json(&format!("trip update {FIRST} {diversion}"), 0);
    let hold = cluster.book(FIRST, "1A --from Fir --to Cedar");
    let result = cluster.sync(&with_platforms(THROUGH), "--force", 0);
    let changes = json!(["Birch: stop removed", "Dale: stop removed", "Fir: stop added"]);
    assert_eq!(result["kept_changes"][0]["changes"], changes);

    let later = with_platforms(&THROUGH.replace("10:00", "10:10"));
    let result = cluster.sync(&later.edit("stops.txt", "Cedar,3", "Cedar,4"), "--force", 0);
    assert_eq!(result["trips"][0]["retimed"][0]["hold"], hold);
    assert_eq!(cluster.calls(), "Ash/1 Fir Cedar/4");

    let longer = with_platforms(&format!("{THROUGH} Elm@12:00"));
    cluster.sync(&longer, "--force", 0);
    assert_eq!(cluster.calls(), "Ash/1 Fir Cedar/3");

    // The trip would now leave Ash after it has left Fir.
    let late = with_platforms("t R Ash@9:20 Birch@9:40 Cedar@10:00 Dale@11:00 Elm@12:00");
    assert_eq!(cluster.sync(&late, "", 4)["trips"][0]["bookings"][0]["hold"], hold);
    cluster.sync(&late, "--force", 0);
    assert_eq!(cluster.calls(), "Ash/1 Cedar/3");
}

#[test]
fn each_stop_is_merged_when_both_the_operator_and_the_feed_change_the_list() {
    let cluster = Cluster::start();
    let through = with_platforms(THROUGH);
    let edited = |old: &str, new: &str| with_platforms(&THROUGH.replace(old, new));
    let renamed = through.clone().edit("stops.txt", "Ash,Ash,", "Ash,Ash Hbf,");
    let renumbered = network("t R 1=Ash@8:00 2=Birch@9:00 Elm@9:30 3=Cedar@10:00 4=Dale@11:00");
    let cut = "--stops Ash,Birch,Cedar --platform Birch=7";
    let diverted =
        "--stops Ash,Birch,Fir,Dale --platform Birch=7 --departure Fir=2090-06-01T08:15Z";
    let own_name = "--stops Ash,Birke,Cedar,Dale --rename-stops";
    for (change, files, calls) in [
        (cut, renamed.clone(), "Ash Hbf/1 Birch/7! Cedar/3"),
        (cut, edited(" Dale@11:00", ""), "Ash/1 Birch/7! Cedar/3"),
        (cut, edited("Ash@8:00", ""), "Birch/7! Cedar/3"),
        (cut, edited("Ash", "Elm@7:50 Ash"), "Elm Ash/1 Birch/7! Cedar/3"),
        (cut, edited("Dale", "Elm"), "Ash/1 Birch/7! Cedar/3"),
        (cut, renumbered, "Ash Birch/7! Elm Cedar"),
        (diverted, edited("Cedar", "Elm@9:30 Cedar"), "Ash/1 Birch/7! Elm Fir Dale"),
        (diverted, edited("Dale", "Elm@10:30 Dale"), "Ash/1 Birch/7! Fir Elm Dale"),
        (own_name, renamed, "Ash Hbf/1 Birke! Cedar/3 Dale"),
    ] {
        cluster.sync(&through, "--discard-changes", 0);
        assert_eq!(cluster.calls(), "Ash/1 Birch Cedar/3 Dale");
        cluster.cli.json(&format!("trip update {FIRST} {change}"), 0);
        cluster.edit_stops(|stops| close(&mut stops[1]));
        cluster.sync(&files, "", 0);
        assert_eq!(cluster.calls(), calls, "{change}");
        assert_eq!(cluster.sync(&files, "", 0)["unchanged"], 1, "{calls}");
    }
}

#[test]
fn a_removed_stop_returns_if_the_feed_adds_it_again_or_leaves_no_other() {
    let cluster = Cluster::start();
    let without_dale = with_platforms(&THROUGH.replace(" Dale@11:00", ""));
    cluster.sync(&with_platforms(THROUGH), "", 0);
    cluster.cli.json(&format!("trip update {FIRST} --stops Ash,Birch,Cedar"), 0);
    cluster.sync(&without_dale, "", 0);
    cluster.sync(&with_platforms(THROUGH), "", 0);
    assert_eq!(cluster.calls(), "Ash/1 Birch Cedar/3 Dale");

    cluster.cli.json(&format!("trip update {FIRST} --stops Cedar,Dale"), 0);
    cluster.sync(&without_dale, &format!("--match {FIRST} {FIRST}"), 0);
    assert_eq!(cluster.calls(), "Ash/1 Birch Cedar/3");
}

#[test]
fn a_trip_that_starts_hours_later_on_its_route_is_still_its_departure() {
    let cluster = Cluster::start();
    let trips = "t R Ash@1:00 Birch@9:00 Cedar@10:00";
    cluster.sync(&network(trips), "", 0);
    cluster.cli.json(&format!("trip update {FIRST} --stops Birch,Cedar"), 0);
    cluster.book(FIRST, "1A");
    assert_eq!(cluster.sync(&network(trips), "", 0)["unchanged"], 1);
    assert_eq!(cluster.routes(), "t=Birch,Cedar");
}

#[test]
fn the_last_stops_of_a_very_long_trip_keep_their_changes() {
    let calls = String::from_iter((0..200).map(|at| format!(" s{at}@{}:{:02}", at / 60, at % 60)));
    let stops = String::from_iter((0..200).map(|at| format!("s{at},s{at},p{at},48.{at:03},8\n")));
    let header = "stop_id,stop_name,platform_code,stop_lat,stop_lon";
    let files = network(&format!("t R{calls}")).with("stops.txt", format!("{header}\n{stops}"));
    let cluster = Cluster::start();
    cluster.sync(&files, "", 0);
    cluster.edit_stops(|stops| close(&mut stops[150]));
    cluster.sync(&files.clone().edit("stops.txt", ",p3,", ",x,"), "", 0);
    let calls = cluster.calls();
    assert!(calls.contains(" s3/x ") && calls.contains(" s150/p150! "), "{calls}");
    cluster.sync(&files.edit("stops.txt", ",p160,", ",y,"), "", 0);
    assert!(cluster.calls().contains(" s160/y "));
}

#[test]
fn a_trip_of_an_earlier_release_keeps_its_changes_and_gains_a_baseline() {
    let cluster = Cluster::start();
    let files = with_platforms(THROUGH);
    cluster.sync(&files, "", 0);
    cluster.edit_stops(|stops| {
        stops[0].platform = "7".into();
        close(&mut stops[1]);
        stops.pop();
    });
    cluster.forget_baseline();
    for options in ["--dry-run", "", ""] {
        let result = cluster.sync(&files, options, 0);
        assert_eq!([&result["unchanged"], &result["trips"]], [&json!(1), &json!([])]);
        assert_eq!(cluster.trip(FIRST).source_key.contains("base"), options.is_empty());
        assert_eq!(cluster.calls(), "Ash/7 Birch! Cedar/3");
    }
    cluster.sync(&files.edit("stops.txt", "Ash,1", "Ash,2"), "", 0);
    assert_eq!(cluster.calls(), "Ash/2 Birch! Cedar/3");
}

#[test]
fn the_previous_feed_tells_who_has_closed_a_stop_of_an_earlier_release() {
    let cluster = Cluster::start();
    cluster.sync(&with_pickup(0), "", 0);
    cluster.forget_baseline();
    cluster.sync(&with_pickup(1), "", 0);
    assert_eq!(cluster.calls(), "Aach Bern! Celle");
    cluster.forget_baseline();
    let unknown = cluster.sync(&with_pickup(0), "--dry-run", 0);
    assert_eq!(unknown["kept_changes"][0]["trip"], FIRST);
    with_pickup(1).write(&cluster.cli.path("old"));
    cluster.sync(&with_pickup(0), "--previous old", 0);
    assert_eq!(cluster.calls(), "Aach Bern Celle");
}

#[test]
fn a_change_that_may_be_the_feeds_is_reported_until_the_previous_feed_decides() {
    let cluster = Cluster::start();
    let files = |trips: &str, platform: &str, pickup: &str| {
        with_platforms(trips)
            .edit("stops.txt", "Ash,1", &format!("Ash,{platform}"))
            .edit("stop_times.txt", "stop_sequence", "stop_sequence,pickup_type")
            .edit("stop_times.txt", "Birch,1", &format!("Birch,1,{pickup}"))
    };
    let old = files(THROUGH, "1", "1");
    old.write(&cluster.cli.path("old"));
    cluster.sync(&old, "", 0);
    cluster.cli.json(&format!("trip update {FIRST} --platform Cedar=7"), 0);
    cluster.forget_baseline();
    let later = files(&THROUGH.replace("9:00", "9:05"), "2", "0");
    for new in [&files(THROUGH, "2", "0"), &later, &later] {
        assert_eq!(cluster.sync(new, "", 0)["kept_changes"][0]["unconfirmed"], true);
        assert_eq!(cluster.calls(), "Ash/1 Birch! Cedar/7 Dale");
    }
    let text = cluster.text(&later, "--sync --days 1 --feed-id rail", 0);
    assert!(text.contains(&format!("warning: {FIRST} may miss a change")), "{text}");
    cluster.sync(&later, "--previous old", 0);
    assert_eq!(cluster.calls(), "Ash/2 Birch Cedar/7 Dale");

    // Once nothing differs, a later change is known to be the operator's.
    cluster.sync(&later, "--discard-changes", 0);
    cluster.cli.json(&format!("trip update {FIRST} --platform Ash=1"), 0);
    let kept = json!([{"trip": FIRST, "changes": ["Ash: platform 1 (feed: 2)"]}]);
    assert_eq!(cluster.sync(&later, "", 0)["kept_changes"], kept);
}

#[test]
fn the_ends_that_an_exchange_closes_for_a_moment_are_not_kept() {
    let cluster = Cluster::start();
    let before = "t R A@8:00 B@8:30 C@9:00 D@9:30; u R E@8:05 F@8:35 C@9:05 G@9:35";
    let after = "t R A@8:00 B@8:30 C@9:00 G@9:35; u R E@8:05 F@8:35 C@9:05 D@9:30";
    cluster.sync(&network(before), "", 0);
    cluster.edit_stops(|stops| close(&mut stops[1]));
    cluster.sync_twice(after, "", 0);
    assert_eq!(cluster.calls(), "A B! C G");

    cluster.cli.json(&format!("trip update {FIRST} --stops A,C,G"), 0);
    cluster.sync_twice(before, "", 0);
    assert_eq!(cluster.calls(), "A C D");
}

//! Lists and searches that are cut, or that cannot be up to date.

use testkit::blocking::until;

use crate::processes::Processes;

#[test]
fn a_list_of_trips_says_whether_it_is_cut() {
    let cluster = Processes::start(1, 1, "");
    for trip in ["a", "b"] {
        cluster.text(&format!("trip open {trip} --layout coach.json"), 0);
    }
    let cut = cluster.text("trip list --limit 1 -o json", 0).replace(' ', "");
    assert!(cut.contains(r#""truncated":true"#), "{cut}");
    assert_eq!(cluster.json("trip list --limit 2")["truncated"], false);
}

#[test]
fn a_node_that_has_missed_a_booking_answers_no_search() {
    let mut cluster = Processes::start(3, 1, "");
    cluster.text("trip open a --layout coach.json", 0);
    // Alone, node 3 will serve only what its snapshot has.
    cluster.json("check");
    cluster.json("cluster snapshot");
    cluster.kill(3);
    let held = cluster.json("hold a 1A --reference order-17");
    cluster.text(&format!("confirm a {}", held["hold"].as_str().unwrap()), 0);
    let found = cluster.json("holds --reference order-17");
    assert_eq!(found["holds"][0]["hold"], held["hold"]);

    cluster.kill(1);
    cluster.kill(2);
    cluster.spawn_node(3, "--config 3.toml");
    let alone = format!("--endpoints {} --timeout 1s", cluster.addresses(3)[0]);
    until("node 3 serves its own state", || {
        let mut read = cluster.spawn(&format!("trip show a --stale {alone}"), "stale");
        read.exit_code("the stale read") == Some(0)
    });
    for line in ["holds --reference order-17", "trip list"] {
        cluster.text(&format!("{line} {alone}"), 5);
    }
}

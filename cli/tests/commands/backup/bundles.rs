//! Fare classes, seasons and bundles across a backup and restore.

use actors::ids::{HoldId, TripId};
use actors::seat_map::codec::{Layouts, encode_command};
use actors::seat_map::{BundleAction, BundleStep, Command, Manage};
use proto::pb::RunPartRequest;
use proto::pb::parts_client::PartsClient;
use serde_json::{Value, json};
use testkit::blocking::until;
use tonic::transport::Channel;

use super::Site;

/// The trips of every bundle. The last one leads.
const TRIPS: [&str; 3] = ["load-1", "load-2", "load-3"];

const CHECK: &str = "bundle check --since 2020-01-01T00:00:00Z";

fn id(number: u128) -> HoldId {
    HoldId::from_u128(number).unwrap()
}

fn partial(row: u128, trip: &str, unconfirmed: Value) -> Value {
    json!({ "bundle": id(row).to_string(), "trip": trip, "unconfirmed": unconfirmed })
}

impl Site {
    /// Holds seat A of the row on all trips, under the row's number.
    fn hold_bundle(&self, row: u128, ttl: &str) {
        let trips = TRIPS.join(",");
        let id = id(row);
        self.run(&format!("bundle hold --trips {trips} {row}A --id {id} --ttl {ttl}"));
    }

    /// Runs steps of a confirm, each on the trip with that index.
    fn run_steps(&self, steps: &[(u128, usize, BundleAction)]) {
        let run = async {
            let address = format!("http://127.0.0.1:{}", self.scratch.ports.first);
            let mut client =
                PartsClient::new(Channel::from_shared(address).unwrap().connect_lazy());
            for (row, trip, action) in steps.iter().cloned() {
                let step = BundleStep::new(id(row), TripId::new(TRIPS[2]).unwrap(), action);
                let command = Command { id: id(row).into(), body: Manage::Bundle(step).into() };
                let request = RunPartRequest {
                    trip_id: TRIPS[trip].into(),
                    bundle_id: id(row).as_bytes().to_vec().into(),
                    command: encode_command(&command, Layouts::ByDigest).into(),
                    ..Default::default()
                };
                client.run_part(request).await.unwrap();
            }
        };
        tokio::runtime::Runtime::new().unwrap().block_on(run);
    }

    fn part_states(&self, row: u128) -> Vec<Value> {
        let bundle = self.run(&format!("bundle show {} {}", TRIPS[2], id(row)));
        bundle["parts"].as_array().unwrap().iter().map(|part| part["state"].clone()).collect()
    }

    fn classes_and_seasons(&self) -> [Value; 2] {
        ["class list a", "season list"].map(|line| self.run(line))
    }
}

/// After a restore to a point in time, each part can be from another step of a confirm. The test
/// runs single steps to put the source into such states.
#[test]
fn classes_seasons_and_bundles_survive_and_partial_bundles_are_settled_or_reported() {
    use BundleAction::{Commit, Confirm, Pin};
    let (old, old_nodes) = Site::source(&[1]);
    old.run("class set a saver --limit 2");
    old.run("class set a flex --limit 5 --nested");
    old.book("a", "1A --class saver");
    old.run(&format!("season set s --trips {}", TRIPS.join(",")));
    old.run(&format!("season hold s 1A --id {}", id(1)));
    old.run(&format!("bundle confirm load-1 {}", id(1)));
    old.run("cluster snapshot");
    old.run("hold a 2A --cheapest");
    (2..=8).for_each(|row| old.hold_bundle(row, if row == 7 { "1s" } else { "10m" }));
    until("bundle 7 expires", || old.part_states(7) == ["expired"; 3]);
    old.run_steps(&[(6, 2, Confirm), (7, 0, Confirm), (8, 2, Confirm)]);
    for (trip, row) in [("load-1", 5), ("load-2", 8)] {
        old.run(&format!("release {trip} {}", id(row)));
    }
    let expected = old.classes_and_seasons();
    let copy = old.location("copy");
    old.run_steps(&[
        (2, 0, Pin(None)),
        (3, 2, Pin(None)),
        (3, 2, Commit),
        (4, 2, Confirm),
        (4, 1, Pin(None)),
        (5, 1, Pin(None)),
    ]);
    old.run(&format!("backup create {copy} --max-rate 0"));
    drop(old_nodes);

    let new = Site::new("new", &[7]);
    new.restore(7, &copy);
    let _node = new.start(7);
    assert_eq!(new.classes_and_seasons(), expected);
    new.reopen();
    assert_eq!(new.run("hold a 3A --cheapest")["fare_class"], "flex");
    new.refuse("season hold s 1A", 4, "1A");
    // A bundle with a pinned part settles by itself.
    for row in 1..=5 {
        let state = if row < 5 { "confirmed" } else { "released" };
        until(&format!("bundle {row}"), || new.part_states(row) == [state; 3]);
    }

    let found = [
        partial(6, "load-3", json!({ "load-1": "held", "load-2": "held" })),
        partial(7, "load-1", json!({ "load-2": "expired", "load-3": "expired" })),
        partial(8, "load-3", json!({ "load-1": "held", "load-2": "released" })),
    ];
    assert_eq!(new.scratch.json(CHECK, 1), json!({ "checked": 7, "partial": found }));
    for trip in TRIPS {
        new.refuse(&format!("bundle release {trip} {}", id(7)), 4, "cancel it instead");
    }
    // The lead part of bundle 7 has expired, and only another part shows the decision.
    for row in [6, 7] {
        new.run(&format!("bundle confirm load-3 {} --late refuse", id(row)));
        assert_eq!(new.part_states(row), ["confirmed"; 3]);
    }
    new.refuse(&format!("bundle confirm load-3 {}", id(8)), 4, "confirmed only in part");
    new.run(&format!("bundle cancel load-3 {}", id(8)));
    assert_eq!(new.run(CHECK), json!({ "checked": 6, "partial": [] }));

    // The lead trip's copy can be older than the hold.
    new.run("trip delete load-3 --force");
    let lost = &new.scratch.json(CHECK, 1)["partial"][0];
    assert_eq!(lost["unconfirmed"], json!({ "load-3": "missing" }));
    assert_eq!(new.run("bundle check --since 2999-01-01T00:00:00Z")["checked"], 0);
}

/// A trip that is opened again lacks its part, as if it was restored to a time before the hold.
#[test]
fn a_bundle_that_has_lost_any_part_is_not_confirmed_and_can_be_cancelled() {
    let (site, _nodes) = Site::source(&[1]);
    site.book("load-1", "9A");
    for (row, lost) in [(1, TRIPS[1]), (2, TRIPS[2])] {
        let bundle = |command: &str| format!("bundle {command} load-1 {}", id(row));
        site.hold_bundle(row, "10m");
        site.run(&bundle("confirm"));
        site.run(&format!("trip delete {lost} --force"));
        site.run(&format!("trip open {lost} --layout samples/layouts/coach-50.json"));
        let report = site.scratch.json(CHECK, 1);
        assert_eq!(report["partial"][0]["unconfirmed"], json!({ lost: "missing" }));
        site.refuse(&bundle("confirm"), 4, &format!("its places on trip {lost} are lost"));

        for _ in 0..2 {
            assert_eq!(site.run(&bundle("cancel"))["state"], "cancelled");
        }
        assert!(TRIPS.iter().all(|trip| !site.is_taken(trip, &format!("{row}A"))));
        assert_eq!(site.run(CHECK)["partial"], json!([]));
    }
    assert!(site.is_taken("load-1", "9A"));
}

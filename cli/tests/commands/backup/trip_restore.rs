//! `trip restore` against real nodes.

use std::num::NonZeroU64;

use actors::ids::{HoldId, TripId};
use actors::seat_map::codec::{Layouts, encode_command};
use actors::seat_map::restore::{RestoreRun, TripImport};
use serde_json::{Value, json};
use testkit::blocking::until;

use super::Site;

pub(super) const MINIBUS: &str = "samples/layouts/minibus.txt";
pub(super) const COACH: &str = "samples/layouts/coach-50.json";

impl Site {
    pub(super) fn booking(&self, trip: &str, seats: &str) -> String {
        self.book(trip, seats)["hold"].as_str().unwrap().to_owned()
    }

    /// The seats of a confirmed booking.
    pub(super) fn seats_of(&self, trip: &str, hold: &str) -> Value {
        let hold = self.run(&format!("lookup {trip} {hold}"));
        assert_eq!(hold["state"], "confirmed", "{hold}");
        hold["seats"].clone()
    }

    pub(super) fn warns_of_restore(&self) -> bool {
        let report = self.scratch.command("cluster health").output().unwrap().stdout;
        String::from_utf8(report).unwrap().contains("trip a is off sale, because its restore")
    }

    /// Leaves a trip as a restore does that is killed after its first step.
    fn begin_restore(&self, trip: &str) {
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            let client = self.client().await;
            let trip = TripId::new(trip).unwrap();
            let page = client.export_trip(&trip, Default::default()).await.unwrap().page;
            let present = TripImport::new(&page).unwrap().finish();
            let begin =
                RestoreRun::new(NonZeroU64::new(present.version()).unwrap()).begin(&present);
            let step = encode_command(&begin, Layouts::ByDigest);
            client.restore_trip(&trip, step.into()).await.unwrap();
        });
    }
}

pub(super) fn action<'a>(plan: &'a Value, hold: &str) -> &'a Value {
    let mut items = plan["items"].as_array().unwrap().iter();
    &items.find(|item| item["hold"] == hold).unwrap_or_else(|| panic!("{hold}: {plan}"))["action"]
}

#[test]
fn a_deleted_trip_returns_with_its_ids_and_the_sales_since_the_backup() {
    let (site, _node) = Site::source(&[1]);
    site.run("class set a saver --limit 2");
    site.run("channel set a agent 9A 9B");
    site.run("block a 5A");
    let kept = site.book("a", "1A --class saver");
    let cancelled = site.booking("a", "2A");
    let bundles = [3, 4].map(|row| HoldId::from_u128(row).unwrap().to_string());
    for (row, id) in (3..).zip(&bundles) {
        site.run(&format!("bundle hold --trips a,load-1 {row}A --id {id}"));
        site.run(&format!("bundle confirm a {id}"));
    }
    site.run("backup create copy");
    site.run(&format!("cancel a {cancelled}"));
    let newer = site.booking("a", "2A");
    let before = site.run("trip show a");
    site.run("trip delete a --force");
    site.run(&format!("bundle cancel load-1 {}", bundles[1]));
    let other = site.booking("load-1", "7A");

    let plan = site.run("trip restore a --from copy --dry-run");
    let kept_id = kept["hold"].as_str().unwrap();
    let actions =
        [kept_id, &newer, &bundles[0], &cancelled, &bundles[1]].map(|it| action(&plan, it));
    assert_eq!(actions, ["returns", "returns", "returns", "stays_cancelled", "stays_cancelled"]);
    assert_eq!((&plan["deleted"], &plan["applied"]), (&json!(true), &json!(false)));
    site.refuse("trip show a", 3, "");

    let id = plan["plan_id"].as_str().unwrap();
    assert_eq!(site.run(&format!("trip restore a --from copy --plan {id}"))["applied"], true);
    let after = site.run("trip show a");
    for field in ["sale", "names_id", "allocations", "classes", "rules"] {
        assert_eq!(after[field], before[field], "{field}");
    }
    assert_eq!((&after["totals"]["sold"], &after["totals"]["blocked"]), (&json!(3), &json!(1)));
    assert_eq!(site.seats_of("a", &newer), json!(["2A"]));
    assert_eq!(site.seats_of("load-1", &other), json!(["7A"]));
    assert!(site.run(&format!("lookup a {kept_id}"))["fence"].as_u64() > kept["fence"].as_u64());
    site.run(&format!("bundle cancel load-1 {}", bundles[0]));
    assert!(!site.is_taken("a", "3A") && !site.is_taken("a", "4A"));
    assert!(site.warnings("trip restore a --from copy").contains("nothing to restore"));
    site.digests();
}

#[test]
fn a_bundle_returns_on_two_trips_that_the_same_mistake_has_hit() {
    let (site, _node) = Site::source(&[1]);
    let id = HoldId::from_u128(1).unwrap();
    site.run(&format!("bundle hold --trips a,load-1 1A --id {id}"));
    site.run(&format!("bundle confirm a {id}"));
    site.run("backup create copy");
    for trip in ["a", "load-1"] {
        site.run(&format!("trip delete {trip} --force"));
        site.run(&format!("trip open {trip} --layout {COACH}"));
    }
    for trip in ["a", "load-1"] {
        site.run(&format!("trip restore {trip} --from copy"));
    }
    assert_eq!(site.run(&format!("bundle show a {id}"))["state"], "confirmed");
}

#[test]
fn only_the_cancellation_of_a_whole_bundle_keeps_its_part_from_returning() {
    let (site, _node) = Site::source(&[1]);
    site.run(&format!("trip open b --layout {COACH}"));
    let [shortened, shared, cancelled] =
        [(1, "a,b"), (2, "a,b"), (3, "a,b,load-1")].map(|(row, trips)| {
            let id = HoldId::from_u128(row).unwrap();
            site.run(&format!("bundle hold --trips {trips} {row}A --id {id}"));
            site.run(&format!("bundle confirm a {id}"));
            id
        });
    site.run(&format!("transfer b {shared} --to eve"));
    site.run(&format!("transfer b {cancelled} --to eve"));
    site.run("backup create copy");
    site.run("trip delete a --force");
    site.run(&format!("cancel b {shortened}"));
    site.run(&format!("cancel b {shared}"));
    site.run(&format!("bundle cancel load-1 {cancelled}"));
    for _ in 0..2 {
        site.run("trip restore a --from copy");
        assert_eq!(["1A", "2A", "3A"].map(|seat| site.is_taken("a", seat)), [true, true, false]);
        assert!(site.warnings("trip restore a --from copy").contains("nothing to restore"));
        site.run("trip delete a --force");
    }
}

#[test]
fn a_bundle_that_is_cancelled_during_the_restore_keeps_only_its_transferred_part() {
    let site = Site::new("old", &[1]);
    let config = site.scratch.path("cluster.toml");
    let faults = "--token-file faults.token";
    let section = "[faults]\nenabled = true\ntoken_file = 'faults.token'\n";
    std::fs::write(&config, std::fs::read_to_string(&config).unwrap() + section).unwrap();
    std::fs::write(site.scratch.path("faults.token"), "0123456789abcdef").unwrap();
    let _node = site.start(1);
    for trip in ["a", "b"] {
        site.run(&format!("trip open {trip} --layout {COACH}"));
    }
    let [plain, given, given_too] = [1, 2, 3].map(|row| {
        let id = HoldId::from_u128(row).unwrap();
        site.run(&format!("bundle hold --trips a,b {row}A --id {id}"));
        site.run(&format!("bundle confirm a {id}"));
        id
    });
    site.run(&format!("transfer a {given} --to bob"));
    site.run("backup create copy");
    site.run(&format!("transfer a {given_too} --to cy"));
    site.run("trip delete a --force");

    // The command stays at its first step for as long as the replies are lost.
    site.run(&format!("fault order --lose --trip a --for 10m {faults}"));
    let mut restore = site.scratch.spawn("trip restore a --from copy --timeout 60s");
    until("the warning", || site.warns_of_restore());
    assert_eq!(site.gauge("health_warning{kind=\"trip_restore\"}"), 1.0);
    site.run(&format!("bundle cancel b {plain}"));
    site.run(&format!("bundle cancel b {given}"));
    site.run(&format!("fault end {faults}"));
    assert_eq!(restore.exit_code("the restore"), Some(0));
    site.run(&format!("bundle cancel b {given_too}"));
    assert!(site.warnings("trip restore a --from copy").contains("nothing to restore"));
    assert_eq!(["1A", "2A", "3A"].map(|seat| site.is_taken("a", seat)), [false, true, true]);
}

#[test]
fn conflicts_losses_and_outdated_plans_change_nothing_until_they_are_accepted() {
    let (site, _node) = Site::source(&[1]);
    let earlier = site.booking("a", "1A");
    site.run("backup create copy");
    site.run("trip delete a --force");
    site.run(&format!("trip open a --layout {COACH}"));
    let later = site.booking("a", "1A");
    let restore = "trip restore a --from copy";
    site.refuse(restore, 4, "need --prefer");
    let plan = site.run(&format!("{restore} --prefer later --dry-run"));
    let first = site.booking("a", plan["items"][0]["to"][0].as_str().unwrap());
    let id = plan["plan_id"].as_str().unwrap();
    site.refuse(&format!("{restore} --prefer later --plan {id}"), 4, "no longer does");
    assert_eq!(site.run("trip show a")["sale"], "open");
    let plan = site.run(&format!("{restore} --prefer later"));
    assert_eq!(
        [&earlier, &later, &first].map(|it| action(&plan, it)),
        ["returns", "stays", "stays"]
    );
    assert_eq!(site.seats_of("a", &later), json!(["1A"]));
    assert_eq!(site.seats_of("a", &earlier), plan["items"][0]["to"]);

    // The minibus has no room for a party of 20.
    site.run(&format!("trip open small --layout {MINIBUS}"));
    site.run("backup create second");
    site.run(&format!("trip swap-vehicle small --layout {COACH}"));
    let party = site.booking("small", "--best 20");
    site.refuse("trip restore small --from second --prefer earlier", 4, "need --force");
    let plan = site.run("trip restore small --from second --prefer earlier --force");
    assert_eq!((action(&plan, &party), &plan["losses"]), (&json!("ends"), &json!(1)));
}

#[test]
fn an_interrupted_restore_survives_the_loss_of_any_node_and_undoes_a_swap_from_the_archive() {
    let (site, mut nodes) = Site::source(&[1, 2, 3]);
    site.run("backup create copy");
    site.run("trip update a --title Express");
    let moved = site.booking("a", "12A 12B");
    // This party and the pair fill the minibus, so the next one gets no place at all.
    site.booking("a", "--best 13");
    let ended = site.booking("a", "--best 20");
    let seats = site.seats_of("a", &ended);
    let before = jiff::Timestamp::now();
    site.run(&format!("trip swap-vehicle a --layout {MINIBUS} --force"));
    let restore = format!("trip restore a --from copy --to {before:.3}");
    site.run("backup archive copy");

    site.begin_restore("a");
    site.run("cluster snapshot");
    for id in [2, 3, 1] {
        drop(nodes.remove(usize::from(id - 1)));
        nodes.insert(usize::from(id - 1), site.start(id));
    }
    assert_eq!(site.run("trip show a")["restoring"], true);
    until("the warning", || site.warns_of_restore());
    site.refuse("sale thaw a", 4, "`seatgrid trip restore`");
    let plan = site.run(&restore);
    assert_eq!([&moved, &ended].map(|it| action(&plan, it)), ["moves", "returns"]);
    assert_eq!(site.seats_of("a", &moved), json!(["12A", "12B"]));
    assert_eq!(site.seats_of("a", &ended), seats);
    let trip = site.run("trip show a");
    assert_eq!((&trip["sale"], &trip["title"]), (&json!("open"), &json!("Express")));
    site.digests();
    assert!(!site.warns_of_restore());

    site.refuse("trip restore a --abandon", 4, "no restore");
    site.begin_restore("a");
    site.run("trip restore a --abandon");
    assert_eq!(site.run("trip show a")["sale"], "frozen");
    site.run("sale thaw a");
}

#[test]
fn a_restore_that_cannot_be_safe_is_refused() {
    let (site, node) = Site::source(&[1]);
    let copy = site.location("copy");
    site.run(&format!("backup create {copy}"));
    site.run(&format!("trip open newer --layout {COACH}"));
    site.refuse("trip restore newer --from copy", 3, "there was no trip newer");
    site.run("trip cancel a");
    site.refuse("trip restore a --from copy", 4, "the trip is cancelled");
    drop(node);

    let restore = format!("trip restore load-1 --from {copy}");
    let (twin, _node) = Site::source(&[1]);
    twin.refuse(&restore, 4, "another cluster");
    let restored = Site::new("old", &[1]);
    restored.restore(1, &copy);
    let _node = restored.start(1);
    restored.refuse(&restore, 4, "need --force");
    let later = restored.location("later");
    restored.run(&format!("backup create {later}"));
    twin.refuse(&format!("trip restore load-1 --from {later}"), 4, "but the cluster is in 0");
}

#[test]
fn without_the_feed_later_cancellations_are_unknown() {
    let site = Site::new("old", &[1]);
    let config = site.scratch.path("cluster.toml");
    let text = std::fs::read_to_string(&config).unwrap() + "[retention]\nfeed_mib = 0\n";
    std::fs::write(config, text).unwrap();
    let _node = site.start(1);
    site.run(&format!("trip open a --layout {COACH}"));
    let booking = site.booking("a", "1A");
    site.run("backup create copy");
    site.run("trip delete a --force");
    let refusal = site.refuse("trip restore a --from copy", 4, "need --force");
    assert!(refusal.contains("--archive"), "{refusal}");
    let plan = site.run("trip restore a --from copy --force");
    assert!(plan["notes"].to_string().contains("cancellations and updates are unknown"), "{plan}");
    assert_eq!(site.seats_of("a", &booking), json!(["1A"]));
    assert_eq!(site.run("trip show a")["sale"], "frozen");
}

#[test]
fn a_restore_ends_no_suspension() {
    let (site, _node) = Site::source(&[1]);
    let reasons = || {
        let suspensions = site.run("trip show a")["suspensions"].take();
        Vec::from_iter(suspensions.as_array().unwrap().iter().map(|it| it["reason"].clone()))
    };
    site.run("sale suspend a --reason early --owner first");
    site.run("backup create copy");
    site.run("sale suspend a --reason late --owner second");
    site.run("trip update a --title Mistake");
    site.run("trip restore a --from copy --force");
    assert_eq!(reasons(), ["early", "late"]);
    site.run("trip delete a --force");
    site.run("trip restore a --from copy --force");
    assert_eq!(reasons(), ["early", "late"]);
}

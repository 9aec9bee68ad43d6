//! `trip restore` where it needs a mapping, undoes several commands or cannot know everything.

use std::fs;

use serde_json::{Value, json};
use testkit::blocking::until;

use super::Site;
use super::trip_restore::{COACH, MINIBUS, action};

fn site_with(settings: &str) -> Site {
    let site = Site::new("old", &[1]);
    let config = site.scratch.path("cluster.toml");
    fs::write(&config, fs::read_to_string(&config).unwrap() + settings).unwrap();
    site
}

/// Writes a layout whose rows have the seats A and B in the named zones.
fn write_layout(site: &Site, name: &str, rows: &[&str]) {
    let mut zones = rows.to_vec();
    zones.dedup();
    let zones = Value::from_iter(zones.iter().map(|name| json!({"name": name})));
    let row = |(row, zone)| json!({"row": row, "pattern": "AB", "zone": zone});
    let rows = Value::from_iter((1..).zip(rows).map(row));
    let layout = json!({"name": name, "zones": zones, "rows": rows});
    fs::write(site.scratch.path(name), layout.to_string()).unwrap();
}

#[test]
fn a_backup_of_a_half_restored_trip_is_refused() {
    let site = site_with("[faults]\nenabled = true\ntoken_file = 'faults.token'\n");
    let faults = "--token-file faults.token";
    fs::write(site.scratch.path("faults.token"), "0123456789abcdef").unwrap();
    let _node = site.start(1);
    site.run(&format!("trip open a --layout {COACH}"));
    let booking = site.booking("a", "1A");
    site.run("backup create copy");
    site.run("trip delete a --force");
    // The command stays at its first step for as long as the replies are lost.
    site.run(&format!("fault order --lose --trip a --for 10m {faults}"));
    let restore = site.scratch.spawn("trip restore a --from copy --timeout 60s");
    until("the warning", || site.warns_of_restore());
    drop(restore);
    site.run(&format!("fault end {faults}"));
    site.run("backup create nightly");

    site.refuse("trip restore a --from nightly --force", 4, "only half restored");
    assert_eq!(site.run("trip show a")["restoring"], true);
    site.run("trip restore a --from copy");
    assert_eq!(site.seats_of("a", &booking), json!(["1A"]));
}

#[test]
fn a_backup_from_before_a_restore_of_the_cluster_brings_the_trip_back_frozen() {
    let (old, node) = Site::source(&[1]);
    let [kept, cancelled] = ["1A", "2A"].map(|seat| old.booking("a", seat));
    old.run("backup create before");
    old.run(&format!("cancel a {cancelled}"));
    old.run("trip delete a --force");
    old.run("backup create after");
    // The restore of the cluster loses this trip, and the only copy of its layout.
    old.run(&format!("trip open lost --layout {MINIBUS}"));
    let lost = old.booking("lost", "1A");
    old.run("backup create last");
    drop(node);
    let site = Site::new("old", &[1]);
    site.restore(1, &old.location("after"));
    let _node = site.start(1);

    for (trip, backup, booking) in [("a", "before", &kept), ("lost", "last", &lost)] {
        let restore = format!("trip restore {trip} --from {}", old.location(backup));
        let refusal = site.refuse(&restore, 4, "need --force");
        assert!(!refusal.contains("later backup"), "{refusal}");
        let plan = site.run(&format!("{restore} --force"));
        assert!(plan["notes"].to_string().contains("before a restore or recovery"), "{plan}");
        assert_eq!(site.seats_of(trip, booking), json!(["1A"]));
        assert_eq!(site.run(&format!("trip show {trip}"))["sale"], "frozen");
        site.run(&format!("sale thaw {trip}"));
        let again = site.run(&format!("{restore} --force"));
        assert!(!again["notes"].to_string().contains("frozen"), "{again}");
    }
    assert!(!site.is_taken("a", "2A"));
}

#[test]
fn the_archive_supplies_the_changes_that_the_feed_has_dropped() {
    let site = site_with("[retention]\nfeed_mib = 0\n");
    let _node = site.start(1);
    site.run(&format!("trip open a --layout {COACH}"));
    let [kept, cancelled] = ["1A", "2A"].map(|seat| site.booking("a", seat));
    site.run("backup create copy");
    let before = jiff::Timestamp::now();
    site.run(&format!("cancel a {cancelled}"));
    let newer = site.booking("a", "3A");
    site.run("backup archive early");
    site.run("trip delete a --force");
    site.run("backup archive whole");

    let short = format!("trip restore a --from copy --archive early --to {before:.3}");
    let refusal = site.refuse(&short, 4, "need --force");
    assert!(!refusal.contains("--to") && !refusal.contains("--archive"), "{refusal}");
    let plan = site.run("trip restore a --from copy --archive whole");
    let actions = [&kept, &cancelled, &newer].map(|it| action(&plan, it));
    assert_eq!(actions, ["returns", "stays_cancelled", "returns"]);
    assert_eq!(site.run("trip show a")["sale"], "open");
}

#[test]
fn a_delay_after_a_swap_that_was_corrected_by_hand_is_not_undone_silently() {
    let (site, _node) = Site::source(&[1]);
    let stops = "--stops Bonn,Ulm --departure Bonn=2090-01-07T08:00Z";
    site.run(&format!("trip open b --layout {COACH} {stops}"));
    site.run("backup create copy");
    for layout in [MINIBUS, COACH] {
        site.run(&format!("trip swap-vehicle b --layout {layout} --force"));
    }
    site.run("trip update b --delay 2h");
    site.refuse("trip restore b --from copy", 4, "need --force");
    let plan = site.run("trip restore b --from copy --dry-run");
    assert_eq!(plan["notes"][2]["text"], "undoes the update of the stops");
    assert_eq!(plan["losses"], 3);
}

#[test]
fn a_merged_zone_needs_a_mapping() {
    let site = Site::new("old", &[1]);
    let _node = site.start(1);
    write_layout(&site, "two.json", &["VIP", "Stalls"]);
    write_layout(&site, "one.json", &["All", "All"]);
    site.run("trip open a --layout two.json");
    site.run("backup create copy");
    site.run("trip swap-vehicle a --layout one.json --map-zone VIP=All --map-zone Stalls=All");
    let later = site.booking("a", "1A");
    let restore = "trip restore a --from copy";
    site.refuse(&format!("{restore} --force"), 4, "--map-zone 'All=VIP'");
    site.refuse(&format!("{restore} --map-zone All=Box"), 4, "the backup has no zone Box");
    site.refuse(&format!("{restore} --map-zone All=VIP --map-zone All=Stalls"), 2, "All twice");

    site.run(&format!("{restore} --map-zone All=VIP"));
    assert_eq!(site.seats_of("a", &later), json!(["1A"]));
    site.digests();
}

#[test]
fn later_buyers_stay_in_their_section_although_its_label_has_passed_to_another() {
    let (site, _node) = Site::source(&[1]);
    let write_hall = |sections: [&str; 2]| {
        let rows = sections.map(|section| format!("{section},A,1-2\n{section},B,1-2\n"));
        let list = format!("section,row,seat\n{}", rows.concat());
        fs::write(site.scratch.path("hall.csv"), list).unwrap();
    };
    write_hall(["Left", "Right"]);
    site.run("trip open b --layout hall.csv");
    let earlier = site.booking("b", "Right-A-1");
    site.run("backup create copy");
    for sections in [["West", "Right"], ["West", "Left"]] {
        write_hall(sections);
        site.run("trip swap-vehicle b --layout hall.csv");
    }
    assert_eq!(site.seats_of("b", &earlier), json!(["Left-A-1"]));
    let [neighbour, opposite] = ["Left-A-2", "West-A-1"].map(|seat| site.booking("b", seat));
    site.run("trip restore b --from copy --force");
    let seats = [&earlier, &neighbour, &opposite].map(|booking| site.seats_of("b", booking));
    assert_eq!(json!(seats), json!([["Right-A-1"], ["Right-A-2"], ["Left-A-1"]]));
}

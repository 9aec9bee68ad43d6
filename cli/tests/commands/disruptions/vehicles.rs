//! A vehicle with fewer or other places.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::{Value, json};

use super::coach;
use crate::operator::Operator;

const SMALLER: &str = "trip swap-vehicle t --layout ~/two-seats.txt";
const LARGER: &str = "trip swap-vehicle t --layout ~/four-seats.txt";

/// Two seats are enough on every leg but the second, where four passengers ride.
async fn crowded_coach() -> Operator {
    let operator = coach().await;
    operator.book(1, "1A --to Cedar --buyer ann");
    operator.book(2, "1B --from Birch --to Cedar --buyer bob");
    operator.book(3, "2A --buyer cy");
    operator.book(4, "2B --from Birch --to Cedar --buyer dee");
    operator
}

#[tokio::test(flavor = "multi_thread")]
async fn a_smaller_vehicle_keeps_every_booking_and_fills_the_seats_that_exist() {
    let operator = crowded_coach().await;
    operator.script(&format!(
        "{SMALLER} | 4 | do not fit 2 | displaced 2 | (--force ends it) | --displace, or --if-version"
    ));
    operator.assert_sold(&[2, 4, 1], 0);
    operator.script(&format!(
        "{SMALLER} --displace | 0 | displaced 2 | !ended | seatgrid holds t --displaced
        trip show t | 0 | displaced 2 booking(s), with 2 passenger(s)
        trip manifest t | 0 | bookings 4 places 4 displaced 2 | no place Birch Cedar dee
        trip manifest t --csv | 0 | displaced; no place for 1 from Birch to Cedar
        lookup t #4 | 0 | confirmed | sold 1 × Standard from Birch to Cedar | displaced
        holds --displaced | 0 | cy | dee | no place for 1 from Birch to Cedar | !ann | !bob"
    ));
    operator.assert_sold(&[2, 2, 1], 2);
    let ride = &operator.one_json("lookup t #3")["ride"];
    assert_eq!(ride["missing"], json!([{"legs": "1..2", "quantity": 1}]));
    assert_eq!(ride["groups"], json!([{"zone": "Standard", "quantity": 1, "needs": []}]));

    operator.script(&format!("{LARGER} | 0 | seated 2\ntrip show t | 0 | !displaced"));
    operator.assert_sold(&[2, 4, 1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn force_ends_only_the_bookings_that_get_no_place() {
    let operator = crowded_coach().await;
    let plan = operator.one_json(&format!("{SMALLER} --dry-run"));
    assert_eq!([&plan["displaced"], &plan["ends_if_forced"]], [2, 1]);
    let id = plan["plan_id"].as_str().unwrap();
    operator.script(&format!(
        "{SMALLER} --force --displace | 2
        {SMALLER} --force --plan {id} | 0 | ended 1 | displaced 1 | dee 2B does not fit, and ends
        lookup t #3 | 0 | confirmed
        lookup t #4 | 0 | cancelled"
    ));
    operator.assert_sold(&[2, 2, 1], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_freed_seat_goes_to_a_displaced_booking_before_the_waitlist() {
    let operator = crowded_coach().await;
    operator.script(&format!(
        "{SMALLER} --displace
        waitlist join t --from Birch --to Cedar --buyer eve | 0 | waiting
        cancel t #2
        waitlist list t | 0 | eve"
    ));
    operator.assert_sold(&[2, 2, 1], 1);
    operator.script("holds t --buyer eve | 0 | !held");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_with_an_id_prints_what_it_did() {
    let operator = crowded_coach().await;
    let close = "trip update t --alighting Cedar=false --displace";
    operator.script(&format!(
        "{SMALLER} --displace --id #5 | 0 | dee 2B no place | !other changes
        {SMALLER} --displace --id #5 | 0 | replayed | displaced 2
        {LARGER} --id #6 | 0 | dee no place | !other changes
        block t 1A --displace --id #7 | 0 | ann 1A | !other changes
        {close} --id #8 | 0 | not served | !other changes"
    ));
    let block = operator.block_id();
    operator.script(&format!("{SMALLER} --force --unblock {block} --id #9 | 0 | !other changes"));
    operator.assert_sold(&[2, 1, 1], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn watches_and_the_feed_show_who_lacks_a_place() {
    let operator = crowded_coach().await;
    operator.script(&format!(
        "{SMALLER} --displace
        feed tail --no-follow | 0 | dee displaced; no place for 1 | !earlier vehicle | !cancelled"
    ));
    let changes = operator.json("feed tail --no-follow");
    let last = changes.iter().rfind(|change| change["buyer"] == "dee").unwrap();
    assert_eq!(json!([last["kind"], last["names"]]), json!(["swapped-out", []]));
    assert_eq!(last["ride"]["displaced"], true);

    let mut watch =
        operator.command("trip watch t -o json").stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut events = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let snapshot = events.next().unwrap();
    operator.script("transfer t #4 --to eve");
    let transfer = events.next().unwrap();
    watch.kill().unwrap();
    watch.wait().unwrap();
    assert_eq!(snapshot["displaced"], json!({"bookings": 2, "passengers": 2}));
    assert_eq!(transfer["ride"]["missing"], json!([{"legs": "1..2", "quantity": 1}]));
    operator.assert_sold(&[2, 2, 1], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_with_displaced_bookings_is_not_loaded_as_if_it_were_whole() {
    let operator = crowded_coach().await;
    operator.script(&format!("{SMALLER} --displace"));
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("manifest.json");
    std::fs::write(&file, operator.text("trip manifest t -o json", 0)).unwrap();
    operator.script(&format!(
        "booking load {} | 4 | existing 2 | conflicts 2 | NOT_SUPPORTED",
        file.display()
    ));
    operator.assert_sold(&[2, 2, 1], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wheelchair_user_is_displaced_by_a_vehicle_without_an_accessible_seat() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout coach-50.json");
    operator.book(1, "2A --buyer ann");
    operator.script(&format!(
        "{LARGER} | 4 | ann 2A no place
        {LARGER} --displace
        lookup t #1 | 0 | confirmed | sold 1 × Standard (accessible)"
    ));
    operator.assert_sold(&[0], 1);
    operator.script("trip swap-vehicle t --layout minibus.txt | 0 | ann no place 2C");
    operator.assert_sold(&[1], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_limit_per_buyer_drops_no_waiting_party() {
    let operator = coach().await;
    operator.book(1, "1A 1B 2A 2B --buyer ann");
    operator.script(
        "waitlist join t --quantity 2 --id #2
        trip update t --max-per-buyer 4 | 0 | !dropped
        cancel t #1 2A 2B
        confirm t #2",
    );
    operator.assert_sold(&[4, 4, 4], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn staff_can_seat_the_displaced_in_another_zone() {
    let operator = Operator::start().await;
    operator.script("trip open t --layout ~/first-class.txt");
    operator.book(1, "F1 F2 --buyer ann");
    operator.book(2, "F3 F4 --buyer bob");
    operator.script("trip swap-vehicle t --layout ~/less-first-class.txt --force | 0 | !ended");
    operator.assert_sold(&[3], 1);
    operator.script(
        "trip update t --other-zone First= | 2 | expected a zone
        trip update t --other-zone Roof | 3 | no zone Roof
        trip update t --other-zone First=Standard --other-zone Aisle | 0 | seated 1
        trip manifest t | 0 | in another zone: Standard",
    );
    operator.assert_sold(&[4], 0);
    assert_eq!(operator.one_json("lookup t #2")["ride"]["other_zones"], json!(["Standard"]));
}

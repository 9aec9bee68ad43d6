//! Exchanged bookings in the feed, in manifests and in the checks after a restore.

use std::fs;
use std::process::Command;

use client_sdk::testing::TestCluster;
use serde_json::{Value, json};

use super::{book, id, live};
use crate::dev_process::BINARY;
use crate::operator::Operator;

/// The booking `#1` of `a`, on the seats 1A and 1B.
async fn booked() -> Operator {
    let operator = Operator::start().await;
    operator.script("trip open a --layout minibus.txt\ntrip open b --layout minibus.txt");
    book(&operator, "a", 1, "1A 1B --buyer ann");
    operator
}

#[tokio::test(flavor = "multi_thread")]
async fn the_feed_tells_an_exchange_from_a_cancellation() {
    let operator = booked().await;
    let [old, new] = [id(1), id(2)];
    operator.script(&format!(
        "exchange a #1 4A --give 1A --to-trip b --id #2
        feed tail --no-follow --prefix a | 0 | exchanged 1A | exchanged for {new} on b | !cancelled
        feed tail --no-follow --prefix b | 0 | confirmed 4A | replaces {old} on a
        cancel a #1
        feed tail --no-follow --prefix a | 0 | exchanged 1A | cancelled 1B"
    ));
    let changes = operator.json("feed tail --no-follow --prefix a");
    let cancels = changes.iter().filter(|change| change["kind"] == "cancelled");
    let successors = Vec::from_iter(cancels.map(|it| it["exchange"]["replaced_by"].clone()));
    assert_eq!(successors, [json!([{"trip": "b", "hold": new}]), json!(null)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn manifests_list_one_side_and_loading_them_does_not_bring_back_the_other() {
    let operator = booked().await;
    let dir = tempfile::tempdir().unwrap();
    let save = |name: &str, options: &str| {
        let output = operator.command(&format!("trip manifest a {options}")).output().unwrap();
        let path = dir.path().join(name);
        fs::write(&path, output.stdout).unwrap();
        path.display().to_string()
    };
    operator.script(
        "exchange a #1 1B 2B --hold-only --id #2
        trip manifest a | 0 | bookings 1 | places 2 | 1A 1B | !2B",
    );
    let before = save("before.json", "-o json");
    operator.script(
        "bundle confirm a #2
        trip manifest a | 0 | bookings 1 | places 2 | 1B 2B | replaces",
    );
    let [after, sheet] = [save("after.json", "-o json"), save("after.csv", "--csv")];
    operator.script(&format!(
        "booking load {after} | 0 | loaded 0 | existing 1
        booking load {sheet} --trip a | 0 | loaded 0 | existing 1
        booking load {before} | 4 | loaded 0 | conflicts 1"
    ));
    assert_eq!(live(&operator), ["a confirmed ann 1B 2B"]);
}

/// A trip that is deleted and opened again stands for one that was restored to an earlier time.
#[tokio::test(flavor = "multi_thread")]
async fn the_check_finds_an_exchange_with_both_sides_or_neither() {
    let cluster = TestCluster::start_binary(BINARY).await.unwrap();
    let run = |line: &str, code: i32| {
        let mut command = Command::new(BINARY);
        command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../samples/layouts"));
        command.args(["-o", "json", "--timeout", "30s", "--endpoints", &cluster.endpoints()[0]]);
        let output = command.args(line.split(' ')).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        serde_json::from_slice::<Value>(&output.stdout).unwrap()
    };
    let check = |code: i32| run("bundle check --since 2020-01-01T00:00:00Z", code);
    let [first, second, third] = [1, 2, 3].map(id);
    let open_and_book = || {
        run("trip open a --layout minibus.txt", 0);
        run(&format!("hold a 1A --id {first}"), 0);
        run(&format!("confirm a {first}"), 0);
    };
    open_and_book();
    run("trip open b --layout minibus.txt", 0);
    run(&format!("exchange a {first} --to-trip b --id {second}"), 0);
    assert_eq!(check(0), json!({"checked": 1, "partial": []}));

    run("trip delete a --force", 0);
    assert_eq!(check(0)["partial"], json!([]));
    // Until then the trip refuses its old ids.
    run("clock advance 2d", 0);
    open_and_book();
    assert_eq!(check(1)["partial"][0]["still_booked"], json!([{"trip": "a", "hold": first}]));

    run(&format!("cancel a {first}"), 0);
    run(&format!("exchange b {second} --to-trip a --id {third}"), 0);
    assert_eq!(check(0)["partial"], json!([]));
    run("trip delete a --force", 0);
    let lost = json!([{"bundle": third, "trip": "a", "unconfirmed": {"a": "missing"}}]);
    assert_eq!(check(1)["partial"], lost);
}

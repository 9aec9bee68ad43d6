//! `seatgrid booking load`.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::operator::Operator;

const OPEN: &str = "trip open t --layout minibus.txt --stops Ash,Birch,Cedar";

/// Writes a file and returns its path. `#N` stands for the same UUID as in a command.
fn write(dir: &TempDir, name: &str, text: &str) -> String {
    let path = dir.path().join(name);
    fs::write(&path, text.replace('#', &"a".repeat(31))).unwrap();
    path.display().to_string()
}

/// Saves what a command prints, and returns the file's path.
fn save(operator: &Operator, line: &str, dir: &TempDir, name: &str) -> String {
    let output = operator.command(line).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    let path = dir.path().join(name);
    fs::write(&path, output.stdout).unwrap();
    path.display().to_string()
}

/// Runs a load that must exit with `code`, and returns its report.
fn load(operator: &Operator, arguments: &str, code: i32) -> Value {
    let output = operator.command(&format!("booking load {arguments} -o json")).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{arguments}: {output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn report(loaded: u32, existing: u32, cancelled: u32) -> Value {
    json!({
        "loaded": loaded, "existing": existing, "cancelled": cancelled, "unknown": 0, "conflicts": []
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn json_lines_are_loaded_once_and_their_fences_are_written() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    operator.script(OPEN);
    operator.script("sale freeze t");
    let lines = r##"
        {"trip": "t", "id": "#1", "seats": ["1A", "1B"], "buyer": "ann", "reference": "order-1"}
        {"trip": "t", "key": "order-2", "seats": ["2A"], "from": "Ash", "to": "Birch"}
        {"trip": "t", "key": "order-3", "seats": ["2A"], "legs": "1..2"}"##;
    let file = write(&dir, "bookings.jsonl", lines);
    let fences = ["first", "second"].map(|name| dir.path().join(name).display().to_string());

    assert_eq!(load(&operator, &format!("{file} --fences {}", fences[0]), 0), report(3, 0, 0));
    assert_eq!(load(&operator, &format!("{file} --fences {}", fences[1]), 0), report(0, 3, 0));
    let [first, second] = fences.map(|path| fs::read_to_string(path).unwrap());
    assert_eq!((first.lines().count(), &first), (3, &second));

    let line: Value = serde_json::from_str(first.lines().next().unwrap()).unwrap();
    operator.script(&format!(
        "lookup t #1 | 0 | confirmed | 1A 1B | ann | order-1
        trip manifest t | 0 | bookings 3
        cancel t {} --fence {} | 0 | left 0",
        line["id"].as_str().unwrap(),
        line["fence"],
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_is_loaded_into_another_trip_or_cluster() {
    let old = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    old.script(OPEN);
    old.script(
        "hold t 1A 1B --buyer ann --reference order-1 --id #1
        confirm t #1
        hold t 2A --from Birch --buyer bob --id #2
        confirm t #2
        hold t 3A --id #3",
    );
    let csv = save(&old, "trip manifest t --csv", &dir, "manifest.csv");
    let json = save(&old, "trip manifest t -o json", &dir, "manifest.json");
    let check = |operator: &Operator, trip: &str| {
        operator.script(&format!(
            "lookup {trip} #1 | 0 | confirmed | 1A 1B | ann | order-1
            trip manifest {trip} | 0 | bookings 2 | 2A Birch Cedar bob
            hold {trip} 2A --to Birch
            hold {trip} 3A"
        ));
    };

    old.script(&OPEN.replace("open t", "open copy"));
    old.script(&format!("booking load {csv} | 2 | --trip"));
    assert_eq!(load(&old, &format!("{csv} --trip copy"), 0), report(2, 0, 0));
    check(&old, "copy");

    let new = Operator::start().await;
    new.script(OPEN);
    assert_eq!(load(&new, &json, 0), report(2, 0, 0));
    check(&new, "t");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_conflict_is_listed_and_a_later_run_loads_the_rest() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    operator.script(OPEN);
    operator.script("hold t 1A --id #9");
    let lines = r##"{"trip": "t", "id": "#1", "seats": ["1A"], "reference": "order-1"}
        {"trip": "t", "id": "#2", "seats": ["1B"]}
        {"trip": "later", "id": "#3", "seats": ["1A"]}"##;
    let file = write(&dir, "bookings.jsonl", lines);

    let first = load(&operator, &file, 4);
    let conflicts = first["conflicts"].as_array().unwrap().iter();
    let conflicts = Value::from_iter(conflicts.map(|it| json!([it["line"], it["code"]])));
    assert_eq!(conflicts, json!([[1, "SEAT_TAKEN"], [3, "TRIP_NOT_FOUND"]]));
    assert_eq!(first["loaded"], 1);
    operator.script(&format!(
        "booking load {file} | 4 | order-1 SEAT_TAKEN | existing 1 | conflicts 2
        release t #9
        trip open later --layout minibus.txt"
    ));
    assert_eq!(load(&operator, &file, 0), report(2, 1, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn cancelled_lines_free_their_places_before_anything_is_loaded() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    operator.script(OPEN);
    operator.script(
        "hold t 1A --id #1
        confirm t #1
        hold t 1B --id #2",
    );
    let lines = r##"
        {"id": "#4", "seats": ["1A", "1B"]}
        {"id": "#1", "cancelled": true}
        {"id": "#2", "cancelled": true}
        {"id": "#3", "seats": ["2A"]}
        {"id": "#3", "cancelled": true}"##;
    let arguments = write(&dir, "bookings.jsonl", lines) + " --trip t";
    for (loaded, existing) in [(1, 0), (0, 1)] {
        let mut expected = report(loaded, existing, 2);
        expected["unknown"] = 1.into();
        assert_eq!(load(&operator, &arguments, 0), expected);
    }
    operator.script(
        "lookup t #1 | 0 | cancelled
        lookup t #2 | 0 | released
        lookup t #4 | 0 | confirmed",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_line_refuses_the_whole_file() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    operator.script(OPEN);
    let lines = r#"{"trip": "t", "key": "order-1", "seats": ["1A"]}
        {"trip": "t", "key": "order-2", "seats": ["1B"], "form": "Birch"}"#;
    let file = write(&dir, "bookings.jsonl", lines);
    operator.script(&format!(
        "booking load {file} | 2 | line 2 | nothing was loaded
        hold t 1A"
    ));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_empty_file_of_a_failed_export_is_refused() {
    let operator = Operator::start().await;
    let dir = tempfile::tempdir().unwrap();
    for content in ["", "\r\n", "\u{feff}"] {
        let file = write(&dir, "bookings.jsonl", content);
        operator.script(&format!("booking load {file} | 2 | it is empty"));
    }
}

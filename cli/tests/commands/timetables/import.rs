//! Runs `seatgrid trip import gtfs` against a node.

use serde_json::{Value, json};
use testkit::Process;

use crate::gtfs_support::Files;
use crate::scratch::Scratch;

pub(crate) const FIRST: &str = "t@2090-06-01";
pub(crate) const SECOND: &str = "t@2090-06-02";

/// A feed that runs until the end of the calendar.
pub(crate) fn feed() -> Files {
    Files::whole().edit("calendar.txt", "20260101,20301231", "20000101,99991231")
}

pub(crate) fn without_second_day(files: Files) -> Files {
    files.with("calendar_dates.txt", "service_id,date,exception_type\ndaily,20900602,2\n")
}

/// The id and status of each trip in a result.
pub(crate) fn statuses(result: &Value) -> Value {
    let trips = result["trips"].as_array().unwrap();
    trips.iter().map(|trip| json!([trip["trip"], trip["status"]])).collect()
}

pub(crate) struct Cluster {
    _node: Process,
    pub(crate) cli: Scratch,
}

impl Cluster {
    pub(crate) fn start() -> Self {
        let cli = Scratch::new();
        Self { _node: cli.start_node(1, 1), cli }
    }

    /// Imports two days, unless `options` differ, and returns standard output and standard error.
    pub(crate) fn text(&self, files: &Files, options: &str, code: i32) -> String {
        let folder = tempfile::tempdir().unwrap();
        files.write(folder.path());
        let mut command = self.cli.command(&format!("trip import gtfs --timeout 60s {options}"));
        let defaults = [
            ["--layout", "samples/layouts/coach-50.json"],
            ["--from", "2090-06-01"],
            ["--days", "2"],
        ];
        command.args(defaults.iter().filter(|[name, _]| !options.contains(name)).flatten());
        let output = command.arg(folder.path()).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{options}: {text}");
        text
    }

    pub(crate) fn import(&self, files: &Files, options: &str, code: i32) -> Value {
        serde_json::from_str(&self.text(files, &format!("{options} -o json"), code)).unwrap()
    }
}

#[test]
fn a_second_import_shows_what_differs() {
    let cluster = Cluster::start();
    let result = cluster.import(&feed(), "--dry-run", 0);
    assert_eq!(statuses(&result), json!([[FIRST, "new"], [SECOND, "new"]]));
    assert_eq!(cluster.import(&feed(), "--max-per-hold 4", 0)["new"], 2);
    assert_eq!(cluster.import(&feed(), "", 0)["opened"], 2);
    assert!(
        cluster.text(&feed(), "--layout samples/layouts/minibus.txt", 4).contains("another layout")
    );
    assert!(
        cluster.text(&without_second_day(feed()), "", 0).contains(&format!("{SECOND}: vanished"))
    );

    let edited = without_second_day(feed()).edit("stop_times.txt", "09:10:00", "09:25:00");
    let result = cluster.import(&edited, "", 4);
    assert_eq!(statuses(&result), json!([[FIRST, "changed"], [SECOND, "vanished"]]));
    let delay = "Bern: departure 2090-06-01T07:25:00Z (was 2090-06-01T07:10:00Z)";
    assert_eq!(result["trips"][0]["details"], json!([delay]));
}

#[test]
fn problems_are_named_in_both_formats() {
    let cluster = Cluster::start();
    let one_bad_trip = feed().plus("trips.txt", "u,r,daily,\n").plus("stop_times.txt", "u,,,a,x\n");
    let bad_zone = feed().edit("agency.txt", "Berlin", "Bonn");
    for (files, options, code, expected) in [
        (&one_bad_trip, "", 4, "stop_times.txt:5"),
        (&feed().edit("calendar.txt", "20000101", "1.2.2000"), "", 3, "calendar.txt:2"),
        (&feed().without("calendar.txt"), "", 3, "not in calendar.txt"),
        (&bad_zone, "", 1, "agency.txt, line 2: unknown time zone `Europe/Bonn`"),
        (&feed(), "--days 2000000", 2, "--max-trips 2000000"),
    ] {
        for format in ["table", "json"] {
            let text = cluster.text(files, &format!("{options} -o {format}"), code);
            assert!(text.contains(expected), "{text}");
        }
    }
    assert_eq!(cluster.import(&bad_zone, "--time-zone Europe/Berlin", 0)["unchanged"], 2);
    assert!(cluster.text(&feed(), "--from 2001-01-01", 0).contains("2 in the past"));
}

#[test]
fn long_stop_names_and_layouts_beyond_the_message_limit_are_imported() {
    let layout = tempfile::NamedTempFile::new().unwrap();
    let name = "northern-terrace-{row:07}-{place:07}";
    let rows = json!({"from": 1, "to": 600, "pattern": "1..200", "seat_name": name});
    let text = json!({"name": "Arena", "zones": [{"name": "Z"}], "rows": rows}).to_string();
    std::fs::write(&layout, text).unwrap();
    let files = feed().edit("stops.txt", "Bern", &"ü".repeat(100));
    let options = format!("--days 1 --layout {}", layout.path().display());
    assert_eq!(Cluster::start().import(&files, &options, 0)["opened"], 1);
}

#[test]
fn unused_columns_are_named_in_both_formats() {
    let cluster = Cluster::start();
    let files = feed().edit("trips.txt", "headsign", "headsing");
    let result = cluster.import(&files, "--dry-run", 0);
    assert_eq!(result["unused_columns"], json!({"trips.txt": ["trip_headsing"]}));
    let text = cluster.text(&files, "--dry-run", 0);
    assert!(text.contains("trips.txt: columns not used: trip_headsing"), "{text}");
}

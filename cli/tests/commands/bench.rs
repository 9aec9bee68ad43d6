//! End-to-end tests of `bench` and `capacity` with real nodes.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use benches::results::Results;
use serde_json::Value;
use testkit::blocking::retry;

fn seatgrid(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_seatgrid")).args(arguments).output().unwrap()
}

fn json(output: &Output) -> Value {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn enquiries_are_measured_beside_bookings() {
    let line = "bench --enquiries --systems seatgrid --trips 20 --trip-seats 64 --shards 2 \
                --rounds 1 --duration 500ms --callers 4 --bookings 50 -o json";
    let report = json(&seatgrid(&Vec::from_iter(line.split_whitespace())));
    assert_eq!(report["absent"], serde_json::json!([]));
    let trials = report["trials"].as_array().unwrap();
    assert_eq!(Vec::from_iter(trials.iter().map(|it| &it["enquiries"]["trips_per_call"])), [1, 30]);
    for load in trials.iter().flat_map(|trial| [&trial["enquiries"], &trial["bookings"]]) {
        assert!(load["trips"].as_u64() > Some(0), "{load}");
        assert_eq!(load["failed"], serde_json::json!({}));
    }
}

#[test]
fn everyday_calls_are_timed_and_their_answers_checked() {
    let line = "bench --calls --systems seatgrid,seatgrid-http --on coach,fleet --trips 3 \
                --trip-bookings 4 --shards 1 --rounds 2 -o json";
    let report = json(&seatgrid(&Vec::from_iter(line.split_whitespace())));
    assert_eq!(report["failed"], serde_json::json!([]));
    let rows = report["rows"].as_array().unwrap();
    let systems = |call: &str| {
        let timed = rows.iter().filter(|row| row["call"] == call && row["count"] != 0);
        Vec::from_iter(timed.map(|row| row["system"].as_str().unwrap()))
    };
    let both: &[&str] = if cfg!(feature = "gateway") { &["sdk", "http"] } else { &["sdk"] };
    for call in ["confirm", "exchange", "rebook a displaced booking", "search by reference"] {
        assert_eq!(systems(call), both, "{call}");
    }
    assert_eq!(systems("first search after a restart"), ["sdk"]);
    assert_eq!(seatgrid(&["bench", "--calls", "--systems=redis"]).status.code(), Some(2));
}

#[test]
fn every_client_mode_is_measured_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let save = path("all.json");
    let markdown = path("all.md");
    let page = path("all.html");
    let kept = ["--save", &save, "--markdown", &markdown, "--report", &page];
    let work = ["bench", "--workload", "turnover", "--trips", "12", "--trip-seats", "64"];
    let how =
        ["--shards", "1", "--loads", "2x32", "--rounds", "2", "--duration", "1s", "-o", "json"];
    let systems =
        ["--systems", "seatgrid,seatgrid-lane,seatgrid-batch,seatgrid-unary,null,null-unary"];
    let results = json(&seatgrid(&[&work[..], &how, &systems, &kept].concat()));
    assert_eq!(results["absent"], serde_json::json!([]), "no trial may fail");
    let rows = results["rows"].as_array().unwrap();
    let callers: Vec<&str> = rows.iter().map(|row| row["caller"].as_str().unwrap()).collect();
    assert_eq!(callers, ["pipeline", "lane", "batch", "unary", "pipeline", "unary"]);
    for row in rows {
        let turns = row["turns"].as_array().unwrap();
        assert_eq!(turns.len(), 2, "{row}");
        for turn in turns {
            assert!(turn["per_second"].as_f64() > Some(0.0) && turn["failed"] == 0, "{row}");
            assert!(turn["p50_us"].as_f64() <= turn["p99_us"].as_f64(), "{row}");
        }
    }
    let text = std::fs::read_to_string(&markdown).unwrap();
    assert!(text.contains("## Growth") && text.contains("| batch |"), "{text}");
    assert!(std::fs::read_to_string(&page).unwrap().ends_with("</html>\n"));

    // Saved results produce the same report without measuring again.
    let again = path("again.md");
    let told = seatgrid(&["bench", "--save", &save, "--only-report", "--markdown", &again]);
    assert!(told.status.success());
    assert_eq!(std::fs::read_to_string(&again).unwrap(), text);
}

/// Asserts that `systems` answer, and that each reply waits for the added round trip.
fn assert_delayed(systems: &str) -> Value {
    let work = "bench --trips 20 --shards 1 --loads 1x1 --rounds 1 --duration 1s -o json";
    let options = ["--round-trip", "20ms", "--systems", systems];
    let results = json(&seatgrid(&[&Vec::from_iter(work.split(' '))[..], &options].concat()));
    for row in results["rows"].as_array().unwrap() {
        let trial = &row["turns"][0];
        assert_eq!(row["workload"], "spread, 20 ms round trip");
        assert!(trial["p50_us"].as_f64() >= Some(20_000.0) && trial["failed"] == 0, "{row}");
    }
    results
}

#[test]
fn a_round_trip_delays_replicated_systems_and_skips_the_others() {
    let results = assert_delayed("seatgrid,seatgrid-polling,null-quorum,null");
    let rows = results["rows"].as_array().unwrap();
    let callers = Vec::from_iter(rows.iter().map(|row| row["caller"].as_str().unwrap()));
    assert_eq!(callers, ["pipeline", "polling", "unary"]);
    assert!(results["absent"][0].as_str().unwrap().contains("has no replica"), "{results}");
    let refused = seatgrid(&["bench", "--round-trip", "3"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("without a unit is seconds"));
}

#[test]
#[ignore = "needs Redis 8 and etcd; .ci/run runs it"]
fn a_round_trip_delays_the_replicas_of_redis_and_etcd() {
    let results = assert_delayed("redis-always-wait,redis-waitaof,etcd");
    assert_eq!(results["rows"].as_array().unwrap().len(), 3, "{results}");
}

/// A driver that checks its task and reports fixed figures.
const DRIVER: &str = r#"read -r task
case $task in *'"callers":4,'*) ;; *) exit 1 ;; esac
echo ready
echo '{"held":30,"taken":10,"failed":0,"total":50,"elapsed_ms":500,"p50_us":1,"p99_us":2,"p999_us":3,"client":"sh"}'
cat
"#;

#[test]
fn http_and_drivers_are_measured() {
    let folder = tempfile::tempdir().unwrap();
    let script = folder.path().join("driver.sh");
    std::fs::write(&script, DRIVER).unwrap();
    let driver = format!("--driver=Shell=sh {}", script.display());
    let work = ["bench", "--systems=seatgrid-http,seatgrid-driver", "--trips=200", &driver];
    let how = ["--shards=2", "--reserve-mib=0", "--loads=2x2", "--rounds=1", "--duration=1s"];
    let results = json(&seatgrid(&[&work[..], &how, &["-ojson"]].concat()));
    let results: Results = serde_json::from_value(results).unwrap();
    let [http, shell] = &results.rows[..] else { panic!("{results:?}") };
    assert_eq!((http.caller.as_str(), shell.caller.as_str()), ("http", "Shell"));
    let trial = &http.turns[0];
    assert!(trial.granted > 0 && trial.taken + trial.failed == 0, "{trial:?}");
    assert_eq!(shell.turns[0].per_second, 80.0);
}

#[test]
fn a_baseline_runs_the_nodes_of_its_own_row() {
    let folder = tempfile::tempdir().unwrap();
    let script = folder.path().join("other");
    let binary = env!("CARGO_BIN_EXE_seatgrid");
    let baseline = format!("--baseline={}", script.display());
    let work = ["bench", "--systems=seatgrid", "--trips=20", "--shards=1", &baseline, "-ojson"];
    let words = [&work[..], &["--loads=2x2", "--rounds=1", "--duration=500ms"]].concat();
    assert!(String::from_utf8_lossy(&seatgrid(&words).stderr).contains("is not a file"));

    let text = format!("#!/bin/sh\necho started >>\"$0.log\"\nexec '{binary}' \"$@\"\n");
    std::fs::write(&script, text).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    let results: Results = serde_json::from_value(json(&seatgrid(&words))).unwrap();
    let [own, other] = &results.rows[..] else { panic!("{results:?}") };
    assert!(own.system.starts_with("Seatgrid") && other.system.starts_with("Baseline"));
    assert_eq!(std::fs::read_to_string(script.with_extension("log")).unwrap(), "started\n");
}

#[test]
fn sizes_rotate_between_rounds() {
    let work = ["bench", "--systems", "null", "--trips", "3,7", "--trip-seats", "40,8"];
    let how = ["--loads", "1x1", "--rounds", "2", "--duration", "50ms", "-o", "json"];
    let results = json(&seatgrid(&[&work[..], &how].concat()));
    let results: Results = serde_json::from_value(results).unwrap();
    let mut turns = Vec::new();
    for row in &results.rows {
        let size = row.size.unwrap();
        turns.extend(row.turns.iter().map(|turn| (turn.spans[0].0, (size.trips, size.seats))));
    }
    turns.sort_by(|a, b| a.0.total_cmp(&b.0));
    let order: Vec<_> = turns.into_iter().map(|(_, size)| size).collect();
    assert_eq!(order, [(3, 40), (7, 8), (7, 8), (3, 40)]);
}

#[test]
fn a_long_run_is_reported_in_slices() {
    let work =
        ["bench", "--workload", "turnover", "--trips", "4", "--systems", "seatgrid", "--shards=1"];
    let how = ["--loads", "2x64", "--rates", "200", "--rounds", "1", "--duration", "2400ms"];
    let results = json(&seatgrid(&[&work[..], &how, &["--slice", "600ms", "-o", "json"]].concat()));
    let turn = &results["rows"][0]["turns"][0];
    let slices = turn["slices"].as_array().unwrap();
    assert!((3..=4).contains(&slices.len()), "{turn}");
    // On a busy machine, a slice can pass without an answer.
    let has_answers = |slice: &&Value| slice["per_second"].as_f64() > Some(0.0);
    assert!(slices.iter().filter(has_answers).count() >= 2, "{turn}");
    for slice in slices {
        assert_eq!(has_answers(&slice), slice["p50_us"].as_f64() > Some(0.0), "{slice}");
        assert!(slice["server_bytes"].as_u64() > Some(1 << 20), "{slice}");
        assert!(slice["disk_bytes"].as_u64() > Some(1 << 10), "{slice}");
    }
    let none = serde_json::json!({"snapshots": 0, "purged_segments": 0, "expired_holds": 0});
    assert_eq!(turn["upkeep"], none, "the nodes' metrics were read, and it is too early for any");
}

#[test]
fn a_sale_accounts_for_every_buyer_and_skips_an_old_redis() {
    let folder = tempfile::tempdir().unwrap();
    let old_redis = folder.path().join("redis-server");
    std::fs::write(&old_redis, "#!/bin/sh\necho Redis server v=7.0.15 bits=64\n").unwrap();
    std::fs::set_permissions(&old_redis, std::fs::Permissions::from_mode(0o755)).unwrap();
    let mut bench = Command::new(env!("CARGO_BIN_EXE_seatgrid"));
    bench.args(["bench", "--sale", "--trips=8", "--shards=1", "--workers=1"]);
    bench.args(["--rates=40", "--duration=2s", "-ojson"]).env("PATH", folder.path());
    let report = json(&bench.output().unwrap());

    let trial = &report["systems"][0]["trials"][0];
    let kinds = ["read", "hold", "refusal", "confirm", "release", "cancel"];
    let counts = kinds.map(|kind| trial["requests"][kind]["count"].as_u64().unwrap_or(0));
    assert!(!counts.contains(&0), "{report}");
    let [reads, holds, refusals, confirms, releases, cancels] = counts;
    assert_eq!(trial["failed"], 0, "{trial}");
    assert_eq!(trial["buyers"], reads, "{trial}");
    assert_eq!((holds + refusals, cancels), (reads, confirms), "{trial}");
    assert_eq!(trial["abandoned"], holds - confirms - releases, "{trial}");
    assert!(trial["expired"].as_u64() > Some(0), "{trial}");
    assert!(trial["snapshots"].as_u64() >= Some(3), "{trial}");

    let absent = report["systems"][1]["absent"].as_str().unwrap();
    assert!(absent.contains("needs Redis 8 or later on PATH, found 7.0.15"), "{absent}");
}

#[test]
fn a_sale_rejects_options_that_it_cannot_honour() {
    for option in ["--systems=etcd", "--duration=0s", "--workload=hot", "--only-report"] {
        assert_eq!(seatgrid(&["bench", "--sale", option]).status.code(), Some(2), "{option}");
    }
}

#[test]
fn a_goal_is_answered_with_a_number_of_nodes() {
    let goal = ["--goal", "1000000", "--one-trip", "100", "--cores", "4", "--spare", "1"];
    let how = ["capacity", "--rounds", "1", "--duration", "300ms", "-o", "json"];
    let report = json(&seatgrid(&[&how[..], &goal].concat()));
    assert!(report["measured"]["hold_us"].as_f64() > Some(0.0), "{report}");
    assert!(report["plan"]["nodes"].as_u64() >= Some(4), "{report}");
}

/// Finds a child process of `parent`.
fn child_of(parent: u32) -> Option<String> {
    let is_child = |process: &String| {
        let status = std::fs::read_to_string(format!("/proc/{process}/status"));
        status.is_ok_and(|text| text.lines().any(|line| line == format!("PPid:\t{parent}")))
    };
    let names = std::fs::read_dir("/proc").unwrap().map(|entry| entry.unwrap().file_name());
    names.filter_map(|name| name.into_string().ok()).find(is_child)
}

#[test]
fn terminating_a_run_stops_its_servers() {
    let work = ["bench", "--systems", "null", "--loads", "1x1", "--duration", "60s"];
    let mut bench = Command::new(env!("CARGO_BIN_EXE_seatgrid"));
    let mut bench = bench.args(work).stderr(Stdio::null()).spawn().unwrap();
    let server = retry("a server", || child_of(bench.id()).ok_or("none has started"));
    let kill = Command::new("sh").args(["-c", &format!("kill -TERM {}", bench.id())]).status();
    assert!(kill.unwrap().success());
    assert_eq!(bench.wait().unwrap().code(), Some(130));
    assert!(!Path::new("/proc").join(server).exists(), "the server has outlived the run");
}

#[test]
fn invalid_sizes_are_rejected_before_starting() {
    let output = seatgrid(&["bench", "--trips", "1,2000000", "--trip-seats", "200000"]);
    assert_eq!(output.status.code(), Some(2));
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("--trips times --trip-seats may be at most 100000000 holds"), "{text}");
    let output = seatgrid(&["bench", "--duration", "1h", "--slice", "1ms"]);
    assert_eq!(output.status.code(), Some(2));
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("--duration divided by --slice may be at most 1000"), "{text}");
    let output = seatgrid(&["bench", "--trips", "1,2,3", "--trip-seats", "4,5"]);
    assert_eq!(output.status.code(), Some(2));
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.contains("--trips has 3 values but --trip-seats has 2"), "{text}");
    let output = seatgrid(&["bench", "--systems", "redis-driver"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("need --driver"));
    let output = seatgrid(&["bench", "--loads", "0x4"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8(output.stderr).unwrap().contains("LANESxDEPTH"));
}

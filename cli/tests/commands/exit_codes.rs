//! Exit codes and the use of standard output and standard error.

use std::process::{Command, Output};

use serde_json::Value;

/// Nothing listens on the discard port of this machine.
const UNREACHABLE: [&str; 4] = ["--endpoints", "http://127.0.0.1:9", "--timeout", "300ms"];

fn seatgrid(arguments: &[&str]) -> Output {
    let binary = env!("CARGO_BIN_EXE_seatgrid");
    Command::new(binary).args(arguments).env_remove("SEATGRID_ENDPOINTS").output().unwrap()
}

fn code(output: &Output) -> i32 {
    output.status.code().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8(output.stderr.clone()).unwrap()
}

fn sample(name: &str) -> String {
    format!("{}/../samples/layouts/{name}", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn an_unreachable_cluster_exits_5_with_a_hint() {
    let output = seatgrid(&[&UNREACHABLE[..], &["trip", "list"]].concat());
    assert_eq!(code(&output), 5);
    assert!(output.stdout.is_empty());
    let text = stderr(&output);
    let lines: Vec<&str> = text.lines().collect();
    assert!(lines[0].starts_with("error: the cluster is unavailable"), "{text}");
    assert!(
        lines[1].starts_with("hint: tried http://127.0.0.1:9; is a cluster running?"),
        "{text}"
    );
}

#[test]
fn errors_can_be_read_by_programs() {
    let output = seatgrid(&[&UNREACHABLE[..], &["trip", "list", "-o", "json"]].concat());
    let error: Value = serde_json::from_slice(&output.stderr).unwrap();
    assert_eq!(error["error"]["code"], "UNAVAILABLE");
    assert_eq!(error["error"]["retryable"], true);
    assert_eq!(error["error"]["exit"], 5);
}

#[test]
fn invalid_usage_exits_2() {
    for arguments in [&["hold", "t1"][..], &["fly"], &["trip", "show", "t1", "--legs", "3..1"]] {
        assert_eq!(code(&seatgrid(arguments)), 2, "{arguments:?}");
    }
    let output = seatgrid(&["fault", "expire", "t1"]);
    assert!(code(&output) == 2 && stderr(&output).contains("HOLD"), "{}", stderr(&output));
    let output = seatgrid(&["load", "--confirm", "60", "--release", "60"]);
    assert_eq!(code(&output), 2, "{}", stderr(&output));
}

#[test]
fn a_layout_is_drawn_on_standard_output() {
    let output = seatgrid(&["layout", "show", &sample("coach-50.json")]);
    assert_eq!(code(&output), 0);
    assert!(!output.stdout.is_empty() && output.stderr.is_empty());
    let output = seatgrid(&["layout", "lint", "-o", "json", &sample("coach-50.json")]);
    let lint: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(lint["layouts"][0]["seats"], 50);
}

#[test]
fn an_invalid_layout_exits_1() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("bad.json");
    std::fs::write(&path, "{\n\"name\": \"x\",\n").unwrap();
    let output = seatgrid(&["layout", "lint", path.to_str().unwrap()]);
    assert_eq!(code(&output), 1);
    assert!(stderr(&output).starts_with("error: "), "{}", stderr(&output));
}

#[test]
fn completions_are_written_for_shells() {
    let output = seatgrid(&["completions", "bash"]);
    assert_eq!(code(&output), 0);
    assert!(String::from_utf8(output.stdout).unwrap().contains("seatgrid"));
}

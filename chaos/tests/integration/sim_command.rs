//! Tests of `sim --report` and `sim --history`.

use std::path::PathBuf;
use std::process::{Command, Output};

fn chaos(arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_seatgrid-chaos"));
    let Output { status, stdout, .. } = command.args(arguments).output().unwrap();
    (status.code().unwrap(), String::from_utf8(stdout).unwrap())
}

/// Runs `sim` and returns the exit code, trace hash, HTML report and history path.
fn shown(folder: &tempfile::TempDir, arguments: &[&str]) -> (i32, String, String, PathBuf) {
    let page = folder.path().join("page.html");
    let calls = folder.path().join("calls.jsonl");
    let files = ["--report", page.to_str().unwrap(), "--history", calls.to_str().unwrap()];
    let (code, said) = chaos(&[&["sim"], arguments, &files].concat());
    (code, trace(&said), std::fs::read_to_string(page).unwrap(), calls)
}

fn trace(said: &str) -> String {
    said.lines().find_map(|line| line.strip_prefix("trace ")).unwrap().trim().to_owned()
}

#[test]
fn a_seed_leaves_the_same_trace_whether_or_not_it_is_shown() {
    let folder = tempfile::tempdir().unwrap();
    let seed = ["--seed", "7", "--faults-s", "8"];
    let (code, told, html, calls) = shown(&folder, &seed);
    let (plain, said) = chaos(&[&["sim"], &seed[..]].concat());
    assert_eq!((code, &told), (plain, &trace(&said)), "{said}");
    assert!(html.contains(&format!("<dd>{told}</dd>")), "{told}");
    for expected in [
        "PASSED",
        "seatgrid-chaos sim --seed 7 --faults-s 8",
        "<th scope=row><code>one_owner</code><td class=good>✓ passed",
        "<th scope=row><code>linearizable</code><td class=good>✓ passed",
        "shard 0 leader",
        "Injected faults",
    ] {
        assert!(html.contains(expected), "{expected}");
    }
    let (code, said) = chaos(&["verify", calls.to_str().unwrap()]);
    assert_eq!(code, 0, "{said}");
}

#[cfg(feature = "mutants")]
#[test]
fn the_page_of_a_violation_names_it_and_draws_its_calls() {
    let folder = tempfile::tempdir().unwrap();
    let defect = ["--seed", "1", "--seeds", "2", "--faults-s", "8", "--mutant", "forgets-a-leg"];
    let (code, _, html, calls) = shown(&folder, &defect);
    assert_eq!(code, 1);
    for expected in [
        "VIOLATED",
        "seatgrid-chaos sim --seed 1 --faults-s 8 --mutant forgets-a-leg",
        "<dd>seed 1</dd>",
        "<code>exactly_once</code></h3>",
        "aria-label=\"Calls on the seat\"",
        "class=\"call s0 hit\"",
    ] {
        assert!(html.contains(expected), "{expected}");
    }
    let (code, said) = chaos(&["verify", calls.to_str().unwrap()]);
    assert_eq!(code, 1, "{said}");
}

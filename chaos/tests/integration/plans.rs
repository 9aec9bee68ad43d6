//! End-to-end tests of `run` and `plans`.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Output};

use node::ports::Ports;
use serde_json::Value;
use testkit::Process;
use testkit::blocking::retry;

const INCONCLUSIVE: i32 = 3;
const RUNS: usize = 3;

fn chaos(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_seatgrid-chaos")).args(arguments).output().unwrap()
}

/// Repeats a run that is inconclusive because a busy machine delayed its load or its faults. A run
/// with a violation is never repeated.
fn until_conclusive(arguments: &[&str]) -> Output {
    for _ in 1..RUNS {
        let output = chaos(arguments);
        if output.status.code() != Some(INCONCLUSIVE) {
            return output;
        }
        eprintln!("inconclusive: {}", said(&output));
    }
    chaos(arguments)
}

fn said(output: &Output) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    text(&output.stdout) + &text(&output.stderr)
}

#[test]
fn killing_and_draining_the_leader_loses_nothing() {
    // One shard and a low load, because this is a debug build on a possibly busy machine.
    let folder = tempfile::tempdir().unwrap();
    let plan = folder.path().join("plan.toml");
    let text = "proves = \"it holds\"\nduration_s = 8\n[cluster]\nshards = 1\n[load]\narrivals_per_s = 20\n\
                min_holds_per_s = 1\n[[step]]\nat_ms = 2000\nfault = \"kill\"\nfor_ms = 1000\n\
                [[step]]\nat_ms = 6000\nfault = \"stop\"\nfor_ms = 500\n";
    std::fs::write(&plan, text).unwrap();
    let page = folder.path().join("page.html");
    let plan = plan.to_str().unwrap();
    let report = page.to_str().unwrap();
    let output = until_conclusive(&["run", "--plan", plan, "--report", report, "--output", "json"]);
    assert_eq!(output.status.code(), Some(0), "{}", said(&output));
    let outcome: Value = serde_json::from_slice(&output.stdout).unwrap();
    let run = &outcome["runs"][0];
    assert_eq!(run["verdict"], "passed");
    assert!(run["fired"][0]["fired_ms"].as_u64().unwrap() >= 2_000, "{run}");
    assert!(outcome["confirms_acknowledged"].as_u64().unwrap() > 0, "{outcome}");
    assert_eq!(outcome["confirms_lost"], 0);
    assert!(outcome["failover_ms"]["kill"]["p50"].as_f64().unwrap() > 0.0, "{outcome}");
    for rule in run["verified"]["rules"].as_array().unwrap() {
        assert_eq!((&rule["contradictions"], &rule["undecided"]), (&0.into(), &0.into()), "{rule}");
    }
    assert!(run["leaders"].as_array().unwrap().len() >= 3, "{run}");
    let html = std::fs::read_to_string(page).unwrap();
    for expected in [
        "PASSED",
        "REPRODUCE WITH:",
        "Expected behaviour:</strong> it holds",
        "shard 0 leader",
        "✓ fired",
        "<h2>Failover time</h2>",
        "<code>read_back</code>",
        "<code>equal_replicas</code>",
        "<code>exchange_sides</code>",
        "<code>serves_again</code>",
    ] {
        assert!(html.contains(expected), "{expected}");
    }
}

#[test]
fn leaders_return_to_their_zone_after_it_was_lost() {
    let folder = tempfile::tempdir().unwrap();
    let plan = folder.path().join("plan.toml");
    let text = "proves = \"it holds\"\nduration_s = 12\n[cluster]\nshards = 1\npreferred_leader = 3\n\
                [load]\narrivals_per_s = 20\nmin_holds_per_s = 0\n\
                [[step]]\nat_ms = 1000\nfault = \"delay\"\ntarget = \"all\"\nfor_ms = 10000\n\
                delay_ms = 15\n\
                [[step]]\nat_ms = 8000\nfault = \"kill\"\ntarget = \"node 3\"\nfor_ms = 3000\n";
    std::fs::write(&plan, text).unwrap();
    let output = until_conclusive(&["run", "--plan", plan.to_str().unwrap(), "--output", "json"]);
    assert_eq!(output.status.code(), Some(0), "{}", said(&output));
    let outcome: Value = serde_json::from_slice(&output.stdout).unwrap();
    let leaders = outcome["runs"][0]["leaders"].as_array().unwrap();
    assert!(leaders.iter().any(|change| change["node"] == 1 || change["node"] == 2), "{outcome}");
    assert_eq!(outcome["confirms_lost"], 0);
}

#[test]
fn a_kill_fault_does_not_hide_an_earlier_crash() {
    let folder = tempfile::tempdir().unwrap();
    let [plan, program, died] = ["plan.toml", "node", "died"].map(|name| folder.path().join(name));
    let text = "proves = \"no node crashes\"\n\
        duration_s = 7\n\
        [cluster]\n\
        shards = 1\n\
        [load]\n\
        trips = 1\n\
        arrivals_per_s = 20\n\
        min_holds_per_s = 0\n\
        [[step]]\n\
        at_ms = 6000\n\
        fault = \"kill\"\n\
        target = \"node 2\"\n\
        for_ms = 500\n";
    std::fs::write(&plan, text).unwrap();
    // Kill node 2 once, a second after the trip reaches its log, when the load has started.
    let text = format!(
        "#!/bin/sh\ncase \"$*\" in *'--id 2 '*) [ -e {died:?} ] || {{ touch {died:?}\n\
         data=$(echo \"$*\" | sed 's/.*--data-dir \\([^ ]*\\).*/\\1/')\n\
         (until grep -rqs trip-1 \"$data\"; do kill -0 $$ || exit; sleep 0.1; done; sleep 1; kill -9 $$) \
         </dev/null >/dev/null 2>&1 & }};; esac\nexec {:?} \"$@\"\n",
        env!("CARGO_BIN_EXE_seatgrid-chaos")
    );
    std::fs::write(&program, text).unwrap();
    std::fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    let output =
        chaos(&["run", "--plan", plan.to_str().unwrap(), "--binary", program.to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(1), "{}", said(&output));
    assert!(said(&output).contains("node 2 exited"), "{}", said(&output));
}

/// A node started outside the harness and killed on drop.
struct Staging {
    _node: Process,
    _ports: Ports,
}

impl Staging {
    fn start(folder: &std::path::Path) -> (Self, String, String) {
        let ports = Ports::claim(3).unwrap();
        let member = [0, 1, 2].map(|n| ports.all().start + n);
        let client = format!("127.0.0.1:{}", member[0]);
        let token = folder.join("token");
        std::fs::write(&token, "a token that nobody guesses\n").unwrap();
        let config = folder.join("staging.toml");
        let text = testkit::cluster_section("staging", 2, [(1, member)])
            + &format!("[faults]\nenabled = true\ntoken_file = {token:?}\n");
        std::fs::write(&config, text).unwrap();
        let node = Process::spawn(
            Command::new(env!("CARGO_BIN_EXE_seatgrid-chaos"))
                .args(["node", "--id", "1", "--config", config.to_str().unwrap(), "--data-dir"])
                .arg(folder.join("data"))
                .stderr(std::process::Stdio::null()),
        );
        let staging = Self { _node: node, _ports: ports };
        retry("the node listens", || std::net::TcpStream::connect(&client));
        (staging, format!("http://{client}"), token.to_str().unwrap().to_owned())
    }
}

#[test]
fn faults_are_injected_into_a_staging_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let (_node, endpoint, token) = Staging::start(folder.path());
    let write = |name: &str, fault: &str| {
        let plan = folder.path().join(name);
        let text = format!(
            "proves = \"it holds\"\nduration_s = 5\n[load]\narrivals_per_s = 20\nmin_holds_per_s = 1\n\
             [[step]]\nat_ms = 1500\nfault = \"{fault}\"\ntarget = \"all\"\nfor_ms = 2000\n"
        );
        std::fs::write(&plan, text).unwrap();
        plan.to_str().unwrap().to_owned()
    };
    let run = |plan: &str, token: &str| {
        until_conclusive(&["run", "--plan", plan, "--attach", &endpoint, "--token-file", token])
    };
    let lost = write("lost.toml", "lose-answers");
    // Run twice to check that trips left by an earlier run do not interfere.
    for _ in 0..2 {
        let output = run(&lost, &token);
        assert_eq!(output.status.code(), Some(0), "{}", said(&output));
        assert!(said(&output).contains("commands affected"), "{}", said(&output));
        assert!(said(&output).contains("--attach http://"), "{}", said(&output));
    }
    let output = run(&write("kill.toml", "kill"), &token);
    assert_eq!(output.status.code(), Some(2), "{}", said(&output));
    assert!(said(&output).contains("supports hand-over, snapshot"), "{}", said(&output));
    let wrong = folder.path().join("wrong");
    std::fs::write(&wrong, "a token that somebody guessed").unwrap();
    let output = run(&lost, wrong.to_str().unwrap());
    assert_eq!(output.status.code(), Some(2), "{}", said(&output));
    assert!(said(&output).contains("the token is wrong"), "{}", said(&output));
}

#[test]
fn a_run_without_enough_load_is_invalid() {
    let folder = tempfile::tempdir().unwrap();
    let plan = folder.path().join("plan.toml");
    let text = "proves = \"nothing\"\nduration_s = 2\n[cluster]\nshards = 1\n[load]\narrivals_per_s = 5\n\
                min_holds_per_s = 1000\n[[step]]\nat_ms = 1200\nfault = \"hang-up\"\n";
    std::fs::write(&plan, text).unwrap();
    let output = chaos(&["run", "--plan", plan.to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(INCONCLUSIVE), "{}", said(&output));
    assert!(said(&output).contains("1000 required"), "{}", said(&output));
    assert!(said(&output).contains("REPRODUCE WITH:"), "{}", said(&output));
}

#[test]
fn a_plan_that_cannot_be_used_is_refused_with_its_line() {
    let folder = tempfile::tempdir().unwrap();
    let plan = folder.path().join("plan.toml");
    std::fs::write(
        &plan,
        "proves = \"x\"\nduration_s = 5\n[[step]]\nat_ms = 2000\nfault = \"nap\"\n",
    )
    .unwrap();
    let output = chaos(&["run", "--plan", plan.to_str().unwrap()]);
    assert_eq!(output.status.code(), Some(2), "{}", said(&output));
    assert!(said(&output).contains("plan.toml:5: unknown variant `nap`"), "{}", said(&output));
}

#[test]
fn plans_are_listed_with_what_they_prove() {
    let output = chaos(&["plans"]);
    let listed = said(&output);
    assert_eq!(output.status.code(), Some(0));
    assert!(listed.contains("leader-killed-in-the-midst-of-holds"), "{listed}");
    assert!(listed.contains("libfaketime"), "{listed}");
}

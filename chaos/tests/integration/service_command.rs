//! `service` with commands that misbehave. `.ci/service-chaos` runs it with a real service.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

/// Records the id of a grandchild of the harness.
const SLEEP: &str = "sleep 600 & echo $! >> pids; wait";

/// Starts a run in which `key` has the given command.
fn start(folder: &Path, key: &str, command: &str, timeout_ms: u64) -> Child {
    let mut text = format!("fault_ms = 100\nsettle_ms = 100\ntimeout_ms = {timeout_ms}\n");
    for (name, default) in
        [("start", SLEEP), ("ready", "test -s pids"), ("buy", "true"), ("orders", "echo []")]
    {
        text += &format!("{name} = '''{}'''\n", if name == key { command } else { default });
    }
    std::fs::write(folder.join("s.toml"), text).unwrap();
    let mut harness = Command::new(env!("CARGO_BIN_EXE_seatgrid-chaos"));
    harness.current_dir(folder).args(["service", "s.toml", "--keep", "."]);
    harness.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

fn pids(folder: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(folder.join("pids")).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

fn wait_until(what: &str, condition: impl Fn() -> bool) {
    let is_met = (0..3_000).any(|_| {
        std::thread::sleep(Duration::from_millis(20));
        condition()
    });
    assert!(is_met, "timed out: {what}");
}

fn assert_no_process_is_left(folder: &Path) {
    for pid in pids(folder) {
        // A zombie has an empty command line.
        let command_line = || std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        wait_until("a command outlived the harness", || command_line().is_empty());
    }
}

#[test]
fn misbehaving_commands_never_pass() {
    let unsold = r#"echo "[{\"id\": 1, \"trip\": \"other\", \"state\": \"unpaid\"}]""#;
    for (key, command, code, cause) in [
        ("start", "echo no database; exit 3", 2, "it ended (exit status: 3): no database"),
        ("buy", r"printf '\033[2Jx'; false", 2, r"`buy` failed (exit status: 1): \u{1b}[2Jx"),
        ("buy", SLEEP, 2, "`buy` failed: it did not end within timeout_ms"),
        ("orders", "echo []; false", 2, "`orders` failed (exit status: 1)"),
        ("orders", "true", 2, "bad output of `orders`: the output is empty"),
        ("orders", "cat /dev/zero", 2, "it printed more than 16 MiB"),
        ("orders", unsold, 3, "nothing was sold"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let timeout_ms = if command == SLEEP { 3_000 } else { 60_000 };
        let output = start(folder.path(), key, command, timeout_ms).wait_with_output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(code) && text.contains(cause), "{command}: {text}");
        assert!(!text.contains('\x1b'), "{text}");
        assert_no_process_is_left(folder.path());
    }
}

#[test]
fn a_signal_leaves_no_process() {
    for (signal, code) in [(Signal::INT, Some(2)), (Signal::KILL, None)] {
        let folder = tempfile::tempdir().unwrap();
        let harness = start(folder.path(), "buy", SLEEP, 60_000);
        wait_until("`start` and `buy` run", || pids(folder.path()).len() == 2);
        kill_process(Pid::from_child(&harness), signal).unwrap();
        assert_eq!(harness.wait_with_output().unwrap().status.code(), code);
        assert_no_process_is_left(folder.path());
    }
}

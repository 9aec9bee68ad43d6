//! Runs command lines with `-o json` in a scratch directory.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use serde_json::Value;
use testkit::Process;

use crate::dev_process::{BINARY, DevPorts};

/// Segments that are quick to fill and fit the largest layout, and few heartbeats.
const SETTINGS: &str = "[storage]\nsegment_mib = 16\n[raft]\nheartbeat_ms = 100\n\
                        election_timeout_min_ms = 300\nelection_timeout_max_ms = 500\n";

pub(crate) struct Scratch {
    dir: tempfile::TempDir,
    pub(crate) ports: DevPorts,
}

impl Scratch {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/../samples");
        std::os::unix::fs::symlink(samples, dir.path().join("samples")).unwrap();
        Self { dir, ports: DevPorts::claim() }
    }

    pub(crate) fn path(&self, file: &str) -> std::path::PathBuf {
        self.dir.path().join(file)
    }

    /// Builds a command without choosing its output format.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(BINARY);
        command.env("SEATGRID_ENDPOINTS", format!("http://127.0.0.1:{}", self.ports.first));
        command.env_remove("RUST_LOG").args(line.split_whitespace()).current_dir(&self.dir);
        command
    }

    /// Runs a command that must exit with `code` and print one JSON value.
    pub(crate) fn json(&self, line: &str, code: i32) -> Value {
        let output = self.command(&format!("{line} -o json --timeout 30s")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"))
    }

    /// Runs a command that must fail with `code`, and returns its error as JSON text.
    pub(crate) fn error(&self, line: &str, code: i32) -> String {
        let output = self.command(&format!("{line} -o json --timeout 30s")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
        String::from_utf8(output.stderr).unwrap()
    }

    /// Starts a command and ignores its output.
    pub(crate) fn spawn(&self, line: &str) -> Process {
        Process::spawn(self.command(line).stdout(Stdio::null()).stderr(Stdio::null())).graceful()
    }

    /// Starts a command and waits for its first line, which must be JSON.
    pub(crate) fn start(&self, line: &str) -> Process {
        let log = File::options().create(true).append(true).open(self.dir.path().join("log"));
        let mut command = self.command(&format!("{line} -o json --timeout 30s"));
        command.stdout(Stdio::piped()).stderr(log.unwrap());
        let mut running = Process::spawn(&mut command).graceful();
        let mut first = String::new();
        BufReader::new(running.child.stdout.as_mut().unwrap()).read_line(&mut first).unwrap();
        assert!(serde_json::from_str::<Value>(&first).is_ok(), "{line}: {first}{}", self.log());
        running
    }

    /// Lists up to three nodes, on the ports that `seatgrid dev` would use.
    pub(crate) fn cluster_section(
        &self,
        name: &str,
        shards: u32,
        ids: impl IntoIterator<Item = u16>,
    ) -> String {
        let ports = (self.ports.first..).map(|client| [client, client + 100, client + 200]);
        testkit::cluster_section(name, shards, ids.into_iter().zip(ports))
    }

    /// Starts node `id` with a configuration that lists `nodes` nodes.
    pub(crate) fn start_node(&self, id: u16, nodes: u16) -> Process {
        let text = self.cluster_section("test", 1, 1..=nodes) + SETTINGS;
        fs::write(self.dir.path().join("nodes.toml"), text).unwrap();
        self.start(&format!("node --config nodes.toml --id {id} --data-dir {id} --reserve-mib 0"))
    }

    /// The standard error of all background commands.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }
}

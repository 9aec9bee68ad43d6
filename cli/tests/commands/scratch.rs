//! Runs command lines with `-o json` in a scratch directory.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::dev_process::{BINARY, DevPorts};

pub(crate) struct Scratch {
    dir: tempfile::TempDir,
    pub(crate) ports: DevPorts,
}

/// A long-running command, stopped on drop.
pub(crate) struct Background(Child);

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

    /// Starts a command and ignores its output.
    pub(crate) fn spawn(&self, line: &str) -> Background {
        Background(self.command(line).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }

    /// Starts a command and waits for its first line, which must be JSON.
    pub(crate) fn start(&self, line: &str) -> Background {
        let log = File::options().create(true).append(true).open(self.dir.path().join("log"));
        let mut command = self.command(&format!("{line} -o json --timeout 30s"));
        command.stdout(Stdio::piped()).stderr(log.unwrap());
        let mut running = Background(command.spawn().unwrap());
        let mut first = String::new();
        BufReader::new(running.0.stdout.as_mut().unwrap()).read_line(&mut first).unwrap();
        assert!(serde_json::from_str::<Value>(&first).is_ok(), "{line}: {first}{}", self.log());
        running
    }

    /// Starts node `id` with a configuration that lists `nodes` nodes.
    pub(crate) fn start_node(&self, id: u16, nodes: u16) -> Background {
        let mut text = "[cluster]\nid = 'test'\nshards = 1\n".to_owned();
        for n in 0..nodes {
            text += &format!("[[cluster.nodes]]\nid = {}\n", n + 1);
            for (key, offset) in [("client", 0), ("peer", 100), ("admin", 200)] {
                text += &format!("{key} = '127.0.0.1:{}'\n", self.ports.first + offset + n);
            }
        }
        fs::write(self.dir.path().join("nodes.toml"), text).unwrap();
        self.start(&format!("node --config nodes.toml --id {id} --data-dir {id} --reserve-mib 0"))
    }

    /// The standard error of all background commands.
    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.0), Signal::TERM);
        let _ = self.0.wait();
    }
}

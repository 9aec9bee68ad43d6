//! Runs `seatgrid dev` in a scratch directory.

use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

use testkit::Process;

pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_seatgrid");

/// The ports of three nodes. Listening on the port after them keeps other tests away.
pub(crate) struct DevPorts {
    pub(crate) first: u16,
    _claim: TcpListener,
}

impl DevPorts {
    pub(crate) fn claim() -> Self {
        let bind = |port: u16| TcpListener::bind(("127.0.0.1", port)).ok();
        let claim = |first: u16| {
            let _claim = bind(first + 3)?;
            let mut ports = (0..9).map(|n| first + n / 3 * 100 + n % 3);
            ports.all(|port| bind(port).is_some()).then_some(Self { first, _claim })
        };
        (7700..7800).step_by(4).find_map(claim).expect("no free ports")
    }
}

pub(crate) struct Dev {
    _process: Process,
    /// What it printed at startup.
    pub(crate) banner: String,
}

impl Dev {
    pub(crate) fn start(dir: &Path, ports: &DevPorts) -> Self {
        let mut command = Command::new(BINARY);
        command.args(["dev", "--port", &ports.first.to_string()]).current_dir(dir);
        let mut process = Process::spawn(command.stdout(Stdio::piped())).graceful();
        // `dev` exits if the cluster is not ready within its own deadline.
        let lines =
            BufReader::new(process.child.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
        let banner =
            Vec::from_iter(lines.take_while(|line| !line.starts_with("Ctrl-C"))).join("\n");
        Self { _process: process, banner }
    }

    /// The word after `label` in the banner.
    pub(crate) fn printed(&self, label: &str) -> String {
        let (_, rest) = self.banner.split_once(&format!("  {label} ")).expect(&self.banner);
        rest.split_whitespace().next().unwrap().to_owned()
    }
}

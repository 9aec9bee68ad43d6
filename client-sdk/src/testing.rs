//! A real cluster for the tests of a booking service.

use std::io::{self, BufRead as _, BufReader, Read as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde::Deserialize;

use crate::{Client, Error, Options};

/// One node from `seatgrid dev --ephemeral`, without trips. It stops, and removes its data, when
/// this value is dropped or the process ends.
///
/// ```no_run
/// # async fn test() -> Result<(), Box<dyn std::error::Error>> {
/// use std::time::Duration;
///
/// let cluster = seatgrid_client_sdk::testing::TestCluster::start().await?;
/// let client = cluster.client().await?;
/// // Open a trip and hold seats, then let the holds expire:
/// cluster.advance(Duration::from_secs(600)).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct TestCluster {
    process: Child,
    endpoints: Vec<String>,
}

/// The line that the cluster prints when it is ready.
#[derive(Deserialize)]
struct Ready {
    endpoints: Vec<String>,
}

impl TestCluster {
    /// Starts the binary that `SEATGRID_BIN` names, or else `seatgrid` on the `PATH`.
    pub async fn start() -> io::Result<Self> {
        let named = std::env::var_os("SEATGRID_BIN").filter(|path| !path.is_empty());
        Self::start_binary(named.unwrap_or_else(|| "seatgrid".into())).await
    }

    /// Starts the given `seatgrid` binary.
    pub async fn start_binary(binary: impl AsRef<Path>) -> io::Result<Self> {
        let binary = binary.as_ref();
        let mut command = Command::new(binary);
        command.args(["dev", "--ephemeral", "--nodes", "1", "--no-edge", "--no-samples"]);
        // The variables of the developer's shell describe another cluster.
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"SEATGRID_") {
                command.env_remove(name);
            }
        }
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let process = command.spawn().map_err(|error| {
            let hint = "put `seatgrid` on the PATH, or set SEATGRID_BIN";
            io::Error::new(
                error.kind(),
                format!("cannot run {}: {error}; {hint}", binary.display()),
            )
        })?;
        let cluster = Self { process, endpoints: Vec::new() };
        tokio::task::spawn_blocking(|| cluster.wait_until_ready()).await?
    }

    /// The process exits if the cluster is not ready within its own deadline.
    fn wait_until_ready(mut self) -> io::Result<Self> {
        let mut text = String::new();
        let stdout = self.process.stdout.as_mut().expect("it is piped");
        if BufReader::new(stdout).read_line(&mut text)? == 0 {
            self.process.stderr.as_mut().expect("it is piped").read_to_string(&mut text)?;
        }
        let failed = |_| io::Error::other(format!("the cluster did not start: {}", text.trim()));
        self.endpoints = serde_json::from_str::<Ready>(&text).map_err(failed)?.endpoints;
        Ok(self)
    }

    /// The addresses to give to the service under test.
    #[must_use]
    pub fn endpoints(&self) -> &[String] {
        &self.endpoints
    }

    /// Connects a new client.
    pub async fn client(&self) -> Result<Client, Error> {
        Client::connect(&self.endpoints, Options::default()).await
    }

    /// Moves the cluster's time forward, and waits until overdue holds have expired.
    pub async fn advance(&self, by: Duration) -> Result<(), Error> {
        self.client().await?.advance_clock(by).await.map(drop)
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        // After SIGKILL, the directory would stay.
        #[cfg(target_os = "linux")]
        let signalled = {
            use rustix::process::{Pid, Signal, kill_process};
            kill_process(Pid::from_child(&self.process), Signal::TERM).is_ok()
        };
        #[cfg(not(target_os = "linux"))]
        let signalled = self.process.kill().is_ok();
        if signalled {
            drop(self.process.wait());
        }
    }
}

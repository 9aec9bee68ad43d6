//! A server process that is stopped on drop.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use super::ports::Ports;

/// Time limit for startup and replica sync, generous for busy machines.
pub(super) const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Polling interval.
pub(super) const POLL: Duration = Duration::from_millis(20);

/// Grace period before a server is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// A running server process.
#[derive(Debug)]
pub(super) struct Server {
    child: Child,
    /// Keeps the ports reserved.
    _ports: Arc<Ports>,
}

impl Server {
    /// Runs `command` in `folder`, with its output in the file `log`.
    pub(super) fn start(
        command: &mut Command,
        folder: &Path,
        ports: impl Into<Arc<Ports>>,
    ) -> io::Result<Self> {
        let log = std::fs::File::create(folder.join("log"))?;
        let command = command.current_dir(folder).stdin(Stdio::null());
        let child = command.stdout(log.try_clone()?).stderr(log).spawn()?;
        Ok(Self { child, _ports: ports.into() })
    }

    /// The process id.
    pub(super) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Waits until `address` accepts connections.
    pub(super) async fn wait_until_listening(&mut self, address: SocketAddr) -> io::Result<()> {
        let end = Instant::now() + START_TIMEOUT;
        loop {
            if let Some(status) = self.child.try_wait()? {
                return Err(io::Error::other(format!("the process exited: {status}")));
            }
            match tokio::net::TcpStream::connect(address).await {
                Ok(_) => return Ok(()),
                Err(error) if Instant::now() >= end => return Err(error),
                Err(_) => tokio::time::sleep(POLL).await,
            }
        }
    }
}

impl Server {
    /// Sends SIGINT, which lets the server stop its children, and waits for it to exit.
    fn stop(&mut self) -> io::Result<()> {
        let id = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw);
        kill_process(id.ok_or(io::ErrorKind::NotFound)?, Signal::INT)?;
        let end = Instant::now() + STOP_TIMEOUT;
        while self.child.try_wait()?.is_none() {
            if Instant::now() >= end {
                return Err(io::ErrorKind::TimedOut.into());
            }
            std::thread::sleep(POLL);
        }
        Ok(())
    }
}

impl Drop for Server {
    /// Blocks until the process is gone, so that it cannot disturb the next measurement.
    fn drop(&mut self) {
        if self.stop().is_err() {
            // This fails if the process has already exited.
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
    }
}

//! Runs the nodes of `seatgrid dev` as child processes.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use tokio::process::{Child, Command};

use super::log_path;

/// How long a node may take to drain before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// Delay before restarting a node that exited.
const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// Completes when shutdown is requested or the sender is dropped.
async fn wait_for_stop(stopped: &mut tokio::sync::watch::Receiver<bool>) {
    let _ = stopped.wait_for(|&stopped| stopped).await;
}

/// Runs one node as a child process.
pub(super) struct Runner {
    pub(super) id: u16,
    pub(super) workers: usize,
    pub(super) reserve_mib: u32,
    pub(super) config: PathBuf,
    pub(super) dir: PathBuf,
    /// Only in an ephemeral cluster.
    pub(super) clock_file: Option<PathBuf>,
}

impl Runner {
    pub(super) async fn keep_running(
        self,
        restart: bool,
        mut stopped: tokio::sync::watch::Receiver<bool>,
    ) {
        loop {
            let mut child = match self.spawn() {
                Ok(child) => child,
                Err(error) => return eprintln!("cannot start node {}: {error}", self.id),
            };
            // `Child::wait` closes stdin, which would stop the node, so take the pipe first.
            let stdin = child.stdin.take();
            let ended = tokio::select! {
                ended = child.wait() => Some(ended),
                () = wait_for_stop(&mut stopped) => None,
            };
            let Some(ended) = ended else {
                drop(stdin);
                return self.stop(child).await;
            };
            let how = ended.map_or_else(|e| e.to_string(), |status| status.to_string());
            let log = log_path(&self.dir, self.id);
            eprintln!("node {} exited: {how}; see {}", self.id, log.display());
            if !restart {
                return;
            }
            tokio::select! {
                () = tokio::time::sleep(RESTART_PAUSE) => eprintln!("restarting node {}", self.id),
                () = wait_for_stop(&mut stopped) => return,
            }
        }
    }

    fn spawn(&self) -> std::io::Result<Child> {
        let log =
            fs::File::options().create(true).append(true).open(log_path(&self.dir, self.id))?;
        let child = Command::new(std::env::current_exe()?)
            .args(["node", "--until-stdin-ends", "--workers", &self.workers.to_string()])
            .args(["--reserve-mib", &self.reserve_mib.to_string()])
            .args(["--id", &self.id.to_string(), "--config"])
            .arg(&self.config)
            .arg("--data-dir")
            .arg(self.dir.join(format!("node-{}", self.id)))
            .args(
                self.clock_file.iter().flat_map(|file| ["--test-clock".as_ref(), file.as_os_str()]),
            )
            // The pipe closes however this process exits, which stops the node.
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()?;
        if let Some(pid) = child.id() {
            fs::write(self.dir.join(format!("node-{}.pid", self.id)), format!("{pid}\n"))?;
        }
        Ok(child)
    }

    /// Waits for a node to drain after its stdin was closed, and kills it on timeout.
    async fn stop(&self, mut child: Child) {
        // The data of an ephemeral cluster is about to be removed.
        if self.clock_file.is_none() {
            if tokio::time::timeout(STOP_TIMEOUT, child.wait()).await.is_ok() {
                return;
            }
            eprintln!("node {} did not stop in time; killing it", self.id);
        }
        // The process may have exited in the meantime.
        let _ = child.kill().await;
    }
}

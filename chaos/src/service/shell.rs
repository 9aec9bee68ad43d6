//! Runs shell commands so that none of their processes outlives the harness.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Output, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::Command;

/// Maximum size of each output of a command, and of each start's part of the service's log.
pub(super) const MAX_OUTPUT_MIB: u64 = 16;

/// A process group, which is killed when this is dropped or the harness dies.
pub(super) struct Group {
    /// Waits for the end of its standard input. It also keeps the group's id from being reused.
    leader: Child,
}

impl Group {
    pub(super) fn spawn(mut command: Command) -> io::Result<(Self, tokio::process::Child)> {
        let leader = std::process::Command::new("sh")
            .args(["-c", "trap '' HUP INT TERM; read _; kill -s KILL 0"])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()?;
        let group = Self { leader };
        command.process_group(Pid::from_child(&group.leader).as_raw_nonzero().get());
        let child = command.stdin(Stdio::null()).kill_on_drop(true).spawn()?;
        Ok((group, child))
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // If the signal fails, `wait` closes the leader's input, and the leader sends it.
        let _ = kill_process_group(Pid::from_child(&self.leader), Signal::KILL);
        let _ = self.leader.wait();
    }
}

/// Runs a command to its end, and kills whatever it left running.
pub(super) async fn output(mut command: Command, timeout: Duration) -> Result<Output> {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let (group, mut child) = Group::spawn(command).context("cannot start it")?;
    let stdout = read(child.stdout.take());
    let stderr = read(child.stderr.take());
    let exit = async {
        let status = child.wait().await?;
        drop(group);
        anyhow::Ok(status)
    };
    let all = tokio::time::timeout(timeout, async { tokio::try_join!(exit, stdout, stderr) }).await;
    let late = |_| anyhow!("it did not end within timeout_ms ({} ms)", timeout.as_millis());
    let (status, stdout, stderr) = all.map_err(late)??;
    Ok(Output { status, stdout, stderr })
}

async fn read(pipe: Option<impl AsyncRead + Unpin>) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let limit = MAX_OUTPUT_MIB << 20;
    pipe.context("it has no pipe")?.take(limit + 1).read_to_end(&mut bytes).await?;
    ensure!(bytes.len() as u64 <= limit, "it printed more than {MAX_OUTPUT_MIB} MiB");
    Ok(bytes)
}

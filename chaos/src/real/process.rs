//! Starts, signals and limits a node's process.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::thread::JoinHandle;
use std::time::Duration;

use rustix::process::{Pid, Resource, Rlimit, Signal};
use tokio::process::{Child, ChildStdin, Command};

use super::machine::Machine;

/// How long a node may take to drain before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// Log lines shown when a node exits unexpectedly.
const SHOWN_LINES: usize = 3;

/// One node's process. It is killed when this is dropped.
#[derive(Debug)]
pub struct Process {
    id: u64,
    program: PathBuf,
    /// The alternative binary for `upgrade`.
    other: Option<PathBuf>,
    config: PathBuf,
    machine: Machine,
    log: PathBuf,
    workers: usize,
    /// The command line that precedes `program`.
    wrapper: Vec<String>,
    running: Option<(Child, ChildStdin)>,
    /// Copies standard error to the log file.
    listener: Option<JoinHandle<io::Result<u64>>>,
}

impl Process {
    /// Creates a stopped node. Both binaries must implement `seatgrid node`.
    #[must_use]
    pub fn new(
        id: u64,
        (program, other): (PathBuf, Option<PathBuf>),
        config: PathBuf,
        machine: Machine,
        workers: usize,
    ) -> Self {
        let log = config.with_extension("log");
        Self {
            id,
            program,
            other,
            config,
            machine,
            log,
            workers,
            wrapper: Vec::new(),
            running: None,
            listener: None,
        }
    }

    /// The node's host resources.
    #[must_use]
    pub fn machine(&self) -> &Machine {
        &self.machine
    }

    /// The node's configuration file.
    pub(crate) fn config(&self) -> &Path {
        &self.config
    }

    /// The node's data directory.
    #[must_use]
    pub fn data_dir(&self) -> &Path {
        self.machine.data_dir()
    }

    /// Delays every fdatasync by `ms`, from the next start on. Fails if strace is missing.
    pub(super) fn delay_fsyncs(&mut self, ms: u64) -> io::Result<()> {
        if ms == 0 {
            return Ok(());
        }
        std::process::Command::new("strace").arg("-V").output().map_err(|error| {
            io::Error::new(error.kind(), format!("fsync_delay_ms requires strace: {error}"))
        })?;
        // With `-D` the node remains the direct child, so signals reach it.
        let strace = "strace -D -f -qq --seccomp-bpf -o /dev/null --trace=fdatasync";
        let inject = format!("--inject=fdatasync:delay_enter={ms}ms");
        self.wrapper = strace.split(' ').map(str::to_owned).chain([inject]).collect();
        Ok(())
    }

    /// Starts the process.
    ///
    /// # Errors
    /// If it cannot be spawned.
    pub fn start(&mut self) -> io::Result<()> {
        let mut log = File::options().create(true).append(true).open(&self.log)?;
        // Log through a pipe, so that the file size limit does not affect logging.
        let (mut said, stderr) = io::pipe()?;
        // Ignore SIGXFSZ, so that the limit causes write errors, as a full disk would.
        let mut child = Command::new("sh")
            .args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\""])
            .args(&self.wrapper)
            .arg(&self.program)
            .args(["node", "--until-stdin-ends", "--workers", &self.workers.to_string()])
            .args(["--id", &self.id.to_string(), "--config"])
            .arg(&self.config)
            .arg("--data-dir")
            .arg(self.data_dir())
            .envs(self.machine.environment())
            // The pipe closes however the harness exits, so no node outlives it.
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(stderr)
            .kill_on_drop(true)
            .spawn()?;
        let stdin = child.stdin.take().ok_or_else(|| io::Error::other("no pipe to the node"))?;
        self.running = Some((child, stdin));
        // A write error only truncates the diagnostic log.
        self.listener = Some(std::thread::spawn(move || io::copy(&mut said, &mut log)));
        Ok(())
    }

    /// Switches to the other binary for the next start.
    ///
    /// # Errors
    /// If there is none.
    pub fn change_version(&mut self) -> io::Result<()> {
        let other = self.other.as_mut();
        let other = other.ok_or_else(|| io::Error::other("there is no other version"))?;
        std::mem::swap(&mut self.program, other);
        Ok(())
    }

    /// Whether it runs, or is paused.
    #[must_use]
    pub fn is_started(&self) -> bool {
        self.running.is_some()
    }

    /// The exit status and last log lines, if the process exited without being stopped.
    pub fn ended(&mut self) -> Option<String> {
        let (child, _) = self.running.as_mut()?;
        let status = child.try_wait().ok().flatten()?;
        self.running = None;
        // Wait until all its output is in the log.
        self.listener.take().map(JoinHandle::join);
        Some(format!("node {} exited: {status}: {}", self.id, self.log_tail()))
    }

    /// The first line of its log that has one of these phrases, if there is any.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub fn said(&self, phrases: &[&str]) -> io::Result<Option<String>> {
        let log = std::fs::read_to_string(&self.log)?;
        let has_one = |line: &&str| phrases.iter().any(|phrase| line.contains(phrase));
        Ok(log.lines().find(has_one).map(str::to_owned))
    }

    fn log_tail(&self) -> String {
        let log = std::fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = log.lines().rev().take(SHOWN_LINES).collect();
        lines.into_iter().rev().collect::<Vec<_>>().join(" | ")
    }

    /// SIGKILL, and waits until it is gone.
    ///
    /// # Errors
    /// If the process is not running.
    pub async fn kill(&mut self) -> io::Result<()> {
        let (mut child, _stdin) = self.running.take().ok_or_else(|| self.not_running())?;
        child.kill().await
    }

    /// SIGTERM, and waits until it has drained and ended.
    ///
    /// # Errors
    /// If the process is not running, or has to be killed because it does not end.
    pub async fn stop(&mut self) -> io::Result<()> {
        self.signal(Signal::TERM)?;
        let (mut child, _stdin) = self.running.take().ok_or_else(|| self.not_running())?;
        if tokio::time::timeout(STOP_TIMEOUT, child.wait()).await.is_err() {
            child.kill().await?;
            let why = format!("node {} did not exit within {STOP_TIMEOUT:?}", self.id);
            return Err(io::Error::new(io::ErrorKind::TimedOut, why));
        }
        Ok(())
    }

    /// SIGSTOP.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn pause(&self) -> io::Result<()> {
        self.signal(Signal::STOP)
    }

    /// SIGCONT.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn resume(&self) -> io::Result<()> {
        self.signal(Signal::CONT)
    }

    /// Sets the process's file size limit; `None` removes it.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn limit_files(&self, bytes: Option<u64>) -> io::Result<()> {
        let limit = Rlimit { current: bytes, maximum: None };
        rustix::process::prlimit(Some(self.pid()?), Resource::Fsize, limit)?;
        Ok(())
    }

    /// Blocks or allows further memory allocation.
    ///
    /// # Errors
    /// If the process is not running.
    pub fn limit_memory(&self, limited: bool) -> io::Result<()> {
        let memory = self.machine.memory()?;
        let process = self.pid()?;
        if limited { memory.take(process) } else { memory.let_go(process) }
    }

    /// Makes every later fsync fail.
    ///
    /// # Errors
    /// If the process is not running under libfiu.
    pub fn fail_flushes(&self) -> io::Result<()> {
        self.machine.calls()?.fail_flushes(self.pid()?)
    }

    /// Enables or disables short writes.
    ///
    /// # Errors
    /// As [`Process::fail_flushes`].
    pub fn shorten_writes(&self, short: bool) -> io::Result<()> {
        self.machine.calls()?.shorten_writes(self.pid()?, short)
    }

    fn signal(&self, signal: Signal) -> io::Result<()> {
        Ok(rustix::process::kill_process(self.pid()?, signal)?)
    }

    fn pid(&self) -> io::Result<Pid> {
        let pid = self.running.as_ref().and_then(|(child, _)| child.id());
        let pid = pid.and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        pid.ok_or_else(|| self.not_running())
    }

    fn not_running(&self) -> io::Error {
        io::Error::other(format!("node {} is not running", self.id))
    }
}

//! Runs commands and long-lived processes in the directory of a run.

use std::fs::File;
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context as _, Result, ensure};
use mutants::{MUTANT_VARIABLE, ProcessMutant};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process};

use super::wait::{TIMEOUT, until};

/// Log lines shown when a process exits unexpectedly.
const SHOWN_LINES: usize = 3;

/// 32 random bytes in hex. They do not derive from the seed.
pub(super) fn secret() -> Result<String> {
    let mut bytes = [0; 32];
    aws_lc_rs::rand::fill(&mut bytes).ok().context("no random numbers")?;
    Ok(hex::encode(bytes))
}

pub(super) fn find_in_path(name: &str) -> Option<PathBuf> {
    let directories = std::env::var_os("PATH")?;
    std::env::split_paths(&directories).map(|it| it.join(name)).find(|path| path.is_file())
}

/// A command without the user's settings, which could point it at real services. Where util-linux
/// is installed, it gets `orphan_signal` if the harness is killed.
pub(super) fn isolated(program: &Path, directory: &Path, orphan_signal: &str) -> Command {
    let mut command = Command::new(program);
    if let Some(setpriv) = find_in_path("setpriv") {
        command = Command::new(setpriv);
        command.args(["--pdeathsig", orphan_signal]).arg(program);
    }
    let kept = ["PATH", "LD_LIBRARY_PATH", "RUST_LOG", "RUST_BACKTRACE"];
    command.env_clear().envs(std::env::vars_os().filter(|it| kept.iter().any(|key| it.0 == *key)));
    // Ctrl-C reaches only the harness, which then ends its processes.
    command.current_dir(directory).stdin(Stdio::null()).process_group(0);
    command
}

pub(super) async fn output(command: Command) -> Result<Output> {
    let mut command = tokio::process::Command::from(command);
    Ok(tokio::time::timeout(TIMEOUT, command.kill_on_drop(true).output()).await??)
}

/// The standard output of a command that must have succeeded.
pub(super) fn succeeded(output: &Output) -> Result<String> {
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    let words = || Vec::from_iter(stdout.split_whitespace().chain(stderr.split_whitespace()));
    ensure!(output.status.success(), "{}: {}", output.status, words().join(" "));
    Ok(stdout.into_owned())
}

fn append_to(path: &Path) -> Result<File> {
    let file = File::options().create(true).append(true).open(path);
    file.with_context(|| format!("cannot open {}", path.display()))
}

/// The `seatgrid` binary. Arguments are split at spaces, and paths are relative to `directory`.
#[derive(Clone)]
pub(super) struct Seatgrid {
    pub(super) program: PathBuf,
    pub(super) directory: PathBuf,
    pub(super) mutant: Option<ProcessMutant>,
    pub(super) endpoints: Vec<String>,
}

impl Seatgrid {
    pub(super) fn command(&self, arguments: &str) -> Command {
        let mut command = isolated(&self.program, &self.directory, "KILL");
        command.args(arguments.split(' ')).env("SEATGRID_ENDPOINTS", self.endpoints.join(","));
        command.envs(self.mutant.map(|mutant| (MUTANT_VARIABLE, mutant.name())));
        command
    }

    /// Runs a command to its end, and copies its output to `commands.log`.
    pub(super) async fn output(&self, arguments: &str) -> Result<Output> {
        let done = output(self.command(arguments)).await;
        let done = done.with_context(|| format!("`seatgrid {arguments}`"))?;
        let heading = format!("{} seatgrid {arguments}: {}\n", jiff::Timestamp::now(), done.status);
        let entry = [heading.as_bytes(), &done.stdout, &done.stderr].concat();
        append_to(&self.directory.join("commands.log"))?.write_all(&entry)?;
        Ok(done)
    }

    /// Runs a command that must succeed.
    pub(super) async fn run(&self, arguments: &str) -> Result<String> {
        let done = self.output(&format!("{arguments} --timeout 30s")).await?;
        succeeded(&done).with_context(|| format!("`seatgrid {arguments}`"))
    }
}

/// A process that can be started repeatedly. It is killed when this is dropped.
pub(super) struct Process {
    pub(super) name: String,
    log: PathBuf,
    /// Ends it without a clean shutdown.
    kill_signal: Signal,
    child: Mutex<Option<Child>>,
    may_exit: AtomicBool,
}

impl Process {
    pub(super) fn new(name: &str, directory: &Path) -> Self {
        Self {
            name: name.to_owned(),
            log: directory.join(format!("{}.log", name.replace(' ', "-"))),
            kill_signal: Signal::KILL,
            child: Mutex::default(),
            may_exit: AtomicBool::new(false),
        }
    }

    pub(super) fn killed_by(mut self, signal: Signal) -> Self {
        self.kill_signal = signal;
        self
    }

    /// The file with the standard output of all starts.
    pub(super) fn stdout(&self) -> PathBuf {
        self.log.with_extension("out")
    }

    pub(super) fn start(&self, mut command: Command) -> Result<()> {
        ensure!(!self.is_running(), "{} is already running", self.name);
        command.stdout(append_to(&self.stdout())?).stderr(append_to(&self.log)?);
        let child = command.spawn().with_context(|| format!("cannot start {}", self.name))?;
        *self.child.lock() = Some(child);
        self.allow_exit(false);
        Ok(())
    }

    /// Applies until the next start.
    pub(super) fn allow_exit(&self, allowed: bool) {
        self.may_exit.store(allowed, Ordering::Relaxed);
    }

    pub(super) fn is_running(&self) -> bool {
        self.child.lock().as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    pub(super) fn exit_status(&self) -> Option<ExitStatus> {
        self.child.lock().as_mut()?.try_wait().ok()?
    }

    /// Fails if it has exited without permission.
    pub(super) fn check_exit(&self) -> Result<()> {
        let status = self.exit_status().filter(|_| !self.may_exit.load(Ordering::Relaxed));
        let Some(status) = status else { return Ok(()) };
        let log = self.read_log();
        let lines = Vec::from_iter(log.lines());
        let tail = lines[lines.len().saturating_sub(SHOWN_LINES)..].join(" | ");
        anyhow::bail!("{} exited by itself: {status}: {tail}", self.name)
    }

    pub(super) fn check_panics(&self) -> Result<()> {
        match self.read_log().lines().find(|line| line.contains("panicked at")) {
            Some(line) => anyhow::bail!("{}: {line}", self.name),
            None => Ok(()),
        }
    }

    fn read_log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).into_owned()
    }

    /// Does nothing after an exit, because the process id may have been reused.
    pub(super) fn signal(&self, signal: Signal) -> Result<()> {
        if let Some(child) = self.child.lock().as_mut()
            && child.try_wait()?.is_none()
        {
            kill_process(Pid::from_child(child), signal)?;
        }
        Ok(())
    }

    /// Returns once the process is gone.
    pub(super) async fn kill(&self) -> Result<()> {
        self.check_exit()?;
        self.allow_exit(true);
        self.signal(self.kill_signal)?;
        self.wait().await
    }

    pub(super) async fn wait(&self) -> Result<()> {
        until(async || {
            ensure!(!self.is_running(), "{} is still running", self.name);
            Ok(())
        })
        .await
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.signal(self.kill_signal).is_ok()
            && let Some(child) = self.child.get_mut()
        {
            // Its files are removed next. The status is of no interest.
            let _ = child.wait();
        }
    }
}

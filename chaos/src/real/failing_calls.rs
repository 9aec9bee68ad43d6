//! System call fault injection with libfiu, which is preloaded into a node and controlled through a
//! named pipe.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use rustix::process::Pid;

/// The control and POSIX wrapper libraries of Debian's `fiu-utils`.
const LIBRARIES: [&str; 2] =
    ["/usr/lib/fiu/fiu_run_preload.so", "/usr/lib/fiu/fiu_posix_preload.so"];

/// Fails every sync call with EIO.
const NO_FLUSH: &str = "enable name=posix/io/sync/*,failinfo=5";

/// Shortens every write by a random amount.
const SHORT_WRITES: &str = "enable name=posix/io/rw/pwrite/reduce";

/// Restores full writes.
const WHOLE_WRITES: &str = "disable name=posix/io/rw/pwrite/reduce";

/// Calls that can be made to fail.
#[derive(Debug)]
pub struct FailingCalls {
    /// Path prefix of the control pipes.
    pipes: PathBuf,
}

impl FailingCalls {
    /// Creates a controller with no active faults. `pipes` is the path prefix of its pipes.
    ///
    /// # Errors
    /// If libfiu is missing.
    pub fn create(pipes: PathBuf) -> io::Result<Self> {
        if LIBRARIES.iter().all(|library| Path::new(library).exists()) {
            return Ok(Self { pipes });
        }
        let why = "system call faults require libfiu (Debian: apt install fiu-utils)";
        Err(io::Error::new(io::ErrorKind::NotFound, why))
    }

    /// Libraries to preload.
    pub(super) fn libraries() -> impl Iterator<Item = &'static str> {
        LIBRARIES.into_iter()
    }

    /// Environment variable that configures libfiu.
    pub(super) fn environment(&self) -> (&'static str, PathBuf) {
        ("FIU_CTRL_FIFO", self.pipes.clone())
    }

    /// Makes every later fsync of the process fail.
    ///
    /// # Errors
    /// If `fiu-ctrl` fails.
    pub(super) fn fail_flushes(&self, process: Pid) -> io::Result<()> {
        self.order(process, NO_FLUSH)
    }

    /// Enables or disables short writes.
    ///
    /// # Errors
    /// If `fiu-ctrl` fails.
    pub(super) fn shorten_writes(&self, process: Pid, short: bool) -> io::Result<()> {
        self.order(process, if short { SHORT_WRITES } else { WHOLE_WRITES })
    }

    fn order(&self, process: Pid, order: &str) -> io::Result<()> {
        let ordered = Command::new("fiu-ctrl")
            .arg("-f")
            .arg(&self.pipes)
            .args(["-c", order, &process.as_raw_nonzero().to_string()])
            .stdin(Stdio::null())
            .output()?;
        // fiu-ctrl prints errors to stdout and still exits with 0.
        if ordered.status.success() && ordered.stdout.is_empty() {
            return Ok(());
        }
        let said = String::from_utf8_lossy(&ordered.stdout);
        Err(io::Error::other(format!("fiu-ctrl: {}: {}", ordered.status, said.trim())))
    }
}

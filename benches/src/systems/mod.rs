//! Launchers and clients for the benchmarked systems.

pub mod bare_quorum;
mod calls;
mod delay;
pub mod etcd;
pub mod null;
pub mod null_call;
mod ports;
pub mod postgres;
mod postgres_places;
pub mod redis;
pub mod seatgrid;
mod server;

use std::io;
use std::path::{Path, PathBuf};

use thiserror::Error;

pub use self::delay::measure_round_trip;

/// Why a system is not measured.
#[derive(Debug, Error)]
pub enum Missing {
    /// A required program is not installed.
    #[error("{program} is not installed (Debian: apt install {package})")]
    NotInstalled {
        /// The program.
        program: &'static str,
        /// The Debian package that provides it.
        package: &'static str,
    },
    /// It could not be started, or did not answer in time.
    #[error("{program} did not start: {why}")]
    NotStarted {
        /// The program.
        program: &'static str,
        /// The underlying error.
        why: io::Error,
    },
}

/// Finds a program of a Debian package.
fn installed(program: &'static str, package: &'static str) -> Result<PathBuf, Missing> {
    on_path(program).into_iter().next().ok_or(Missing::NotInstalled { program, package })
}

/// Every installed program of this name, in search order.
fn on_path(program: &str) -> Vec<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain([PathBuf::from("/usr/sbin")]);
    folders.map(|folder| folder.join(program)).filter(|path| is_program(path)).collect()
}

fn is_program(path: &Path) -> bool {
    path.metadata().is_ok_and(|meta| meta.is_file())
}

/// The first line of a program's `--version` output.
fn version(program: &Path) -> String {
    let output = std::process::Command::new(program).arg("--version").output();
    let text = output.map(|output| output.stdout).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    text.lines().next().unwrap_or("unknown version").trim().to_owned()
}

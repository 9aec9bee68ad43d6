//! Finds the `seatgrid` command for the steps of an operator.

use std::path::{Path, PathBuf};

/// The `seatgrid` command line, and the directory of the run.
pub(super) struct CommandLine {
    pub(super) program: PathBuf,
    pub(super) dir: PathBuf,
}

impl CommandLine {
    /// The harness can run nodes itself, but the other commands need the `seatgrid` binary. That is
    /// beside the harness, or on `PATH`.
    pub(super) fn new(node_program: &Path, dir: &Path) -> Self {
        let is_harness = std::env::current_exe().is_ok_and(|own| own == node_program);
        let beside = node_program.with_file_name("seatgrid");
        let program = if !is_harness {
            node_program.to_owned()
        } else if beside.is_file() {
            beside
        } else {
            PathBuf::from("seatgrid")
        };
        Self { program, dir: dir.to_owned() }
    }
}

//! What a run needs besides its plan.

use std::path::PathBuf;

use mutants::ProcessMutant;

/// What to run a plan on.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The `seatgrid` binary.
    pub binary: PathBuf,
    /// A bug to plant in all its processes. Needs a debug binary or the feature `mutants`.
    pub mutant: Option<ProcessMutant>,
    /// Use SQLite even if PostgreSQL is installed.
    pub sqlite: bool,
}

impl Options {
    /// The defaults for a `seatgrid` binary.
    #[must_use]
    pub fn new(binary: PathBuf) -> Self {
        Self { binary, mutant: None, sqlite: false }
    }
}

//! One module per subcommand, plus shared output formatting.

mod changes;
mod known;
pub(crate) mod mutants;
pub(crate) mod node;
mod page;
pub(crate) mod plans;
mod rules_table;
pub(crate) mod run;
pub(crate) mod service;
pub(crate) mod shop;
pub(crate) mod sim;
pub(crate) mod verify;
mod wording;

/// Exit codes.
pub(crate) mod exit {
    use std::process::ExitCode;

    use seatgrid_chaos::real::Verdict;

    /// A check failed.
    pub(crate) const VIOLATED: u8 = 1;
    /// Bad argument or plan, or the cluster did not start.
    pub(crate) const USAGE: u8 = 2;
    /// Inconclusive: a fault did not fire, the load was too low, or a search hit its limit.
    pub(crate) const INVALID: u8 = 3;

    pub(crate) fn of(verdict: Verdict) -> ExitCode {
        match verdict {
            Verdict::Passed => ExitCode::SUCCESS,
            Verdict::Violated => ExitCode::from(VIOLATED),
            Verdict::Invalid => ExitCode::from(INVALID),
        }
    }
}

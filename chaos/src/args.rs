//! The command line.

use clap::{Parser, Subcommand};

use crate::commands;

/// Inject faults into a Seatgrid cluster and check its guarantees.
#[derive(Debug, Parser)]
#[command(name = "seatgrid-chaos", version, about)]
pub(crate) struct Args {
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Simulate a cluster deterministically from a seed, in one thread and in virtual time.
    #[command(
        after_help = "Exit codes: 0 passed, 1 violation, 2 bad argument or plan, 3 inconclusive \
            (faults did not fire under load, or a search hit its limit)."
    )]
    Sim(commands::sim::Args),
    /// Enable each planted bug (mutant) and check that the simulation detects it.
    #[command(after_help = "Exit codes: 0 all detected, 1 at least one missed, 2 bad argument.")]
    Mutants(commands::mutants::Args),
    /// Run a fault plan against real node processes under load.
    #[command(
        after_help = "Exit codes: 0 passed, 1 violation, 2 bad argument or plan, 3 inconclusive \
            (a fault did not fire, or the load was too low)."
    )]
    Run(commands::run::Args),
    /// Run a fault plan against a whole shop: nodes, edges, database and payment provider.
    #[command(
        after_help = "Exit codes: 0 passed, 1 violation, 2 bad argument or plan, or the shop did \
            not start, 3 inconclusive (a fault did not fire)."
    )]
    Shop(commands::shop::Args),
    /// Test your own booking service under faults, and compare its orders with the cluster.
    #[command(
        after_help = "Exit codes: 0 passed, 1 finding, 2 bad file, or a command failed, hung or \
            printed bad output, 3 inconclusive (nothing was sold, or a fault did not strike)."
    )]
    Service(commands::service::Args),
    /// Check histories recorded by `run`, `seatgrid load` or your own system.
    #[command(
        after_help = "Exit codes: 0 consistent, 1 contradiction, 2 bad argument or input line, 3 undecided."
    )]
    Verify(commands::verify::Args),
    /// List the built-in plans and what each one tests.
    Plans(commands::plans::Args),
    /// Run one node, like `seatgrid node`. Used internally by `run`.
    #[command(hide = true)]
    Node(commands::node::Args),
}

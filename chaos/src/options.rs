//! Options that several subcommands share.

use clap::ValueEnum;
use raft::mutant::Mutant;

/// Exclusive upper bound for seeds; plan files cannot store larger numbers.
pub(crate) const SEEDS_END: u64 = 1 << 53;

/// Parses a mutant name.
pub(crate) fn mutant(name: &str) -> Result<Mutant, String> {
    let names = || Mutant::ALL.iter().map(|mutant| mutant.name()).collect::<Vec<_>>().join(", ");
    Mutant::named(name).ok_or_else(|| format!("expected one of {}", names()))
}

/// Output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    /// Human-readable text.
    Text,
    /// Machine-readable JSON.
    Json,
}

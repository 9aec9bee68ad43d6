//! Options that several subcommands share.

use std::time::Duration;

use clap::ValueEnum;
use jiff::SignedDuration;
use raft::mutant::Mutant;

/// Exclusive upper bound for seeds; plan files cannot store larger numbers.
pub(crate) const SEEDS_END: u64 = 1 << 53;

/// Parses a mutant name.
pub(crate) fn mutant(name: &str) -> Result<Mutant, String> {
    let names = || Mutant::ALL.iter().map(|mutant| mutant.name()).collect::<Vec<_>>().join(", ");
    Mutant::named(name).ok_or_else(|| format!("expected one of {}", names()))
}

/// Parses a duration such as `90s`.
pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    let parsed = text.parse::<SignedDuration>().and_then(TryInto::try_into);
    parsed.map_err(|_| "expected a duration such as 90s, 30m or 2h")
}

/// Output format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    /// Human-readable text.
    Text,
    /// Machine-readable JSON.
    Json,
}

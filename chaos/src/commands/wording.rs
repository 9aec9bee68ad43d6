//! Text that the outputs of several subcommands share.

use std::fmt;
use std::path::Path;

use seatgrid_chaos::real::Verdict;

/// Maximum violations printed per run; all are counted.
const PRINTED: usize = 8;

/// Formats a count with a singular or plural noun.
pub(super) fn counted(count: u64, thing: &str) -> String {
    if count == 1 { format!("1 {thing}") } else { format!("{count} {thing}s") }
}

pub(super) fn name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Passed => "PASSED",
        Verdict::Invalid => "INVALID",
        Verdict::Violated => "VIOLATED",
    }
}

/// Ends the text of a run.
pub(super) fn write_problems(
    f: &mut fmt::Formatter<'_>,
    violations: &[impl fmt::Display],
    invalid: &[String],
    files: Option<&Path>,
) -> fmt::Result {
    for violation in violations.iter().take(PRINTED) {
        writeln!(f, "  violation:      {violation}")?;
    }
    if violations.len() > PRINTED {
        writeln!(f, "  violations      {} in total", violations.len())?;
    }
    for why in invalid {
        writeln!(f, "  invalid:        {why}")?;
    }
    if let Some(files) = files {
        writeln!(f, "  files           {}", files.display())?;
    }
    writeln!(f)
}

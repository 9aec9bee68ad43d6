//! Simulation output for HTML reports and history files.

use crate::report::ClusterEvents;
use crate::verify::{Contradiction, History, RuleReport};

/// Detailed record of one simulation. It is always collected and neither awaits nor draws random
/// numbers, so requesting it does not change the trace.
#[derive(Debug, Default)]
pub struct Recording {
    /// Faults and leaders, in virtual time.
    pub course: ClusterEvents,
    /// Client calls for numbered seats.
    pub history: History,
    /// Check and violation counts for each invariant.
    pub rules: Vec<RuleReport>,
    /// The first few violations, with their related calls.
    pub contradictions: Vec<Contradiction>,
}

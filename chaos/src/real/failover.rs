//! Failover time as observed by clients.

use serde::Serialize;

use super::history::Record;
use super::nemesis::Fired;
use crate::verify::call::{Kind, Outcome};

pub use crate::percentile::percentile;

/// Time from a fault on a shard's leader to the shard's next acknowledged hold.
#[derive(Clone, Debug, Serialize)]
pub struct Failover {
    /// The fault.
    pub fault: &'static str,
    /// The shard.
    pub shard: u32,
    /// When it began, in milliseconds after the run began.
    pub at_ms: u64,
    /// Duration in milliseconds; `None` if the shard never recovered.
    pub took_ms: Option<f64>,
}

/// All failovers of a run. Only holds requested after the fault count.
#[must_use]
pub fn failovers(fired: &[Fired], records: &[Record]) -> Vec<Failover> {
    let holds = || {
        let ok = |r: &&Record| r.kind == Kind::Hold && r.outcome == Outcome::Ok && !r.again;
        records.iter().filter(ok)
    };
    let of = |fired: &Fired| {
        let fault = fired.step.fault.name();
        let moments = fired.moments.clone().into_iter();
        moments
            .map(move |moment| {
                let after = |r: &&Record| r.shard == moment.shard && r.invoked_us >= moment.at_us;
                let first = holds().filter(after).map(|record| record.completed_us).min();
                let took_ms = first.map(|at| at.saturating_sub(moment.at_us) as f64 / 1_000.0);
                Failover { fault, shard: moment.shard, at_ms: moment.at_us / 1_000, took_ms }
            })
            .collect::<Vec<_>>()
    };
    fired.iter().flat_map(of).collect()
}

//! Simulation plans, as printed by `seatgrid-chaos sim --shrink`.
//!
//! Errors have a location or name a field. Accepted plans round-trip.

use chaos::sim::Plan;

use crate::Seed;

/// A small plan with every field.
const SMALL: &str = "\
seed = 1
faults_ms = 9000
nodes = 3
shards = 1
trips = 1
buyers = [\"herd\", \"group\"]
pause_ms = 60
copied = 0
heartbeat_ms = 25
mutant = \"forgets-a-leg\"
event = [{ at_ms = 5, fault = \"kill\", draw = 7 }]
[storage]
segment_bytes = 32768
cache_bytes = 65536
snapshot_after_bytes = 100000000
snapshot_step_ms = 40
passivate_after_ms = 60000
remember_bytes = 1048576
";

/// Reads a plan.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    match Plan::parse(text) {
        Ok(plan) => {
            let written = plan.to_toml();
            assert_eq!(Plan::parse(&written).as_ref(), Ok(&plan), "{written}");
        }
        Err(error) => {
            let mut fields = SMALL.lines().filter_map(|line| line.split_once(" = "));
            let named = fields.any(|(field, _)| error.message().contains(field));
            assert!(named || error.span().is_some(), "{error}");
        }
    }
}

/// A small plan, and two that were shrunk.
pub fn seeds() -> Vec<Seed> {
    let stopped = include_bytes!("../linked/fixtures/stopped-in-an-install.toml");
    let written = include_bytes!("../linked/fixtures/written-over-an-install.toml");
    vec![
        ("small", SMALL.into()),
        ("stopped-in-an-install", stopped.to_vec()),
        ("written-over-an-install", written.to_vec()),
    ]
}

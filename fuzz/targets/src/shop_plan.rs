//! Plan files for `seatgrid-chaos shop`.
//!
//! Errors have a valid line number. Every step of an accepted plan is valid when written out.

use std::path::Path;

use chaos::shop::Plan;

use crate::Seed;

/// Reads a plan.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let parse = |text: &str| Plan::parse(Path::new("plan.toml"), text);
    match parse(text) {
        Ok(plan) => {
            let steps = plan.schedule(7);
            let mut written = String::from("proves = ''\n");
            for step in &steps {
                let names = Vec::from_iter(step.faults.iter().map(|fault| fault.name()));
                written += &format!("[[step]]\nfaults = {names:?}\nfor_ms = {}\n", step.for_ms);
            }
            let again = parse(&written).unwrap_or_else(|error| panic!("{error}\n{written}"));
            assert_eq!(again.schedule(8), steps);
        }
        Err(error) => assert!(error.line <= text.split('\n').count(), "line {}", error.line),
    }
}

/// A plan with every key.
pub fn seeds() -> Vec<Seed> {
    let every_key = "proves = 'it sells'\nshards = 1\nbuyers = 2\npause_ms = 50\n\
        [[step]]\nfaults = ['dispute', 'kill-node']\nfor_ms = 900\n\
        [random]\nsteps = 20\nfaults = ['kill-edge', 'restore-database', 'late-events']\n";
    vec![("every-key", every_key.into())]
}

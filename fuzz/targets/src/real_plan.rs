//! Plan files for `seatgrid-chaos run`.
//!
//! Errors have a valid line number or name the missing key. An accepted plan round-trips with all
//! defaults written out, and its schedule fits its duration.

use std::path::Path;

use chaos::real::plan::PlanFile;
use toml::{Table, Value};

use crate::Seed;

/// Keys that the file nests in tables.
const TABLES: [(&str, &[&str]); 2] = [
    ("cluster", &["nodes", "shards", "snapshot_after_mib", "disk_mib", "fsync_delay_ms"]),
    ("load", &["trips", "seats", "legs", "blocked", "buyers", "arrivals_per_s", "min_holds_per_s"]),
];

/// Keys for which 0 means omitted.
const ZERO_IS_ABSENT: [&str; 6] =
    ["failover_within_ms", "every_ms", "delay_ms", "bytes_per_s", "jump_ms", "rate_percent"];

/// Reads a plan.
pub fn run(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let parse = |text| PlanFile::parse(Path::new("plan.toml"), text);
    match parse(text) {
        Ok(plan) => {
            let written = written(&plan);
            let again = parse(&written).unwrap_or_else(|error| panic!("{error}\n{written}"));
            assert_eq!(format!("{again:?}"), format!("{plan:?}"), "{written}");
            let PlanFile { plan, .. } = plan;
            let schedule = plan.schedule(7);
            assert!(schedule.is_sorted_by_key(|step| step.at_ms));
            assert!(schedule.iter().all(|step| step.at_ms <= plan.duration_s * 1_000));
        }
        Err(error) => {
            assert!(error.line <= text.split('\n').count(), "line {}", error.line);
            let names_it =
                error.reason.contains("missing field") || error.reason.contains("[[step]]");
            assert!(error.line > 0 || names_it, "{error}");
        }
    }
}

/// Serialises a plan with explicit defaults.
fn written(plan: &PlanFile) -> String {
    let mut file = Table::try_from(plan).expect("a plan is a table");
    for (name, keys) in TABLES {
        let moved = keys.iter().filter_map(|&key| Some((key.to_owned(), file.remove(key)?)));
        let table = Value::Table(moved.collect());
        file.insert(name.to_owned(), table);
    }
    let mut steps = file.remove("steps").expect("`steps` is always serialised");
    let told = |table: &mut Table| {
        table.retain(|key, value| *value != Value::Integer(0) || !ZERO_IS_ABSENT.contains(&key));
    };
    steps.as_array_mut().into_iter().flatten().filter_map(Value::as_table_mut).for_each(told);
    told(&mut file);
    file.insert("step".to_owned(), steps);
    file.to_string()
}

/// Two built-in plans, and one with every key.
pub fn seeds() -> Vec<Seed> {
    let every_key = "proves = \"it holds\"\nduration_s = 10\nfailover_within_ms = 4000\n\
        [cluster]\nnodes = 5\nshards = 2\nsnapshot_after_mib = 1\ndisk_mib = 64\n\
        [load]\ntrips = 3\nseats = 40\nlegs = 2\nblocked = 9\nbuyers = 100\narrivals_per_s = 50\n\
        min_holds_per_s = 5\n[[step]]\nat_ms = 3000\nfault = \"flap\"\ntarget = \"node 4\"\n\
        for_ms = 900\nevery_ms = 250\ndelay_ms = 40\nbytes_per_s = 4000\nper_mille = 300\n\
        jump_ms = -3600000\nrate_percent = 300\n[random]\nfaults = [\"kill\", \"pause\"]\ntarget = \"follower\"\n\
        every_ms = [1200, 2200]\nfor_ms = [200, 1800]\n";
    let random = include_bytes!("../linked/plans/anything-at-any-time.toml");
    let clocks = include_bytes!("../linked/plans/leader-whose-clock-jumps.toml");
    vec![
        ("every-key", every_key.into()),
        ("anything-at-any-time", random.to_vec()),
        ("leader-whose-clock-jumps", clocks.to_vec()),
    ]
}

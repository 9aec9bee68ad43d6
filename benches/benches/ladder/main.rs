//! Measures the cost of a hold layer by layer. Each stage adds one layer and runs the same workload
//! in batches of 256, so the difference between stages is that layer's cost.
//!
//! Run `SEATGRID=target/release/seatgrid cargo bench -p seatgrid-benches --bench ladder`. The last
//! stage starts three processes of that binary and is skipped if `SEATGRID` is unset.

mod processes;
mod report;
mod stages;
mod work;

use std::path::PathBuf;

use criterion::{Criterion, Throughput};

use processes::Processes;
use stages::{Maps, Replicas, Sequencer, Stage, Trips};
use work::Work;

/// The allocator of the node.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Stage names, innermost first.
const STAGES: [&str; 7] = [
    "1 seat map",
    "2 trips of a follower",
    "3 sequencer of a leader",
    "4 log with flush",
    "5 Raft, one replica",
    "6 three replicas in this process",
    "7 three processes over gRPC",
];

fn stage(number: usize) -> Option<Box<dyn Stage>> {
    Some(match number {
        0 => Box::new(Maps::new()),
        1 => Box::new(Trips::start()),
        2 => Box::new(Sequencer::start()),
        3 => Box::new(Sequencer::with_log()),
        4 => Box::new(Replicas::start(1)),
        5 => Box::new(Replicas::start(3)),
        _ => Box::new(Processes::start(&PathBuf::from(std::env::var_os("SEATGRID")?))),
    })
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    let mut group = criterion.benchmark_group(report::GROUP);
    group.throughput(Throughput::Elements(1));
    for (number, name) in STAGES.iter().enumerate() {
        // Built lazily, since a name filter may skip the stage.
        let mut made = None;
        if number + 1 == STAGES.len() && std::env::var_os("SEATGRID").is_none() {
            continue;
        }
        group.bench_function(*name, |bencher| {
            let make = || Some((stage(number)?, Work::new()));
            let (stage, work) = made.get_or_insert_with(|| make().expect("SEATGRID is set"));
            bencher.iter_custom(|holds| stage.holds(work, holds));
        });
    }
    group.finish();
    criterion.final_summary();
    report::print(&STAGES);
}

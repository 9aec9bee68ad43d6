//! The last stage: three processes, called through the SDK.

use std::path::Path;
use std::time::{Duration, Instant};

use actors::ids::TripId;
use actors::seat_map::Command;
use seatgrid_benches::lane::{Answer, Lane as _};
use seatgrid_benches::systems::seatgrid::{PipelineLane, Seatgrid};
use seatgrid_benches::workload::{RequestGenerator, Workload};
use tokio::runtime::Runtime;

use crate::stages::Stage;
use crate::work::{BATCH, SEATS, TRIPS, Work};

/// Memory reserved per node, more than the workload needs.
const RESERVE_MIB: u32 = 512;

/// Longer than the benchmark, so that no trip is evicted.
const PASSIVATE_AFTER_S: u32 = 3_600;

/// A cluster and its remaining requests.
pub(crate) struct Processes {
    runtime: Runtime,
    cluster: Seatgrid,
    selling: Option<(PipelineLane, RequestGenerator)>,
    seed: u64,
}

fn workload() -> Workload {
    Workload { trips: TRIPS, seats: SEATS, ..Workload::spread(1) }
}

impl Processes {
    /// Starts three nodes of a program.
    pub(crate) fn start(program: &Path) -> Self {
        let runtime = Runtime::new().expect("a runtime starts");
        let cluster = runtime.block_on(Seatgrid::start(program, 1, RESERVE_MIB, PASSIVATE_AFTER_S));
        let cluster = cluster.expect("three nodes start");
        Self { runtime, cluster, selling: None, seed: 0 }
    }

    /// Times one batch of holds, limited by the remaining inventory.
    fn some(&mut self, count: u64) -> (u64, Duration) {
        let Some((lane, requests)) = &mut self.selling else { return (0, Duration::ZERO) };
        let requests: Vec<_> = requests.take(BATCH.min(count as usize)).collect();
        let mut answers = Vec::new();
        let begun = Instant::now();
        for (token, ask) in (0..).zip(&requests) {
            lane.ask(ask, token);
        }
        while answers.len() < requests.len() {
            self.runtime.block_on(lane.answers(&mut answers)).expect("the nodes answer");
        }
        let time = begun.elapsed();
        assert!(answers.iter().all(|(_, answer)| *answer == Answer::Held), "a seat is taken");
        (requests.len() as u64, time)
    }

    /// Opens a fresh set of trips.
    fn refill(&mut self) {
        self.seed += 1;
        let depth = BATCH as u32;
        let lanes = self.runtime.block_on(async {
            self.cluster.fill(&workload()).await?;
            self.cluster.lanes(1, depth).await
        });
        let lane = lanes.expect("the nodes answer").pop().expect("one was asked for");
        self.selling = Some((lane, RequestGenerator::new(workload(), (0, 1), self.seed)));
    }
}

impl Stage for Processes {
    fn run(&mut self, _: Vec<(TripId, Command)>) -> Duration {
        unreachable!("it asks for holds of its own")
    }

    fn holds(&mut self, _: &mut Work, mut count: u64) -> Duration {
        let mut time = Duration::ZERO;
        while count > 0 {
            let (held, took) = self.some(count);
            if held == 0 {
                self.refill();
            }
            count -= held;
            time += took;
        }
        time
    }
}

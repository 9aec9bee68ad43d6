//! Runs trials against the compared systems. Each system gets one trial per round, so background
//! noise affects them all alike.

mod driver;
mod sale;
mod start;

use std::io;
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};

pub use self::driver::Driver;
pub use self::start::Setup;
use crate::cost::{self, Cost, CpuTicks};
use crate::lane::Lane;
use crate::load_driver::{self, LoadDriver, Measured};
use crate::sampler::{Sample, Sampler};
use crate::system::Caller;
use crate::systems::bare_quorum::BareQuorum;
use crate::systems::etcd::{Etcd, Leases};
use crate::systems::null::Null;
use crate::systems::null_call::NullCall;
use crate::systems::postgres::{Postgres, SqlStrategy};
use crate::systems::redis::{Redis, RedisQuorum, RedisStrategy};
use crate::systems::seatgrid::{Seatgrid, Upkeep};
use crate::workload::{Kind, Workload};

/// Client concurrency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Load {
    /// Connections.
    pub lanes: u32,
    /// Maximum in-flight requests per connection.
    pub depth: u32,
}

impl Load {
    /// Maximum in-flight requests over all connections.
    #[must_use]
    pub fn outstanding(self) -> u64 {
        u64::from(self.lanes) * u64::from(self.depth)
    }
}

/// The result of one trial.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Trial {
    /// Zero-based round. Only trials of the same round are compared.
    pub round: u32,
    /// Replies per second, including refusals.
    pub per_second: f64,
    /// Granted holds.
    pub held: u64,
    /// Holds refused because a seat was taken.
    #[serde(default)]
    pub taken: u64,
    /// Successful confirms and releases.
    #[serde(default)]
    pub ended: u64,
    /// Failed requests.
    pub failed: u64,
    /// Granted holds, including the warm-up.
    #[serde(default)]
    pub granted: u64,
    /// The median latency, in microseconds.
    pub p50_us: f64,
    /// The 99th percentile, in microseconds.
    pub p99_us: f64,
    /// The 99.9th percentile, in microseconds.
    pub p999_us: f64,
    /// Server CPU time per reply.
    pub server_us: f64,
    /// Client CPU time per reply.
    pub client_us: f64,
    /// Server memory at the end.
    pub server_bytes: u64,
    /// Server memory before trips were opened.
    #[serde(default)]
    pub empty_bytes: u64,
    /// Server memory after trips were opened, before any request.
    #[serde(default)]
    pub opened_bytes: u64,
    /// Server memory after the idle period, or 0 if there was none.
    #[serde(default)]
    pub asked_bytes: u64,
    /// CPU steal as a fraction of all CPU time, including the warm-up. Absent in older files.
    #[serde(default)]
    pub stolen: Option<f64>,
    /// Per-interval measurements, if requested.
    #[serde(default)]
    pub slices: Vec<Slice>,
    /// Seatgrid's background work, including the warm-up. Recorded only for sliced trials.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upkeep: Option<Upkeep>,
    /// Start and end of each measured pass, in Unix seconds.
    #[serde(default)]
    pub spans: Vec<(f64, f64)>,
}

/// One time interval of a trial.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Slice {
    /// End time, relative to the end of the warm-up.
    pub end_s: f64,
    /// Replies per second.
    pub per_second: f64,
    /// The median latency, in microseconds.
    pub p50_us: f64,
    /// The 99th percentile, in microseconds.
    pub p99_us: f64,
    /// The 99.9th percentile, in microseconds.
    #[serde(default)]
    pub p999_us: f64,
    /// Server memory at the end of the interval.
    pub server_bytes: u64,
    /// Server disk usage at the end of the interval.
    pub disk_bytes: u64,
    /// As [`Trial::stolen`].
    #[serde(default)]
    pub stolen: Option<f64>,
}

/// Maximum number of inventories sold in one trial.
const MAX_PASSES: u32 = 8;

/// Resource usage before and after a pass.
type Costs = (Cost, Cost);

/// A started system and its client settings.
enum Running {
    Seatgrid(Box<Seatgrid>, Caller),
    Redis(Redis, RedisStrategy, bool),
    RedisQuorum(RedisQuorum),
    Postgres(Postgres, SqlStrategy),
    Etcd(Etcd, Leases),
    Null(Null),
    NullCall(NullCall),
    BareQuorum(BareQuorum),
}

/// A running system under test.
pub struct Target {
    running: Running,
}

impl Target {
    /// Runs one trial on a fresh inventory. If that sells out early, the trial continues on
    /// another.
    ///
    /// # Errors
    /// When a connection breaks.
    pub async fn run_trial(&mut self, lanes: u32, driver: LoadDriver) -> io::Result<Trial> {
        let workload = match self.running {
            // Null servers never sell out, so they get the endless workload.
            Running::Null(_) | Running::NullCall(_) | Running::BareQuorum(_) => {
                Workload::hot(driver.workload.per_hold)
            }
            Running::Seatgrid(_, Caller::Batch(run)) => Workload { run, ..driver.workload },
            _ => driver.workload,
        };
        let driver = LoadDriver { workload, ..driver };
        let empty = cost::of_trees(&self.processes());
        let mut all = self.pass(lanes, &driver).await?;
        let needs_another_pass = |all: &Pass| {
            let rest = driver.duration.saturating_sub(all.measured.time);
            all.measured.sold_out && driver.is_unsliced_closed_loop() && rest > driver.duration / 10
        };
        for _ in 1..MAX_PASSES {
            if !needs_another_pass(&all) {
                break;
            }
            all.append(self.pass(lanes, &driver).await?);
        }
        Ok(Trial { empty_bytes: empty.resident_bytes, ..all.trial(&driver) })
    }

    /// Loads a fresh inventory and runs the load against it.
    async fn pass(&mut self, count: u32, driver: &LoadDriver) -> io::Result<Pass> {
        let workload = &driver.workload;
        match &mut self.running {
            Running::Seatgrid(seatgrid, _) => seatgrid.fill(workload).await?,
            Running::Redis(redis, ..) => redis.empty().await?,
            Running::RedisQuorum(redis) => redis.empty().await?,
            Running::Postgres(postgres, _) => postgres.fill(workload).await?,
            Running::Etcd(etcd, _) => etcd.empty().await?,
            Running::Null(_) | Running::NullCall(_) | Running::BareQuorum(_) => {
                return self.connect_and_measure(count, driver).await;
            }
        }
        let opened_bytes = cost::of_trees(&self.processes()).resident_bytes;
        if !driver.rest.is_zero() {
            if let Running::Seatgrid(seatgrid, _) = &self.running {
                seatgrid.write_snapshots().await?;
            }
            tokio::time::sleep(driver.rest).await;
        }
        if workload.kind == Kind::Hot {
            // Sell out first, so that only refusals are measured even on a slow system.
            self.connect_and_measure(count, &driver.selling_out()).await?;
        }
        Ok(Pass { opened_bytes, ..self.connect_and_measure(count, driver).await? })
    }

    /// Connects `count` lanes and runs the load.
    async fn connect_and_measure(&self, count: u32, driver: &LoadDriver) -> io::Result<Pass> {
        let workload = &driver.workload;
        let depth = driver.depth;
        match &self.running {
            Running::Seatgrid(seatgrid, Caller::Sdk) => {
                self.measure(driver, seatgrid.sdk_lanes(count, depth).await?).await
            }
            Running::Seatgrid(seatgrid, Caller::Http) => {
                self.measure(driver, connect_lanes(count, || seatgrid.http_lane(depth)).await?)
                    .await
            }
            Running::Seatgrid(seatgrid, Caller::Pipeline) => {
                self.measure(driver, seatgrid.lanes(count, depth).await?).await
            }
            Running::Seatgrid(seatgrid, Caller::Batch(size)) => {
                self.measure(driver, seatgrid.batch_lanes(count, depth, *size).await?).await
            }
            Running::Seatgrid(seatgrid, Caller::Unary) => {
                self.measure(driver, seatgrid.unary_lanes(count).await?).await
            }
            Running::Redis(redis, asking, wait) => {
                self.measure(driver, connect_lanes(count, || redis.lane(*asking, *wait)).await?)
                    .await
            }
            Running::RedisQuorum(redis) => self.measure(driver, redis.lanes(count).await?).await,
            Running::Postgres(postgres, way) => {
                self.measure(driver, connect_lanes(count, || postgres.lane(*way, workload)).await?)
                    .await
            }
            Running::Etcd(etcd, leases) => {
                self.measure(driver, connect_lanes(count, || etcd.lane(*leases)).await?).await
            }
            Running::Null(null) => {
                self.measure(driver, connect_lanes(count, || null.lane()).await?).await
            }
            Running::BareQuorum(quorum) if count == 1 => {
                self.measure(driver, vec![quorum.lane().await?]).await
            }
            Running::BareQuorum(_) => Err(io::Error::other("the null quorum takes one lane")),
            Running::NullCall(null) => {
                self.measure(driver, connect_lanes(count, || null.lane()).await?).await
            }
        }
    }

    /// Measures the load over connected lanes, so that connection setup is excluded.
    async fn measure<L: Lane>(&self, driver: &LoadDriver, lanes: Vec<L>) -> io::Result<Pass> {
        let processes = self.processes();
        let requests = driver.generators(lanes.len() as u32);
        let upkeep_before = self.upkeep(driver).await?;
        let from_unix_s = unix_s() + driver.warmup.as_secs_f64();
        let server = cost::of_trees(&processes);
        let client = cost::own();
        let before = CpuTicks::now();
        let sampler = driver.slice.map(|slice| {
            let intervals = std::iter::once(driver.warmup + slice).chain(std::iter::repeat(slice));
            Sampler::start(processes.clone(), self.folders(), intervals)
        });
        // Keep the lanes open until resource usage has been read.
        let (measured, _lanes) = driver.run_with(lanes, requests).await?;
        let processors = (before, CpuTicks::now().since(before));
        let client = (client, cost::own());
        let server = (server, cost::of_trees(&processes));
        let samples = sampler.map(Sampler::end).unwrap_or_default();
        let spans = vec![(from_unix_s, from_unix_s + measured.time.as_secs_f64())];
        let opened_bytes = server.0.resident_bytes;
        let upkeep = self.upkeep(driver).await?.zip(upkeep_before);
        let upkeep = upkeep.map(|(after, before)| after.since(before));
        Ok(Pass { opened_bytes, measured, server, client, processors, samples, upkeep, spans })
    }

    /// Reads Seatgrid's background work counters if the trial is sliced.
    async fn upkeep(&self, driver: &LoadDriver) -> io::Result<Option<Upkeep>> {
        match (&self.running, driver.slice) {
            (Running::Seatgrid(seatgrid, _), Some(_)) => seatgrid.upkeep().await.map(Some),
            _ => Ok(None),
        }
    }

    /// The version string of a third-party system.
    #[must_use]
    pub fn version(&self) -> Option<&str> {
        match &self.running {
            Running::Redis(redis, ..) => Some(redis.version()),
            Running::RedisQuorum(redis) => Some(redis.version()),
            Running::Postgres(postgres, _) => Some(postgres.version()),
            Running::Etcd(etcd, _) => Some(etcd.version()),
            Running::Seatgrid(..)
            | Running::Null(_)
            | Running::NullCall(_)
            | Running::BareQuorum(_) => None,
        }
    }

    fn folders(&self) -> Vec<PathBuf> {
        match &self.running {
            Running::Seatgrid(seatgrid, _) => seatgrid.folders(),
            Running::Redis(redis, ..) => redis.folders(),
            Running::RedisQuorum(redis) => redis.folders(),
            Running::Postgres(postgres, _) => postgres.folders(),
            Running::Etcd(etcd, _) => etcd.folders(),
            Running::BareQuorum(quorum) => quorum.folders(),
            Running::Null(_) | Running::NullCall(_) => Vec::new(),
        }
    }

    fn processes(&self) -> Vec<u32> {
        match &self.running {
            Running::Seatgrid(seatgrid, _) => seatgrid.processes(),
            Running::Redis(redis, ..) => redis.processes(),
            Running::RedisQuorum(redis) => redis.processes(),
            Running::Postgres(postgres, _) => postgres.processes(),
            Running::Etcd(etcd, _) => etcd.processes(),
            Running::BareQuorum(quorum) => quorum.processes(),
            Running::Null(null) => null.processes(),
            Running::NullCall(null) => null.processes(),
        }
    }
}

/// Connects `count` lanes in sequence.
async fn connect_lanes<L, F: Future<Output = io::Result<L>>>(
    count: u32,
    connect: impl Fn() -> F,
) -> io::Result<Vec<L>> {
    let mut lanes = Vec::new();
    for _ in 0..count {
        lanes.push(connect().await?);
    }
    Ok(lanes)
}

/// The measurements for one inventory.
struct Pass {
    opened_bytes: u64,
    measured: Measured,
    server: Costs,
    client: Costs,
    /// CPU ticks at the start, and those elapsed during the pass.
    processors: (CpuTicks, CpuTicks),
    samples: Vec<Sample>,
    upkeep: Option<Upkeep>,
    spans: Vec<(f64, f64)>,
}

impl Pass {
    /// Merges a later pass.
    fn append(&mut self, later: Self) {
        self.measured.append(&later.measured);
        for (all, later) in [(&mut self.server, later.server), (&mut self.client, later.client)] {
            let spent = later.1.processor.saturating_sub(later.0.processor);
            all.1 = Cost { processor: all.1.processor + spent, ..later.1 };
        }
        self.processors.1 = self.processors.1.and(later.processors.1);
        self.spans.extend(later.spans);
    }

    fn trial(self, driver: &LoadDriver) -> Trial {
        let Self { opened_bytes, measured, server, client, processors, samples, upkeep, spans } =
            self;
        let answers = measured.in_all.max(1) as f64;
        let each = |(before, after): Costs| {
            after.processor.saturating_sub(before.processor).as_secs_f64() * 1e6 / answers
        };
        let us = |quantile| measured.latency(quantile).as_secs_f64() * 1e6;
        Trial {
            // The caller sets the round.
            round: 0,
            per_second: measured.per_second(),
            held: measured.held,
            taken: measured.taken,
            ended: measured.ended,
            failed: measured.failed,
            granted: measured.held_in_all,
            p50_us: us(0.5),
            p99_us: us(0.99),
            p999_us: us(0.999),
            server_us: each(server),
            client_us: each(client),
            empty_bytes: 0,
            opened_bytes,
            asked_bytes: if driver.rest.is_zero() { 0 } else { server.0.resident_bytes },
            server_bytes: server.1.resident_bytes,
            stolen: Some(processors.1.stolen()),
            slices: slices(driver, &measured, processors.0, &samples),
            upkeep,
            spans,
        }
    }
}

/// The current Unix time in seconds.
fn unix_s() -> f64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64()
}

/// Joins each complete interval with the resource sample taken at its end.
fn slices(
    driver: &LoadDriver,
    measured: &Measured,
    mut before: CpuTicks,
    samples: &[Sample],
) -> Vec<Slice> {
    let length = driver.slice.unwrap_or_default().as_secs_f64();
    let whole = (measured.time.as_secs_f64() / length.max(f64::MIN_POSITIVE) + 0.01) as usize;
    let pairs = (1_u32..).zip(measured.slices.iter().zip(samples)).take(whole);
    let slice = |(number, (slice, sample)): (u32, (&load_driver::Slice, &Sample))| {
        let us = |quantile| slice.latency_ns.value_at_quantile(quantile) as f64 / 1e3;
        let until = std::mem::replace(&mut before, sample.processors);
        Slice {
            end_s: f64::from(number) * length,
            per_second: slice.answered as f64 / length,
            p50_us: us(0.5),
            p99_us: us(0.99),
            p999_us: us(0.999),
            server_bytes: sample.resident_bytes,
            disk_bytes: sample.disk_bytes,
            stolen: Some(sample.processors.since(until).stolen()),
        }
    };
    pairs.map(slice).collect()
}

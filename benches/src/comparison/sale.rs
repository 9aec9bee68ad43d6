//! Runs one trial of the steady-state sale, with its snapshots and the servers' counters.

use std::io;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout_at};

use super::{Running, Target};
use crate::cost::{self, Cost, CpuTicks};
use crate::sale::{Buyers, SaleTrial};
use crate::seller::Seller;
use crate::system::Caller;
use crate::systems::seatgrid::Upkeep;
use crate::workload::Workload;

/// Time between requested snapshots. The systems' own triggers depend on the volume of their logs,
/// so a trial could miss them.
const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(60);

/// How long to wait after a trial for the last abandoned holds to expire.
const EXPIRY_TIMEOUT: Duration = Duration::from_secs(15);
const EXPIRY_POLL: Duration = Duration::from_millis(250);

impl Target {
    /// Runs the [sale](crate::sale) on `trips` fresh trips of `seats` seats, with `rate` buyers per
    /// second.
    ///
    /// # Errors
    /// If the system does not support the sale, or its setup fails.
    pub async fn run_sale(
        &mut self,
        (trips, seats): (u32, u32),
        rate: f64,
        duration: Duration,
    ) -> io::Result<SaleTrial> {
        let inventory = Workload { trips, seats, ..Workload::spread(1) };
        let processes = self.processes();
        let sale = Sale { inventory, rate, duration, processes };
        match &mut self.running {
            Running::Seatgrid(seatgrid, Caller::Sdk) => {
                seatgrid.fill(&inventory).await?;
                let seller = seatgrid.seller().await?;
                sale.run(seller, || seatgrid.write_snapshots(), || seatgrid.upkeep()).await
            }
            Running::RedisQuorum(redis) => {
                redis.empty().await?;
                sale.run(redis.client().await?, || redis.write_snapshots(), || redis.upkeep()).await
            }
            _ => Err(io::Error::other("this system does not support the sale")),
        }
    }
}

struct Sale {
    inventory: Workload,
    rate: f64,
    duration: Duration,
    processes: Vec<u32>,
}

impl Sale {
    async fn run(
        &self,
        seller: impl Seller,
        write_snapshots: impl AsyncFn() -> io::Result<()>,
        upkeep: impl AsyncFn() -> io::Result<Upkeep>,
    ) -> io::Result<SaleTrial> {
        let buyers = Buyers::prepare(seller, self.inventory).await?;
        let before = upkeep().await?;
        let (server, client, ticks) =
            (cost::of_trees(&self.processes), cost::own(), CpuTicks::now());
        let ended_early = Notify::new();
        let selling = async {
            let trial = tokio::spawn(buyers.arrive(self.rate, self.duration)).await?;
            if trial.overloaded {
                ended_early.notify_one();
            }
            io::Result::Ok(trial)
        };
        let snapshots = async {
            let (start, mut failed) = (Instant::now(), 0);
            let mut at = SNAPSHOT_INTERVAL.min(self.duration) / 2;
            while at < self.duration
                && timeout_at(start + at, ended_early.notified()).await.is_err()
            {
                // Overload can fail the request, which must not end a search.
                failed += u64::from(write_snapshots().await.is_err());
                at += SNAPSHOT_INTERVAL;
            }
            failed
        };
        let (trial, failed_snapshots) = tokio::join!(selling, snapshots);
        let mut trial = trial?;
        trial.failed += failed_snapshots;
        let per_buyer = |before: Cost, after: Cost| {
            let spent = after.processor.saturating_sub(before.processor);
            spent.as_secs_f64() * 1e6 / trial.buyers.max(1) as f64
        };
        trial.server_us = per_buyer(server, cost::of_trees(&self.processes));
        trial.client_us = per_buyer(client, cost::own());
        trial.stolen = CpuTicks::now().since(ticks).stolen();
        let deadline = Instant::now() + EXPIRY_TIMEOUT;
        loop {
            let Upkeep { snapshots, expired_holds: expired, .. } = upkeep().await?.since(before);
            if expired >= trial.abandoned || Instant::now() >= deadline {
                return Ok(SaleTrial { snapshots, expired, ..trial });
            }
            sleep(EXPIRY_POLL).await;
        }
    }
}

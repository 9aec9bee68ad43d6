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

/// Time between the requested snapshots of one server. The systems' own triggers depend on the
/// volume of their logs, so a trial could miss them.
const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(60);

/// The servers take turns, as the nodes of a real cluster do.
const SERVERS: u32 = 3;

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
                sale.run(seller, |node| seatgrid.write_snapshot(node), || seatgrid.upkeep()).await
            }
            Running::RedisQuorum(redis) => {
                redis.empty().await?;
                let seller = redis.client().await?;
                sale.run(seller, |server| redis.write_snapshot(server), || redis.upkeep()).await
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
        write_snapshot: impl AsyncFn(usize) -> io::Result<()>,
        upkeep: impl AsyncFn() -> io::Result<Upkeep>,
    ) -> io::Result<SaleTrial> {
        let buyers = Buyers::prepare(seller, self.inventory).await?;
        let before = upkeep().await?;
        let server = cost::of_trees(&self.processes);
        let client = cost::own();
        let ticks = CpuTicks::now();
        let ended_early = Notify::new();
        let selling = async {
            let trial = tokio::spawn(buyers.arrive(self.rate, self.duration)).await?;
            if trial.overloaded {
                ended_early.notify_one();
            }
            io::Result::Ok(trial)
        };
        let snapshots = async {
            let start = Instant::now();
            let mut failed = 0;
            for (at, server) in snapshot_schedule(self.duration) {
                if timeout_at(start + at, ended_early.notified()).await.is_ok() {
                    break;
                }
                // Overload can fail the request, which must not end a search.
                failed += u64::from(write_snapshot(server).await.is_err());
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

/// When which server writes a snapshot. Each writes one even in a short trial.
fn snapshot_schedule(duration: Duration) -> impl Iterator<Item = (Duration, usize)> {
    let step = SNAPSHOT_INTERVAL.min(duration) / SERVERS;
    let turns = (0..).map(move |turn| (step / 2 + step * turn, (turn % SERVERS) as usize));
    turns.take_while(move |(at, _)| *at < duration)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_servers_write_their_snapshots_in_turn() {
        let of = |seconds| {
            let turns = snapshot_schedule(Duration::from_secs(seconds));
            Vec::from_iter(turns.map(|(at, server)| (at.as_secs(), server)))
        };
        assert_eq!(of(100), [(10, 0), (30, 1), (50, 2), (70, 0), (90, 1)]);
        assert_eq!(of(6), [(1, 0), (3, 1), (5, 2)]);
    }
}

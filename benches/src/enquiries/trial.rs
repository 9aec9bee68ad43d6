//! Compares enquiries on Seatgrid, on cached counts in Redis, and as a query on PostgreSQL.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{Client, Confirm, HoldBest};
use futures::future::{BoxFuture, OptionFuture, join_all};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use serde::Serialize;

use super::{ClusterEnquiries, Measured, Miss, Plan, Ride, Target, run};
use crate::comparison::Setup;
use crate::cost;
use crate::systems::postgres::Postgres;
use crate::systems::redis::{Persistence, Redis};
use crate::systems::seatgrid::{Launch, Seatgrid};
use crate::workload::Workload;

/// As many as a long-distance train has.
pub(crate) const LEGS: u16 = 14;

/// Bookings before the first trial, so that no system counts an empty trip.
const INITIAL_BOOKINGS_PER_TRIP: usize = 8;

/// The most bookings in flight.
const BOOKERS: usize = 64;

/// A system that answers enquiries.
#[derive(Clone, Copy, Debug)]
pub enum Subject {
    Seatgrid {
        shards: u32,
        passivate_after_s: u32,
        setup: Setup,
        max_staleness: Duration,
    },
    /// A key for each ride of each trip. A booking lowers only the count of its own ride.
    Redis,
    /// A row for each seat, with a bit for each leg.
    Postgres,
}

impl Subject {
    pub fn name(self) -> &'static str {
        match self {
            Self::Seatgrid { .. } => "Seatgrid",
            Self::Redis => "Redis, cached counts",
            Self::Postgres => "PostgreSQL",
        }
    }
}

/// The results of one trial.
#[derive(Clone, Debug, Serialize)]
pub struct Trial {
    pub enquiries: Measured,
    /// Each call is one booking.
    pub bookings: Option<Measured>,
    /// The CPU time of all servers, including their bookings, for each trip that was answered.
    pub server_us_per_trip: f64,
}

#[derive(Debug)]
enum Servers {
    Seatgrid { cluster: Box<Seatgrid>, max_staleness: Duration },
    Redis(Redis),
    Postgres(Postgres),
}

/// A running system with its trips.
#[derive(Debug)]
pub struct Running {
    servers: Servers,
    leg_counts: Arc<[u16]>,
}

impl Running {
    /// Starts a system with trips of this many seats. `program` is the `seatgrid` binary.
    pub async fn start(
        subject: Subject,
        program: &Path,
        trips: u32,
        seats: u32,
    ) -> io::Result<Self> {
        let servers = match subject {
            Subject::Seatgrid { shards, passivate_after_s, setup, max_staleness } => {
                let launch =
                    Launch { shards, reserve_mib: 1, passivate_after_s, has_edge: false, setup };
                let mut cluster =
                    Seatgrid::start_with(program, launch).await.map_err(io::Error::other)?;
                cluster.fill(&Workload { trips, seats, legs: LEGS, ..Workload::spread(1) }).await?;
                Servers::Seatgrid { cluster: Box::new(cluster), max_staleness }
            }
            Subject::Redis => {
                let redis =
                    Redis::start(Persistence::None, false).await.map_err(io::Error::other)?;
                redis.fill_counts(trips, seats).await?;
                Servers::Redis(redis)
            }
            Subject::Postgres => {
                let postgres = Postgres::start(true).await.map_err(io::Error::other)?;
                postgres.fill_places(trips, seats).await?;
                Servers::Postgres(postgres)
            }
        };
        let running = Self { servers, leg_counts: vec![LEGS; trips as usize].into() };
        running.book_initial_rides().await?;
        if let Servers::Seatgrid { cluster, .. } = &running.servers {
            // Only then can idle trips become passive.
            cluster.write_snapshots().await?;
        }
        Ok(running)
    }

    async fn book_initial_rides(&self) -> io::Result<()> {
        let bookings = &self.bookings().await?;
        let each = (self.leg_counts.len() * INITIAL_BOOKINGS_PER_TRIP).div_ceil(BOOKERS);
        let book = |caller: usize| async move {
            let mut rng = SmallRng::seed_from_u64(caller as u64);
            for _ in 0..each {
                let ride = Ride::random(&self.leg_counts, &mut rng);
                if let [Miss::Failed(code)] = bookings.call(caller, vec![ride]).await[..] {
                    return Err(io::Error::other(format!("a booking failed with {code}")));
                }
            }
            Ok(())
        };
        join_all((0..BOOKERS).map(book)).await.into_iter().collect()
    }

    /// Runs enquiries, and beside them this many bookings per second in an open loop.
    pub async fn run_trial(&self, plan: Plan, booking_rate: Option<f64>) -> io::Result<Trial> {
        let leg_counts = || Arc::clone(&self.leg_counts);
        let enquiries = run(self.enquiries(plan.callers).await?, leg_counts(), plan);
        let bookings = match booking_rate {
            None => None,
            rate => {
                let seed = !plan.seed;
                let plan = Plan { callers: BOOKERS, trips_per_call: 1, rate, seed, ..plan };
                Some(run(self.bookings().await?, leg_counts(), plan))
            }
        };
        let used = async {
            tokio::time::sleep(plan.warmup).await;
            let before = self.processor_time();
            tokio::time::sleep(plan.duration).await;
            self.processor_time().saturating_sub(before)
        };
        let (enquiries, bookings, used) =
            tokio::join!(enquiries, OptionFuture::from(bookings), used);
        let server_us_per_trip = used.as_secs_f64() * 1e6 / enquiries.trips.max(1) as f64;
        Ok(Trial { enquiries, bookings, server_us_per_trip })
    }

    fn processor_time(&self) -> Duration {
        let processes = match &self.servers {
            Servers::Seatgrid { cluster, .. } => cluster.processes(),
            Servers::Redis(redis) => redis.processes(),
            Servers::Postgres(postgres) => postgres.processes(),
        };
        cost::of_trees(&processes).processor
    }

    async fn enquiries(&self, callers: usize) -> io::Result<Arc<dyn Target>> {
        let target: Arc<dyn Target> = match &self.servers {
            Servers::Seatgrid { cluster, max_staleness } => {
                let (client, trips) = cluster.client_and_trips(self.leg_counts.len()).await?;
                let max_staleness = *max_staleness;
                Arc::new(ClusterEnquiries { client, trips, max_staleness, party_size: 0 })
            }
            Servers::Redis(redis) => Arc::new(redis.count_readers(callers).await?),
            Servers::Postgres(postgres) => Arc::new(postgres.place_counters(callers).await?),
        };
        Ok(target)
    }

    async fn bookings(&self) -> io::Result<Arc<dyn Target>> {
        let target: Arc<dyn Target> = match &self.servers {
            Servers::Seatgrid { cluster, .. } => {
                let (client, trips) = cluster.client_and_trips(self.leg_counts.len()).await?;
                Arc::new(ClusterBookings { client, trips })
            }
            Servers::Redis(redis) => Arc::new(redis.count_writers(BOOKERS).await?),
            Servers::Postgres(postgres) => Arc::new(postgres.place_bookers(BOOKERS).await?),
        };
        Ok(target)
    }
}

/// Holds and confirms the best seat on a call's only ride.
struct ClusterBookings {
    client: Client,
    trips: Vec<TripId>,
}

impl Target for ClusterBookings {
    fn call(&self, _: usize, rides: Vec<Ride>) -> BoxFuture<'_, Vec<Miss>> {
        let hold = HoldBest::new(&self.trips[rides[0].trip], 1).legs(rides[0].legs());
        Box::pin(async move {
            let booked = match self.client.hold_best(hold).await {
                Ok(held) => self.client.confirm(Confirm::from(&held)).await.map(drop),
                Err(error) => Err(error),
            };
            Vec::from_iter(booked.err().as_ref().map(Miss::from))
        })
    }
}

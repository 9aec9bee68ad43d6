//! Times the everyday calls of one caller. A call counts only if its answer is right.

mod caller;
mod changes;
mod fleet;
mod sales;
mod trips;
mod venue;

use std::io;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde::Serialize;

use self::caller::Caller;
use self::fleet::{Fleet, FleetStep};
use self::venue::{Venue, VenueStep};
use crate::comparison::Setup;
use crate::systems::postgres::Postgres;
use crate::systems::seatgrid::{Launch, Seatgrid};

/// What a call works on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// One small trip.
    Coach,
    /// One trip with many stops.
    Train,
    /// One large trip whose seats have labels.
    Arena,
    /// Many trains.
    Fleet,
}

impl Scope {
    /// The name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Coach => "coach",
            Self::Train => "train",
            Self::Arena => "arena",
            Self::Fleet => "fleet",
        }
    }
}

/// What answers a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum System {
    /// The nodes, through the Rust SDK.
    Sdk,
    /// The gateway.
    Http,
    /// The nodes of the other binary.
    BaselineSdk,
    /// The gateway of the other binary.
    BaselineHttp,
    /// An indexed table with the bookings of the fleet.
    Postgres,
}

impl System {
    fn name(self) -> &'static str {
        match self {
            Self::Sdk => "SDK",
            Self::Http => "HTTP",
            Self::BaselineSdk => "baseline SDK",
            Self::BaselineHttp => "baseline HTTP",
            Self::Postgres => "PostgreSQL",
        }
    }

    fn is_http(self) -> bool {
        matches!(self, Self::Http | Self::BaselineHttp)
    }
}

/// What to measure.
#[derive(Clone, Debug, Serialize)]
pub struct Plan {
    /// What the calls work on. The fleet runs last, because it restarts the nodes.
    pub scopes: Vec<Scope>,
    /// Whether to call through the SDK.
    pub sdk: bool,
    /// Whether to call over HTTP.
    pub http: bool,
    /// Whether to search in PostgreSQL.
    pub postgres: bool,
    /// The least size of the arena.
    pub arena_seats: u32,
    /// The size of the fleet.
    pub trips: u32,
    /// The bookings on each trip of the fleet.
    pub trip_bookings: u32,
    /// The shards of the cluster.
    pub shards: u32,
    /// Idle time after which a trip leaves memory.
    pub passivate_after_s: u32,
    /// How often each call runs at most.
    pub rounds: u32,
    /// No further round of a call starts after this time.
    #[serde(skip)]
    pub duration: Duration,
}

impl Plan {
    /// The numbers of the rounds, from now until the time is up. There is at least one.
    fn rounds(&self) -> impl Iterator<Item = u32> + use<> {
        let end = Instant::now() + self.duration;
        (0..self.rounds).take_while(move |&round| round == 0 || Instant::now() < end)
    }
}

/// The times of one call.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// What it worked on.
    pub on: Scope,
    /// What it did.
    pub call: &'static str,
    /// What answered it.
    pub system: System,
    /// How often it ran.
    pub count: usize,
    /// The first time, which can include building an index or filling a cache.
    pub first_ms: f64,
    /// The median.
    pub median_ms: f64,
    /// The longest time.
    pub max_ms: f64,
}

/// The results of a run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Timings {
    /// The calls whose answers were right.
    pub rows: Vec<Row>,
    /// What is not installed, and what the baseline could not do.
    pub absent: Vec<String>,
    /// The errors and wrong answers of the binary under test.
    pub failed: Vec<String>,
}

/// Measures `program`, then `baseline`, then PostgreSQL. Only one runs at a time, because idle
/// servers also use CPU.
pub async fn measure(
    plan: &Plan,
    program: &Path,
    baseline: Option<&Path>,
    progress: &(dyn Fn(&str) + Sync),
) -> Timings {
    let mut run = Run { plan, progress, timings: Timings::default() };
    let mut binaries = vec![(program, [System::Sdk, System::Http])];
    binaries.extend(baseline.map(|path| (path, [System::BaselineSdk, System::BaselineHttp])));
    for (program, systems) in binaries {
        if let Err(error) = run.binary(program, systems).await {
            run.timings.failed.push(format!("{}: {error}", program.display()));
        }
    }
    if plan.postgres && plan.scopes.contains(&Scope::Fleet) {
        progress("PostgreSQL: fleet");
        match Postgres::start(true).await {
            Ok(server) => {
                let times = Fleet::of(plan).search_postgres(&server, plan).await;
                run.record(Scope::Fleet, System::Postgres, "searches", times);
            }
            Err(missing) => run.timings.absent.push(missing.to_string()),
        }
    }
    run.timings
}

/// Each call that has run, with its time.
type Times = Vec<(&'static str, Duration)>;

struct Run<'a> {
    plan: &'a Plan,
    progress: &'a (dyn Fn(&str) + Sync),
    timings: Timings,
}

impl Run<'_> {
    async fn binary(&mut self, program: &Path, [sdk, http]: [System; 2]) -> io::Result<()> {
        let Plan { shards, passivate_after_s, .. } = *self.plan;
        let has_edge = self.plan.http && has_gateway(program)?;
        if self.plan.http && !has_edge {
            self.timings.absent.push(format!("{}: the binary has no gateway", http.name()));
        }
        let systems = [self.plan.sdk.then_some(sdk), has_edge.then_some(http)];
        let systems = Vec::from_iter(systems.into_iter().flatten());
        if systems.is_empty() {
            return Ok(());
        }
        (self.progress)(&format!("starting {}", program.display()));
        let setup = Setup::default();
        let launch = Launch { shards, reserve_mib: 1, passivate_after_s, has_edge, setup };
        let cluster = Seatgrid::start_with(program, launch).await.map_err(io::Error::other)?;
        let mut venues = self.plan.scopes.clone();
        venues.retain(|&scope| scope != Scope::Fleet);
        for scope in venues {
            for &system in &systems {
                self.venue(&cluster, scope, system).await?;
            }
        }
        if !self.plan.scopes.contains(&Scope::Fleet) {
            return Ok(());
        }
        let fleet = Fleet::of(self.plan);
        (self.progress)(&format!("booking {} seats of the fleet", fleet.bookings()));
        fleet.open(cluster.client()).await?;
        for &system in &systems {
            self.fleet(&cluster, fleet, system, FleetStep::ACTIVE).await?;
        }
        if self.plan.sdk {
            (self.progress)("restarting the nodes");
            cluster.write_snapshots().await?;
            // An edge that starts would take CPU time from the first search.
            let cluster = cluster.restart(program, Launch { has_edge: false, ..launch }).await?;
            // This waits until every shard has a leader.
            cluster.client().list_trips("", 1).await.map_err(io::Error::other)?;
            self.fleet(&cluster, fleet, sdk, FleetStep::AFTER_RESTART).await?;
        }
        Ok(())
    }

    /// Each system gets trips of its own, because the last steps cancel them.
    async fn venue(&mut self, cluster: &Seatgrid, scope: Scope, system: System) -> io::Result<()> {
        (self.progress)(&format!("{}: {}", system.name(), scope.name()));
        let mut venue = Venue::open(cluster.client(), scope, system, self.plan).await?;
        let mut caller = Caller::connect(cluster, system).await?;
        for step in VenueStep::ALL {
            let times = venue.repeat(step, &mut caller, self.plan).await;
            self.record(scope, system, step.name(), times);
        }
        venue.delete(cluster.client()).await
    }

    async fn fleet(
        &mut self,
        cluster: &Seatgrid,
        fleet: Fleet,
        system: System,
        steps: &[FleetStep],
    ) -> io::Result<()> {
        (self.progress)(&format!("{}: fleet", system.name()));
        let mut caller = Caller::connect(cluster, system).await?;
        for &step in steps {
            let times = fleet.repeat(step, &mut caller, self.plan).await;
            self.record(Scope::Fleet, system, step.name(), times);
        }
        Ok(())
    }

    fn record(&mut self, on: Scope, system: System, step: &str, times: io::Result<Times>) {
        let mut times = match times {
            Ok(times) => times,
            Err(error) => {
                let why = format!("{}, {}, {step}: {error}", system.name(), on.name());
                // An older release lacks some calls.
                if matches!(system, System::BaselineSdk | System::BaselineHttp) {
                    self.timings.absent.push(why);
                } else {
                    self.timings.failed.push(why);
                }
                return;
            }
        };
        while let Some(&(call, first)) = times.first() {
            let own = times.extract_if(.., |(name, _)| *name == call);
            let mut own = Vec::from_iter(own.map(|(_, time)| time));
            own.sort_unstable();
            let ms = |time: Duration| time.as_micros() as f64 / 1e3;
            self.timings.rows.push(Row {
                on,
                call,
                system,
                count: own.len(),
                first_ms: ms(first),
                median_ms: ms(own[own.len() / 2]),
                max_ms: ms(own[own.len() - 1]),
            });
        }
    }
}

fn has_gateway(program: &Path) -> io::Result<bool> {
    Ok(Command::new(program).args(["edge", "--help"]).output()?.status.success())
}

//! Options of `seatgrid bench`.

use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::time::Duration;

use benches::calls;
use benches::comparison::{Driver, Load, Setup};
use benches::enquiries::trial;
use benches::load_driver::MAX_SLICES;
use benches::results::Size;
use benches::system::{Caller, System};
use benches::systems::etcd::Leases;
use benches::systems::postgres::SqlStrategy;
use benches::systems::redis::{Persistence, RedisStrategy};
use benches::workload::Workload;

use super::subject::{Kind, Subject};
use crate::base::value::{duration, positive_duration};

/// Maximum number of holds in a workload. The client stores four bytes for each.
const MAX_HOLDS: u64 = 100_000_000;

/// How long the nodes and the SDK of `seatgrid-polling` poll.
const POLL_FOR: Duration = Duration::from_micros(100);

/// Nodes with default timeouts lose their leader above this.
const MAX_ROUND_TRIP: Duration = Duration::from_millis(200);

/// The systems that support `--sale`.
const SALE_SYSTEMS: &[SystemChoice] = &[SystemChoice::Seatgrid, SystemChoice::RedisWaitaof];

/// The systems that support `--enquiries`.
const ENQUIRY_SYSTEMS: &[SystemChoice] =
    &[SystemChoice::Seatgrid, SystemChoice::Redis, SystemChoice::Postgres];

/// The systems that support `--calls`.
const CALL_SYSTEMS: &[SystemChoice] =
    &[SystemChoice::Seatgrid, SystemChoice::SeatgridHttp, SystemChoice::Postgres];

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Workload to run.
    #[arg(long, value_enum, default_value_t = WorkloadChoice::Spread)]
    workload: WorkloadChoice,
    /// Run a steady-state sale on seatgrid and redis-waitaof, and search for the highest rate with
    /// p99 under 10 ms. With --rates, try only those. Each trial takes --duration, or 3 minutes.
    #[arg(long, conflicts_with_all = ["workload", "seats", "drivers", "loads", "rounds", "slice",
          "rest", "baseline", "save", "only_report", "report", "markdown"])]
    pub(super) sale: bool,
    #[command(flatten)]
    pub(super) enquiry: super::enquiry_args::Options,
    #[command(flatten)]
    pub(super) call: super::call_args::Options,
    /// Seats per hold.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=4))]
    seats: u16,
    /// Systems to measure. Default: all.
    #[arg(long, value_enum, value_delimiter = ',')]
    systems: Vec<SystemChoice>,
    /// A program that generates the load for seatgrid-driver and redis-driver. May be repeated.
    #[arg(long = "driver", value_name = "NAME=COMMAND", conflicts_with_all = ["rates", "slice", "rest"])]
    drivers: Vec<Driver>,
    /// Concurrency levels, as connections × requests in flight per connection.
    #[arg(long, value_name = "LANES×DEPTH", value_delimiter = ',', value_parser = load,
          default_values = ["1x1", "16x1", "64x1", "4x16", "256x1", "4x64", "4x112", "4x128", "4x256", "4x1024", "16x256", "32x256", "4x2500"])]
    pub(super) loads: Vec<Load>,
    /// Run open loop at these arrival rates, in buyers per second, with the first of --loads.
    #[arg(long, value_name = "RATE", value_delimiter = ',', value_parser = rate)]
    pub(super) rates: Vec<f64>,
    /// Add this round-trip time between the servers of each replicated system, up to 200ms. Each
    /// listed value is measured.
    #[arg(long = "round-trip", value_name = "DURATION", value_delimiter = ',',
          default_value = "0s", value_parser = round_trip)]
    pub(super) round_trips: Vec<Duration>,
    /// Trials per system and concurrency level.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    #[arg(default_value_if("calls", "true", "20"))]
    pub(super) rounds: u32,
    /// Duration of a trial. It ends early if all seats are sold.
    #[arg(long, default_value = "3s", value_parser = duration)]
    #[arg(default_value_if("sale", "true", "3m"), default_value_if("calls", "true", "1s"))]
    pub(super) duration: Duration,
    /// Also report results, memory and disk usage at this interval.
    #[arg(long, value_name = "DURATION", value_parser = positive_duration)]
    pub(super) slice: Option<Duration>,
    /// Number of trips; each listed value is measured. Default: set by the workload.
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..=2_000_000))]
    trips: Vec<u32>,
    /// Seats per trip; listed values are paired with --trips. Default: set by the workload.
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u32).range(4..=200_000))]
    trip_seats: Vec<u32>,
    /// Idle time between opening the trips and starting the load. See --passivate-after-s.
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = duration)]
    pub(super) rest: Duration,
    /// Pause after stopping a Seatgrid cluster, so that a virtual machine reclaiming its memory
    /// does not slow the next trial.
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = duration)]
    pub(super) cool_down: Duration,
    /// Holds per batch for seatgrid-batch.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..=64))]
    batch: u16,
    /// Seatgrid shard counts. seatgrid and seatgrid-lane use each value, other clients only the
    /// first.
    #[arg(long, value_delimiter = ',', default_values_t = [8])]
    shards: Vec<u32>,
    /// Memory each Seatgrid node reserves at startup, in MiB. Use 0 to measure actual usage.
    #[arg(long, default_value_t = 1)]
    reserve_mib: u32,
    /// Idle seconds after which Seatgrid evicts a trip from memory.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    passivate_after_s: u32,
    /// Worker threads of each Seatgrid node, except for seatgrid-http. Default: a third of the CPU
    /// cores.
    #[arg(long)]
    workers: Option<NonZeroU16>,
    /// Another seatgrid binary, whose nodes are also measured in each round.
    #[arg(long, value_name = "FILE")]
    pub(super) baseline: Option<PathBuf>,
    /// Connections that the callers of redis-waitaof share for writes.
    #[arg(long, value_name = "COUNT", default_value = "2")]
    redis_connections: NonZeroU16,
    /// Disable CPU idle states for all systems to reduce wake-up latency. Requires root.
    #[arg(long)]
    pub(super) awake: bool,
    /// Merge the results into this file.
    #[arg(long, value_name = "FILE.json")]
    pub(super) save: Option<PathBuf>,
    /// Generate reports from the --save file without measuring.
    #[arg(long, requires = "save")]
    pub(super) only_report: bool,
    /// Write an HTML report with charts.
    #[arg(long, value_name = "FILE.html")]
    pub(super) report: Option<PathBuf>,
    /// Write all tables as Markdown.
    #[arg(long, value_name = "FILE.md")]
    pub(super) markdown: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum WorkloadChoice {
    /// All buyers compete for one trip of 500 seats.
    Hot,
    /// 10,000 × --seats trips of 50 seats.
    Spread,
    /// Like spread, but each hold is confirmed, released or left to expire.
    Life,
    /// 2,000 × --seats trips of 50 seats and eight legs; each hold covers two legs.
    Legs,
    /// 50 trips of 500 seats; holds are released immediately, so it never sells out.
    Turnover,
    /// 10,000 trips of 50 seats; holds expire after five seconds, so it never sells out.
    Lapse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum SystemChoice {
    /// Three nodes, the SDK's ordinary calls with seat names.
    Seatgrid,
    /// Like seatgrid, but the nodes and the SDK poll for 100 µs before they sleep.
    SeatgridPolling,
    /// Three nodes, SDK lanes with seat numbers.
    SeatgridLane,
    /// Three nodes, SDK lanes, holds batched per trip.
    SeatgridBatch,
    /// Three nodes, one unary call per hold.
    SeatgridUnary,
    /// Three nodes and the edge, one HTTP request per hold.
    SeatgridHttp,
    /// Three nodes, load from each --driver.
    SeatgridDriver,
    /// No persistence, Lua script.
    Redis,
    /// No persistence, SET NX per seat.
    RedisSetNx,
    /// Append-only file, fsync every second.
    RedisEverysec,
    /// Append-only file, fsync before each reply.
    RedisAlways,
    /// No persistence, WAIT for one replica.
    RedisWait,
    /// Append-only file, fsync before each reply, WAIT for one replica.
    RedisAlwaysWait,
    /// Like redis-always-wait, with load from each --driver.
    RedisDriver,
    /// Redis 8, two replicas, fsync on a majority before each reply, idempotency keys.
    RedisWaitaof,
    /// SELECT … FOR UPDATE in a transaction.
    PostgresForUpdate,
    /// Single statement.
    Postgres,
    /// Single statement, synchronous_commit off; a crash can lose acknowledged holds.
    PostgresAsync,
    /// Three members, one lease for all holds.
    Etcd,
    /// Three members, one lease per hold.
    EtcdLease,
    /// No-op server; measures the load generator's limit.
    Null,
    /// No-op server, one unary gRPC call per hold.
    NullUnary,
    /// Two no-op servers that fsync each request; the floor of a durable grant. Takes one lane.
    NullQuorum,
}

impl SystemChoice {
    fn uses_drivers(self) -> bool {
        matches!(self, Self::SeatgridDriver | Self::RedisDriver)
    }

    /// Expands this choice into the configurations to measure.
    fn subjects(self, args: &Args) -> Vec<Subject> {
        let mut subjects = Vec::new();
        for &round_trip in &args.round_trips {
            let mut setup = Setup::default();
            setup.workers = args.workers;
            setup.round_trip = round_trip;
            if self == Self::SeatgridPolling {
                setup.poll_for = POLL_FOR;
            }
            subjects.extend(self.kinds(args).into_iter().map(|kind| Subject { kind, setup }));
        }
        subjects
    }

    fn kinds(self, args: &Args) -> Vec<Kind> {
        let reserve_mib = args.reserve_mib;
        let passivate_after_s = args.passivate_after_s;
        let seatgrid = |caller| {
            let system =
                |&shards: &u32| System::Seatgrid { shards, reserve_mib, passivate_after_s, caller };
            let uses_all = matches!(self, Self::Seatgrid | Self::SeatgridLane);
            let wanted = if uses_all { args.shards.len() } else { 1 };
            args.shards.iter().take(wanted).map(system).collect()
        };
        let lua = |persistence, replica| {
            vec![System::Redis { asking: RedisStrategy::Lua, persistence, replica }]
        };
        let postgres = |way, synchronous| vec![System::Postgres { way, synchronous }];
        let systems = match self {
            Self::Seatgrid | Self::SeatgridPolling | Self::SeatgridDriver => seatgrid(Caller::Sdk),
            Self::SeatgridLane => seatgrid(Caller::Pipeline),
            Self::SeatgridHttp => seatgrid(Caller::Http),
            Self::SeatgridBatch => seatgrid(Caller::Batch(args.batch)),
            Self::SeatgridUnary => seatgrid(Caller::Unary),
            Self::Redis => lua(Persistence::None, false),
            Self::RedisSetNx => {
                let asking = RedisStrategy::SetNx;
                let persistence = Persistence::None;
                vec![System::Redis { asking, persistence, replica: false }]
            }
            Self::RedisEverysec => lua(Persistence::EverySecond, false),
            Self::RedisAlways => lua(Persistence::Always, false),
            Self::RedisWait => lua(Persistence::None, true),
            Self::RedisAlwaysWait | Self::RedisDriver => lua(Persistence::Always, true),
            Self::RedisWaitaof => {
                return vec![Kind::RedisQuorum { connections: args.redis_connections }];
            }
            Self::PostgresForUpdate => postgres(SqlStrategy::ForUpdate, true),
            Self::Postgres => postgres(SqlStrategy::OneStatement, true),
            Self::PostgresAsync => postgres(SqlStrategy::OneStatement, false),
            Self::Etcd => vec![System::Etcd(Leases::Shared)],
            Self::EtcdLease => vec![System::Etcd(Leases::PerHold)],
            Self::Null => vec![System::Null],
            Self::NullUnary => vec![System::NullCall],
            Self::NullQuorum => return vec![Kind::BareQuorum],
        };
        systems.into_iter().map(Kind::System).collect()
    }
}

/// A system and a workload, measured in every round.
#[derive(Clone, Copy, Debug)]
pub(super) struct Case<'a> {
    pub(super) subject: Subject,
    /// Runs the nodes instead of this binary.
    pub(super) baseline: Option<&'a Path>,
    /// Generates the load instead of the built-in client.
    pub(super) driver: Option<&'a Driver>,
    pub(super) workload: Workload,
    /// Inventory size, if it overrides the workload's default.
    pub(super) size: Option<Size>,
}

impl Case<'_> {
    pub(super) fn name(&self) -> String {
        let name = self.subject.name();
        if self.baseline.is_some() { name.replacen("Seatgrid", "Baseline", 1) } else { name }
    }

    /// The calling mode, or the driver's name.
    pub(super) fn caller(&self, load: Load) -> &str {
        self.driver.map_or(self.subject.caller(load), Driver::name)
    }
}

impl Args {
    /// Returns every combination of system and inventory size.
    pub(super) fn cases(&self) -> Vec<Case<'_>> {
        use clap::ValueEnum as _;
        let all = if self.sale { SALE_SYSTEMS } else { SystemChoice::value_variants() };
        let wanted = if self.systems.is_empty() { all } else { &self.systems };
        let own = self.workload();
        let sizes = self.sizes();
        let mut cases = Vec::new();
        for which in wanted {
            let drivers = match which.uses_drivers() {
                true => self.drivers.iter().map(Some).collect(),
                false => vec![None],
            };
            for subject in which.subjects(self) {
                for &size in &sizes {
                    let workload =
                        size.map_or(own, |Size { trips, seats }| Workload { trips, seats, ..own });
                    cases.extend(drivers.iter().map(|&driver| Case {
                        subject,
                        baseline: None,
                        driver,
                        workload,
                        size,
                    }));
                }
            }
        }
        if let baseline @ Some(_) = self.baseline.as_deref() {
            let own = cases.iter().filter(|it| it.subject.is_seatgrid() && !it.subject.polls());
            cases.extend(Vec::from_iter(own.map(|&case| Case { baseline, ..case })));
        }
        cases
    }

    /// The systems of `--enquiries`.
    pub(super) fn enquiry_subjects(&self) -> Vec<trial::Subject> {
        let mut setup = Setup::default();
        setup.workers = self.workers;
        let seatgrid = trial::Subject::Seatgrid {
            shards: self.shards[0],
            passivate_after_s: self.passivate_after_s,
            setup,
            max_staleness: self.enquiry.max_staleness.unwrap_or_default(),
        };
        let wanted = if self.systems.is_empty() { ENQUIRY_SYSTEMS } else { &self.systems };
        let subject = |choice: &SystemChoice| match choice {
            SystemChoice::Redis => trial::Subject::Redis,
            SystemChoice::Postgres => trial::Subject::Postgres,
            _ => seatgrid,
        };
        wanted.iter().map(subject).collect()
    }

    /// The inventory of `--enquiries`: by default 2,000 long-distance trains.
    pub(super) fn enquiry_size(&self) -> Size {
        let trips = self.trips.first().copied().unwrap_or(2_000);
        Size { trips, seats: self.trip_seats.first().copied().unwrap_or(404) }
    }

    /// What `--calls` measures.
    pub(super) fn call_plan(&self) -> calls::Plan {
        let wants = |system| self.systems.is_empty() || self.systems.contains(&system);
        calls::Plan {
            scopes: self.call.scopes(),
            sdk: wants(SystemChoice::Seatgrid),
            http: wants(SystemChoice::SeatgridHttp),
            postgres: wants(SystemChoice::Postgres),
            arena_seats: self.call.arena_seats,
            trips: self.trips.first().copied().unwrap_or(2_000),
            trip_bookings: self.call.trip_bookings,
            shards: self.shards[0],
            passivate_after_s: self.passivate_after_s,
            rounds: self.rounds,
            duration: self.duration,
        }
    }

    /// The selected workload at its default size.
    fn workload(&self) -> Workload {
        match self.workload {
            WorkloadChoice::Hot => Workload::hot(self.seats),
            WorkloadChoice::Spread => Workload::spread(self.seats),
            WorkloadChoice::Life => Workload::life(self.seats),
            WorkloadChoice::Legs => Workload::legs(self.seats),
            WorkloadChoice::Turnover => Workload::turnover(self.seats),
            WorkloadChoice::Lapse => Workload::lapse(self.seats),
        }
    }

    /// Pairs `--trips` with `--trip-seats`, repeating a single value as needed. Returns `[None]` if
    /// neither is set.
    fn sizes(&self) -> Vec<Option<Size>> {
        let own = self.workload();
        let nth = |given: &[u32], n: usize| given.get(n).or(given.first()).copied();
        let size = |n| Size {
            trips: nth(&self.trips, n).unwrap_or(own.trips),
            seats: nth(&self.trip_seats, n).unwrap_or(own.seats),
        };
        match self.trips.len().max(self.trip_seats.len()) {
            0 => vec![None],
            count => (0..count).map(size).map(Some).collect(),
        }
    }

    /// Returns an error message if the options conflict.
    pub(super) fn usage_error(&self) -> Option<String> {
        if self.sale && !self.systems.iter().all(|it| SALE_SYSTEMS.contains(it)) {
            return Some("--sale supports only --systems seatgrid,redis-waitaof".to_owned());
        }
        if self.enquiry.enquiries {
            if !self.systems.iter().all(|it| ENQUIRY_SYSTEMS.contains(it)) {
                return Some("--enquiries supports only --systems seatgrid,redis,postgres".into());
            }
            if self.trips.len().max(self.trip_seats.len()).max(self.shards.len()) > 1 {
                return Some(
                    "--enquiries takes one value of --trips, --trip-seats and --shards".into(),
                );
            }
        }
        if self.call.calls {
            if !self.systems.iter().all(|it| CALL_SYSTEMS.contains(it)) {
                return Some(
                    "--calls supports only --systems seatgrid,seatgrid-http,postgres".into(),
                );
            }
            if self.trips.len().max(self.shards.len()) > 1 {
                return Some("--calls takes one value of --trips and --shards".into());
            }
        }
        if let Some(path) = self.baseline.as_ref().filter(|path| !path.is_file()) {
            return Some(format!("--baseline {} is not a file", path.display()));
        }
        if self.sale && self.duration.is_zero() {
            return Some("--sale needs a --duration above zero".to_owned());
        }
        if self.drivers.is_empty() && self.systems.iter().any(|it| it.uses_drivers()) {
            return Some("seatgrid-driver and redis-driver need --driver".to_owned());
        }
        if !self.drivers.is_empty() && (self.workload != WorkloadChoice::Spread || self.seats > 1) {
            return Some("--driver supports only --workload spread with --seats 1".to_owned());
        }
        let slices = self.slice.map(|slice| self.duration.div_duration_f64(slice));
        if slices.is_some_and(|slices| slices > f64::from(MAX_SLICES)) {
            return Some(format!("--duration divided by --slice may be at most {MAX_SLICES}"));
        }
        let trips = self.trips.len();
        let seats = self.trip_seats.len();
        if trips.min(seats) > 1 && trips != seats {
            return Some(format!(
                "--trips has {trips} values but --trip-seats has {seats}; pass equally many, or a single value for either"
            ));
        }
        let places = self.cases().iter().map(|case| case.workload.capacity()).max()?;
        (places > MAX_HOLDS).then(|| {
            format!("--trips times --trip-seats may be at most {MAX_HOLDS} holds, not {places}")
        })
    }
}

/// Parses lanes and depth, such as `4x16`.
fn load(text: &str) -> Result<Load, String> {
    let wrong = || format!("{text:?} is not LANESxDEPTH, each from 1 to 65536, such as 4x16");
    let (lanes, depth) = text.split_once(['x', '×']).ok_or_else(wrong)?;
    let number = |text: &str| text.parse().ok().filter(|n| (1..=65_536).contains(n));
    Ok(Load { lanes: number(lanes).ok_or_else(wrong)?, depth: number(depth).ok_or_else(wrong)? })
}

fn round_trip(text: &str) -> Result<Duration, String> {
    let too_long =
        || format!("must be at most {MAX_ROUND_TRIP:?}; a number without a unit is seconds");
    Some(duration(text)?).filter(|time| *time <= MAX_ROUND_TRIP).ok_or_else(too_long)
}

/// Parses an arrival rate per second.
fn rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| (1.0..=10_000_000.0).contains(rate));
    rate.ok_or_else(|| format!("{text:?} is not a number from 1 to 10000000"))
}

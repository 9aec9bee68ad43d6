//! Options of `seatgrid load`.

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;

use crate::base::value;

/// Maximum number of buyers. Each uses memory, and more would only queue.
const MAX_BUYERS: u64 = 1_000_000;

#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Args {
    /// Number of concurrent buyers.
    #[arg(long, default_value = "512", value_parser = value::count)]
    pub(crate) buyers: u64,
    /// Duration of the measurement.
    #[arg(long, default_value = "10s", value_parser = value::duration)]
    pub(crate) duration: Duration,
    /// Warm-up time before the measurement.
    #[arg(long, default_value = "1s", value_parser = value::duration)]
    pub(crate) warmup: Duration,
    /// Closed-loop or open-loop load.
    #[arg(long, value_enum, default_value_t = Mode::Closed, requires_if("open", "rate"))]
    pub(crate) mode: Mode,
    /// Buyer arrivals per second, with `--mode open`.
    #[arg(long, value_parser = value::count)]
    pub(crate) rate: Option<u64>,
    /// Workload to run. Default: life.
    #[arg(long, value_enum)]
    workload: Option<Workload>,
    /// Trip id or id prefix. Default: all trips.
    #[arg(long, value_name = "ID|PREFIX")]
    pub(crate) trips: Option<String>,
    /// Maximum number of trips to use.
    #[arg(long, default_value_t = 10_000)]
    pub(crate) max_trips: usize,
    /// Distribution of buyers across trips.
    #[arg(long, value_enum, default_value_t = Skew::Uniform)]
    pub(crate) skew: Skew,
    /// Seat selection. Default: fresh for hold-only and life, otherwise random.
    #[arg(long, value_enum)]
    pub(crate) pick: Option<Pick>,
    /// Legs covered by each hold.
    #[arg(long, value_enum, default_value_t = LegChoice::All)]
    pub(crate) legs: LegChoice,
    /// Percentage of holds to confirm in the life and hot workloads. Default: 0.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..=100))]
    confirm: Option<u8>,
    /// Percentage of holds to release; the rest expire. Default: all that are not confirmed.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u8).range(0..=100))]
    release: Option<u8>,
    /// Allow a run that books seats permanently, or leaves holds to expire. Use it only on trips
    /// that were opened for the test.
    #[arg(long)]
    leave_seats_taken: bool,
    /// Time to live of each hold.
    #[arg(long, default_value = "60s", value_parser = value::duration)]
    pub(crate) ttl: Duration,
    /// Maximum commands in flight. Default: one per buyer.
    #[arg(long, value_parser = value::count)]
    pub(crate) outstanding: Option<u64>,
    /// How long to retry a hold rejected with OVERLOADED. Default: --timeout.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    pub(crate) patience: Option<Duration>,
    /// Worker tasks. Default: one per CPU core.
    #[arg(long)]
    pub(crate) workers: Option<usize>,
    /// Delay between reading the trips and starting the load, for example to let nodes evict them.
    #[arg(long, value_name = "DURATION", value_parser = value::duration, default_value = "0s")]
    pub(crate) settle: Duration,
    /// Pipeline streams per node.
    #[arg(long, default_value_t = 2)]
    pub(crate) streams: usize,
    #[command(flatten)]
    pub(super) enquiry: super::enquiry_args::Options,
    /// Write every acknowledged command to this file, for `check --ledger`.
    #[arg(long, value_name = "FILE")]
    pub(crate) ledger: Option<PathBuf>,
    /// Write every call to this file (about 300 bytes each), for `seatgrid-chaos verify`. A slow
    /// disk throttles the load.
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Random seed.
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
}

/// Arrival model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mode {
    /// Each buyer starts a new hold as soon as its previous one is finished.
    Closed,
    /// Buyers arrive at --rate regardless of replies; latency is measured from arrival.
    Open,
}

/// The commands that buyers send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Hold a free seat and let the hold expire.
    HoldOnly,
    /// Hold, then confirm, release or let expire.
    Life,
    /// Like life, with all buyers competing for one trip.
    Hot,
    /// Book the first seat of each trip, and keep requesting it.
    Refusal,
    /// No buyers, only enquiries; see --enquirers and --enquiry-rate.
    Enquiry,
}

/// Distribution of buyers across trips.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Skew {
    /// All trips are equally likely.
    Uniform,
    /// A few trips get most buyers.
    Zipf,
}

/// Seat selection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Pick {
    /// A seat expected to be free; measures successful holds.
    Fresh,
    /// Any seat; measures contention.
    Random,
}

/// Legs covered by each hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LegChoice {
    /// The whole trip.
    All,
    /// A random range of legs.
    Random,
}

/// Percentages of holds that are confirmed and released. The rest expire.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mix {
    pub(crate) confirm: u8,
    pub(crate) release: u8,
}

impl Args {
    /// The selected workload, or the default.
    pub(crate) fn workload(&self) -> Workload {
        self.workload.unwrap_or(Workload::Life)
    }

    /// By default, every hold is released.
    pub(crate) fn mix(&self) -> Mix {
        let confirm = self.confirm.unwrap_or(0);
        Mix { confirm, release: self.release.unwrap_or(100 - confirm) }
    }

    /// Such a run needs consent, because its trips may be on sale. Cancelling its bookings at the
    /// end would not do: a run can be killed.
    fn takes_seats_beyond_the_run(&self) -> bool {
        match self.workload() {
            Workload::Life | Workload::Hot => self.mix().release < 100,
            Workload::HoldOnly | Workload::Refusal => true,
            Workload::Enquiry => false,
        }
    }

    /// The seat selection given by `--pick`, or the workload's default.
    pub(crate) fn pick(&self) -> Pick {
        self.pick.unwrap_or(match self.workload() {
            Workload::HoldOnly | Workload::Life => Pick::Fresh,
            Workload::Hot | Workload::Refusal | Workload::Enquiry => Pick::Random,
        })
    }

    /// Returns an error message if the options conflict.
    pub(crate) fn usage_error(&self) -> Option<&'static str> {
        let Mix { confirm, release } = self.mix();
        if confirm + release > 100 {
            return Some("--confirm and --release must add up to at most 100");
        }
        if self.takes_seats_beyond_the_run() && !self.leave_seats_taken {
            return Some(
                "this run would leave seats booked or held; add --leave-seats-taken if its trips \
                 were opened for the test",
            );
        }
        if self.buyers == 0 || self.outstanding == Some(0) || self.rate == Some(0) {
            return Some("--buyers, --outstanding and --rate must be at least 1");
        }
        if self.buyers > MAX_BUYERS || self.outstanding.is_some_and(|many| many > MAX_BUYERS) {
            return Some("--buyers and --outstanding may be at most 1000000");
        }
        if self.mode == Mode::Closed && self.rate.is_some() {
            return Some("--rate requires --mode open");
        }
        if self.workload() == Workload::Enquiry && self.rate.is_some() {
            return Some("--rate counts buyers; use --enquiry-rate for --workload enquiry");
        }
        if self.enquiry.has_details() && !self.has_enquiries() {
            return Some("enquiries need --workload enquiry, --enquirers or --enquiry-rate");
        }
        None
    }

    /// Whether the run makes enquiries, alone or beside its buyers.
    pub(crate) fn has_enquiries(&self) -> bool {
        self.workload() == Workload::Enquiry || self.enquiry.has_load()
    }
}

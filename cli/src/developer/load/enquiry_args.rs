//! Options for the enquiries of `seatgrid load`.

use std::time::Duration;

use benches::enquiries::Plan;

use crate::base::value;

const CLOSED_LOOP_CALLERS: u32 = 64;
const OPEN_LOOP_CALLERS: u32 = 1_024;

#[derive(Clone, Debug, clap::Args)]
#[group(id = "enquiry_options")]
pub(super) struct Options {
    /// Enquire about random rides, with this many calls in flight. Default: 64 for --workload
    /// enquiry, and 1024 with --enquiry-rate.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=65_536))]
    enquirers: Option<u32>,
    /// Enquire about this many trips per second, in an open loop.
    #[arg(long, value_name = "RATE", value_parser = clap::value_parser!(u32).range(1..))]
    enquiry_rate: Option<u32>,
    /// Trips in each enquiry call. Default: 1.
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..=256))]
    trips_per_call: Option<u16>,
    /// Also ask where this many passengers can sit together.
    #[arg(long, value_name = "SIZE", value_parser = clap::value_parser!(u32).range(1..=100))]
    pub(super) party: Option<u32>,
    /// Let any replica answer an enquiry whose state is at most this old.
    #[arg(long, value_name = "DURATION", value_parser = value::duration)]
    pub(super) max_staleness: Option<Duration>,
}

impl Options {
    pub(super) fn has_load(&self) -> bool {
        self.enquirers.is_some() || self.enquiry_rate.is_some()
    }

    pub(super) fn has_details(&self) -> bool {
        self.trips_per_call.is_some() || self.party.is_some() || self.max_staleness.is_some()
    }

    pub(super) fn plan(&self, warmup: Duration, duration: Duration, seed: u64) -> Plan {
        let is_open = self.enquiry_rate.is_some();
        let callers = if is_open { OPEN_LOOP_CALLERS } else { CLOSED_LOOP_CALLERS };
        Plan {
            callers: self.enquirers.unwrap_or(callers) as usize,
            trips_per_call: self.trips_per_call.unwrap_or(1).into(),
            rate: self.enquiry_rate.map(f64::from),
            warmup,
            duration,
            seed,
        }
    }
}

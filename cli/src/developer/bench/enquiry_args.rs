//! Options of `seatgrid bench --enquiries`.

use std::time::Duration;

use crate::base::value;

#[derive(Debug, clap::Args)]
#[group(id = "enquiry_options")]
pub(super) struct Options {
    /// Count the free places of random rides on seatgrid, as cached counts on redis, and with a
    /// query on postgres. --rates then counts trips per second. Default: 2,000 trips of 404 seats.
    #[arg(long, conflicts_with_all = ["sale", "workload", "seats", "drivers", "loads", "slice",
          "round_trips", "save", "only_report", "report", "markdown"])]
    pub(super) enquiries: bool,
    /// Trips in each call of --enquiries; each listed value is measured.
    #[arg(long, requires = "enquiries", value_name = "COUNT", value_delimiter = ',',
          default_values_t = [1, 30], value_parser = clap::value_parser!(u16).range(1..=256))]
    pub(super) trips_per_call: Vec<u16>,
    /// Calls of --enquiries in flight; each listed value is measured.
    #[arg(long, requires = "enquiries", value_name = "COUNT", value_delimiter = ',',
          default_values_t = [64], value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub(super) callers: Vec<u16>,
    /// Book this many rides per second beside --enquiries.
    #[arg(long, requires = "enquiries", value_name = "RATE", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) bookings: Option<u32>,
    /// Let any Seatgrid replica answer --enquiries whose state is at most this old.
    #[arg(long, requires = "enquiries", value_name = "DURATION", value_parser = value::duration)]
    pub(super) max_staleness: Option<Duration>,
}

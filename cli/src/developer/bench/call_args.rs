//! Options of `seatgrid bench --calls`.

use benches::calls::Scope;

#[derive(Debug, clap::Args)]
#[group(id = "call_options")]
pub(super) struct Options {
    /// Time one caller's everyday calls on seatgrid and seatgrid-http, and searches on postgres.
    /// Each call runs --rounds times (20), or until --duration (1s) has passed.
    #[arg(long, conflicts_with_all = ["sale", "enquiries", "workload", "seats", "drivers", "loads",
          "rates", "slice", "round_trips", "trip_seats", "rest", "workers", "save", "only_report",
          "report", "markdown"])]
    pub(super) calls: bool,
    /// What --calls works on. Default: all.
    #[arg(long, requires = "calls", value_enum, value_delimiter = ',')]
    on: Vec<ScopeChoice>,
    /// Seats of the arena of --calls, rounded up to sections of 500. A layout has at most 256.
    #[arg(long, requires = "calls", value_name = "COUNT", default_value_t = 50_000,
          value_parser = clap::value_parser!(u32).range(1..=128_000))]
    pub(super) arena_seats: u32,
    /// Bookings on each trip of the fleet of --calls.
    #[arg(long, requires = "calls", value_name = "COUNT", default_value_t = 100,
          value_parser = clap::value_parser!(u32).range(1..=404))]
    pub(super) trip_bookings: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum ScopeChoice {
    /// 52 seats and four stops, half booked.
    Coach,
    /// 404 seats and 15 stops, half booked.
    Train,
    /// --arena-seats with labels, half booked.
    Arena,
    /// Searches and lists across --trips trains (2,000).
    Fleet,
}

impl Options {
    pub(super) fn scopes(&self) -> Vec<Scope> {
        let all = [
            (ScopeChoice::Coach, Scope::Coach),
            (ScopeChoice::Train, Scope::Train),
            (ScopeChoice::Arena, Scope::Arena),
            (ScopeChoice::Fleet, Scope::Fleet),
        ];
        let wanted =
            all.iter().filter(|(choice, _)| self.on.is_empty() || self.on.contains(choice));
        wanted.map(|&(_, scope)| scope).collect()
    }
}

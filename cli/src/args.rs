//! Top-level command-line definitions.

use clap::{Parser, Subcommand};

use crate::context::Global;
use crate::developer::{completions, dev, fault, load};
use crate::operator::cluster::{member, node, subcommands as cluster};
use crate::operator::{check, feed};
use crate::seller::bundles::{bundle, exchange, season};
use crate::seller::inventory::{availability, channel, class, enquire};
use crate::seller::sales::{booking, hold, holds};
use crate::seller::trips::{
    block, departures, import, layout, lifecycle, manifest, rebook, sale, seat, show, trip, update,
    watch,
};

const EXIT_CODES: &str = "Exit codes: 0 success, 1 failure, 2 invalid usage, 3 not found, \
                          4 refused, 5 unavailable or timed out, 130 interrupted.";

/// Run, inspect and use a Seatgrid seat inventory cluster.
#[derive(Debug, Parser)]
#[command(name = "seatgrid", version, max_term_width = 100, disable_help_subcommand = true)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Open, import, publish, change and inspect trips.
    #[command(subcommand)]
    Trip(TripCommand),
    /// Draw or validate layout files.
    #[command(subcommand)]
    Layout(layout::LayoutCommand),
    /// Count the free places of a ride on many trips.
    ///
    /// Prints the result of every trip, and exits like the first one that has failed.
    Enquire(enquire::Args),
    /// Hold seats on a trip.
    Hold(hold::Args),
    /// Extend a hold.
    Extend(booking::ExtendArgs),
    /// Start a payment window, during which the hold does not expire.
    Pay(booking::PayArgs),
    /// Confirm a hold, turning it into a booking.
    Confirm(booking::ConfirmArgs),
    /// Release a hold.
    Release(booking::ReleaseArgs),
    /// Cancel all or part of a booking.
    Cancel(booking::CancelArgs),
    /// Change the seats of a hold or booking, or trade them with another.
    Swap(booking::SwapArgs),
    /// Replace a booking with another trip, ride or zone in one step.
    ///
    /// Books the new places and cancels the old ones, or does neither. The new booking has a new
    /// id. It keeps the buyer, reference, party size, stops, zone, needs, class and channel, unless
    /// an option changes them.
    Exchange(Box<exchange::Args>),
    /// Show a hold or booking.
    Lookup(holds::LookupArgs),
    /// List holds and bookings.
    Holds(holds::ListArgs),
    /// Give a booking to another buyer, also after the sale has closed.
    Transfer(booking::TransferArgs),
    /// Load bookings from a file.
    #[command(subcommand)]
    Booking(crate::seller::sales::load::BookingCommand),
    /// Wait for places of a sold-out trip.
    #[command(subcommand)]
    Waitlist(crate::seller::sales::waitlist::WaitlistCommand),
    /// Reserve seats or quotas for a box office or agent.
    #[command(subcommand)]
    Channel(channel::ChannelCommand),
    /// Limit the places that are sold at each fare.
    #[command(subcommand)]
    Class(class::ClassCommand),
    /// Hold and confirm places on several trips, all or nothing.
    #[command(subcommand)]
    Bundle(bundle::BundleCommand),
    /// Sell the same places on a named set of trips.
    #[command(subcommand)]
    Season(season::SeasonCommand),
    /// Read the change feed and manage its consumer groups.
    #[command(subcommand)]
    Feed(feed::FeedCommand),
    /// Withdraw seats from sale.
    ///
    /// Fails if one is taken. With --displace, --force or a plan, it also blocks sold seats, and
    /// gives their owners other places as far as there are any.
    Block(block::BlockArgs),
    /// Put blocked seats back on sale.
    Unblock(block::UnblockArgs),
    /// List the blocks of a trip.
    Blocks(block::ListArgs),
    /// Freeze, thaw or close the sale of a trip.
    #[command(subcommand)]
    Sale(sale::SaleCommand),
    /// Inspect a seat.
    #[command(subcommand)]
    Seat(seat::SeatCommand),
    /// Inspect and operate the cluster.
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    /// Show nodes, shards, rates, latency and hot trips, updated live.
    ///
    /// Prints one sample with --once, with `-o json`, or if the output is not a terminal.
    Top(crate::operator::top::Args),
    /// Create, renew and revoke TLS certificates.
    Certs(crate::operator::security::certs::Args),
    /// Manage bearer tokens of the gRPC API.
    #[command(subcommand)]
    Token(crate::operator::security::token::TokenCommand),
    /// Manage tenants and their limits.
    #[command(subcommand)]
    Tenant(crate::operator::security::tenant::TenantCommand),
    /// Read and verify the log of administrative actions.
    #[command(subcommand)]
    Audit(crate::operator::security::audit_log::AuditCommand),
    /// List, add, drain, remove and replace the nodes of the cluster.
    #[command(subcommand)]
    Member(member::MemberCommand),
    /// Back the cluster up, archive its log, and restore it.
    #[command(subcommand)]
    Backup(crate::operator::backup::BackupCommand),
    /// Inspect and salvage the data directories of stopped nodes.
    #[command(subcommand)]
    Data(crate::operator::data::DataCommand),
    /// Collect information for a bug report.
    #[command(subcommand)]
    Debug(crate::operator::debug::DebugCommand),
    /// Inject faults into a staging cluster.
    Fault(fault::Args),
    /// Move the time of a test cluster.
    #[command(subcommand)]
    Clock(crate::developer::clock::ClockCommand),
    /// Generate load and report throughput and latency.
    ///
    /// Buyers release every hold, also after Ctrl-C, unless --leave-seats-taken allows another mix.
    Load(load::args::Args),
    /// Benchmark Seatgrid against Redis, PostgreSQL and etcd.
    ///
    /// Starts each system in turn on its own ports and directories, runs the same workload and
    /// stops it. Systems that are not installed are skipped (Debian: `apt install redis-server
    /// postgresql etcd-server`).
    #[cfg(feature = "bench")]
    Bench(Box<crate::developer::bench::Args>),
    /// Estimate the cluster size for a target throughput.
    ///
    /// Measures the CPU cost of holds and refusals and the throughput of one trip on three local
    /// nodes, then extrapolates. Measurements and estimates are reported separately.
    #[cfg(feature = "bench")]
    Capacity(crate::developer::capacity::Args),
    /// Run a no-op server, which `bench` uses to measure the load generator's own limit.
    #[command(hide = true)]
    #[cfg(feature = "bench")]
    BenchNullServer {
        /// Local port to listen on.
        #[arg(long)]
        port: u16,
        /// Serve gRPC.
        #[arg(long)]
        grpc: bool,
        /// Write each request to a file in the current directory before replying.
        #[arg(long, conflicts_with = "grpc")]
        durable: bool,
        /// Also wait for this durable server.
        #[arg(long, requires = "durable")]
        follower: Option<std::net::SocketAddr>,
    },
    /// Audit replica consistency and seat totals.
    ///
    /// With a ledger, also audits the acknowledged commands.
    Check(check::Args),
    /// Start a local cluster and shop with sample trips.
    #[cfg_attr(not(feature = "edge"), command(about = "Start a local cluster with sample trips"))]
    Dev(dev::Args),
    /// Run one node of a cluster.
    Node(node::Args),
    #[cfg(feature = "gateway")]
    #[command(flatten)]
    Gateway(crate::edge_commands::GatewayCommand),
    /// Print a shell completion script.
    Completions(completions::Args),
    /// Write a man page for every command.
    Man(crate::developer::man::Args),
}

impl Command {
    /// Whether the command runs servers in child processes, which inherit its settings of memory.
    pub(crate) fn starts_servers(&self) -> bool {
        match self {
            Self::Dev(_) => true,
            #[cfg(feature = "bench")]
            Self::Bench(_) | Self::Capacity(_) | Self::BenchNullServer { .. } => true,
            #[cfg(feature = "edge")]
            Self::Gateway(command) => command.is_rush(),
            _ => false,
        }
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum TripCommand {
    /// Open a trip for sale.
    Open(Box<trip::OpenArgs>),
    /// Open the trips of a timetable.
    #[command(subcommand)]
    Import(import::ImportCommand),
    /// Price trips and put them on sale in the shop.
    #[cfg(feature = "edge")]
    Publish(crate::shop::publish::Args),
    /// List the shop's stored prices that an upgrade takes off sale or replaces.
    #[cfg(feature = "edge")]
    PriceChanges(crate::shop::price_changes::Args),
    /// List trips.
    List(trip::ListArgs),
    /// List the trips that leave a stop, earliest first.
    Departures(departures::Args),
    /// Show a trip and optionally its seats.
    Show(show::Args),
    /// Count the places that a hold with a channel, class or entitlement can get.
    Availability(availability::Args),
    /// Stream changes to a trip.
    Watch(watch::Args),
    /// Print the passenger list of a trip.
    Manifest(manifest::Args),
    /// Change the title, stops, times, capacity or rules of a trip, and keep its bookings.
    ///
    /// Options that are not given keep their value.
    Update(Box<update::UpdateArgs>),
    /// Move a trip to another layout.
    ///
    /// A booking keeps seats of the same name, or is reseated together in the matching zone. If the
    /// plan has a loss, prints it and exits with 4, unless --displace or --force accepts it.
    SwapVehicle(update::SwapArgs),
    /// Cancel a trip. Only a restore from a backup undoes this.
    ///
    /// Its bookings end, unless --displace keeps them.
    Cancel(lifecycle::CancelArgs),
    /// Move the displaced passengers of a trip to other trips.
    ///
    /// Parties stay together, get the kinds of seat that they need, and keep their zone where it
    /// has room. They go before waitlists and the public, whose sales pause for that moment. Exits
    /// with 4 if anybody is left, or with 5 if a repetition may move them. It is safe to interrupt
    /// and to run again.
    Rebook(rebook::Args),
    /// Remove a trip, and report its bookings to the feed as cancelled.
    Delete(lifecycle::RemoveArgs),
    /// Remove a trip that is over, and report its bookings to the feed as archived.
    Archive(lifecycle::RemoveArgs),
    /// Undo a deletion or an update of one trip from a backup, and keep the later sales.
    ///
    /// Prints the plan and applies it. If it has a conflict or a loss, exits with 4 instead, unless
    /// --prefer and --force decide them. The trip is off sale until it is whole. Repeat the command
    /// if it is interrupted.
    Restore(crate::operator::backup::trip::Args),
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory as _;

    #[test]
    fn clap_definitions_are_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    fn valid_command_lines_parse() {
        for line in [
            "trip open t1 --layout coach.json --stops A,B,C --max-per-buyer 4 --late reacquire",
            "trip import gtfs feed.zip --layout coach.json --from 2026-01-01 --days 7",
            "trip list --prefix ice- -o json",
            "trip show t1 --seats --legs 0..2",
            "hold t1 1A 1B --buyer ann --ttl 10m --legs 1..3",
            "hold t1 --best 3 --zone First --adjacent",
            "hold t1 --zone Standing --quantity 4",
            "confirm t1 0190f3a2-7b1c-7def-8123-456789abcdef --fence 7",
            "cancel t1 0190f3a27b1c7def8123456789abcdef 1A",
            "swap t1 0190f3a27b1c7def8123456789abcdef --give 1A --take 2A",
            "sale freeze t1",
            "seat explain t1 14A --leg 2",
            "cluster transfer-leader 3 --to 2",
            "load --buyers 1000 --mode open --rate 20k --workload life --ledger run.jsonl",
            "check --ledger run.jsonl",
            "completions bash",
        ] {
            let words = std::iter::once("seatgrid").chain(line.split(' '));
            assert!(Cli::try_parse_from(words).is_ok(), "{line}");
        }
    }

    #[test]
    fn invalid_command_lines_are_rejected() {
        for line in [
            "hold t1",
            "hold t1 1A --best 2",
            "hold t1 --quantity 2",
            "hold t1 --best 2 --quantity 2 --zone Z",
            "trip open t1",
            "trip show t1 --legs 2..2",
            "confirm t1 not-an-id",
            "load --mode open",
            "block t1",
            "channel set t1 box",
            "channel set t1 box --zone Z --quota 0",
            "channel set t1 box 1A --zone Z",
            "hold t1 1A --entitled window",
            "feed tail --group g --prefix t",
            "feed reset g",
            "hold t1 1A --split",
            "exchange t1 0190f3a27b1c7def8123456789abcdef --to-trip t2 --take-blocked",
            "exchange t1 0190f3a27b1c7def8123456789abcdef 1A --ttl 5m",
            "trip departures --to Bonn",
            "hold t1 1A --class Saver --cheapest",
            "class set t1 Saver --legs 0..1",
            "class set t1 Saver --limit 1 --unlimited",
            "class set t1 Saver --opens-at soon",
            "bundle hold 1A",
            "bundle hold --trips a,b",
            "season hold s 1A --legs 0..1",
        ] {
            let words = std::iter::once("seatgrid").chain(line.split(' '));
            assert!(Cli::try_parse_from(words).is_err(), "{line}");
        }
    }
}

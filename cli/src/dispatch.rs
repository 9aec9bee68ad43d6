//! Runs the subcommand that the arguments name.

use crate::args::{Command, TripCommand};
use crate::base::failure::Failure;
use crate::context::Context;
#[cfg(feature = "bench")]
use crate::developer::{bench, capacity};
use crate::developer::{clock, completions, dev, fault, man};
use crate::help;
use crate::operator::cluster::{member, node, subcommands as cluster};
use crate::operator::security::{audit_log, certs, tenant, token};
use crate::operator::{data, debug, feed};
use crate::seller::bundles::{bundle, exchange, season};
use crate::seller::inventory::{availability, channel, class, enquire};
use crate::seller::sales::{booking, hold, holds, waitlist};
use crate::seller::trips::{
    block, departures, import, layout, lifecycle, manifest, rebook, sale, seat, show, trip, update,
    watch,
};

/// Runs a subcommand to completion.
pub(crate) async fn run(context: &Context, command: Command) -> Result<(), Failure> {
    match command {
        Command::Trip(TripCommand::Open(args)) => trip::open(context, *args).await,
        Command::Trip(TripCommand::Import(args)) => import::run(context, args).await,
        Command::Trip(TripCommand::List(args)) => trip::list(context, args).await,
        Command::Trip(TripCommand::Departures(args)) => departures::run(context, args).await,
        Command::Trip(TripCommand::Show(args)) => show::run(context, args).await,
        Command::Enquire(args) => enquire::run(context, args).await,
        Command::Trip(TripCommand::Availability(args)) => availability::run(context, args).await,
        Command::Trip(TripCommand::Watch(args)) => watch::run(context, args).await,
        #[cfg(feature = "edge")]
        Command::Trip(TripCommand::Publish(args)) => crate::shop::publish::run(context, args).await,
        #[cfg(feature = "edge")]
        Command::Trip(TripCommand::PriceChanges(args)) => {
            crate::shop::price_changes::run(context, args).await
        }
        Command::Trip(TripCommand::Manifest(args)) => manifest::run(context, args).await,
        Command::Trip(TripCommand::Update(args)) => update::update(context, *args).await,
        Command::Trip(TripCommand::SwapVehicle(args)) => update::swap_vehicle(context, args).await,
        Command::Trip(TripCommand::Cancel(args)) => lifecycle::cancel(context, args).await,
        Command::Trip(TripCommand::Rebook(args)) => rebook::run(context, args).await,
        Command::Trip(TripCommand::Delete(args)) => lifecycle::delete(context, args).await,
        Command::Trip(TripCommand::Archive(args)) => lifecycle::archive(context, args).await,
        Command::Trip(TripCommand::Restore(args)) => {
            crate::operator::backup::trip::run(context, args).await
        }
        Command::Layout(args) => layout::run(context, args),
        Command::Hold(args) => hold::run(context, args).await,
        Command::Extend(args) => booking::extend(context, args).await,
        Command::Pay(args) => booking::pay(context, args).await,
        Command::Confirm(args) => booking::confirm(context, args).await,
        Command::Release(args) => booking::release(context, args).await,
        Command::Cancel(args) => booking::cancel(context, args).await,
        Command::Swap(args) => booking::swap(context, args).await,
        Command::Exchange(args) => exchange::run(context, *args).await,
        Command::Lookup(args) => holds::lookup(context, args).await,
        Command::Holds(args) => holds::list(context, args).await,
        Command::Transfer(args) => booking::transfer(context, args).await,
        Command::Booking(command) => crate::seller::sales::load::run(context, command).await,
        Command::Waitlist(args) => waitlist::run(context, args).await,
        Command::Channel(args) => channel::run(context, args).await,
        Command::Class(args) => class::run(context, args).await,
        Command::Bundle(args) => bundle::run(context, args).await,
        Command::Season(args) => season::run(context, args).await,
        Command::Feed(args) => feed::run(context, args).await,
        Command::Block(args) => block::block(context, args).await,
        Command::Unblock(args) => block::unblock(context, args).await,
        Command::Blocks(args) => block::list(context, args).await,
        Command::Sale(args) => sale::run(context, args).await,
        Command::Seat(args) => seat::run(context, args).await,
        Command::Cluster(args) => cluster::run(context, args).await,
        Command::Certs(args) => certs::run(context, args).await,
        Command::Token(args) => token::run(context, args).await,
        Command::Tenant(args) => tenant::run(context, args).await,
        Command::Audit(args) => audit_log::run(context, args).await,
        Command::Member(args) => member::run(context, args).await,
        Command::Backup(args) => crate::operator::backup::run(context, args).await,
        Command::Data(args) => data::run(context, args),
        Command::Debug(args) => debug::run(context, args).await,
        Command::Clock(args) => clock::run(context, args).await,
        Command::Fault(args) => fault::run(context, args).await,
        #[cfg(feature = "bench")]
        Command::Bench(args) => bench::run(context, *args).await,
        #[cfg(feature = "bench")]
        Command::Capacity(args) => capacity::run(context, args).await,
        #[cfg(feature = "bench")]
        Command::BenchNullServer { .. } => unreachable!("handled before the runtime starts"),
        Command::Check(args) => crate::operator::check::run(context, args).await,
        Command::Completions(args) => completions::run(context, args, help::command()),
        Command::Man(args) => man::run(context, args, help::command()),
        Command::Top(args) => crate::operator::top::run(context, args).await,
        Command::Dev(args) => dev::run(context, args).await,
        Command::Node(args) => node::run(context, args, None).await,
        #[cfg(feature = "gateway")]
        Command::Gateway(command) => crate::edge_commands::run(context, command).await,
        Command::Load(args) => crate::developer::load::run(context, args).await,
    }
}

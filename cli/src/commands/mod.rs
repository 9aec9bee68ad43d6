//! Subcommand implementations and dispatch.

pub(crate) mod audit_log;
pub(crate) mod availability;
#[cfg(feature = "bench")]
pub(crate) mod bench;
pub(crate) mod block;
pub(crate) mod booking;
pub(crate) mod bundle;
mod bundle_check;
#[cfg(feature = "bench")]
pub(crate) mod capacity;
pub(crate) mod certs;
pub(crate) mod channel;
pub(crate) mod class;
mod class_file;
pub(crate) mod clock;
pub(crate) mod cluster;
mod cluster_health;
pub(crate) mod cluster_init;
pub(crate) mod completions;
pub(crate) mod data;
pub(crate) mod debug;
mod definition;
pub(crate) mod dev;
pub(crate) mod fault;
pub(crate) mod feed;
#[cfg(feature = "gateway")]
pub(crate) mod gateway;
mod geometry;
pub(crate) mod hold;
pub(crate) mod holds;
pub(crate) mod import;
mod join;
pub(crate) mod layout;
pub(crate) mod lifecycle;
pub(crate) mod man;
pub(crate) mod manifest;
pub(crate) mod member;
mod member_change;
mod metadata_change;
mod names;
pub(crate) mod node;
mod ok_to_stop;
pub(crate) mod outcome;
pub(crate) mod places;
pub(crate) mod plan;
mod plan_effects;
pub(crate) mod rebalance;
mod rebalance_progress;
pub(crate) mod revocation;
pub(crate) mod rules;
pub(crate) mod sale;
pub(crate) mod sale_state;
pub(crate) mod season;
mod season_add;
pub(crate) mod seat;
pub(crate) mod seat_drawing;
#[cfg(feature = "edge")]
pub(crate) mod shop;
pub(crate) mod show;
mod snapshot;
pub(crate) mod stops;
pub(crate) mod tenant;
mod timetable;
pub(crate) mod token;
mod transfer_leader;
pub(crate) mod trip;
mod unknown_outcome;
pub(crate) mod unsafe_recover;
pub(crate) mod update;
pub(crate) mod waitlist;
pub(crate) mod watch;

use crate::args::{Command, TripCommand};
use crate::context::Context;
use crate::failure::Failure;

/// Runs a subcommand to completion.
pub(crate) async fn run(context: &Context, command: Command) -> Result<(), Failure> {
    match command {
        Command::Trip(TripCommand::Open(args)) => trip::open(context, args).await,
        Command::Trip(TripCommand::Import(args)) => import::run(context, args).await,
        Command::Trip(TripCommand::List(args)) => trip::list(context, args).await,
        Command::Trip(TripCommand::Show(args)) => show::run(context, args).await,
        Command::Trip(TripCommand::Availability(args)) => availability::run(context, args).await,
        Command::Trip(TripCommand::Watch(args)) => watch::run(context, args).await,
        #[cfg(feature = "edge")]
        Command::Trip(TripCommand::Publish(args)) => shop::publish::run(context, args).await,
        Command::Trip(TripCommand::Manifest(args)) => manifest::run(context, args).await,
        Command::Trip(TripCommand::Update(args)) => update::update(context, *args).await,
        Command::Trip(TripCommand::SwapVehicle(args)) => update::swap_vehicle(context, args).await,
        Command::Trip(TripCommand::Cancel(args)) => lifecycle::cancel(context, args).await,
        Command::Trip(TripCommand::Delete(args)) => lifecycle::delete(context, args).await,
        Command::Trip(TripCommand::Archive(args)) => lifecycle::archive(context, args).await,
        Command::Trip(TripCommand::Restore(args)) => crate::backup::trip::run(context, args).await,
        Command::Layout(args) => layout::run(context, args),
        Command::Hold(args) => hold::run(context, args).await,
        Command::Extend(args) => booking::extend(context, args).await,
        Command::Pay(args) => booking::pay(context, args).await,
        Command::Confirm(args) => booking::confirm(context, args).await,
        Command::Release(args) => booking::release(context, args).await,
        Command::Cancel(args) => booking::cancel(context, args).await,
        Command::Swap(args) => booking::swap(context, args).await,
        Command::Lookup(args) => holds::lookup(context, args).await,
        Command::Holds(args) => holds::list(context, args).await,
        Command::Transfer(args) => booking::transfer(context, args).await,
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
        Command::Backup(args) => crate::backup::run(context, args).await,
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
        Command::Check(args) => crate::check::run(context, args).await,
        Command::Completions(args) => completions::run(context, args),
        Command::Man(args) => man::run(context, args),
        Command::Top(args) => crate::top::run(context, args).await,
        Command::Dev(args) => dev::run(context, args).await,
        Command::Node(args) => node::run(context, args, None).await,
        #[cfg(feature = "gateway")]
        Command::Gateway(command) => gateway::run(context, command).await,
        Command::Load(args) => crate::load::run(context, args).await,
    }
}

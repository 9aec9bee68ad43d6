//! The commands that need the shop.

mod check_in;
pub(crate) mod publish;
mod rush;
mod saga;

use crate::context::Context;
use crate::failure::Failure;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ShopCommand {
    /// Check tickets by their QR codes, offline or through the edge.
    ///
    /// Prints one line per code. Exits with 0 if all were admitted, and with 4 if any was refused.
    CheckIn(check_in::Args),
    /// Rehearse an on-sale rush, from the waiting room to the ticket, and audit the result.
    ///
    /// Starts its own cluster and shop unless --url is given. Takes no money and sends no messages.
    /// Exits with 1 if the audit fails, a buyer fails or the time runs out.
    Rush(rush::Args),
    /// Inspect, retry and reconcile checkout jobs.
    Saga(saga::Args),
}

pub(crate) async fn run(context: &Context, command: ShopCommand) -> Result<(), Failure> {
    match command {
        ShopCommand::CheckIn(args) => check_in::run(context, args).await,
        ShopCommand::Rush(args) => Box::pin(rush::run(context, args)).await,
        ShopCommand::Saga(args) => saga::run(context, args).await,
    }
}

//! The commands that need the edge.

mod api_key;
mod check_in;
pub(crate) mod edge;
pub(crate) mod publish;
mod rush;
mod saga;
pub(crate) mod user;

use crate::context::Context;
use crate::escape;
use crate::failure::{Exit, Failure};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ShopCommand {
    /// Serve the HTTP API and the web shop.
    Edge(edge::Args),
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
    /// Manage accounts of the shop.
    #[command(subcommand)]
    User(user::UserCommand),
    /// Manage keys of the HTTP inventory API.
    #[command(subcommand)]
    ApiKey(api_key::ApiKeyCommand),
}

impl ShopCommand {
    /// Whether the command has work to do after a shutdown signal.
    pub(crate) fn handles_signals(&self) -> bool {
        matches!(self, Self::Edge(_) | Self::Rush(_))
    }
}

pub(crate) async fn run(context: &Context, command: ShopCommand) -> Result<(), Failure> {
    match command {
        ShopCommand::Edge(args) => edge::run(context, args).await,
        ShopCommand::CheckIn(args) => check_in::run(context, args).await,
        ShopCommand::Rush(args) => Box::pin(rush::run(context, args)).await,
        ShopCommand::Saga(args) => saga::run(context, args).await,
        ShopCommand::User(args) => user::run(context, args).await,
        ShopCommand::ApiKey(args) => api_key::run(context, args).await,
    }
}

impl From<::edge::Error> for Failure {
    fn from(error: ::edge::Error) -> Self {
        let exit = match error.status() {
            400 => Exit::Usage,
            404 => Exit::NotFound,
            401..500 => Exit::Refused,
            503 | 504 => Exit::Unavailable,
            _ => Exit::Failed,
        };
        Self::with_exit(exit, escape::inline(&error.to_string()))
    }
}

//! The subcommands that exist only in a build with the edge, and their dispatch.

use crate::base::failure::Failure;
use crate::context::Context;
#[cfg(feature = "edge")]
use crate::developer::rush;
use crate::shop::{api_key, edge, user};
#[cfg(feature = "edge")]
use crate::shop::{check_in, saga};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum GatewayCommand {
    /// Serve the HTTP API and the web shop.
    #[cfg_attr(not(feature = "edge"), command(about = "Serve the HTTP API and the seat picker"))]
    Edge(edge::Args),
    #[cfg(feature = "edge")]
    #[command(flatten)]
    Shop(ShopCommand),
    /// Manage accounts of the edge.
    #[command(subcommand)]
    User(user::UserCommand),
    /// Manage keys of the HTTP inventory API.
    #[command(subcommand)]
    ApiKey(api_key::ApiKeyCommand),
}

impl GatewayCommand {
    #[cfg(feature = "edge")]
    pub(crate) fn is_rush(&self) -> bool {
        matches!(self, Self::Shop(ShopCommand::Rush(_)))
    }

    /// Whether the command has work to do after a shutdown signal.
    pub(crate) fn handles_signals(&self) -> bool {
        match self {
            Self::Edge(_) => true,
            #[cfg(feature = "edge")]
            Self::Shop(_) => self.is_rush(),
            Self::User(_) | Self::ApiKey(_) => false,
        }
    }
}

pub(crate) async fn run(context: &Context, command: GatewayCommand) -> Result<(), Failure> {
    match command {
        GatewayCommand::Edge(args) => edge::run(context, args).await,
        #[cfg(feature = "edge")]
        GatewayCommand::Shop(command) => run_shop(context, command).await,
        GatewayCommand::User(args) => user::run(context, args).await,
        GatewayCommand::ApiKey(args) => api_key::run(context, args).await,
    }
}

#[cfg(feature = "edge")]
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ShopCommand {
    /// Check tickets by their QR codes, offline or through the edge.
    ///
    /// Prints one line per code. Exits with 0 if all were admitted, and with 4 if any was refused.
    CheckIn(check_in::Args),
    /// Rehearse an on-sale rush and audit the result.
    ///
    /// Buyers go from the waiting room to the ticket. Starts its own cluster and shop unless --url
    /// is given. Takes no money and sends no messages. Exits with 1 if the audit fails, a buyer
    /// fails or the time runs out.
    Rush(rush::Args),
    /// Inspect, retry and reconcile checkout jobs.
    Saga(saga::Args),
}

#[cfg(feature = "edge")]
async fn run_shop(context: &Context, command: ShopCommand) -> Result<(), Failure> {
    match command {
        ShopCommand::CheckIn(args) => check_in::run(context, args).await,
        ShopCommand::Rush(args) => Box::pin(rush::run(context, args)).await,
        ShopCommand::Saga(args) => saga::run(context, args).await,
    }
}

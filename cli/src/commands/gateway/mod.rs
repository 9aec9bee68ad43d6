//! The commands that need the edge, with or without the shop.

mod api_key;
pub(crate) mod edge;
pub(crate) mod user;

use crate::context::Context;
use crate::escape;
use crate::failure::{Exit, Failure};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum GatewayCommand {
    /// Serve the HTTP API and the web shop.
    #[cfg_attr(not(feature = "edge"), command(about = "Serve the HTTP API and the seat picker"))]
    Edge(edge::Args),
    #[cfg(feature = "edge")]
    #[command(flatten)]
    Shop(super::shop::ShopCommand),
    /// Manage accounts of the edge.
    #[command(subcommand)]
    User(user::UserCommand),
    /// Manage keys of the HTTP inventory API.
    #[command(subcommand)]
    ApiKey(api_key::ApiKeyCommand),
}

impl GatewayCommand {
    /// Whether the command has work to do after a shutdown signal.
    pub(crate) fn handles_signals(&self) -> bool {
        match self {
            Self::Edge(_) => true,
            #[cfg(feature = "edge")]
            Self::Shop(command) => matches!(command, super::shop::ShopCommand::Rush(_)),
            Self::User(_) | Self::ApiKey(_) => false,
        }
    }
}

pub(crate) async fn run(context: &Context, command: GatewayCommand) -> Result<(), Failure> {
    match command {
        GatewayCommand::Edge(args) => edge::run(context, args).await,
        #[cfg(feature = "edge")]
        GatewayCommand::Shop(command) => super::shop::run(context, command).await,
        GatewayCommand::User(args) => user::run(context, args).await,
        GatewayCommand::ApiKey(args) => api_key::run(context, args).await,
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

//! `seatgrid api-key`: keys for the HTTP inventory API.

use edge::{NewApiKey, Scope};

use super::edge::ConfigArg;
use crate::base::failure::Failure;
use crate::base::output::{Show, pairs};
use crate::context::Context;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ApiKeyCommand {
    /// Create a key and print it. It cannot be shown again.
    Create {
        /// A label, such as the gateway's name.
        name: String,
        /// Access level: read, book or manage, or check_in for a gate.
        #[arg(long, default_value = "book")]
        scope: Scope,
        #[command(flatten)]
        config: ConfigArg,
    },
}

impl Show for NewApiKey {
    fn text(&self) -> String {
        pairs(&[
            ("id", self.id.clone()),
            ("name", self.name.clone()),
            ("scope", self.scope.to_string()),
            ("key", self.key.clone()),
        ])
    }
}

pub(crate) async fn run(context: &Context, command: ApiKeyCommand) -> Result<(), Failure> {
    let ApiKeyCommand::Create { name, scope, config } = command;
    context.print(&config.create_database().await?.create_api_key(&name, scope).await?)
}

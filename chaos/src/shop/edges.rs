//! An edge process.

use anyhow::Result;

use super::api::Api;
use super::process::{Process, Seatgrid};

/// With which the edges verify the payment provider's events.
pub(super) const WEBHOOK_SECRET: &str = "whsec_chaos";

/// Selects the edges' settings in the operator's commands.
pub(super) const CONFIG: &str = "--config edge-1.toml";

pub(super) struct Edge {
    pub(super) process: Process,
    pub(super) api: Api,
    seatgrid: Seatgrid,
    config: String,
}

impl Edge {
    /// Writes the configuration of the edge that `api` addresses.
    pub(super) fn create(
        seatgrid: &Seatgrid,
        number: usize,
        api: Api,
        database_url: &str,
        provider_url: &str,
    ) -> Result<Self> {
        let config = format!("edge-{number}.toml");
        let listen = api.url.replace("http://", "");
        let settings = format!(
            "{}listen = '{listen}'\ndatabase_url = '{database_url}'\n\
             stripe.api_url = '{provider_url}'\nstripe.webhook_secret = '{WEBHOOK_SECRET}'\n",
            include_str!("edge.toml")
        );
        std::fs::write(seatgrid.directory.join(&config), settings)?;
        let process = Process::new(&format!("edge {number}"), &seatgrid.directory);
        Ok(Self { process, api, seatgrid: seatgrid.clone(), config })
    }

    pub(super) fn start(&self) -> Result<()> {
        self.process.start(self.seatgrid.command(&format!("edge --config {}", self.config)))
    }
}

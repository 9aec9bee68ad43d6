//! A cluster of one node with one shard, so that all changes are in one feed.

use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use client_sdk::{Client, Options};
use node::ports::Ports;
use node::{Config, Node, StartOptions};

use super::DEADLINE;
use super::clock::Clock;

pub(super) struct Cluster {
    pub(super) node: Node,
    pub(super) client: Client,
    _ports: Ports,
}

impl Cluster {
    pub(super) async fn start(directory: &Path, clock: Arc<Clock>) -> Result<Self> {
        let ports = Ports::claim(3)?;
        let [client, peer, admin] =
            [0, 1, 2].map(|n| format!("127.0.0.1:{}", ports.all().start + n));
        let text = format!(
            "[storage]\nsegment_mib = 1\n[cluster]\nid = 'shop'\nshards = 1\n\
             [[cluster.nodes]]\nid = 1\nclient = '{client}'\npeer = '{peer}'\nadmin = '{admin}'"
        );
        let mut config = Config::parse(Path::new("cluster.toml"), &text)?;
        // RUST_LOG overrides it.
        config.telemetry.log_filter = "off".into();
        node::telemetry::start_logging(&config.telemetry);
        let mut options = StartOptions::default();
        // The node takes a clock jump for an outage, and extends its holds by at most this.
        options.retention.max_outage_credit_s = 10;
        options.audit.interval_s = 0;
        let node = Node::start_with_clock(&config, 1, directory, options, clock).await?;
        let options = Options::default().deadline(DEADLINE);
        let client = Client::connect([format!("http://{client}")], options).await?;
        Ok(Self { node, client, _ports: ports })
    }
}

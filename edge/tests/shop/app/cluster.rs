//! A cluster of one node with one shard, so that all changes are in one feed.

use std::sync::Arc;

use anyhow::Result;
use client_sdk::{Client, Options};
use testkit_nodes::Nodes;

use super::DEADLINE;
use super::clock::Clock;

pub(super) async fn start(clock: Arc<Clock>) -> Result<(Nodes, Client)> {
    let mut nodes = Nodes::new(1, 1);
    nodes.configure("[storage]\nsegment_mib = 1");
    nodes.clock = Some(clock);
    // The node takes a clock jump for an outage, and extends its holds by at most this.
    nodes.options.retention.max_outage_credit_s = 10;
    nodes.options.audit.interval_s = 0;
    nodes.try_start_node(1).await?;
    let options = Options::default().deadline(DEADLINE);
    let client = Client::connect([nodes.endpoint(1)], options).await?;
    Ok((nodes, client))
}

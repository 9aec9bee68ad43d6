//! `seatgrid top`: a live view of the cluster.

mod sample;
mod screen;
mod tables;

use std::io::IsTerminal as _;
use std::time::Duration;

use client_sdk::{Client, Error};
use futures::future::join_all;

use self::sample::{Counters, Sample};
use crate::base::failure::Failure;
use crate::base::output::Output;
use crate::base::value;
use crate::context::Context;

/// A node that takes longer to respond is shown as down, so that it cannot freeze the view.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Time between updates, over which rates and latency are measured.
    #[arg(long, value_parser = value::positive_duration, default_value = "2s")]
    interval: Duration,
    /// Print one sample and exit.
    #[arg(long)]
    once: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let mut sampler = Sampler::start(client, args.interval).await?;
    let is_interactive = std::io::stdout().is_terminal() && std::io::stdin().is_terminal();
    if is_interactive && !args.once && context.output == Output::Table {
        return screen::run(sampler).await;
    }
    context.print(&sampler.next().await)
}

/// Polls all nodes and compares each response with the previous one.
struct Sampler {
    client: Client,
    interval: Duration,
    last: Counters,
}

impl Sampler {
    async fn start(client: Client, interval: Duration) -> Result<Self, Error> {
        let last = Counters { topology: client.node_topology().await?, ..Counters::default() };
        let mut sampler = Self { client, interval, last };
        sampler.last = sampler.read().await;
        Ok(sampler)
    }

    async fn next(&mut self) -> Sample {
        tokio::time::sleep(self.interval).await;
        let counters = self.read().await;
        let sample = Sample::between(&self.last, &counters);
        self.last = counters;
        sample
    }

    /// Falls back to the last known topology, so that an outage shows as nodes that are down.
    async fn read(&self) -> Counters {
        let topology = match tokio::time::timeout(NODE_TIMEOUT, self.client.node_topology()).await {
            Ok(Ok(topology)) => topology,
            _ => self.last.topology.clone(),
        };
        let calls = topology.nodes.iter().map(|node| async {
            let call = tokio::time::timeout(NODE_TIMEOUT, self.client.activity(&node.endpoint));
            let activity = match call.await {
                Ok(response) => response.map_err(|error| error.to_string()),
                Err(_) => Err("request timed out".to_owned()),
            };
            (node.node_id, activity)
        });
        let nodes = join_all(calls).await.into_iter().collect();
        Counters { topology, nodes }
    }
}

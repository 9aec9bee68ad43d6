//! `seatgrid clock`: moves the time of a test cluster.

use std::time::Duration;

use client_sdk::Client;
use serde_json::json;
use tokio::time::timeout;

use super::dev;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::unix_ms_text;
use crate::value;

/// An advance waits for the leaders of all shards, which must not hold up a stale read.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum ClockCommand {
    /// Move time forward, and wait until overdue holds have expired.
    ///
    /// Only a cluster from `seatgrid dev --ephemeral` allows it. Its shop follows. Holds are not
    /// extended as they are after an outage.
    Advance {
        /// How far, such as 90s, 10m or 2d.
        #[arg(value_parser = value::duration)]
        by: Duration,
    },
}

/// This machine's time, or that of a test cluster, which may have been advanced.
pub(super) async fn now_ms(client: &Client) -> u64 {
    if client.cluster_id() == dev::CLUSTER_ID
        && let Ok(Ok(clock)) = timeout(READ_TIMEOUT, client.advance_clock(Duration::ZERO)).await
    {
        return clock.now_ms;
    }
    value::unix_ms(jiff::Timestamp::now())
}

pub(super) async fn run(context: &Context, command: ClockCommand) -> Result<(), Failure> {
    let ClockCommand::Advance { by } = command;
    let clock = context.client().await?.advance_clock(by).await?;
    let message = format!("the cluster's time is {}", unix_ms_text(clock.now_ms));
    let fields = json!({ "now_ms": clock.now_ms, "advanced_ms": clock.advanced_ms });
    context.output.done(&message, &fields)
}

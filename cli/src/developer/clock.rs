//! `seatgrid clock`: moves the time of a test cluster.

use std::time::Duration;

use serde_json::json;

use crate::base::failure::Failure;
use crate::base::value;
use crate::base::value::unix_ms_text;
use crate::context::Context;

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

pub(crate) async fn run(context: &Context, command: ClockCommand) -> Result<(), Failure> {
    let ClockCommand::Advance { by } = command;
    let clock = context.client().await?.advance_clock(by).await?;
    let message = format!("the cluster's time is {}", unix_ms_text(clock.now_ms));
    let fields = json!({ "now_ms": clock.now_ms, "advanced_ms": clock.advanced_ms });
    context.output.done(&message, &fields)
}

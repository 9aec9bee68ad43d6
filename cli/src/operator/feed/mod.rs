//! `seatgrid feed`: the change feed and its consumer groups.

mod groups;
mod tail;

use clap::Subcommand;
use client_sdk::FeedStart;
use client_sdk::ids::Timestamp;

use crate::base::failure::Failure;
use crate::base::value;
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum FeedCommand {
    /// Print the changes of all trips, one per line, in order per trip.
    Tail(tail::Args),
    /// Show the retained offsets, and each group's offset, lag and consumer.
    Groups,
    /// Move a consumer group, creating it if necessary.
    Reset(groups::ResetArgs),
    /// Delete a consumer group. Stop its consumers first, or they create it again.
    Delete {
        /// Group name.
        group: String,
    },
}

pub(crate) async fn run(context: &Context, command: FeedCommand) -> Result<(), Failure> {
    match command {
        FeedCommand::Tail(args) => tail::run(context, args).await,
        FeedCommand::Groups => groups::list(context).await,
        FeedCommand::Reset(args) => groups::reset(context, args).await,
        FeedCommand::Delete { group } => groups::delete(context, &group).await,
    }
}

/// Parses a place that exists in the feed of every shard.
fn start(text: &str) -> Result<FeedStart, &'static str> {
    match (text, text.parse()) {
        ("oldest", _) => Ok(FeedStart::Oldest),
        ("end", _) => Ok(FeedStart::End),
        (_, Ok(time)) => Ok(FeedStart::Time(Timestamp::from_unix_ms(value::unix_ms(time)))),
        _ => Err("expected oldest, end, or a time such as 2026-12-01T10:00:00Z"),
    }
}

//! `seatgrid feed groups`, `reset` and `delete`.

use client_sdk::ids::ShardId;
use client_sdk::{FeedStart, pb};
use serde::Serialize;
use serde_json::json;

use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, optional, table, table_text};
use crate::base::value;
use crate::context::Context;

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("where").required(true).args(["to", "offset"]))]
pub(crate) struct ResetArgs {
    /// Group name.
    group: String,
    /// Where to continue: `oldest`, `end` or a time.
    #[arg(long, value_name = "START", value_parser = super::start)]
    to: Option<FeedStart>,
    /// Continue at this offset of --shard.
    #[arg(long, requires = "shard")]
    offset: Option<u64>,
    /// Move only this shard.
    #[arg(long)]
    shard: Option<u32>,
}

#[derive(Debug, Default, Serialize)]
struct Overview {
    shards: Vec<Shard>,
    groups: Vec<Group>,
}

#[derive(Debug, Serialize)]
struct Shard {
    shard: u32,
    first_offset: u64,
    end_offset: u64,
    bytes: u64,
}

#[derive(Debug, Serialize)]
struct Group {
    group: String,
    shard: u32,
    offset: u64,
    lag: u64,
    /// Whether the next change is no longer retained.
    expired: bool,
    /// Absent unless its lease is running.
    consumer: Option<String>,
}

impl From<Vec<pb::ShardFeed>> for Overview {
    fn from(feeds: Vec<pb::ShardFeed>) -> Self {
        let mut overview = Self::default();
        let now_ms = value::unix_ms(jiff::Timestamp::now());
        for pb::ShardFeed { shard, first_offset, end_offset, bytes, mut groups } in feeds {
            groups.retain(|group| !group.name.starts_with(client_sdk::SHOP_GROUP_PREFIX));
            overview.shards.push(Shard { shard, first_offset, end_offset, bytes });
            overview.groups.extend(groups.into_iter().map(|state| Group {
                lag: state.lag(end_offset),
                group: state.name,
                shard,
                offset: state.offset,
                expired: state.offset < first_offset,
                consumer: (state.lease_until_ms > now_ms).then_some(state.consumer),
            }));
        }
        overview.groups.sort_by(|a, b| a.group.cmp(&b.group));
        overview
    }
}

impl Show for Overview {
    fn text(&self) -> String {
        let mut shards = table(["SHARD", "FIRST", "END", "BYTES"]);
        for &Shard { shard, first_offset, end_offset, bytes } in &self.shards {
            shards.add_row([shard.into(), first_offset, end_offset, bytes].map(|n| n.to_string()));
        }
        let mut groups = table(["GROUP", "SHARD", "OFFSET", "LAG", "CONSUMER"]);
        for Group { group, shard, offset, lag, expired, consumer } in &self.groups {
            let offset = if *expired { format!("{offset} (expired)") } else { offset.to_string() };
            let consumer = optional(consumer.as_ref());
            groups.add_row([group, &shard.to_string(), &offset, &lag.to_string(), &consumer]);
        }
        format!("{}\n\n{}", table_text(&shards), table_text(&groups))
    }
}

pub(super) async fn list(context: &Context) -> Result<(), Failure> {
    context.print(&Overview::from(context.client().await?.describe_feed().await?))
}

pub(super) async fn reset(context: &Context, args: ResetArgs) -> Result<(), Failure> {
    let client = context.client().await?;
    let to = args.to.or(args.offset.map(FeedStart::Offset)).expect("clap requires one of them");
    let shards = args.shard.map_or(0..=client.shard_count() - 1, |shard| shard..=shard);
    for shard in shards.clone() {
        let reset = client.reset_group(&args.group, ShardId::new(shard), to).await;
        reset.map_err(|error| match shard == *shards.start() {
            true => Failure::from(error),
            false => Failure::from(error)
                .prepend_hint(format!("the group has moved only on the shards before {shard}")),
        })?;
    }
    let mut overview = Overview::from(client.describe_feed().await?);
    overview.groups.retain(|row| row.group == args.group);
    context.print(&overview)
}

pub(super) async fn delete(context: &Context, group: &str) -> Result<(), Failure> {
    if !context.client().await?.delete_group(group).await? {
        let failure = Failure::with_exit(Exit::NotFound, format!("no group {group:?}"));
        return Err(failure.hint("see `seatgrid feed groups`"));
    }
    context
        .output
        .done(&format!("deleted group {group}"), &json!({ "done": "deleted", "group": group }))
}

//! `seatgrid feed tail`.

use std::time::Duration;

use client_sdk::ids::ShardId;
use client_sdk::{Client, Consumer, FeedBatch, FeedStart, GroupOptions, pb, ride_note};
use serde::Serialize;

use crate::base::escape;
use crate::base::failure::Failure;
use crate::base::output::{Output, Show, try_line};
use crate::base::value::unix_ms_text;
use crate::context::Context;
use crate::seller::sales::hold_view::{Links, RideNote};
use crate::seller::trips::definition::DefinitionView;
use crate::seller::trips::watch::{ChangeView, NamedChange};

/// How often `--no-follow` checks the progress of the group's other members.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Join this consumer group, and commit changes once they are printed.
    #[arg(long)]
    group: Option<String>,
    /// Where to start: `oldest`, `end` or a time. An existing group continues at its offsets.
    /// Default: `oldest` with --group or --no-follow, otherwise `end`.
    #[arg(long, value_name = "START", value_parser = super::start)]
    from: Option<FeedStart>,
    /// Only trips whose id starts with this prefix.
    #[arg(long, conflicts_with = "group")]
    prefix: Option<String>,
    /// Exit after catching up with the present end of the feed.
    #[arg(long)]
    no_follow: bool,
    /// Exit after N changes.
    #[arg(long, value_name = "N")]
    limit: Option<u64>,
}

pub(super) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let mut consumer = None;
    let result = tokio::select! {
        biased;
        () = node::shutdown_signal(false) => Err(Failure::interrupted()),
        result = follow(context, args, &mut consumer) => result,
    };
    if let Some(consumer) = consumer {
        // During an outage the leases expire instead.
        let _ = tokio::time::timeout(context.timeout, consumer.close()).await;
    }
    result
}

/// Stores its consumer in `joined`, so that the caller can close it after an interrupt.
async fn follow(
    context: &Context,
    args: Args,
    joined: &mut Option<Consumer>,
) -> Result<(), Failure> {
    let client = context.client().await?;
    let is_live = args.group.is_none() && !args.no_follow;
    let start = args.from.unwrap_or(if is_live { FeedStart::End } else { FeedStart::Oldest });
    let mut tail = Tail {
        ends: if args.no_follow { Some(client.describe_feed().await?) } else { None },
        client,
        output: context.output,
        prefix: args.prefix.unwrap_or_default(),
        remaining: args.limit.unwrap_or(u64::MAX),
    };
    let Some(group) = args.group else { return tail.read(start).await };
    tail.warn_after_restore(&group).await?;
    let consumer = tail.client.consumer(GroupOptions::new(&group).start(start)).await?;
    tail.consume(&group, joined.insert(consumer)).await
}

struct Tail {
    client: Client,
    output: Output,
    prefix: String,
    /// With `--no-follow`, the shards as they were at the start.
    ends: Option<Vec<pb::ShardFeed>>,
    /// Changes still to print; 0 once standard output is closed.
    remaining: u64,
}

impl Tail {
    async fn read(&mut self, start: FeedStart) -> Result<(), Failure> {
        let mut feed = self.client.tail_feed(start).await?;
        while self.remaining > 0
            && !self.has_caught_up(|shard| feed.offsets().get(&ShardId::new(shard)).copied())
        {
            // The offsets also move without a change, for example past those that a restore skips.
            if let Ok(batch) = tokio::time::timeout(PROGRESS_INTERVAL, feed.next()).await {
                self.print(&batch?)?;
            }
        }
        Ok(())
    }

    /// A restore takes the group's offsets back, so no cursor shows that it has read lost changes.
    async fn warn_after_restore(&self, group: &str) -> Result<(), Failure> {
        let history = crate::base::history::read(&self.client).await?;
        if history == 0 {
            return Ok(());
        }
        let feeds = self.client.describe_feed().await?;
        let mut states = feeds.iter().flat_map(|feed| &feed.groups);
        if !states.any(|state| state.name == group && state.lease_until_ms > history) {
            eprintln!(
                "warning: the cluster was restored or recovered at {}; changes that this group \
                 read before then may have been undone; see docs/cluster/recovery.md",
                unix_ms_text(history)
            );
        }
        Ok(())
    }

    async fn consume(&mut self, group: &str, consumer: &mut Consumer) -> Result<(), Failure> {
        while self.remaining > 0 && !self.group_has_caught_up(group).await? {
            let Ok(next) = tokio::time::timeout(PROGRESS_INTERVAL, consumer.next()).await else {
                continue;
            };
            let delivery = next?;
            let printed = self.print(&delivery)?;
            match delivery.commit_first(printed).await {
                Err(error) if self.remaining > 0 => {
                    self.output.status(&format!("changes may be printed again: {error}"))
                }
                result => result?,
            }
        }
        Ok(())
    }

    async fn group_has_caught_up(&self, group: &str) -> Result<bool, Failure> {
        if self.ends.is_none() {
            return Ok(false);
        }
        let feeds = self.client.describe_feed().await?;
        Ok(self.has_caught_up(|shard| {
            let feed = feeds.iter().find(|feed| feed.shard == shard)?;
            Some(feed.groups.iter().find(|state| state.name == group)?.offset)
        }))
    }

    fn has_caught_up(&self, offset: impl Fn(u32) -> Option<u64>) -> bool {
        let is_reached = |end: &pb::ShardFeed| offset(end.shard) >= Some(end.end_offset);
        self.ends.as_ref().is_some_and(|ends| ends.iter().all(is_reached))
    }

    /// Returns the number of changes that were written.
    fn print(&mut self, batch: &FeedBatch) -> Result<usize, Failure> {
        let mut printed = 0;
        for change in batch.changes.iter().filter(|one| one.trip_id.starts_with(&self.prefix)) {
            let text = self.output.render(&Line::new(batch.shard, change.clone()))?;
            if self.remaining == 0 || !try_line(&text)? {
                self.remaining = 0;
                break;
            }
            self.remaining -= 1;
            printed += 1;
        }
        Ok(printed)
    }
}

#[derive(Debug, Serialize)]
struct Line {
    shard: u32,
    offset: u64,
    trip: String,
    #[serde(flatten)]
    change: NamedChange,
    reference: String,
    channel: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    fare_class: String,
    #[serde(flatten)]
    links: Links,
    #[serde(flatten)]
    ride: RideNote,
    #[serde(skip_serializing_if = "Option::is_none")]
    definition: Option<DefinitionView>,
}

impl Line {
    fn new(shard: ShardId, record: pb::FeedChange) -> Self {
        Self {
            shard: shard.get(),
            offset: record.offset,
            trip: record.trip_id,
            change: NamedChange::new(record.change.unwrap_or_default(), record.seat_names, &[]),
            reference: record.reference,
            channel: record.channel,
            fare_class: record.fare_class,
            links: Links::new(&record.split_of, record.bundle_trip_id, record.exchange.as_deref()),
            ride: RideNote {
                booked_to_stop: record.booked_to_stop,
                former_places: record.former_places,
            },
            definition: record.definition.map(|definition| (*definition).into()),
        }
    }
}

impl Show for Line {
    fn text(&self) -> String {
        let Self { shard, offset, trip, fare_class, .. } = self;
        let class =
            if fare_class.is_empty() { String::new() } else { format!("class {fare_class}") };
        // In JSON it stays a cancellation, which is what frees the places.
        let kind = if self.links.is_replaced() { "exchanged" } else { &self.change.change.kind };
        let mut line =
            format!("{shard}/{offset:<6} {} {}", escape::inline(trip), self.change.text_as(kind));
        let RideNote { booked_to_stop, former_places } = &self.ride;
        let ride = match &self.change.change {
            // Such a change has said more than the two fields can.
            ChangeView { ride: Some(_), .. } => String::new(),
            // Its ride may be over, or it may be displaced.
            ChangeView { kind, .. } if *former_places && kind == "swapped-out" => {
                "gets no other place".to_owned()
            }
            _ => ride_note(booked_to_stop, *former_places),
        };
        let notes = [class, self.links.text(), self.links.exchange_text(false), ride];
        for note in notes.iter().filter(|note| !note.is_empty()) {
            line = format!("{line}  {}", escape::inline(note));
        }
        line
    }
}

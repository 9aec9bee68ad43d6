//! Converts the messages of the `Feed` service.

use actors::feed::{
    Cursor, FeedBatch, FeedChange, FeedInfo, Group, GroupAction, GroupCommand, GroupError,
};
use actors::ids::{ShardId, Timestamp};
use actors::seat_map::{ChangeKind, Places, Successor};
use proto::pb::feed_cursor::At;
use proto::pb::{self, Code, LeaderHint, Problem};

use super::holds::fill_page;
use super::view::{change_in_zone, id, with_owner};
use super::{definition, failure_problem};

pub(crate) fn cursor(wire: Option<pb::FeedCursor>) -> Cursor {
    match wire.and_then(|cursor| cursor.at) {
        None | Some(At::End(false)) => Cursor::Start,
        Some(At::Offset(offset)) => Cursor::Offset(offset),
        Some(At::TimeMs(ms)) => Cursor::Time(Timestamp::from_unix_ms(ms)),
        Some(At::End(true)) => Cursor::End,
    }
}

pub(crate) fn batch(batch: FeedBatch, shard: ShardId, large_layouts: bool) -> pb::ReadFeedResponse {
    let offsets = Vec::from_iter(batch.changes.iter().map(|one| one.offset));
    let changes = fill_page(batch.changes.into_iter().map(|one| change(one, shard, large_layouts)));
    // Offsets are not consecutive across a restore.
    let next_offset = offsets.get(changes.len()).copied().unwrap_or(batch.next_offset);
    pb::ReadFeedResponse { changes, next_offset, end_offset: batch.end_offset }
}

/// A change as `ReadFeed` returns it.
#[must_use]
pub fn change(mut one: FeedChange, shard: ShardId, large_layouts: bool) -> pb::FeedChange {
    let (zone, quantity) = match one.change.places {
        Places::Quantity { count, .. } => (one.names.pop().unwrap_or_default(), count),
        Places::Seats(_) => Default::default(),
    };
    // The rest of a party that was exchanged in part can be cancelled later.
    let is_its_change = |next: &Successor| {
        one.change.kind == ChangeKind::Cancelled && one.change.pos.packed() == next.position
    };
    pb::FeedChange {
        exchange: super::exchange::links(&one.options, is_its_change),
        offset: one.offset,
        trip_id: one.trip.to_string(),
        change: Some(with_owner(change_in_zone(&one.change, shard, zone, quantity), one.owner)),
        definition: one
            .definition
            .map(|new| Box::new(definition::of_change(*new, &one.change, large_layouts))),
        seat_names: one.names,
        split_of: one.options.split_of().map(id).unwrap_or_default(),
        booked_to_stop: one.options.booked_to().unwrap_or_default().to_owned(),
        former_places: one.options.is_unseated(),
        bundle_trip_id: one.options.bundle.map(|mark| mark.lead_trip).unwrap_or_default(),
        fare_class: one.options.fare_class,
        reference: one.options.reference,
        channel: one.options.channel,
    }
}

/// Converts everything but the cursor.
pub(crate) fn group_command(r: pb::UpdateGroupRequest) -> Result<GroupCommand, Problem> {
    let mut command = GroupCommand::default();
    command.set_action(match r.action() {
        pb::GroupAction::Claim => GroupAction::Claim,
        pb::GroupAction::Commit => GroupAction::Commit,
        pb::GroupAction::Reset => GroupAction::Reset,
        pb::GroupAction::Delete => GroupAction::Delete,
        pb::GroupAction::Unspecified => {
            return Err(Problem::invalid("action", "an action is required"));
        }
    });
    command.group = r.group;
    command.consumer = r.consumer;
    command.lease_ms = r.lease_ms;
    command.epoch = r.epoch;
    Ok(command)
}

pub(crate) fn group(
    Group { name, offset, epoch, consumer, lease_until_ms, .. }: Group,
) -> pb::GroupState {
    pb::GroupState { name, offset, epoch, consumer, lease_until_ms, skipped_offsets: 0 }
}

pub(crate) fn info(feed: FeedInfo, shard: ShardId) -> pb::ShardFeed {
    let state = |it: &Group| pb::GroupState {
        skipped_offsets: feed.skipped_after(it.offset),
        ..group(it.clone())
    };
    pb::ShardFeed {
        shard: shard.get(),
        first_offset: feed.first_offset,
        end_offset: feed.end_offset,
        bytes: feed.bytes as u64,
        groups: feed.groups.iter().map(state).collect(),
    }
}

pub(crate) fn group_problem(
    action: GroupAction,
    error: GroupError,
    hint: impl FnOnce(Option<u64>) -> Option<LeaderHint>,
) -> Problem {
    // Epochs only grow, so an outdated one stays outdated. A lease that refuses a claim can end.
    let is_final = action == GroupAction::Commit && matches!(error, GroupError::Fenced(_));
    let problem = match error {
        GroupError::Invalid(field, reason) => Problem::invalid(field, reason),
        GroupError::Failed(failure) => failure_problem(failure, hint),
        GroupError::Fenced(Some(group)) if !group.consumer.is_empty() => Problem {
            retry_at_ms: group.lease_until_ms,
            ..Problem::new(
                Code::GroupFenced,
                format!("the shard is leased to consumer {}", group.consumer),
            )
        },
        _ => Problem::new(Code::GroupFenced, "the group was reset or deleted; claim it again"),
    };
    Problem { is_final, ..problem }
}

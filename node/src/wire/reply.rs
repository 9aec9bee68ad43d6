//! Converts successful replies to protobuf.

use actors::ids::LogPosition;
use actors::seat_map::{HoldState, Lateness, Layout, Reply, ReplyStatus};
use proto::ids::ShardId;
use proto::pb::{self, pipeline_reply::Reply as Wire};

use super::holds;

/// The shard and log position at which a command was decided.
#[derive(Clone, Copy)]
pub(crate) struct Origin {
    pub(crate) shard: ShardId,
    pub(crate) position: LogPosition,
}

impl Origin {
    pub(crate) fn wire(self) -> pb::Position {
        pb::Position { shard: self.shard.get(), index: self.position.packed() }
    }
}

/// Converts a reply. `layout` is given when the response must include seat names.
pub(crate) fn reply(
    reply: &Reply,
    origin: Origin,
    layout: Option<&Layout>,
    status: Option<&ReplyStatus>,
) -> Wire {
    let (replayed, superseded) =
        status.map_or((false, false), |status| (status.replayed, status.superseded));
    let state =
        holds::state(status.map_or_else(|| implied_state(reply), |status| status.state)).into();
    let places = status.and_then(holds::places);
    let position = Some(origin.wire());
    match reply {
        Reply::Opened { places, legs } => Wire::Opened(pb::OpenTripResponse {
            position,
            places: *places,
            legs: (*legs).into(),
            replayed,
        }),
        Reply::Held(grant) => Wire::Held(pb::HoldResponse {
            fence: grant.fence.get(),
            expires_at_ms: grant.expires_at.as_unix_ms(),
            seats: layout
                .map(|layout| holds::seat_names(&grant.places, layout))
                .unwrap_or_default(),
            fare_class: status.map(|status| status.fare_class.clone()).unwrap_or_default(),
            position,
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Extended { expires_at, .. } => Wire::Extended(pb::ExtendResponse {
            expires_at_ms: expires_at.as_unix_ms(),
            position,
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Paying { expires_at, .. } => Wire::PaymentBegun(pb::BeginPaymentResponse {
            pinned_until_ms: expires_at.as_unix_ms(),
            position,
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Confirmed { fence, late, .. } => Wire::Confirmed(pb::ConfirmResponse {
            position,
            reacquired: *late == Lateness::Reacquired,
            fence: fence.get(),
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Released { .. } => Wire::Released(pb::ReleaseResponse { position, replayed, state }),
        Reply::Cancelled { left, .. } => Wire::Cancelled(pb::CancelResponse {
            position,
            left: *left,
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Swapped(grant) => Wire::Swapped(pb::SwapResponse {
            position,
            fence: grant.fence.get(),
            replayed,
            state,
            superseded,
            places,
        }),
        Reply::Blocked { .. } => {
            Wire::Blocked(pb::BlockResponse { position, replayed, superseded })
        }
        Reply::Unblocked { left, .. } => {
            Wire::Unblocked(pb::UnblockResponse { position, left: *left, replayed, superseded })
        }
        Reply::Frozen
        | Reply::Thawed
        | Reply::SalesClosed
        | Reply::Expired { .. }
        | Reply::Managed(_) => Wire::SaleSet(pb::SetSaleResponse { position, replayed }),
        Reply::Batch(replies) => {
            let replies = (0..).zip(replies).map(|(tag, part)| {
                let status = status.and_then(|status| status.parts.get(tag as usize));
                pb::PipelineReply { tag, reply: Some(self::reply(part, origin, layout, status)) }
            });
            Wire::Batch(pb::BatchResponse { replies: replies.collect(), position, replayed })
        }
    }
}

/// The state in which a newly executed command leaves its hold.
fn implied_state(reply: &Reply) -> Option<HoldState> {
    Some(match reply {
        Reply::Held(_) => HoldState::Held,
        Reply::Paying { .. } => HoldState::Paying,
        Reply::Released { .. } => HoldState::Released,
        Reply::Cancelled { left: 0, .. } => HoldState::Cancelled,
        Reply::Confirmed { .. } | Reply::Cancelled { .. } => HoldState::Sold,
        _ => return None,
    })
}

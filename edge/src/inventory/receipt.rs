//! The result of an inventory command as JSON.

use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use serde::Serialize;
use utoipa::ToSchema;

use super::holds::granted_seats;
use super::views::id_text;
use crate::time::Time;

/// The result of a command. Fields that do not apply to the command are absent.
#[derive(Default, Serialize, ToSchema)]
pub(super) struct Receipt {
    #[serde(skip_serializing_if = "Option::is_none")]
    hold_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    block_id: Option<String>,
    /// The seats of a new hold; empty for general admission.
    #[serde(skip_serializing_if = "Option::is_none")]
    seats: Option<Vec<String>>,
    /// The hold's fencing token from now on.
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Time>,
    /// Whether a confirm took back the seats of an expired hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    reacquired: Option<bool>,
    /// Places still booked or blocked.
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<u32>,
    /// The results of a batch, in order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(no_recursion)]
    results: Option<Vec<Receipt>>,
}

impl Receipt {
    pub(super) fn new(command: Command, reply: Reply) -> Self {
        let mut receipt = Self::default();
        match &command {
            Command::Hold(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::HoldBest(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::HoldQuantity(hold) => receipt.hold_id = id_text(&hold.hold_id),
            Command::Block(block) => receipt.block_id = id_text(&block.command_id),
            _ => {}
        }
        match (command, reply) {
            (command, Reply::Held(held)) => {
                receipt.seats = Some(granted_seats(command, held.seats));
                receipt.fence = Some(held.fence);
                receipt.expires_at = Time::from_wire(held.expires_at_ms);
            }
            (_, Reply::Extended(reply)) => {
                receipt.expires_at = Time::from_wire(reply.expires_at_ms)
            }
            (_, Reply::PaymentBegun(reply)) => {
                receipt.expires_at = Time::from_wire(reply.pinned_until_ms);
            }
            (_, Reply::Confirmed(reply)) => {
                (receipt.fence, receipt.reacquired) = (Some(reply.fence), Some(reply.reacquired));
            }
            (_, Reply::Swapped(reply)) => receipt.fence = Some(reply.fence),
            (_, Reply::Cancelled(reply)) => receipt.left = Some(reply.left),
            (_, Reply::Unblocked(reply)) => receipt.left = Some(reply.left),
            (Command::Batch(batch), Reply::Batch(reply)) => {
                let pairs = batch.commands.into_iter().zip(reply.replies);
                receipt.results =
                    pairs.map(|(c, r)| Some(Self::new(c.command?, r.reply?))).collect();
            }
            _ => {}
        }
        receipt
    }
}

//! Inventory commands as JSON, and their translation to the wire format.

use base::error::{Error, Result};
use base::validate;
use bytes::Bytes;
use client_sdk::ids::{CommandId, HoldId, TripId};
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{new_command_id, pb};
use identity::auth::api_keys::Scope;
use serde::Deserialize;
use utoipa::ToSchema;

use super::holds::{HoldRequest, wire_id, wire_legs};
use super::names::NamesId;
use super::views::LatePolicy;
use crate::app::App;

/// One command. `id` names its hold or block.
#[derive(Deserialize, ToSchema)]
#[serde(tag = "command", rename_all = "snake_case", deny_unknown_fields)]
#[expect(clippy::large_enum_variant, reason = "holds are the most frequent command")]
pub(super) enum Action {
    Hold {
        id: Option<String>,
        body: HoldRequest,
    },
    Extend {
        id: String,
        body: Option<ExtendRequest>,
    },
    #[serde(alias = "begin-payment")]
    BeginPayment {
        id: String,
        body: Option<BeginPaymentRequest>,
    },
    Confirm {
        id: String,
        body: Option<ConfirmRequest>,
    },
    Release {
        id: String,
        body: Option<ReleaseRequest>,
    },
    Cancel {
        id: String,
        body: Option<CancelHoldRequest>,
    },
    Swap {
        id: String,
        body: SwapRequest,
    },
    Block {
        id: Option<String>,
        body: BlockRequest,
    },
    Unblock {
        id: String,
        body: Option<PartRequest>,
    },
    Sale {
        body: SaleRequest,
    },
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ExtendRequest {
    /// New lifetime from now. Defaults to the trip's.
    ttl_ms: Option<u64>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct BeginPaymentRequest {
    /// Defaults to the trip's longest payment window.
    window_ms: Option<u64>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ConfirmRequest {
    /// The hold's fencing token. Not checked if absent.
    fence: Option<u64>,
    late: Option<LatePolicy>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ReleaseRequest {
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

/// Some seats, or some general-admission places. Neither means everything.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PartRequest {
    #[schema(min_items = 1)]
    seats: Option<Vec<String>>,
    #[schema(minimum = 1)]
    quantity: Option<u32>,
    if_names: Option<NamesId>,
}

/// Some seats or general-admission places of a booking. Neither means everything. Of a booking with
/// a `ride`, a quantity takes those without a place first.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CancelHoldRequest {
    #[schema(min_items = 1)]
    seats: Option<Vec<String>>,
    #[schema(minimum = 1)]
    quantity: Option<u32>,
    /// The booking's fencing token, which a transfer replaces. Not checked if absent.
    fence: Option<u64>,
    if_names: Option<NamesId>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

/// On the wire an empty selection means everything, which a caller must not get by accident.
pub(super) fn wire_selection(
    seats: Option<Vec<String>>,
    quantity: Option<u32>,
) -> Result<(Vec<String>, u32)> {
    if quantity == Some(0) || seats.as_ref().is_some_and(Vec::is_empty) {
        return Err(Error::invalid("seats", "nothing is selected; omit the field to select all"));
    }
    Ok((seats.unwrap_or_default(), quantity.unwrap_or(0)))
}

/// The error for a request that gives up a number of places, and has no idempotency key.
pub(super) fn quantity_needs_key() -> Error {
    let why = "is required with a quantity, because a retry would free further places";
    Error::invalid("Idempotency-Key", why)
}

impl PartRequest {
    fn into_wire(self, trip_id: String, block_id: Bytes, command_id: Bytes) -> Result<Command> {
        let (seats, quantity) = wire_selection(self.seats, self.quantity)?;
        let if_names = NamesId::to_wire(self.if_names);
        Ok(Command::Unblock(pb::UnblockRequest {
            trip_id,
            block_id,
            command_id,
            seats,
            quantity,
            if_names,
        }))
    }
}

impl CancelHoldRequest {
    fn into_wire(self, trip_id: String, hold_id: Bytes, command_id: Bytes) -> Result<Command> {
        let (seats, quantity) = wire_selection(self.seats, self.quantity)?;
        let fence = self.fence.unwrap_or(0);
        let if_names = NamesId::to_wire(self.if_names);
        Ok(Command::Cancel(pb::CancelRequest {
            trip_id,
            hold_id,
            command_id,
            seats,
            quantity,
            fence,
            if_names,
            if_revision: self.if_revision.unwrap_or(0),
        }))
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SwapRequest {
    give: Vec<String>,
    /// A seat that is also in `give` stays. Consecutive swaps of a batch can take each other's
    /// seats.
    take: Vec<String>,
    fence: Option<u64>,
    /// Skips the selection rules and the limit of the fare class. Needs `manage`.
    #[serde(default)]
    override_rules: bool,
    if_names: Option<NamesId>,
    /// The `revision` that it must have. Not checked if absent.
    if_revision: Option<u64>,
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BlockRequest {
    seats: Vec<String>,
    /// A general-admission zone, instead of seats.
    zone: String,
    quantity: u32,
    reason: String,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    if_names: Option<NamesId>,
}

impl BlockRequest {
    pub fn into_wire(self, trip: &TripId, id: HoldId) -> Result<pb::BlockRequest> {
        Ok(pb::BlockRequest {
            trip_id: trip.to_string(),
            command_id: wire_id(id),
            seats: self.seats,
            zone: self.zone,
            quantity: self.quantity,
            legs: wire_legs(self.from_stop, self.to_stop)?,
            reason: validate::line("reason", &self.reason, 0..=256)?,
            if_names: NamesId::to_wire(self.if_names),
        })
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SaleRequest {
    action: SaleAction,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum SaleAction {
    Freeze,
    Thaw,
    Close,
}

impl From<SaleAction> for pb::SaleAction {
    fn from(action: SaleAction) -> Self {
        match action {
            SaleAction::Freeze => Self::Freeze,
            SaleAction::Thaw => Self::Thaw,
            SaleAction::Close => Self::Close,
        }
    }
}

impl Action {
    pub(super) fn scope(&self) -> Scope {
        match self {
            Self::Block { .. } | Self::Unblock { .. } | Self::Sale { .. } => Scope::Manage,
            Self::Hold { body, .. } => body.scope(),
            Self::Swap { body, .. } if body.override_rules => Scope::Manage,
            _ => Scope::Book,
        }
    }

    /// Whether the command gives up a number of places, so that a repeat would give up more.
    pub(super) fn frees_a_quantity(&self) -> bool {
        match self {
            Self::Cancel { body: Some(body), .. } => body.quantity.is_some(),
            Self::Unblock { body: Some(body), .. } => body.quantity.is_some(),
            _ => false,
        }
    }

    /// Without a `key`, confirm and release get the id that the cluster derives from the hold.
    pub(super) async fn into_command(
        self,
        app: &App,
        trip: &TripId,
        key: Option<CommandId>,
    ) -> Result<Command> {
        let own_id = HoldId::from(key.unwrap_or_else(new_command_id));
        let chosen = |id: Option<String>| id.map_or(Ok(own_id), |id| id.parse());
        let target = |id: String| id.parse::<HoldId>().map(wire_id);
        let derived = key.is_none() && matches!(self, Self::Confirm { .. } | Self::Release { .. });
        let command_id = if derived { Bytes::new() } else { wire_id(own_id) };
        let trip_id = trip.as_str().to_owned();
        Ok(match self {
            Self::Hold { id, body } => {
                let standing = body.is_standing(app, trip).await?;
                body.into_command(trip, chosen(id)?, standing)?
            }
            Self::Extend { id, body } => {
                let body = body.unwrap_or_default();
                Command::Extend(pb::ExtendRequest {
                    trip_id,
                    hold_id: target(id)?,
                    command_id,
                    ttl_ms: body.ttl_ms.unwrap_or(0),
                    if_revision: body.if_revision.unwrap_or(0),
                })
            }
            Self::BeginPayment { id, body } => {
                let body = body.unwrap_or_default();
                Command::BeginPayment(pb::BeginPaymentRequest {
                    trip_id,
                    hold_id: target(id)?,
                    command_id,
                    window_ms: body.window_ms.unwrap_or(0),
                    if_revision: body.if_revision.unwrap_or(0),
                })
            }
            Self::Confirm { id, body } => {
                let body = body.unwrap_or_default();
                Command::Confirm(pb::ConfirmRequest {
                    trip_id,
                    hold_id: target(id)?,
                    command_id,
                    fence: body.fence.unwrap_or(0),
                    late: LatePolicy::to_wire(body.late),
                    if_revision: body.if_revision.unwrap_or(0),
                })
            }
            Self::Release { id, body } => Command::Release(pb::ReleaseRequest {
                trip_id,
                hold_id: target(id)?,
                command_id,
                if_revision: body.and_then(|body| body.if_revision).unwrap_or(0),
            }),
            Self::Cancel { id, body } => {
                body.unwrap_or_default().into_wire(trip_id, target(id)?, command_id)?
            }
            Self::Swap { id, body } => Command::Swap(pb::SwapRequest {
                trip_id,
                hold_id: target(id)?,
                command_id,
                fence: body.fence.unwrap_or(0),
                give: body.give,
                take: body.take,
                override_rules: body.override_rules,
                if_names: NamesId::to_wire(body.if_names),
                if_revision: body.if_revision.unwrap_or(0),
            }),
            Self::Block { id, body } => Command::Block(body.into_wire(trip, chosen(id)?)?),
            Self::Unblock { id, body } => {
                body.unwrap_or_default().into_wire(trip_id, target(id)?, command_id)?
            }
            Self::Sale { body } => {
                let action = pb::SaleAction::from(body.action).into();
                Command::SetSale(pb::SetSaleRequest { trip_id, command_id, action })
            }
        })
    }
}

//! Routes that change a seat map.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json, NoQuery, Path};
use base::ids;
use client_sdk::ids::{CommandId, TripId};
use client_sdk::pb::pipeline_command::Command;
use client_sdk::{Client, new_command_id, pb};
use identity::auth::api_keys::ApiKey;
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::access::Booker;
use super::commands::{
    Action, BeginPaymentRequest, BlockRequest, CancelHoldRequest, ConfirmRequest, ExtendRequest,
    PartRequest, ReleaseRequest, SaleRequest, SwapRequest, quantity_needs_key,
};
use super::final_refusal::FinalRefusal;
use super::holds::{HoldRequest, wire_id};
use super::receipt::{Outcome, Receipt};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(create_hold))
        .routes(routes!(extend_hold))
        .routes(routes!(begin_hold_payment))
        .routes(routes!(confirm_hold))
        .routes(routes!(release_hold))
        .routes(routes!(cancel_hold))
        .routes(routes!(swap_seats))
        .routes(routes!(block_seats))
        .routes(routes!(unblock_seats))
        .routes(routes!(set_sale))
        .routes(routes!(run_batch))
}

/// An authenticated write to the trip in the path.
struct Call {
    app: App,
    api_key: Arc<ApiKey>,
    trip: TripId,
    /// The hold or block in the path, if there is one.
    target: String,
    command_id: Option<CommandId>,
    final_refusal: FinalRefusal,
}

#[derive(Deserialize)]
struct CallPath {
    trip: String,
    #[serde(default, alias = "block")]
    hold: String,
}

impl FromRequestParts<App> for Call {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let Booker(api_key) = Booker::from_request_parts(parts, app).await?;
        NoQuery::from_request_parts(parts, app).await?;
        let Path(CallPath { trip, hold }) = Path::from_request_parts(parts, app).await?;
        let command_id =
            IdempotencyKey::from_request_parts(parts, app).await?.command_id(&api_key.id);
        let final_refusal = FinalRefusal::from_request_parts(parts, app).await?;
        let trip = trip.parse()?;
        Ok(Self { app: app.clone(), api_key, trip, target: hold, command_id, final_refusal })
    }
}

impl Call {
    async fn run(&self, action: Action) -> Result<Outcome<Receipt>> {
        self.send(self.authorize(action, self.command_id).await?).await
    }

    async fn run_on_target(
        &self,
        action: impl FnOnce(String) -> Action,
    ) -> Result<Outcome<Receipt>> {
        self.run(action(self.target.clone())).await
    }

    async fn authorize(&self, action: Action, id: Option<CommandId>) -> Result<Command> {
        self.api_key.require(action.scope())?;
        if action.frees_a_quantity() && self.command_id.is_none() {
            return Err(quantity_needs_key());
        }
        if matches!(action, Action::Hold { .. }) {
            self.app.auth.credentials.ensure_trip_active(&self.trip)?;
        }
        action.into_command(&self.app, &self.trip, id).await
    }

    async fn send(&self, command: Command) -> Result<Outcome<Receipt>> {
        let Self { app, trip, .. } = self;
        let execute = |client: &Client| {
            let client = client.clone().with_final_refusal(self.final_refusal.is_wanted);
            let command = &command;
            async move { client.execute_outcome(trip, command).await }
        };
        let reply = app.cluster.call(trip, execute).await?.value;
        app.trips.record_write(trip);
        Receipt::new(command, reply).into_outcome()
    }
}

/// Hold seats, all or none
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 201, body = Data<Receipt>)))]
async fn create_hold(call: Call, Json(body): Json<HoldRequest>) -> Result<Outcome<Receipt>> {
    call.run(Action::Hold { id: None, body }).await.map(Outcome::created)
}

/// Give a hold more time
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/extend",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn extend_hold(call: Call, Json(body): Json<ExtendRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Extend { id, body: Some(body) }).await
}

/// Keep a hold for the payment window
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/begin-payment",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn begin_hold_payment(
    call: Call,
    Json(body): Json<BeginPaymentRequest>,
) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::BeginPayment { id, body: Some(body) }).await
}

/// Turn a hold into a booking
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/confirm",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn confirm_hold(call: Call, Json(body): Json<ConfirmRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Confirm { id, body: Some(body) }).await
}

/// Release a hold
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/release",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn release_hold(call: Call, Json(body): Json<ReleaseRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Release { id, body: Some(body) }).await
}

/// Cancel all or part of a booking
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/cancel",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn cancel_hold(call: Call, Json(body): Json<CancelHoldRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Cancel { id, body: Some(body) }).await
}

/// Swap seats of a hold or booking
#[utoipa::path(post, path = "/api/v1/trips/{trip}/holds/{hold}/swap",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn swap_seats(call: Call, Json(body): Json<SwapRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Swap { id, body }).await
}

/// Take free seats off sale
#[utoipa::path(post, path = "/api/v1/trips/{trip}/blocks", params(FinalRefusal),
    security(("api_key" = ["manage"])), responses((status = 201, body = Data<Receipt>)))]
async fn block_seats(call: Call, Json(body): Json<BlockRequest>) -> Result<Outcome<Receipt>> {
    call.run(Action::Block { id: None, body }).await.map(Outcome::created)
}

/// Put blocked seats back on sale
#[utoipa::path(post, path = "/api/v1/trips/{trip}/blocks/{block}/unblock",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Receipt>)))]
async fn unblock_seats(call: Call, Json(body): Json<PartRequest>) -> Result<Outcome<Receipt>> {
    call.run_on_target(|id| Action::Unblock { id, body: Some(body) }).await
}

/// Freeze, thaw or close the sale
#[utoipa::path(post, path = "/api/v1/trips/{trip}/sale",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Receipt>)))]
async fn set_sale(call: Call, Json(body): Json<SaleRequest>) -> Result<Outcome<Receipt>> {
    call.run(Action::Sale { body }).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct BatchRequest {
    #[schema(min_items = 1, max_items = 64)]
    commands: Vec<Action>,
}

/// Run several commands atomically
#[utoipa::path(post, path = "/api/v1/trips/{trip}/batch", params(FinalRefusal),
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Receipt>)))]
async fn run_batch(call: Call, Json(body): Json<BatchRequest>) -> Result<Outcome<Receipt>> {
    if !(1..=64).contains(&body.commands.len()) {
        return Err(Error::invalid("commands", "must have 1 to 64 entries"));
    }
    let batch_id = call.command_id.unwrap_or_else(new_command_id);
    let mut commands = Vec::new();
    for (tag, action) in (0_u32..).zip(body.commands) {
        let id = ids::derive(&["batch", &batch_id.to_string(), &tag.to_string()]);
        let command = Some(call.authorize(action, Some(id)).await?);
        commands.push(pb::PipelineCommand { tag, command, ..Default::default() });
    }
    let trip_id = call.trip.to_string();
    let command_id = wire_id(batch_id);
    call.send(Command::Batch(pb::BatchRequest { trip_id, command_id, commands })).await
}

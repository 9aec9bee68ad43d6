//! Routes with which an integrator's server creates tokens and checks their carts out.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::error::{Code, Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Path, mark_replayed};
use base::time::Time;
use client_sdk::new_command_id;
use identity::auth::Reader;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::cart::Cart;
use super::contents::Layouts;
use super::positions::{QueueTokens, SkipQueue};
use super::terms::Terms;
use super::tokens::Token;
use super::views::PickerToken;
use super::{checkout, credential};
use crate::app::{App, Routes};
use crate::inventory::access::Booker;

const TOKEN_ENDED: Code = Code::new("TOKEN_ENDED", 410);

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(create_picker_token))
        .routes(routes!(get_picker_token, end_picker_token))
        .routes(routes!(check_out_picker_cart))
        .routes(routes!(reopen_picker_cart))
        .routes(routes!(renew_picker_token))
}

#[derive(Serialize, ToSchema)]
struct NewPickerToken {
    id: String,
    /// The secret, for the buyer's browser.
    token: String,
    expires_at: Time,
}

impl NewPickerToken {
    fn new(app: &App, token: Token) -> Self {
        let secret = credential::secret(app, &token);
        Self { id: token.row.id, token: secret, expires_at: token.row.expires_at }
    }
}

/// Create a token with which one buyer's browser holds places
#[utoipa::path(post, path = "/api/v1/picker-tokens", security(("api_key" = ["book"])),
    params(SkipQueue,
        ("Queue-Token" = Option<String>, Header, description = "The buyer's `position_token`")),
    responses((status = 201, body = Data<NewPickerToken>)))]
async fn create_picker_token(
    State(app): State<App>,
    Booker(key): Booker,
    request: IdempotencyKey,
    queue: QueueTokens,
    Json(terms): Json<Terms>,
) -> Result<Response> {
    terms.validate(&key)?;
    let id = request.command_id(&format!("picker token {}", key.id));
    let id = id.unwrap_or_else(new_command_id).to_string();
    let mut bound = terms.clone();
    let is_new = match bound.bind(&app, None).await {
        Ok(()) => Token::insert(&app, &id, &key, &bound, &queue).await?,
        // An update may have renamed a zone between a request and its retry.
        Err(error) => Token::find(&app, &id).await?.map(|_| false).ok_or(error)?,
    };
    let token = find(&app, &key, &id).await?;
    if !terms.repeats(&token.written) {
        return Err(Error::key_reused().detail("id", id));
    }
    if !token.is_valid() {
        let message = "the token of this Idempotency-Key has expired or was ended; renew it";
        return Err(TOKEN_ENDED.error(message).detail("id", id));
    }
    let created = Created(NewPickerToken::new(&app, token));
    Ok(if is_new { created.into_response() } else { mark_replayed(created) })
}

/// Any key that reaches the trips will do, because it can read their holds anyway.
async fn find(app: &App, key: &ApiKey, id: &str) -> Result<Token> {
    let token = Token::find(app, id).await?.filter(|token| token.terms.is_within_reach_of(key));
    token.ok_or_else(|| Error::not_found("picker token"))
}

/// Read a picker token's holds and cart
#[utoipa::path(get, path = "/api/v1/picker-tokens/{id}", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<PickerToken>)))]
async fn get_picker_token(
    State(app): State<App>,
    Reader(key): Reader,
    Path(id): Path<String>,
) -> Result<Data<PickerToken>> {
    let token = find(&app, &key, &id).await?;
    Ok(PickerToken::new(&Cart::read(&app, token, Layouts::Cached).await?).into())
}

/// End a picker token, and read the holds that it leaves
#[utoipa::path(delete, path = "/api/v1/picker-tokens/{id}", security(("api_key" = ["book"])),
    responses((status = 200, body = Data<PickerToken>)))]
async fn end_picker_token(
    State(app): State<App>,
    Booker(key): Booker,
    Path(id): Path<String>,
) -> Result<Data<PickerToken>> {
    let token = find(&app, &key, &id).await?.end(&app).await?;
    Ok(PickerToken::new(&Cart::read(&app, token, Layouts::Cached).await?).into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerCheckout {
    /// The version of the cart that the buyer saw.
    version: u32,
}

/// Freeze a picker token's cart at the version that the buyer saw
#[utoipa::path(post, path = "/api/v1/picker-tokens/{id}/checkout",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<PickerToken>)))]
async fn check_out_picker_cart(
    State(app): State<App>,
    Booker(key): Booker,
    Path(id): Path<String>,
    Json(body): Json<PickerCheckout>,
) -> Result<Data<PickerToken>> {
    let token = find(&app, &key, &id).await?;
    Ok(PickerToken::new(&checkout::freeze(&app, token, body.version).await?).into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PickerRenewal {
    /// Replace the token's terms. They need the same `buyer_id`, and must allow the cart's places.
    terms: Option<Terms>,
}

impl PickerRenewal {
    async fn apply(
        mut self,
        app: &App,
        key: &ApiKey,
        id: &str,
        reopen: bool,
        queue: &QueueTokens,
    ) -> Result<Data<NewPickerToken>> {
        let token = find(app, key, id).await?;
        if let Some(terms) = &mut self.terms {
            terms.validate(key)?;
            terms.bind(app, Some(&token.written)).await?;
        }
        let token = checkout::renew(app, token, key, self.terms.as_ref(), reopen, queue).await?;
        Ok(NewPickerToken::new(app, token).into())
    }
}

/// Give a picker token a new secret and lifetime, with the same cart
#[utoipa::path(post, path = "/api/v1/picker-tokens/{id}/renew",
    params(SkipQueue,
        ("Queue-Token" = Option<String>, Header, description = "The buyer's `position_token`")),
    security(("api_key" = ["book"])), responses((status = 200, body = Data<NewPickerToken>)))]
async fn renew_picker_token(
    State(app): State<App>,
    Booker(key): Booker,
    Path(id): Path<String>,
    queue: QueueTokens,
    Json(body): Json<PickerRenewal>,
) -> Result<Data<NewPickerToken>> {
    body.apply(&app, &key, &id, false, &queue).await
}

/// Let the buyer change a frozen cart again, and renew its picker token
#[utoipa::path(post, path = "/api/v1/picker-tokens/{id}/reopen",
    params(SkipQueue,
        ("Queue-Token" = Option<String>, Header, description = "The buyer's `position_token`")),
    security(("api_key" = ["book"])), responses((status = 200, body = Data<NewPickerToken>)))]
async fn reopen_picker_cart(
    State(app): State<App>,
    Booker(key): Booker,
    Path(id): Path<String>,
    queue: QueueTokens,
    Json(body): Json<PickerRenewal>,
) -> Result<Data<NewPickerToken>> {
    body.apply(&app, &key, &id, true, &queue).await
}

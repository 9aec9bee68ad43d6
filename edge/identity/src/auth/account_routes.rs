//! Routes for a user's own account.

use axum::extract::State;
use base::error::Result;
use base::http::{Accepted, Created, Data, Empty, Json};
use base::validate;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::sessions::{self, Session};
use super::{Caller, SignedIn, reset, verification};
use crate::accounts::users::{self, Profile, User};
use crate::app::{App, Routes};
use crate::message::{self, Channel, Message};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(login))
        .routes(routes!(refresh))
        .routes(routes!(logout))
        .routes(routes!(get_profile, update_profile))
        .routes(routes!(get_jwks))
}

pub(super) fn shop_routes() -> Routes {
    Routes::new()
        .routes(routes!(register))
        .routes(routes!(forgot_password))
        .routes(routes!(reset_password))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RegisterRequest {
    #[schema(format = Email)]
    email: String,
    #[schema(min_length = 8, max_length = 128)]
    password: String,
    #[schema(min_length = 1, max_length = 200)]
    full_name: String,
    /// An E.164 number for SMS notifications.
    #[schema(example = "+12025550100")]
    phone: Option<String>,
    /// E-mails a link that verifies the address. The account works without it.
    #[serde(default)]
    send_verification: bool,
}

/// Create an account and sign in
#[utoipa::path(post, path = "/api/v1/auth/register",
    responses((status = 201, body = Data<Session>)))]
async fn register(
    State(app): State<App>,
    Json(body): Json<RegisterRequest>,
) -> Result<Created<Session>> {
    let phone = body.phone.as_deref().unwrap_or_default();
    let profile = Profile { email: &body.email, full_name: &body.full_name, phone };
    let user = users::register(&app.store, profile, body.password).await?;
    if body.send_verification && message::sends_email(&app.config) {
        verification::request(&app, &user, Channel::Email).await?;
    }
    sessions::start(&app, &user).await.map(Created)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct LoginRequest {
    #[schema(format = Email)]
    email: String,
    password: String,
}

/// Sign in
#[utoipa::path(post, path = "/api/v1/auth/login", responses((status = 200, body = Data<Session>)))]
async fn login(State(app): State<App>, Json(body): Json<LoginRequest>) -> Result<Data<Session>> {
    Ok(sessions::log_in(&app, &body.email, body.password).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RefreshRequest {
    refresh_token: String,
}

/// Exchange a refresh token for new tokens
#[utoipa::path(post, path = "/api/v1/auth/refresh",
    responses((status = 200, body = Data<Session>)))]
async fn refresh(
    State(app): State<App>,
    Json(body): Json<RefreshRequest>,
) -> Result<Data<Session>> {
    Ok(sessions::refresh(&app, &body.refresh_token).await?.into())
}

/// Revoke the current session
#[utoipa::path(post, path = "/api/v1/auth/logout", security(("token" = [])),
    responses((status = 200, body = Data<Empty>)))]
async fn logout(State(app): State<App>, SignedIn(user): SignedIn) -> Result<Data<Empty>> {
    sessions::revoke(&user.session).execute(&app.store.writer).await?;
    app.auth.credentials.reload().await?;
    Ok(Empty {}.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ForgotPasswordRequest {
    #[schema(format = Email)]
    email: String,
}

/// E-mail a password reset link, if the account exists
#[utoipa::path(post, path = "/api/v1/auth/forgot-password",
    responses((status = 202, body = Data<Empty>)))]
async fn forgot_password(
    State(app): State<App>,
    Json(body): Json<ForgotPasswordRequest>,
) -> Result<Accepted> {
    if let Some(user) = users::by_email(&app.store, &body.email).await? {
        let mut tx = app.store.begin().await?;
        Message::to_user(reset::TEMPLATE, &user.id)
            .only(Channel::Email)
            .enqueue(&app, &mut tx)
            .await?;
        app.store.commit_jobs(tx).await?;
    }
    Ok(Accepted)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ResetPasswordRequest {
    token: String,
    #[schema(min_length = 8, max_length = 128)]
    password: String,
}

#[derive(Serialize, ToSchema)]
struct PasswordReset {
    /// The address was not verified, so it now has a new account without the old one's orders.
    /// Sending the old account's access token with the request prevents that.
    new_account: bool,
}

/// Set a new password and revoke all sessions
#[utoipa::path(post, path = "/api/v1/auth/reset-password",
    responses((status = 200, body = Data<PasswordReset>)))]
async fn reset_password(
    State(app): State<App>,
    caller: Caller,
    Json(body): Json<ResetPasswordRequest>,
) -> Result<Data<PasswordReset>> {
    let signed_in = caller.user().map(|user| user.id.as_str());
    let new_account = reset::redeem(&app.store, &body.token, body.password, signed_in).await?;
    app.auth.credentials.reload().await?;
    Ok(PasswordReset { new_account }.into())
}

/// Read the profile
#[utoipa::path(get, path = "/api/v1/auth/me", security(("token" = [])),
    responses((status = 200, body = Data<User>)))]
async fn get_profile(State(app): State<App>, SignedIn(user): SignedIn) -> Result<Data<User>> {
    Ok(users::get(&app.store, &user.id).await?.into())
}

/// Omitted fields keep their value.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ProfileRequest {
    full_name: Option<String>,
    /// Null or empty removes the number.
    #[serde(default, deserialize_with = "null_as_empty")]
    phone: Option<String>,
}

fn null_as_empty<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    Ok(Some(Option::deserialize(value)?.unwrap_or_default()))
}

/// Update the profile
#[utoipa::path(put, path = "/api/v1/auth/me", security(("token" = [])),
    responses((status = 200, body = Data<User>)))]
async fn update_profile(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<ProfileRequest>,
) -> Result<Data<User>> {
    let user = users::get(&app.store, &user.id).await?;
    let name = body.full_name.as_deref().map_or(Ok(user.full_name), users::full_name)?;
    let phone = body.phone.as_deref().map_or(Ok(user.phone), validate::phone)?;
    Ok(users::update(&app.store, &user.id, &name, phone.as_deref()).await?.into())
}

/// List the public keys that verify access tokens and queue passes
#[utoipa::path(get, path = "/.well-known/jwks.json",
    responses((status = 200, body = Object, content_type = "application/json")))]
async fn get_jwks(State(app): State<App>) -> axum::Json<Value> {
    // A verifier asks when it meets a new key, which another process may have just created.
    let credentials = &app.auth.credentials;
    let known = credentials.reload().await.unwrap_or_else(|_| credentials.current());
    axum::Json(json!({"keys": Vec::from_iter(known.signing_keys.iter().map(|key| &key.jwk))}))
}

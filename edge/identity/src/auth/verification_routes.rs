//! Routes that verify and change a user's contact details.

use axum::extract::State;
use base::error::Result;
use base::http::{Accepted, Data, Empty, Json};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{SignedIn, verification};
use crate::accounts::users::{self, User};
use crate::app::{App, Routes};
use crate::message::Channel;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(send_verification))
        .routes(routes!(confirm_verification))
        .routes(routes!(change_email))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct VerificationRequest {
    /// `email` or `sms`. The default is `email`.
    channel: Option<Channel>,
}

/// Send a link that verifies the e-mail address or the phone number
#[utoipa::path(post, path = "/api/v1/auth/me/verification", security(("token" = [])),
    responses((status = 202, body = Data<Empty>)))]
async fn send_verification(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<VerificationRequest>,
) -> Result<Accepted> {
    let user = users::get(&app.store, &user.id).await?;
    verification::request(&app, &user, body.channel.unwrap_or(Channel::Email)).await?;
    Ok(Accepted)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct VerificationToken {
    token: String,
}

/// Confirm the address or phone number that a link was sent to
#[utoipa::path(post, path = "/api/v1/auth/me/verification/confirm", security(("token" = [])),
    responses((status = 200, body = Data<User>)))]
async fn confirm_verification(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<VerificationToken>,
) -> Result<Data<User>> {
    verification::confirm(&app, &user.id, &body.token).await?;
    Ok(users::get(&app.store, &user.id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EmailChangeRequest {
    /// The present address cancels a pending change.
    #[schema(format = Email)]
    email: String,
    /// Not needed for an OIDC account.
    #[serde(default)]
    password: String,
}

/// Add or change the e-mail address, once a link to the new one is confirmed
#[utoipa::path(post, path = "/api/v1/auth/me/email", security(("token" = [])),
    responses((status = 200, body = Data<User>)))]
async fn change_email(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<EmailChangeRequest>,
) -> Result<Data<User>> {
    let user = users::get(&app.store, &user.id).await?;
    Ok(verification::request_change(&app, user, &body.email, body.password).await?.into())
}

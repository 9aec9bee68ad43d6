//! Corrects the address of an order or an account, and ends what was sent to the wrong one.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Data, Json, Path};
use base::store::{Executor, sql};
use base::tenant::PLATFORM;
use base::time::Time;
use base::validate;
use identity::accounts::address::{self, AddressCorrected};
use identity::accounts::users::{self, Role, User};
use identity::audit::{self, Actor};
use identity::auth::{self, Admin};
use sales::orders::bookings::Booking;
use sales::orders::contacts;
use sales::orders::locked::Locked;
use sales::tickets::replace;
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(correct_account_address))
}

/// Redirects the e-mails about the seller's part of the order, of which `own` is a booking. With
/// `is_for_account`, the buyer's account gets the address. Pass the result to [`finish`].
pub(super) async fn correct(
    app: &App,
    locked: &mut Locked<'_>,
    own: &Booking,
    typed: &str,
    is_for_account: bool,
) -> Result<Option<AddressCorrected>> {
    let store = &app.store;
    let email = validate::email(typed)?;
    let version = replace::next_version(&locked.change.order);
    let tx = &mut locked.tx;
    // The lock waits for a guest's session that is starting now.
    let user = users::read_locked(store, tx, &own.user_id).await?;
    let former = contacts::read(store, &mut **tx, own).await?.or(user.email.clone());
    if user.is_guest || is_for_account {
        // A link that went to the wrong address may have started a session, or could start one.
        auth::revoke_access(tx, &user.id).await?;
    }
    let mut correction = None;
    if is_for_account {
        if let Some(reason) = account_obstacle(&mut **tx, &user, &own.tenant_id).await? {
            return Err(Code::CONFLICT.error(reason));
        }
        correction = address::correct(store, tx, &user, &email, version).await?;
        contacts::remove(tx, own).await?;
    } else if user.email.as_ref() == Some(&email) {
        contacts::remove(tx, own).await?;
    } else if user.email.is_none() && !user.is_guest {
        return Err(Code::CONFLICT.error("the buyer must first add an address to the account"));
    } else {
        contacts::set(store, tx, own, &email).await?;
        address::withdraw_vouch(tx, &user.id).await?;
    }
    // Without a former address nothing was sent, and tickets printed at the counter stay valid.
    if former.is_some_and(|former| former != email) {
        let sold = locked.change.order.bookings.iter().filter(|it| it.tenant_id == own.tenant_id);
        for booking in Vec::from_iter(sold.map(|booking| booking.id)) {
            replace::codes(app, locked, booking, None, version).await?;
        }
    }
    Ok(correction)
}

/// Does after the commit what the correction's job would, so that no old code outlives the request.
pub(super) async fn finish(app: &App, correction: Option<AddressCorrected>) -> Result<()> {
    match correction {
        Some(correction) => replace::after_correction(app, &correction).await,
        None => app.auth.credentials.reload().await.map(drop),
    }
}

/// Why a seller cannot change this account's address. A seller could take the account over with
/// that, so the account must have nothing that the seller does not control already.
pub(super) async fn account_obstacle(
    db: impl Executor,
    user: &User,
    seller: &str,
) -> Result<Option<&'static str>> {
    if user.email_verified {
        return Ok(Some("the buyer has verified the account's address, and can change it"));
    }
    if !user.has_password && !user.is_guest {
        return Ok(Some("the account signs in through an identity provider"));
    }
    let select = concat!(
        "SELECT (SELECT COUNT(*) FROM staff WHERE user_id = $1) + ",
        sales::count_orders_elsewhere!()
    );
    if user.role != Role::User || sql!(select, user.id, seller).count(db).await? > 0 {
        return Ok(Some(
            "the account is not only your customer; ask the shop's admin to correct it",
        ));
    }
    Ok(None)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct AddressCorrection {
    /// The user signs in with it from now on, and can reset the password there.
    #[schema(format = Email)]
    email: String,
}

/// Correct an account's address, and end its sessions and the codes that went to the old one
#[utoipa::path(put, path = "/api/v1/admin/users/{id}/email", security(("token" = ["admin"])),
    responses((status = 200, body = Data<User>)))]
async fn correct_account_address(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
    Json(body): Json<AddressCorrection>,
) -> Result<Data<User>> {
    let store = &app.store;
    let mut tx = store.begin().await?;
    let user = users::read_locked(store, &mut tx, &id).await?;
    let correction = address::correct(store, &mut tx, &user, &body.email, Time::now().0).await?;
    auth::revoke_access(&mut tx, &id).await?;
    let actor = Actor::user(PLATFORM, &admin.id);
    audit::record(&mut tx, actor, "user.correct_address", &id, json!({})).await?;
    store.commit_jobs(tx).await?;
    finish(&app, correction).await?;
    Ok(users::get(store, &id).await?.into())
}

//! Checkout without an account, and the links that lead a guest back to a booking.

mod link_scope;

use std::time::Duration;

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::extract::State;
use base::cache::Cache;
use base::error::{Error, Result};
use base::http::{Created, Data, Json, Path};
use base::store::Store;
use base::time::Time;
use base::{tenant, validate};
use client_sdk::new_command_id;
use identity::accounts::guests::{self, ACCOUNT_REQUIRED};
use identity::accounts::users;
use identity::auth::{Session, start_guest_session};
use identity::orgs;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes, Service};
use crate::catalog::shows::Show;
use crate::orders::bookings::{self, Booking};
use crate::orders::{self, Order, contacts};

pub use self::link_scope::check_link;

pub(crate) const SERVICE: Service = Service {
    direct_routes: routes,
    expired: identity::expire_guests!(
        has_paid = "EXISTS (SELECT 1 FROM bookings
            WHERE user_id = users.id AND (status = 'confirmed' OR refund_status IS NOT NULL))",
        has_orders = "EXISTS (SELECT 1 FROM bookings WHERE user_id = users.id)"
    ),
    ..Service::NONE
};

/// How soon a changed setting applies to the guests that have a session.
const SETTING_TTL: Duration = Duration::from_secs(2);
const MAX_SELLERS: u64 = 10_000;
/// How long after the ride a link works, for receipts and refunds.
const LINK_GRACE_S: u32 = 90 * 86_400;
/// 128 bits in hexadecimal.
const TOKEN_CHARS: usize = 32;

fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_checkout_options))
        .routes(routes!(create_guest))
        .routes(routes!(resume_guest))
}

/// The organisations that allow guests, cached to keep SQL off the reserve path.
pub(crate) struct GuestCheckout(Cache<()>);

impl Default for GuestCheckout {
    fn default() -> Self {
        Self(Cache::new(MAX_SELLERS, Some(SETTING_TTL)))
    }
}

impl GuestCheckout {
    /// Staff can redirect a guest's link, so a guest must have no bookings of other organisations.
    #[base::boxed]
    pub(crate) async fn admit(&self, store: &Store, seller: &str, show: &Show) -> Result<()> {
        if seller != show.tenant_id {
            return Err(ACCOUNT_REQUIRED.error("buying from several sellers needs an account"));
        }
        self.0.get_or_load(seller, ensure_allowed(store, seller)).await
    }
}

async fn is_allowed(store: &Store, seller: &str) -> Result<bool> {
    Ok(seller != tenant::PLATFORM && orgs::get(store, seller).await?.guest_checkout)
}

async fn ensure_allowed(store: &Store, seller: &str) -> Result<()> {
    if is_allowed(store, seller).await? {
        return Ok(());
    }
    Err(ACCOUNT_REQUIRED.error("this seller requires an account; sign in or create one"))
}

#[derive(Serialize, ToSchema)]
struct CheckoutOptions {
    /// Whether the seller allows checkout without an account.
    guests: bool,
    /// The id of the organisation. A guest can buy from only one.
    seller_id: String,
}

/// Read whether a show is sold without an account
#[utoipa::path(get, path = "/api/v1/shows/{id}/checkout",
    responses((status = 200, body = Data<CheckoutOptions>)))]
async fn get_checkout_options(
    State(app): State<App>,
    Path(id): Path<String>,
) -> Result<Data<CheckoutOptions>> {
    let show = app.shows.published(&id).await?;
    let guests = is_allowed(&app.store, &show.tenant_id).await?;
    Ok(CheckoutOptions { guests, seller_id: show.tenant_id.clone() }.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct GuestRequest {
    /// The session can buy from this show's seller.
    show_id: String,
    #[schema(format = Email)]
    email: String,
    #[schema(min_length = 1, max_length = 200)]
    full_name: String,
}

/// Start a session without an account, if the seller allows it
#[utoipa::path(post, path = "/api/v1/auth/guests", responses((status = 201, body = Data<Session>)))]
async fn create_guest(
    State(app): State<App>,
    Json(body): Json<GuestRequest>,
) -> Result<Created<Session>> {
    let email = validate::email(&body.email)?;
    let name = users::full_name(&body.full_name)?;
    let show = app.shows.published(&body.show_id).await?;
    ensure_allowed(&app.store, &show.tenant_id).await?;
    let id = guests::id(&show.tenant_id, new_command_id());
    guests::create_online(&app.store, &id, &name, &email).await?;
    start_guest_session(&app, &id, None).await.map(Created)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct GuestLink {
    booking_id: String,
    token: String,
}

/// Start a session for one order from the link in a guest's message
#[utoipa::path(post, path = "/api/v1/auth/guests/resume",
    responses((status = 200, body = Data<Session>)))]
async fn resume_guest(
    State(app): State<App>,
    Json(link): Json<GuestLink>,
) -> Result<Data<Session>> {
    let booking = linked_booking(&app, &link).await?;
    let order = Some(booking.order_id().to_string());
    let session = start_guest_session(&app, &booking.user_id, order).await?;
    // A correction since the first check has revoked the link, but not this session.
    linked_booking(&app, &link).await?;
    Ok(session.into())
}

async fn linked_booking(app: &App, link: &GuestLink) -> Result<Booking> {
    let invalid = || Error::invalid("token", "is invalid or has expired");
    let is_guest = |user: &str| guests::seller(user).is_some();
    let booking = match bookings::get_if(&app.store, &link.booking_id, is_guest).await {
        Err(error) if error.status() == 404 => return Err(invalid()),
        booking => booking?,
    };
    let user = users::get(&app.store, &booking.user_id).await?;
    let email = contacts::of(&app.store, &booking).await?.or(user.email);
    let order = orders::get(&app.store, booking.order_id()).await?;
    let is_genuine = [email, user.phone].iter().flatten().any(|recipient| {
        let expected = token(app, &order, &link.booking_id, recipient);
        verify_slices_are_equal(expected.as_bytes(), link.token.as_bytes()).is_ok()
    });
    if !is_genuine || booking.ride.is_over(Time::now().minus_s(LINK_GRACE_S)) {
        return Err(invalid());
    }
    Ok(booking)
}

/// The web shop's route to a booking, for a message to `recipient`.
pub fn booking_page(app: &App, order: &Order, booking: &str, recipient: &str) -> String {
    match guests::seller(order.user_id()) {
        Some(_) => format!("guest/{booking}/{}", token(app, order, booking, recipient)),
        None => format!("bookings/{booking}"),
    }
}

/// Correcting the address, or replacing one of the order's codes, revokes the links sent before.
fn token(app: &App, order: &Order, booking: &str, recipient: &str) -> String {
    let subject = match order.code_version() {
        0 => booking.to_owned(),
        version => format!("{booking} {version}"),
    };
    let mut mac = app.store.vault.index(&format!("guest link\n{subject}\n{recipient}"));
    mac.truncate(TOKEN_CHARS);
    mac
}

//! Confines a session that was started from a guest's link to the link's order.
//!
//! The middleware checks every request of such a session here. A route that is not listed is
//! refused, so a new route cannot expose the guest's other orders.

use axum::extract::{FromRequestParts as _, RawPathParams};
use axum::http::request::Parts;
use base::error::{Code, Error, Result};
use base::store::{Store, sql};
use identity::accounts::guests::ACCOUNT_REQUIRED;
use identity::auth::Principal;
use serde_json::Value;

use crate::ids::OrderId;
use crate::orders::{self, bookings};
use crate::payments::records as payments;

/// Fails unless the request concerns only the order of the user's link, or no order at all.
#[base::boxed]
pub async fn check_link(
    store: &Store,
    user: &Principal,
    route: &str,
    parts: &mut Parts,
    body: &[u8],
) -> Result<()> {
    let Some(order) = &user.order else { return Ok(()) };
    let order: OrderId = order.parse()?;
    let route = route.strip_prefix("/api/v1/").unwrap_or(route);
    if let Some((collection, _)) = route.split_once("/{id}") {
        let path = RawPathParams::from_request_parts(parts, &()).await;
        let path = path.map_err(|error| Error::invalid("path", error))?;
        let id = path.iter().find(|(name, _)| *name == "id").map_or("", |(_, id)| id);
        return check_id(store, order, collection, id).await;
    }
    match (parts.method.is_safe(), route) {
        // These handlers filter by `Principal::order`.
        (true, "bookings" | "bookings/pending" | "auth/me/export") => Ok(()),
        // The profile cannot be changed: a new address or number would get the other orders' links.
        (true, "auth/me") | (false, "auth/logout") => Ok(()),
        // These lists are empty for a guest.
        (true, "orgs" | "waitlist") => Ok(()),
        // An exchange can need a pass.
        (_, "queue/join" | "queue/status" | "queue/leave") => Ok(()),
        (false, "payments" | "/v1/orders") => {
            let body: Value = serde_json::from_slice(body).unwrap_or_default();
            let id = body["booking_id"].as_str();
            let id = id.ok_or_else(|| Error::invalid("booking_id", "is required"))?;
            check_id(store, order, "bookings", id).await
        }
        (false, "auth/me/erase") => ensure_only_order(store, &user.id, order).await,
        _ => Err(out_of_scope()),
    }
}

fn out_of_scope() -> Error {
    ACCOUNT_REQUIRED.error("this link opens only its order; sign in, or check out as a new guest")
}

/// Other orders look as if they did not exist.
async fn check_id(store: &Store, order: OrderId, collection: &str, id: &str) -> Result<()> {
    let (noun, found) = match collection {
        "bookings" | "exchanges" | "journeys" => {
            ("booking", bookings::get_if(store, id, |_| true).await?.order_id())
        }
        "orders" => match id.parse::<OrderId>() {
            Ok(id) => ("order", id),
            Err(_) => ("order", orders::by_reference(store, id).await?),
        },
        "payments" => ("payment", payments::get(&store.reader, id.parse()?).await?.booking_id),
        _ => return Err(out_of_scope()),
    };
    if found == order { Ok(()) } else { Err(Error::not_found(noun)) }
}

/// Erasure removes the contact details and names of all of the guest's orders.
async fn ensure_only_order(store: &Store, user: &str, order: OrderId) -> Result<()> {
    let select = "SELECT COUNT(*) FROM bookings
        WHERE user_id = $1 AND payment_id IS NOT NULL AND COALESCE(journey_id, id) <> $2";
    if sql!(select, user, order).count(&store.reader).await? > 0 {
        let message = "this link opens one of several orders; ask the shop to erase your data";
        return Err(Code::CONFLICT.error(message));
    }
    Ok(())
}

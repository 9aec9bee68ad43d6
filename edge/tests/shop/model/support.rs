//! Finding and correcting orders. None of it may change a place or an amount. Only a new address
//! changes codes.

use anyhow::{Context as _, Result, ensure};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::observation::Sale;
use super::steps::pick;
use super::world::{Skipped, World};
use crate::app::buyer::{Booking, Buyer};

#[derive(Clone, Copy, Debug)]
pub(super) enum SupportAction {
    Rename { pick: usize, by_staff: bool },
    Readdress { pick: usize },
    Resend { pick: usize },
}

pub(super) fn actions() -> impl Strategy<Value = SupportAction> {
    prop_oneof![
        2 => (pick(), any::<bool>())
            .prop_map(|(pick, by_staff)| SupportAction::Rename { pick, by_staff }),
        1 => pick().prop_map(|pick| SupportAction::Readdress { pick }),
        1 => pick().prop_map(|pick| SupportAction::Resend { pick }),
    ]
}

impl SupportAction {
    pub(super) async fn apply(self, world: &World<'_>) -> Result<()> {
        let (Self::Rename { pick, .. } | Self::Readdress { pick } | Self::Resend { pick }) = self;
        let sale = world.pick(pick, Booking::is_confirmed)?;
        let staff = &world.org.staff;
        let buyer = &world.buyers[sale.buyer];
        let path = |action| format!("operator/orders/{}/{action}", sale.booking.order_id());
        match self {
            Self::Rename { by_staff, .. } => {
                let ticket = sale.tickets.first().context(Skipped)?;
                let name = world.app.unique("Passenger");
                let body = json!({"names": [{"ticket_id": ticket.id, "name": name}]});
                if by_staff {
                    staff.post(&path("correct"), body).await?.ok()?;
                } else {
                    buyer
                        .http
                        .put(&format!("bookings/{}/names", sale.booking.id), body)
                        .await?
                        .ok()?;
                }
                let query = format!("q={name}&show_id={}", world.shows[sale.trip].id);
                ensure_found(world, &sale, &query).await
            }
            // A guest then needs a new link, which `readdress_guest` covers.
            Self::Readdress { .. } if buyer.id.starts_with("guest.") => None.context(Skipped),
            Self::Readdress { .. } => {
                let email = buyer.second_address();
                staff.post(&path("correct"), json!({"email": email})).await?.ok()?;
                let order = sale.booking.order_id().to_owned();
                world.addresses.borrow_mut().insert(order, email.clone());
                ensure_found(world, &sale, &format!("q={email}")).await
            }
            Self::Resend { .. } => staff.post(&path("resend"), json!({})).await?.ok().map(drop),
        }
    }
}

/// Returns the guest with the session from the link to the corrected address.
pub(super) async fn readdress_guest(world: &World<'_>, guest: Buyer, order: &str) -> Result<Buyer> {
    let staff = &world.org.staff;
    let email = guest.second_address();
    staff.post(&format!("operator/orders/{order}/correct"), json!({"email": email})).await?.ok()?;
    world.addresses.borrow_mut().insert(order.to_owned(), email.clone());
    ensure!(!guest.http.get("bookings").await?.is_ok(), "the earlier session still works");
    // If the trip was just cancelled, that message has the link.
    staff.post(&format!("operator/orders/{order}/resend"), json!({})).await?;
    world.app.guest_from_mail(&email, order).await
}

async fn ensure_found(world: &World<'_>, sale: &Sale, query: &str) -> Result<()> {
    let reply = world.org.staff.get(&format!("operator/orders?{query}")).await?;
    let is_sale = |found: &Value| found["booking"]["id"] == sale.booking.id;
    let is_found = reply.data.as_array().is_some_and(|matches| matches.iter().any(is_sale));
    ensure!(is_found, "{:?} is not in {reply:?}", sale.booking);
    Ok(())
}

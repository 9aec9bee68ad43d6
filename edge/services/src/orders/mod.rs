//! Orders as a seller works with them: search, history, corrections, export and sinks.

mod addresses;
mod corrections;
mod detail;
mod export;
mod history;
mod name_routes;
mod search;
pub(crate) mod sinks;

use base::error::{Error, Result};
use identity::orgs::can;
use sales::orders::{self, Order};
use sales::rules::RuleOwner;

use crate::app::{App, Service};

pub(crate) const SERVICE: Service = Service {
    routes: || corrections::routes().merge(name_routes::routes()).merge(addresses::routes()),
    direct_routes: || {
        search::routes().merge(export::routes()).merge(detail::routes()).merge(history::routes())
    },
    tasks: sinks::tasks,
    ..Service::NONE
};

/// Staff, or an admin for the shows of no organisation.
type Seller = RuleOwner<can::Orders>;

/// The seller's part of the order with this id or reference.
async fn find(app: &App, seller: &Seller, id: &str) -> Result<Order> {
    let id = match id.parse() {
        Ok(id) => id,
        Err(_) => orders::by_reference(&app.store, id).await?,
    };
    let mut order = orders::get(&app.store, id).await?;
    let mut payments = std::mem::take(&mut order.payments);
    payments.retain(|payment| order.sellers_of(payment.id).contains(&seller.tenant()));
    order.payments = payments;
    let Order { reference, bookings, tickets, refunds, .. } = &mut order;
    // A journey can include other organisations' trips.
    bookings.retain(|booking| booking.tenant_id == seller.tenant());
    if bookings.is_empty() || reference.is_none() {
        return Err(Error::not_found("order"));
    }
    tickets.retain(|ticket| bookings.iter().any(|own| own.id == ticket.id.booking));
    refunds.retain(|refund| bookings.iter().any(|own| own.id == refund.booking_id));
    Ok(order)
}

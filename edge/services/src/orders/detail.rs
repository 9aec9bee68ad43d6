//! One order, as its seller sees it.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Path};
use base::store::Store;
use base::time::Time;
use identity::accounts::users;
use sales::catalog::shows::{self, TripState};
use sales::orders::bookings::{Booking, BookingStatus};
use sales::orders::ledger::summary::OrderBalance;
use sales::orders::refunds::Refund;
use sales::orders::tickets::Ticket;
use sales::orders::{BookingView, Order, TicketView, contacts, holders};
use sales::payments::records::{Payment, PaymentMethod, PaymentStatus};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Seller, addresses};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_sold_order))
}

#[derive(Serialize, ToSchema)]
struct SoldOrder {
    id: String,
    reference: String,
    buyer: OrderBuyer,
    /// Whether a correction of the address can apply to the buyer's account.
    can_correct_account: bool,
    /// Only the organisation's own, as are the tickets and refunds.
    bookings: Vec<BookingView>,
    tickets: Vec<NamedTicket>,
    /// Those in which the organisation has a share.
    payments: Vec<PaymentSummary>,
    refunds: Vec<Refund>,
    balance: OrderBalance,
    /// The ids of the bookings whose trip is cancelled, and that have not been refunded for it.
    unrefunded: Vec<String>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct OrderBuyer {
    /// Empty if none was given, or the account was erased.
    name: String,
    /// Where e-mails about the order go.
    pub(super) email: Option<String>,
    phone: Option<String>,
}

impl OrderBuyer {
    pub(super) async fn of(store: &Store, booking: &Booking) -> Result<Self> {
        let user = users::get(store, &booking.user_id).await?;
        let email = contacts::of(store, booking).await?.or(user.email);
        Ok(Self { name: user.full_name, email, phone: user.phone })
    }
}

#[derive(Serialize, ToSchema)]
pub(super) struct NamedTicket {
    #[serde(flatten)]
    pub(super) view: TicketView,
    /// The passenger's name, or else the buyer's.
    name: String,
}

impl NamedTicket {
    pub(super) async fn all(store: &Store, order: &Order) -> Result<Vec<Self>> {
        let names = holders::of_order(store, order.id()).await?;
        let named =
            |it: &Ticket| Self { name: names.get(it.id).to_owned(), view: order.ticket_view(it) };
        Ok(order.tickets.iter().map(named).collect())
    }
}

/// Leaves out the client secret, which is the buyer's.
#[derive(Serialize, ToSchema)]
struct PaymentSummary {
    id: String,
    method: PaymentMethod,
    status: PaymentStatus,
    /// In minor units. For a journey, it includes other organisations' trips.
    amount: i64,
    currency: String,
    /// The provider's id for this payment.
    transaction_id: Option<String>,
    created_at: Time,
}

impl From<Payment> for PaymentSummary {
    fn from(payment: Payment) -> Self {
        let Payment { id, method, status, amount, currency, transaction_id, created_at, .. } =
            payment;
        Self { id: id.to_string(), method, status, amount, currency, transaction_id, created_at }
    }
}

async fn unrefunded(app: &App, order: &Order) -> Result<Vec<String>> {
    let mut ids = Vec::new();
    for booking in order.bookings.iter().filter(|it| it.status == BookingStatus::Confirmed) {
        let show = shows::get(&app.store, &booking.show_id).await?;
        // A booking that has outlived the trip still has valid tickets.
        if show.trip_state == TripState::Cancelled && !booking.ride.is_on_cancelled_trip() {
            ids.push(booking.id.to_string());
        }
    }
    Ok(ids)
}

/// Read one of the organisation's orders, by its id or its reference
#[utoipa::path(get, path = "/api/v1/operator/orders/{id}", security(("token" = ["staff:orders"])),
    responses((status = 200, body = Data<SoldOrder>)))]
async fn get_sold_order(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
) -> Result<Data<SoldOrder>> {
    let order = super::find(&app, &seller, &id).await?;
    let user = users::get(&app.store, order.user_id()).await?;
    let obstacle = addresses::account_obstacle(&app.store.reader, &user, seller.tenant()).await?;
    Ok(Data::from(SoldOrder {
        can_correct_account: obstacle.is_none(),
        id: order.id().to_string(),
        buyer: OrderBuyer::of(&app.store, order.first()).await?,
        bookings: order.views(&app).await?,
        tickets: NamedTicket::all(&app.store, &order).await?,
        balance: order.money_summary(),
        unrefunded: unrefunded(&app, &order).await?,
        reference: order.reference.unwrap_or_default(),
        payments: order.payments.into_iter().map(Into::into).collect(),
        refunds: order.refunds,
    }))
}

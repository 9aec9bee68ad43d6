//! What can be done with a booking's tickets at present, and at what fee.

use base::error::Result;
use base::time::Time;
use gateway::inventory::views::Entitlement;
use serde::Serialize;
use utoipa::ToSchema;

use super::agent::Agent;
use super::seat_changes;
use crate::app::App;
use crate::orders::bookings::Booking;
use crate::orders::tickets::Ticket;
use crate::orders::{self, TicketView, holders};

#[derive(Serialize, ToSchema)]
pub(super) struct BookingOptions {
    /// For returns and exchanges. A disrupted booking can be returned until its start, and at any
    /// time if it has no place.
    deadline: Option<Time>,
    /// Whether the user may override the policy, waive a difference and refund an amount.
    may_override: bool,
    /// What the seller still has of the order's money. No refund exceeds it.
    refundable_amount: i64,
    /// Whether the booking has stated the need for a wheelchair place. Null if that is unknown.
    wheelchair: Option<bool>,
    /// The ride has begun or a ticket is checked in. Staff can still exchange such tickets for
    /// others on the same trip.
    on_board: bool,
    /// Those that are not void.
    tickets: Vec<TicketOptions>,
}

#[derive(Serialize, ToSchema)]
struct TicketOptions {
    ticket: TicketView,
    holder: String,
    return_fee: i64,
    /// What a season ticket's other dates cost more without this one. It reduces the refund too.
    /// Absent if zero.
    #[serde(skip_serializing_if = "Option::is_none")]
    season_surcharge: Option<i64>,
    /// Why the ticket cannot be returned. Null if it can, as for the other two.
    return_refusal: Option<String>,
    exchange_refusal: Option<String>,
    seat_change_refusal: Option<String>,
    /// It cannot be refunded, but the user can return it with `without_refund`.
    may_give_up: bool,
}

#[base::boxed]
pub(super) async fn read<'a>(app: &'a App, agent: Agent<'a>, id: &str) -> Result<BookingOptions> {
    let stored = agent.booking(app, id).await?;
    let order = orders::get(&app.store, stored.order_id()).await?;
    let holders = holders::of_order(&app.store, order.id()).await?;
    let booking = order.booking(stored.id)?;
    let now = Time::now();
    let wheelchair = needs_wheelchair(app, booking).await.ok();
    let conditions = agent.conditions(app, &order, booking, false)?;
    let refusal = |checked: Result<()>| checked.err().map(|error| error.message);
    let live = order.live_tickets(booking);
    let on_board = agent.serves_on_board(booking, &live);
    let for_exchange = if on_board { conditions.on_board() } else { conditions };
    let returnable = live.iter().filter(|it| conditions.check_return(it, now).is_ok()).count();
    let exchangeable =
        live.iter().filter(|it| for_exchange.check_exchange(it, now).is_ok()).count();
    let surcharge = |ticket: &Ticket| {
        let all = order.surcharges_on_return(std::slice::from_ref(ticket), conditions);
        all.into_iter().map(|(_, amount)| amount).reduce(|total, amount| total + amount)
    };
    let options = |ticket: Ticket| TicketOptions {
        season_surcharge: surcharge(&ticket),
        holder: holders.get(ticket.id).to_owned(),
        return_fee: conditions.return_fee(&ticket),
        return_refusal: refusal(conditions.check_return(&ticket, now))
            .or_else(|| refusal(booking.check_separable(returnable, "returned"))),
        exchange_refusal: refusal(for_exchange.check_exchange(&ticket, now))
            .or_else(|| refusal(booking.check_separable(exchangeable, "exchanged"))),
        seat_change_refusal: refusal(
            seat_changes::check(app, agent, &order, booking, &ticket).map(drop),
        ),
        may_give_up: agent.has_bought(booking) && conditions.check_forfeit(&ticket, now).is_ok(),
        ticket: order.ticket_view(&ticket),
    };
    Ok(BookingOptions {
        deadline: conditions.last_deadline(),
        may_override: agent.ensure_may_override().is_ok(),
        refundable_amount: order.refundable(&booking.tenant_id),
        wheelchair,
        on_board,
        tickets: live.into_iter().map(options).collect(),
    })
}

/// The cluster's hold stores the need.
#[base::boxed]
pub(super) async fn needs_wheelchair(app: &App, booking: &Booking) -> Result<bool> {
    let show = app.shows.get(&booking.show_id).await?;
    let hold = app.cluster.find_hold(&show.trip_id, booking.hold()).await?;
    Ok(hold.is_some_and(|it| it.entitlements & Entitlement::to_wire(Entitlement::WHEELCHAIR) != 0))
}

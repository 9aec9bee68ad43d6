//! Starting an exchange, and settling it at the counter.
//!
//! The cluster holds the new places, and their booking then joins the order. After a crash in
//! between, a retry with the same key continues; otherwise the hold expires.

use axum::response::{IntoResponse as _, Response};
use base::error::{Code, Error, Result};
use base::http::{Created, IdempotencyKey, mark_replayed};
use base::store::columns::to_json;
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::HoldId;
use client_sdk::{new_command_id, pb};
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use metrics::counter;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::agent::Agent;
use super::alternatives;
use super::options::needs_wheelchair;
use crate::admission::exchange::{self, Replacement};
use crate::admission::gate::{self, Admitted};
use crate::admission::items::{Item, ReserveRequest};
use crate::app::App;
use crate::catalog::names::{self, NamesId};
use crate::catalog::shows::Show;
use crate::catalog::stop_indexes;
use crate::orders::bookings::{self, Booking};
use crate::orders::locked::Locked;
use crate::orders::terms::Conditions;
use crate::orders::tickets::{self, Ticket};
use crate::orders::{BookingView, Order, Purchase, deadlines, direct, places, saga, shown_amount};
use crate::payments::amounts;
use crate::payments::records::PaymentMethod;
use crate::pricing::{Passenger, free_with_changes};

const NOT_EXCHANGED: &str = "the exchange was cancelled";

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ExchangeRequest {
    /// The ids of the tickets to replace.
    tickets: Vec<String>,
    /// It can be the booking's own, for other stops, passenger types or places.
    show_id: String,
    /// One per ticket. They can include the old tickets' seats. Without any, the best places of
    /// `zone` are taken. A change of only the stops or passenger types keeps the old seats.
    #[serde(default)]
    seats: Vec<String>,
    /// The default is the zone of the first ticket.
    zone: Option<String>,
    /// Indexes in the new show. The defaults are the stops with the old booking's names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    from_stop: Option<u16>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    to_stop: Option<u16>,
    /// One per ticket. The defaults are those of the old tickets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    passengers: Vec<Passenger>,
    /// As for a reservation. The default is the old booking's.
    wheelchair: Option<bool>,
    /// Without `seats`: allows seat changes if no seats are free for the whole ride.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    split_seats: bool,
    /// Exchanges without a fee, also after the deadline. Needs `pricing`.
    #[serde(default)]
    override_policy: bool,
    /// The `names_id` of the show that the seats or the zone were chosen from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    if_names: Option<NamesId>,
}

impl ExchangeRequest {
    /// What to reserve on `show` in place of these tickets.
    fn places(&self, old: &Booking, tickets: &[Ticket], show: &Show) -> Result<ReserveRequest> {
        let Self { seats, zone, passengers, .. } = self;
        if !seats.is_empty() && seats.len() != tickets.len() {
            return Err(Error::invalid("seats", "must name one seat per ticket"));
        }
        if !passengers.is_empty() && passengers.len() != tickets.len() {
            return Err(Error::invalid("passengers", "must name one type per ticket"));
        }
        let (from, to) = match self.from_stop.zip(self.to_stop) {
            Some(stated) => stated,
            None => alternatives::stops(old, show)?,
        };
        let seats = if self.keeps_seats(old) { tickets::seats(tickets) } else { seats.clone() };
        let same_zone = show.terms.zones.iter().find(|zone| zone.name == tickets[0].zone);
        let same_zone =
            if seats.is_empty() { same_zone.map(|zone| zone.name.clone()) } else { None };
        let passengers = match passengers.is_empty() {
            true => tickets.iter().map(|ticket| ticket.passenger).collect(),
            false => passengers.clone(),
        };
        Ok(ReserveRequest {
            split_seats: self.split_seats,
            seats,
            zone: zone.clone().or(same_zone),
            passengers,
            from_stop: Some(self.from_stop.unwrap_or(from)),
            to_stop: Some(self.to_stop.unwrap_or(to)),
            ..ReserveRequest::default()
        })
    }

    fn keeps_seats(&self, old: &Booking) -> bool {
        let names_places = !self.seats.is_empty() || self.zone.is_some() || self.split_seats;
        let changes_ride =
            self.from_stop.is_some() || self.to_stop.is_some() || !self.passengers.is_empty();
        let has_whole_seats = old.has_plain_places() && !old.is_split();
        self.show_id == old.show_id && changes_ride && !names_places && has_whole_seats
    }
}

struct Attempt<'a> {
    app: &'a App,
    agent: Agent<'a>,
    request: ExchangeRequest,
    fingerprint: String,
    /// Of the new booking.
    id: HoldId,
}

/// A repeated key gets the exchange in its present state.
#[base::boxed]
pub(super) async fn start<'a>(
    app: &'a App,
    agent: Agent<'a>,
    old: &str,
    key: IdempotencyKey,
    request: ExchangeRequest,
) -> Result<Response> {
    let (order, old) = agent.current(app, old).await?;
    let key = key.command_id(&agent.user().id).unwrap_or_else(new_command_id);
    // The buyer is part of the id, so that a reused key cannot reach another buyer's reservation.
    let id = ids::derive(&["exchange", &key.to_string(), &old.user_id]).into();
    let attempt = Attempt { app, agent, fingerprint: ids::hash(to_json(&request)), request, id };
    if let Some(response) = attempt.replay().await? {
        return Ok(response);
    }
    match Box::pin(attempt.run(&order, &old)).await {
        Ok(()) => {
            Ok(Created(bookings::get(&app.store, id).await?.view(app).await?).into_response())
        }
        // A concurrent request with the same key may have been first.
        Err(error) => attempt.replay().await?.ok_or(error),
    }
}

impl Attempt<'_> {
    async fn replay(&self) -> Result<Option<Response>> {
        let booking = match bookings::get(&self.app.store, self.id).await {
            Err(error) if error.status() == 404 => return Ok(None),
            booking => booking?,
        };
        if booking.exchange.as_ref().is_none_or(|it| it.fingerprint != self.fingerprint) {
            return Err(Error::key_reused());
        }
        booking.ensure_live()?;
        Ok(Some(mark_replayed(Created(booking.view(self.app).await?))))
    }

    fn conditions(&self, order: &Order, old: &Booking, tickets: &[Ticket]) -> Result<Conditions> {
        let Self { app, agent, request, .. } = self;
        let conditions = agent.conditions(app, order, old, request.override_policy)?;
        let is_on_board = request.show_id == old.show_id && agent.serves_on_board(old, tickets);
        Ok(if is_on_board { conditions.on_board() } else { conditions })
    }

    async fn run(&self, order: &Order, old: &Booking) -> Result<()> {
        let Self { app, agent, request, .. } = self;
        let tickets = order.select_tickets(old, &request.tickets)?;
        order.check_exchange(&tickets, self.conditions(order, old, &tickets)?, Time::now())?;
        agent.check_kept_seats(app, old, &tickets).await?;
        let attempt = || Box::pin(self.hold_and_join(order, old, &tickets));
        match names::repeat_if_stale(request.if_names.is_none(), &attempt).await {
            Err(error) if names::is_changed(&error) => Err(error),
            Err(error)
                if error.status() == 409 && Box::pin(self.supersede(old, &tickets)).await? =>
            {
                attempt().await
            }
            done => done,
        }
    }

    /// Frees the places of unpaid exchanges of these tickets, which may be what has blocked the new
    /// ones. Returns whether there were any.
    async fn supersede(&self, old: &Booking, tickets: &[Ticket]) -> Result<bool> {
        let mut locked = Locked::begin(self.app, old.order_id()).await?;
        let ended = locked.change.supersede_exchanges(tickets, self.id);
        let order = locked.change.order.clone();
        locked.commit().await?;
        for &id in &ended {
            places::release_early(self.app, order.booking(id)?).await;
        }
        Ok(!ended.is_empty())
    }

    async fn hold_and_join(&self, order: &Order, old: &Booking, tickets: &[Ticket]) -> Result<()> {
        let Self { app, agent, request, id, .. } = self;
        let show = app.shows.published(&request.show_id).await?;
        let stops = [request.from_stop, request.to_stop];
        let show = stop_indexes::as_seen(app, show, request.if_names, stops).await?;
        let old_show = app.shows.get(&old.show_id).await?;
        alternatives::check_show(old, &old_show, &show)?;
        let mut places = request.places(old, tickets, &show)?;
        places.wheelchair = match request.wheelchair {
            Some(stated) => stated,
            None => needs_wheelchair(app, old).await?,
        };
        let (mut items, access) = agent.replacement(app, show, places)?;
        items[0].replaces_in_show = request.show_id == old.show_id;
        items[0].reference = Some(order.exchange_reference(old.id));
        let admitted = gate::admit(app, &old.user_id, &items, access).await?;
        let replaced = old.replaced(&old_show.trip_id, tickets);
        let new = match (Replacement { app, admitted: &admitted, replaced }).hold(*id).await {
            Err(error) if error.is(pb::Code::InsufficientStock) && !request.split_seats => {
                return Err(Box::pin(with_split_offer(app, &items[0], tickets.len(), error)).await);
            }
            held => held?,
        };
        crash::point("exchange_held");
        let joined = Box::pin(self.join(old, new.clone(), &admitted)).await;
        if joined.as_ref().is_err_and(|error| error.status() < 500) {
            exchange::release(app, &items[0].show.trip_id, &new).await?;
        }
        joined
    }

    /// Checks the tickets and the buyer's limits again under the order's lock.
    async fn join(&self, old: &Booking, new: Booking, admitted: &Admitted<'_>) -> Result<()> {
        let Self { app, agent, request, fingerprint, id } = self;
        let mut locked = Locked::begin(app, old.order_id()).await?;
        if locked.change.order.booking(*id).is_ok() {
            return Err(Error::key_reused());
        }
        admitted.enforce(&mut locked.tx).await?;
        let change = &mut locked.change;
        let seats = old.seats.clone();
        let old = change.order.booking(old.id)?.clone();
        let tickets = change.order.select_tickets(&old, &request.tickets)?;
        let conditions = self.conditions(&change.order, &old, &tickets)?;
        change.order.check_exchange(&tickets, conditions, Time::now())?;
        // The hold names the places that the tickets had when they were read.
        if old.seats != seats {
            return Err(Code::CONFLICT.error("the booking's seats have just changed; try again"));
        }
        change.start_exchange(&old, &tickets, new, conditions, fingerprint.clone())?;
        let due = change.order.amount_due(Purchase::Exchange(*id));
        // The buyer has no way to pay less than the provider's minimum, and staff may leave the
        // payment to the buyer.
        if amounts::check_minimum(&app.config, &old.currency, due).is_err() {
            change.waive_difference(*id)?;
        }
        let details =
            json!({"quantity": tickets.len(), "override_policy": request.override_policy});
        let details = old.ride.seat_labels.add_to(details, &tickets::seats(&tickets));
        agent.commit(locked, &old, "order.exchange", details).await?;
        crash::point("exchange_recorded");
        counter!("booking_reservations_total").increment(1);
        Ok(())
    }
}

/// Adds to a refusal for lack of seats that the party fits if it changes seats.
async fn with_split_offer(app: &App, item: &Item, party: usize, mut refusal: Error) -> Error {
    let show = &item.show;
    let query = ReadQuery::of_legs(item.legs);
    let read = app.trips.get(&show.trip_id, query, Detail::Totals, Audience::Public).await;
    let Ok(read) = read else { return refusal };
    let offers = free_with_changes(app, show, item.legs, &read.trip).await.unwrap_or_default();
    // A request names no zone only if the show has just one.
    let zone = item.request.zone.as_ref().or(show.terms.zones.first().map(|zone| &zone.name));
    match zone.and_then(|zone| offers.free.get(zone)) {
        Some(&free) if free as usize >= party => {
            refusal.message =
                "too few seats are free for the whole ride, but enough with a change \
                of seat; repeat the exchange with split_seats and a new idempotency key"
                    .to_owned();
            refusal.detail("available_with_changes", free)
        }
        _ => refusal,
    }
}

#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ExchangeSettlement)]
enum Settlement {
    /// The member of staff has taken the amount in cash.
    Cash,
    /// The buyer has paid it by card at the counter.
    Terminal,
    /// The new tickets get cheaper by that amount. Needs `pricing`.
    Waive,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ExchangeCompletion {
    /// Required if an amount is due.
    settlement: Option<Settlement>,
    /// The amount that staff take, in minor units. If another is due, they get 409
    /// `AMOUNT_CHANGED`. A waiver ignores it.
    if_amount_due: Option<i64>,
}

async fn find(app: &App, agent: Agent<'_>, id: &str) -> Result<Booking> {
    let booking = agent.booking(app, id).await?;
    if booking.exchange.is_some() { Ok(booking) } else { Err(Error::not_found("exchange")) }
}

/// Repeating it takes no second payment.
#[base::boxed]
pub(super) async fn complete<'a>(
    app: &'a App,
    agent: Agent<'a>,
    id: &str,
    request: ExchangeCompletion,
) -> Result<BookingView> {
    let booking = find(app, agent, id).await?;
    deadlines::current_order(app, booking.clone()).await?;
    Box::pin(settle(app, agent, &booking, request)).await?;
    saga::confirm_order(app, booking.order_id()).await?;
    let booking = bookings::get(&app.store, booking.id).await?;
    booking.ensure_live()?;
    booking.view(app).await
}

async fn settle(
    app: &App,
    agent: Agent<'_>,
    booking: &Booking,
    request: ExchangeCompletion,
) -> Result<()> {
    let ExchangeCompletion { settlement, if_amount_due } = request;
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let purchase = booking.purchase();
    let order = &locked.change.order;
    let present = order.lead(purchase);
    present.ensure_live()?;
    let due = order.amount_due(purchase);
    // A waiver takes no money, and its retry finds nothing due.
    if !matches!(settlement, Some(Settlement::Waive)) {
        shown_amount::check("amount due", if_amount_due, due, &booking.currency)?;
    }
    if !present.is_unpaid() {
        let payment = order.payments.iter().find(|it| Some(it.id) == present.payment_id);
        let is_online = payment.is_some_and(|payment| payment.method == PaymentMethod::Online);
        if due > 0 && is_online && settlement.is_some() {
            return Err(Code::CONFLICT.error("the buyer has already paid the difference online"));
        }
        return Ok(());
    }
    order.check_completion(present, Time::now())?;
    // Staff must not take money for places that cannot be confirmed.
    app.cluster.closure.ensure_open()?;
    match (settlement, agent) {
        _ if due == 0 => {}
        (Some(Settlement::Waive), _) => {
            agent.ensure_may_override()?;
            locked.change.waive_difference(booking.id)?;
        }
        (Some(paid), Agent::Staff(member)) => {
            let is_cash = matches!(paid, Settlement::Cash);
            let method = if is_cash { PaymentMethod::Cash } else { PaymentMethod::Terminal };
            direct::pay_at_counter(&mut locked, member, purchase, method).await?;
        }
        (Some(_), _) => {
            return Err(Error::invalid(
                "settlement",
                "only an organisation can take cash or cards",
            ));
        }
        (None, _) => {
            return Err(Error::invalid("settlement", "is required while an amount is due"));
        }
    }
    locked.change.accept_if_covered(booking.id);
    let details = json!({"amount": due, "currency": booking.currency, "settlement": settlement});
    agent.commit(locked, booking, "order.exchange_complete", details).await?;
    crash::point("exchange_accepted");
    Ok(())
}

/// Frees the new places. The old tickets stay valid.
#[base::boxed]
pub(super) async fn cancel<'a>(app: &'a App, agent: Agent<'a>, id: &str) -> Result<BookingView> {
    let booking = find(app, agent, id).await?;
    if booking.is_open_exchange() && booking.has_ended() {
        return booking.view(app).await;
    }
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let present = locked.change.order.booking(booking.id)?;
    if present.locks_old_tickets() {
        return Err(Code::CONFLICT.error("the exchange is being confirmed; retry shortly"));
    }
    if !present.is_open_exchange() {
        return Err(
            Code::CONFLICT.error("the exchange is complete; return the new tickets instead")
        );
    }
    locked.change.cancel(Some(booking.id), NOT_EXCHANGED);
    let ended = locked.change.order.booking(booking.id)?.clone();
    agent.commit(locked, &ended, "order.exchange_cancel", json!({})).await?;
    places::release_early(app, &ended).await;
    ended.view(app).await
}

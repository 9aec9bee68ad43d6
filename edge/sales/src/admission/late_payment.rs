//! Money that arrives after its reservation has expired can still take the places.
//!
//! If the buyer paid too late, [`readmit`] treats the order as a new reservation. If the buyer paid
//! in time, it keeps its terms. [`admit`] checks both against the limits, under the buyer's lock,
//! because an expired reservation has stopped counting towards them.

use base::error::Result;
use base::ids;
use base::store::{Transaction, sql};
use base::time::Time;
use identity::accounts::guests::{self, BuyerLock};
use identity::accounts::users;
use sqlx::AssertSqlSafe;

use super::gate::{self, Access};
use super::items::{Item, ReserveRequest};
use super::limits::{self, COUNTED, QUANTITY};
use super::pass::QueueHeaders;
use super::{reserve, surplus};
use crate::app::App;
use crate::ids::{HoldIds, OrderId};
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::locked::Locked;
use crate::orders::{Order, Purchase, observe, tickets};

const DAY_S: u32 = 86_400;

/// Whether the buyer could reserve the order's places now, without a pass and for no more money.
#[base::boxed]
pub(crate) async fn readmit(app: &App, order: &Order) -> Result<bool> {
    let first = order.first();
    let show = app.shows.get(&order.first().show_id).await?;
    // An outage has extended the hold, or a restored database has lost its sale.
    let hold = app.cluster.find_hold(&show.trip_id, first.hold()).await?;
    if hold.as_ref().is_some_and(observe::is_live) {
        return Ok(true);
    }
    match present_price(app, order).await {
        Err(refusal) if refusal.status() < 500 => Ok(false),
        price => Ok(price? <= order.amount()),
    }
}

/// Holds the places for a moment, so that the cluster applies its rules too. Confirming an expired
/// hold skips most of them.
async fn present_price(app: &App, order: &Order) -> Result<i64> {
    let user = order.user_id();
    let mut items = Vec::new();
    let mut quotes = Vec::new();
    for booking in &order.bookings {
        let request = ReserveRequest {
            seats: booking.seats.clone(),
            zone: booking.zone.clone().filter(|_| booking.seats.is_empty()),
            passengers: tickets::issue(booking).iter().map(|it| it.passenger).collect(),
            from_stop: Some(booking.from_stop),
            to_stop: Some(booking.to_stop),
            wheelchair: booking.wheelchair,
            ..ReserveRequest::default()
        };
        let item = Item::new(app.shows.get(&booking.show_id).await?, request)?;
        quotes.push(item.quote(app, false).await?);
        items.push(item);
    }
    let admitted = gate::admit(app, user, &items, Access::Pass(&QueueHeaders::default())).await?;
    admitted.refusal(app).await?.map_or(Ok(()), Err)?;
    // A repeated call gets the same holds, instead of colliding with them.
    let id = ids::derive(&["late payment", &order.id().to_string()]).into();
    let ids = HoldIds::First(OrderId::of_first_booking(id));
    let (held, _) = reserve::hold_all(app, user, ids, &items, quotes, true).await?;
    surplus::try_release(app, &items, &held[0]).await?;
    Ok(held.iter().map(|booking| booking.amount).sum())
}

/// Refunds a paid order whose account was erased, or that exceeds `tickets_per_day` or the limit of
/// an event or a show. Returns whether to go on confirming it.
#[base::boxed]
pub async fn admit(app: &App, order: &Order) -> Result<bool> {
    // An order with an exchange was confirmed before, and an exchange adds no tickets.
    if !order.first().expires_at.has_passed()
        || order.bookings.iter().any(|booking| booking.exchange.is_some())
    {
        return Ok(true);
    }
    let user = order.user_id();
    let mut demands = Vec::new();
    let mut daily = Vec::new();
    for booking in &order.bookings {
        // The order is being confirmed, so its own tickets are counted already.
        let show = app.shows.get(&booking.show_id).await?;
        limits::add_for_show(app, &mut demands, user, &show, 0).await?;
        if let Some(limit) = app.hooks()?.buyer_limits(&booking.tenant_id).await?.tickets_per_day {
            daily.push((booking, limit));
        }
    }
    let mut is_refused = users::is_erased(&app.store.reader, user).await?;
    if !is_refused && demands.is_empty() && daily.is_empty() {
        return Ok(true);
    }
    let mut locked = Locked::begin(app, order.id()).await?;
    if locked.change.order.status() != BookingStatus::Confirming {
        return Ok(false);
    }
    // Concurrent late payments are refused one by one, until the others fit.
    let lock = BuyerLock::of(&mut locked.tx, user).await?;
    lock.acquire(&mut locked.tx).await?;
    for demand in &demands {
        is_refused |= demand.refusal(&mut *locked.tx, user).await?.is_some();
    }
    for (booking, limit) in daily {
        is_refused |= busiest_day(&mut locked.tx, booking).await? > i64::from(limit);
    }
    if !is_refused {
        return Ok(true);
    }
    locked.change.deny(Purchase::Original);
    locked.commit().await.map(|()| false)
}

/// The buyer's most tickets from the booking's seller in any 24 hours that include the booking.
async fn busiest_day(tx: &mut Transaction, booking: &Booking) -> Result<i64> {
    let user = &booking.user_id;
    let tenant = &booking.tenant_id;
    let at = booking.created_at;
    let select = AssertSqlSafe(format!(
        "SELECT created_at, {QUANTITY} FROM bookings
        WHERE user_id IN ({}) AND tenant_id = $2 AND {COUNTED}
            AND created_at > $4 AND created_at < $5
        ORDER BY created_at",
        guests::same_buyer(user)
    ));
    let select = sql!(select, user, tenant, Time::now(), at.minus_s(DAY_S), at.plus_s(DAY_S));
    let reserved: Vec<(i64, i64)> = select.all(&mut **tx).await?;
    Ok(most_in_a_day(&reserved, at))
}

/// The most tickets in any 24 hours that include `at`, from times and quantities sorted by time.
pub(crate) fn most_in_a_day(reserved: &[(i64, i64)], at: Time) -> i64 {
    let mut oldest = 0;
    let mut total = 0;
    let mut most = 0;
    for &(time, quantity) in reserved {
        total += quantity;
        while reserved[oldest].0 <= Time(time).minus_s(DAY_S).0 {
            total -= reserved[oldest].1;
            oldest += 1;
        }
        if time >= at.0 {
            most = most.max(total);
        }
    }
    most
}

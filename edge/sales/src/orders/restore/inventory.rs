//! Accounts for the shop's bookings in the cluster and its payments at the provider that the
//! database lacks. A lost order is refunded only if it is whole and cannot have been used.
//! Everything else becomes an issue.

use std::collections::{BTreeMap, HashMap};

use base::error::{Code, Error, Result};
use base::time::Time;
use base::{cluster, ids};
use client_sdk::TripView;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use futures::TryStreamExt as _;
use identity::accounts::users;

use super::{exchanges, unseen};
use crate::app::App;
use crate::catalog::shows;
use crate::ids::OrderId;
use crate::orders::change::Effect;
use crate::orders::issues::{self, IssueKind, PaymentIssue};
use crate::orders::notices::Notice;
use crate::orders::reconcile::{Finding, Reconciliation};
use crate::orders::unknown::{self, Unknown};
use crate::orders::{self, bookings, cancellation, driver, journal, saga};

/// Passengers may have checked in this long before the start, which the database has lost too.
const BOARDING_S: u32 = 2 * 3600;
const REFUNDED: &str = "the order was lost in a system failure, and its payment was refunded";
const EXCHANGE_LOST: &str =
    "an exchange was lost in a system failure, and its new tickets are not valid";

type Hold = pb::GetHoldResponse;

/// The live holds that the database does not explain.
#[derive(Default)]
pub(super) struct Inventory {
    /// All of those whose order has an unknown payment.
    by_order: BTreeMap<OrderId, Vec<Hold>>,
    /// Sold ones that no payment leads to: counter sales, free orders and exchanges.
    others: Vec<Hold>,
}

/// Refunds what is certain if `may_refund`, frees the places of refunded orders, and opens an issue
/// for each booking that no payment leads to.
#[base::boxed]
pub(super) async fn settle(
    app: &App,
    payments: &mut [Unknown],
    may_refund: bool,
    report: &mut Reconciliation,
) -> Result<()> {
    let Inventory { mut by_order, mut others } = compare(app, payments).await?;
    for Unknown { statement, doubt, is_dismissed } in payments {
        if may_refund && doubt.is_none() && !*is_dismissed && statement.kept() > 0 {
            let sent = unknown::send_back(app, &statement.intent.id).await;
            let sent = sent.map(|refunded| *statement = refunded);
            let finding = sent.map(|()| Finding::Repaired("not in the database; refunded"));
            report.note(&statement.intent.id, finding);
        }
        // The payment's issue, or its dismissal, stands for these places.
        if let Some(order) = statement.intent.order.filter(|_| statement.kept() > 0) {
            by_order.remove(&order);
        } else if journal::has_refund_of_valid_tickets(&statement.journals) {
            // The tickets stay valid, even if such a refund takes all of the money.
            for hold in
                statement.intent.order.and_then(|it| by_order.remove(&it)).unwrap_or_default()
            {
                if hold.state() == HoldState::Confirmed && is_unknown(app, &hold).await? {
                    others.push(hold);
                }
            }
        }
    }
    for hold in by_order.values().flatten() {
        report.note(&format!("booking {}", name(hold)?), release_refunded(app, hold).await);
    }
    for hold in &others {
        open_issue(app, hold).await?;
    }
    Ok(())
}

/// Gives each payment its doubt, and changes nothing. The database may have lost shows as well, so
/// all trips are searched.
#[base::boxed]
pub(super) async fn compare(app: &App, payments: &mut [Unknown]) -> Result<Inventory> {
    let mut orders = HashMap::new();
    let mut counts = BTreeMap::<OrderId, usize>::new();
    for order in payments.iter().filter_map(|it| it.statement.intent.order) {
        orders.extend(order.holds().map(|hold| (hold, order)));
        *counts.entry(order).or_default() += 1;
    }
    let request = pb::ListHoldsRequest { page_size: 1000, ..Default::default() };
    let mut holds = app.cluster.client.list_holds(request);
    let mut found = Inventory::default();
    while let Some(hold) = holds.try_next().await? {
        if !hold.split_of.is_empty() || !users::is_own_id(&app.store, &hold.buyer_id).await? {
            continue;
        } else if let Some(&order) = orders.get(&id(&hold)?) {
            found.by_order.entry(order).or_default().push(hold);
        } else if hold.state() == HoldState::Confirmed && is_unknown(app, &hold).await? {
            found.others.push(hold);
        }
    }
    let reduced = unseen::reduced(app, found.by_order.values().flatten().collect()).await?;
    let exchanged = found.others.iter().filter_map(exchanges::origin);
    let exchanged = Vec::from_iter(exchanged.filter_map(|origin| orders.get(&origin)));
    for Unknown { statement, doubt, .. } in payments {
        let intent = &statement.intent;
        let kept = statement.kept();
        if doubt.is_some() || kept == 0 {
            continue;
        }
        let holds = intent.order.and_then(|it| found.by_order.get(&it)).map_or(&[][..], |it| it);
        let is_whole = kept == intent.amount
            && !statement.disputes.iter().any(|dispute| dispute.is_undecided())
            && !holds.iter().any(|hold| id(hold).is_ok_and(|id| reduced.contains(&id)));
        let cause = match intent.order {
            None => Some("it names no order"),
            Some(order) if exchanged.contains(&&order) => Some("its order has a lost exchange"),
            Some(order) if counts[&order] > 1 || is_paid(app, order).await? => {
                Some("its order has another payment, so this may be the surcharge of an exchange")
            }
            _ if !is_whole => Some("a part was given up, refunded or disputed, so a fee may apply"),
            Some(order) => Box::pin(use_of(app, order, holds))
                .await
                .unwrap_or(Some("its trips could not be read; reconcile again")),
        };
        let order = intent.order.map_or("unknown".into(), |order| order.to_string());
        let sold = holds.iter().map(name).collect::<Result<Vec<_>>>()?.join(", ");
        *doubt = cause.map(|cause| {
            format!(
                "{cause}; refund it unless the buyer has used it (order {order}, holds [{sold}])"
            )
        });
    }
    Ok(found)
}

/// Why the buyer may have used the order, or may owe a fee. `None` if all its rides are ahead.
async fn use_of(app: &App, order: OrderId, holds: &[Hold]) -> Result<Option<&'static str>> {
    const ENDED: &str = "a booking is not in the cluster, so it was used, returned or never made";
    // The first booking is the first to be archived.
    let mut has_first = false;
    for hold in holds {
        let client = &app.cluster.client;
        let trip = hold.trip_id.parse()?;
        let id = id(hold)?;
        let is_bundled = !hold.bundle_trip_id.is_empty();
        has_first |= is_bundled || order.successive_holds().any(|own| own == id);
        if is_bundled
            && client.get_bundle(&trip, id).await?.parts.iter().any(|it| it.state != hold.state)
        {
            return Ok(Some(ENDED));
        }
        let stops = shows::stops_of(&client.trip(&trip, TripView::default()).await?);
        let stop = stops.get(hold.legs.unwrap_or_default().from as usize);
        let start = stop.and_then(|stop| stop.departure.or(stop.arrival));
        let is_ahead = start > Some(Time::now().plus_s(BOARDING_S));
        if hold.state() == HoldState::Confirmed && !is_ahead {
            return Ok(Some("a ride has begun, is about to, or has no time"));
        }
    }
    Ok((!has_first).then_some(ENDED))
}

async fn is_paid(app: &App, order: OrderId) -> Result<bool> {
    match orders::get(&app.store, order).await {
        Err(error) if error.status() == 404 => Ok(false),
        order => Ok(order?.payments.iter().any(|payment| payment.status.is_captured())),
    }
}

/// Whether the database lacks the hold's sale. It may have the reservation.
async fn is_unknown(app: &App, hold: &Hold) -> Result<bool> {
    let row = bookings::by_hold(&app.store, &shows::id_of(&hold.trip_id), id(hold)?).await?;
    Ok(row.is_none_or(|row| row.is_unpaid() || row.is_stale_exchange()))
}

async fn release_refunded(app: &App, hold: &Hold) -> Result<Finding> {
    if !is_unknown(app, hold).await? {
        return Ok(Finding::Consistent);
    }
    // This must precede the release, after which another run would not find the hold.
    app.hooks()?.lost_order_refunded(id(hold)?).await?;
    saga::release_hold(app, &hold.trip_id.parse()?, hold).await?;
    if let Some(row) =
        bookings::by_hold(&app.store, &shows::id_of(&hold.trip_id), id(hold)?).await?
    {
        cancellation::end_booking(app, row.id, REFUNDED).await?;
    }
    Ok(Finding::Repaired("refunded; seats released"))
}

/// Does nothing if the booking has had an issue.
async fn open_issue(app: &App, hold: &Hold) -> Result<()> {
    let name = name(hold)?;
    let origin = exchanges::origin(hold);
    let id = ids::derive(&["issue", &name, &hold.granted_at_ms.to_string()]).to_string();
    if issues::find(&app.store, &id).await?.is_some() {
        return Ok(());
    }
    let quantity = hold.party_size();
    let places = match &hold.seats[..] {
        [] if hold.zone.is_empty() => "no place yet".to_owned(),
        [] => hold.zone.clone(),
        seats => seats.join(", "),
    };
    let sale = origin
        .map_or("a counter sale, a sandbox sale or an order that cost nothing".into(), |_| {
            hold.reference.clone()
        });
    let detail = format!(
        "the database lacks {sale}, so its places have no valid ticket ({quantity}: {places}); \
        check the till for what the buyer paid, and settle that with the buyer"
    );
    let mut issue = PaymentIssue::new(id, IssueKind::UnknownBooking, name, &detail);
    if let Some(show) = shows::find(&app.store, &shows::id_of(&hold.trip_id)).await? {
        issue.tenant_id = show.tenant_id;
    }
    // The buyer has tickets that check-in would refuse.
    if let Some(origin) = origin
        && bookings::exists(&app.store.reader, origin).await?
    {
        let order = bookings::get(&app.store, origin).await?.order_id();
        let notice = || Notice::Voided {
            seats: Vec::new(),
            quantity,
            reason: EXCHANGE_LOST.into(),
            guessed: Vec::new(),
        };
        driver::update(app, order, |it| it.effects.push(Effect::Announce(origin, notice())))
            .await?;
    }
    issues::submit(&app.store, &issue).await
}

/// Frees the places of the unknown booking with this [`name`], unless it has changed hands.
#[base::boxed]
pub(in crate::orders) async fn release(app: &App, name: &str) -> Result<()> {
    let (trip, id) = name.rsplit_once('/').ok_or_else(|| Error::not_found("booking"))?;
    let trip: TripId = trip.parse()?;
    let Some(hold) = app.cluster.find_hold(&trip, id.parse()?).await? else { return Ok(()) };
    let hold = Hold { trip_id: trip.to_string(), ..hold };
    if !users::is_own_id(&app.store, &hold.buyer_id).await? || !is_unknown(app, &hold).await? {
        return Err(Code::CONFLICT.error("the booking has an order or another buyer by now"));
    }
    // Staff finish the reconciliation with this, which can be before the cluster is reopened.
    cluster::while_closed(saga::release_hold(app, &trip, &hold)).await
}

fn id(hold: &Hold) -> Result<HoldId> {
    Ok(HoldId::from_slice(&hold.hold_id)?)
}

/// The parts of a bundle share their id.
fn name(hold: &Hold) -> Result<String> {
    Ok(format!("{}/{}", hold.trip_id, id(hold)?))
}

//! Turns the cluster's offers into bookings.

use std::sync::Arc;

use base::error::Result;
use base::store::sql;
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::HoldId;
use client_sdk::new_command_id;
use client_sdk::pb::{self, HoldState};
use identity::message::Message;
use metrics::counter;
use sales::admission::adopt;
use sales::catalog::names;
use sales::catalog::sale_state::SaleState;
use sales::catalog::shows::Show;
use sales::orders::bookings;
use sales::pricing::wastes_class;

use super::closing::{Cause, close};
use super::entries::{Entry, Status};
use super::sync::Step;
use super::{inventory, suspension};
use crate::app::App;

/// Handles the offer of an open entry, which the buyer has not been told about. An offer that has
/// used up half of its time is extended first. During a suspension it is kept back.
pub(super) async fn receive(
    app: &App,
    show: &Arc<Show>,
    entry: &Entry,
    mut hold: pb::GetHoldResponse,
) -> Result<Step> {
    let sale = entry.legs(show).map(|legs| show.sale_from(legs.from()));
    match (sale, hold.state()) {
        (Some(SaleState::Suspended), HoldState::Held) => {
            suspension::watch(app, show).await?;
            return Ok(Step::Wait(Time::from_wire(hold.expires_at_ms)));
        }
        (Some(SaleState::Suspended), HoldState::Expired) => {
            Box::pin(suspension::requeue_from(app, show, entry)).await?;
            return Ok(Step::Again);
        }
        _ => {}
    }
    if Box::pin(leave_wasted_class(app, show, entry, &hold)).await? {
        return Ok(Step::Again);
    }
    let enough = Time::now().plus_ms(inventory::offer_ttl_ms(app, show) / 2);
    if hold.state() == HoldState::Held && Time::from_wire(hold.expires_at_ms) < Some(enough) {
        inventory::extend(app, show, entry.hold_id).await?;
        let extended = app.cluster.find_hold(&show.trip_id, entry.hold_id).await?;
        if extended.as_ref().is_some_and(|extended| extended.legs != hold.legs) {
            // The next step follows the update of the trip.
            return Ok(Step::Again);
        }
        hold = extended.unwrap_or(hold);
    }
    let is_on_sale = sale == Some(SaleState::OnSale);
    let may_wait = is_on_sale || sale == Some(SaleState::Suspended);
    let is_recorded = bookings::exists(&app.store.reader, entry.hold_id).await?;
    match hold.state() {
        HoldState::Held if is_on_sale => deliver(app, show, entry, &hold).await?,
        // The buyer found the booking before the entry was updated.
        HoldState::Paying | HoldState::Confirmed => {
            // A restored database lacks the booking, and needs the prices to record it again.
            if !is_recorded && sale == Some(SaleState::Suspended) {
                suspension::watch(app, show).await?;
                return Ok(Step::Wait(None));
            }
            deliver(app, show, entry, &hold).await?;
        }
        HoldState::Expired if is_on_sale => join_again(app, entry).await?,
        // An update or a restore of the trip has taken away an offer that the buyer never saw.
        HoldState::Released if may_wait && !is_recorded => {
            Box::pin(suspension::requeue_from(app, show, entry)).await?;
        }
        // Only a hold that was confirmed ends in this state.
        HoldState::Cancelled => close(app, show, entry, Cause::BookingCancelled).await?,
        _ => close(app, show, entry, Cause::of_dropped(show, entry)).await?,
    }
    Ok(Step::Again)
}

/// Replaces an offer whose fare class gives it no discount, because the fares have changed since
/// the party joined. Returns whether the entry has a new hold, which the next step delivers.
async fn leave_wasted_class(
    app: &App,
    show: &Show,
    entry: &Entry,
    offer: &pb::GetHoldResponse,
) -> Result<bool> {
    let id = HoldId::from(ids::derive(&["offer without class", &entry.hold_id.to_string()]));
    match (offer.state(), entry.legs(show)) {
        (HoldState::Held, Some(legs)) => {
            if !wastes_class(app, show, legs, offer).await?
                || bookings::exists(&app.store.reader, entry.hold_id).await?
            {
                return Ok(false);
            }
            inventory::hold_without_class(app, show, entry, offer, id).await?;
        }
        // An earlier attempt may have replaced the hold, and stopped before the entry was updated.
        (HoldState::Released, _) => {}
        _ => return Ok(false),
    }
    if app.cluster.find_hold(&show.trip_id, id).await?.is_none() {
        return Ok(false);
    }
    // An entry that has ended meanwhile gets the id too, so that its withdrawal releases the hold.
    let update = "UPDATE waitlist_entries SET hold_id = $3
        WHERE id = $1 AND hold_id = $2 AND status <> 'offered'";
    sql!(update, entry.id, entry.hold_id, id).execute(&app.store.writer).await?;
    Ok(true)
}

async fn deliver(
    app: &App,
    show: &Arc<Show>,
    entry: &Entry,
    hold: &pb::GetHoldResponse,
) -> Result<()> {
    let adopted = adopt::reservation(app, show, &entry.user_id, hold, &entry.party.passengers);
    let booking = match adopted.await {
        Ok(booking) => booking,
        Err(error) if inventory::is_temporary(&error) => return Err(error),
        // The next step reads the show and the offer again.
        Err(error) if names::is_changed(&error) => return Ok(()),
        // The catalog has not seen a vehicle swap yet.
        Err(error) if error.is(pb::Code::UnknownSeat) || error.is(pb::Code::UnknownZone) => {
            return Err(error);
        }
        Err(refusal) => {
            return close(app, show, entry, Cause::OfferRefused(&refusal.message)).await;
        }
    };
    crash::point("waitlist_offer_reserved");
    let deadline = Time(hold.expires_at_ms.cast_signed());
    let mut tx = app.store.begin().await?;
    if entry.change_to(&mut *tx, Status::Offered).await? && booking.is_unpaid() {
        Message::to_user("waitlist_offer", &entry.user_id)
            .booking(booking.id)
            .value("deadline", deadline)
            .value("time_zone", &booking.ride.origin.time_zone)
            .tenant(&show.tenant_id)
            .expires_at(deadline)
            .enqueue(app, &mut tx)
            .await?;
        counter!("waitlist_offers_total").increment(1);
    }
    app.store.commit_jobs(tx).await
}

/// The offer expired during an outage, so the party returns to the list, at its end.
async fn join_again(app: &App, entry: &Entry) -> Result<()> {
    let update = "UPDATE waitlist_entries SET status = 'joining', hold_id = $3
        WHERE id = $1 AND hold_id = $2 AND ended_at IS NULL";
    let update = sql!(update, entry.id, entry.hold_id, HoldId::from(new_command_id()));
    let updated = update.execute(&app.store.writer).await?;
    counter!("waitlist_missed_offers_total").increment(updated);
    Ok(())
}

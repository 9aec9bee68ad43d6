//! Turns the cluster's offers into bookings.

use base::crash;
use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::new_command_id;
use client_sdk::pb::{self, HoldState};
use identity::message::Message;
use metrics::counter;
use sales::admission::adopt;
use sales::catalog::shows::Show;

use super::entries::{Entry, Status};
use super::{inventory, sync};
use crate::app::App;

/// Handles the offer of an open entry, which the buyer has not been told about. An offer that has
/// used up half of its time is extended first.
pub(super) async fn receive(
    app: &App,
    show: &Show,
    entry: &Entry,
    mut hold: pb::GetHoldResponse,
) -> Result<()> {
    let enough = Time::now().plus_ms(inventory::offer_ttl_ms(app, show) / 2);
    if hold.state() == HoldState::Held && Time::from_wire(hold.expires_at_ms) < Some(enough) {
        inventory::extend(app, show, entry.hold_id).await?;
        hold = app.cluster.find_hold(&show.trip_id, entry.hold_id).await?.unwrap_or(hold);
    }
    let legs = entry.party.legs(show).filter(|legs| show.sells_from(legs.from()));
    let is_on_sale = legs.is_some();
    let route = legs.map(|legs| pb::Legs { from: legs.from().into(), to: legs.to().into() });
    match hold.state() {
        HoldState::Held if is_on_sale && route != hold.legs => {
            Err(Error::unavailable("the show", "its stops are older than those of the offer"))
        }
        HoldState::Held if is_on_sale => deliver(app, show, entry, &hold).await,
        // The buyer found the booking before the entry was updated.
        HoldState::Paying | HoldState::Confirmed => deliver(app, show, entry, &hold).await,
        HoldState::Expired if is_on_sale => join_again(app, entry).await,
        _ => sync::close(app, show, entry).await,
    }
}

async fn deliver(app: &App, show: &Show, entry: &Entry, hold: &pb::GetHoldResponse) -> Result<()> {
    let booking =
        adopt::reservation(app, show, &entry.user_id, hold, &entry.party.passengers).await?;
    crash::point("waitlist_offer_reserved");
    let deadline = Time(hold.expires_at_ms.cast_signed());
    let mut tx = app.store.begin().await?;
    if entry.change_to(&mut *tx, Status::Offered).await? && booking.is_unpaid() {
        Message::to_user("waitlist_offer", &entry.user_id)
            .booking(booking.id)
            .value("deadline", deadline)
            .value("time_zone", entry.party.time_zone(app, show))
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

//! Turns a change into the writes that store it, with its jobs, messages and events.

use base::error::Result;
use base::jobs::{NewJob, Payload as _};
use base::store::Writes;
use identity::orgs::usage::{self, Meter};

use super::change::{Change, Effect};
use super::jobs::{
    CompensateRide, ConfirmBooking, FollowBooking, RefundPayment, ReleaseSeats, RenderTicket,
};
use super::{Order, events, holders, rows, ticket_changes};
use crate::app::App;
use crate::payments::{SyncPayment, WatchPayment};

/// Also returns the order as it is once they have committed. The change must be balanced.
pub(super) fn writes(app: &App, stored: &Order, change: Change) -> Result<(Order, Writes)> {
    let Change { mut order, effects, events, followed, .. } = change;
    let mut writes = rows::save(stored, &mut order, followed)?;
    ticket_changes::record(&mut writes, stored, &order, app.config.tickets.grace_s);
    let mut jobs = Vec::new();
    let id = order.id();
    let tenant = &order.first().tenant_id;
    for effect in effects {
        match effect {
            Effect::ConfirmSeats => jobs.push(ConfirmBooking(id).job(tenant)),
            Effect::EndExchanges(at) => jobs.push(ConfirmBooking(id).job(tenant).at(at)),
            Effect::ReleaseSeats(booking) => jobs.push(ReleaseSeats(booking).job(tenant)),
            Effect::ReleaseSurplus(booking) => {
                jobs.push(FollowBooking::with_release(booking).job(tenant).unique());
            }
            Effect::RenderTickets(_) if app.config.tickets.storage.as_deref() == Some("none") => {}
            Effect::RenderTickets(booking) => jobs.push(RenderTicket(booking).job(tenant).unique()),
            Effect::SyncPayment(payment, at) => {
                jobs.push(SyncPayment(payment).job(tenant).unique_for("deadline").at(at));
            }
            Effect::WatchPayment(payment, at) => {
                jobs.push(WatchPayment(payment).job(tenant).unique().at(at));
            }
            // Two refunds of one payment must not reach the provider at the same time.
            Effect::Refund(payment) => jobs.push(RefundPayment(payment).job(tenant).unique()),
            Effect::Compensate(booking, at) => {
                jobs.push(CompensateRide(booking).job(tenant).unique().at(at));
            }
            Effect::WithdrawJob(job) => job.withdraw(&mut writes),
            Effect::CopyHolders(booking) => {
                let new = order.booking(booking)?;
                let old = new.exchange.iter().flat_map(|exchange| exchange.old_tickets());
                old.zip(1..).for_each(|(old, number)| holders::copy(&mut writes, old, new, number));
            }
            Effect::Announce(booking, notice) => {
                // A refund that staff may withhold is not promised.
                let promised = if order.has_lost_action() { &order } else { stored };
                let refunds = &order.refunds[promised.refunds.len()..];
                notice.message(&order, order.booking(booking)?, refunds).add_to(app, &mut writes);
            }
            Effect::MeterSale => {
                for sold in &order.bookings {
                    usage::add_to(&mut writes, &sold.tenant_id, Meter::TicketsSold, sold.quantity);
                }
            }
            Effect::WithdrawReviews(it) => app.hooks()?.withdrawn(&mut writes, order.id_of(it)),
        }
    }
    NewJob::add_all(jobs, &mut writes);
    events::append(&mut writes, app.store.is_sqlite, &events);
    rows::sort(&mut order);
    Ok((order, writes))
}

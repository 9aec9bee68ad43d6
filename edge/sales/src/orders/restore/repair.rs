//! Reconciles one trip with its show and its bookings, after a restore of either store.
//!
//! `target.rs` decides whether the trip should exist, and with which definition. For one that does:
//!
//! 1. The trip gets that definition.
//! 2. Its holds are compared with the show's bookings. If they agree, the sale is not interrupted.
//! 3. Otherwise the surplus holds are released, and the live bookings get their places again.
//! 4. Tickets follow the result. A booking without places is refunded, unless its ride has begun.
//!
//! For example, the cluster goes back to before Ann returned 1A and Bob bought it. Ann's hold is
//! surplus, and Bob's booking lacks its place. The repair releases 1A, and books it for Bob.

use std::collections::HashSet;
use std::time::Duration;

use base::cluster::Gate;
use base::crash;
use base::error::{Code, Error, Result};
use base::jobs::Payload as _;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{DeleteTrip, Release, SetSale, TripView};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use gateway::history::blocked;

use super::difference::Difference;
use super::findings::Findings;
use super::obstacles::Obstacles;
use super::rebook::Rebooking;
use super::target::{Decision, Evidence, Target};
use super::trip::{self, Trip, refusal};
use super::unseen::Changes;
use super::{DATABASE_IN_DOUBT, is_database_in_doubt, split};
use crate::app::App;
use crate::catalog::definitions::{self, Definition};
use crate::catalog::shows::{self, Show};
use crate::catalog::sync::{self as catalog, FollowShow};
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::change::Effect;
use crate::orders::locked::Locked;
use crate::orders::notices::Notice;
use crate::orders::ride::Ride;
use crate::orders::sync::{self, Synced};
use crate::orders::tickets::TicketState;
use crate::orders::{self, driver, holds, payment_sync, saga};

const LOST: &str = "the places were lost in a system failure";
/// A sale does not wait longer for the payment provider.
const PROVIDER_TIMEOUT: Duration = Duration::from_secs(2);
const PAYMENTS_IN_FLIGHT: usize = 4;

struct Repair<'a> {
    trip: Trip<'a>,
    show: Show,
    unseen: Changes,
    findings: &'a mut Findings,
}

pub(super) async fn run(
    app: &App,
    gate: &Gate,
    id: &TripId,
    unseen: Changes,
    findings: &mut Findings,
) -> Result<()> {
    let Some(show) = shows::find(&app.store, &shows::id_of(id.as_str())).await? else {
        return Ok(());
    };
    let trip = Trip { app, gate, id };
    let present = match trip.definition().await {
        Err(error) if error.is(pb::Code::TripNotFound) => None,
        present => Some(present?),
    };
    // Unless the cluster has a new history, it is the database that was restored.
    let stored = definitions::find(&app.store, &show.id).await?;
    let has_new_history = stored.is_some_and(|it| it.history != gate.history);
    let is_in_doubt = is_database_in_doubt() || !has_new_history;
    let mut repair = Repair { trip, show, unseen, findings };
    DATABASE_IN_DOUBT.scope(is_in_doubt, repair.run(present)).await
}

impl Repair<'_> {
    async fn run(&mut self, present: Option<Definition>) -> Result<()> {
        match self.decide(present.clone()).await? {
            Decision::Restore(target) => Box::pin(self.restore(&target, present)).await,
            Decision::Delete => Box::pin(self.delete()).await,
            Decision::Gone(since) => Box::pin(self.follow_removal(since)).await,
            Decision::Unknown => Err(Code::CONFLICT.error(
                "it has paid bookings, and neither store has its layout; \
                open it with `seatgrid trip open`, or cancel the bookings",
            )),
        }
    }

    async fn decide(&self, present: Option<Definition>) -> Result<Decision> {
        let Trip { app, gate, id } = self.trip;
        let show = &self.show;
        let now = Time::now();
        let is_over = Ride::new(show, 0, show.terms.leg_count(), &app.config).is_over(now);
        // An interrupted repair keeps its target, unless the cluster has archived the trip since.
        let interrupted = blocked::target(&app.store, id).await?;
        let may_be_archived = present.is_none() && is_over;
        if !may_be_archived && let Some(target) = interrupted {
            return serde_json::from_str(&target).map(Decision::Restore).map_err(Error::internal);
        }
        let bookings = self.bookings().await?;
        let is_booked = bookings.iter().any(|it| self.is_paid(it) && !it.ride.has_started(now));
        let stored = definitions::find(&app.store, &show.id).await?;
        let first = definitions::first_incarnation(&app.store, &show.id).await?;
        let history = gate.history;
        let unseen = &self.unseen;
        Ok(Evidence { history, show, first, stored, present, unseen, is_over, is_booked }.decide())
    }

    async fn restore(&mut self, target: &Target, present: Option<Definition>) -> Result<()> {
        let trip = self.trip;
        let app = self.trip.app;
        let wanted = &target.definition;
        let found = present.as_ref().map(|it| it.trip.incarnation);
        // The oldest shows have no incarnation, so any trip with their id counts as theirs.
        let is_same_trip = target.incarnation.is_none() || target.incarnation == found;
        let has_definition = present.is_some_and(|present| trip::is_defined_as(&present, wanted));
        let is_defined = is_same_trip && has_definition;
        if !is_defined {
            trip.prepare(target, found, self.findings).await?;
            self.adopt(target).await?;
        }
        if wanted.trip.cancelled {
            let bookings = self.bookings().await?;
            let displaces =
                bookings.iter().any(|it| self.is_paid(it) && it.ride.is_on_cancelled_trip());
            trip.cancel(wanted, displaces, self.findings).await?;
        }
        self.sync_open_payments().await?;
        let Difference { surplus, lacking } = self.compare().await?;
        let is_intact = is_defined && surplus.is_empty() && lacking.is_empty();
        // A cancelled trip takes no bookings. Its own are refunded below.
        let needs_repair = !is_intact && !wanted.trip.cancelled;
        if needs_repair {
            // Any other trip was prepared above.
            if is_defined {
                trip.prepare(target, found, self.findings).await?;
            }
            trip.suspend_sale().await?;
            self.sync_payments(&lacking).await;
            Box::pin(self.rebook(target)).await?;
        } else {
            self.sync_payments(&lacking).await;
            // A displaced booking that has come back would otherwise be rebooked a second time.
            if !surplus.is_empty() {
                self.release_surplus().await?;
            }
        }
        app.hooks()?.trip_restored(&self.show, target.incarnation).await?;
        if needs_repair {
            trip.restore_times_and_channels(wanted, self.findings).await?;
            Box::pin(self.rebook_split_rides(wanted)).await?;
            trip.resume_sale(wanted).await?;
            crash::point("sale_resumed");
        }
        catalog::run(app, trip.id, None).await?;
        if !is_intact {
            // The repair itself can displace bookings.
            let displaced = self.compare().await?.lacking;
            let mut seen = HashSet::new();
            for booking in [lacking, displaced].concat() {
                let is_first_mention = seen.insert(booking.id);
                if is_first_mention {
                    Box::pin(self.settle(&booking)).await?;
                }
            }
            let job = FollowShow(self.show.id.clone()).job(&self.show.tenant_id);
            job.unique().submit(&app.store).await?;
        }
        Ok(())
    }

    /// Moves the show and its bookings to the trip that was opened in place of theirs.
    async fn adopt(&mut self, target: &Target) -> Result<()> {
        let app = self.trip.app;
        let new = self.trip.read(TripView::default()).await?.incarnation;
        let was_reopened = target.incarnation.is_some_and(|former| former != new);
        // An interrupted repair can have moved the show to a trip that it had opened.
        let has_show_moved = self.show.terms.incarnation != target.incarnation;
        if !was_reopened && !has_show_moved {
            return Ok(());
        }
        for booking in self.bookings().await? {
            let own = booking.ride.incarnation;
            // The bookings of an earlier trip with this id stay with that trip.
            let is_of_earlier_trip = own < target.incarnation;
            let has_moved = own == Some(new);
            if !is_of_earlier_trip && !has_moved && !booking.has_ended() {
                driver::update(app, booking.order_id(), |change| {
                    let rows = change.order.bookings.iter_mut().filter(|it| it.id == booking.id);
                    rows.for_each(|row| row.ride.incarnation = Some(new));
                })
                .await?;
            }
        }
        self.show = catalog::set_incarnation(app, &self.show.id, new).await?;
        Ok(())
    }

    async fn compare(&self) -> Result<Difference> {
        let bookings = self.bookings().await?;
        let (_, holds) = self.trip.app.cluster.trip_with_holds(self.trip.id).await?;
        Difference::new(bookings, holds, |row| self.is_live(row))
    }

    /// Reads the recent payments that the database has as open, the newest first.
    async fn sync_open_payments(&self) -> Result<()> {
        let mut paying = self.bookings().await?;
        let since = Time::now().minus_s(self.trip.app.config.saga.reconcile_window_s);
        paying.retain(|it| it.status == BookingStatus::Paying && it.expires_at > since);
        paying.reverse();
        self.sync_payments(&paying).await;
        Ok(())
    }

    /// The database may have missed a capture or a refund. Periodic reconciliation finds those
    /// that the provider does not report now.
    async fn sync_payments(&self, bookings: &[Booking]) {
        let payments = Vec::from_iter(bookings.iter().filter_map(|booking| booking.payment_id));
        let app = self.trip.app;
        let sync = |payment| payment_sync::sync_for_repair(app, payment);
        let all = stream::iter(payments).map(Ok).try_for_each_concurrent(PAYMENTS_IN_FLIGHT, sync);
        let result = tokio::time::timeout(PROVIDER_TIMEOUT, all).await;
        if let Err(error) = result.unwrap_or_else(|_| Err(Error::timed_out())) {
            tracing::warn!(trip = %self.trip.id, %error, "reconciling without the provider");
        }
    }

    async fn rebook(&mut self, target: &Target) -> Result<()> {
        self.release_surplus().await?;
        let trip = self.trip;
        let mut rows = self.bookings().await?;
        let mut live = Vec::new();
        for row in &mut rows {
            if !self.is_live(row) {
                continue;
            }
            // The cluster forgets a cancelled booking after a day, and it must not be booked again.
            let was_cancelled = self.unseen.cancelled.contains_key(&row.hold());
            if was_cancelled && trip.hold(row.hold()).await?.is_none() {
                continue;
            }
            self.leave_bundle(row).await?;
            live.push(&*row);
        }
        let paid = Vec::from_iter(live.iter().copied().filter(|row| !row.is_unpaid()));
        let obstacles = Obstacles::new(trip, &paid);
        // A change of layout can move any booking.
        let present = trip.definition().await?;
        if present.layout == target.definition.layout {
            let lacking = self.compare().await?.lacking;
            let lacking: HashSet<HoldId> = lacking.iter().map(|row| row.id).collect();
            live.retain(|row| lacking.contains(&row.id));
        }
        Rebooking {
            trip,
            target,
            obstacles,
            findings: self.findings,
            is_closed: present.trip.closed && !present.trip.cancelled,
        }
        .run(&self.show, &live)
        .await
    }

    /// This thaws the trip, so the parties that have left its waitlist must have been removed.
    async fn rebook_split_rides(&mut self, wanted: &Definition) -> Result<()> {
        let mut rows = self.bookings().await?;
        rows.retain(|row| self.is_paid(row));
        if !rows.iter().any(Booking::is_split) {
            return Ok(());
        }
        let mut lost = self.compare().await?.lacking;
        lost.retain(|row| {
            let was_cancelled = self.unseen.cancelled.contains_key(&row.hold());
            row.is_split() && !row.is_unpaid() && !was_cancelled
        });
        let obstacles = Obstacles::new(self.trip, &Vec::from_iter(&rows));
        let rules = wanted.trip.rules.unwrap_or_default();
        split::rebook(self.trip, &self.show, rules, lost, &obstacles, self.findings).await
    }

    /// After a restore to a point in time a bundle may lack parts, and trips are repaired one by
    /// one. An unconfirmed part is therefore released, and its booking gets a plain hold.
    async fn leave_bundle(&self, booking: &mut Booking) -> Result<()> {
        if !booking.is_bundled() {
            return Ok(());
        }
        let trip = self.trip;
        let id = booking.hold();
        // The cluster refuses this if the part is confirmed, or is being confirmed.
        refusal(trip.call(|client| client.release(Release::new(trip.id, id))).await)?;
        match trip.hold(id).await?.map(|hold| hold.state()) {
            Some(HoldState::Confirmed | HoldState::Cancelled) => Ok(()),
            _ => holds::unbundle(trip.app, booking).await,
        }
    }

    async fn release_surplus(&mut self) -> Result<()> {
        for hold in self.compare().await?.surplus {
            saga::release_hold(self.trip.app, self.trip.id, &hold).await?;
            let id = HoldId::from_slice(&hold.hold_id)?;
            self.findings
                .repaired(format!("booking {id}: ended but still in the cluster; seats released"));
        }
        Ok(())
    }

    /// Makes the tickets follow the repaired trip, and reports what has become of the booking.
    async fn settle(&mut self, before: &Booking) -> Result<()> {
        let ended_at = self.unseen.cancelled.get(&before.hold()).copied();
        let Synced { booking, read, .. } = sync::run(self.trip.app, before.id, ended_at).await?;
        let line = |text: &str| format!("booking {}: {text}", before.id);
        let has_lost_places = booking.has_ended() || booking.quantity < before.quantity;
        if booking.was_exchanged() {
            self.findings.repaired(line("exchanged in the cluster; new tickets issued"));
        } else if has_lost_places {
            // A refund that waits for staff is reported as their issue.
            let order = orders::get(&self.trip.app.store, before.order_id()).await?;
            if !before.is_unpaid() && !order.has_lost_action() {
                self.findings.refunded(line("cancelled in the cluster or at the provider"));
            }
        } else if read.live_hold(&booking).is_some() {
            let has_same_seats = booking.seats == before.seats && booking.changes_like(before);
            let text = if has_same_seats {
                "missing or outdated in the cluster; has its places again"
            } else {
                "has other seats in the cluster; tickets updated"
            };
            self.findings.repaired(line(text));
        } else if !booking.ride.is_over(Time::now()) {
            self.give_up(&booking).await?;
        }
        Ok(())
    }

    /// Ends a booking that has no places, unless its passengers may be on board.
    async fn give_up(&mut self, booking: &Booking) -> Result<()> {
        let id = booking.id;
        let mut locked = Locked::begin(self.trip.app, booking.order_id()).await?;
        let change = &mut locked.change;
        let booking = change.order.booking(id)?.clone();
        let is_used = change.order.tickets_of(id).any(|it| it.state == TicketState::Used);
        let has_tickets = booking.status == BookingStatus::Confirmed;
        // Not every passenger is checked in.
        let may_be_on_board = has_tickets && booking.ride.has_started(Time::now());
        if is_used || may_be_on_board {
            let text = "its ride has begun and its places are taken; the tickets stay valid";
            self.findings.unresolved(format!("booking {id}: {text}"));
            return Ok(());
        }
        let is_paid = self.is_paid(&booking);
        if is_paid {
            change.effects.push(Effect::Announce(id, Notice::voided(&booking, LOST)));
        }
        let known = change.order.refunds.len();
        change.cancel(Some(id), LOST);
        if is_database_in_doubt() {
            // The buyer may have returned the places before the oldest change in the feed.
            change.hold_refunds(known);
        }
        let is_refunded = is_paid && !change.order.has_lost_action();
        locked.commit().await?;
        if is_refunded {
            self.findings.refunded(format!("booking {id}: its places cannot be booked again"));
        }
        Ok(())
    }

    /// Bookings of other clients end only with an operator's consent.
    async fn delete(&mut self) -> Result<()> {
        let trip = self.trip;
        let id = self.trip.id;
        trip.call(|it| it.set_sale(SetSale::new(id, pb::SaleAction::Freeze))).await?;
        self.release_surplus().await?;
        let (_, holds) = trip.app.cluster.trip_with_holds(id).await?;
        let is_unsold = holds.iter().all(|hold| hold.state() != HoldState::Confirmed);
        match refusal(trip.call(|it| it.delete_trip(DeleteTrip::new(id).force(is_unsold))).await)? {
            None => self.findings.repaired(format!("trip {id}: back on sale; deleted again")),
            Some(error) => self.findings.unresolved(format!(
                "trip {id}: deleted before the restore, and now frozen; delete it again: {error}"
            )),
        }
        Ok(())
    }

    async fn follow_removal(&mut self, since: Option<Time>) -> Result<()> {
        let app = self.trip.app;
        if self.show.trip_state != shows::TripState::Removed {
            catalog::run(app, self.trip.id, None).await?;
        }
        for booking in self.bookings().await? {
            // The feed follower would refund a booking that was cancelled before the removal.
            let ended_at = match self.unseen.cancelled.get(&booking.hold()) {
                Some(&cancelled_at) if is_database_in_doubt() => Some(cancelled_at),
                _ => since,
            };
            // Removing a trip that has left only clears it away.
            let had_started = booking.ride.has_started(ended_at.unwrap_or_else(Time::now));
            if !self.is_paid(&booking) || had_started {
                continue;
            }
            let id = booking.id;
            let followed = sync::run(app, id, ended_at).await?.booking;
            if followed.has_ended() {
                // A refund that waits for staff is reported as their issue.
                let order = orders::get(&app.store, booking.order_id()).await?;
                if !order.has_lost_action() {
                    self.findings.refunded(format!("booking {id}: its trip was deleted"));
                }
            } else {
                let text = "its trip is not in the cluster; open the trip, and run this again";
                self.findings.unresolved(format!("booking {id}: {text}"));
            }
        }
        Ok(())
    }

    async fn bookings(&self) -> Result<Vec<Booking>> {
        let select = "SELECT * FROM bookings WHERE show_id = $1 ORDER BY created_at";
        sql!(select, self.show.id).all(&self.trip.app.store.reader).await
    }

    fn is_live(&self, booking: &Booking) -> bool {
        booking.ensure_live().is_ok() && booking.ride.is_on(self.show.terms.incarnation)
    }

    fn is_paid(&self, booking: &Booking) -> bool {
        self.is_live(booking) && !booking.is_unpaid()
    }
}

//! Takes an order through its steps. It is loaded once, each change is decided outside any
//! transaction, and the group commit saves that if the version is still the same.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use base::error::{Error, Result};
use base::jobs::{Payload as _, Scheduled};
use base::store::lists::{List, Query};
use base::store::{Statement, Writes};
use base::time::Time;
use base::turns::Turn;
use client_sdk::ids::HoldId;
use gateway::history::counter;

use super::bookings::Booking;
use super::change::{Change, Effect};
use super::jobs::ConfirmBooking;
use super::{Order, effects, restore, rows};
use crate::app::App;
use crate::catalog::shows::Show;
use crate::ids::{OrderId, PaymentId};

/// A driver that waits for a silent provider must not hold up the next one for long.
const MAX_TURN_WAIT: Duration = Duration::from_secs(2);
/// Each conflict means that another change has succeeded, so only a fault reaches this.
const MAX_CONFLICTS: u32 = 1000;

static BY_BOOKING: LazyLock<Query> = LazyLock::new(|| query(rows::BOOKING_KEYS));
static BY_PAYMENT: LazyLock<Query> =
    LazyLock::new(|| query("SELECT booking_id AS order_key FROM payments WHERE id = $1"));

fn query(keys: &str) -> Query {
    let keys = format!(
        "SELECT order_key, (SELECT 'sync_payment.' || id FROM payments WHERE booking_id = order_key
            ORDER BY attempt DESC LIMIT 1) AS job_key FROM ({keys}) AS found"
    );
    let shows = "shows
        WHERE id IN (SELECT show_id FROM bookings WHERE id = order_key OR journey_id = order_key)";
    let jobs = "jobs WHERE id IN (job_key, job_key || '.deadline')";
    let more = [List::of::<Show>(shows), List::of::<Scheduled>(jobs)];
    Query::new(&keys, rows::lists().into_iter().chain(more))
}

pub(super) struct Driver<'a> {
    pub(super) app: &'a App,
    /// As it was last loaded or saved.
    pub(super) order: Order,
    /// From the order's snapshot, so none is older than what a booking has already followed.
    shows: Vec<Arc<Show>>,
    /// The jobs that would read the latest payment.
    payment_jobs: Vec<Scheduled>,
    /// Grows whenever the order may have taken in changes that were made elsewhere.
    pub(super) reloads: u32,
    /// Set if this driver confirms what gets paid: the delayed jobs that do so if it fails.
    backstops: Option<Vec<Scheduled>>,
    turn: Option<Turn<'a>>,
    /// Set if a repair after a restore will give the order's tickets their places.
    pub(super) is_repairing: bool,
}

impl<'a> Driver<'a> {
    pub(super) async fn of_booking(app: &'a App, id: HoldId) -> Result<Self> {
        Self::load(app, BY_BOOKING.statement(app.store.is_sqlite).bind(&id), "booking").await
    }

    pub(super) async fn of_payment(app: &'a App, id: PaymentId) -> Result<Self> {
        Self::load(app, BY_PAYMENT.statement(app.store.is_sqlite).bind(&id), "payment").await
    }

    pub(super) async fn of_order(app: &'a App, id: OrderId) -> Result<Self> {
        let select = BY_BOOKING.statement(app.store.is_sqlite).bind(&id);
        let driver = Self::load(app, select, "order").await?;
        if driver.order.id() == id { Ok(driver) } else { Err(Error::not_found("order")) }
    }

    /// For a booking whose owner passes `allowed`. Others look as if they did not exist.
    pub(super) async fn of_booking_if(
        app: &'a App,
        id: &str,
        allowed: impl Fn(&str) -> bool,
    ) -> Result<(Self, HoldId)> {
        let id = id.parse().map_err(|_| Error::not_found("booking"))?;
        let driver = Self::of_booking(app, id).await?;
        let is_allowed = allowed(&driver.order.booking(id)?.user_id);
        if is_allowed { Ok((driver, id)) } else { Err(Error::not_found("booking")) }
    }

    async fn load(app: &'a App, select: Statement, noun: &'static str) -> Result<Self> {
        let found = select.optional(&app.store.reader).await?;
        let mut lists = found.ok_or_else(|| Error::not_found(noun))?;
        Ok(Self {
            app,
            order: rows::take(&mut lists)?,
            shows: lists.take()?.into_iter().map(Arc::new).collect(),
            payment_jobs: lists.take()?,
            reloads: 0,
            backstops: None,
            turn: None,
            is_repairing: false,
        })
    }

    pub(super) async fn reload(&mut self) -> Result<()> {
        self.reloads += 1;
        if self.reloads > MAX_CONFLICTS {
            return Err(Error::unavailable("the order", "it keeps changing"));
        }
        let Self { order, shows, payment_jobs, .. } =
            Box::pin(Self::of_booking(self.app, self.order.first().id)).await?;
        self.order = order;
        self.shows = shows;
        self.payment_jobs = payment_jobs;
        Ok(())
    }

    /// Waits for another driver of the order in this process. That only saves repeating its work.
    pub(super) async fn take_turn(&mut self) -> Result<()> {
        let turn = self.app.order_turns.take(self.order.id().to_string(), MAX_TURN_WAIT).await;
        if self.turn.insert(turn).has_waited { self.reload().await } else { Ok(()) }
    }

    pub(super) fn show(&self, booking: &Booking) -> Result<Arc<Show>> {
        let show = self.shows.iter().find(|show| show.id == booking.show_id);
        show.cloned().ok_or_else(|| Error::not_found("show"))
    }

    /// The jobs that a read of this payment replaces, if it starts after this call.
    pub(super) fn jobs_of(&self, payment: PaymentId) -> Vec<Scheduled> {
        let id = payment.to_string();
        self.payment_jobs.iter().filter(|job| job.id.contains(&id)).cloned().collect()
    }

    pub(super) fn change(&self) -> Change {
        Change::new(self.order.clone(), Time::now())
    }

    /// Returns false if the order has changed elsewhere. It has then been loaded again.
    pub(super) async fn save(&mut self, mut change: Change) -> Result<bool> {
        if restore::is_database_in_doubt() {
            change.hold_refunds(self.order.refunds.len());
        }
        change.balance();
        if change.order == self.order && change.effects.is_empty() && change.events.is_empty() {
            return Ok(true);
        }
        // A checkout must stay fast, and has several steps, so it does not wait for the counter.
        if self.order.tickets.is_empty() {
            self.app.cluster.ensure_agreed()?;
        } else {
            counter::raise(self.app).await?;
        }
        let is_own =
            |it: &mut Effect| self.backstops.is_some() && matches!(it, Effect::ConfirmSeats);
        let needs_backstop = change.effects.extract_if(.., is_own).count() > 0;
        let (order, mut writes) = effects::writes(self.app, &self.order, change)?;
        let backstop = needs_backstop.then(|| self.add_backstop(&mut writes));
        if !self.app.store.commits.write(writes).await? {
            return self.reload().await.map(|()| false);
        }
        self.app.history.counter.raise_soon();
        self.order = order;
        if let Some(backstops) = &mut self.backstops {
            backstops.extend(backstop);
        }
        Ok(true)
    }

    /// Decides and saves a change, again after each conflict.
    pub(super) async fn try_apply(
        &mut self,
        decide: impl Fn(&mut Change) -> Result<()>,
    ) -> Result<()> {
        loop {
            let mut change = self.change();
            decide(&mut change)?;
            if Box::pin(self.save(change)).await? {
                return Ok(());
            }
        }
    }

    pub(super) async fn apply(&mut self, decide: impl Fn(&mut Change)) -> Result<()> {
        self.try_apply(|change| {
            decide(change);
            Ok(())
        })
        .await
    }

    /// From now on, the job that confirms a paid purchase is only a backstop for the caller.
    pub(super) fn take_over_confirmation(&mut self) {
        self.backstops.get_or_insert_default();
    }

    fn add_backstop(&self, writes: &mut Writes) -> Scheduled {
        let at = Time::now().plus_ms(self.app.config.saga.retry_delay_ms.get().into());
        let job = ConfirmBooking(self.order.id()).job(&self.order.first().tenant_id).at(at);
        let scheduled = job.scheduled();
        job.add_to(writes);
        scheduled
    }

    pub(super) fn has_backstops(&self) -> bool {
        self.backstops.as_ref().is_some_and(|jobs| !jobs.is_empty())
    }

    pub(super) async fn withdraw_backstops(&mut self) -> Result<()> {
        let mut writes = Writes::default();
        self.backstops.take().iter().flatten().for_each(|job| job.withdraw(&mut writes));
        self.app.store.commits.write(writes).await.map(drop)
    }

    /// A reservation shows no reference, also if a change has given it one.
    pub(super) fn into_order(self) -> Order {
        match self.order.first().is_lone_reservation() {
            true => Order::new(self.order.bookings),
            false => self.order,
        }
    }
}

/// Makes one change.
pub(super) async fn update(app: &App, id: OrderId, decide: impl Fn(&mut Change)) -> Result<()> {
    Driver::of_order(app, id).await?.apply(decide).await
}

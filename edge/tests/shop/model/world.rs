//! One scenario's organisation, trips and buyers, and what its actions entitle it to expect.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use shop_invariants::places::Limits;

use super::counter::Cash;
use super::halls::Hall;
use super::invariants;
use super::observation::{HoldKey, Observation, Sale};
use super::prices::{self, Prices};
use super::staff::Timetable;
use super::steps::Action;
use super::suspension::Suspension;
use crate::app::TestApp;
use crate::app::buyer::{Booking, Buyer};
use crate::app::clock::at;
use crate::app::http::Refusal;
use crate::app::org::{Org, Show};

pub(super) const LIMITS: Limits = Limits { tickets_per_day: 6, unpaid_tickets: 4 };
/// Indexes of the schedule's trips, on days 1 and 2 from 08:00 to 10:00.
pub(super) const SCHEDULED: Range<usize> = 0..2;
/// Index of the gateway's trip, on day 1 from 10:30 to 12:30.
pub(super) const CONNECTING: usize = 2;
/// Index of the show in a hall, on day 1 from 09:30 to 11:30, once staff have scheduled it.
pub(super) const IN_HALL: usize = 3;

pub(super) struct World<'a> {
    pub(super) app: &'a TestApp,
    pub(super) org: Org,
    pub(super) timetable: Timetable,
    pub(super) shows: Vec<Show>,
    /// Two accounts, and then the guests.
    pub(super) buyers: Vec<Buyer>,
    pub(super) cash: Cash,
    /// The state at the last check.
    pub(super) before: Observation,
    /// The bookings of `before`, and those that responses have shown since.
    pub(super) sales: Vec<Sale>,
    /// The last reservation with an idempotency key: the buyer's index, headers and request.
    pub(super) keyed_request: Option<(usize, Buyer, Value)>,
    /// Payment ids by order, oldest first.
    pub(super) payments: BTreeMap<String, Vec<String>>,
    /// The orders that had an event at the provider. All others must be settled in full.
    pub(super) bank_orders: BTreeSet<String>,
    /// What staff have refunded as goodwill, by order.
    pub(super) goodwill: BTreeMap<String, i64>,
    /// The holds that belong to customers of the gateway.
    pub(super) foreign_holds: BTreeSet<HoldKey>,
    /// The season of the schedule's trips, once it is defined.
    pub(super) season: Option<String>,
    pub(super) hall: Option<Hall>,
    pub(super) prices: Prices,
    /// Trips that were deleted or archived at any time.
    pub(super) removed: BTreeSet<usize>,
    /// Trips that staff have reported as overdue, so that their times do not tell what is over.
    pub(super) overdue: BTreeSet<usize>,
    /// Trips that were cancelled as never departed, each with the title of that incarnation.
    pub(super) never_came: BTreeSet<(usize, String)>,
    /// The departure for which each used ticket was admitted.
    pub(super) admitted: BTreeMap<String, i64>,
    /// The address that staff have given an order, which has replaced its codes.
    pub(super) addresses: RefCell<BTreeMap<String, String>>,
    pub(super) announced: Announced,
    pub(super) suspension: Option<Suspension>,
}

/// What the actions since the last check have announced.
#[derive(Default)]
pub(super) struct Announced {
    /// How many places each booking may lose.
    pub(super) places: BTreeMap<String, u32>,
    /// How many further bookings may end on some trips.
    pub(super) endings: Vec<(Range<usize>, u64)>,
    pub(super) retimed: BTreeSet<usize>,
    /// Trips whose bookings may have lost places or stops, and must have been kept.
    pub(super) disrupted: BTreeSet<usize>,
    /// These bookings may end even after their ride.
    pub(super) charged_back: BTreeSet<String>,
}

impl Announced {
    pub(super) fn lose(&mut self, booking: &str, places: u32) {
        *self.places.entry(booking.to_owned()).or_default() += places;
    }

    pub(super) fn end(&mut self, trip: usize, bookings: u64) {
        self.endings.push((trip..trip + 1, bookings));
    }
}

/// An action found nothing to act on.
#[derive(Debug)]
pub(super) struct Skipped;

impl std::fmt::Display for Skipped {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("skipped")
    }
}

impl<'a> World<'a> {
    pub(super) async fn create(app: &'a TestApp) -> Result<Self> {
        let org = Org::create(app).await?;
        org.set_limits(json!(LIMITS)).await?;
        let timetable = Timetable::create(app, &org).await?;
        let mut shows: Vec<Show> = org.staff.get("catalog/trips").await?.parse()?;
        assert_eq!(shows.len(), SCHEDULED.len());
        shows.push(org.show(app, at(1, "10:30")).await?);
        Ok(Self {
            app,
            org,
            timetable,
            shows,
            buyers: vec![app.buyer().await?, app.buyer().await?],
            cash: Cash::default(),
            before: Observation::default(),
            sales: Vec::new(),
            keyed_request: None,
            payments: BTreeMap::new(),
            bank_orders: BTreeSet::new(),
            goodwill: BTreeMap::new(),
            foreign_holds: BTreeSet::new(),
            season: None,
            hall: None,
            prices: Prices::default(),
            removed: BTreeSet::new(),
            overdue: BTreeSet::new(),
            never_came: BTreeSet::new(),
            admitted: BTreeMap::new(),
            addresses: RefCell::default(),
            announced: Announced::default(),
            suspension: None,
        })
    }

    /// Returns `OK`, `skipped` or the code of a refusal. The invariants must hold in each case.
    pub(super) async fn apply(&mut self, action: Action) -> Result<String> {
        let result = match action {
            Action::Buyer(action) => Box::pin(action.apply(self)).await,
            Action::Staff(action) => Box::pin(action.apply(self)).await,
            Action::Support(action) => Box::pin(action.apply(self)).await,
            Action::AfterSale(action) => Box::pin(action.apply(self)).await,
            Action::Seller(action) => Box::pin(action.apply(self)).await,
            Action::Counter(action) => Box::pin(action.apply(self)).await,
            Action::Hall(action) => Box::pin(action.apply(self)).await,
            Action::Change(action) => Box::pin(action.apply(self)).await,
            Action::Suspension(action) => Box::pin(action.apply(self)).await,
            Action::Travel(action) => Box::pin(action.apply(self)).await,
            Action::Disruption(action) => Box::pin(action.apply(self)).await,
            Action::Bank(action) => Box::pin(action.apply(self)).await,
            Action::Gateway(action) => Box::pin(action.apply(self)).await,
        };
        match result {
            Ok(()) => Ok("OK".into()),
            Err(error) if error.is::<Skipped>() => Ok(Skipped.to_string()),
            Err(error) => Ok(error.downcast::<Refusal>()?.0.code().to_owned()),
        }
    }

    /// Checks the invariants. Changes nothing if one fails.
    pub(super) async fn check(&mut self) -> Result<()> {
        let now = Observation::read(self).await?;
        invariants::check_round(self, &now).await?;
        if self.suspension.is_some() {
            self.suspension = Some(Suspension::read(self, true).await?);
        }
        self.foreign_holds.retain(|key| now.holds.contains_key(key));
        self.announced = Announced { retimed: self.overdue.clone(), ..Announced::default() };
        self.prices.forget_earlier_rules();
        self.sales.clone_from(&now.sales);
        self.before = now;
        Ok(())
    }

    /// The `nth` newest suitable booking. It wraps around, so steps stay valid during shrinking.
    pub(super) fn pick(&self, nth: usize, suits: impl Fn(&Booking) -> bool) -> Result<Sale> {
        let suitable = Vec::from_iter(self.sales.iter().rev().filter(|sale| suits(&sale.booking)));
        suitable.into_iter().cycle().nth(nth).cloned().context(Skipped)
    }

    pub(super) fn sale(&self, buyer: usize, booking: Booking) -> Result<Sale> {
        let trip = self.shows.iter().position(|show| show.trip_id == booking.trip_id);
        let trip = trip.with_context(|| format!("unknown trip in {booking:?}"))?;
        let latest_arrival = booking.arrives_at;
        Ok(Sale {
            buyer,
            trip,
            booking,
            latest_arrival,
            tickets: Vec::new(),
            messages: 0,
            compensation: 0,
        })
    }

    /// Makes a booking from a response available to the round's later actions.
    pub(super) fn record(&mut self, buyer: usize, booking: Booking) -> Result<Sale> {
        let sale = self.sale(buyer, booking)?;
        if self.sales.iter().all(|known| known.booking.id != sale.booking.id) {
            self.prices.check_new(&sale.booking).context(prices::INVARIANT)?;
        }
        self.sales.retain(|known| known.booking.id != sale.booking.id);
        self.sales.push(sale.clone());
        Ok(sale)
    }
}

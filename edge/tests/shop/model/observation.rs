//! A scenario's state, as the cluster, the buyers and the payment provider see it.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};
use shop_invariants::{Hold, Ride, after_sale};

use super::counter;
use super::world::World;
use crate::app::buyer::{Booking, Ticket};
use crate::app::database::Ledger;

/// A trip's index and a hold's id. The parts of a bundle have the same id.
pub(super) type HoldKey = (usize, String);

#[derive(Default)]
pub(super) struct Observation {
    pub(super) time_ms: i64,
    /// The cluster's live holds and bookings.
    pub(super) holds: BTreeMap<HoldKey, Hold>,
    /// The incarnation and version of each trip that exists.
    versions: BTreeMap<usize, (u64, u64)>,
    /// Oldest first.
    pub(super) sales: Vec<Sale>,
    /// By order.
    pub(super) ledgers: BTreeMap<String, Ledger>,
    /// The first code of every ticket that was ever listed, or the first since its address changed.
    pub(super) first_codes: BTreeMap<String, String>,
    /// The corrected addresses, by order.
    addresses: BTreeMap<String, String>,
}

/// A booking of the shop.
#[derive(Clone)]
pub(super) struct Sale {
    pub(super) buyer: usize,
    pub(super) trip: usize,
    pub(super) booking: Booking,
    pub(super) tickets: Vec<Ticket>,
    /// The number of messages to the buyer that name the booking.
    pub(super) messages: usize,
    /// By how much its tickets have become cheaper, because of a disruption.
    pub(super) compensation: i64,
    /// The latest arrival that it has ever shown.
    pub(super) latest_arrival: i64,
}

impl Sale {
    pub(super) fn hold_key(&self) -> HoldKey {
        (self.trip, self.booking.hold_id().to_owned())
    }

    pub(super) fn ride(&self) -> Ride {
        Ride::of(&self.booking)
    }

    pub(super) fn paid_places(&self) -> u32 {
        self.booking.paid_places()
    }
}

impl Observation {
    pub(super) async fn read(world: &World<'_>) -> Result<Self> {
        let time_ms = world.app.clock.now_ms();
        let first_codes = world.before.first_codes.clone();
        let mut now = Self {
            time_ms,
            first_codes,
            addresses: world.addresses.borrow().clone(),
            ..Self::default()
        };
        for trip in 0..world.shows.len() {
            now.read_trip(world, trip).await?;
        }
        for buyer in 0..world.buyers.len() {
            now.read_buyer(world, buyer).await?;
        }
        now.sales.sort_by_key(|sale| (sale.booking.created_at, sale.trip));
        for (order, payments) in &world.payments {
            let mut ledger = world.app.database.ledger(payments).await?;
            if let Some(all) =
                counter::ledger(world, order, ledger).await.context("cash adds up")?
            {
                ledger = all;
            } else if world.bank_orders.contains(order) {
                let view = world.app.admin.get(&format!("orders/{order}")).await?.ok()?;
                let issues = world.org.staff.get("operator/payment-issues").await?.ok()?;
                ledger = ledger.with_records(&view, &issues).context("owed money is shown")?;
            }
            let goodwill = world.goodwill.get(order).copied().unwrap_or(0);
            let is_plain = |it: &Booking| {
                it.refund_policy.is_none() && it.exchange.is_none() && !it.was_transferred()
            };
            if goodwill > 0 || !now.order(order).all(|sale| is_plain(&sale.booking)) {
                let view = world.app.admin.get(&format!("orders/{order}")).await?.ok()?;
                let adjusted = ledger.with_adjustments(&view, goodwill);
                ledger = adjusted.context("fees and exchanges add up")?;
            }
            now.ledgers.insert(order.clone(), ledger);
        }
        Ok(now)
    }

    async fn read_trip(&mut self, world: &World<'_>, trip: usize) -> Result<()> {
        let show = &world.shows[trip];
        let id: TripId = show.trip_id.parse()?;
        let read = match world.app.cluster.trip(&id, TripView::default()).await {
            Err(error) if error.code() == pb::Code::TripNotFound => return Ok(()),
            read => read?,
        };
        self.versions.insert(trip, (read.incarnation, read.version));
        // An exchange that only has its old booking's places comes and goes without a new version.
        let mut own = world.sales.iter().filter(|sale| sale.trip == trip);
        let has_exchange = own.any(|sale| sale.booking.exchange.is_some());
        if !has_exchange && world.before.versions.get(&trip) == self.versions.get(&trip) {
            let known = world.before.holds.iter().filter(|(_, hold)| hold.trip_id == show.trip_id);
            self.holds.extend(known.map(|(id, hold)| (id.clone(), hold.clone())));
            return Ok(());
        }
        // The first segment of a split booking lists the others.
        for hold in world.app.holds(show).await?.into_iter().filter(|it| it.split_of.is_empty()) {
            let hold = Hold::new(&show.trip_id, &read.stops, hold)?;
            self.holds.insert((trip, hold.id.clone()), hold);
        }
        Ok(())
    }

    async fn read_buyer(&mut self, world: &World<'_>, index: usize) -> Result<()> {
        let buyer = &world.buyers[index];
        let mail = world.app.mail(buyer)?;
        for booking in buyer.bookings().await? {
            let order = booking.order_id();
            let is_readdressed = self.addresses.get(order) != world.before.addresses.get(order);
            if is_readdressed {
                self.first_codes.retain(|ticket, _| !ticket.starts_with(&booking.id));
            }
            let tickets = match world.before.sale(&booking.id) {
                Some(known) if known.booking == booking && !is_readdressed => known.tickets.clone(),
                _ if booking.is_confirmed() => buyer.tickets(&booking.id).await?,
                _ => Vec::new(),
            };
            for ticket in &tickets {
                self.first_codes.entry(ticket.id.clone()).or_insert_with(|| ticket.code.clone());
            }
            let messages = mail.iter().filter(|text| text.contains(&booking.id)).count();
            let mut compensation = world.before.sale(&booking.id).map_or(0, |it| it.compensation);
            if booking.is_confirmed() && booking.disruption.is_some() {
                let order = world.app.admin.get(&format!("orders/{}", booking.order_id())).await?;
                compensation = after_sale::compensation(&order.ok()?, &booking.id);
            }
            let known = world.sales.iter().filter(|it| it.booking.id == booking.id);
            let latest_arrival =
                known.map(|it| it.latest_arrival).fold(booking.arrives_at, i64::max);
            self.sales.push(Sale {
                tickets,
                messages,
                compensation,
                latest_arrival,
                ..world.sale(index, booking)?
            });
        }
        Ok(())
    }

    pub(super) fn sale(&self, id: &str) -> Option<&Sale> {
        self.sales.iter().find(|sale| sale.booking.id == id)
    }

    /// How many of the booking's tickets have been replaced by others.
    pub(super) fn exchanged(&self, id: &str) -> u32 {
        let all = self.sales.iter().filter_map(|sale| sale.booking.exchange.as_ref());
        let done = all.filter(|exchange| exchange.completed && exchange.from_booking_id == id);
        done.map(|exchange| exchange.tickets.len() as u32).sum()
    }

    pub(super) fn confirmed(&self) -> impl Iterator<Item = &Sale> {
        self.sales.iter().filter(|sale| sale.booking.is_confirmed())
    }

    pub(super) fn order(&self, id: &str) -> impl Iterator<Item = &Sale> {
        self.sales.iter().filter(move |sale| sale.booking.order_id() == id)
    }
}

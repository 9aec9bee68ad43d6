//! The state of the shop, as the buyers, the cluster and the provider see it.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use client_sdk::{Client, TripView, pb};
use serde_json::Value;
use shop_invariants::{Booking, Hold, Ledger, Ticket};

use super::buyers;
use super::setup::{PROBE_TRIP, Shop, Show};
use super::timetable::date;

pub(super) struct Sale {
    pub(super) buyer_id: String,
    pub(super) booking: Booking,
    pub(super) tickets: Vec<Ticket>,
}

#[derive(Default)]
pub(super) struct Observation {
    /// By booking id, which is also the id of its hold and its order.
    pub(super) sales: BTreeMap<String, Sale>,
    pub(super) holds: BTreeMap<String, Hold>,
    /// All money at the provider.
    pub(super) ledgers: BTreeMap<String, Ledger>,
    /// The paid orders, each with its money apart from payments that a restored database lacks.
    pub(super) orders: BTreeMap<String, (Value, Ledger)>,
    pub(super) report: Value,
    /// The text of all e-mails.
    pub(super) mail: String,
}

impl Observation {
    pub(super) async fn read(shop: &Shop<'_>) -> Result<Self> {
        let system = shop.system;
        let mut now = Self::default();
        let events = system.provider.undelivered_events();
        ensure!(events == 0, "no edge has acknowledged {events} events of the provider");
        for buyer in shop.buyers.iter().chain([&shop.prober]) {
            let session = system.session(buyer);
            for booking in session.list::<Booking>("bookings").await? {
                let mut sale = Sale { buyer_id: buyer.id.clone(), booking, tickets: Vec::new() };
                if sale.booking.is_confirmed() {
                    sale.tickets = buyers::tickets(session, &sale.booking.id).await?;
                }
                now.sales.insert(sale.booking.id.clone(), sale);
            }
        }
        // Holds expire meanwhile. In this order, an expired booking has none.
        let client = system.cluster.client().await?;
        let shows: Vec<Show> = shop.staff().list("catalog/trips").await?;
        for trip_id in shows.iter().map(|show| show.trip_id.as_str()).chain([PROBE_TRIP]) {
            now.read_trip(&client, trip_id).await?;
        }
        now.read_money(shop).await?;
        for entry in std::fs::read_dir(system.directory().join("mail"))? {
            // Joins the soft line breaks of quoted-printable text.
            now.mail += &std::fs::read_to_string(entry?.path())?.replace("=\r\n", "");
        }
        Ok(now)
    }

    async fn read_trip(&mut self, client: &Client, trip_id: &str) -> Result<()> {
        let trip = match client.trip(&trip_id.parse()?, TripView::default()).await {
            Err(error) if error.code() == pb::Code::TripNotFound => return Ok(()),
            read => read?,
        };
        let request =
            pb::ListHoldsRequest { trip_id: trip_id.into(), page_size: 1000, ..Default::default() };
        for hold in client.list_holds_page(request).await?.holds {
            let hold = Hold::new(trip_id, &trip.stops, hold)?;
            self.holds.insert(hold.id.clone(), hold);
        }
        Ok(())
    }

    async fn read_money(&mut self, shop: &Shop<'_>) -> Result<()> {
        let system = shop.system;
        let mut orders = BTreeMap::new();
        let mut lost = system.journal.lock().lost_intents.clone();
        self.ledgers = system.provider.state.lock().account.ledgers(&[].into());
        for id in self.ledgers.keys().filter(|id| self.sales.contains_key(*id)) {
            let admin = system.session(&shop.admin);
            let mut order = admin.get(&format!("orders/{id}")).await?;
            order["receipts"] = admin.get(&format!("orders/{id}/receipts")).await?;
            for payment in order["payments"].as_array().into_iter().flatten() {
                lost.remove(payment["transaction_id"].as_str().unwrap_or_default());
            }
            orders.insert(id.clone(), order);
        }
        for (id, ledger) in system.provider.state.lock().account.ledgers(&lost) {
            self.orders.insert(id.clone(), (orders.remove(&id).unwrap_or_default(), ledger));
        }
        let path = format!("operator/reports/sales?from={}&to={}", date(-1), date(1));
        self.report = shop.staff().get(&path).await?;
        Ok(())
    }

    pub(super) fn booking(&self, id: &str) -> Option<&Booking> {
        self.sales.get(id).map(|sale| &sale.booking)
    }

    pub(super) fn confirmed(&self) -> impl Iterator<Item = &Sale> {
        self.sales.values().filter(|sale| sale.booking.is_confirmed())
    }
}

//! Single situations with their exact results.

mod admission;
mod after_sale;
mod buyer_limits;
mod check_in;
mod classes;
mod connections;
mod day_of_travel;
mod default_policy;
mod disruptions;
mod duplicate_payments;
mod facilities;
mod finished_rides;
mod gates;
mod guest_links;
mod hall_edits;
mod inventory_names;
mod late_payments;
mod missing_prices;
mod moved_stops;
mod name_search;
mod off_sale;
mod outdated_pages;
mod outside_changes;
mod payments;
mod picker_prices;
mod picker_updates;
mod reminders;
mod renamed_zones;
mod reservation_changes;
mod restored_trips;
mod sale_states;
mod seasons;
mod simultaneous_edits;
mod split_seats;
mod suspended_sales;
mod trip_changes;
mod undecided_refunds;
mod undone_updates;
mod unpaid_places;
mod waiting_room;
mod wrong_addresses;
mod zone_changes;

use anyhow::Result;
use serde_json::Value;

use crate::app::TestApp;
use crate::app::buyer::{Booking, Buyer, Ticket};
use crate::app::clock::at;
use crate::app::org::{Org, Show};

/// A trip on day 1 from 08:00 to 10:00.
async fn morning_trip(app: &TestApp) -> Result<(Org, Show)> {
    let org = Org::create(app).await?;
    let show = org.show(app, at(1, "08:00")).await?;
    Ok((org, show))
}

/// A new buyer's booking and tickets, as they were when it was confirmed.
struct Purchase<'a> {
    app: &'a TestApp,
    buyer: Buyer,
    booking: Booking,
    tickets: Vec<Ticket>,
    messages: usize,
}

impl<'a> Purchase<'a> {
    async fn new(app: &'a TestApp, request: Value) -> Result<Self> {
        Self::through(app, "bookings/reserve", request).await
    }

    async fn through(app: &'a TestApp, route: &str, request: Value) -> Result<Self> {
        let buyer = app.buyer().await?;
        let id = buyer.http.post(route, request).await?.text("id")?;
        buyer.pay(&id).await?;
        app.settle().await?;
        let booking = buyer.booking(&id).await?;
        let tickets = buyer.tickets(&id).await?;
        Ok(Self { messages: app.mail(&buyer)?.len(), app, buyer, booking, tickets })
    }

    async fn current(&self) -> Result<Booking> {
        self.buyer.booking(&self.booking.id).await
    }

    async fn refunded(&self) -> Result<i64> {
        Ok(self.app.database.ledger(&self.booking.payment_id).await?.refunded)
    }

    /// The text of all messages since the confirmation.
    fn new_mail(&self) -> Result<String> {
        Ok(self.app.mail(&self.buyer)?[self.messages..].concat())
    }

    /// Scans the original tickets and returns the result codes.
    async fn scan(&self, org: &Org, show: &Show) -> Result<Vec<String>> {
        let mut results = Vec::new();
        for ticket in &self.tickets {
            results.push(org.scan(show, &ticket.code).await?.code().to_owned());
        }
        Ok(results)
    }
}

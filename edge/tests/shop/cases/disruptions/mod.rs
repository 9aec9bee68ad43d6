//! Bookings that outlive their seats: displaced, in another zone, or on a shorter ride.

mod classes;
mod restores;
mod routes;
mod seats;
mod unknown_fares;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};
use shop_invariants::{Disruption, Hold, places};

use super::Purchase;
use crate::app::TestApp;
use crate::app::clock::at;
use crate::app::org::{Org, Show};

/// A trip on day 1 from Ash at 08:00 by Birch and Cedar to Dale at 11:00. A place costs 35.00 in
/// First, 20.00 in Standard and 12.00 in Standing, on any ride.
struct Coach<'a> {
    app: &'a TestApp,
    org: Org,
    show: Show,
}

/// Rows of the seats A and B: first those of First, and then those of Standard.
fn vehicle(first: u8, standard: u8, standing: u8) -> Value {
    let mut zones = Vec::new();
    let mut rows = Vec::new();
    for (zone, from, count) in [("First", 1, first), ("Standard", first + 1, standard)] {
        if count > 0 {
            zones.push(json!({"name": zone}));
            rows.push(json!({"from": from, "to": from + count - 1, "pattern": "AB", "zone": zone}));
        }
    }
    zones.extend((standing > 0).then(|| json!({"name": "Standing", "capacity": standing})));
    json!({"name": "Coach", "zones": zones, "rows": rows})
}

fn stops(names: &[&str]) -> Value {
    let stop = |name: &&str| {
        let hour = ["Ash", "Birch", "Cedar", "Dale"].iter().position(|it| it == name).unwrap_or(0);
        let time = at(1, &format!("{:02}:00", 8 + hour)).to_string();
        json!({"name": name, "arrival": time, "departure": time})
    };
    names.iter().map(stop).collect()
}

impl<'a> Coach<'a> {
    async fn open(app: &'a TestApp, layout: Value) -> Result<Self> {
        let org = Org::create(app).await?;
        let trip_id = org.trip_id(app);
        let zones = layout["zones"].as_array().context("no zones")?;
        let prices = Vec::from_iter(zones.iter().map(|zone| {
            let amount = match zone["name"].as_str() {
                Some("First") => 3500,
                Some("Standard") => 2000,
                _ => 1200,
            };
            json!({"zone": zone["name"], "amount": amount})
        }));
        let stops = stops(&["Ash", "Birch", "Cedar", "Dale"]);
        let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices});
        let show = app.admin.post("shows", offer).await?.parse()?;
        Ok(Self { app, org, show })
    }

    async fn sell(&self, seats: &[&str]) -> Result<Purchase<'a>> {
        Purchase::new(self.app, self.show.seats(seats)).await
    }

    async fn sell_between(&self, seats: &[&str], from: u8, to: u8) -> Result<Purchase<'a>> {
        let mut request = self.show.seats(seats);
        request["from_stop"] = json!(from);
        request["to_stop"] = json!(to);
        Purchase::new(self.app, request).await
    }

    async fn forbid_refunds(&self) -> Result<()> {
        let policy = json!({"refundable": false});
        self.org.staff.put("operator/refund-policy", policy).await?.ok().map(drop)
    }

    /// Posts to the console's API, and waits for what follows.
    async fn staff(&self, suffix: &str, body: Value) -> Result<Value> {
        let reply = self.org.staff.post(&self.show.console(suffix), body).await?.ok()?;
        self.app.settle().await.map(|()| reply)
    }

    /// Likewise for the inventory API.
    async fn outside(&self, suffix: &str, body: Value) -> Result<Value> {
        let reply = self.app.gateway.post(&self.show.inventory(suffix), body).await?.ok()?;
        self.app.settle().await.map(|()| reply)
    }

    async fn bus(&self, layout: Value) -> Result<String> {
        let bus = json!({"plate": self.app.unique("B"), "layout": layout});
        self.org.staff.post("operator/buses", bus).await?.text("id")
    }

    async fn swap(&self, layout: Value) -> Result<Value> {
        self.staff("/vehicle", json!({"bus_id": self.bus(layout).await?, "force": true})).await
    }

    async fn break_seats(&self, seats: &[&str], from: u8, to: u8) -> Result<Value> {
        let block = json!({"seats": seats, "from_stop": from, "to_stop": to, "reason": "Broken"});
        self.staff("/reseat", json!({"block": block, "force": true})).await
    }

    async fn displaced_passengers(&self) -> Result<Vec<Value>> {
        let path = format!("operator/boarding/{}?displaced=true", self.show.id);
        Ok(serde_json::from_value(self.org.staff.get(&path).await?.ok()?["passengers"].take())?)
    }

    async fn arrive(&self) -> Result<()> {
        self.app.advance_to(at(1, "11:05")).await
    }

    /// Fails unless these are the trip's bookings, and their tickets show exactly its places.
    async fn check(&self, sold: &[&Purchase<'_>]) -> Result<()> {
        let id = self.show.trip_id.parse()?;
        let stops = self.app.cluster.trip(&id, Default::default()).await?.stops;
        let mut holds = self.app.holds(&self.show).await?;
        holds.retain(|hold| hold.split_of.is_empty());
        let holds = holds.into_iter().map(|hold| Hold::new(&self.show.trip_id, &stops, hold));
        let holds: Vec<Hold> = holds.collect::<Result<_>>()?;
        assert_eq!(holds.len(), sold.len(), "{holds:?}");
        for sold in sold {
            // Listing the tickets follows the cluster, which would hide a missing job.
            let booking = sold.current().await?;
            let tickets = sold.buyer.tickets(&booking.id).await?;
            let hold = holds.iter().find(|hold| hold.id == booking.hold_id());
            places::tickets_match_the_cluster(&booking, &tickets, &sold.buyer.id, hold)?;
        }
        Ok(())
    }
}

impl Purchase<'_> {
    async fn disruption(&self) -> Result<Disruption> {
        self.current().await?.disruption.context("the booking is not disrupted")
    }

    /// The kind and amount of each of the order's refunds.
    async fn refunds(&self) -> Result<Vec<Value>> {
        let order =
            self.app.admin.get(&format!("orders/{}", self.booking.order_id())).await?.ok()?;
        let refunds = order["refunds"].as_array().context("no refunds")?;
        Ok(refunds.iter().map(|it| json!([it["kind"], it["amount"]])).collect())
    }
}

//! Prices, and whatever else names a zone, after an update has renamed, merged or dropped it.

use anyhow::Result;
use serde_json::{Value, json};

use crate::app::clock::{at, date};
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run, until};

/// Each of the `rows` has the seats A and B in the named zone.
pub(super) fn layout(rows: &[&str]) -> Value {
    let mut zones = rows.to_vec();
    zones.dedup();
    let zones = Value::from_iter(zones.iter().map(|name| json!({"name": name})));
    let row = |(row, zone)| json!({"row": row, "pattern": "AB", "zone": zone});
    json!({"name": "Coach", "zones": zones, "rows": Value::from_iter((1..).zip(rows).map(row))})
}

/// VIP costs 90.00, and the other zones 20.00.
fn prices() -> Value {
    json!([{"amount": 2000}, {"zone": "VIP", "amount": 9000}])
}

pub(super) struct Coach<'a> {
    app: &'a TestApp,
    pub(super) org: Org,
    pub(super) show: Show,
}

impl<'a> Coach<'a> {
    pub(super) async fn open(app: &'a TestApp, rows: &[&str], prices: Value) -> Result<Self> {
        let org = Org::create(app).await?;
        let show = open_show(app, &org, rows, prices).await?;
        Ok(Self { app, org, show })
    }

    pub(super) async fn update(&self, rows: &[&str], zone_mapping: Value) -> Result<()> {
        update(self.app, &self.show, rows, zone_mapping).await
    }

    pub(super) async fn price(&self, seat: &str) -> Result<i64> {
        Ok(self.app.buyer().await?.reserve(self.show.seats(&[seat])).await?.amount)
    }

    /// Checks that it is off sale for want of a price for these zones.
    pub(super) async fn assert_unpriced(&self, zones: &[&str]) -> Result<()> {
        let trip = self.org.staff.get(&self.show.console("")).await?.ok()?;
        assert_eq!((&trip["state"], &trip["unpriced_zones"]), (&json!("unpriced"), &json!(zones)));
        let buyer = self.app.buyer().await?;
        let refused = buyer.http.post("bookings/reserve", self.show.seats(&["1A"])).await?;
        assert_eq!(refused.code(), "NOT_FOUND");
        Ok(())
    }
}

async fn open_show(app: &TestApp, org: &Org, rows: &[&str], prices: Value) -> Result<Show> {
    open_layout(app, org, layout(rows), prices).await
}

async fn open_layout(app: &TestApp, org: &Org, layout: Value, prices: Value) -> Result<Show> {
    let [departure, arrival] = ["08:00", "10:00"].map(|time| at(1, time).to_string());
    let stops =
        json!([{"name": "Bonn", "departure": departure}, {"name": "Ulm", "arrival": arrival}]);
    let trip_id = org.trip_id(app);
    let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops});
    app.gateway.post("trips", trip).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices});
    app.admin.post("shows", offer).await?.parse()
}

/// Directly in the cluster.
async fn update(app: &TestApp, show: &Show, rows: &[&str], zone_mapping: Value) -> Result<()> {
    let update = json!({"layout": layout(rows), "zone_mapping": zone_mapping});
    app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
    app.settle().await
}

#[test]
fn prices_and_bans_follow_renamed_and_traded_zones() -> Result<()> {
    run(async |app| {
        let prices = json!([{"amount": 2000}, {"zone": "VIP", "amount": 9000},
            {"zone": "Press", "amount": 0, "for_sale": false}]);
        let coach = Coach::open(app, &["VIP", "Press", "Stalls"], prices).await?;
        coach.update(&["Premium", "Guests", "Stalls"], json!({})).await?;
        assert_eq!([coach.price("1A").await?, coach.price("3A").await?], [9000, 2000]);
        let banned =
            app.buyer().await?.http.post("bookings/reserve", coach.show.seats(&["2A"])).await?;
        assert_eq!(banned.code(), "NOT_FOR_SALE");

        let traded = json!({"Premium": "Stalls", "Stalls": "Premium"});
        coach.update(&["Stalls", "Guests", "Premium"], traded).await?;
        assert_eq!([coach.price("1B").await?, coach.price("3B").await?], [9000, 2000]);
        Ok(())
    })
}

#[test]
fn a_merge_stops_the_sale_if_it_would_lower_a_price_to_the_default() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], prices()).await?;
        coach.update(&["All", "All"], json!({"VIP": "All", "Stalls": "All"})).await?;
        coach.assert_unpriced(&["All"]).await?;
        // Neither another update nor an edit without prices puts it back on sale.
        coach.update(&["Open", "Open"], json!({})).await?;
        coach.org.staff.put(&coach.show.console(""), json!({"waiting_room": false})).await?.ok()?;
        coach.assert_unpriced(&["Open"]).await?;
        let edit = json!({"prices": [{"amount": 4000}]});
        coach.org.staff.put(&coach.show.console(""), edit).await?.ok()?;
        assert_eq!(coach.price("1A").await?, 4000);
        Ok(())
    })
}

#[test]
fn a_merged_zone_keeps_a_common_price_or_its_own() -> Result<()> {
    run(async |app| {
        let prices = json!([{"amount": 500}, {"zone": "Left", "amount": 9000},
            {"zone": "Right", "amount": 9000}, {"zone": "Stalls", "amount": 2000}]);
        let coach = Coach::open(app, &["Left", "Right", "Stalls"], prices).await?;
        coach.update(&["Box", "Box", "Stalls"], json!({"Left": "Box", "Right": "Box"})).await?;
        assert_eq!(coach.price("1A").await?, 9000);
        coach.update(&["Stalls"; 3], json!({"Box": "Stalls"})).await?;
        assert_eq!(coach.price("1B").await?, 2000);
        Ok(())
    })
}

#[test]
fn the_seats_of_a_vanished_zone_do_not_get_the_default_price() -> Result<()> {
    run(async |app| {
        // The cluster maps no zone that gets both another name and other seats.
        let coach = Coach::open(app, &["VIP", "Stalls", "Stalls"], prices()).await?;
        coach.update(&["Premium", "Premium", "Stalls"], json!({})).await?;
        coach.assert_unpriced(&["Premium"]).await?;

        let coach = Coach::open(app, &["VIP", "Stalls"], prices()).await?;
        coach.update(&["VIP", "Stalls", "Balcony"], json!({})).await?;
        assert_eq!(coach.price("3A").await?, 2000);
        Ok(())
    })
}

#[test]
fn a_new_zone_with_seats_of_a_dearer_one_needs_a_price() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "VIP", "Stalls", "Stalls"], prices()).await?;
        coach.update(&["VIP", "VIP", "Stalls", "Rear"], json!({})).await?;
        assert_eq!(coach.price("4A").await?, 2000);
        coach.update(&["VIP", "Balcony", "Stalls", "Rear"], json!({})).await?;
        coach.assert_unpriced(&["Balcony"]).await
    })
}

#[test]
fn a_new_zone_of_another_vehicle_costs_the_default() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["Std", "Std", "VIP"], prices()).await?;
        coach.update(&["Std", "Panorama"], json!({})).await?;
        assert_eq!(coach.price("2A").await?, 2000);
        Ok(())
    })
}

#[test]
fn a_hall_needs_a_price_where_an_edit_drops_a_dearer_zone() -> Result<()> {
    run(async |app| {
        let hall = |last: &str| format!("Section,Row,Seat,Zone\nStalls,A,1-8,Std\n{last}\n");
        let edits = [
            ("Loge,A,1-5,Premium", "Premium"),
            ("Box,A,01-05,Premium", "Premium"),
            ("Box,A,1-4,Std", "Std"),
        ];
        for (edit, zone) in edits {
            let org = Org::create(app).await?;
            let show = open_layout(app, &org, json!(hall("Box,A,1-4,VIP")), prices()).await?;
            let update = json!({"layout": hall(edit)});
            app.gateway.post(&show.inventory("/update"), update).await?.ok()?;
            app.settle().await?;
            Coach { app, org, show }.assert_unpriced(&[zone]).await?;
        }
        Ok(())
    })
}

#[test]
fn a_price_rule_follows_a_renamed_zone_and_stops_the_sale_of_a_merged_one() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], json!([{"amount": 2000}])).await?;
        let rule = json!({"name": "Surcharge", "when": "zone == 'VIP'", "price": "price + 7000"});
        coach.org.staff.put("operator/pricing", json!({"rules": [rule]})).await?.ok()?;
        for (name, seat) in [("Premium", "1A"), ("Gold", "1B")] {
            coach.update(&[name, "Stalls"], json!({})).await?;
            assert_eq!(coach.price(seat).await?, 9000);
        }
        assert_eq!(coach.price("2A").await?, 2000);
        coach.update(&["Stalls"; 2], json!({"Gold": "Stalls"})).await?;
        coach.assert_unpriced(&["Stalls"]).await
    })
}

#[test]
fn a_surcharge_is_not_lost_when_another_rule_has_the_new_name() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], json!([{"amount": 2000}])).await?;
        coach.update(&["Premium", "Stalls"], json!({})).await?;
        let save = async |when: &str, price: &str| {
            let old = json!({"name": "Old", "when": "zone == 'VIP'", "price": "price + 7000"});
            let rules = json!({"rules": [old, {"name": "New", "when": when, "price": price}]});
            coach.org.staff.put("operator/pricing", rules).await?.ok()
        };
        save("zone == 'Premium' && passenger == 'child'", "price / 2").await?;
        let buyer = app.buyer().await?;
        let refused = buyer.http.post("bookings/reserve", coach.show.seats(&["1A"])).await?;
        assert_eq!(refused.error["details"]["reason"], "lost_zone");
        save("zone == 'Premium'", "price + 5000").await?;
        assert_eq!(coach.price("1A").await?, 7000);
        Ok(())
    })
}

#[test]
fn a_schedule_and_a_fare_table_follow_a_renamed_zone() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let staff = org.staff.clone();
        let stops = json!([{"name": "Bonn"}, {"name": "Ulm", "minutes": 60}]);
        let route = json!({"name": "Line", "stops": stops});
        let route = staff.post("operator/routes", route).await?.ok()?;
        let bus = json!({"plate": "B 1", "layout": layout(&["VIP", "VIP", "Stalls"])});
        let bus = staff.post("operator/buses", bus).await?.text("id")?;
        let mut schedule = json!({"route_id": route["id"], "bus_id": bus, "prices": prices(),
            "classes": [{"name": "saver", "zone": "VIP", "amount": 5000, "limit": 1}],
            "departure": "08:00", "first_day": date(1), "last_day": date(1)});
        let id = staff.post("operator/schedules", schedule.clone()).await?.text("id")?;
        let path = format!("operator/schedules/{id}");
        let read = async || staff.get(&path).await?.ok();
        until("the schedule's trip", &read, |it| it["up_to_date"] == true).await?;
        let show = staff.get("catalog/trips").await?.parse::<Vec<Show>>()?.remove(0);
        let coach = Coach { app, org, show };
        coach.update(&["Premium", "Premium", "Stalls"], json!({})).await?;

        schedule["prices"][1]["amount"] = json!(9500);
        schedule["classes"][0]["amount"] = json!(6000);
        staff.put(&path, schedule).await?.ok()?;
        until("the edited trip", &read, |it| it["up_to_date"] == true).await?;
        assert_eq!([coach.price("1A").await?, coach.price("1B").await?], [6000, 9500]);

        let [from, to] = [0, 1].map(|stop| &route["stops"][stop]["id"]);
        let fares = json!({"fares": [{"from": from, "to": to, "amount": 1500},
            {"from": from, "to": to, "zone": "VIP", "amount": 8000}]});
        let table = format!("operator/routes/{}/fares", route["id"].as_str().unwrap_or_default());
        staff.put(&table, fares).await?.ok()?;
        assert_eq!([coach.price("2A").await?, coach.price("3A").await?], [8000, 1500]);
        Ok(())
    })
}

#[test]
fn a_swap_in_the_console_needs_prices_for_a_merge() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], prices()).await?;
        let staff = &coach.org.staff;
        let path = coach.show.console("/vehicle");
        let bus = json!({"plate": "B 2", "layout": layout(&["All", "All"])});
        let bus = staff.post("operator/buses", bus).await?.text("id")?;
        let mut swap = json!({"bus_id": bus, "zone_mapping": {"VIP": "All", "Stalls": "All"}});
        let refused = staff.post(&path, swap.clone()).await?;
        assert_eq!(refused.error["message"], "prices: zone \"All\" has no price");
        swap["prices"] = json!([{"amount": 3000}]);
        staff.post(&path, swap).await?.ok()?;
        app.settle().await?;
        assert_eq!(coach.price("1A").await?, 3000);
        Ok(())
    })
}

#[test]
fn a_season_pauses_when_its_zones_trade_names() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let mut shows = Vec::new();
        for _ in 0..2 {
            shows.push(open_show(app, &org, &["VIP", "Stalls"], prices()).await?);
        }
        let season = json!({"title": "Winter", "show_ids": [shows[0].id, shows[1].id],
            "prices": [{"zone": "VIP", "amount": 15_000}, {"zone": "Stalls", "amount": 3000}]});
        let id = org.staff.post("catalog/seasons", season.clone()).await?.text("id")?;
        for show in &shows {
            update(app, show, &["Stalls", "VIP"], json!({"VIP": "Stalls", "Stalls": "VIP"}))
                .await?;
        }
        let buyer = app.buyer().await?;
        let reserve = async |id: &str| {
            buyer.http.post(&format!("season-tickets/{id}/reserve"), json!({"seats": ["1A"]})).await
        };
        let refused = reserve(&id).await?;
        assert!(refused.error["message"].to_string().contains("another zone"), "{refused:?}");

        let again = org.staff.post("catalog/seasons", season).await?.text("id")?;
        assert_eq!(reserve(&again).await?.ok()?["amount"], 3000);
        Ok(())
    })
}

#[test]
fn a_waitlist_entry_follows_its_zone() -> Result<()> {
    run(async |app| {
        let coach = Coach::open(app, &["VIP", "Stalls"], prices()).await?;
        let holder = app.buyer().await?;
        let waiting = app.buyer().await?;
        let held = holder.reserve(coach.show.seats(&["1A", "1B"])).await?;
        let party = json!({"show_id": coach.show.id, "zone": "VIP", "passengers": ["adult"]});
        waiting.http.post("waitlist", party).await?.ok()?;
        coach.update(&["Premium", "Stalls"], json!({})).await?;

        holder.cancel(&held.id).await?.ok()?;
        let entries = async || waiting.http.get("waitlist").await?.ok();
        let all = until("the offer", entries, |all| all[0]["status"] == "offered").await?;
        assert_eq!(
            (&all[0]["zone"], &all[0]["offer"]["amount"]),
            (&json!("Premium"), &json!(9000))
        );
        Ok(())
    })
}

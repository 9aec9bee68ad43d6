//! A ticket costs what was set for its zone, or is not sold.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::renamed_zones::layout;
use crate::app::clock::date;
use crate::app::http::Reply;
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run, until};

const FIRST: &str = "1A";
const STANDARD: &str = "2A";

/// First costs 50.00, and the other zones 20.00.
fn prices() -> Value {
    json!([{"amount": 2000}, {"zone": "First", "amount": 5000}])
}

/// The one trip of a schedule from Bonn over Mainz to Airport.
struct Line<'a> {
    app: &'a TestApp,
    org: Org,
    route: Value,
    schedule: String,
    show: Show,
}

impl<'a> Line<'a> {
    async fn open(app: &'a TestApp, prices: Value) -> Result<Self> {
        let org = Org::create(app).await?;
        let stops = json!([{"name": "Bonn"}, {"name": "Mainz", "minutes": 60},
            {"name": "Airport", "minutes": 120}]);
        let route = org.staff.post("operator/routes", json!({"name": "Line", "stops": stops}));
        let route = route.await?.ok()?;
        let bus = json!({"plate": "B 1", "layout": layout(&["First", "Standard"])});
        let bus = org.staff.post("operator/buses", bus).await?.text("id")?;
        let schedule = json!({"route_id": route["id"], "bus_id": bus, "prices": prices,
            "departure": "08:00", "first_day": date(1), "last_day": date(1)});
        let schedule = org.staff.post("operator/schedules", schedule).await?.text("id")?;
        let mut line = Self { app, org, route, schedule, show: Show::default() };
        line.settle().await?;
        line.show = line.org.staff.get("catalog/trips").await?.parse::<Vec<Show>>()?.remove(0);
        Ok(line)
    }

    async fn settle(&self) -> Result<()> {
        let path = format!("operator/schedules/{}", self.schedule);
        let read = async || self.org.staff.get(&path).await?.ok();
        until("the schedule's trip", read, |it| it["up_to_date"] == true).await?;
        self.app.settle().await
    }

    fn route_path(&self) -> String {
        format!("operator/routes/{}", self.route["id"].as_str().unwrap_or_default())
    }

    async fn set_stops(&mut self, stops: Value) -> Result<()> {
        let route = json!({"name": "Line", "stops": stops});
        self.route = self.org.staff.put(&self.route_path(), route).await?.ok()?;
        self.settle().await
    }

    /// Each fare has its last stop, its zone and its amount, and starts at the first stop.
    async fn set_fares(&self, fares: &[(usize, Option<&str>, u32)]) -> Result<()> {
        let id = |stop: usize| &self.route["stops"][stop]["id"];
        let fare = |&(to, zone, amount): &(usize, Option<&str>, u32)| json!({"from": id(0), "to": id(to), "zone": zone, "amount": amount});
        let table = json!({"fares": Value::from_iter(fares.iter().map(fare))});
        self.org.staff.put(&format!("{}/fares", self.route_path()), table).await?.ok().map(drop)
    }

    async fn set_rule(&self, when: &str, price: &str) -> Result<()> {
        let rules = json!({"rules": [{"name": "Extra", "when": when, "price": price}]});
        self.org.staff.put("operator/pricing", rules).await?.ok().map(drop)
    }

    async fn set_class(&self, name: &str, class: Value) -> Result<Reply> {
        let path = format!("operator/seat-maps/{}/classes/{name}", self.show.id);
        self.org.staff.put(&path, class).await
    }

    async fn public(&self, suffix: &str) -> Result<Value> {
        self.app.public.get(&format!("shows/{}{suffix}", self.show.id)).await?.ok()
    }

    /// The amount of a reservation from the first stop, or why it has no price.
    async fn quote(&self, seat: &str, to_stop: u16, passenger: &str) -> Result<Value> {
        let request = json!({"show_id": self.show.id, "seats": [seat], "from_stop": 0,
            "to_stop": to_stop, "passengers": [passenger],
            "if_names": self.public("").await?["names_id"]});
        let buyer = self.app.buyer().await?;
        let reply = buyer.http.post("bookings/reserve", request).await?;
        if reply.code() == "NOT_FOR_SALE" {
            return Ok(reply.error["details"]["reason"].clone());
        }
        let booking = reply.ok()?;
        buyer.cancel(booking["id"].as_str().context("no id")?).await?.ok()?;
        Ok(booking["amount"].clone())
    }

    /// For an adult in First and in Standard.
    async fn quotes(&self, to_stop: u16) -> Result<Value> {
        let first = self.quote(FIRST, to_stop, "adult").await?;
        Ok(json!([first, self.quote(STANDARD, to_stop, "adult").await?]))
    }

    /// The zone, reason and number of rides of each finding in a list of the staff's review.
    async fn findings(&self, list: &str) -> Result<Value> {
        let trip = self.org.staff.get(&self.show.console("")).await?.ok()?;
        let findings = trip["price_review"][list].as_array().context("no review")?;
        Ok(findings.iter().map(|it| json!([it["zone"], it["reason"], it["ride_count"]])).collect())
    }

    /// The zones of each search result from the first stop.
    async fn search(&self, to: &str) -> Result<Value> {
        let path = format!("search?from=Bonn&to={to}&date={}", date(1));
        let found = self.app.public.get(&path).await?.ok()?;
        let results = found.as_array().context("no results")?;
        Ok(results.iter().map(|it| column(&it["parts"][0]["zones"], "name")).collect())
    }
}

fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().into_iter().flatten().map(|row| row[field].clone()).collect()
}

#[test]
fn a_fare_for_all_zones_leaves_a_zone_its_own_price() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, prices()).await?;
        line.set_fares(&[(2, None, 1500), (1, None, 6000)]).await?;
        assert_eq!(line.quotes(2).await?, json!([5000, 1500]));
        assert_eq!(line.quotes(1).await?, json!(["below_table", 6000]));
        assert_eq!(line.findings("off_sale").await?, json!([["First", "below_table", 1]]));
        assert_eq!(line.findings("not_applied").await?, json!([["First", "table", 1]]));

        // The console names every zone. One price for all of them is no zone's own.
        for (first, expected) in [(2000, [1500, 1500]), (5000, [5000, 2000])] {
            let prices = json!([{"zone": "Standard", "amount": 2000},
                {"zone": "First", "amount": first}]);
            let edit = json!({"prices": prices, "use_fare_table": true});
            line.org.staff.put(&line.show.console(""), edit).await?.ok()?;
            assert_eq!(line.quotes(2).await?, json!(expected));
        }
        Ok(())
    })
}

#[test]
fn a_zone_with_fares_in_the_table_is_not_offered_where_it_has_none() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, json!([{"amount": 2000}])).await?;
        line.set_fares(&[(2, Some("First"), 2400), (2, None, 1500), (1, None, 750)]).await?;
        assert_eq!(line.quotes(2).await?, json!([2400, 1500]));
        assert_eq!(line.quotes(1).await?, json!(["no_fare", 750]));

        let ride = "?from_stop=0&to_stop=1";
        let fares = line.public(&format!("/fares{ride}")).await?;
        assert_eq!(column(&fares, "zone"), json!(["Standard"]));
        assert_eq!(column(&line.public(&format!("/zones{ride}")).await?, "price"), json!([750]));
        let seating = line.public(&format!("/seating{ride}")).await?;
        assert_eq!(column(&seating["zones"], "free"), json!([0, 2]));
        let search = async || line.search("Mainz").await;
        until("the search", search, |found| *found == json!([["Standard"]])).await?;

        let party = json!({"show_id": line.show.id, "zone": "First", "passengers": ["adult"],
            "from_stop": 0, "to_stop": 1});
        assert_eq!(app.buyer().await?.http.post("waitlist", party).await?.code(), "NOT_FOR_SALE");
        Ok(())
    })
}

#[test]
fn only_the_table_makes_a_ride_of_its_route_free() -> Result<()> {
    run(async |app| {
        let mut line = Line::open(app, json!([{"amount": 0}])).await?;
        line.set_fares(&[(1, None, 0), (2, None, 1500)]).await?;
        let [bonn, mainz, airport] = [0, 1, 2].map(|stop| line.route["stops"][stop].clone());
        let ulm = json!({"name": "Ulm", "minutes": 180});
        line.set_stops(json!([bonn, mainz, airport, ulm])).await?;
        assert_eq!(line.quotes(1).await?, json!([0, 0]));
        assert_eq!(line.quotes(3).await?, json!(["no_fare", "no_fare"]));
        assert_eq!(line.public("").await?["min_price"], Value::Null);
        assert_eq!(line.search("Ulm").await?, json!([]));
        let listed = line.org.staff.get("catalog/trips").await?.ok()?;
        let finding = &listed[0]["price_review"]["off_sale"][0];
        assert_eq!(finding["rides"][0], json!({"from": "Bonn", "to": "Ulm"}));

        let edit = json!({"prices": [{"amount": 0}, {"zone": "First", "amount": 5000}]});
        let refused = line.org.staff.put(&line.show.console(""), edit).await?;
        assert!(refused.error["message"].to_string().contains("Standard would be free"));

        // Removing stops can leave the table empty.
        let ulm = line.route["stops"][3].clone();
        line.set_stops(json!([bonn, ulm])).await?;
        assert_eq!(line.quotes(1).await?, json!(["no_fare", "no_fare"]));
        line.set_fares(&[(1, None, 2500)]).await?;
        assert_eq!(line.quotes(1).await?, json!([2500, 2500]));
        assert_eq!(line.findings("off_sale").await?, json!([]));
        Ok(())
    })
}

#[test]
fn a_class_for_all_zones_leaves_a_zone_its_own_price() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, prices()).await?;
        line.set_class("saver", json!({"amount": 999, "limit": 4})).await?.ok()?;
        assert_eq!(line.quotes(2).await?, json!([5000, 999]));
        let fares = line.public("/fares").await?;
        assert_eq!([&fares[0]["prices"]["adult"], &fares[1]["prices"]["adult"]], [5000, 999]);
        assert_eq!(line.findings("not_applied").await?, json!([["First", "class", 0]]));
        let mixed = app.buyer().await?.reserve(line.show.seats(&["1B", "2B"])).await?;
        assert_eq!((mixed.amount, mixed.fare_class), (7000, None));

        let line = Line::open(app, prices()).await?;
        let class = json!({"zone": "First", "amount": 3000, "limit": 1});
        line.set_class("early", class).await?.ok()?;
        let lower = json!({"zone": "Standard", "amount": 999, "limit": 1});
        assert_eq!(line.set_class("early", lower).await?.error["details"]["field"], "amount");
        assert_eq!(line.quotes(2).await?, json!([3000, 2000]));

        let own = json!([{"zone": "Standard", "amount": 2000}, {"zone": "First", "amount": 5000}]);
        let line = Line::open(app, own).await?;
        let refused = line.set_class("saver", json!({"amount": 999, "limit": 4})).await?;
        assert_eq!(refused.error["details"]["field"], "zone");
        Ok(())
    })
}

#[test]
fn a_fixed_price_for_a_passenger_type_leaves_a_zone_its_own_price() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, prices()).await?;
        for (when, price, expected) in [
            ("passenger == 'child'", "1000", [5000, 1000]),
            ("true", "passenger == 'child' ? min(price, 1000) : price", [5000, 1000]),
            ("passenger == 'child'", "max(price / 2, 1200)", [2500, 1200]),
            ("passenger == 'child' && zone in ['First', 'Standard']", "0", [0, 0]),
        ] {
            line.set_rule(when, price).await?;
            let first = line.quote(FIRST, 2, "child").await?;
            assert_eq!([first, line.quote(STANDARD, 2, "child").await?], expected, "{price}");
        }
        Ok(())
    })
}

#[test]
fn a_rule_that_has_lost_its_stop_stops_the_rides_that_it_priced() -> Result<()> {
    run(async |app| {
        let mut line = Line::open(app, prices()).await?;
        line.set_rule("destination == 'Airport'", "price + 1500").await?;
        assert_eq!(line.public("").await?["min_price"], 3500);
        for name in ["Terminal 1", "Terminal 2"] {
            let mut stops = line.route["stops"].clone();
            stops[2]["name"] = json!(name);
            line.set_stops(stops).await?;
            assert_eq!(line.quotes(2).await?, json!(["lost_stop", "lost_stop"]));
        }
        assert_eq!(line.quotes(1).await?, json!([5000, 2000]));
        let findings = json!([["First", "lost_stop", 2], ["Standard", "lost_stop", 2]]);
        assert_eq!(line.findings("off_sale").await?, findings);

        // This trip never had the old name.
        let bus = json!({"plate": "B 2", "layout": layout(&["First", "Standard"])});
        let bus = line.org.staff.post("operator/buses", bus).await?.text("id")?;
        let trip = json!({"route_id": line.route["id"], "bus_id": bus, "date": date(2),
            "departure": "08:00", "prices": prices()});
        line.show = line.org.staff.post("catalog/trips", trip).await?.parse()?;
        assert_eq!(line.quotes(2).await?, json!(["lost_stop", "lost_stop"]));
        line.set_rule("destination in ['Airport', 'Terminal 2']", "price + 1500").await?;
        assert_eq!(line.quotes(2).await?, json!([6500, 3500]));
        Ok(())
    })
}

#[test]
fn a_rule_that_fails_stops_the_sale_but_not_a_retry() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, prices()).await?;
        line.set_rule("zone == 'Standard'", "price + 8000 / (seats_left - 1)").await?;
        let buyer = app.buyer().await?;
        let keyed = buyer.http.header("idempotency-key", "first");
        let reserve = async || keyed.post("bookings/reserve", line.show.seats(&["2B"])).await?.ok();
        let reserved = reserve().await?;
        assert_eq!(reserved["amount"], 10_000);

        let fares = async || anyhow::Ok(column(&line.public("/fares").await?, "zone"));
        until("the last seat", fares, |zones| *zones == json!(["First"])).await?;
        let quotes = async || line.quotes(2).await;
        until("the refusal", quotes, |it| *it == json!([5000, "rule_failed"])).await?;
        let findings = async || line.findings("off_sale").await;
        until("the cause", findings, |it| *it == json!([["Standard", "rule_failed", 3]])).await?;
        assert_eq!(reserve().await?, reserved);
        assert!(buyer.pay(reserved["id"].as_str().context("no id")?).await?.is_confirmed());
        Ok(())
    })
}

#[test]
fn an_upgrade_lists_changed_prices_before_the_shop_starts() -> Result<()> {
    run(async |app| {
        let line = Line::open(app, prices()).await?;
        let upgrade = async || {
            app.edge.stop().await?;
            app.database.require_price_check().await?;
            app.edge.start().await
        };
        upgrade().await?;

        line.set_fares(&[(2, None, 1500), (1, None, 6000)]).await?;
        let refusal = upgrade().await.err().context("the shop has started")?;
        assert!(refusal.to_string().contains("seatgrid trip price-changes"), "{refusal}");
        let operator = app.edge.operator().await?;
        let changes = serde_json::to_value(operator.price_changes().await?)?;
        assert_eq!(column(&changes, "effect"), json!(["own_price", "off_sale"]));
        assert_eq!(column(&changes, "rides"), json!([["Bonn to Airport"], ["Bonn to Mainz"]]));
        assert!(app.edge.start().await.is_err());

        operator.accept_price_changes().await?;
        app.edge.start().await?;
        assert_eq!(line.quotes(2).await?, json!([5000, 1500]));
        Ok(())
    })
}

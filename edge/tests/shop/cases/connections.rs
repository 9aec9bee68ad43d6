//! Which connections a search offers.

use anyhow::Result;
use serde_json::{Value, json};

use crate::app::clock::{at, date};
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run, until};

/// A trip with two seats.
struct Leg<'a> {
    from: Value,
    to: Value,
    times: [&'a str; 2],
    time_zone: &'a str,
    zone: &'a str,
    fare: u32,
}

impl<'a> Leg<'a> {
    fn new(from: &str, to: &str, times: [&'a str; 2]) -> Self {
        let from = json!({"name": from, "departure": at(1, times[0]).to_string()});
        let to = json!({"name": to, "arrival": at(1, times[1]).to_string()});
        Self { from, to, times, time_zone: "Europe/Berlin", zone: "First", fare: 1000 }
    }

    /// Returns once the search finds the trip.
    async fn publish(self, app: &TestApp, org: &Org) -> Result<Show> {
        let layout = json!({"name": "Van", "zones": [{"name": self.zone}],
            "rows": [{"from": 1, "to": 1, "pattern": "AB", "zone": self.zone}]});
        let id = org.trip_id(app);
        let trip = json!({"trip_id": id, "title": self.times[0], "layout": layout,
            "stops": [self.from, self.to]});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": id, "currency": "EUR", "prices": [{"amount": self.fare}],
            "time_zone": self.time_zone});
        let show: Show = app.admin.post("shows", offer).await?.parse()?;
        let [from, to] = [&self.from, &self.to].map(|stop| stop["name"].as_str().unwrap_or(""));
        let path = format!("search?from={from}&to={to}&date={}", date(1));
        let read = async || Ok(app.public.get(&path).await?.data.to_string());
        until("the search", read, |found| found.contains(&show.id)).await?;
        Ok(show)
    }
}

/// The departures of the trips of each result, such as `08:00+10:00`.
async fn search(app: &TestApp, to: &str, filter: &str) -> Result<Vec<String>> {
    let path = format!("search?from=Bonn&to={to}&date={}&max_changes=1{filter}", date(1));
    let mut found = Vec::new();
    for result in app.public.get(&path).await?.parse::<Vec<Value>>()? {
        let parts = result["parts"].as_array().into_iter().flatten();
        found.push(Vec::from_iter(parts.filter_map(|part| part["title"].as_str())).join("+"));
    }
    Ok(found)
}

#[test]
fn stops_with_one_name_connect_only_if_they_are_the_same_place() -> Result<()> {
    run(async |app| {
        let own = Org::create(app).await?;
        let other = Org::create(app).await?;
        let mut first = Leg::new("Bonn", "Central", ["08:00", "09:00"]);
        first.to["station"] = json!("8000207");
        first.publish(app, &own).await?;
        for (to, seller, time_zone, station, connects) in [
            ("Boston", &other, "America/New_York", None, false),
            ("Chicago", &own, "America/Chicago", None, false),
            ("Hamburg", &other, "Europe/Berlin", None, false),
            ("Munich", &own, "Europe/Berlin", Some("8000261"), false),
            ("Aachen", &own, "Europe/Berlin", None, true),
            ("Brussels", &other, "Europe/Brussels", Some("8000207"), true),
        ] {
            let mut second = Leg { time_zone, ..Leg::new("Central", to, ["10:00", "11:00"]) };
            second.from["station"] = json!(station);
            second.publish(app, seller).await?;
            let expected: &[&str] = if connects { &["08:00+10:00"] } else { &[] };
            assert_eq!(search(app, to, "").await?, expected, "{to}");
        }
        Ok(())
    })
}

#[test]
fn a_result_that_a_filter_rejects_hides_no_slower_connection() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let express =
            Leg { fare: 9000, zone: "Second", ..Leg::new("Bonn", "Ulm", ["08:30", "10:00"]) };
        let express = express.publish(app, &org).await?;
        Leg::new("Bonn", "Mainz", ["08:00", "09:00"]).publish(app, &org).await?;
        let early = Leg { fare: 2000, ..Leg::new("Mainz", "Ulm", ["09:30", "11:00"]) };
        let early = early.publish(app, &org).await?;
        Leg::new("Mainz", "Ulm", ["10:30", "12:00"]).publish(app, &org).await?;
        assert_eq!(search(app, "Ulm", "&available=true").await?, ["08:30"]);
        assert_eq!(search(app, "Ulm", "&zone=First").await?, ["08:00+09:30"]);
        assert_eq!(search(app, "Ulm", "&max_price=2500").await?, ["08:00+10:30"]);

        for (full, expected) in [(express, "08:00+09:30"), (early, "08:00+10:30")] {
            let all = json!({"seats": ["1A", "1B"]});
            app.gateway.post(&full.inventory("/holds"), all).await?.ok()?;
            assert_eq!(search(app, "Ulm", "&available=true").await?, [expected]);
        }
        Ok(())
    })
}

//! Searches find a name in each of its spellings.

use anyhow::Result;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::{at, date};
use crate::app::org::{Org, layout, prices};
use crate::app::{run, until};

/// Each line has the spellings of one name.
const SPELLINGS: [&[&str]; 5] = [
    &["Müller", "Mu\u{308}ller", "Mueller", "Muller", "MÜLLER", "MUELLER"],
    &["Jörg Weiß", "Joerg Weiss", "weiss jorg", "JÖRG WEIẞ"],
    &["Grünhäuser", "Gruenhäuser", "Grunhaeuser"],
    &["Søren Ågård", "Soeren Aagaard", "Soren Agard"],
    &["Zoë D’Éon", "Zoe\u{308} D'E\u{301}on", "zoe d eon"],
];

#[test]
fn orders_and_passengers_are_found_in_every_spelling() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let rename = async |name: &str| {
            let names = json!({"names": [{"ticket_id": sold.tickets[0].id, "name": name}]});
            sold.buyer.http.put(&format!("bookings/{}/names", sold.booking.id), names).await?.ok()
        };
        let count = async |typed: &str| {
            let mut counts = Vec::new();
            for route in ["orders", "passengers"] {
                let path = format!("operator/{route}?show_id={}&q={typed}", show.id);
                counts.push(org.staff.get(&path).await?.parse::<Vec<Value>>()?.len());
            }
            anyhow::Ok(counts)
        };
        for spellings in SPELLINGS {
            for name in spellings {
                rename(name).await?;
                for typed in spellings {
                    assert_eq!(count(typed).await?, [1, 1], "{typed} for {name}");
                }
            }
        }
        for (name, typed, found) in [
            ("Müller", "Mue", 1),
            ("Mueller", "Müll", 1),
            ("Michael", "el", 1),
            ("Müller", "Möller", 0),
            ("John", "Joe", 0),
            ("Susan", "Sue", 0),
        ] {
            rename(name).await?;
            assert_eq!(count(typed).await?, [found; 2], "{typed} for {name}");
        }
        Ok(())
    })
}

#[test]
fn trips_and_stations_are_found_in_every_spelling() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let trip_id = org.trip_id(app);
        let [start, end] = ["08:00", "10:00"].map(|it| at(1, it));
        let trip = json!({"trip_id": trip_id, "layout": layout(1..=1, 1), "stops": [
            {"name": "Köln", "departure": start.to_string()},
            {"name": "Duesseldorf", "arrival": end.to_string()}]});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices()});
        app.admin.post("shows", offer).await?.ok()?;
        let list = async |path: String| org.staff.get(&path).await?.parse::<Vec<Value>>();
        let suggest = async || list("search/stations?q=Koe".into()).await;
        until("the station", suggest, |found| found.iter().any(|it| it["name"] == "Köln")).await?;

        for (from, to) in [("Koeln", "Düsseldorf"), ("KÖLN", "Dusseldorf"), ("koln", "Duesseldorf")]
        {
            for path in [
                format!("shows?q={from} {to}"),
                format!("catalog/trips?q={from} {to}"),
                format!("search?from={from}&to={to}&date={}", date(1)),
            ] {
                assert_eq!(list(path.clone()).await?.len(), 1, "{path}");
            }
        }
        assert!(list("shows?q=Kiel".into()).await?.is_empty());
        Ok(())
    })
}

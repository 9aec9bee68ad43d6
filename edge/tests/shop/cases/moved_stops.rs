//! Stops that get another index, another name or a replacement.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::{at, date};
use crate::app::org::{Org, Show, layout, prices};
use crate::app::{picker, run, until};

#[test]
fn an_index_needs_its_names_id_once_a_stop_was_added_in_front() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["3A"])).await?;
        let buyer = app.buyer().await?;
        let ride =
            |seat| json!({"show_id": show.id, "seats": [seat], "from_stop": 1, "to_stop": 2});
        let early = buyer.http.keyed();
        let reserved = early.post("bookings/reserve", ride("2A")).await?.text("id")?;

        let mut stops = org.staff.get(&show.console("")).await?.ok()?["stops"].take();
        let depot = json!({"name": "Depot", "departure": at(1, "07:00").to_string()});
        stops.as_array_mut().context("no stops")?.insert(0, depot);
        let trip = org.staff.put(&show.console(""), json!({"stops": stops})).await?.ok()?;

        let legs = json!({"seats": ["1A"], "from_stop": 1, "to_stop": 2});
        let exchange = json!({"show_id": show.id, "tickets": [sold.tickets[0].id],
            "from_stop": 1, "to_stop": 2});
        let party =
            json!({"show_id": show.id, "passengers": ["adult"], "from_stop": 1, "to_stop": 2});
        let token = picker::terms(json!({"trip_id": show.trip_id, "from_stop": 1, "to_stop": 2}));
        let sale = |places: Value| json!({"places": places, "method": "cash"});
        let requests = [
            (&org.staff, "operator/counter/sales".to_owned(), sale(ride("1A"))),
            (&app.gateway, show.inventory("/holds"), legs.clone()),
            (&app.gateway, "picker-tokens".to_owned(), token),
            (&buyer.http, "bookings/reserve".to_owned(), ride("1A")),
            (&buyer.http, "journeys".to_owned(), json!({"trips": [ride("1A")]})),
            (&buyer.http, "waitlist".to_owned(), party),
            (&sold.buyer.http, format!("bookings/{}/exchanges", sold.booking.id), exchange),
            (&org.staff, format!("operator/seat-maps/{}/blocks", show.id), legs.clone()),
            (&org.staff, show.console("/reseat"), json!({"block": legs})),
            (&org.staff, show.console("/delay"), json!({"minutes": 10, "from_stop": 1})),
            (&org.staff, show.console("/end"), json!({"last_stop": 1, "force": true})),
            (&org.staff, show.console("/progress"), json!({"departed_stops": 1})),
        ];
        for (caller, path, body) in requests {
            let reply = caller.keyed().post(&path, body).await?;
            assert_eq!(reply.code(), "NAMES_CHANGED", "{reply:?}");
        }

        // A retry, the whole trip and the present id still work.
        assert_eq!(early.post("bookings/reserve", ride("2A")).await?.text("id")?, reserved);
        assert_eq!(buyer.reserve(show.seats(&["1B"])).await?.origin, "Depot");
        let mut guarded = ride("1A");
        guarded["if_names"] = trip["names_id"].clone();
        let sold = org.staff.keyed().post("operator/counter/sales", sale(guarded)).await?.ok()?;
        assert_eq!(sold["booking"]["origin"], "Central");
        Ok(())
    })
}

#[test]
fn staff_say_whether_a_similar_stop_is_the_same_place_and_buyers_are_told() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let route = |last: Value| json!({"name": "North", "stops": [{"name": "London"}, last]});
        let city = json!({"name": "Manchester", "minutes": 240});
        let saved = org.staff.post("operator/routes", route(city)).await?.ok()?;
        let bus = json!({"plate": "B 1", "layout": layout(1..=3, 3)});
        let bus = org.staff.post("operator/buses", bus).await?.text("id")?;
        let schedule = json!({"route_id": saved["id"], "bus_id": bus, "departure": "08:00",
            "first_day": date(1), "last_day": date(1), "prices": prices()});
        org.staff.post("operator/schedules", schedule).await?.ok()?;
        let trips = async || org.staff.get("catalog/trips").await?.parse::<Vec<Show>>();
        let show = until("the trip", trips, |trips| trips.len() == 1).await?.remove(0);
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;

        let path = format!("operator/routes/{}", saved["id"].as_str().context("no id")?);
        let mut airport = json!({"name": "Manchester Airport", "minutes": 240});
        let refused = org.staff.put(&path, route(airport.clone())).await?;
        assert_eq!(refused.error["details"]["field"], "stops[1].id");
        // Another place takes the stop from the booking, which needs consent.
        airport["id"] = json!("new");
        let plan = org.staff.post(&format!("{path}/preview"), route(airport.clone())).await?;
        assert_eq!(plan.ok()?["bookings"], 1);
        app.settle().await?;
        assert_eq!(sold.current().await?.destination, "Manchester");

        airport["id"] = saved["stops"][1]["id"].clone();
        org.staff.put(&path, route(airport)).await?.ok()?;
        app.settle().await?;
        assert_eq!(sold.current().await?.destination, "Manchester Airport");
        let mail = sold.new_mail()?;
        assert_eq!(mail.matches("Subject: Stop changed").count(), 1, "{mail}");
        assert!(mail.contains("Your stop Manchester is now Manchester Airport."), "{mail}");
        Ok(())
    })
}

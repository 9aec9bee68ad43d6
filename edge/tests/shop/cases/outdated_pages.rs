//! Requests whose seats, zones and stops were chosen before an update of the trip.

use anyhow::Result;
use serde_json::{Value, json};

use super::Purchase;
use crate::app::buyer::Booking;
use crate::app::clock::at;
use crate::app::gateway_trip::{LEFT, MIDDLE, RIGHT, STOPS, seat_list};
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run, until};

/// In Right at first, and in Left once a section is inserted.
const SEAT: &str = "S2-A-2";

struct Train<'a> {
    app: &'a TestApp,
    show: Show,
    /// The `names_id` that a page got before any update.
    seen: String,
}

/// An hour apart, ending at noon on this day.
fn stops(names: &[&str], day: u8) -> Value {
    let stop = |(name, hour)| {
        let time = at(day, &format!("{hour:02}:00")).to_string();
        json!({"name": name, "arrival": time, "departure": time})
    };
    names.iter().zip(13 - names.len()..).map(stop).collect()
}

fn new_section() -> Value {
    json!({"layout": seat_list(&[(MIDDLE, "Open"), (LEFT, "Quiet"), (RIGHT, "Open")])})
}

impl<'a> Train<'a> {
    /// A seat costs 30.00 in Right, and 35.00 in Left.
    async fn open(app: &'a TestApp, org: &Org, day: u8) -> Result<Self> {
        let trip_id = org.trip_id(app);
        let layout = seat_list(&[(LEFT, "Quiet"), (RIGHT, "Open")]);
        let trip = json!({"trip_id": trip_id, "layout": layout, "stops": stops(&STOPS, day)});
        app.gateway.post("trips", trip).await?.ok()?;
        let prices = json!([{"amount": 3000}, {"zone": "Quiet", "amount": 3500}]);
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices});
        let show: Show = app.admin.post("shows", offer).await?.parse()?;
        let seen = app.public.get(&format!("shows/{}", show.id)).await?.text("names_id")?;
        Ok(Self { app, show, seen })
    }

    async fn update(&self, update: Value) -> Result<()> {
        self.app.gateway.post(&self.show.inventory("/update"), update).await?.ok()?;
        self.app.settle().await
    }

    /// Leaves the shop as it is before it has read the change feed.
    async fn update_unnoticed(&self, update: Value) -> Result<()> {
        let terms = self.app.database.terms(&self.show.id).await?;
        self.update(update).await?;
        self.app.database.set_terms(&self.show.id, terms).await?;
        self.app.settle().await
    }

    /// From Mainz to Ulm, as a page sends it.
    fn request(&self) -> Value {
        json!({"show_id": self.show.id, "seats": [SEAT], "from_stop": 1, "to_stop": 2,
            "if_names": self.seen})
    }
}

#[test]
fn a_ride_is_refused_after_a_new_first_stop_but_not_after_new_times() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let train = Train::open(app, &org, 1).await?;
        train.update(json!({"title": "Late", "stops": stops(&STOPS, 2)})).await?;
        let booking = buyer.reserve(train.request()).await?;
        assert_eq!([booking.origin, booking.destination], ["Mainz", "Ulm"]);
        buyer.cancel(&booking.id).await?.ok()?;

        train
            .update(json!({"stops": stops(&["Essen", "Bonn", "Mainz", "Ulm", "Linz"], 2)}))
            .await?;
        let refused = buyer.http.post("bookings/reserve", train.request()).await?;
        assert_eq!((refused.status, refused.code()), (409, "NAMES_CHANGED"));
        assert_eq!(app.holds(&train.show).await?.len(), 0);

        let mut malformed = train.request();
        malformed["if_names"] = json!("latest");
        let refused = buyer.http.post("bookings/reserve", malformed).await?;
        assert!(refused.error["message"].to_string().contains("16 hex digits"), "{refused:?}");
        Ok(())
    })
}

#[test]
fn every_route_refuses_a_seat_that_is_now_in_another_section() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let train = Train::open(app, &org, 1).await?;
        let id = &train.show.id;
        let seen = &train.seen;
        let request = train.request();
        let sold = Purchase::new(app, train.show.seats(&["S1-A-4"])).await?;
        let reserved = buyer.reserve(train.show.seats(&["S2-A-4"])).await?;
        train.update(new_section()).await?;

        let ticket = &sold.tickets[0].id;
        let staff = &org.staff;
        let after_sale = |route| format!("bookings/{}/{route}", sold.booking.id);
        let seat_map = |route| format!("operator/seat-maps/{id}/{route}");
        let seats = json!({"seats": [SEAT], "if_names": seen});
        let exchange =
            json!({"tickets": [ticket], "show_id": id, "seats": [SEAT], "if_names": seen});
        let seat_change = json!({"ticket": ticket, "seat": SEAT, "if_names": seen});
        let party = json!({"show_id": id, "passengers": ["adult"], "if_names": seen});
        let class = json!({"zone": "Open", "amount": 100, "limit": 1, "if_names": seen});
        let queueing = buyer.http.header("prefer", "respond-async");
        let replies = [
            buyer.http.get(&format!("shows/{id}/fares?if_names={seen}")).await?,
            buyer.http.post("bookings/reserve", request.clone()).await?,
            queueing.post("bookings/reserve", request.clone()).await?,
            buyer.http.post("journeys", json!({"trips": [request]})).await?,
            buyer.change(&buyer.booking(&reserved.id).await?, seats.clone()).await?,
            buyer.http.post("waitlist", party).await?,
            sold.buyer.http.post(&after_sale("exchanges"), exchange).await?,
            sold.buyer.http.post(&after_sale("seat-changes"), seat_change).await?,
            staff
                .keyed()
                .post("operator/counter/sales", json!({"places": request, "method": "cash"}))
                .await?,
            staff.post(&seat_map("blocks"), seats.clone()).await?,
            staff.put(&seat_map("channels/press"), seats).await?,
            staff.put(&seat_map("classes/saver"), class).await?,
            staff
                .put(&train.show.console(""), json!({"prices": [{"amount": 1}], "if_names": seen}))
                .await?,
            staff
                .post(&train.show.console("/delay"), json!({"minutes": 5, "if_names": seen}))
                .await?,
        ];
        for reply in replies {
            assert_eq!(reply.code(), "NAMES_CHANGED", "{reply:?}");
        }
        assert_eq!(app.holds(&train.show).await?.len(), 2);
        Ok(())
    })
}

#[test]
fn a_shop_that_has_not_seen_an_update_sells_nothing_at_the_old_price() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let mut trains = Vec::new();
        for _ in 0..3 {
            let train = Train::open(app, &org, 1).await?;
            // Fills the cache of the seats' zones.
            buyer.reserve(train.show.seats(&["S1-A-1"])).await?;
            trains.push(train);
        }
        trains[0].update_unnoticed(new_section()).await?;
        let mut best = trains[0].request();
        best["seats"] = json!([]);
        best["zone"] = json!("Open");
        best["quantity"] = json!(1);
        assert_eq!(buyer.http.post("bookings/reserve", best).await?.code(), "NAMES_CHANGED");

        // Without `if_names`, the seat is the one that has the name now.
        trains[1].update_unnoticed(new_section()).await?;
        assert_eq!(buyer.reserve(trains[1].show.seats(&[SEAT])).await?.amount, 3500);

        trains[2].update_unnoticed(new_section()).await?;
        let mut newer = trains[2].request();
        newer["if_names"] =
            app.gateway.get(&trains[2].show.inventory("")).await?.ok()?["names_id"].take();
        assert_eq!(buyer.reserve(newer).await?.amount, 3500);
        Ok(())
    })
}

#[test]
fn a_retry_after_an_update_gets_its_reservation() -> Result<()> {
    run(async |app| {
        let train = Train::open(app, &Org::create(app).await?, 1).await?;
        let buyer = app.buyer().await?.http.header("idempotency-key", "once");
        let first: Booking = buyer.post("bookings/reserve", train.request()).await?.parse()?;
        train.update(new_section()).await?;
        let again: Booking = buyer.post("bookings/reserve", train.request()).await?.parse()?;
        assert_eq!((&again.id, &*again.seats[0], again.amount), (&first.id, "S3-A-2", 3000));

        let mut other = train.request();
        other["seats"] = json!(["S2-A-3"]);
        assert_eq!(buyer.post("bookings/reserve", other).await?.code(), "IDEMPOTENCY_MISMATCH");
        Ok(())
    })
}

#[test]
fn a_queued_request_fails_if_the_trip_is_updated_while_it_waits() -> Result<()> {
    run(async |app| {
        let train = Train::open(app, &Org::create(app).await?, 1).await?;
        let buyer = app.buyer().await?.http.header("prefer", "respond-async");
        let outcome = async |id: &str| {
            let read = async || buyer.get(&format!("reservation-requests/{id}")).await?.ok();
            until("the request", read, |it| it["status"] != "queued").await
        };
        // A paused sale keeps the request from taking its seat, so that it can be queued again.
        let sale = train.show.inventory("/sale");
        app.gateway.post(&sale, json!({"action": "freeze"})).await?.ok()?;
        let id = buyer.post("bookings/reserve", train.show.seats(&[SEAT])).await?.text("id")?;
        assert_eq!(outcome(&id).await?["status"], "failed");
        app.gateway.post(&sale, json!({"action": "thaw"})).await?.ok()?;
        train.update(new_section()).await?;
        app.database.queue_again(&id).await?;

        let later =
            buyer.post("bookings/reserve", train.show.seats(&["S1-A-1"])).await?.text("id")?;
        assert_eq!(outcome(&later).await?["status"], "reserved");
        assert_eq!(outcome(&id).await?["error"]["code"], "NAMES_CHANGED");
        Ok(())
    })
}

#[test]
fn a_season_ticket_is_refused_whether_or_not_its_dates_have_the_same_stops() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        for last_stop in ["Linz", "Wien"] {
            let dates = [Train::open(app, &org, 1).await?, Train::open(app, &org, 2).await?];
            dates[1]
                .update(json!({"stops": stops(&["Bonn", "Mainz", "Ulm", last_stop], 2)}))
                .await?;
            let path = add_season(&org, &dates).await?;
            let seen = async || buyer.http.get(&path).await?.text("names_id");
            let reserve = async |mut request: Value, seen: String| {
                request["if_names"] = json!(seen);
                buyer.http.post(&format!("{path}/reserve"), request).await
            };
            let before = seen().await?;
            for date in &dates {
                date.update_unnoticed(new_section()).await?;
            }
            let best = json!({"zone": "Open", "quantity": 1});
            assert_eq!(reserve(best, before.clone()).await?.code(), "NAMES_CHANGED");
            assert_eq!(app.holds(&dates[0].show).await?.len(), 0);
            let named = json!({"seats": [SEAT]});
            assert_eq!(reserve(named.clone(), before).await?.code(), "NAMES_CHANGED");
            assert_eq!(reserve(named, seen().await?).await?.ok()?["amount"], 6000);
        }
        Ok(())
    })
}

#[test]
fn a_season_ticket_is_refused_if_only_one_date_has_changed() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let dates = [Train::open(app, &org, 1).await?, Train::open(app, &org, 2).await?];
        let path = add_season(&org, &dates).await?;
        let seen = buyer.http.get(&path).await?.text("names_id")?;
        let route = stops(&["Essen", "Bonn", "Mainz", "Ulm", "Linz"], 2);
        dates[1].update_unnoticed(json!({"stops": route})).await?;

        let request = json!({"seats": [SEAT], "if_names": seen});
        let refused = buyer.http.post(&format!("{path}/reserve"), request).await?;
        assert_eq!(refused.code(), "NAMES_CHANGED");
        for date in &dates {
            assert_eq!(app.holds(&date.show).await?.len(), 0);
        }
        Ok(())
    })
}

/// Returns the season's path in the shop.
async fn add_season(org: &Org, dates: &[Train<'_>; 2]) -> Result<String> {
    let prices = json!([{"zone": "Quiet", "amount": 6000}, {"zone": "Open", "amount": 5000}]);
    let ids = [&dates[0].show.id, &dates[1].show.id];
    let season = json!({"title": "Winter", "show_ids": ids, "prices": prices});
    Ok(format!("season-tickets/{}", org.staff.post("catalog/seasons", season).await?.text("id")?))
}

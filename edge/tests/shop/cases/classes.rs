//! Fare classes and selection rules.

use anyhow::Result;
use client_sdk::SetClass;
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{FARE, Org, Show};
use crate::app::{TestApp, run, until};

const SAVER: i64 = 999;
const FLEX: i64 = 1400;
const ONE_LEG: i64 = 1250;

fn seat_map(show: &Show, suffix: &str) -> String {
    format!("operator/seat-maps/{}/{suffix}", show.id)
}

async fn set_saver(org: &Org, show: &Show, body: Value) -> Result<Reply> {
    org.staff.put(&seat_map(show, "classes/saver"), body).await
}

async fn trip_with_savers(app: &TestApp, limit: u32) -> Result<(Org, Show)> {
    let (org, show) = morning_trip(app).await?;
    set_saver(&org, &show, json!({"amount": SAVER, "limit": limit})).await?.ok()?;
    Ok((org, show))
}

#[test]
fn racing_buyers_get_exactly_the_limit_and_keep_their_price_in_retries() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let keyed = async || anyhow::Ok(app.buyer().await?.http.header("idempotency-key", "first"));
        let early = keyed().await?;
        let standing = json!({"show_id": show.id, "zone": "Floor",
            "quantity": 1});
        let before = early.post("bookings/reserve", standing.clone()).await?.ok()?;
        set_saver(&org, &show, json!({"amount": SAVER, "limit": 2})).await?.ok()?;
        let fares = early.get(&format!("shows/{}/fares", show.id)).await?.ok()?;
        assert_eq!(fares[0]["prices"]["adult"], SAVER);
        assert_eq!(fares[0]["classes"][0]["available"], 2);
        assert_eq!(fares[0]["regular_prices"]["adult"], FARE);

        let buyers = try_join_all((0..6).map(|_| keyed())).await?;
        let request = json!({"show_id": show.id, "zone": "Standard", "quantity": 1});
        let race = async || {
            let all = buyers.iter().map(|buyer| buyer.post("bookings/reserve", request.clone()));
            let amount = |reply: Reply| reply.data["amount"].as_i64().unwrap_or(0);
            anyhow::Ok(Vec::from_iter(try_join_all(all).await?.into_iter().map(amount)))
        };
        let amounts = race().await?;
        let count = |price| amounts.iter().filter(|&&amount| amount == price).count();
        assert_eq!((count(SAVER), count(FARE)), (2, 4));
        assert_eq!(early.post("bookings/reserve", standing).await?.ok()?, before);

        org.staff.delete(&seat_map(&show, "classes/saver")).await?.ok()?;
        assert_eq!(org.staff.get(&seat_map(&show, "classes")).await?.ok()?, json!([]));
        assert_eq!(race().await?, amounts);
        Ok(())
    })
}

#[test]
fn limits_of_another_system_apply_and_survive_a_new_price() -> Result<()> {
    run(async |app| {
        let (org, show) = trip_with_savers(app, 1).await?;
        let buyer = app.buyer().await?;
        assert_eq!(buyer.reserve(show.seats(&["1A", "1B"])).await?.amount, 2 * FARE);

        app.cluster.set_class(SetClass::new(&show.trip_id.parse()?, "saver").limit(3)).await?;
        set_saver(&org, &show, json!({"amount": 1400})).await?.ok()?;
        org.staff.put(&show.console(""), json!({"title": "Renamed"})).await?.ok()?;
        org.halve_child_fares().await?;
        let family = json!({"show_id": show.id, "seats": ["2A", "2B"],
            "passengers": ["adult", "child"]});
        assert_eq!(buyer.reserve(family).await?.amount, 1400 + 700);
        let one_leg = json!({"show_id": show.id, "seats": ["3A"], "from_stop": 0, "to_stop": 1});
        assert_eq!(buyer.reserve(one_leg).await?.amount, 1250);
        assert_eq!(buyer.reserve(show.seats(&["3B"])).await?.amount, 1400);
        let standing = json!({"show_id": show.id, "zone": "Floor", "quantity": 1});
        assert_eq!(app.buyer().await?.reserve(standing).await?.amount, FARE);

        for (name, body, field) in [
            ("regular", json!({"amount": 500, "limit": 1}), "class"),
            ("new", json!({"limit": 1}), "amount"),
            ("new", json!({"amount": 500}), "limit"),
        ] {
            let reply = org.staff.put(&seat_map(&show, &format!("classes/{name}")), body).await?;
            assert_eq!(reply.error["details"]["field"], field);
        }
        Ok(())
    })
}

#[test]
fn the_counter_exchanges_journeys_and_the_waitlist_pay_for_the_granted_class() -> Result<()> {
    run(async |app| {
        let (org, show) = trip_with_savers(app, 2).await?;
        let sell = async |seat: &str, method: &str, amount: i64| {
            let sale = json!({"places": show.seats(&[seat]), "method": method, "amount": amount});
            org.staff.keyed().post("operator/counter/sales", sale).await
        };
        sell("1A", "complimentary", 0).await?.ok()?;
        assert_eq!(sell("1B", "cash", FARE).await?.error["details"]["amount"], SAVER);
        sell("1B", "cash", SAVER).await?.ok()?;

        let later = org.show(app, at(1, "11:00")).await?;
        let trips = json!({"trips": [show.seats(&["2A"]), later.seats(&["2A"])]});
        let buyer = app.buyer().await?;
        let journey = buyer.http.post("journeys", trips).await?.ok()?;
        assert_eq!(journey["amount"], SAVER + FARE);
        assert_eq!(sell("2B", "cash", SAVER).await?.code(), "PRICE_CHANGED");

        set_saver(&org, &show, json!({"limit": 3})).await?.ok()?;
        let old = Purchase::new(app, later.seats(&["3A"])).await?;
        let path = format!("bookings/{}/exchanges", old.booking.id);
        let ticket = format!("{}.1", old.booking.id);
        let exchange = json!({"tickets": [ticket], "show_id": show.id});
        assert_eq!(old.buyer.http.post(&path, exchange).await?.ok()?["amount"], SAVER);

        set_saver(&org, &show, json!({"limit": 4})).await?.ok()?;
        for amount in [SAVER, FARE] {
            let buyer = app.buyer().await?;
            let party = json!({"show_id": show.id, "zone": "Floor",
                "passengers": ["adult"]});
            buyer.http.post("waitlist", party).await?.ok()?;
            let offers = until("an offer", async || buyer.bookings().await, |all| all.len() == 1);
            assert_eq!(offers.await?[0].amount, amount);
        }
        let holds = app.holds(&show).await?;
        assert_eq!(holds.iter().filter(|hold| hold.fare_class == "saver").count(), 4);
        Ok(())
    })
}

/// Its savers are sold out. The class `flex` has two places, and is a discount only on both legs.
async fn trip_with_flex(app: &TestApp) -> Result<(Org, Show)> {
    let (org, show) = trip_with_savers(app, 0).await?;
    let flex = json!({"amount": FLEX, "limit": 2});
    org.staff.put(&seat_map(&show, "classes/flex"), flex).await?.ok()?;
    Ok((org, show))
}

fn first_leg(mut request: Value) -> Value {
    request["from_stop"] = json!(0);
    request["to_stop"] = json!(1);
    request
}

async fn classes_held(app: &TestApp, show: &Show) -> Result<Vec<String>> {
    Ok(app.holds(show).await?.into_iter().map(|hold| hold.fare_class).collect())
}

#[test]
fn a_ride_at_the_full_fare_leaves_a_class_its_places_in_every_retry() -> Result<()> {
    run(async |app| {
        let (org, show) = trip_with_flex(app).await?;
        let mut buyer = app.buyer().await?;
        buyer.http = buyer.http.header("idempotency-key", "short");
        // With seat changes, the shop cannot tell beforehand which class has room.
        let request = first_leg(
            json!({"show_id": show.id, "zone": "Standard", "quantity": 1, "split_seats": true}),
        );
        let copies = try_join_all((0..4).map(|_| buyer.reserve(request.clone()))).await?;
        assert!(copies.iter().all(|copy| *copy == copies[0]), "{copies:?}");
        assert_eq!((copies[0].amount, copies[0].fare_class.as_deref()), (ONE_LEG, None));
        assert_eq!(classes_held(app, &show).await?, [""]);
        let long = app.buyer().await?.reserve(show.seats(&["3A", "3B"])).await?;
        assert_eq!(long.amount, 2 * FLEX);

        set_saver(&org, &show, json!({"limit": 5})).await?.ok()?;
        assert_eq!(buyer.reserve(request.clone()).await?, copies[0]);
        for class in ["classes/saver", "classes/flex"] {
            org.staff.delete(&seat_map(&show, class)).await?.ok()?;
        }
        assert_eq!(buyer.reserve(request).await?, copies[0]);
        assert_eq!(app.holds(&show).await?.len(), 2);
        Ok(())
    })
}

#[test]
fn a_journey_keeps_only_the_classes_that_lower_its_fares() -> Result<()> {
    run(async |app| {
        let (org, show) = trip_with_flex(app).await?;
        let buyer = app.buyer().await?;
        let later = org.show(app, at(1, "11:00")).await?;
        set_saver(&org, &later, json!({"amount": SAVER, "limit": 1})).await?.ok()?;
        let keyed = buyer.http.header("idempotency-key", "journey");
        let trips = json!({"trips": [first_leg(show.seats(&["1A"])), later.seats(&["1A"])]});
        let copies = try_join_all((0..3).map(|_| keyed.post("journeys", trips.clone()))).await?;
        let journey = keyed.post("journeys", trips).await?.ok()?;
        assert!(copies.iter().all(|copy| copy.data == journey), "{copies:?}");
        assert_eq!(journey["amount"], ONE_LEG + SAVER);
        assert!(buyer.pay(journey["id"].as_str().unwrap_or_default()).await?.is_confirmed());
        assert_eq!(classes_held(app, &show).await?, [""]);
        assert_eq!(classes_held(app, &later).await?, ["saver"]);

        // A journey that uses a trip twice has plain holds.
        let second_leg = json!({"show_id": show.id, "seats": ["2B"], "from_stop": 1, "to_stop": 2});
        let trips = json!({"trips": [first_leg(show.seats(&["2A"])), second_leg]});
        let twice = Purchase::through(app, "journeys", trips).await?;
        assert_eq!(twice.tickets.len(), 1);
        assert_eq!(classes_held(app, &show).await?, [""; 3]);
        Ok(())
    })
}

#[test]
fn the_waitlist_and_classes_without_a_price_take_no_places_at_the_full_fare() -> Result<()> {
    run(async |app| {
        let (_, show) = trip_with_flex(app).await?;
        let buyer = app.buyer().await?;
        let party = json!({"show_id": show.id, "passengers": ["adult"]});
        buyer.http.post("waitlist", first_leg(party)).await?.ok()?;
        let offers = until("an offer", async || buyer.bookings().await, |all| all.len() == 1);
        assert_eq!(offers.await?[0].amount, ONE_LEG);
        assert_eq!(classes_held(app, &show).await?, [""]);

        let (_, show) = trip_with_savers(app, 0).await?;
        let crew = SetClass::new(&show.trip_id.parse()?, "crew").limit(1).rank(2000);
        app.cluster.set_class(crew).await?;
        assert_eq!(buyer.reserve(show.seats(&["1A"])).await?.amount, FARE);
        assert_eq!(classes_held(app, &show).await?, [""]);
        Ok(())
    })
}

#[test]
fn an_offer_leaves_a_class_that_has_lost_its_discount_and_keeps_its_places() -> Result<()> {
    run(async |app| {
        for (zone, places) in [("Floor", 3), ("Standard", 6)] {
            let (org, show) = trip_with_flex(app).await?;
            let request = json!({"show_id": show.id, "zone": zone, "quantity": 3});
            let holder = app.buyer().await?;
            let returned = holder.reserve(request.clone()).await?;
            if places > 3 {
                app.buyer().await?.reserve(request).await?;
            }
            let party = json!({"show_id": show.id, "zone": zone, "passengers": ["adult", "adult"]});
            let first = app.buyer().await?;
            let second = app.buyer().await?;
            for buyer in [&first, &second] {
                buyer.http.post("waitlist", party.clone()).await?.ok()?;
            }
            org.staff.put(&seat_map(&show, "classes/flex"), json!({"amount": FARE})).await?.ok()?;
            holder.cancel(&returned.id).await?.ok()?;

            let offers = until("an offer", async || first.bookings().await, |all| all.len() == 1);
            let offer = offers.await?.remove(0);
            assert_eq!((offer.amount, offer.fare_class.as_deref()), (2 * FARE, None));
            assert!(classes_held(app, &show).await?.iter().all(|class| class != "flex"));
            assert!(first.pay(&offer.id).await?.is_confirmed());
            assert!(second.bookings().await?.is_empty());
        }
        Ok(())
    })
}

#[test]
fn the_shown_price_is_charged_wherever_another_system_ranks_its_class() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = app.buyer().await?;
        let trip = show.trip_id.parse()?;
        app.cluster.set_class(SetClass::new(&trip, "flex")).await?;
        set_saver(&org, &show, json!({"amount": SAVER, "limit": 5})).await?.ok()?;
        let shown = async || {
            let fares = buyer.http.get(&format!("shows/{}/fares", show.id)).await?.ok()?;
            let listed = buyer.http.get(&format!("shows/{}", show.id)).await?.ok()?;
            anyhow::Ok(json!([fares[0]["prices"]["adult"], listed["min_price"]]))
        };
        for (seat, price) in [("1A", SAVER), ("1B", FARE)] {
            until("the shown price", &shown, |it| *it == json!([price, price])).await?;
            assert_eq!(buyer.reserve(show.seats(&[seat])).await?.amount, price);
            app.cluster.set_class(SetClass::new(&trip, "flex").rank(1)).await?;
        }
        Ok(())
    })
}

#[test]
fn selection_rules_bind_buyers_but_not_staff() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let mut layout = crate::app::org::layout(1..=3, 3);
        layout["units"] = json!([["1A", "1B"]]);
        app.gateway.post(&show.inventory("/update"), json!({"layout": layout})).await?.ok()?;
        for (route, body) in [
            ("selection-rules", json!({"whole_units": true})),
            ("selection-rules", json!({"no_single_gaps": false})),
            ("wheelchair-places", json!({"kept": true})),
        ] {
            org.staff.put(&seat_map(&show, route), body).await?.ok()?;
        }
        let buyer = app.buyer().await?;
        let refusal = buyer.http.post("bookings/reserve", show.seats(&["1A"])).await?;
        assert_eq!(refusal.code(), "SELECTION_RULE");
        assert_eq!(refusal.error["details"]["alternatives"], json!(["1A", "1B"]));

        let sale = json!({"places": show.seats(&["1A"]), "method": "cash"});
        org.staff.keyed().post("operator/counter/sales", sale).await?.ok().map(drop)
    })
}

#[test]
fn only_staff_change_a_seat_against_the_gap_rule() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let rules = json!({"no_single_gaps": true});
        org.staff.put(&seat_map(&show, "selection-rules"), rules).await?.ok()?;
        let change = json!({"ticket": sold.tickets[0].id, "seat": "2A"});
        let path = format!("bookings/{}/seat-changes", sold.booking.id);
        assert_eq!(sold.buyer.http.post(&path, change.clone()).await?.code(), "SELECTION_RULE");
        org.staff.post(&format!("operator/{path}"), change).await?.ok().map(drop)
    })
}

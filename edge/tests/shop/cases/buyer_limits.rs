//! The limits that guests share, an event's limit over its shows, and a season's waiting rooms.

use anyhow::Result;
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::morning_trip;
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{Org, Show, layout};
use crate::app::{TestApp, run};

const ADDRESS: &str = "fan@example.com";
const OVER_SHOW: &str = "MAX_PER_USER_EXCEEDED";
const OVER_LIMIT: &str = "BUYER_LIMIT_EXCEEDED";

/// An event that sells to guests. Its shows are on days 1 to 3, each dearer than the one before.
pub(super) struct Festival {
    pub(super) org: Org,
    path: String,
    pub(super) shows: Vec<Show>,
}

impl Festival {
    pub(super) async fn open(app: &TestApp, mut event: Value) -> Result<Self> {
        let org = Org::create(app).await?;
        let slug = app.unique("festival");
        org.staff.put("orgs/current", json!({"guest_checkout": true})).await?.ok()?;
        event["slug"] = json!(slug);
        event["name"] = json!("Festival");
        org.staff.post("catalog/events", event).await?.ok()?;
        let mut festival = Self { org, path: format!("catalog/events/{slug}"), shows: Vec::new() };
        for day in 1..=3 {
            festival.add_show(day, false).await?;
        }
        Ok(festival)
    }

    async fn add_show(&mut self, day: u8, waiting_room: bool) -> Result<()> {
        let [start, end] = ["18:00", "20:00"].map(|time| at(day, time).to_string());
        let body = json!({"starts_at": start, "ends_at": end, "layout": layout(1..=20, 3),
            "currency": "EUR", "prices": [{"amount": 1000 * i64::from(day)}],
            "waiting_room": waiting_room});
        self.shows.push(self.org.staff.post(&format!("{}/shows", self.path), body).await?.parse()?);
        Ok(())
    }

    /// Returns the path that reserves a season of these shows.
    async fn season(&self, shows: &[Show]) -> Result<String> {
        let shows = Vec::from_iter(shows.iter().map(|show| &show.id));
        let prices = ["Standard", "Floor"].map(|zone| json!({"zone": zone, "amount": 6000}));
        let season = json!({"title": "All days", "show_ids": shows, "prices": prices});
        let id = self.org.staff.post("catalog/seasons", season).await?.text("id")?;
        Ok(format!("season-tickets/{id}/reserve"))
    }

    /// Starts to exchange the booking's first ticket to the second show.
    pub(super) async fn exchange(&self, buyer: &Buyer, booking: &str) -> Result<String> {
        let body = json!({"tickets": [format!("{booking}.1")], "show_id": self.shows[1].id});
        buyer.http.post(&format!("bookings/{booking}/exchanges"), body).await?.text("id")
    }

    async fn sell(&self, quantity: u32) -> Result<Reply> {
        let places = party(&self.shows[0], quantity);
        let sale = json!({"places": places, "method": "cash", "email": ADDRESS});
        self.org.staff.keyed().post("operator/counter/sales", sale).await
    }
}

fn party(show: &Show, quantity: u32) -> Value {
    json!({"show_id": show.id, "zone": "Standard", "quantity": quantity})
}

async fn reserve(buyer: &Buyer, show: &Show, quantity: u32) -> Result<Reply> {
    buyer.http.post("bookings/reserve", party(show, quantity)).await
}

#[test]
fn guests_with_one_address_share_the_limit_of_a_show_but_not_their_orders() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({"max_per_user": 4})).await?;
        let show = &festival.shows[0];
        festival.sell(4).await?.ok()?;
        let addresses = [ADDRESS, "FAN@example.com", "Fan@Example.com"].repeat(2);
        let guests = try_join_all(addresses.iter().map(|it| app.guest_at(show, it))).await?;

        let replies = try_join_all(guests.iter().map(|guest| reserve(guest, show, 4))).await?;

        let (granted, refused): (Vec<_>, Vec<_>) =
            guests.iter().zip(replies).partition(|(_, reply)| reply.is_ok());
        assert_eq!((granted.len(), app.holds(show).await?.len()), (1, 2));
        let winner = granted[0].0;
        let order = granted[0].1.data["id"].as_str().unwrap_or_default();
        for (guest, reply) in &refused {
            assert_eq!(reply.code(), OVER_SHOW);
            assert!(guest.bookings().await?.is_empty());
            assert_eq!(guest.cancel(order).await?.status, 404);
        }
        festival.sell(4).await?.ok()?;
        reserve(&app.guest(show).await?, show, 4).await?.ok()?;
        reserve(refused[0].0, &festival.shows[1], 4).await?.ok()?;
        winner.cancel(order).await?.ok()?;
        reserve(refused[0].0, show, 4).await?.ok().map(drop)
    })
}

#[test]
fn an_open_exchange_counts_for_the_show_that_guests_share() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({"max_per_user": 1})).await?;
        let [first, second, ..] = &festival.shows[..] else { unreachable!() };
        let guest = app.guest_at(first, ADDRESS).await?;
        let booking = reserve(&guest, first, 1).await?.text("id")?;
        guest.pay(&booking).await?;
        festival.exchange(&guest, &booking).await?;
        let other = app.guest_at(second, ADDRESS).await?;
        assert_eq!(reserve(&other, second, 1).await?.code(), OVER_SHOW);
        Ok(())
    })
}

#[test]
fn guests_with_one_address_share_the_limits_and_risk_facts_of_an_organisation() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.staff.put("orgs/current", json!({"guest_checkout": true})).await?.ok()?;
        let rule = json!({"name": "Repeat", "when": "confirmed_bookings > 0", "decision": "deny"});
        let policy = json!({"limits": {"tickets_per_day": 3}, "rules": [rule]});
        org.staff.put("operator/fraud", policy).await?.ok()?;
        let first = app.guest_at(&show, ADDRESS).await?;
        first.pay(&first.reserve(party(&show, 2)).await?.id).await?;

        let second = app.guest_at(&show, ADDRESS).await?;
        assert_eq!(reserve(&second, &show, 2).await?.code(), OVER_LIMIT);
        let order = second.reserve(party(&show, 1)).await?.id;
        second.finish_payment(&second.start_payment(&order).await?, "succeed").await?;
        app.settle().await?;
        assert_eq!(second.booking(&order).await?.status, "cancelled");
        Ok(())
    })
}

#[test]
fn an_event_limits_a_buyer_on_every_way_to_its_shows() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({"max_total_per_user": 3})).await?;
        let shows = &festival.shows;
        let buyer = app.buyer().await?;
        let season = festival.season(shows).await?;
        let pair = json!({"zone": "Standard", "quantity": 2});
        assert_eq!(buyer.http.post(&season, pair).await?.code(), OVER_LIMIT);
        reserve(&buyer, &shows[0], 2).await?.ok()?;

        let journey = json!({"trips": [party(&shows[1], 1), party(&shows[2], 1)]});
        let waiting =
            json!({"show_id": shows[1].id, "zone": "Standard", "passengers": ["adult", "adult"]});
        for reply in [
            reserve(&buyer, &shows[1], 2).await?,
            buyer.http.post("journeys", journey).await?,
            buyer.http.post("waitlist", waiting).await?,
        ] {
            assert_eq!(reply.error["details"]["limit"], "max_total_per_user", "{reply:?}");
        }
        let queued = buyer.http.header("prefer", "respond-async");
        queued.post("bookings/reserve", party(&shows[1], 2)).await?.ok()?;
        app.settle().await?;
        assert_eq!((buyer.bookings().await?.len(), app.holds(&shows[1]).await?.len()), (1, 0));

        for (show, code) in [(&shows[0], "OK"), (&shows[1], OVER_LIMIT)] {
            assert_eq!(reserve(&app.guest_at(show, ADDRESS).await?, show, 2).await?.code(), code);
        }
        festival.sell(4).await?.ok().map(drop)
    })
}

#[test]
fn the_limit_of_an_event_can_be_set_kept_and_removed() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({})).await?;
        let buyer = app.buyer().await?;
        let staff = &festival.org.staff;
        let path = &festival.path;
        let shows = &festival.shows;
        reserve(&buyer, &shows[0], 2).await?.ok()?;
        assert_eq!(staff.put(path, json!({"max_total_per_user": 0})).await?.status, 400);
        for (change, limit, code) in [
            (json!({"max_total_per_user": 2}), json!(2), OVER_LIMIT),
            (json!({"venue": "Park"}), json!(2), OVER_LIMIT),
            (json!({"max_total_per_user": null}), Value::Null, "OK"),
        ] {
            staff.put(path, change).await?.ok()?;
            assert_eq!(staff.get(path).await?.data["max_total_per_user"], limit);
            assert_eq!(reserve(&buyer, &shows[1], 1).await?.code(), code);
        }
        Ok(())
    })
}

#[test]
fn a_ticket_and_its_replacement_count_once() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({"max_total_per_user": 2})).await?;
        festival.org.set_limits(json!({"tickets_per_day": 2})).await?;
        let shows = &festival.shows;
        let buyer = app.buyer().await?;
        let first = buyer.reserve(party(&shows[0], 1)).await?.id;
        buyer.pay(&first).await?;
        let exchange = festival.exchange(&buyer, &first).await?;

        let second = buyer.reserve(party(&shows[0], 1)).await?.id;
        buyer.pay(&second).await?;
        festival.exchange(&buyer, &second).await?;
        assert!(buyer.pay(&exchange).await?.is_confirmed());
        assert_eq!(reserve(&buyer, &shows[2], 1).await?.code(), OVER_LIMIT);
        Ok(())
    })
}

#[test]
fn a_late_payment_keeps_the_limits_of_the_event_and_of_the_show() -> Result<()> {
    run(async |app| {
        let by_event = Festival::open(app, json!({"max_total_per_user": 2})).await?;
        let by_show = Festival::open(app, json!({"max_per_user": 2})).await?;
        let account = app.buyer().await?;
        let show = &by_show.shows[0];
        let guests = [app.guest_at(show, ADDRESS).await?, app.guest_at(show, ADDRESS).await?];
        let cases = [
            (&account, &by_event.shows[0], &account, &by_event.shows[1]),
            (&guests[0], show, &guests[1], show),
        ];
        let mut debits = Vec::new();
        for (late, show, ..) in cases {
            let order = late.reserve(show.seats(&["1A", "1B"])).await?.id;
            let payment = late.start_payment(&order).await?;
            late.finish_payment(&payment, "delay").await?;
            debits.push((order, payment));
        }
        app.advance_to(at(0, "12:00")).await?;

        for ((late, _, other, show), (order, payment)) in cases.into_iter().zip(&debits) {
            other.pay(&other.reserve(show.seats(&["2A"])).await?.id).await?;
            late.finish_payment(payment, "succeed").await?;
            app.settle().await?;
            assert!(!late.booking(order).await?.is_confirmed());
            assert_eq!(app.database.ledger([payment]).await?.refunded, 2000);
        }
        Ok(())
    })
}

#[test]
fn a_season_needs_the_buyers_own_pass_for_each_waiting_room() -> Result<()> {
    run(async |app| {
        let mut festival = Festival::open(app, json!({})).await?;
        for (day, waiting_room) in [(4, true), (5, false), (6, true)] {
            festival.add_show(day, waiting_room).await?;
        }
        let shows = &festival.shows;
        let staff = &festival.org.staff;
        let season = festival.season(&shows[3..]).await?;
        let buyer = app.buyer().await?;
        let stranger = app.buyer().await?;
        let mut passes = Vec::new();
        for (user, show) in [(&buyer, &shows[3]), (&buyer, &shows[5]), (&stranger, &shows[5])] {
            let request = json!({"show_id": show.id, "user_id": user.id});
            passes.push(staff.post("queue/bypass", request).await?.text("queue_token")?);
        }
        let first = &passes[0];
        let last = &passes[1];
        let foreign = &passes[2];

        for (tokens, missing) in [
            (first.clone(), Some(&shows[5].id)),
            (last.clone(), Some(&shows[3].id)),
            (format!("{first},{first}"), Some(&shows[5].id)),
            (format!("{first},{foreign}"), Some(&shows[5].id)),
            (format!("{last}, {first}"), None),
        ] {
            let http = buyer.http.header("queue-token", &tokens);
            let reply = http.post(&season, json!({"seats": ["1A"]})).await?;
            assert_eq!(reply.error["details"]["show_id"], json!(missing), "{reply:?}");
            assert_eq!(reply.is_ok(), missing.is_none(), "{reply:?}");
        }
        Ok(())
    })
}

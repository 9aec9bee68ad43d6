//! Zones that a show leaves off sale.

use anyhow::Result;
use serde_json::{Value, json};

use super::Purchase;
use crate::app::clock::at;
use crate::app::http::Reply;
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run, until};

/// Row 1, which has the best seats, is `Press`.
fn layout() -> Value {
    json!({"name": "Studio", "zones": [{"name": "Press"}, {"name": "Stalls"}], "rows": [
        {"from": 1, "to": 1, "pattern": "AB", "zone": "Press"},
        {"from": 2, "to": 3, "pattern": "AB", "zone": "Stalls"},
    ]})
}

fn without_press() -> Value {
    json!([{"zone": "Press", "amount": 0, "for_sale": false}, {"zone": "Stalls", "amount": 2000}])
}

async fn add_show(app: &TestApp, org: &Org, day: u8, prices: Value) -> Result<Reply> {
    let slug = app.unique("gala");
    org.staff.post("catalog/events", json!({"slug": slug, "name": "Gala"})).await?.ok()?;
    let [start, end] = ["19:00", "21:00"].map(|time| at(day, time).to_string());
    let show = json!({"layout": layout(), "starts_at": start, "ends_at": end, "currency": "EUR",
        "prices": prices});
    org.staff.post(&format!("catalog/events/{slug}/shows"), show).await
}

fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().into_iter().flatten().map(|row| row[field].clone()).collect()
}

#[test]
fn a_forgotten_price_is_refused_and_a_zone_can_go_on_sale_later() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        for (prices, reason) in [
            (json!([{"zone": "Stalls", "amount": 2000}]), "has no price"),
            (json!([{"amount": 2000, "for_sale": false}]), "at least one zone"),
        ] {
            let refused = add_show(app, &org, 1, prices).await?;
            assert!(refused.error.to_string().contains(reason), "{refused:?}");
        }
        let show: Show = add_show(app, &org, 1, without_press()).await?.parse()?;
        let read = async |suffix| buyer.http.get(&format!("shows/{}{suffix}", show.id)).await?.ok();
        assert_eq!(read("").await?["min_price"], 2000);
        assert_eq!(column(&read("/fares").await?, "zone"), json!(["Stalls"]));
        assert_eq!(column(&read("/zones").await?, "name"), json!(["Stalls"]));
        assert_eq!(read("/availability").await?["states"], "bbffff");
        assert_eq!(read("/seats").await?["totals"]["free"], 4);
        let seating = read("/seating").await?;
        assert_eq!(
            (&seating["free"], &seating["zones"][0]["for_sale"]),
            (&json!("PA=="), &json!(false))
        );
        let trip = org.staff.get(&show.console("")).await?.ok()?;
        assert_eq!(
            (&trip["state"], &trip["zones"]),
            (&json!("on_sale"), &json!(["Stalls", "Press"]))
        );

        org.staff.put(&show.console(""), json!({"prices": [{"amount": 900}]})).await?.ok()?;
        assert_eq!(buyer.reserve(show.seats(&["1A"])).await?.amount, 900);
        Ok(())
    })
}

#[test]
fn no_way_to_obtain_seats_gets_them() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let show: Show = add_show(app, &org, 1, without_press()).await?.parse()?;
        let sold = Purchase::new(app, show.seats(&["3A"])).await?;
        let ticket = &sold.tickets[0].id;
        let after_sale = format!("bookings/{}", sold.booking.id);
        let reserved = buyer.reserve(json!({"show_id": show.id, "quantity": 3})).await?;
        assert!(reserved.seats.iter().all(|seat| !seat.starts_with('1')), "{reserved:?}");

        let best = json!({"show_id": show.id, "zone": "Press", "quantity": 1});
        let party = json!({"show_id": show.id, "zone": "Press", "passengers": ["adult"]});
        let exchange = json!({"tickets": [ticket], "show_id": show.id, "seats": ["1A"]});
        let counter = json!({"places": show.seats(&["1A"]), "method": "cash"});
        let replies = [
            buyer.http.post("bookings/reserve", show.seats(&["1A"])).await?,
            buyer.http.post("bookings/reserve", best).await?,
            buyer.change(&reserved, json!({"seats": ["1A"]})).await?,
            buyer.http.post("waitlist", party).await?,
            sold.buyer.http.post(&format!("{after_sale}/exchanges"), exchange).await?,
            (sold.buyer.http)
                .post(
                    &format!("{after_sale}/seat-changes"),
                    json!({"ticket": ticket, "seat": "1A"}),
                )
                .await?,
            org.staff.keyed().post("operator/counter/sales", counter).await?,
        ];
        for reply in replies {
            assert_eq!(reply.code(), "NOT_FOR_SALE", "{reply:?}");
        }

        let any_seat = json!({"show_id": show.id, "passengers": ["adult"]});
        let entry = buyer.http.post("waitlist", any_seat).await?.ok()?;
        assert_eq!((&entry["status"], &entry["zone"]), (&json!("waiting"), &json!("Stalls")));
        assert_eq!(app.holds(&show).await?.len(), 2);
        Ok(())
    })
}

#[test]
fn a_season_sells_only_the_zones_that_all_dates_sell() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let first: Show = add_show(app, &org, 1, json!([{"amount": 2000}])).await?.parse()?;
        let second: Show = add_show(app, &org, 2, without_press()).await?.parse()?;
        let season = json!({"title": "Winter", "show_ids": [first.id, second.id],
            "prices": [{"zone": "Stalls", "amount": 3000}]});
        let id = org.staff.post("catalog/seasons", season).await?.text("id")?;
        let path = |suffix| format!("season-tickets/{id}/{suffix}");

        let free = buyer.http.get(&path("availability")).await?.ok()?;
        assert_eq!(free["free_seats"], json!(["2A", "2B", "3A", "3B"]));
        assert_eq!(column(&free["zones"], "zone"), json!(["Stalls"]));
        let reserve =
            async |seat| buyer.http.post(&path("reserve"), json!({"seats": [seat]})).await;
        assert_eq!(reserve("1A").await?.code(), "NOT_FOR_SALE");
        assert_eq!(reserve("2A").await?.ok()?["amount"], 3000);
        Ok(())
    })
}

#[test]
fn a_zone_that_goes_off_sale_keeps_its_tickets_and_makes_no_offer() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let buyer = app.buyer().await?;
        let show: Show = add_show(app, &org, 1, json!([{"amount": 2000}])).await?.parse()?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let reserved = buyer.reserve(show.seats(&["1B"])).await?;
        Purchase::new(app, show.seats(&["2A", "2B", "3A", "3B"])).await?;
        let waiting = app.buyer().await?;
        let party = json!({"show_id": show.id, "passengers": ["adult"]});
        waiting.http.post("waitlist", party).await?.ok()?;

        org.staff.put(&show.console(""), json!({"prices": without_press()})).await?.ok()?;
        assert_eq!(buyer.pay(&reserved.id).await?.amount, 2000);
        buyer.cancel(&reserved.id).await?.ok()?;
        let entries = async || waiting.http.get("waitlist").await?.ok();
        until("the closed entry", entries, |all| all[0]["status"] == "closed").await?;
        app.settle().await?;
        assert_eq!((waiting.bookings().await?.len(), app.mail(&waiting)?.len()), (0, 1));
        assert_eq!((sold.current().await?, &*sold.new_mail()?), (sold.booking.clone(), ""));
        Ok(())
    })
}

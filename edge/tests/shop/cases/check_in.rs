//! Undoing a check-in, and the names that check-in shows.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::org::{FARE, Org, Show, prices};
use crate::app::run;

/// Returns the path that undoes this check-in.
async fn admit(org: &Org, show: &Show, code: &str) -> Result<String> {
    let admitted = org.scan(show, code).await?.ok()?;
    let [id, time] = [&admitted["ticket"]["id"], &admitted["checked_in_at"]].map(Value::as_str);
    let (id, time) = id.zip(time).context("no admission")?;
    Ok(format!("operator/check-ins/{id}?checked_in_at={time}"))
}

async fn checked_in(org: &Org) -> Result<Value> {
    Ok(org.staff.get("operator/boarding").await?.ok()?[0]["checked_in"].take())
}

#[test]
fn an_undo_can_be_retried_and_leaves_a_later_check_in() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let first = admit(&org, &show, &sold.tickets[0].code).await?;
        admit(&org, &show, &sold.tickets[1].code).await?;
        assert_eq!(Org::create(app).await?.staff.delete(&first).await?.status, 404);
        assert_eq!(sold.buyer.http.delete(&first).await?.status, 403);
        for _ in 0..2 {
            org.staff.delete(&first).await?.ok()?;
            assert_eq!(checked_in(&org).await?, 1);
        }

        let second = admit(&org, &show, &sold.tickets[0].code).await?;
        let stale = org.staff.delete(&first).await?;
        assert_eq!(stale.code(), "TICKET_USED");
        let later = stale.error["details"]["checked_in_at"].as_str();
        assert_eq!(second.rsplit('=').next(), later);
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_USED"; 2]);

        let history = format!("operator/orders/{}/history", sold.booking.id);
        let history: Vec<Value> = org.staff.get(&history).await?.parse()?;
        let undone = history.iter().filter(|entry| entry["kind"] == "check_in.undo");
        assert_eq!(Vec::from_iter(undone.map(|it| &it["details"]["seats"])), [&json!(["1A"])]);

        let unknown = format!("operator/check-ins/{}.9", sold.booking.id);
        for (time, code) in [("2020-03-01T00:00:00Z", "NOT_FOUND"), ("noon", "VALIDATION_ERROR")] {
            let reply = org.staff.delete(&format!("{unknown}?checked_in_at={time}")).await?;
            assert_eq!(reply.code(), code);
        }
        Ok(())
    })
}

#[test]
fn an_undo_restores_the_terms_of_an_unused_ticket_and_revives_no_void_one() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B", "2A"])).await?;
        let mut undo = Vec::new();
        for ticket in &sold.tickets {
            undo.push(admit(&org, &show, &ticket.code).await?);
        }
        let returns = format!("bookings/{}/returns", sold.booking.id);
        let give_back = async |nth: usize| {
            sold.buyer.http.post(&returns, json!({"tickets": [sold.tickets[nth].id]})).await
        };
        assert_eq!(give_back(0).await?.code(), "TICKET_USED");
        org.staff.delete(&undo[0]).await?.ok()?;
        app.settle().await?;
        assert_eq!((sold.refunded().await?, &*sold.new_mail()?), (0, ""));
        give_back(0).await?.ok()?;

        let used = json!({"tickets": [sold.tickets[1].id], "override_policy": true});
        org.staff.post(&format!("operator/{returns}"), used).await?.ok()?;
        assert_eq!(org.staff.delete(&undo[1]).await?.code(), "TICKET_CANCELLED");

        // A passenger that has travelled gets no refund through an undo.
        app.advance_to(at(1, "08:30")).await?;
        org.staff.delete(&undo[2]).await?.ok()?;
        assert_eq!(give_back(2).await?.code(), "FORBIDDEN");
        app.settle().await?;
        assert_eq!(sold.refunded().await?, 2 * FARE);
        assert_eq!(sold.scan(&org, &show).await?, ["TICKET_CANCELLED", "TICKET_CANCELLED", "OK"]);
        Ok(())
    })
}

#[test]
fn a_ticket_has_the_whole_names_of_its_zone_and_stops() -> Result<()> {
    const ZONE: &str = "c0a8f2de-5b1c-4f6e-9d37-8e2b41a7c905";
    const STOP: &str = "Frankfurt (Main) Flughafen Fernbahnhof";
    run(async |app| {
        let org = Org::create(app).await?;
        let trip_id = org.trip_id(app);
        let [start, end] = ["08:00", "10:00"].map(|time| at(1, time).to_string());
        let trip = json!({"trip_id": trip_id,
            "layout": {"name": "Coach", "zones": [{"name": ZONE}], "rows": [["1A"]]},
            "stops": [{"name": STOP, "departure": start}, {"name": "Coast", "arrival": end}]});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices()});
        let show: Show = app.admin.post("shows", offer).await?.parse()?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let code = &sold.tickets[0].code;

        let admitted = org.scan(&show, code).await?.ok()?;
        assert_eq!(admitted["outdated"], false);
        let refused = org.scan(&show, code).await?.error;
        for ticket in [&admitted["ticket"], &refused["details"]["ticket"]] {
            assert_eq!([&ticket["zone"], &ticket["origin"]], [ZONE, STOP]);
        }
        Ok(())
    })
}

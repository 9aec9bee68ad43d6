//! What a session from a guest's link can reach.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::buyer_limits::Festival;
use crate::app::buyer::Buyer;
use crate::app::{TestApp, run};

const MISTYPED: &str = "mistyped@example.com";
const CORRECT: &str = "correct@example.com";

/// Two paid orders of one guest with a mistyped address.
async fn two_orders(app: &TestApp, festival: &Festival) -> Result<(Buyer, String, String)> {
    let show = &festival.shows[0];
    let guest = app.guest_at(show, MISTYPED).await?;
    let first = show.seats(&["1A"]);
    let second = show.seats(&["1B"]);
    let own = guest.reserve(first).await?.id;
    let other = guest.reserve(second).await?.id;
    guest.pay(&own).await?;
    guest.pay(&other).await?;
    app.settle().await?;
    Ok((guest, own, other))
}

async fn correct(app: &TestApp, festival: &Festival, order: &str) -> Result<()> {
    let staff = &festival.org.staff;
    let path = format!("operator/orders/{order}");
    staff.post(&format!("{path}/correct"), json!({"email": CORRECT})).await?.ok()?;
    staff.post(&format!("{path}/resend"), json!({})).await?.ok()?;
    app.settle().await
}

/// Each route for users in the API's description that names a booking, order or payment by `id`.
fn routes_with_id() -> Result<Vec<(String, String)>> {
    let api: Value = serde_json::from_str(include_str!("../../../openapi.json"))?;
    let collections = ["bookings", "exchanges", "journeys", "orders", "payments"];
    let mut routes = Vec::new();
    for (path, operations) in api["paths"].as_object().context("no paths")? {
        let path = path.trim_start_matches("/api/v1/");
        let is_listed = path.split_once("/{id}").is_some_and(|(it, _)| collections.contains(&it));
        for (method, operation) in operations.as_object().context("no operations")? {
            if is_listed && operation["security"] == json!([{"token": []}]) {
                routes.push((method.clone(), path.to_owned()));
            }
        }
    }
    Ok(routes)
}

#[test]
fn a_link_reaches_no_other_order_of_its_guest() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({})).await?;
        let (guest, own, other) = two_orders(app, &festival).await?;
        let booking = guest.http.get(&format!("bookings/{other}")).await?.ok()?;
        let payment = booking["payment_id"].as_str().context("no payment")?;
        let reference = booking["order_reference"].as_str().context("no reference")?;
        correct(app, &festival, &other).await?;
        let routes = routes_with_id()?;
        assert!(routes.len() > 15, "{routes:?}");

        let opened = app.guest_from_mail(MISTYPED, &own).await?;
        for link in [opened, app.refreshed_guest(MISTYPED, &own).await?] {
            let http = &link.http;
            for (method, route) in &routes {
                let id = if route.starts_with("payments") { payment } else { other.as_str() };
                let path = route.replace("{id}", id);
                let reply = match method.as_str() {
                    "get" => http.get(&path).await?,
                    "put" => http.put(&path, json!({})).await?,
                    _ => http.post(&path, json!({})).await?,
                };
                assert_eq!(reply.code(), "NOT_FOUND", "{reply:?}");
            }
            assert_eq!(http.get(&format!("orders/{reference}")).await?.status, 404);
            assert_eq!(http.post("payments", json!({"booking_id": other})).await?.status, 404);
            assert_eq!(http.post("payments", json!([other])).await?.status, 400);
            let listed = Vec::from_iter(link.bookings().await?.into_iter().map(|it| it.id));
            assert_eq!(listed, [own.as_str()]);

            let export = http.get("auth/me/export").await?.ok()?;
            for table in ["bookings", "orders", "payments", "tickets"] {
                assert_eq!(export["records"][table].as_array().map(Vec::len), Some(1), "{table}");
            }
            let export = export.to_string();
            assert!(!export.contains(CORRECT) && !export.contains(&other), "{export}");

            for reply in [
                http.put("auth/me", json!({"phone": "+12025550100"})).await?,
                http.post("auth/me/email", json!({"email": "third@example.com"})).await?,
                http.post("auth/me/verification", json!({})).await?,
                http.post("bookings/reserve", festival.shows[0].seats(&["2A"])).await?,
            ] {
                assert_eq!(reply.code(), "ACCOUNT_REQUIRED", "{reply:?}");
            }
            http.get(&format!("shows/{}", festival.shows[0].id)).await?.ok()?;
        }

        let link = app.guest_from_mail(CORRECT, &other).await?;
        assert_eq!(link.tickets(&other).await?.len(), 1);
        assert_eq!(link.http.get(&format!("bookings/{own}")).await?.status, 404);
        link.cancel(&other).await?.ok()?;
        app.guest_from_mail(MISTYPED, &own).await?.cancel(&own).await?.ok()?;
        assert_eq!(link.http.post("auth/me/erase", json!({})).await?.code(), "CONFLICT");
        Ok(())
    })
}

#[test]
fn a_link_exchanges_and_returns_its_own_tickets() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({})).await?;
        let (_, own, _) = two_orders(app, &festival).await?;
        let link = app.guest_from_mail(MISTYPED, &own).await?;

        let exchange = festival.exchange(&link, &own).await?;
        assert_eq!(link.http.get("bookings/pending").await?.data[0]["id"], exchange);
        assert!(link.pay(&exchange).await?.is_confirmed());
        assert_eq!(link.bookings().await?.len(), 2);
        link.http.get(&format!("orders/{own}/receipts")).await?.ok()?;
        let tickets = json!({"tickets": [format!("{exchange}.1")]});
        link.http.post(&format!("bookings/{exchange}/returns"), tickets).await?.ok().map(drop)
    })
}

#[test]
fn a_correction_ends_the_sessions_and_links_from_before_it() -> Result<()> {
    run(async |app| {
        let festival = Festival::open(app, json!({})).await?;
        let (guest, own, other) = two_orders(app, &festival).await?;
        let first = app.guest_from_mail(MISTYPED, &own).await?;
        let second = app.refreshed_guest(MISTYPED, &other).await?;

        correct(app, &festival, &other).await?;

        for session in [guest, first, second] {
            assert_eq!(session.http.get(&format!("bookings/{other}")).await?.status, 401);
        }
        assert!(app.guest_from_mail(MISTYPED, &other).await.is_err());
        Ok(())
    })
}

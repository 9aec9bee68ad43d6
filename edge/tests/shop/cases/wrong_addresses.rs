//! What the owner of a mistyped address gets, and what erasure leaves in the mail directory.

use std::fs;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::gates::Gates;
use super::morning_trip;
use crate::app::clock::at;
use crate::app::http::{Http, Reply};
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run};

const MISTYPED: &str = "mistyped@example.com";
const CORRECT: &str = "correct@example.com";
const OWN_PASSWORD: &str = "the buyer's password";
const NEW_PASSWORD: &str = "a password from a reset";

async fn register(app: &TestApp, email: &str) -> Result<Http> {
    let account = json!({"email": email, "password": OWN_PASSWORD, "full_name": "Ann Buyer",
        "phone": "+12025550100"});
    Ok(app.public.bearer(&app.public.post("auth/register", account).await?.text("access_token")?))
}

async fn log_in(app: &TestApp, email: &str, password: &str) -> Result<Http> {
    let session = app.public.post("auth/login", json!({"email": email, "password": password}));
    Ok(app.public.bearer(&session.await?.text("access_token")?))
}

/// Returns the booking's id.
async fn buy(app: &TestApp, buyer: &Http, show: &Show, seat: &str) -> Result<String> {
    let id = buyer.post("bookings/reserve", show.seats(&[seat])).await?.text("id")?;
    let payment = buyer.post("payments", json!({"booking_id": id})).await?.text("id")?;
    buyer
        .post(&format!("payments/{payment}/sandbox"), json!({"outcome": "succeed"}))
        .await?
        .ok()?;
    app.settle().await?;
    Ok(id)
}

async fn code(app: &TestApp, booking: &str) -> Result<String> {
    let listed = app.admin.get(&format!("bookings/{booking}/tickets")).await?.ok()?;
    Ok(listed["tickets"][0]["code"].as_str().context("no code")?.to_owned())
}

/// What follows `prefix` in the latest message that has it, up to the end of the link.
fn link(app: &TestApp, address: &str, prefix: &str) -> Result<String> {
    let messages = app.mail_to(address)?;
    let text = messages.iter().rfind(|text| text.contains(prefix)).context("no link")?;
    let (_, rest) = text.split_once(prefix).context("no link")?;
    Ok(rest.split_whitespace().next().context("empty link")?.replace("=3D", "="))
}

fn pdf_link(app: &TestApp, address: &str, booking: &str) -> Result<String> {
    let prefix = format!("/api/v1/tickets/{booking}/pdf");
    Ok(format!("{prefix}{}", link(app, address, &prefix)?))
}

async fn reset_token(app: &TestApp, email: &str) -> Result<String> {
    app.public.post("auth/forgot-password", json!({"email": email})).await?.ok()?;
    app.settle().await?;
    Ok(link(app, email, "#/reset?token")?.trim_start_matches('=').to_owned())
}

async fn reset(caller: &Http, token: &str) -> Result<Reply> {
    caller.post("auth/reset-password", json!({"token": token, "password": NEW_PASSWORD})).await
}

async fn correct(org: &Org, order: &str, email: &str, account: bool) -> Result<Reply> {
    let body = json!({"email": email, "account": account});
    org.staff.post(&format!("operator/orders/{order}/correct"), body).await
}

async fn booking_count(buyer: &Http) -> Result<usize> {
    Ok(buyer.get("bookings").await?.parse::<Vec<Value>>()?.len())
}

#[test]
fn a_correction_ends_the_link_and_the_code_that_went_to_a_guests_wrong_address() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        org.staff.put("orgs/current", json!({"guest_checkout": true})).await?.ok()?;
        let gates = Gates::new(app, &org).await?;
        let order = buy(app, &app.guest_at(&show, MISTYPED).await?.http, &show, "1A").await?;
        let old_code = code(app, &order).await?;
        let old_link = pdf_link(app, MISTYPED, &order)?;
        correct(&org, &order, MISTYPED, false).await?.ok()?;
        assert_eq!(app.public.status(&old_link).await?, 200);

        correct(&org, &order, CORRECT, false).await?.ok()?;

        assert_eq!(app.public.get(&old_link).await?.code(), "LINK_EXPIRED");
        assert!(app.guest_from_mail(MISTYPED, &order).await.is_err());
        assert_eq!(gates.scan_on(&show, &old_code).await?, "CODE_REPLACED");
        app.settle().await?;
        assert_eq!(app.mail_to(MISTYPED)?.len(), 1);
        assert_eq!(app.public.status(&pdf_link(app, CORRECT, &order)?).await?, 200);
        let tickets = app.guest_from_mail(CORRECT, &order).await?.tickets(&order).await?;
        assert_eq!(gates.scan_on(&show, &tickets[0].code).await?, "OK");
        Ok(())
    })
}

#[test]
fn the_first_address_of_a_counter_sale_keeps_its_printed_code() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sale = json!({"places": show.seats(&["1A"]), "method": "cash"});
        let sale = org.staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
        let order = sale["booking"]["id"].as_str().context("no booking")?;
        let printed = code(app, order).await?;

        correct(&org, order, CORRECT, true).await?.ok()?;

        app.settle().await?;
        org.scan(&show, &printed).await?.ok().map(drop)
    })
}

#[test]
fn a_reset_at_an_unverified_address_gets_an_empty_account() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = register(app, MISTYPED).await?;
        let order = buy(app, &buyer, &show, "1A").await?;
        correct(&org, &order, CORRECT, false).await?.ok()?;
        let token = reset_token(app, MISTYPED).await?;
        let message = app.mail_to(MISTYPED)?.into_iter().find(|text| text.contains("#/reset"));
        assert!(!message.context("no mail")?.contains("Ann Buyer"));

        assert_eq!(reset(&app.public, &token).await?.ok()?["new_account"], true);

        let stranger = log_in(app, MISTYPED, NEW_PASSWORD).await?;
        assert_eq!(stranger.get(&format!("bookings/{order}")).await?.status, 404);
        let export = stranger.get("auth/me/export").await?.ok()?.to_string();
        for secret in ["Ann Buyer", "+12025550100", CORRECT, &order] {
            assert!(!export.contains(secret), "{export}");
        }
        assert_eq!(booking_count(&buyer).await?, 1);
        assert_eq!(booking_count(&log_in(app, MISTYPED, OWN_PASSWORD).await?).await?, 1);

        assert_eq!(correct(&org, &order, MISTYPED, true).await?.code(), "EMAIL_TAKEN");
        correct(&org, &order, CORRECT, true).await?.ok()?;
        assert_eq!(booking_count(&log_in(app, CORRECT, OWN_PASSWORD).await?).await?, 1);
        assert_eq!(booking_count(&stranger).await?, 0);
        Ok(())
    })
}

#[test]
fn a_buyer_who_is_signed_in_keeps_the_account_in_a_reset() -> Result<()> {
    run(async |app| {
        let (_, show) = morning_trip(app).await?;
        let buyer = register(app, CORRECT).await?;
        buy(app, &buyer, &show, "1A").await?;

        let token = reset_token(app, CORRECT).await?;
        assert_eq!(reset(&buyer, &token).await?.ok()?["new_account"], false);

        assert_eq!(booking_count(&log_in(app, CORRECT, NEW_PASSWORD).await?).await?, 1);
        assert!(log_in(app, CORRECT, OWN_PASSWORD).await.is_err());
        Ok(())
    })
}

#[test]
fn correcting_an_account_ends_what_went_to_its_address_for_all_its_orders() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = register(app, MISTYPED).await?;
        let orders = [buy(app, &buyer, &show, "1A").await?, buy(app, &buyer, &show, "1B").await?];
        let codes = [code(app, &orders[0]).await?, code(app, &orders[1]).await?];
        let token = reset_token(app, MISTYPED).await?;

        correct(&org, &orders[0], CORRECT, true).await?.ok()?;

        for (order, code) in orders.iter().zip(&codes) {
            assert_eq!(org.scan(&show, code).await?.code(), "CODE_REPLACED");
            assert_eq!(app.public.status(&pdf_link(app, MISTYPED, order)?).await?, 410);
        }
        assert_eq!(reset(&app.public, &token).await?.status, 400);
        assert_eq!(buyer.get("bookings").await?.status, 401);
        app.settle().await?;
        assert_eq!(app.mail_to(CORRECT)?.len(), 2);

        // Staff have this address from the buyer, who may have forgotten the password.
        reset(&app.public, &reset_token(app, CORRECT).await?).await?.ok()?;
        assert_eq!(booking_count(&log_in(app, CORRECT, NEW_PASSWORD).await?).await?, 2);
        assert_eq!(correct(&org, &orders[0], MISTYPED, true).await?.code(), "CONFLICT");
        Ok(())
    })
}

#[test]
fn only_an_admin_corrects_an_account_that_has_bought_from_several_sellers() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let (other_org, other_show) = morning_trip(app).await?;
        let buyer = register(app, MISTYPED).await?;
        let own = buy(app, &buyer, &show, "1A").await?;
        let other = buy(app, &buyer, &other_show, "1A").await?;
        let old = code(app, &other).await?;

        let order = org.staff.get(&format!("operator/orders/{own}")).await?.ok()?;
        assert_eq!(order["can_correct_account"], false);
        assert_eq!(correct(&org, &own, CORRECT, true).await?.code(), "CONFLICT");
        let path = format!("admin/users/{}/email", buyer.get("auth/me").await?.text("id")?);
        app.admin.put(&path, json!({"email": CORRECT})).await?.ok()?;

        assert_eq!(other_org.scan(&other_show, &old).await?.code(), "CODE_REPLACED");
        assert_eq!(booking_count(&log_in(app, CORRECT, OWN_PASSWORD).await?).await?, 2);
        Ok(())
    })
}

#[test]
fn a_buyers_own_correction_ends_the_codes_that_went_to_the_unverified_address() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = register(app, MISTYPED).await?;
        let order = buy(app, &buyer, &show, "1A").await?;
        let old = code(app, &order).await?;

        let change = json!({"email": CORRECT, "password": OWN_PASSWORD});
        buyer.post("auth/me/email", change).await?.ok()?;
        app.settle().await?;
        let token = link(app, CORRECT, "#/verify?token")?;
        let proof = json!({"token": token.trim_start_matches('=')});
        buyer.post("auth/me/verification/confirm", proof).await?.ok()?;
        app.settle().await?;

        assert_eq!(org.scan(&show, &old).await?.code(), "CODE_REPLACED");
        assert_eq!(app.public.status(&pdf_link(app, CORRECT, &order)?).await?, 200);
        Ok(())
    })
}

#[test]
fn erasure_deletes_the_users_messages_from_the_mail_directory() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let buyer = register(app, MISTYPED).await?;
        let order = buy(app, &buyer, &show, "1A").await?;
        // An earlier release wrote no header with the user.
        let file = app.mail_files()?.pop().context("no mail")?;
        let text = fs::read_to_string(&file)?;
        fs::write(&file, text.split_once('\n').context("no header")?.1)?;
        correct(&org, &order, CORRECT, false).await?.ok()?;
        buy(app, &register(app, "other@example.com").await?, &show, "1B").await?;
        let invitation = json!({"email": MISTYPED, "role": "analyst"});
        org.staff.post("orgs/invites", invitation).await?.ok()?;
        app.advance_to(at(3, "00:00")).await?;

        buyer.post("auth/me/erase", json!({"password": OWN_PASSWORD})).await?.ok()?;
        app.settle().await?;

        assert_eq!(app.mail_to(CORRECT)?, [""; 0]);
        assert!(!app.mail_to("other@example.com")?.is_empty());
        // The account had not verified the address, so the invitation may be another person's.
        let left = app.mail_to(MISTYPED)?;
        assert!(left.len() == 1 && !left[0].contains(&order), "{left:?}");
        Ok(())
    })
}

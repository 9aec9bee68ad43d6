//! The shop's door and an offline gate judge a ticket alike.

use anyhow::{Context as _, Result};
use jiff::{SignedDuration, Timestamp};
use seatgrid_edge_server::check_in::{Conditions, Offline};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Purchase, morning_trip};
use crate::app::clock::at;
use crate::app::http::Http;
use crate::app::org::{Org, Show, layout, prices};
use crate::app::{TestApp, run};

const PUBLIC_FILE: &str = "/.well-known/ticket-keys.json";

/// An online gate and an offline one.
pub(super) struct Gates {
    online: Http,
    public: Http,
    scans: TempDir,
}

impl Gates {
    pub(super) async fn new(app: &TestApp, org: &Org) -> Result<Self> {
        let key = org.staff.post("orgs/api-keys", json!({"name": "Gate", "scope": "check_in"}));
        let online = app.public.bearer(&key.await?.text("key")?);
        Ok(Self { online, public: app.public.clone(), scans: tempfile::tempdir()? })
    }

    /// Starts the offline gate again, with a fresh file.
    async fn offline(&self) -> Result<Offline> {
        Ok(Offline::new(&self.public.download(PUBLIC_FILE).await?, self.scans.path())?)
    }

    /// The result code, which must be the same at both gates, and so must the message.
    async fn scan_with(&self, code: &str, mut conditions: Value) -> Result<String> {
        let chosen: Conditions = serde_json::from_value(conditions.clone())?;
        let offline = self.offline().await?.check(code, &chosen)?;
        conditions["code"] = json!(code);
        let online = self.online.post("check-ins", conditions).await?;
        assert_eq!(offline.code.as_deref().unwrap_or("OK"), online.code());
        assert_eq!(offline.message.as_deref(), online.error["message"].as_str());
        Ok(online.code().to_owned())
    }

    pub(super) async fn scan(&self, code: &str) -> Result<String> {
        self.scan_with(code, json!({})).await
    }

    pub(super) async fn scan_on(&self, show: &Show, code: &str) -> Result<String> {
        self.scan_with(code, json!({"trip_id": show.trip_id})).await
    }
}

/// It takes two hours, and has room for a group with one code.
async fn trip_in_tokyo(app: &TestApp, org: &Org, departure: Timestamp) -> Result<Show> {
    let trip_id = org.trip_id(app);
    let arrival = departure + SignedDuration::from_hours(2);
    let stops = json!([{"name": "Central", "departure": departure.to_string()},
        {"name": "Coast", "arrival": arrival.to_string()}]);
    let trip = json!({"trip_id": trip_id, "layout": layout(1..=1, 120), "stops": stops});
    app.gateway.post("trips", trip).await?.ok()?;
    let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices(),
        "time_zone": "Asia/Tokyo"});
    app.admin.post("shows", offer).await?.parse()
}

#[test]
fn a_ticket_for_another_date_is_refused_unless_its_trip_was_chosen() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let show = org.show(app, at(9, "08:00")).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B", "2A"])).await?;
        let gates = Gates::new(app, &org).await?;
        let code = &sold.tickets[0].code;

        assert_eq!(gates.scan(code).await?, "WRONG_DAY");
        let by_id = format!("operator/check-ins/{}", sold.tickets[0].id);
        for (path, body) in [("operator/check-ins", json!({"code": code})), (&by_id, json!({}))] {
            let refusal = org.staff.post(path, body).await?.error;
            assert_eq!(refusal["message"], "the ticket is for Tue 10 Mar 2020, 08:00");
            assert_eq!(refusal["details"]["date"], "2020-03-10");
        }
        let strict = json!({"trip_id": show.trip_id, "today_only": true});
        assert_eq!(gates.scan_with(code, strict).await?, "WRONG_DAY");
        assert_eq!(gates.scan_on(&show, code).await?, "OK");
        assert_eq!(gates.scan(code).await?, "TICKET_USED");
        assert_eq!(gates.scan_with(&sold.tickets[1].code, json!({"any_time": true})).await?, "OK");

        app.advance_to(at(9, "00:01")).await?;
        assert_eq!(gates.scan(&sold.tickets[2].code).await?, "OK");
        Ok(())
    })
}

#[test]
fn the_date_is_that_of_the_origin() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        // It leaves at 08:00 on 3 March, local time.
        let show = trip_in_tokyo(app, &org, at(1, "23:00")).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let gates = Gates::new(app, &org).await?;

        app.advance_to(at(1, "14:50")).await?;
        assert_eq!(gates.scan(&sold.tickets[0].code).await?, "WRONG_DAY");
        app.advance_to(at(1, "15:00")).await?;
        assert_eq!(gates.scan(&sold.tickets[0].code).await?, "OK");
        Ok(())
    })
}

#[test]
fn a_ride_across_midnight_is_admitted_on_both_dates_until_it_is_over() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let show = org.show(app, at(1, "23:30")).await?;
        let whole = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let first_leg = json!({"show_id": show.id, "seats": ["2A"], "from_stop": 0, "to_stop": 1});
        let short = Purchase::new(app, first_leg).await?;
        let gates = Gates::new(app, &org).await?;

        app.advance_to(at(2, "00:40")).await?;
        assert_eq!(gates.scan(&whole.tickets[0].code).await?, "OK");
        assert_eq!(gates.scan_on(&show, &short.tickets[0].code).await?, "RIDE_ENDED");
        app.advance_to(at(2, "01:30")).await?;
        let code = &whole.tickets[1].code;
        assert_eq!(gates.scan(code).await?, "WRONG_DAY");
        assert_eq!(gates.scan_on(&show, code).await?, "RIDE_ENDED");
        assert_eq!(gates.scan_with(code, json!({"any_time": true})).await?, "OK");
        Ok(())
    })
}

#[test]
fn a_printed_code_follows_its_trip_to_another_date() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let gates = Gates::new(app, &org).await?;
        let code = &sold.tickets[0].code;
        app.advance_to(at(1, "07:00")).await?;
        assert_eq!(gates.scan(code).await?, "OK");

        let [start, middle, end] = ["08:00", "09:00", "10:00"].map(|time| at(5, time).to_string());
        let stops = json!([{"name": "Central", "departure": start},
            {"name": "Riverside", "arrival": middle, "departure": middle},
            {"name": "Coast", "arrival": end}]);
        app.gateway.post(&show.inventory("/update"), json!({"stops": stops})).await?.ok()?;
        app.settle().await?;

        assert_eq!(gates.scan(code).await?, "WRONG_DAY");
        app.advance_to(at(5, "07:00")).await?;
        assert_eq!(gates.scan(code).await?, "OK");
        assert_eq!(gates.scan(code).await?, "TICKET_USED");
        Ok(())
    })
}

#[test]
fn of_an_exchanged_and_resold_seat_only_the_new_ticket_is_admitted() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let later = org.show(app, at(2, "08:00")).await?;
        let old = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let exchange = json!({"tickets": [old.tickets[0].id], "show_id": later.id});
        let path = format!("bookings/{}/exchanges", old.booking.id);
        old.buyer.confirm(&old.buyer.http.post(&path, exchange).await?.text("id")?).await?;
        app.settle().await?;
        let new = Purchase::new(app, show.seats(&["1A"])).await?;
        let cancelled = Purchase::new(app, show.seats(&["2A"])).await?;
        app.gateway.post(&show.hold(&cancelled.booking.id, "cancel"), json!({})).await?.ok()?;
        let gates = Gates::new(app, &org).await?;
        app.advance_to(at(1, "07:00")).await?;

        assert_eq!(gates.scan(&old.tickets[0].code).await?, "TICKET_CANCELLED");
        assert_eq!(gates.scan(&cancelled.tickets[0].code).await?, "TICKET_CANCELLED");
        assert_eq!(gates.scan(&old.tickets[1].code).await?, "OK");
        assert_eq!(gates.scan(&new.tickets[0].code).await?, "OK");
        let file = app.public.download(PUBLIC_FILE).await?;
        assert!(!file.contains(&old.booking.id) && !file.contains("used"), "{file}");
        Ok(())
    })
}

#[test]
fn a_reissued_code_ends_the_old_one_and_its_links() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let gates = Gates::new(app, &org).await?;
        let id = &sold.booking.id;
        let listed = sold.buyer.http.get(&format!("bookings/{id}/tickets")).await?;
        let old_link = listed.text("pdf_url")?;
        let path = format!("operator/orders/{id}/reissue");
        let body = json!({"ticket_id": sold.tickets[0].id});
        assert_eq!(Org::create(app).await?.staff.post(&path, body.clone()).await?.status, 404);

        let mut codes = vec![sold.tickets[0].code.clone()];
        for _ in 0..2 {
            let link = org.staff.post(&path, body.clone()).await?.text("pdf_url")?;
            assert_eq!(app.public.status(&link).await?, 200);
            codes.push(sold.buyer.tickets(id).await?.remove(0).code);
        }

        assert_eq!(app.public.get(&old_link).await?.code(), "LINK_EXPIRED");
        assert_eq!(gates.scan_on(&show, &codes[0]).await?, "CODE_REPLACED");
        assert_eq!(gates.scan_on(&show, &codes[1]).await?, "CODE_REPLACED");
        assert_eq!(gates.scan_on(&show, &codes[2]).await?, "OK");
        assert_eq!(gates.scan_on(&show, &sold.tickets[1].code).await?, "OK");
        app.settle().await?;
        let address = sold.buyer.http.get("auth/me").await?.text("email")?;
        assert!(app.mail_to(&address)?.concat().contains("the code on ticket 1"));
        assert_eq!(sold.refunded().await?, 0);
        Ok(())
    })
}

#[test]
fn the_code_of_a_group_outlives_a_return_and_is_reissued_whole() -> Result<()> {
    run(async |app| {
        let org = Org::create(app).await?;
        let show = trip_in_tokyo(app, &org, at(1, "08:00")).await?;
        let places = json!({"show_id": show.id, "zone": "Floor", "quantity": 102});
        let sale = json!({"places": places, "method": "cash"});
        let sale = org.staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
        let id = sale["booking"]["id"].as_str().context("no booking")?;
        let code = async || -> Result<String> {
            let listed = app.admin.get(&format!("bookings/{id}/tickets")).await?.ok()?;
            Ok(listed["tickets"][0]["code"].as_str().context("no code")?.to_owned())
        };
        let gates = Gates::new(app, &org).await?;
        let old = code().await?;

        let first = json!({"tickets": [format!("{id}.1")]});
        org.staff.keyed().post(&format!("operator/bookings/{id}/returns"), first).await?.ok()?;
        let verdict = gates.offline().await?.check(&old, &Conditions::default())?;
        assert_eq!(verdict.code.as_deref(), Some("WRONG_DAY"));
        assert_eq!(verdict.ticket.context("no ticket")?.admits, 101);

        let any = json!({"ticket_id": format!("{id}.7")});
        org.staff.post(&format!("operator/orders/{id}/reissue"), any).await?.ok()?;
        assert_eq!(gates.scan_on(&show, &old).await?, "CODE_REPLACED");
        assert_eq!(gates.scan_on(&show, &code().await?).await?, "OK");
        Ok(())
    })
}

#[test]
fn the_key_of_a_gate_only_checks_in_and_no_other_key_does() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let sold = Purchase::new(app, show.seats(&["1A"])).await?;
        let gates = Gates::new(app, &org).await?;
        let code = &sold.tickets[0].code;

        let cancel = gates.online.post(&show.hold(&sold.booking.id, "cancel"), json!({})).await?;
        assert_eq!(cancel.code(), "FORBIDDEN");
        assert_eq!(gates.online.get(&show.inventory("/holds")).await?.code(), "FORBIDDEN");
        let refusal = app.gateway.post("check-ins", json!({"code": code})).await?.error;
        assert_eq!(refusal["message"], "this needs an API key with the scope check_in");

        let rival = Gates::new(app, &Org::create(app).await?).await?;
        let file = rival.online.download("check-ins/keys").await?;
        let verdict =
            Offline::new(&file, rival.scans.path())?.check(code, &Conditions::default())?;
        assert_eq!(verdict.code.as_deref(), Some("FOREIGN_TICKET"));
        assert_eq!(gates.scan_on(&show, code).await?, "OK");
        Ok(())
    })
}

//! A sale that is suspended keeps its waitlist, and the payments that were made in time.

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use super::{Purchase, morning_trip};
use crate::app::buyer::Buyer;
use crate::app::clock::at;
use crate::app::org::{Org, Show, layout};
use crate::app::trip_backup::TripBackup;
use crate::app::{TestApp, run, until};

#[derive(Clone, Copy, Debug)]
enum Cause {
    Draft,
    MissingPrice,
    SuspendedSeller,
}

const CAUSES: [Cause; 3] = [Cause::Draft, Cause::MissingPrice, Cause::SuspendedSeller];

/// A show with the seats 1A and 1B at 20.00, and 2A and 2B in the zone VIP at 50.00.
struct Sale<'a> {
    app: &'a TestApp,
    org: Org,
    event: String,
    show: Show,
}

fn hall(zones: &[&str]) -> Value {
    let row =
        |(zone, row): (&&str, u8)| json!({"from": row, "to": row, "pattern": "AB", "zone": zone});
    let mut names = zones.to_vec();
    names.dedup();
    json!({
        "name": "Hall",
        "zones": Vec::from_iter(names.iter().map(|name| json!({"name": name}))),
        "rows": Vec::from_iter(zones.iter().zip(1..).map(row)),
    })
}

impl<'a> Sale<'a> {
    async fn open(app: &'a TestApp) -> Result<Self> {
        let org = Org::create(app).await?;
        let slug = app.unique("gala");
        org.staff.post("catalog/events", json!({"slug": slug, "name": "Gala"})).await?.ok()?;
        let event = format!("catalog/events/{slug}");
        let [start, end] = ["18:00", "20:00"].map(|time| at(1, time).to_string());
        let body = json!({"starts_at": start, "ends_at": end, "layout": hall(&["Stalls", "VIP"]),
            "currency": "EUR", "prices": [{"amount": 2000}, {"zone": "VIP", "amount": 5000}]});
        let show = org.staff.post(&format!("{event}/shows"), body).await?.parse()?;
        Ok(Self { app, org, event, show })
    }

    /// Merges VIP into Stalls, which then needs a price.
    async fn merge_zones(&self, rows: usize) -> Result<()> {
        let update = json!({"layout": hall(&vec!["Stalls"; rows]), "force": true,
            "zone_mapping": {"VIP": "Stalls"}});
        self.app.gateway.post(&self.show.inventory("/update"), update).await?.ok()?;
        self.app.settle().await
    }

    async fn suspend(&self, cause: Cause) -> Result<()> {
        match cause {
            Cause::Draft => self.set_status("draft").await?,
            Cause::MissingPrice => self.merge_zones(2).await?,
            Cause::SuspendedSeller => self.org.suspend(self.app).await?,
        }
        assert_eq!(self.app.public.get(&format!("shows/{}", self.show.id)).await?.status, 404);
        Ok(())
    }

    async fn resume(&self, cause: Cause) -> Result<()> {
        match cause {
            Cause::Draft => self.set_status("published").await,
            Cause::MissingPrice => set_one_price(&self.org, &self.show).await,
            Cause::SuspendedSeller => self.org.lift_suspension(self.app).await,
        }
    }

    async fn set_status(&self, status: &str) -> Result<()> {
        self.org.staff.put(&self.event, json!({"status": status})).await?.ok().map(drop)
    }

    /// Returns the purchase of 1A.
    async fn sell_out(&self) -> Result<Purchase<'a>> {
        Purchase::new(self.app, self.show.seats(&["1B", "2A", "2B"])).await?;
        Purchase::new(self.app, self.show.seats(&["1A"])).await
    }

    /// Returns a waitlist whose first party has been sent an offer for 1A.
    async fn send_offer(&self, parties: usize) -> Result<Waitlist<'a>> {
        let sold = self.sell_out().await?;
        let waitlist = Waitlist::join(self.app, &self.show, parties).await?;
        sold.buyer.cancel(&sold.booking.id).await?.ok()?;
        self.app.settle().await?;
        assert_eq!(waitlist.states().await?[0], "offered");
        Ok(waitlist)
    }
}

async fn set_one_price(org: &Org, show: &Show) -> Result<()> {
    org.staff.put(&show.console(""), json!({"prices": [{"amount": 2000}]})).await?.ok().map(drop)
}

/// Single travellers, in their order.
struct Waitlist<'a> {
    app: &'a TestApp,
    parties: Vec<(Buyer, String)>,
}

impl<'a> Waitlist<'a> {
    async fn join(app: &'a TestApp, show: &Show, count: usize) -> Result<Self> {
        let mut parties = Vec::new();
        for _ in 0..count {
            let buyer = app.buyer().await?;
            let party = json!({"show_id": show.id, "passengers": ["adult"]});
            let id = buyer.http.post("waitlist", party).await?.text("id")?;
            parties.push((buyer, format!("waitlist/{id}")));
        }
        Ok(Self { app, parties })
    }

    /// Each party's position, or else its status.
    async fn states(&self) -> Result<Value> {
        let mut states = Vec::new();
        for (buyer, path) in &self.parties {
            let entry = buyer.http.get(path).await?.ok()?;
            let key = if entry["position"].is_null() { "status" } else { "position" };
            states.push(entry[key].clone());
        }
        Ok(states.into())
    }

    async fn await_states(&self, expected: Value) -> Result<()> {
        let is_settled = |states: &Value| {
            assert!(!states.to_string().contains("closed"), "{states}");
            *states == expected
        };
        until("the waitlist", async || self.states().await, is_settled).await?;
        self.app.settle().await
    }

    /// The id of the booking that the first party was offered.
    async fn first_offer(&self) -> Result<String> {
        let (buyer, path) = &self.parties[0];
        let entry = buyer.http.get(path).await?.ok()?;
        Ok(entry["offer"]["booking_id"].as_str().context("there is no offer")?.to_owned())
    }

    fn message_counts(&self) -> Result<Vec<usize>> {
        self.parties.iter().map(|(buyer, _)| Ok(self.app.mail(buyer)?.len())).collect()
    }
}

#[test]
fn the_first_party_gets_its_offer_when_the_sale_resumes() -> Result<()> {
    run(async |app| {
        for cause in CAUSES {
            let sale = Sale::open(app).await?;
            let sold = sale.sell_out().await?;
            let waitlist = Waitlist::join(app, &sale.show, 3).await?;
            sale.suspend(cause).await?;
            sold.buyer.cancel(&sold.booking.id).await?.ok()?;
            app.settle().await?;
            assert_eq!(waitlist.states().await?, json!(["waiting", 1, 2]), "{cause:?}");
            assert_eq!(waitlist.message_counts()?, [0, 0, 0], "{cause:?}");

            sale.resume(cause).await?;
            waitlist.await_states(json!(["offered", 1, 2])).await?;
            assert_eq!(waitlist.message_counts()?, [1, 0, 0], "{cause:?}");
        }
        Ok(())
    })
}

#[test]
fn the_order_and_the_seat_outlast_offers_that_expire_during_a_suspension() -> Result<()> {
    run(async |app| {
        let mut all = Vec::new();
        for cause in CAUSES {
            let sale = Sale::open(app).await?;
            let sold = sale.sell_out().await?;
            let waitlist = Waitlist::join(app, &sale.show, 3).await?;
            sale.suspend(cause).await?;
            sold.buyer.cancel(&sold.booking.id).await?.ok()?;
            all.push((cause, sale, waitlist));
        }
        app.settle().await?;
        for time in ["01:00", "02:00"] {
            let mut offers = Vec::new();
            for (_, sale, _) in &all {
                offers.push(app.holds(&sale.show).await?);
            }
            app.advance_to(at(0, time)).await?;
            for ((_, sale, waitlist), before) in all.iter().zip(offers) {
                let first = &waitlist.parties[0].0.id;
                let has_new_offer = async || {
                    let holds = app.holds(&sale.show).await?;
                    Ok(holds.iter().any(|hold| {
                        hold.buyer_id == *first
                            && before.iter().all(|it| it.hold_id != hold.hold_id)
                    }))
                };
                until("another offer", has_new_offer, |has| *has).await?;
                waitlist.await_states(json!(["waiting", 1, 2])).await?;
            }
        }
        for (cause, sale, waitlist) in &all {
            sale.resume(*cause).await?;
            let rival = app.buyer().await?.http;
            let reply = rival.post("bookings/reserve", sale.show.seats(&["1A"])).await?;
            assert_eq!(reply.code(), "SEAT_TAKEN", "{cause:?}");
            waitlist.await_states(json!(["offered", 1, 2])).await?;
            assert_eq!(waitlist.message_counts()?, [1, 0, 0], "{cause:?}");
        }
        Ok(())
    })
}

#[test]
fn a_party_keeps_its_place_if_its_offer_expires_while_it_cannot_pay() -> Result<()> {
    run(async |app| {
        let mut all = Vec::new();
        for cause in CAUSES {
            let sale = Sale::open(app).await?;
            let waitlist = sale.send_offer(3).await?;
            sale.suspend(cause).await?;
            all.push((cause, sale, waitlist));
        }
        let unsuspended = Sale::open(app).await?.send_offer(3).await?;
        app.advance_to(at(0, "00:50")).await?;
        unsuspended.await_states(json!(["offered", "offered", 1])).await?;

        for (cause, sale, waitlist) in &all {
            waitlist.await_states(json!(["waiting", 1, 2])).await?;
            sale.resume(*cause).await?;
            waitlist.await_states(json!(["offered", 1, 2])).await?;
            assert_eq!(waitlist.message_counts()?, [2, 0, 0], "{cause:?}");
            let buyer = &waitlist.parties[0].0;
            let order = waitlist.first_offer().await?;
            buyer.pay(&order).await?;
            app.settle().await?;
            let booking = buyer.booking(&order).await?;
            assert_eq!((&*booking.status, booking.amount), ("confirmed", 2000), "{cause:?}");
            assert_eq!(booking.seats, ["1A"], "{cause:?}");
        }
        Ok(())
    })
}

#[test]
fn an_offer_that_expires_in_a_suspension_waits_for_its_transfer() -> Result<()> {
    run(async |app| {
        let mut all = Vec::new();
        for outcome in ["delay", "decline"] {
            let sale = Sale::open(app).await?;
            let waitlist = sale.send_offer(1).await?;
            let buyer = &waitlist.parties[0].0;
            let payment = buyer.start_payment(&waitlist.first_offer().await?).await?;
            buyer.finish_payment(&payment, outcome).await?;
            sale.suspend(Cause::Draft).await?;
            all.push((waitlist, payment));
        }
        app.advance_to(at(0, "00:50")).await?;
        let (declined, _) = &all[1];
        declined.await_states(json!(["waiting"])).await?;

        let (delayed, payment) = &all[0];
        let buyer = &delayed.parties[0].0;
        buyer.finish_payment(payment, "succeed").await?;
        app.settle().await?;
        assert_eq!(buyer.booking(&delayed.first_offer().await?).await?.status, "confirmed");
        assert_eq!(app.database.ledger([payment]).await?.refunded, 0);
        Ok(())
    })
}

#[test]
fn a_transfer_gets_its_seat_if_the_show_is_both_moved_and_suspended() -> Result<()> {
    run(async |app| {
        let mut all = Vec::new();
        for cause in CAUSES {
            let sale = Sale::open(app).await?;
            let buyer = app.buyer().await?;
            let order = buyer.reserve(sale.show.seats(&["1A"])).await?.id;
            let payment = buyer.start_payment(&order).await?;
            buyer.finish_payment(&payment, "delay").await?;
            all.push((cause, sale, buyer, order, payment));
        }
        app.advance_to(at(0, "00:50")).await?;
        for (cause, sale, buyer, order, payment) in all {
            let times = json!({"starts_at": at(1, "19:00").to_string(),
                "ends_at": at(1, "21:00").to_string()});
            sale.org.staff.put(&sale.show.console(""), times).await?.ok()?;
            sale.suspend(cause).await?;
            buyer.finish_payment(&payment, "succeed").await?;
            app.settle().await?;
            assert_eq!(buyer.booking(&order).await?.status, "confirmed", "{cause:?}");
            assert_eq!(app.database.ledger([&payment]).await?.refunded, 0, "{cause:?}");
        }
        Ok(())
    })
}

#[test]
fn seats_that_a_swap_adds_wait_for_their_price_and_an_undo_closes_no_party() -> Result<()> {
    run(async |app| {
        let sale = Sale::open(app).await?;
        sale.sell_out().await?;
        let waitlist = Waitlist::join(app, &sale.show, 4).await?;
        let backup = TripBackup::take(app, &sale.show.trip_id).await?;
        sale.merge_zones(3).await?;
        assert_eq!(waitlist.states().await?, json!(["waiting", "waiting", 1, 2]));
        // The two offers are holds in the merged zone, so the undo needs a mapping for it.
        let (_, mapped_zones) = backup.undo().await?;
        assert_eq!(mapped_zones, ["Stalls"]);
        waitlist.await_states(json!([1, 2, 3, 4])).await?;

        sale.merge_zones(3).await?;
        set_one_price(&sale.org, &sale.show).await?;
        waitlist.await_states(json!(["offered", "offered", 1, 2])).await?;
        assert_eq!(waitlist.message_counts()?, [1, 1, 0, 0]);
        Ok(())
    })
}

#[test]
fn a_refunded_seat_of_a_zone_that_returns_without_a_price_goes_to_the_first_party() -> Result<()> {
    run(async |app| {
        let sale = Sale::open(app).await?;
        for seats in [&["1A", "1B"][..], &["2A"], &["2B"]] {
            Purchase::new(app, sale.show.seats(seats)).await?;
        }
        let waitlist = Waitlist::join(app, &sale.show, 3).await?;
        let backup = TripBackup::take(app, &sale.show.trip_id).await?;
        let swap = json!({"layout": hall(&["Stalls"]), "force": true});
        app.gateway.post(&sale.show.inventory("/update"), swap).await?.ok()?;
        app.settle().await?;
        set_one_price(&sale.org, &sale.show).await?;
        backup.restore().await?;
        app.settle().await?;
        waitlist.await_states(json!(["waiting", "waiting", 1])).await?;
        assert_eq!(waitlist.message_counts()?, [0, 0, 0]);

        set_one_price(&sale.org, &sale.show).await?;
        waitlist.await_states(json!(["offered", "offered", 1])).await
    })
}

#[test]
fn a_suspension_refuses_new_payments_and_keeps_those_that_were_made_in_time() -> Result<()> {
    run(async |app| {
        let mut all = Vec::new();
        for cause in CAUSES {
            let sale = Sale::open(app).await?;
            let buyer = app.buyer().await?;
            let order = buyer.reserve(sale.show.seats(&["1A"])).await?.id;
            let unpaid = buyer.reserve(sale.show.seats(&["1B"])).await?.id;
            let payment = buyer.start_payment(&order).await?;
            buyer.finish_payment(&payment, "delay").await?;
            sale.suspend(cause).await?;
            let refusal = buyer.http.post("payments", json!({"booking_id": unpaid})).await?;
            assert_eq!(refusal.error["message"], "the sale is suspended; try again later");
            all.push((cause, buyer, order, payment));
        }
        app.settle().await?;
        app.advance_to(at(0, "00:50")).await?;
        for (cause, buyer, order, payment) in all {
            buyer.finish_payment(&payment, "succeed").await?;
            app.settle().await?;
            assert_eq!(buyer.booking(&order).await?.status, "confirmed", "{cause:?}");
            assert_eq!(app.database.ledger([&payment]).await?.refunded, 0, "{cause:?}");
        }
        Ok(())
    })
}

#[test]
fn a_party_is_told_why_its_entry_has_ended() -> Result<()> {
    run(async |app| {
        let (org, show) = morning_trip(app).await?;
        let smaller = json!({"layout": layout(1..=1, 3)});
        app.gateway.post(&show.inventory("/update"), smaller).await?.ok()?;
        app.settle().await?;
        Purchase::new(app, show.seats(&["1A", "1B"])).await?;
        let waitlist = Waitlist::join(app, &show, 2).await?;
        let removal = waitlist.parties[0].1.replace("waitlist/", "operator/waitlist-entries/");
        org.staff.post(&format!("{removal}/remove"), json!({})).await?.ok()?;
        org.staff.post(&show.console("/cancel"), json!({})).await?.ok()?;
        app.settle().await?;

        let reasons = ["the seller has removed your entry", "the trip or show has been cancelled"];
        for ((buyer, _), reason) in waitlist.parties.iter().zip(reasons) {
            let mail = app.mail(buyer)?.concat();
            assert!(mail.contains(&format!("because {reason}")), "{mail}");
        }
        Ok(())
    })
}

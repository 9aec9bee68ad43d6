//! Single restores with their exact results.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use super::site::{self, Site};
use super::world::Action::{self, *};
use super::world::{DEARER, FREE, LATER, Stage, TODAY, World, number, text};
use super::{RESTORE_TIME, STARTS};
use crate::app::clock::at;
use crate::app::org::FARE;
use crate::app::until;

fn buy(show: usize, quantity: u32) -> Action {
    Buy { show, quantity, standing: false, until: Stage::Confirmed }
}

fn exchange(show: usize, by_staff: bool) -> Action {
    Exchange { nth: 0, show, by_staff, until: Stage::Confirmed }
}

async fn apply_all(world: &mut World<'_>, actions: &[Action]) -> Result<()> {
    for &action in actions {
        ensure!(world.apply(action).await?, "{:#?}", world.trace);
    }
    Ok(())
}

/// Restores the database after today's show. Also returns what is unresolved.
async fn lose<'a>(
    site: &'a Site<'a>,
    fee: i64,
    kept: &[Action],
    lost: &[Action],
) -> Result<(World<'a>, Vec<String>)> {
    let mut world = World::create(site, STARTS[0], fee).await?;
    apply_all(&mut world, kept).await?;
    site.back_up().await?;
    apply_all(&mut world, lost).await?;
    site.app.advance_to(at(0, RESTORE_TIME)).await?;
    Ok((world, site.restore().await?.unresolved))
}

impl World<'_> {
    /// The open issues of the organisation and the platform, sorted by kind.
    async fn issues(&self) -> Result<Vec<Value>> {
        let mut all: Vec<Value> = self.org.staff.get("operator/payment-issues").await?.parse()?;
        let platform = self.site.app.admin.header("x-organisation", "default");
        all.extend(platform.get("operator/payment-issues").await?.parse::<Vec<Value>>()?);
        all.sort_by_key(|issue| issue["kind"].to_string());
        Ok(all)
    }

    async fn assert_issues(&self, expected: &[(&str, i64)]) -> Result<()> {
        let all = self.issues().await?;
        let found = Vec::from_iter(all.iter().map(|it| (text(&it["kind"]), number(&it["amount"]))));
        assert_eq!(found, expected, "{all:#?}");
        Ok(())
    }

    /// Takes one resolution for each of [`Self::issues`], and requires a clean result.
    async fn resolve(&self, resolutions: &[&str]) -> Result<()> {
        for (issue, resolution) in self.issues().await?.iter().zip(resolutions) {
            let staff =
                self.site.app.admin.header("x-organisation", text(&issue["organisation_id"]));
            let path = format!("operator/payment-issues/{}/resolve", text(&issue["id"]));
            staff.post(&path, json!({"resolution": resolution})).await?.ok()?;
        }
        self.site.app.settle().await?;
        assert_eq!(self.site.reconcile_again().await?.unresolved, [""; 0]);
        Ok(())
    }

    fn returned_by_order(&self) -> Vec<i64> {
        self.orders().iter().map(|order| self.returned(order)).collect()
    }

    async fn bookings_on(&self, show: usize) -> Result<usize> {
        Ok(self.site.app.holds(&self.shows[show]).await?.len())
    }
}

#[test]
fn rides_that_have_taken_place_stay_paid() -> Result<()> {
    site::run(async |site| {
        let paying = Buy { show: TODAY, quantity: 1, standing: false, until: Stage::Paying };
        let lost = [exchange(TODAY, false), Finish, buy(TODAY, 1), CheckIn, buy(LATER, 2)];
        let (world, unresolved) = lose(site, 0, &[buy(TODAY, 1), paying], &lost).await?;
        assert_eq!((world.returned_by_order(), unresolved.len()), (vec![0, 0, 0, 2 * FARE], 4));
        assert_eq!(world.bookings_on(LATER).await?, 0);
        let held = ("lost_action", FARE);
        world
            .assert_issues(&[held, held, ("unknown_booking", 0), ("unknown_payment", FARE)])
            .await?;
        world.resolve(&["withhold", "withhold", "dismiss", "dismiss"]).await?;
        assert_eq!(world.returned_by_order(), [0, 0, 0, 2 * FARE]);
        Ok(())
    })
}

#[test]
fn an_exchange_that_was_paid_on_the_terminal_sends_staff_to_the_till() -> Result<()> {
    site::run(async |site| {
        let (world, unresolved) =
            lose(site, 0, &[buy(LATER, 1)], &[exchange(DEARER, true)]).await?;
        assert!(unresolved.iter().all(|line| line.contains("check the till")), "{unresolved:?}");
        world.assert_issues(&[("lost_action", FARE), ("unknown_booking", 0)]).await?;
        assert_eq!((world.returned_by_order(), world.bookings_on(DEARER).await?), (vec![0], 1));
        world.resolve(&["refund", "release"]).await?;
        assert_eq!((world.returned_by_order(), world.bookings_on(DEARER).await?), (vec![FARE], 0));
        Ok(())
    })
}

#[test]
fn sales_without_a_provider_are_unresolved_until_staff_decide() -> Result<()> {
    site::run(async |site| {
        let mut world = World::create(site, STARTS[0], 0).await?;
        site.back_up().await?;
        let sell = |show| SellAtCounter { show, method: "terminal" };
        apply_all(&mut world, &[sell(LATER), buy(FREE, 1), OpenShow, sell(FREE + 1)]).await?;
        // Another client's booking is none of the shop's business, whatever its buyer id.
        let show = &world.shows[DEARER];
        let buyer = uuid::Uuid::now_v7().to_string();
        let foreign = json!({"seats": ["1A"], "buyer_id": buyer});
        let id =
            site.app.gateway.post(&show.inventory("/holds"), foreign).await?.text("hold_id")?;
        site.app.gateway.post(&show.hold(&id, "confirm"), json!({})).await?.ok()?;

        let unresolved = site.restore().await?.unresolved;
        assert_eq!(unresolved.len(), 3, "{unresolved:#?}");
        assert!(world.orders().iter().all(|id| unresolved.concat().contains(id)));
        assert_eq!(site.app.edge.operator().await?.reconcile().await?.unresolved.len(), 3);
        world.resolve(&["release"; 3]).await?;
        for (show, left) in [(LATER, 0), (FREE, 0), (FREE + 1, 0), (DEARER, 1)] {
            assert_eq!(world.bookings_on(show).await?, left);
        }
        Ok(())
    })
}

#[test]
fn a_fee_is_not_refunded_with_a_lost_return() -> Result<()> {
    site::run(async |site| {
        // The fee takes the whole price, so no refund tells of these returns.
        let lost = [Return { nth: 0 }, buy(LATER, 2), Return { nth: 1 }];
        let (world, _) = lose(site, FARE, &[buy(LATER, 2)], &lost).await?;
        world.assert_issues(&[("lost_action", FARE), ("unknown_payment", 2 * FARE)]).await?;
        assert_eq!(world.returned_by_order(), [0, 0]);
        world.resolve(&["withhold", "dismiss"]).await
    })
}

#[test]
fn the_counter_does_not_repeat_a_lost_payout() -> Result<()> {
    site::run(async |site| {
        let sell = SellAtCounter { show: LATER, method: "cash" };
        let kept = [sell, sell, Return { nth: 0 }];
        let (mut world, _) = lose(site, 0, &kept, &[PayOut, Return { nth: 1 }, PayOut]).await?;
        world.assert_issues(&[("lost_action", FARE); 2]).await?;
        assert!(!world.apply(PayOut).await?);
        assert_eq!(world.returned_by_order(), [FARE, FARE]);
        world.resolve(&["paid", "refund"]).await?;
        assert_eq!(world.counter_debts().await?.len(), 1);
        apply_all(&mut world, &[PayOut]).await
    })
}

#[test]
fn an_invalid_payment_does_not_stop_the_others() -> Result<()> {
    site::run(async |site| {
        let mut world = World::create(site, STARTS[0], 0).await?;
        let paying = Buy { show: LATER, quantity: 1, standing: false, until: Stage::Paying };
        apply_all(&mut world, &[buy(LATER, 1), buy(LATER, 1), paying]).await?;
        site.back_up().await?;
        apply_all(&mut world, &[buy(LATER, 1), buy(LATER, 1)]).await?;
        let mut intents = Vec::new();
        let orders = world.orders();
        for id in &orders {
            intents.push(text(&world.order(id).await?["payments"][0]["transaction_id"]).to_owned());
        }
        let [disputed, garbled, unknown, _, missed] = &intents[..] else { panic!("{intents:?}") };
        let dispute = |amount| {
            json!([{"id": "a", "amount": amount, "state": "lost", "reason": "fraudulent",
                "created_at": at(0, "06:00").to_string()}])
        };
        site.provider.set(disputed, "disputes", dispute(FARE + 15))?;
        site.provider.set(garbled, "state", json!("paid"))?;
        site.provider.set(missed, "state", json!("captured"))?;

        let report = site.app.edge.operator().await?.reconcile().await?;
        site.app.settle().await?;
        assert_eq!((report.repaired.len(), report.unresolved.len()), (1, 2), "{report:#?}");
        assert_eq!(world.order(&orders[4]).await?["status"], "confirmed");
        world.assert_issues(&[("unreadable_payment", FARE); 2]).await?;

        site.provider.set(unknown, "disputes", dispute(FARE + 15))?;
        let unresolved = site.restore().await?.unresolved;
        let line = unresolved.iter().find(|line| line.starts_with(unknown)).context("no line")?;
        assert!(line.contains("disputes.amount"), "{line}");
        assert_eq!(world.returned_by_order(), [0, 0, 0, FARE, 0]);

        for id in [disputed, unknown] {
            site.provider.set(id, "disputes", dispute(FARE))?;
        }
        site.provider.set(garbled, "state", json!("captured"))?;
        site.reconcile_again().await?;
        assert_eq!(world.order(&orders[0]).await?["status"], "cancelled");
        world.assert_issues(&[("unknown_booking", 0)]).await?;
        world.resolve(&["release"]).await
    })
}

#[test]
fn a_dismissed_payment_keeps_its_places_for_good() -> Result<()> {
    site::run(async |site| {
        let mut world = World::create(site, STARTS[2], 0).await?;
        let reserve = Buy { show: TODAY, quantity: 1, standing: false, until: Stage::Reserved };
        apply_all(&mut world, &[reserve]).await?;
        site.back_up().await?;
        apply_all(&mut world, &[Finish]).await?;
        let order = world.orders().remove(0);
        let paid = world.order(&order).await?;
        site.app.advance_to(at(0, RESTORE_TIME)).await?;
        site.restore().await?;
        world.assert_issues(&[("unknown_payment", FARE)]).await?;
        world.resolve(&["dismiss"]).await?;

        let cancelled = site.app.admin.post(&format!("bookings/{order}/cancel"), json!({})).await?;
        assert_eq!((cancelled.code(), world.bookings_on(TODAY).await?), ("CONFLICT", 1));
        site.provider.set(text(&paid["payments"][0]["transaction_id"]), "is_old", json!(true))?;
        world.resolve(&[]).await
    })
}

#[test]
fn a_lost_transfer_and_a_lost_order_with_full_goodwill_are_unresolved() -> Result<()> {
    site::run(async |site| {
        let mut world = World::create(site, STARTS[0], 0).await?;
        site.back_up().await?;
        let paying = Buy { show: DEARER, quantity: 1, standing: false, until: Stage::Paying };
        apply_all(&mut world, &[buy(LATER, 1), paying]).await?;
        apply_all(&mut world, &[Goodwill { nth: 0 }; 5]).await?;
        site.app.settle().await?;
        let waiting = world.order(&world.orders()[1]).await?;
        let transfer = text(&waiting["payments"][0]["transaction_id"]);
        site.provider.set(transfer, "state", json!("processing"))?;

        let unresolved = site.restore().await?.unresolved;
        assert!(unresolved.len() == 2 && unresolved.concat().contains(transfer), "{unresolved:?}");
        world.assert_issues(&[("unknown_booking", 0)]).await?;
        assert_eq!(
            (world.returned_by_order(), world.bookings_on(LATER).await?),
            (vec![FARE, 0], 1)
        );
        Ok(())
    })
}

#[test]
fn a_guess_about_a_lost_exchange_of_a_standing_ticket_is_marked() -> Result<()> {
    site::run(async |site| {
        let world = World::create(site, STARTS[0], 0).await?;
        world.org.halve_child_fares().await?;
        let mut orders = Vec::new();
        for _ in 0..2 {
            let buyer = site.app.buyer().await?;
            let request = json!({"show_id": world.shows[LATER].id, "zone": "Floor",
                "passengers": ["adult", "child"]});
            let id = buyer.reserve(request).await?.id;
            site.pay(&buyer, &id).await?;
            orders.push((buyer, id));
        }
        let other = world.org.show(site.app, at(2, "12:00")).await?;
        site.back_up().await?;
        // One buyer exchanges the adult's ticket, and one the child's.
        for ((buyer, id), number) in orders.iter().zip(1..) {
            let body = json!({"tickets": [format!("{id}.{number}")], "show_id": other.id,
                "zone": "Floor"});
            let new =
                buyer.http.post(&format!("bookings/{id}/exchanges"), body).await?.text("id")?;
            buyer.confirm(&new).await?;
        }
        site.app.settle().await?;
        site.restore().await?;

        let lost = ("lost_action", FARE / 2);
        let unknown = ("unknown_booking", 0);
        world.assert_issues(&[lost, lost, unknown, unknown]).await?;
        for issue in &world.issues().await?[..2] {
            let detail = text(&issue["detail"]);
            assert!(detail.contains("guessed which standing tickets"), "{detail}");
            assert!(detail.contains("voided ticket 2") && detail.contains("kept ticket 1"));
        }
        for (buyer, id) in &orders {
            let tickets = buyer.tickets(id).await?;
            assert_eq!(Vec::from_iter(tickets.into_iter().map(|it| it.id)), [format!("{id}.1")]);
            let mail = site.app.mail(buyer)?.concat();
            assert!(mail.contains("so we chose: child"), "{mail}");
            assert!(!mail.contains("the operator cancelled"), "{mail}");
        }
        Ok(())
    })
}

#[test]
fn a_party_whose_paid_offer_is_lost_is_told_of_its_tickets_and_its_money() -> Result<()> {
    site::run(async |site| {
        let app = site.app;
        let world = World::create(site, STARTS[0], 0).await?;
        let show = &world.shows[LATER];
        let all = json!({"zone": "Floor", "quantity": 8, "ttl_ms": 600_000});
        let hold = app.gateway.post(&show.inventory("/holds"), all).await?.text("hold_id")?;
        let mut parties = Vec::new();
        for _ in 0..2 {
            let buyer = app.buyer().await?;
            let party = json!({"show_id": show.id, "zone": "Floor", "passengers": ["adult"]});
            let entry = buyer.http.post("waitlist", party).await?.text("id")?;
            parties.push((buyer, format!("waitlist/{entry}")));
        }
        site.back_up().await?;
        app.gateway.post(&show.hold(&hold, "release"), json!({})).await?.ok()?;
        app.settle().await?;
        let mut orders = Vec::new();
        for (buyer, entry) in &parties {
            let order = text(&buyer.http.get(entry).await?.ok()?["offer"]["booking_id"]).to_owned();
            site.pay(buyer, &order).await?;
            orders.push(order);
        }
        parties[1].0.cancel(&orders[1]).await?.ok()?;
        app.settle().await?;
        site.restore().await?;

        let expected = ["We have refunded your payment", "The booking has been cancelled"];
        for (((buyer, _), order), money) in parties.iter().zip(&orders).zip(expected) {
            let mail = async || Ok(app.mail(buyer)?.concat());
            let mail =
                until("the message", mail, |it| it.contains("They are no longer valid")).await?;
            assert!(mail.contains(money) && !mail.contains("free of charge"), "{mail}");
            assert_eq!(world.returned(order), FARE);
        }
        Ok(())
    })
}

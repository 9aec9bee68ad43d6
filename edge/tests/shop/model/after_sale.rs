//! What buyers and staff do with sold tickets.

use anyhow::{Context as _, Result, ensure};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::buyers::{self, Payment, SEATS};
use super::observation::Sale;
use super::prices::{Rule, set_rule};
use super::steps::pick;
use super::world::{IN_HALL, Skipped, World};
use crate::app::buyer::Booking;
use crate::app::http::Reply;

#[derive(Clone, Copy, Debug)]
pub(super) enum AfterSaleAction {
    SetPolicy {
        refundable: bool,
    },
    /// Makes later exchanges dearer or cheaper.
    SetPrice(Rule),
    Return(Choice),
    ChangeSeat {
        choice: Choice,
        seat: usize,
    },
    Exchange {
        choice: Choice,
        trip: usize,
        standing: bool,
        payment: Payment,
    },
    /// Completes an open exchange while its old tickets are returned.
    CompleteAndReturn {
        nth: usize,
    },
    CancelExchange {
        nth: usize,
    },
    RefundAmount {
        nth: usize,
        amount: i64,
    },
}

/// Some tickets of a confirmed booking, and the user that acts on them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Choice {
    nth: usize,
    count: usize,
    agent: Agent,
}

impl Choice {
    pub(super) const FIRST_TICKET: Self = Self { nth: 0, count: 1, agent: Agent::Buyer };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Agent {
    Buyer,
    Staff,
    OverridingStaff,
}

fn choice() -> impl Strategy<Value = Choice> {
    let agent = select(vec![Agent::Buyer, Agent::Buyer, Agent::Staff, Agent::OverridingStaff]);
    (pick(), select(vec![1, 1, 2]), agent).prop_map(|(nth, count, agent)| Choice {
        nth,
        count,
        agent,
    })
}

pub(super) fn actions() -> impl Strategy<Value = AfterSaleAction> {
    use AfterSaleAction::*;
    let exchange = |(choice, trip, standing, payment)| Exchange { choice, trip, standing, payment };
    let rule = select(vec![Rule::Surcharge, Rule::Double, Rule::Half, Rule::Unchanged]);
    prop_oneof![
        1 => any::<bool>().prop_map(|refundable| SetPolicy { refundable }),
        3 => rule.prop_map(SetPrice),
        3 => choice().prop_map(Return),
        2 => (choice(), 0..SEATS.len()).prop_map(|(choice, seat)| ChangeSeat { choice, seat }),
        8 => (choice(), 0..3_usize, any::<bool>(), buyers::payment()).prop_map(exchange),
        2 => pick().prop_map(|nth| CompleteAndReturn { nth }),
        1 => pick().prop_map(|nth| CancelExchange { nth }),
        2 => (pick(), select(vec![300, 1250])).prop_map(|(nth, amount)| RefundAmount { nth, amount }),
    ]
}

/// Consecutive actions on a paid booking, which independent draws rarely produce.
pub(super) fn sequence() -> impl Strategy<Value = [AfterSaleAction; 4]> {
    use AfterSaleAction::*;
    let price = select(vec![Rule::Surcharge, Rule::Double, Rule::Half, Rule::Free]);
    let ending = select(vec![CompleteAndReturn { nth: 0 }, CancelExchange { nth: 0 }]);
    let exchange = (choice(), 0..2_usize, any::<bool>(), buyers::payment());
    (price, 0..SEATS.len(), exchange, ending).prop_map(|(price, seat, exchange, ending)| {
        let (choice, trip, standing, payment) = exchange;
        [
            ChangeSeat { choice, seat },
            SetPrice(price),
            Exchange { choice, trip, standing, payment },
            ending,
        ]
    })
}

impl AfterSaleAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        let staff = world.org.staff.clone();
        match self {
            Self::SetPolicy { refundable } => {
                let schedules = staff.get("operator/schedules").await?.ok()?;
                let id = schedules[0]["id"].as_str().context(Skipped)?;
                let policy = json!({"refundable": refundable, "deadline_minutes": 30, "fee": 200,
                    "fee_percent": 10, "exchange_fee": 100});
                staff.put(&format!("operator/schedules/{id}/refund-policy"), policy).await?.ok()?;
            }
            Self::SetPrice(rule) => set_rule(world, rule).await?,
            Self::Return(choice) => {
                let (sale, tickets) = choice.tickets(world).await?;
                let body = json!({"tickets": tickets, "override_policy": choice.overrides()});
                choice.send(world, &sale, "returns", body).await?.ok()?;
                world.announced.lose(&sale.booking.id, tickets.len() as u32);
            }
            Self::ChangeSeat { choice, seat } => {
                let (sale, tickets) = choice.tickets(world).await?;
                let body = json!({"ticket": tickets[0], "seat": SEATS[seat]});
                choice.send(world, &sale, "seat-changes", body).await?.ok()?;
            }
            Self::Exchange { choice, trip, standing, payment } => {
                let (sale, tickets) = choice.tickets(world).await?;
                let zone = if standing { "Floor" } else { "Standard" };
                // The hall's event has one show.
                let trip = if sale.trip == IN_HALL { IN_HALL } else { trip };
                let body = json!({"tickets": tickets, "show_id": world.shows[trip].id, "zone": zone,
                    "split_seats": !standing, "override_policy": choice.overrides()});
                let new: Booking = choice.send(world, &sale, "exchanges", body).await?.parse()?;
                let has_paid_more = new.exchange.as_ref().is_some_and(|it| it.amount_due > 0);
                let is_kept = new.refund_policy == sale.booking.refund_policy;
                ensure!(is_kept || has_paid_more, "another policy in {new:?}");
                let new = world.record(sale.buyer, new)?;
                if choice.overrides() {
                    let completed = waive(world, &new).await?.parse()?;
                    return world.record(new.buyer, completed).map(drop);
                }
                if choice.agent == Agent::Staff
                    && matches!(payment, Payment::Captured | Payment::Confirmed)
                {
                    return take_cash(world, &new).await;
                }
                pay(world, &new, payment).await?;
            }
            Self::CompleteAndReturn { nth } => complete_and_return(world, nth).await?,
            Self::CancelExchange { nth } => {
                let id = open_exchange(world, nth)?.booking.id;
                staff.post(&format!("operator/exchanges/{id}/cancel"), json!({})).await?.ok()?;
            }
            Self::RefundAmount { nth, amount } => {
                let booking = world.pick(nth, Booking::is_confirmed)?.booking;
                let path = format!("operator/bookings/{}/refunds", booking.id);
                staff.keyed().post(&path, json!({"amount": amount})).await?.ok()?;
                *world.goodwill.entry(booking.order_id().to_owned()).or_default() += amount;
            }
        }
        Ok(())
    }
}

impl Choice {
    fn overrides(self) -> bool {
        self.agent == Agent::OverridingStaff
    }

    async fn tickets(self, world: &World<'_>) -> Result<(Sale, Vec<Value>)> {
        let sale = world.pick(self.nth, Booking::is_confirmed)?;
        let path = format!("bookings/{}/options", sale.booking.id);
        let options = world.buyers[sale.buyer].http.get(&path).await?.ok()?;
        let live = options["tickets"].as_array().filter(|it| !it.is_empty()).context(Skipped)?;
        let chosen = live.iter().cycle().skip(self.nth).take(self.count.min(live.len()));
        Ok((sale, chosen.map(|it| it["ticket"]["id"].clone()).collect()))
    }

    async fn send(
        self,
        world: &mut World<'_>,
        sale: &Sale,
        route: &str,
        body: Value,
    ) -> Result<Reply> {
        let path = format!("bookings/{}/{route}", sale.booking.id);
        if self.overrides() {
            world.announced.charged_back.insert(sale.booking.id.clone());
        }
        match self.agent {
            Agent::Buyer => world.buyers[sale.buyer].http.post(&path, body).await,
            _ => world.org.staff.post(&format!("operator/{path}"), body).await,
        }
    }
}

fn open_exchange(world: &World<'_>, nth: usize) -> Result<Sale> {
    world.pick(nth, |booking| booking.exchange.is_some() && booking.awaits_payment())
}

async fn waive(world: &World<'_>, new: &Sale) -> Result<Reply> {
    let path = format!("operator/exchanges/{}/complete", new.booking.id);
    let reply = world.org.staff.post(&path, json!({"settlement": "waive"})).await?;
    let done = &reply.data;
    ensure!(done["amount"] == done["exchange"]["credit"], "the waiver has left {done}");
    Ok(reply)
}

async fn take_cash(world: &mut World<'_>, new: &Sale) -> Result<()> {
    let due = new.booking.exchange.as_ref().context("no exchange")?.amount_due;
    let path = format!("operator/exchanges/{}/complete", new.booking.id);
    let done = world.org.staff.post(&path, json!({"settlement": "cash"})).await?.parse()?;
    *world.cash.taken.entry(new.booking.order_id().to_owned()).or_default() += due;
    world.record(new.buyer, done).map(drop)
}

async fn pay(world: &mut World<'_>, new: &Sale, payment: Payment) -> Result<()> {
    let buyer = world.buyers[new.buyer].clone();
    let booking = &new.booking;
    let is_due = booking.exchange.as_ref().context("no exchange")?.amount_due > 0;
    if is_due && payment != Payment::Unpaid {
        let id = buyer.start_payment(&booking.id).await?;
        world.payments.entry(booking.order_id().to_owned()).or_default().push(id.clone());
        if payment != Payment::Started {
            let outcome = if payment == Payment::Declined { "decline" } else { "succeed" };
            buyer.finish_payment(&id, outcome).await?;
        }
    }
    if payment == Payment::Confirmed || !is_due && payment == Payment::Captured {
        world.record(new.buyer, buyer.confirm(&booking.id).await?)?;
    }
    Ok(())
}

async fn complete_and_return(world: &mut World<'_>, nth: usize) -> Result<()> {
    let new = open_exchange(world, nth)?;
    let exchange = new.booking.exchange.clone().context("no exchange")?;
    let path = format!("bookings/{}/returns", exchange.from_booking_id);
    let request = world.buyers[new.buyer].http.post(&path, json!({"tickets": exchange.tickets}));
    let (completed, returned) = tokio::try_join!(waive(world, &new), request)?;
    if returned.is_ok() {
        ensure!(!completed.is_ok(), "{exchange:?} was both completed and refunded");
        world.announced.lose(&exchange.from_booking_id, exchange.tickets.len() as u32);
        return Ok(());
    }
    world.record(new.buyer, completed.parse()?).map(drop)
}

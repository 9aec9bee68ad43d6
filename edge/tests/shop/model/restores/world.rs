//! One organisation's shows and sales, and the actions on them.

use std::collections::{BTreeMap, VecDeque};

use anyhow::{Context as _, Result};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::site::Site;
use crate::app::buyer::{Booking, Buyer};
use crate::app::clock::at;
use crate::app::http::Refusal;
use crate::app::org::{FARE, Org, Show, layout};
use crate::model::world::Skipped;

/// Indexes into `World::shows`. All but the first are on day 2.
pub(super) const TODAY: usize = 0;
pub(super) const LATER: usize = 1;
pub(super) const DEARER: usize = 2;
pub(super) const FREE: usize = 3;
const PAYOUTS: &str = "operator/counter/payouts";

/// `nth` counts the confirmed bookings, and `show` the shows. Both wrap around.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// By a new account.
    Buy {
        show: usize,
        quantity: u32,
        standing: bool,
        until: Stage,
    },
    SellAtCounter {
        show: usize,
        method: &'static str,
    },
    /// Of one ticket. Staff take any surcharge on the terminal.
    Exchange {
        nth: usize,
        show: usize,
        by_staff: bool,
        until: Stage,
    },
    /// Completes the oldest purchase or exchange that has stopped early.
    Finish,
    Return {
        nth: usize,
    },
    Goodwill {
        nth: usize,
    },
    PayOut,
    /// Admits all tickets for today's show.
    CheckIn,
    OpenShow,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Stage {
    Reserved,
    Paying,
    Confirmed,
}

#[derive(Clone)]
struct Sale {
    booking: Booking,
    /// `None` if staff act for the buyer.
    buyer: Option<Buyer>,
}

pub(super) struct World<'a> {
    pub(super) site: &'a Site<'a>,
    pub(super) org: Org,
    pub(super) shows: Vec<Show>,
    /// By order id: what the counter has paid back.
    pub(super) paid_out: BTreeMap<String, i64>,
    pub(super) trace: Vec<String>,
    sales: Vec<Sale>,
    unfinished: VecDeque<Sale>,
}

impl<'a> World<'a> {
    /// Today's show lasts two hours from `start`. `fee` is kept for each returned ticket.
    pub(super) async fn create(site: &'a Site<'a>, start: &str, fee: i64) -> Result<Self> {
        let org = Org::create(site.app).await?;
        org.staff.put("operator/refund-policy", json!({"fee": fee})).await?.ok()?;
        let mut world = Self {
            site,
            org,
            shows: Vec::new(),
            paid_out: BTreeMap::new(),
            trace: vec![format!("today's show at {start}, fee {fee}")],
            sales: Vec::new(),
            unfinished: VecDeque::new(),
        };
        world.open(at(0, start), FARE).await?;
        for price in [FARE, FARE + 1000, 0] {
            world.open(at(2, "08:00"), price).await?;
        }
        Ok(world)
    }

    /// The ids of the orders, oldest first.
    pub(super) fn orders(&self) -> Vec<String> {
        let all = self.sales.iter().chain(&self.unfinished).map(|sale| &sale.booking);
        all.filter(|it| it.exchange.is_none()).map(|it| it.id.clone()).collect()
    }

    /// Returns whether it was neither skipped nor refused.
    pub(super) async fn apply(&mut self, action: Action) -> Result<bool> {
        let result = match Box::pin(self.try_apply(action)).await {
            Ok(()) => "OK".to_owned(),
            Err(error) if error.is::<Skipped>() => Skipped.to_string(),
            Err(error) => error.downcast::<Refusal>()?.to_string(),
        };
        self.trace.push(format!("{action:?}: {result}"));
        Ok(result == "OK")
    }

    async fn try_apply(&mut self, action: Action) -> Result<()> {
        let staff = self.org.staff.clone();
        match action {
            Action::Buy { show, quantity, standing, until } => {
                let buyer = self.site.app.buyer().await?;
                let zone = if standing { "Floor" } else { "Standard" };
                let request =
                    json!({"show_id": self.show(show), "zone": zone, "quantity": quantity});
                let booking = buyer.reserve(request).await?;
                self.advance(Sale { booking, buyer: Some(buyer) }, until).await
            }
            Action::SellAtCounter { show, method } => {
                let places = json!({"show_id": self.show(show), "zone": "Standard", "quantity": 2});
                let sale = json!({"places": places, "method": method});
                let mut sold = staff.keyed().post("operator/counter/sales", sale).await?.ok()?;
                let booking = serde_json::from_value(sold["booking"].take())?;
                self.sales.push(Sale { booking, buyer: None });
                Ok(())
            }
            Action::Exchange { nth, show, by_staff, until } => {
                let (old, ticket) = self.ticket(nth).await?;
                let body =
                    json!({"tickets": [ticket], "show_id": self.show(show), "zone": "Standard"});
                let buyer = old.buyer.filter(|_| !by_staff);
                let path = format!("bookings/{}/exchanges", old.booking.id);
                let reply = match &buyer {
                    Some(buyer) => buyer.http.post(&path, body).await?,
                    None => staff.post(&format!("operator/{path}"), body).await?,
                };
                self.advance(Sale { booking: reply.parse()?, buyer }, until).await
            }
            Action::Finish => {
                let sale = self.unfinished.pop_front().context(Skipped)?;
                self.advance(sale, Stage::Confirmed).await
            }
            Action::Return { nth } => {
                let (sale, ticket) = self.ticket(nth).await?;
                let path = format!("operator/bookings/{}/returns", sale.booking.id);
                staff.post(&path, json!({"tickets": [ticket]})).await?.ok().map(drop)
            }
            Action::Goodwill { nth } => {
                let path =
                    format!("operator/bookings/{}/refunds", self.ticket(nth).await?.0.booking.id);
                staff.keyed().post(&path, json!({"amount": 300})).await?.ok().map(drop)
            }
            Action::PayOut => self.pay_out().await,
            Action::CheckIn => self.check_in().await,
            Action::OpenShow => self.open(at(2, "08:00"), FARE).await,
        }
    }

    fn show(&self, index: usize) -> &str {
        &self.shows[index % self.shows.len()].id
    }

    async fn open(&mut self, start: Timestamp, price: i64) -> Result<()> {
        let app = self.site.app;
        let end = start + SignedDuration::from_hours(2);
        let stops = json!([
            {"name": "Central", "departure": start.to_string()},
            {"name": "Coast", "arrival": end.to_string()},
        ]);
        let trip_id = self.org.trip_id(app);
        let trip = json!({"trip_id": trip_id, "layout": layout(1..=6, 8), "stops": stops});
        app.gateway.post("trips", trip).await?.ok()?;
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": [{"amount": price}]});
        self.shows.push(app.admin.post("shows", offer).await?.parse()?);
        Ok(())
    }

    async fn advance(&mut self, mut sale: Sale, until: Stage) -> Result<()> {
        let Booking { id, amount, exchange, .. } = &sale.booking;
        let needs_payment = exchange.as_ref().is_none_or(|exchange| exchange.amount_due > 0);
        if let Some(buyer) = sale.buyer.as_ref().filter(|_| needs_payment)
            && (until == Stage::Confirmed || until == Stage::Paying && *amount > 0)
        {
            let payment = buyer.http.post("payments", json!({"booking_id": id})).await?.ok()?;
            if let Some(intent) = payment["transaction_id"].as_str()
                && until == Stage::Confirmed
            {
                self.site.provider.set(intent, "state", json!("captured"))?;
            }
        }
        if until != Stage::Confirmed {
            self.unfinished.push_back(sale);
            return Ok(());
        }
        sale.booking = match &sale.buyer {
            Some(buyer) => buyer.confirm(id).await?,
            None => {
                let path = format!("operator/exchanges/{id}/complete");
                self.org.staff.post(&path, json!({"settlement": "terminal"})).await?.parse()?
            }
        };
        self.sales.push(sale);
        Ok(())
    }

    /// The order as its buyer sees it, or null if the database lacks it.
    pub(super) async fn order(&self, id: &str) -> Result<Value> {
        Ok(self.site.app.admin.get(&format!("orders/{id}")).await?.data)
    }

    async fn valid_tickets(&self, sale: &Sale) -> Result<Vec<String>> {
        let order = self.order(sale.booking.order_id()).await?;
        let valid = rows(&order["tickets"]).filter(|ticket| ticket["state"] == "valid");
        let ids = valid.filter_map(|ticket| ticket["id"].as_str());
        Ok(ids.filter(|id| id.starts_with(&sale.booking.id)).map(String::from).collect())
    }

    async fn ticket(&self, nth: usize) -> Result<(Sale, String)> {
        let sale = self.sales.iter().cycle().nth(nth).context(Skipped)?;
        Ok((sale.clone(), self.valid_tickets(sale).await?.pop().context(Skipped)?))
    }

    async fn check_in(&self) -> Result<()> {
        let mut tickets = Vec::new();
        for sale in self.sales.iter().filter(|it| it.booking.trip_id == self.shows[TODAY].trip_id) {
            tickets.extend(self.valid_tickets(sale).await?);
        }
        tickets.first().context(Skipped)?;
        for id in tickets {
            self.org
                .staff
                .post(&format!("operator/check-ins/{id}"), json!({"any_time": true}))
                .await?
                .ok()?;
        }
        Ok(())
    }

    pub(super) async fn counter_debts(&self) -> Result<Vec<Value>> {
        self.org.staff.get(PAYOUTS).await?.parse()
    }

    /// Pays whatever the shop lists and allows.
    async fn pay_out(&mut self) -> Result<()> {
        let mut result = Err(anyhow::Error::msg(Skipped));
        for debt in self.counter_debts().await? {
            let order = text(&debt["order_id"]);
            let amount = number(&debt["amount"]);
            let payout = json!({"order_id": order, "amount": amount, "method": debt["method"]});
            result = self.org.staff.post(PAYOUTS, payout).await?.ok().map(drop);
            *self.paid_out.entry(order.into()).or_default() +=
                if result.is_ok() { amount } else { 0 };
        }
        result
    }

    /// What the buyer has got back, from the provider and at the counter.
    pub(super) fn returned(&self, order: &str) -> i64 {
        self.site.provider.refunded(order) + self.paid_out.get(order).unwrap_or(&0)
    }
}

pub(super) fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().expect("the field is a string")
}

pub(super) fn number(value: &Value) -> i64 {
    value.as_i64().expect("the field is an integer")
}

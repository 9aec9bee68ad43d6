//! The model's own count of a cart, and its comparison with the cluster and the edge.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use client_sdk::pb;
use serde::Deserialize;
use serde_json::{Value, json};

use super::steps::{Action, HOLD_ROUNDS, ROUND_MINUTES, TOKEN_ROUNDS};
use super::tabs::Tab;
use crate::app::{TestApp, until};

pub(super) const SKIPPED: &str = "skipped";

pub(super) struct World<'a> {
    pub(super) app: &'a TestApp,
    pub(super) trips: [Trip; 2],
    pub(super) tabs: [Tab; 2],
    pub(super) token_path: String,
    /// The first round in which the token has expired.
    pub(super) token_ends: u32,
    pub(super) max_places: u32,
    /// Added to every price.
    pub(super) surcharge: u64,
    pub(super) is_frozen: bool,
    pub(super) round: u32,
    /// By id.
    pub(super) places: BTreeMap<String, Place>,
    /// Counts everything that may have changed the cart's version.
    pub(super) changes: u32,
    pub(super) trace: Vec<(String, String)>,
}

pub(super) struct Trip {
    pub(super) id: String,
    /// Added to the row numbers.
    pub(super) offset: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) trip_id: String,
    pub(super) hold_id: String,
    pub(super) zone: String,
    pub(super) child: bool,
    /// The first round in which it has expired.
    pub(super) ends: u32,
    /// The surcharge with which it was confirmed.
    pub(super) sold_with: Option<u64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub(super) struct Cart {
    pub(super) version: u32,
    pub(super) total: u64,
    due: u64,
    pub(super) places: Vec<CartPlace>,
}

#[derive(Clone, Debug, Deserialize)]
pub(super) struct CartPlace {
    pub(super) id: String,
    pub(super) trip_id: String,
    pub(super) hold_id: String,
    pub(super) seat: Option<String>,
    pub(super) zone: String,
    pub(super) ticket_type: String,
    pub(super) price: u64,
}

impl Cart {
    pub(super) fn of(data: &Value) -> Result<Self> {
        Self::deserialize(&data["cart"]).with_context(|| format!("no cart in {data}"))
    }
}

impl Trip {
    /// Eight standard seats, two in first class, and one that is not for sale.
    pub(super) fn seat(&self, index: usize) -> String {
        let (row, letter) = if index == 10 { (4, 0) } else { (index / 4 + 1, index % 4) };
        format!("{}{}", self.offset + row, ["A", "B", "C", "D"][letter])
    }

    pub(super) fn layout(&self) -> Value {
        let zones = ["Standard", "First", "Crew"].map(|name| json!({"name": name}));
        let [first, second, third, fourth] = [1, 2, 3, 4].map(|row| self.offset + row);
        json!({
            "name": "Hall",
            "zones": [zones[0], zones[1], zones[2], {"name": "Floor", "capacity": 10}],
            "rows": [
                {"from": first, "to": second, "pattern": "ABCD", "zone": "Standard"},
                {"row": third, "pattern": "AB", "zone": "First"},
                {"row": fourth, "pattern": "A", "zone": "Crew"},
            ],
        })
    }
}

pub(super) fn zone_of(seat: &str) -> &'static str {
    match &seat[seat.len() - 2..] {
        "3A" | "3B" => "First",
        "4A" => "Crew",
        _ => "Standard",
    }
}

fn lifetime_ms(rounds: u32) -> u32 {
    (rounds * ROUND_MINUTES - ROUND_MINUTES / 2) * 60_000
}

impl<'a> World<'a> {
    pub(super) async fn create(app: &'a TestApp) -> Result<Self> {
        let trips = [(); 2].map(|()| Trip { id: app.unique("cart"), offset: 0 });
        for trip in &trips {
            let rules = json!({"default_hold_ttl_ms": lifetime_ms(HOLD_ROUNDS)});
            let body = json!({"trip_id": trip.id, "layout": trip.layout(), "rules": rules});
            app.gateway.post("trips", body).await?.ok()?;
        }
        Ok(Self {
            app,
            trips,
            tabs: [(); 2].map(|()| Tab::new(app)),
            token_path: String::new(),
            token_ends: TOKEN_ROUNDS,
            max_places: 5,
            surcharge: 0,
            is_frozen: false,
            round: 0,
            places: BTreeMap::new(),
            changes: 0,
            trace: Vec::new(),
        })
    }

    pub(super) fn terms(&self, max_places: u32, surcharge: u64) -> Value {
        let prices = json!([
            {"amount": 2000 + surcharge},
            {"zone": "First", "amount": 5000 + surcharge},
            {"zone": "Floor", "amount": 900 + surcharge},
            {"zone": "Standard", "ticket_type": "child", "amount": 1100 + surcharge},
            {"zone": "Floor", "ticket_type": "child", "amount": 300 + surcharge},
        ]);
        let trip =
            |it: &Trip| json!({"trip_id": it.id, "prices": prices, "not_for_sale": ["Crew"]});
        json!({
            "trips": self.trips.each_ref().map(trip),
            "ticket_types": [{"name": "adult"}, {"name": "child"}],
            "currency": "EUR",
            "max_places": max_places,
            "buyer_id": "ada",
            "ttl_ms": lifetime_ms(TOKEN_ROUNDS),
        })
    }

    fn price(&self, place: &Place) -> u64 {
        let amount = match (place.zone.as_str(), place.child) {
            ("First", _) => 5000,
            ("Floor", false) => 900,
            ("Floor", true) => 300,
            (_, false) => 2000,
            (_, true) => 1100,
        };
        amount + place.sold_with.unwrap_or(self.surcharge)
    }

    /// Lets holds expire without reading the cart, so that its version has not yet changed.
    pub(super) async fn begin_round(&mut self, round: u32) -> Result<()> {
        if round == 0 {
            let terms = self.terms(self.max_places, 0);
            let token = self.app.gateway.post("picker-tokens", terms).await?.ok()?;
            self.token_path = format!("picker-tokens/{}", token["id"].as_str().context("no id")?);
            for tab in 0..2 {
                self.open_tab(tab, &token).await?;
            }
        }
        let before = self.places.len();
        self.round = round;
        self.places.retain(|_, place| place.ends > round);
        self.changes += u32::from(self.places.len() < before);
        let count = async || anyhow::Ok(self.cluster_places().await?.len());
        until("the expiry of holds", count, |count| *count <= self.places.len()).await?;
        self.check_cluster().await
    }

    /// Returns the code of the action's reply.
    pub(super) async fn apply(&mut self, action: Action) -> Result<String> {
        match action {
            Action::Reload { tab } => self.reload(tab).await,
            Action::Change { tab, edit, delivery } => self.change(tab, edit, delivery).await,
            Action::SetType { tab, nth, child } => self.set_type(tab, nth, child).await,
            Action::Replace { tab, trip, seat } => self.replace(tab, trip, seat).await,
            Action::Retry { tab } => self.retry(tab).await,
            Action::Race { edit, other } => self.race(edit, other).await,
            Action::Checkout { tab } => self.checkout(tab).await,
            Action::Renew { tab, reopen, terms } => self.renew(tab, reopen, terms).await,
            Action::End => self.end().await,
            Action::Release { nth } => self.release(nth).await,
            Action::Confirm { nth } => self.confirm(nth).await,
            Action::Swap { nth, seat } => self.swap(nth, seat).await,
            Action::Reseat { trip } => self.reseat(trip).await,
        }
    }

    /// The trip, hold and seat of each place. The token is the only buyer on its trips.
    pub(super) async fn cluster_places(&self) -> Result<Vec<(String, String, Option<String>)>> {
        let mut places = Vec::new();
        for Trip { id, .. } in &self.trips {
            let request = pb::ListHoldsRequest { trip_id: id.clone(), ..Default::default() };
            for hold in self.app.cluster.list_holds_page(request).await?.holds {
                let hold_id = client_sdk::ids::HoldId::from_slice(&hold.hold_id)?.to_string();
                let count = hold.seats.len().max(hold.quantity as usize);
                let place = |at: usize| (id.clone(), hold_id.clone(), hold.seats.get(at).cloned());
                places.extend((0..count).map(place));
            }
        }
        Ok(places)
    }

    /// No hold is left without a cart, no place is lost, and the token keeps its terms.
    pub(super) async fn check_cluster(&self) -> Result<()> {
        let places = self.cluster_places().await?;
        let held =
            places.iter().map(|(_, hold, seat)| (hold, seat.as_deref().map_or("Floor", zone_of)));
        let held = sorted(held);
        let counted = sorted(self.places.values().map(|it| (&it.hold_id, it.zone.as_str())));
        ensure!(held == counted, "the cluster has {held:?}, and the model {counted:?}");
        ensure!(held.len() <= self.max_places as usize, "{held:?} exceed the limit");
        ensure!(held.iter().all(|(_, zone)| *zone != "Crew"), "a seat is not for sale");
        Ok(())
    }

    /// Whether the cart has the model's places, types and prices, and the cluster's seats.
    pub(super) async fn is_current(&self, cart: &Cart) -> Result<bool> {
        let shown =
            cart.places.iter().map(|it| (&it.id, &it.zone, it.ticket_type == "child", it.price));
        let counted = self.places.iter().map(|(id, it)| (id, &it.zone, it.child, self.price(it)));
        let seats =
            cart.places.iter().filter_map(|it| Some((it.trip_id.clone(), it.seat.clone()?)));
        let held = self.cluster_places().await?;
        let held = held.into_iter().filter_map(|(trip, _, seat)| Some((trip, seat?)));
        Ok(sorted(shown) == sorted(counted)
            && cart.total == self.places.values().map(|place| self.price(place)).sum::<u64>()
            && BTreeSet::from_iter(seats) == BTreeSet::from_iter(held))
    }

    /// The cart of a reply, which must be current.
    pub(super) async fn verified(&self, data: &Value) -> Result<Cart> {
        let cart = Cart::of(data)?;
        ensure!(self.is_current(&cart).await?, "{cart:?} is not the model's {:?}", self.places);
        let unsold = self.places.values().filter(|place| place.sold_with.is_none());
        let due: u64 = unsold.map(|place| self.price(place)).sum();
        ensure!(cart.due == due, "{due} is due for {cart:?}");
        Ok(cart)
    }
}

pub(super) fn sorted<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut items = Vec::from_iter(items);
    items.sort();
    items
}

//! A buyer looks, reserves and checks out while the trip's zones, sections and stops change.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Value, json};

use super::world::SKIPPED;
use super::{CONCURRENCY, MIN_SEEDS_FOR_COVERAGE, Results};
use crate::app::gateway_trip::{GatewayTrip, LEFT, MIDDLE, RIGHT, STOPS, seat_list, stops};
use crate::app::picker::Picker;
use crate::app::{self, TestApp};
use crate::model::shown::{self, Offer, Outcome, stop_names};

const DEFAULT_PRICE: i64 = 2000;
const EXPECTED: [(&str, &str); 6] = [
    ("Reserve", "OK"),
    ("Reserve", "NAMES_CHANGED"),
    ("Checkout", "OK"),
    ("Checkout", "CART_CHANGED"),
    ("MergeZones", "OK"),
    ("Renew", "OK"),
];

/// Each number picks one of the present seats, stops or sections.
#[derive(Clone, Copy, Debug)]
enum Step {
    Look { seat: usize, from: usize },
    Reserve,
    ReadCart,
    Checkout,
    Renew,
    RenameZone(usize),
    MergeZones(usize, usize),
    InsertSection { at: usize, new_zone: bool },
    AddStop(usize),
    RemoveStop(usize),
}

/// Purchases, with an update or new terms in some of the gaps between their steps.
fn generate(seed: u64) -> Vec<Step> {
    let nth = || 0..60_usize;
    let update = || {
        let step = prop_oneof![
            3 => nth().prop_map(Step::RenameZone),
            1 => (nth(), nth()).prop_map(|(from, to)| Step::MergeZones(from, to)),
            2 => (nth(), any::<bool>())
                .prop_map(|(at, new_zone)| Step::InsertSection { at, new_zone }),
            2 => nth().prop_map(Step::AddStop),
            1 => nth().prop_map(Step::RemoveStop),
            2 => Just(Step::Renew),
        ];
        proptest::option::weighted(0.35, step)
    };
    let purchase = (nth(), nth(), [update(), update(), update(), update()]);
    let purchase = purchase.prop_map(|(seat, from, updates)| {
        let steps = [Step::Look { seat, from }, Step::Reserve, Step::ReadCart, Step::Checkout];
        let pairs = updates.into_iter().zip(steps);
        Vec::from_iter(pairs.flat_map(|(update, step)| update.into_iter().chain([step])))
    });
    let mut runner =
        TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
    let tree = vec(purchase, 2..5).new_tree(&mut runner).expect("the strategy has no filters");
    tree.current().concat()
}

#[test]
fn random_updates_leave_a_buyer_what_was_shown() -> Result<()> {
    let seeds = crate::model::seeds()?;
    let mut results = Results::new();
    for batch in seeds.chunks(crate::model::SEEDS_PER_APP) {
        let traces: Vec<_> = app::run(async |app| {
            let runs = stream::iter(batch).map(|&seed| run(app, seed));
            runs.buffer_unordered(CONCURRENCY).try_collect().await
        })?;
        for (step, result) in traces.concat() {
            let kind = format!("{step:?}").split([' ', '(']).next().unwrap_or_default().to_owned();
            *results.entry(kind).or_default().entry(result).or_default() += 1;
        }
    }
    results.iter().for_each(|(kind, counts)| println!("{kind}: {counts:?}"));
    for (kind, result) in EXPECTED {
        let is_seen = results.get(kind).is_some_and(|counts| counts.contains_key(result));
        ensure!(is_seen || seeds.len() < MIN_SEEDS_FOR_COVERAGE, "no {kind} had {result}");
    }
    Ok(())
}

async fn run(app: &TestApp, seed: u64) -> Result<Vec<(Step, String)>> {
    let mut world = World::create(app, seed % 2 == 1).await?;
    let mut trace = Vec::new();
    for step in generate(seed) {
        let result = world.apply(step).await.with_context(|| {
            format!(
                "seed {seed} failed at {step:?} after {trace:?}\nReproduce with \
                 SEATGRID_SHOP_SEEDS={seed} cargo test --test shop random_updates"
            )
        })?;
        trace.push((step, result));
    }
    Ok(trace)
}

/// What the integrator means, in terms that no update changes.
#[derive(Default)]
struct Intent {
    /// By section. One that is not listed must not be sold.
    prices: BTreeMap<String, i64>,
    ride: Option<[String; 2]>,
}

/// The names of a trip.
struct Definition {
    /// Each with its zone.
    sections: Vec<(String, String)>,
    stops: Vec<String>,
}

impl Definition {
    /// A token's entry, and what it means. The first zone has the default price, the third is not
    /// for sale, and the others have their own.
    fn terms(&self, trip: &str, ride: Option<[String; 2]>) -> (Value, Intent) {
        let index = |name: &String| self.stops.iter().position(|stop| stop == name);
        let ride = ride.filter(|ride| ride.iter().all(|stop| index(stop).is_some()));
        let mut zones = Vec::new();
        let mut prices = vec![json!({"amount": DEFAULT_PRICE})];
        let mut banned = Vec::new();
        let mut intent = Intent { ride, ..Intent::default() };
        for (section, zone) in &self.sections {
            let known = zones.iter().position(|it| *it == zone);
            let rank = known.unwrap_or(zones.len());
            let amount = DEFAULT_PRICE + 3500 * rank as i64;
            match (known, rank) {
                (Some(_), _) | (None, 0) => {}
                (None, 2) => banned.push(zone),
                (None, _) => prices.push(json!({"zone": zone, "amount": amount})),
            }
            zones.extend(known.is_none().then_some(zone));
            intent.prices.extend((rank != 2).then(|| (section.clone(), amount)));
        }
        let [from, to] = [0, 1].map(|end| intent.ride.as_ref().and_then(|it| index(&it[end])));
        let entry = json!({"trip_id": trip, "from_stop": from, "to_stop": to, "prices": prices,
            "not_for_sale": banned});
        (entry, intent)
    }

    fn layout(&self) -> String {
        seat_list(&Vec::from_iter(self.sections.iter().map(|(name, zone)| (&**name, &**zone))))
    }

    fn zone(&self, nth: usize) -> String {
        self.sections[nth % self.sections.len()].1.clone()
    }
}

struct World<'a> {
    app: &'a TestApp,
    trip: GatewayTrip<'a>,
    picker: Picker<'a>,
    definition: Definition,
    intent: Intent,
    /// The request that Reserve would send, and what the picker shows for it.
    selection: Option<(Value, Offer)>,
    /// The cart that the buyer sees.
    cart: Value,
}

impl<'a> World<'a> {
    async fn create(app: &'a TestApp, has_ride: bool) -> Result<Self> {
        let sections = [(LEFT, "Stalls"), (RIGHT, "VIP"), (MIDDLE, "Crew")];
        let trip = GatewayTrip::open(app, &sections).await?;
        let definition = Definition {
            sections: sections.map(|(name, zone)| (name.to_owned(), zone.to_owned())).into(),
            stops: STOPS.map(str::to_owned).into(),
        };
        let ride = has_ride.then(|| [STOPS[1], STOPS[2]].map(str::to_owned));
        let (entry, intent) = definition.terms(&trip.id, ride);
        let picker = Picker::create(app, entry).await?;
        let cart = picker.cart().await?;
        Ok(Self { app, trip, picker, definition, intent, selection: None, cart })
    }

    async fn apply(&mut self, step: Step) -> Result<String> {
        let name = self.app.unique("new");
        let count = self.definition.stops.len();
        match step {
            Step::Look { seat, from } => return self.look(seat, from % (count - 1)).await,
            Step::Reserve => return self.reserve().await,
            Step::Checkout => return self.checkout().await,
            Step::Renew => return self.renew().await,
            Step::ReadCart => self.cart = self.picker.cart().await?,
            Step::RenameZone(nth) => self.map_zone(self.definition.zone(nth), name).await?,
            Step::MergeZones(from, to) => {
                self.map_zone(self.definition.zone(from), self.definition.zone(to)).await?;
            }
            Step::InsertSection { at, new_zone } => self.insert_section(at, new_zone, name).await?,
            Step::AddStop(at) => {
                self.definition.stops.insert(at % (count + 1), name);
                self.update_stops().await?;
            }
            Step::RemoveStop(_) if count == 2 => return Ok(SKIPPED.to_owned()),
            Step::RemoveStop(at) => {
                self.definition.stops.remove(at % count);
                self.update_stops().await?;
            }
        }
        Ok("OK".to_owned())
    }

    async fn map_zone(&mut self, old: String, new: String) -> Result<()> {
        for (_, zone) in self.definition.sections.iter_mut().filter(|(_, zone)| *zone == old) {
            zone.clone_from(&new);
        }
        self.trip
            .update(json!({"layout": self.definition.layout(), "zone_mapping": {old: new}}))
            .await
    }

    /// A section in an existing zone has the price of that zone.
    async fn insert_section(&mut self, at: usize, new_zone: bool, name: String) -> Result<()> {
        let sections = &mut self.definition.sections;
        let at = at % sections.len();
        let section = format!("Inserted section of the saloon {name}");
        let (neighbour, zone) = sections[at].clone();
        let names_zones = self.intent.prices.len() < sections.len()
            || self.intent.prices.values().any(|&price| price != DEFAULT_PRICE);
        let price = match new_zone {
            true => (!names_zones).then_some(DEFAULT_PRICE),
            false => self.intent.prices.get(&neighbour).copied(),
        };
        self.intent.prices.extend(price.map(|price| (section.clone(), price)));
        sections.insert(at, (section, if new_zone { name } else { zone }));
        self.trip.update(json!({"layout": self.definition.layout()})).await
    }

    async fn update_stops(&self) -> Result<()> {
        let names = Vec::from_iter(self.definition.stops.iter().map(String::as_str));
        self.trip.update(json!({"stops": stops(&names), "force": true})).await
    }

    async fn renew(&mut self) -> Result<String> {
        let (mut entry, intent) = self.definition.terms(&self.trip.id, self.intent.ride.clone());
        entry["names_id"] = self.trip.names_id().await?.into();
        let reply = self.picker.reopen(Some(entry)).await?;
        if reply.is_ok() {
            // A page that gets new terms shows their prices.
            self.intent = intent;
            self.selection = None;
        }
        Ok(reply.code().to_owned())
    }

    /// Selects a seat, and prices it as the picker does.
    async fn look(&mut self, seat: usize, from: usize) -> Result<String> {
        let own_ride = format!("from_stop={from}&to_stop={}", from + 1);
        let reply = self.picker.seating(if self.intent.ride.is_some() { "" } else { &own_ride });
        let reply = reply.await?;
        if reply.code() == "TERMS_OUTDATED" {
            return Ok(reply.code().to_owned());
        }
        let seating = reply.ok()?;
        let session = self.picker.session().await?;
        let map = self.app.gateway.get(&format!("{}/seats", self.trip.path)).await?.ok()?;
        let seat = list(&map["seats"]).cycle().nth(seat).context("no seats")?;
        let prices = || list(&session["trips"][0]["prices"]);
        let price = prices().find(|it| it["zone"] == seat["zone"]).or(prices().next());
        let offer = Offer {
            seats: vec![text(&seat["label"])?],
            stops: stop_names(&seating["stops"], [&seating["from"], &seating["to"]])?,
            price: price.and_then(|it| it["amount"].as_i64()).context("no price")?,
        };
        let request = json!({"add": [{"seat": seat["name"]}], "from_stop": seating["from"],
            "to_stop": seating["to"], "if_names": seating["names_id"]});
        self.selection = Some((request, offer));
        Ok("OK".to_owned())
    }

    async fn reserve(&mut self) -> Result<String> {
        let Some((request, offer)) = self.selection.take() else { return Ok(SKIPPED.to_owned()) };
        let reply = self.picker.change(request).await?;
        let mut outcome = Outcome::Told;
        if reply.is_ok() {
            self.cart = reply.data["cart"].clone();
            outcome = self.got(list(&self.cart["places"]).next_back().context("no place")?).await?;
        }
        shown::check(&offer, &outcome).map(|()| reply.code().to_owned())
    }

    async fn checkout(&mut self) -> Result<String> {
        let reply = self.picker.checkout(&self.cart).await?;
        if !reply.is_ok() {
            return Ok(reply.code().to_owned());
        }
        let seen = list(&self.cart["places"]);
        let charged = list(&reply.data["cart"]["places"]);
        ensure!(seen.len() == charged.len(), "saw {}, and pays for {reply:?}", self.cart);
        for (seen, charged) in seen.zip(charged) {
            let offer = Offer {
                seats: vec![text(&seen["label"])?],
                stops: [text(&seen["origin"])?, text(&seen["destination"])?],
                price: seen["price"].as_i64().context("a place without a price was sold")?,
            };
            shown::check(&offer, &self.got(charged).await?)?;
        }
        self.picker.reopen(None).await?.ok().map(|_| "OK".to_owned())
    }

    /// What the cluster holds for a place. It must also be what the integrator meant to sell.
    async fn got(&self, place: &Value) -> Result<Outcome> {
        let hold = text(&place["hold_id"])?;
        let price = place["price"].as_i64().context("no price")?;
        let got = Offer::of_hold(self.app, &self.trip.id, &hold, price).await?;
        let section = got.seats[0].split(',').next().unwrap_or_default();
        let meant = self.intent.prices.get(section);
        ensure!(meant == Some(&price), "{got:?} was meant to cost {meant:?}");
        let ride = self.intent.ride.as_ref();
        ensure!(ride.is_none_or(|ride| *ride == got.stops), "{got:?} is not the ride {ride:?}");
        Ok(Outcome::Got(got))
    }
}

fn list(value: &Value) -> std::slice::Iter<'_, Value> {
    value.as_array().map_or(&[][..], Vec::as_slice).iter()
}

fn text(value: &Value) -> Result<String> {
    value.as_str().map(str::to_owned).with_context(|| format!("{value} is not a text"))
}

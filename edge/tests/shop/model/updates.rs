//! The model test of open pages: buyers look at a trip and buy later, while its zones, sections and
//! stops change in the cluster and through the shop.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Value, json};

use super::shown::{self, Offer, Outcome};
use crate::app::buyer::Buyer;
use crate::app::gateway_trip::{self, STOPS};
use crate::app::org::{Org, Show};
use crate::app::{self, TestApp, until};

const CONCURRENCY: usize = 8;
/// A run of this many seeds must have all of `EXPECTED`.
const MIN_SEEDS_FOR_COVERAGE: usize = 30;
const EXPECTED: [&str; 4] = ["bought", "NAMES_CHANGED", "updated", "off sale"];
const DEFAULT_PRICE: i64 = 2000;
const PER_LEG: i64 = 100;

#[derive(Clone, Copy, Debug)]
enum Update {
    RenameZone(usize),
    /// Merges this section's zone into that of the next section.
    MergeZones(usize),
    InsertSection(usize),
    AddStop(usize),
    RemoveStop(usize),
}

#[derive(Clone, Copy, Debug)]
enum Route {
    Reserve,
    Queue,
    Journey,
    Counter,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Opens a page, and chooses a free seat and a ride.
    Look {
        seat: usize,
        from: usize,
    },
    Update {
        update: Update,
        through_shop: bool,
    },
    /// Submits the open page, optionally while the cluster is being updated.
    Buy(Route, Option<Update>),
}

fn generate(seed: u64) -> Vec<Step> {
    use Update::*;
    let kinds: Vec<fn(usize) -> Update> =
        vec![RenameZone, MergeZones, InsertSection, AddStop, RemoveStop];
    let update = (select(kinds), 0..4_usize).prop_map(|(kind, at)| kind(at));
    let route = select(vec![Route::Reserve, Route::Queue, Route::Journey, Route::Counter]);
    let look = (0..12_usize, 0..3_usize).prop_map(|(seat, from)| Step::Look { seat, from });
    let between = (update.clone(), proptest::bool::weighted(0.3))
        .prop_map(|(update, through_shop)| Step::Update { update, through_shop });
    let buy = (route, proptest::option::weighted(0.3, update))
        .prop_map(|(route, update)| Step::Buy(route, update));
    let visits = vec((look, vec(between, 0..2), buy), 3..6);
    let mut runner =
        TestRunner::new(Config { rng_seed: RngSeed::Fixed(seed), ..Config::default() });
    let visits = visits.new_tree(&mut runner).expect("no strategy filters").current();
    visits
        .into_iter()
        .flat_map(|(look, between, buy)| [vec![look], between, vec![buy]].concat())
        .collect()
}

#[test]
fn random_updates_leave_buyers_with_what_they_saw() -> Result<()> {
    let seeds = super::seeds()?;
    let mut results = BTreeMap::<String, u32>::new();
    for batch in seeds.chunks(super::SEEDS_PER_APP) {
        let all: Vec<Vec<String>> = app::run(async |app| {
            let runs = stream::iter(batch).map(|&seed| run(app, seed));
            runs.buffer_unordered(CONCURRENCY).try_collect().await
        })?;
        all.into_iter().flatten().for_each(|result| *results.entry(result).or_default() += 1);
    }
    println!("{results:?}");
    for result in EXPECTED {
        let is_seen = results.contains_key(result);
        ensure!(is_seen || seeds.len() < MIN_SEEDS_FOR_COVERAGE, "no step had {result}");
    }
    Ok(())
}

#[test]
fn a_page_that_sends_a_newer_names_id_breaks_the_property() -> Result<()> {
    app::run(async |app| {
        for update in [Update::AddStop(0), Update::InsertSection(0)] {
            let mut world = World::create(app).await?;
            Box::pin(world.apply(Step::Look { seat: 5, from: 1 })).await?;
            Box::pin(world.apply(Step::Update { update, through_shop: false })).await?;
            app.settle().await?;
            let present = app.gateway.get(&world.show.inventory("")).await?.text("names_id")?;
            world.page.as_mut().context("no page")?.1["if_names"] = json!(present);
            let bought = Box::pin(world.apply(Step::Buy(Route::Reserve, None))).await;
            let is_caught = bought.as_ref().is_err_and(|it| it.to_string().contains("buyer saw"));
            ensure!(is_caught, "{update:?}: {bought:?}");
        }
        Ok(())
    })
}

/// Returns the result of each step.
async fn run(app: &TestApp, seed: u64) -> Result<Vec<String>> {
    let mut world = World::create(app).await?;
    let mut trace = String::new();
    let mut results = Vec::new();
    for step in generate(seed) {
        let result = Box::pin(world.apply(step)).await.with_context(|| {
            format!(
                "seed {seed} failed:\n{trace}{step:?}\nReproduce with \
                 SEATGRID_SHOP_SEEDS={seed} cargo test --test shop random_updates"
            )
        })?;
        trace += &format!("{step:?}: {result}\n");
        results.push(result);
    }
    Ok(results)
}

/// The trip as its seller means it.
#[derive(Clone)]
struct Definition {
    /// Each with its zone.
    sections: Vec<(String, String)>,
    stops: Vec<String>,
    /// By zone, without the amount per leg. `None` once zones of different prices were merged.
    prices: BTreeMap<String, Option<i64>>,
}

impl Definition {
    fn layout(&self) -> String {
        let sections = self.sections.iter().map(|(name, zone)| (name.as_str(), zone.as_str()));
        gateway_trip::seat_list(&Vec::from_iter(sections))
    }

    fn stop_list(&self) -> Value {
        gateway_trip::stops(&Vec::from_iter(self.stops.iter().map(String::as_str)))
    }

    /// Also returns the zone mapping. `name` is new.
    fn after(&self, update: Update, name: String) -> (Self, Value) {
        let mut new = self.clone();
        let count = self.sections.len();
        let zone = |at: usize| self.sections[at % count].1.clone();
        let (from, to) = match update {
            Update::RenameZone(at) => (zone(at), name),
            Update::MergeZones(at) => (zone(at), zone(at + 1)),
            Update::InsertSection(at) => {
                new.sections.insert(at % count, (section(&name), zone(at + 1)));
                return (new, json!({}));
            }
            Update::AddStop(at) => {
                new.stops.insert(at % self.stops.len(), name);
                return (new, json!({}));
            }
            Update::RemoveStop(at) => {
                new.stops.remove(at % self.stops.len());
                return (new, json!({}));
            }
        };
        new.sections.iter_mut().filter(|it| it.1 == from).for_each(|it| it.1.clone_from(&to));
        let price = new.prices.remove(&from).flatten();
        let merged = new.prices.entry(to.clone()).or_insert(price);
        *merged = merged.filter(|own| Some(*own) == price);
        (new, json!({from: to}))
    }
}

/// A name so long that its seats are named after the section's position.
fn section(name: &str) -> String {
    format!("{name} of the saloon on the upper deck of the train")
}

struct World<'a> {
    app: &'a TestApp,
    org: Org,
    show: Show,
    buyer: Buyer,
    definition: Definition,
    /// What an open page shows, and the request that it would send.
    page: Option<(Offer, Value)>,
}

impl<'a> World<'a> {
    async fn create(app: &'a TestApp) -> Result<Self> {
        let zones =
            [("Left", "VIP", 9000), ("Right", "Stalls", DEFAULT_PRICE), ("Rear", "Quiet", 3500)];
        let definition = Definition {
            sections: zones.map(|(name, zone, _)| (section(name), zone.to_owned())).into(),
            stops: STOPS.map(str::to_owned).into(),
            prices: zones.map(|(_, zone, price)| (zone.to_owned(), Some(price))).into(),
        };
        let org = Org::create(app).await?;
        let trip_id = org.trip_id(app);
        let layout = definition.layout();
        let trip = json!({"trip_id": trip_id, "layout": layout, "stops": definition.stop_list()});
        app.gateway.post("trips", trip).await?.ok()?;
        let prices = zones.map(|(_, zone, amount)| {
            let zone = (amount != DEFAULT_PRICE).then_some(zone);
            json!({"zone": zone, "amount": amount, "per_leg": PER_LEG})
        });
        let offer = json!({"trip_id": trip_id, "currency": "EUR", "prices": prices});
        let show = app.admin.post("shows", offer).await?.parse()?;
        Ok(Self { app, org, show, buyer: app.buyer().await?, definition, page: None })
    }

    async fn apply(&mut self, step: Step) -> Result<String> {
        match step {
            Step::Look { seat, from } => {
                self.page = self.look(seat, from).await?;
                Ok(if self.page.is_some() { "looked" } else { "off sale" }.into())
            }
            Step::Update { update, through_shop } => {
                let (new, result) = self.update(Some(update), through_shop).await?;
                self.definition = new;
                Ok(result)
            }
            Step::Buy(route, update) => {
                let Some((seen, request)) = self.page.take() else { return Ok("skipped".into()) };
                let (bought, updated) =
                    tokio::try_join!(self.buy(route, request), self.update(update, false))?;
                self.definition = updated.0;
                let outcome = match &bought {
                    Ok((hold, price)) => Outcome::Got(
                        Offer::of_hold(self.app, &self.show.trip_id, hold, *price).await?,
                    ),
                    Err(_) => Outcome::Told,
                };
                shown::check(&seen, &outcome)?;
                Ok(bought.err().unwrap_or("bought".into()))
            }
        }
    }

    /// Reads as a page does. `None` if the trip is off sale.
    async fn look(&self, seat: usize, from: usize) -> Result<Option<(Offer, Value)>> {
        let app = self.app;
        let path = format!("shows/{}", self.show.id);
        let trip = app.gateway.get(&self.show.inventory("/seats")).await?.ok()?;
        let names = trip["names_id"].as_str().context("no names_id")?;
        let from = from % (self.definition.stops.len() - 1);
        let fares = format!("{path}/fares?from_stop={from}&to_stop={}&if_names={names}", from + 1);
        let fares = app.public.get(&fares).await?;
        let show = app.public.get(&path).await?;
        if fares.status == 404 || show.status == 404 {
            ensure!(self.has_merged_prices(), "the trip is off sale without a cause");
            return Ok(None);
        }
        let seats = trip["seats"].as_array().context("no seats")?.iter();
        let seat =
            seats.filter(|it| it["state"] == "free").cycle().nth(seat).context("sold out")?;
        let fare = fares.parse::<Vec<Value>>()?.into_iter().find(|it| it["zone"] == seat["zone"]);
        let price = fare.and_then(|it| it["prices"]["adult"].as_i64()).context("no fare")?;
        let meant = self.definition.prices[seat["zone"].as_str().unwrap_or_default()];
        ensure!(
            meant.is_none_or(|it| it + PER_LEG == price),
            "{seat} costs {price}, not {meant:?}"
        );
        let stops = shown::stop_names(&trip["stops"], [&json!(from), &json!(from + 1)])?;
        let label = seat["label"].as_str().context("no label")?.to_owned();
        let request = json!({"show_id": self.show.id, "seats": [seat["name"]], "from_stop": from,
            "to_stop": from + 1, "if_names": names});
        Ok(Some((Offer { seats: vec![label], stops, price }, request)))
    }

    fn has_merged_prices(&self) -> bool {
        self.definition.prices.values().any(Option::is_none)
    }

    /// Returns the definition afterwards, and the result.
    async fn update(
        &self,
        update: Option<Update>,
        through_shop: bool,
    ) -> Result<(Definition, String)> {
        let old = &self.definition;
        let staff = &self.org.staff;
        let Some(update) = update else { return Ok((old.clone(), "skipped".into())) };
        let (new, zone_mapping) = old.after(update, self.app.unique("New"));
        let reply = if new.stops.len() < 2 {
            return Ok((old.clone(), "skipped".into()));
        } else if new.stops != old.stops {
            let change = json!({"stops": new.stop_list()});
            match through_shop {
                true => staff.put(&self.show.console(""), change).await?,
                false => self.app.gateway.post(&self.show.inventory("/update"), change).await?,
            }
        } else if through_shop {
            let bus = json!({"plate": self.app.unique("B"), "layout": new.layout()});
            let bus = staff.post("operator/buses", bus).await?.text("id")?;
            let swap = json!({"bus_id": bus, "zone_mapping": zone_mapping});
            staff.post(&self.show.console("/vehicle"), swap).await?
        } else {
            let change =
                json!({"layout": new.layout(), "zone_mapping": zone_mapping, "keep_seats": true});
            self.app.gateway.post(&self.show.inventory("/update"), change).await?
        };
        Ok(if reply.is_ok() { (new, "updated".into()) } else { (old.clone(), reply.code().into()) })
    }

    /// Returns the hold and its price, or the code of the refusal.
    async fn buy(&self, route: Route, request: Value) -> Result<Result<(String, i64), String>> {
        let http = &self.buyer.http;
        let reply = match route {
            Route::Reserve => http.post("bookings/reserve", request).await?,
            Route::Queue => {
                http.header("prefer", "respond-async").post("bookings/reserve", request).await?
            }
            Route::Journey => http.post("journeys", json!({"trips": [request]})).await?,
            Route::Counter => {
                let sale = json!({"places": request, "method": "cash"});
                self.org.staff.keyed().post("operator/counter/sales", sale).await?
            }
        };
        if !reply.is_ok() {
            return Ok(Err(reply.code().into()));
        }
        let mut data = reply.data;
        if let Some(url) = data["status_url"].as_str().map(|it| it.replace("/api/v1/", "")) {
            let read = async || http.get(&url).await?.ok();
            data = until("the queued request", read, |it| it["status"] != "queued").await?;
        }
        if let Some(code) = data["error"]["code"].as_str() {
            return Ok(Err(code.into()));
        }
        let booking = data.get("booking").or(data["bookings"].get(0)).unwrap_or(&data);
        let hold = booking["hold_id"].as_str();
        let price = booking["amount"].as_i64();
        let (hold, price) = hold.zip(price).with_context(|| format!("no booking in {data}"))?;
        Ok(Ok((hold.to_owned(), price)))
    }
}

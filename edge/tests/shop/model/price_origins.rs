//! Each sale's price was set for its zone, or for all zones by a seller who has given that zone no
//! price of its own.
//!
//! A seller sets prices, fare tables, classes and rules at random, while updates change the trip's
//! zones and stops. Every amount is used once, so the price of a sale tells who it was meant for.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, bail, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::app::buyer::Buyer;
use crate::app::clock::date;
use crate::app::org::{Org, Show};
use crate::app::{TestApp, run};

const STEPS: usize = 9;
const MAX_DEFAULT_SEEDS: usize = 6;
/// Every amount is a multiple of this, so the rest of a price is the surcharge.
const UNIT: i64 = 100;
const SURCHARGE: i64 = 7;
/// The zone of each row. A fare table can name these, because the vehicle has them.
const FIRST_ROWS: [usize; 5] = [0, 0, 1, 1, 2];

#[derive(Default)]
struct Zone {
    name: String,
    /// The zones that were merged into it. Their fare classes follow them.
    absorbed: BTreeSet<usize>,
    /// Its entry in the trip's prices.
    amount: Option<i64>,
    is_in_table: bool,
    /// An update has made it from the seats of a dearer zone, and staff have set no prices since.
    needs_price: bool,
}

struct Seller<'a> {
    app: &'a TestApp,
    org: Org,
    buyer: Buyer,
    show: Show,
    route: Value,
    seed: u64,
    draws: u64,
    zones: Vec<Zone>,
    rows: Vec<usize>,
    /// Each stop's name, with a number that outlasts it.
    stops: Vec<(String, usize)>,
    default: Option<i64>,
    /// The zone that each amount was set for. `None` is all zones.
    origins: BTreeMap<i64, Option<usize>>,
    surcharged_stop: Option<usize>,
    fails_for_seniors: bool,
    log: Vec<String>,
}

impl<'a> Seller<'a> {
    async fn open(app: &'a TestApp, seed: u64) -> Result<Self> {
        let org = Org::create(app).await?;
        let stops = (0..3).map(|n| json!({"name": format!("Stop {n}"), "minutes": n * 300}));
        let route = json!({"name": "Line", "stops": Value::from_iter(stops)});
        let route = org.staff.post("operator/routes", route).await?.ok()?;
        let zone = |n| Zone { name: format!("Zone {n}"), ..Zone::default() };
        let mut seller = Self {
            app,
            org,
            buyer: app.buyer().await?,
            show: Show::default(),
            route,
            seed,
            draws: 0,
            zones: (0..3).map(zone).collect(),
            rows: FIRST_ROWS.to_vec(),
            stops: (0..3).map(|n| (format!("Stop {n}"), n)).collect(),
            default: None,
            origins: BTreeMap::new(),
            surcharged_stop: None,
            fails_for_seniors: false,
            log: Vec::new(),
        };
        let bus = json!({"plate": "B 1", "layout": seller.layout()});
        let bus = seller.org.staff.post("operator/buses", bus).await?.text("id")?;
        let prices = seller.draw_prices();
        let trip = json!({"route_id": seller.route["id"], "bus_id": bus, "date": date(1),
            "departure": "08:00", "prices": prices});
        seller.log.push(trip.to_string());
        seller.show = seller.org.staff.post("catalog/trips", trip).await?.parse()?;
        Ok(seller)
    }

    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        (xxh3_64_with_seed(&self.draws.to_le_bytes(), self.seed) % bound as u64) as usize
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn amount(&mut self, zone: Option<usize>) -> i64 {
        loop {
            let amount = (10 + self.below(9000) as i64) * UNIT;
            if let Entry::Vacant(unused) = self.origins.entry(amount) {
                unused.insert(zone);
                return amount;
            }
        }
    }

    fn present_zones(&self) -> BTreeSet<usize> {
        self.rows.iter().copied().collect()
    }

    fn any_zone(&mut self) -> usize {
        let row = self.below(self.rows.len());
        self.rows[row]
    }

    fn layout(&self) -> Value {
        let zones = self.present_zones().into_iter().map(|it| json!({"name": self.zones[it].name}));
        let row = |(row, &zone): (u32, &usize)| json!({"row": row, "pattern": "AB", "zone": self.zones[zone].name});
        let rows = Value::from_iter((1..).zip(&self.rows).map(row));
        json!({"name": "Coach", "zones": Value::from_iter(zones), "rows": rows})
    }

    fn draw_prices(&mut self) -> Value {
        let has_default = self.chance(80);
        self.default = has_default.then(|| self.amount(None));
        // This is what a seller enters whose fares are all in the table.
        if has_default && self.zones.iter().any(|zone| zone.is_in_table) && self.chance(30) {
            self.default = Some(0);
        }
        let mut prices = Vec::from_iter(self.default.map(|amount| json!({"amount": amount})));
        for zone in self.present_zones() {
            let amount = (!has_default || self.chance(40)).then(|| self.amount(Some(zone)));
            let zone = &mut self.zones[zone];
            zone.amount = amount;
            zone.needs_price = false;
            prices.extend(amount.map(|amount| json!({"zone": zone.name, "amount": amount})));
        }
        prices.into()
    }

    async fn put(&mut self, path: &str, body: Value) -> Result<()> {
        self.log.push(format!("{path} {body}"));
        self.org.staff.put(path, body).await?.ok().map(drop)
    }

    async fn update(&mut self, update: Value) -> Result<()> {
        self.log.push(format!("update {update}"));
        self.app.gateway.post(&self.show.inventory("/update"), update).await?.ok()?;
        self.app.settle().await
    }

    async fn step(&mut self) -> Result<()> {
        let trip = self.org.staff.get(&self.show.console("")).await?.ok()?;
        let choice = if trip["state"] == "unpriced" { 0 } else { self.below(12) };
        match choice {
            0 => {
                let edit = json!({"prices": self.draw_prices(), "use_fare_table": true});
                self.put(&self.show.console(""), edit).await
            }
            1..=3 => self.set_table().await,
            4 | 5 => self.add_class().await,
            6 | 7 => self.set_rules().await,
            8 | 9 => self.change_zones().await,
            _ => self.change_stops().await,
        }
    }

    async fn set_table(&mut self) -> Result<()> {
        let mut fares = Vec::new();
        self.zones.iter_mut().for_each(|zone| zone.is_in_table = false);
        for (from, to) in [(0, 1), (0, 2), (1, 2)] {
            for zone in [None, Some(0), Some(1), Some(2)] {
                if !self.chance(if zone.is_none() { 70 } else { 15 }) {
                    continue;
                }
                let amount = self.amount(zone);
                if let Some(zone) = zone {
                    self.zones[zone].is_in_table = true;
                }
                let [from, to] = [from, to].map(|stop: usize| &self.route["stops"][stop]["id"]);
                let zone = zone.map(|zone| format!("Zone {zone}"));
                fares.push(json!({"from": from, "to": to, "zone": zone, "amount": amount}));
            }
        }
        let route = self.route["id"].as_str().context("no route")?;
        self.put(&format!("operator/routes/{route}/fares"), json!({"fares": fares})).await
    }

    async fn add_class(&mut self) -> Result<()> {
        let has_plain_zone = self.present_zones().iter().any(|&zone| !self.has_own_price(zone));
        let zone = (!has_plain_zone || self.chance(40)).then(|| self.any_zone());
        let amount = self.amount(zone);
        let zone = zone.map(|zone| &self.zones[zone].name);
        let class = json!({"zone": zone, "amount": amount, "limit": 10});
        self.put(&format!("operator/seat-maps/{}/classes/c{amount}", self.show.id), class).await
    }

    async fn set_rules(&mut self) -> Result<()> {
        let mut rules = Vec::new();
        if self.chance(60) {
            // A rule may raise any price, so this one is a cap.
            let price = format!("min(price, {})", self.amount(None));
            rules.push(json!({"name": "Children", "when": "passenger == 'child'", "price": price}));
        }
        self.fails_for_seniors = self.chance(40);
        if self.fails_for_seniors {
            let price = "price / (legs - legs)";
            rules.push(json!({"name": "Broken", "when": "passenger == 'senior'", "price": price}));
        }
        let stop = 1 + self.below(self.stops.len() - 1);
        let (name, number) = &self.stops[stop];
        let when = format!("destination == '{name}'");
        rules.push(json!({"name": "Stop", "when": when, "price": format!("price + {SURCHARGE}")}));
        self.surcharged_stop = Some(*number);
        self.put("operator/pricing", json!({"rules": rules})).await
    }

    /// Splits a zone, merges two, or renames one.
    async fn change_zones(&mut self) -> Result<()> {
        let row = self.below(self.rows.len());
        let old = self.rows[row];
        let other = self.any_zone();
        let old_name = self.zones[old].name.clone();
        let new_name = format!("Name {}", self.draws);
        let mut mapping = BTreeMap::new();
        if self.rows.iter().filter(|&&zone| zone == old).count() > 1 && self.chance(60) {
            let source = &self.zones[old];
            let needs_price = source.is_in_table || source.amount > self.default;
            self.rows[row] = self.zones.len();
            self.zones.push(Zone { name: new_name, needs_price, ..Zone::default() });
        } else if other != old && self.present_zones().len() > 2 && self.chance(50) {
            self.rows.iter_mut().filter(|zone| **zone == old).for_each(|zone| *zone = other);
            let absorbed = self.zones[old].absorbed.clone();
            self.zones[other].absorbed.extend(absorbed.into_iter().chain([old]));
            mapping.insert(old_name, self.zones[other].name.clone());
        } else {
            self.zones[old].name.clone_from(&new_name);
            mapping.insert(old_name, new_name);
        }
        self.update(json!({"layout": self.layout(), "zone_mapping": mapping})).await
    }

    /// Adds a stop or renames one.
    async fn change_stops(&mut self) -> Result<()> {
        let trip = self.app.gateway.get(&self.show.inventory("")).await?.ok()?;
        let mut stops = trip["stops"].as_array().context("no stops")?.clone();
        let at = 1 + self.below(stops.len() - 1);
        let name = format!("Place {}", self.draws);
        let is_rename = self.chance(60);
        if is_rename {
            stops[at]["name"] = json!(name);
            self.stops[at].0 = name;
        } else {
            let last = stops.len() - 1;
            let left: Timestamp =
                stops[last - 1]["departure"].as_str().context("no time")?.parse()?;
            let time = (left + SignedDuration::from_mins(10)).to_string();
            stops.insert(last, json!({"name": name, "arrival": time, "departure": time}));
            self.stops.insert(last, (name, stops.len()));
        }
        self.update(json!({"stops": stops, "rename_stops": is_rename})).await
    }

    fn has_own_price(&self, zone: usize) -> bool {
        self.zones[zone].amount.is_some() || self.zones[zone].is_in_table
    }

    /// Tries to buy a seat of the zone, and returns whether it was sold.
    async fn buy(&mut self, zone: usize) -> Result<bool> {
        let to = 1 + self.below(self.stops.len() - 1);
        let from = self.below(to);
        let passenger = ["adult", "adult", "child", "senior"][self.below(4)];
        let row = self.rows.iter().position(|&it| it == zone).context("no row")? + 1;
        let show = self.app.public.get(&format!("shows/{}", self.show.id)).await?;
        let request = json!({"show_id": self.show.id, "seats": [format!("{row}A")],
            "from_stop": from, "to_stop": to, "passengers": [passenger],
            "if_names": show.data["names_id"]});
        let reply = self.buyer.http.post("bookings/reserve", request.clone()).await?;
        if !reply.is_ok() {
            let trip = self.org.staff.get(&self.show.console("")).await?.ok()?;
            let findings = trip["price_review"]["off_sale"].as_array().context("no review")?;
            let is_listed = findings.iter().any(|it| {
                it["zone"] == self.zones[zone].name
                    && it["reason"] == reply.error["details"]["reason"]
            });
            ensure!(is_listed || trip["state"] == "unpriced", "staff see no cause of {reply:?}");
            return Ok(false);
        }
        let price = reply.data["amount"].as_i64().context("no amount")?;
        self.buyer.cancel(&reply.text("id")?).await?.ok()?;
        self.check(zone, to, passenger, price)
            .with_context(|| format!("{request} cost {price}"))?;
        Ok(true)
    }

    fn check(&self, zone: usize, to: usize, passenger: &str, price: i64) -> Result<()> {
        ensure!(!(self.fails_for_seniors && passenger == "senior"), "a rule has failed");
        ensure!(!self.zones[zone].needs_price, "its zone was split from a dearer one");
        let is_surcharged = self.surcharged_stop == Some(self.stops[to].1);
        ensure!(price % UNIT == if is_surcharged { SURCHARGE } else { 0 }, "wrong surcharge");
        match self.origins.get(&(price - price % UNIT)) {
            None => bail!("nobody has set that price"),
            Some(None) => ensure!(!self.has_own_price(zone), "its zone has a price of its own"),
            Some(Some(meant)) => {
                let is_meant = *meant == zone || self.zones[zone].absorbed.contains(meant);
                ensure!(is_meant, "that is the price of {}", self.zones[*meant].name);
            }
        }
        Ok(())
    }

    /// Returns how many tickets were sold and how many refused.
    async fn play(&mut self) -> Result<(u32, u32)> {
        let mut sold = 0;
        let mut refused = 0;
        for _ in 0..STEPS {
            self.step().await?;
            for zone in self.present_zones() {
                if self.buy(zone).await? {
                    sold += 1;
                } else {
                    refused += 1;
                }
            }
        }
        Ok((sold, refused))
    }
}

#[test]
fn every_price_was_set_for_its_zone() -> Result<()> {
    let mut seeds = super::seeds()?;
    if std::env::var_os("SEATGRID_SHOP_SEEDS").is_none() {
        seeds.truncate(MAX_DEFAULT_SEEDS);
    }
    run(async |app| {
        let mut all_sold = 0;
        for seed in seeds {
            let mut seller = Seller::open(app, seed).await?;
            let played = seller.play().await;
            let (sold, refused) =
                played.with_context(|| format!("seed {seed}:\n{}", seller.log.join("\n")))?;
            println!("seed {seed}: {sold} sold, {refused} refused");
            all_sold += sold;
        }
        ensure!(all_sold > 0, "a shop that sells nothing proves nothing");
        Ok(())
    })
}

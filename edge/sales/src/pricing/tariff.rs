//! The prices between two stops of one show at this moment.
//!
//! [`Tariff::find`] prices every ticket that the shop shows or sells, or says why it has no price.
//! It takes the zone's base fare, lowers that to a fare class, and applies the price rules.

use std::collections::HashMap;
use std::sync::Arc;

use base::error::Result;
use base::time::Time;
use client_sdk::ids::Legs;
use client_sdk::{TripView, pb};
use gateway::inventory::cache::{Audience, Detail, ReadQuery};
use gateway::inventory::general_sale;
use metrics::counter;

use super::classes::lowers_fare;
use super::facts::{NO_DEPARTURE_MINUTES, Ticket};
use super::fares::{Fare, Fares, Passenger};
use super::renamed_stops::{RenamedStops, StopName};
use super::rule_set::{Compiled, Effect};
use crate::app::App;
use crate::catalog::base_fares::BaseFares;
use crate::catalog::classes::REGULAR;
use crate::catalog::no_price::NoPrice;
use crate::catalog::pricing::PricedZone;
use crate::catalog::shows::Show;
use crate::catalog::split_offers::SplitOffers;
use crate::payments::amounts::Chargeable;

/// The evaluation steps that one list, search or quote may take.
const MAX_STEPS: usize = 500_000;

/// Tickets of one kind that are to be priced.
pub struct Places<'a> {
    pub zone: &'a PricedZone,
    pub passenger: Passenger,
    pub quantity: u32,
}

/// The facts in which tickets differ. Those that no rule reads have their default.
#[derive(PartialEq, Eq, Hash)]
struct Kind<'a> {
    base_price: i64,
    zone: &'a str,
    passenger: Passenger,
    seats_left: u32,
    has_own_price: bool,
}

#[derive(Clone)]
pub(super) struct Outcome {
    pub(super) price: Result<i64, NoPrice>,
    /// The first rule whose price for all zones was not applied.
    pub(super) skipped_rule: Option<String>,
}

impl From<Result<i64, NoPrice>> for Outcome {
    fn from(price: Result<i64, NoPrice>) -> Self {
        Self { price, skipped_rule: None }
    }
}

/// A fare class that had places when the trip was read. Only prices on display depend on that.
#[derive(Clone)]
pub(super) struct OpenClass {
    pub(super) name: String,
    /// Empty for all zones.
    pub(super) zone: String,
    pub(super) available: u32,
    /// `None` for the ordinary fare.
    pub(super) amount: Option<u32>,
}

pub struct Tariff<'a> {
    rules: Arc<Compiled>,
    pub(crate) base: BaseFares,
    chargeable: Chargeable,
    /// The facts that all tickets share. Empty if there are no rules.
    shared: Ticket,
    /// By zone. Empty unless a rule reads it.
    seats_left: HashMap<String, u32>,
    /// For each renamed zone, those of its names that the rules know, the latest first.
    known_names: HashMap<String, Vec<String>>,
    prices: HashMap<Kind<'a>, Outcome>,
    steps_left: usize,
    /// Cheapest first.
    classes: Vec<OpenClass>,
    /// Replace `classes` in `split_zones`, which have more seats for a party that changes them.
    split_classes: Vec<OpenClass>,
    split_zones: Vec<String>,
    /// The places that a class must have for its price to be shown.
    party: u32,
}

impl<'a> Tariff<'a> {
    /// Reads the trip only if a rule needs its occupancy. The places that are `held` for this buyer
    /// already count as free, so that they cost what they would have before the hold.
    pub async fn load(app: &App, show: &Show, legs: Legs, held: &[Places<'_>]) -> Result<Self> {
        let mut tariff = Self::new(app, show, legs).await?;
        if !tariff.rules.reads_occupancy() {
            return Ok(tariff);
        }
        let trip = &show.trip_id;
        if held.is_empty() {
            let read =
                app.trips.get(trip, ReadQuery::of_legs(legs), Detail::Totals, Audience::Public);
            tariff.set_occupancy(show, &Box::pin(read).await?.trip, held);
        } else {
            // A cached read could be older than the hold.
            let view = TripView { legs: Some(legs), ..TripView::default() };
            let read = Box::pin(general_sale::read(&app.trips, trip, view)).await?;
            tariff.set_occupancy(show, &read, held);
        }
        Ok(tariff)
    }

    /// For a caller that has read the trip's totals for these legs.
    pub async fn with_read(
        app: &App,
        show: &Show,
        legs: Legs,
        trip: &pb::GetTripResponse,
    ) -> Result<Self> {
        let mut tariff = Self::new(app, show, legs).await?;
        tariff.set_occupancy(show, trip, &[]);
        tariff.classes = open_classes(show, &trip.classes);
        Ok(tariff)
    }

    /// Without the occupancy and the fare classes.
    pub(super) async fn new(app: &App, show: &Show, legs: Legs) -> Result<Self> {
        let rules = app.pricing.rules.get(&show.tenant_id).await?;
        let mut shared =
            if rules.is_empty() { Ticket::default() } else { timetable_facts(app, show, legs) };
        if rules.reads_stops() {
            let renamed = RenamedStops::for_show(app, show).await?;
            let stops = StopName::of_terms(&show.id, &show.terms);
            let former =
                |stop: u16| stops.get(usize::from(stop)).map(|it| renamed.former_names(*it));
            shared.former_origins = former(legs.from()).unwrap_or_default();
            shared.former_destinations = former(legs.to()).unwrap_or_default();
        }
        let base = BaseFares::load(app, show, legs).await?;
        let chargeable = Chargeable::or_any(&app.config, &show.terms.currency);
        let steps_left = MAX_STEPS;
        let party = 1;
        let mut known_names = HashMap::new();
        for zone in show.terms.renamed_zones() {
            let known = show.terms.names_of(zone).into_iter().filter(|it| rules.names_zone(it));
            known_names.insert(zone.clone(), known.map(str::to_owned).collect());
        }
        Ok(Self {
            rules,
            base,
            chargeable,
            shared,
            seats_left: Default::default(),
            known_names,
            prices: Default::default(),
            steps_left,
            classes: Default::default(),
            split_classes: Default::default(),
            split_zones: Default::default(),
            party,
        })
    }

    pub(super) fn reads_occupancy(&self) -> bool {
        self.rules.reads_occupancy()
    }

    fn set_occupancy(&mut self, show: &Show, trip: &pb::GetTripResponse, held: &[Places<'_>]) {
        let own = held.iter().map(|places| places.quantity).sum();
        let totals =
            trip.totals.map(|it| pb::Totals { free: show.terms.free_for_sale(trip), ..it });
        self.shared.occupancy_percent = totals.map_or(0, |it| occupancy_percent(it, own));
        if self.rules.reads("seats_left") {
            let free = |it: &pb::ZoneTotals| (it.zone.clone(), it.totals.unwrap_or_default().free);
            self.seats_left = trip.zones.iter().map(free).collect();
            for places in held {
                *self.seats_left.entry(places.zone.name.clone()).or_default() += places.quantity;
            }
        }
    }

    /// Limits the tariff to an equal share of the steps of a request that prices several trips.
    #[must_use]
    pub fn one_of(self, trips: usize) -> Self {
        Self { steps_left: self.steps_left / trips.max(1), ..self }
    }

    /// Shows the prices of the cheapest class that has this many places.
    #[must_use]
    pub fn for_party(self, party: u32) -> Self {
        Self { party, ..self }
    }

    /// Also shows the classes that a party gets if it changes seats.
    #[must_use]
    pub fn with_changes(self, show: &Show, offers: &SplitOffers) -> Self {
        let split_zones = offers.free.keys().cloned().collect();
        Self { split_classes: open_classes(show, &offers.classes), split_zones, ..self }
    }

    pub(super) fn classes_in(&self, zone: &PricedZone) -> impl Iterator<Item = &OpenClass> {
        let in_zone = move |class: &&OpenClass| class.zone.is_empty() || class.zone == zone.name;
        let is_split = self.split_zones.contains(&zone.name);
        let classes = if is_split { &self.split_classes } else { &self.classes };
        // If the cluster chooses a class without a discount, the ride has the ordinary fare.
        let lowers = move |it: &&OpenClass| lowers_fare(&self.base, zone, &it.zone, it.amount);
        classes.iter().filter(in_zone).take_while(lowers)
    }

    /// A class never costs more than the ordinary fare, which a short ride can have below it.
    pub(super) fn base_in(
        &self,
        class_price: Option<u32>,
        zone: &PricedZone,
    ) -> Result<i64, NoPrice> {
        Ok(self.base.of(zone)?.min(class_price.map_or(i64::MAX, i64::from)))
    }

    /// Of one ticket, in minor units, in the cheapest class that has room for the party.
    pub fn price(&mut self, zone: &'a PricedZone, passenger: Passenger) -> Result<i64, NoPrice> {
        let class = self.classes_in(zone).find(|class| class.available >= self.party);
        let class_price = class.and_then(|class| class.amount);
        self.price_in(class_price, zone, passenger)
    }

    /// A sale needs the ordinary price before the cluster grants a class. It keeps that price if a
    /// rule fails only for the class.
    pub(super) fn price_in(
        &mut self,
        class_price: Option<u32>,
        zone: &'a PricedZone,
        passenger: Passenger,
    ) -> Result<i64, NoPrice> {
        let ordinary = self.find(None, zone, passenger).price?;
        if class_price.is_none() {
            return Ok(ordinary);
        }
        match self.find(class_price, zone, passenger).price {
            Err(NoPrice::TooMuchWork) => Err(NoPrice::TooMuchWork),
            in_class => Ok(in_class.unwrap_or(ordinary)),
        }
    }

    /// `class_price` is that of a class that applies to the zone.
    pub(super) fn find(
        &mut self,
        class_price: Option<u32>,
        zone: &'a PricedZone,
        passenger: Passenger,
    ) -> Outcome {
        let rules = &self.rules;
        let base_price = match self.base_in(class_price, zone) {
            Ok(price) if !rules.is_empty() => price,
            found => return found.map(|price| self.chargeable.round(price)).into(),
        };
        let kind = Kind {
            base_price,
            zone: if rules.reads("zone") { &zone.name } else { "" },
            passenger: if rules.reads("passenger") { passenger } else { Passenger::Adult },
            seats_left: self.seats_left.get(&zone.name).copied().unwrap_or(0),
            has_own_price: self.base.has_own_price(&zone.name),
        };
        if let Some(known) = self.prices.get(&kind) {
            return known.clone();
        }
        let Some(steps_left) = self.steps_left.checked_sub(rules.steps) else {
            return Err(NoPrice::TooMuchWork).into();
        };
        self.steps_left = steps_left;
        let mut names = self.known_names.get(kind.zone).into_iter().flatten().cloned();
        let ticket = Ticket {
            base_price,
            zone: names.next().unwrap_or_else(|| kind.zone.to_owned()),
            former_zones: names.collect(),
            passenger,
            seats_left: kind.seats_left.into(),
            has_own_price: kind.has_own_price,
            ..self.shared.clone()
        };
        let mut skipped_rule = None;
        let price = rules.price(ticket, |rule, effect| {
            if *effect == Effect::Skipped && skipped_rule.is_none() {
                skipped_rule = Some(rule.to_owned());
            }
        });
        if price.is_err() {
            counter!("rule_failures_total", "kind" => "pricing").increment(1);
        }
        let outcome = Outcome { price: price.map(|it| self.chargeable.round(it)), skipped_rule };
        self.prices.insert(kind, outcome.clone());
        outcome
    }

    /// `class_price` is that of the class that the cluster has granted.
    pub fn fares(&mut self, places: &[Places<'a>], class_price: Option<u32>) -> Result<Fares> {
        let runs = places.chunk_by(|a, b| a.zone.name == b.zone.name && a.passenger == b.passenger);
        let fares = runs.map(|run| {
            let Places { zone, passenger, .. } = run[0];
            let price = self.price_in(class_price, zone, passenger);
            let price = price.map_err(|cause| cause.refusal(&zone.name))?;
            let quantity = run.iter().map(|places| places.quantity).sum();
            Ok(Fare { passenger, zone: zone.name.clone(), quantity, price, single_price: None })
        });
        fares.collect::<Result<_>>().map(Fares)
    }
}

fn open_classes(show: &Show, classes: &[pb::FareClass]) -> Vec<OpenClass> {
    if !show.terms.sells_by_class {
        return Vec::new();
    }
    let mut open = Vec::from_iter(classes.iter().filter(|class| class.available > 0));
    open.sort_by(|a, b| (a.rank, &a.name).cmp(&(b.rank, &b.name)));
    let cheaper = open.into_iter().take_while(|class| class.name != REGULAR);
    Vec::from_iter(cheaper.map(|class| OpenClass {
        name: class.name.clone(),
        zone: class.zone.clone(),
        available: class.available,
        amount: show.class_prices.of(&class.name),
    }))
}

fn timetable_facts(app: &App, show: &Show, legs: Legs) -> Ticket {
    let terms = &show.terms;
    let name = |stop: u16| terms.stops.get(usize::from(stop)).map(|stop| stop.name.clone());
    let origin = name(legs.from()).unwrap_or_default();
    let departure = terms.boarding_ends(legs.from());
    let zone = terms.stops.get(usize::from(legs.from())).map(|it| show.time_zone(it, &app.config));
    let local = departure.zip(zone).map(|(at, zone)| zone.to_datetime(at.timestamp()));
    Ticket {
        currency: terms.currency.clone(),
        legs: legs.count().into(),
        origin,
        destination: name(legs.to()).unwrap_or_default(),
        minutes_to_departure: minutes_until(departure),
        weekday: local.map_or(0, |at| at.weekday().to_monday_one_offset().into()),
        hour: local.map_or(0, |at| at.hour().into()),
        ..Ticket::default()
    }
}

pub fn minutes_until(departure: Option<Time>) -> i64 {
    departure.map_or(NO_DEPARTURE_MINUTES, |at| (at.0 - Time::now().0).max(0) / 60_000)
}

/// Blocked places count neither as taken nor as capacity.
fn occupancy_percent(totals: pb::Totals, own: u32) -> i64 {
    let taken = i64::from(totals.held) + i64::from(totals.paying) + i64::from(totals.sold);
    let others = (taken - i64::from(own)).max(0);
    (100 * others).checked_div(taken + i64::from(totals.free)).unwrap_or(100)
}

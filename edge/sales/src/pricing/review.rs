//! Tells staff which tickets of a trip have no price, and which prices for all zones are not used.
//!
//! It asks the functions that price a sale. Fares are checked for every ride. Rules are checked at
//! the present occupancy, for a limited number of rides.

use std::collections::BTreeMap;
use std::time::Duration;

use base::error::Result;
use client_sdk::ids::Legs;
use serde::Serialize;
use tokio::time::timeout;
use utoipa::ToSchema;

use super::renamed_stops::{RenamedStops, StopName};
use super::{Passenger, Tariff, classes};
use crate::app::App;
use crate::catalog::base_fares::BaseFares;
use crate::catalog::no_price::NoPrice;
use crate::catalog::shows::{Show, TripState};

/// A trip's page must not wait longer for a shard that is down.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// Every ride of 14 stops.
const MAX_RIDES_WITH_RULES: usize = 100;
const MAX_NAMED_RIDES: usize = 5;

/// The rides for which the rules are evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// The longest ride, and those from or to a renamed stop. This suits a list of trips.
    Quick,
    Full,
}

#[derive(Default, Serialize, ToSchema)]
pub struct PriceReview {
    /// The tickets that cannot be bought, because they have no price.
    pub off_sale: Vec<PriceFinding>,
    /// The prices for all zones that a zone does not use, because it has a price of its own.
    pub not_applied: Vec<PriceFinding>,
    /// False if the price rules or fare classes were not checked for every ride.
    pub complete: bool,
    #[serde(skip)]
    pub(super) lacks_cluster: bool,
}

#[derive(Serialize, ToSchema)]
pub struct PriceFinding {
    pub zone: String,
    /// In `off_sale`: `no_fare`, `below_table`, `rule_failed`, `lost_stop` or `lost_zone`. In
    /// `not_applied`: `table`, `class` or `rule`.
    pub reason: &'static str,
    /// The cause, and what to do.
    pub message: String,
    /// The first five. Empty for a fare class, which concerns all rides.
    pub rides: Vec<PriceFindingRide>,
    pub ride_count: usize,
}

#[derive(Serialize, ToSchema)]
pub struct PriceFindingRide {
    pub from: String,
    pub to: String,
}

/// By zone and message.
#[derive(Default)]
struct Findings(BTreeMap<(String, String), PriceFinding>);

impl Findings {
    fn entry(&mut self, zone: &str, reason: &'static str, message: String) -> &mut PriceFinding {
        self.0.entry((zone.to_owned(), message.clone())).or_insert_with(|| PriceFinding {
            zone: zone.to_owned(),
            reason,
            message,
            rides: Vec::new(),
            ride_count: 0,
        })
    }
}

impl PriceFinding {
    fn add_ride(&mut self, show: &Show, legs: Legs) {
        self.ride_count += 1;
        if self.rides.len() < MAX_NAMED_RIDES {
            let name = |stop: u16| show.terms.stops[usize::from(stop)].name.clone();
            self.rides.push(PriceFindingRide { from: name(legs.from()), to: name(legs.to()) });
        }
    }
}

struct Reviewer<'a> {
    app: &'a App,
    show: &'a Show,
    fares: BaseFares,
    off_sale: Findings,
    not_applied: Findings,
    skips_rides: bool,
    lacks_cluster: bool,
}

impl PriceReview {
    #[base::boxed]
    pub async fn of(app: &App, show: &Show, depth: Depth) -> Result<Self> {
        if matches!(show.trip_state, TripState::Cancelled | TripState::Removed) {
            return Ok(Self { complete: true, ..Self::default() });
        }
        let mut reviewer = Reviewer {
            app,
            show,
            fares: BaseFares::load(app, show, show.terms.legs(None)?).await?,
            off_sale: Findings::default(),
            not_applied: Findings::default(),
            skips_rides: false,
            lacks_cluster: false,
        };
        reviewer.check_fares().await;
        reviewer.check_classes().await;
        reviewer.check_rules(depth).await?;
        Ok(Self {
            off_sale: reviewer.off_sale.0.into_values().collect(),
            not_applied: reviewer.not_applied.0.into_values().collect(),
            complete: !reviewer.skips_rides && !reviewer.lacks_cluster,
            lacks_cluster: reviewer.lacks_cluster,
        })
    }
}

impl<'a> Reviewer<'a> {
    /// The rides that can still be bought, in the order of their stops.
    fn rides(&self) -> Vec<Legs> {
        let show = self.show;
        let stop = |index: u16| &show.terms.stops[usize::from(index)];
        let last = show.terms.leg_count();
        let mut rides = Vec::new();
        for from in (0..last).filter(|&it| !stop(it).no_boarding && !show.has_departed(it)) {
            let ends = (from + 1..=last).filter(|&it| !stop(it).no_alighting);
            rides.extend(ends.filter_map(|to| Legs::new(from, to).ok()));
        }
        rides
    }

    async fn check_fares(&mut self) {
        if !self.fares.expects_table() {
            return;
        }
        let show = self.show;
        let positions = (0..=show.terms.leg_count()).map(|stop| self.fares.position(show, stop));
        let positions = Vec::from_iter(positions);
        for legs in self.rides() {
            let stops = positions[usize::from(legs.from())].zip(positions[usize::from(legs.to())]);
            let fares = self.fares.for_ride(legs, stops);
            for zone in &show.terms.zones {
                if let Err(cause) = fares.of(zone) {
                    let finding = self.off_sale.entry(&zone.name, cause.code(), cause.advice());
                    finding.add_ride(show, legs);
                } else if fares.passes_over_table(zone) {
                    let message = "it costs its price on the trip, not the table's fare for all \
                        zones; to change that, give the zone a fare in the table";
                    let finding = self.not_applied.entry(&zone.name, "table", message.to_owned());
                    finding.add_ride(show, legs);
                }
            }
            // A route can have 20,000 rides.
            tokio::task::coop::consume_budget().await;
        }
    }

    async fn check_classes(&mut self) {
        let show = self.show;
        let zones = show.terms.zones.iter().filter(|zone| self.fares.has_own_price(&zone.name));
        let zones = Vec::from_iter(zones);
        if !show.terms.sells_by_class || zones.is_empty() {
            return;
        }
        let Ok(Ok(entries)) = timeout(READ_TIMEOUT, classes::entries(self.app, show)).await else {
            self.lacks_cluster = true;
            return;
        };
        for class in entries.iter().filter(|class| class.zone.is_empty()) {
            let Some(price) = show.class_prices.of(&class.name) else { continue };
            for zone in zones.iter().filter(|zone| i64::from(price) < self.fares.weight(zone)) {
                let message = format!(
                    "the fare class \"{}\" is for all zones and does not apply here; to change \
                     that, add a class for the zone",
                    class.name
                );
                self.not_applied.entry(&zone.name, "class", message);
            }
        }
    }

    async fn check_rules(&mut self, depth: Depth) -> Result<()> {
        let show = self.show;
        let rules = self.app.pricing.rules.get(&show.tenant_id).await?;
        if rules.is_empty() {
            return Ok(());
        }
        let mut is_renamed = vec![false; show.terms.stops.len()];
        if rules.reads_stops() {
            let renamed = RenamedStops::for_show(self.app, show).await?;
            let stops = StopName::of_terms(&show.id, &show.terms).into_iter();
            is_renamed = stops.map(|stop| !renamed.former_names(stop).is_empty()).collect();
        }
        let has_renamed_stop = |legs: &Legs| {
            is_renamed[usize::from(legs.from())] || is_renamed[usize::from(legs.to())]
        };
        let mut rides = self.rides();
        let count = rides.len();
        if depth == Depth::Quick {
            let longest = rides.iter().copied().max_by_key(|legs| legs.count());
            rides.retain(|legs| Some(*legs) == longest || has_renamed_stop(legs));
        }
        rides.sort_by_key(|legs| !has_renamed_stop(legs));
        rides.truncate(MAX_RIDES_WITH_RULES);
        self.skips_rides = rides.len() < count;
        for legs in rides {
            let load = timeout(READ_TIMEOUT, Tariff::load(self.app, show, legs, &[]));
            let Ok(Ok(tariff)) = load.await else {
                self.lacks_cluster = true;
                break;
            };
            self.check_ride(tariff.one_of(MAX_RIDES_WITH_RULES), legs);
            tokio::task::coop::consume_budget().await;
        }
        Ok(())
    }

    fn check_ride(&mut self, mut tariff: Tariff<'a>, legs: Legs) {
        let show = self.show;
        for zone in &show.terms.zones {
            let mut causes = Vec::new();
            let mut skipped = Vec::new();
            for passenger in Passenger::ALL {
                let outcome = tariff.find(None, zone, passenger);
                causes.extend(outcome.price.err());
                skipped.extend(outcome.skipped_rule);
            }
            causes.sort();
            causes.dedup();
            for cause in causes {
                match cause {
                    // The check of the fares has these.
                    NoPrice::NoFare | NoPrice::BelowTable => {}
                    NoPrice::TooMuchWork => self.skips_rides = true,
                    NoPrice::RuleFailed { .. }
                    | NoPrice::LostStop { .. }
                    | NoPrice::LostZone { .. } => {
                        let finding = self.off_sale.entry(&zone.name, cause.code(), cause.advice());
                        finding.add_ride(show, legs);
                    }
                }
            }
            skipped.sort();
            skipped.dedup();
            for rule in skipped {
                let message = format!(
                    "the price rule \"{rule}\" sets one price for all zones and does not apply \
                     here; to change that, name the zone in the rule"
                );
                self.not_applied.entry(&zone.name, "rule", message).add_ride(show, legs);
            }
        }
    }
}

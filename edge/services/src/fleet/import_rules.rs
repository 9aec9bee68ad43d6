//! The vehicles and prices that an import gives to new trips.

use std::collections::HashMap;
use std::sync::Arc;

use base::error::{Error, Result};
use client_sdk::pb;
use gtfs::fleet::{Fleet, Rule, Selector, SelectorError, Vehicle};
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use sales::catalog::pricing::Price;
use sales::catalog::shows::Offer;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::buses::{self, Bus};
use super::imports::ImportSettings;
use super::named_in;
use crate::app::App;

/// Each rule costs a query.
const MAX_RULES: usize = 100;

/// Some trips of a feed, and their vehicle. A trip must match an entry of each list that has one.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TimetableRule)]
pub(super) struct ImportRule {
    /// Short or long names of routes, in which `*` stands for any text.
    #[serde(default)]
    routes: Vec<String>,
    #[serde(default)]
    route_ids: Vec<String>,
    /// Train numbers, or ranges such as `500-599`.
    #[serde(default)]
    numbers: Vec<String>,
    /// Values of `route_type`, or `rail`, `bus`, `ferry`, `air` or `taxi`.
    #[serde(default)]
    route_types: Vec<String>,
    /// Required unless the rule skips.
    bus_id: Option<String>,
    /// The default is the `prices` of the import.
    prices: Option<Vec<Price>>,
    /// Opens none of these trips.
    #[serde(default)]
    skip: bool,
    /// The rule may match no trip of the feed. Otherwise that fails the preview.
    #[serde(default)]
    optional: bool,
}

/// The vehicle and prices of a rule.
pub(super) struct Sale {
    pub(super) bus: Bus,
    pub(super) offer: Offer,
}

/// The rules of an import, and then one for all other trips.
pub(super) struct Rules {
    /// Without their vehicles.
    rules: Vec<Rule>,
    /// By rule; `None` skips.
    pub(super) sales: Vec<Option<Sale>>,
}

impl Rules {
    /// Fails unless each vehicle exists, and fits its prices and the organisation's plan.
    pub(super) async fn load(app: &App, org: &Org, settings: &ImportSettings) -> Result<Self> {
        if settings.rules().len() > MAX_RULES {
            return Err(Error::invalid("fleet", format!("must have at most {MAX_RULES} rules")));
        }
        let currency = settings.currency.as_ref().unwrap_or(&org.currency);
        let mut rules = Self { rules: Vec::new(), sales: Vec::new() };
        for (at, rule) in settings.rules().iter().enumerate() {
            let field = |name: &str| format!("fleet[{at}].{name}");
            let selector = Selector::new(&rule.routes, &rule.route_ids, &rule.numbers)
                .and_then(|selector| selector.route_types(&rule.route_types))
                .map_err(|error| Error::invalid(&field(list_at_fault(&error)), error))?;
            let mut selection = Rule::new(selector, None);
            selection.optional = rule.optional;
            rules.rules.push(selection);
            if rule.skip {
                if rule.bus_id.is_some() || rule.prices.is_some() {
                    let reason = "a rule that skips cannot have `bus_id` or `prices`";
                    return Err(Error::invalid(&field("skip"), reason));
                }
                rules.sales.push(None);
                continue;
            }
            let Some(bus) = &rule.bus_id else {
                return Err(Error::invalid(&field("bus_id"), "is required unless the rule skips"));
            };
            let bus =
                named_in(&field("bus_id"), buses::get(&app.store.reader, &org.id, bus).await)?;
            let prices = rule.prices.as_ref().unwrap_or(&settings.prices);
            let sale = Sale::new(app, org, bus, currency, prices)
                .map_err(|error| error.rename_field("prices", &field("prices")))?;
            rules.sales.push(Some(sale));
        }
        let bus = buses::get(&app.store.reader, &org.id, &settings.bus_id).await;
        let bus = named_in("bus_id", bus)?;
        rules.rules.push(Rule::new(Selector::default(), None));
        rules.sales.push(Some(Sale::new(app, org, bus, currency, &settings.prices)?));
        Ok(rules)
    }

    pub(super) async fn fleet(&self) -> Result<Fleet> {
        let mut layouts = HashMap::<&str, Arc<pb::Layout>>::new();
        for sale in &self.sales {
            let Some(Sale { bus, .. }) = sale else { continue };
            if !layouts.contains_key(bus.id.as_str()) {
                layouts.insert(&bus.id, Arc::new(bus.wire_layout().await?));
            }
        }
        let vehicle = |sale: &Sale| Vehicle::new(layouts[sale.bus.id.as_str()].clone(), Vec::new());
        let mut fleet = Fleet::default();
        fleet.rules.clone_from(&self.rules);
        for (rule, sale) in fleet.rules.iter_mut().zip(&self.sales) {
            rule.vehicle = sale.as_ref().map(vehicle);
        }
        Ok(fleet)
    }
}

fn list_at_fault(error: &SelectorError) -> &'static str {
    match error {
        SelectorError::Empty(list) => list,
        SelectorError::BackwardRange(_) => "numbers",
        _ => "route_types",
    }
}

impl Sale {
    fn new(app: &App, org: &Org, bus: Bus, currency: &str, prices: &[Price]) -> Result<Self> {
        let offer = bus.offer(&app.config, currency, prices, false)?;
        plans::check(app, org, Resource::Places, bus.capacity.into())?;
        Ok(Self { bus, offer })
    }
}

impl ImportSettings {
    pub(super) fn rules(&self) -> &[ImportRule] {
        self.fleet.as_deref().unwrap_or_default()
    }

    /// Whether every trip gets the prices that the `other` settings would give it.
    pub(super) fn has_prices_of(&self, other: &Self, org: &Org) -> bool {
        let currency = |it: &Self| it.currency.as_ref().unwrap_or(&org.currency).to_uppercase();
        if currency(self) != currency(other) || self.prices != other.prices {
            return false;
        }
        // Once a rule has prices, each rule decides which trips reach it.
        let mut rules = self.rules().iter().chain(other.rules());
        let has_priced_rule = rules.any(|rule| rule.prices.is_some());
        !has_priced_rule || self.rules() == other.rules()
    }
}

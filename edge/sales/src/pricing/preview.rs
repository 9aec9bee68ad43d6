//! The what-if preview: prices invented tickets under draft rules and under the saved ones.

use std::sync::Arc;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json};
use base::validate;
use identity::orgs::can;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::Passenger;
use super::facts::Ticket;
use super::rule_set::{Compiled, Effect, PriceRule, PriceRules};
use crate::app::{App, Routes};
use crate::payments::amounts::Chargeable;
use crate::rules::{self, RuleOwner};

const MAX_SCENARIOS: usize = 50;
const MAX_NAME_CHARS: usize = 200;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(preview_prices))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct PricePreviewRequest {
    /// Defaults to the saved rules.
    rules: Option<Vec<PriceRule>>,
    scenarios: Vec<PriceScenario>,
}

/// The values of the rules' variables. Each has a default.
#[derive(Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
struct PriceScenario {
    base_price: u32,
    /// Defaults to the organisation's.
    currency: Option<String>,
    zone: String,
    /// Whether the zone has a price of its own, which no fixed price for all zones lowers.
    has_own_price: bool,
    passenger: Passenger,
    legs: u16,
    origin: String,
    destination: String,
    occupancy_percent: u32,
    seats_left: u32,
    minutes_to_departure: u32,
    weekday: u32,
    hour: u32,
}

impl Default for PriceScenario {
    fn default() -> Self {
        Self {
            base_price: 2000,
            currency: None,
            zone: "Standard".into(),
            has_own_price: false,
            passenger: Passenger::Adult,
            legs: 1,
            origin: String::new(),
            destination: String::new(),
            occupancy_percent: 50,
            seats_left: 25,
            minutes_to_departure: 7 * 24 * 60,
            weekday: 3,
            hour: 12,
        }
    }
}

impl PriceScenario {
    fn ticket(&self, index: usize, currency: &str) -> Result<Ticket> {
        let field = |name: &str| format!("scenarios[{index}].{name}");
        let text =
            |name: &str, value: &str| validate::line(&field(name), value, 0..=MAX_NAME_CHARS);
        let number =
            |name: &str, value, range| validate::number(&field(name), value, range).map(i64::from);
        Ok(Ticket {
            price: 0,
            base_price: self.base_price.into(),
            currency: text("currency", self.currency.as_deref().unwrap_or(currency))?,
            zone: text("zone", &self.zone)?,
            passenger: self.passenger,
            legs: number("legs", self.legs.into(), 1..=u16::MAX.into())?,
            origin: text("origin", &self.origin)?,
            destination: text("destination", &self.destination)?,
            occupancy_percent: number("occupancy_percent", self.occupancy_percent, 0..=100)?,
            seats_left: self.seats_left.into(),
            minutes_to_departure: self.minutes_to_departure.into(),
            weekday: number("weekday", self.weekday, 1..=7)?,
            hour: number("hour", self.hour, 0..=23)?,
            has_own_price: self.has_own_price,
            ..Ticket::default()
        })
    }
}

#[derive(Serialize, ToSchema)]
struct PricePreview {
    base_price: i64,
    /// Null if a rule fails. Such a ticket is not sold.
    price: Option<i64>,
    /// The price under the saved rules.
    current_price: Option<i64>,
    steps: Vec<PriceStep>,
}

#[derive(Serialize, ToSchema)]
struct PriceStep {
    rule: String,
    /// The price after the rule. Null if it did not apply.
    price: Option<i64>,
    /// Why the rule fails. No step follows.
    error: Option<&'static str>,
}

fn explain(draft: &Compiled, saved: &Compiled, ticket: Ticket, unit: Chargeable) -> PricePreview {
    let base_price = ticket.base_price;
    let mut steps = Vec::new();
    let current_price = saved.price(ticket.clone(), |_, _| {});
    let price = draft.price(ticket, |rule, effect| {
        let (price, error) = match *effect {
            Effect::Sets(price) => (Some(price), None),
            Effect::DoesNotApply | Effect::Skipped => (None, None),
            Effect::Fails(error) => (None, Some(error)),
        };
        steps.push(PriceStep { rule: rule.to_owned(), price, error });
    });
    PricePreview {
        base_price,
        price: price.ok().map(|price| unit.round(price)),
        current_price: current_price.ok().map(|price| unit.round(price)),
        steps,
    }
}

/// Price what-if scenarios without saving anything
#[utoipa::path(post, path = "/api/v1/operator/pricing/preview",
    security(("token" = ["staff:pricing"])),
    responses((status = 200, body = Data<Vec<PricePreview>>)))]
async fn preview_prices(
    State(app): State<App>,
    owner: RuleOwner<can::Pricing>,
    Json(body): Json<PricePreviewRequest>,
) -> Result<Data<Vec<PricePreview>>> {
    if body.scenarios.len() > MAX_SCENARIOS {
        return Err(Error::invalid("scenarios", format!("there can be at most {MAX_SCENARIOS}")));
    }
    let saved = app.pricing.rules.get(owner.tenant()).await?;
    let draft = match body.rules {
        Some(draft) => Arc::new(rules::compile_draft(PriceRules(draft)).await?),
        None => saved.clone(),
    };
    let currency = owner.org.as_ref().map_or("", |org| &org.currency);
    let mut previews = Vec::new();
    for (index, scenario) in body.scenarios.iter().enumerate() {
        let ticket = scenario.ticket(index, currency)?;
        let unit = Chargeable::or_any(&app.config, &ticket.currency);
        previews.push(explain(&draft, &saved, ticket, unit));
        tokio::task::yield_now().await;
    }
    Ok(previews.into())
}

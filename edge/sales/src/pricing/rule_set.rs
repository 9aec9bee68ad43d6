//! Price rules as they are saved, and their evaluation.

use std::collections::BTreeSet;

use base::error::{Code, Error, Result};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::facts::{Ticket, VARIABLES};
use crate::catalog::no_price::NoPrice;
use crate::rules::{self, Expression, RuleSet, Type};

const MAX_PRICE: i64 = u32::MAX as i64;

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"name": "Children", "when": "passenger == 'child'", "price": "price / 2"}))]
pub(super) struct PriceRule {
    name: String,
    /// A CEL condition. Without one, the rule always applies.
    when: Option<String>,
    /// A CEL expression for the new price in minor units.
    price: String,
}

impl PriceRule {
    /// Whether an expression quotes the zone's name, or a part of it for a string method.
    fn names_zone(&self, zone: &str) -> bool {
        self.when.iter().chain([&self.price]).any(|source| {
            let is_quoted = |quote: char| {
                let escaped = zone.replace('\\', r"\\").replace(quote, &format!(r"\{quote}"));
                source.contains(&format!("{quote}{escaped}{quote}"))
            };
            let mut arguments =
                source.split("zone.").skip(1).filter_map(|call| call.split(['\'', '"']).nth(1));
            is_quoted('\'') || is_quoted('"') || arguments.any(|part| zone.contains(part))
        })
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct PriceRules(pub(super) Vec<PriceRule>);

impl PriceRules {
    /// Refuses to rename a zone if a rule would then stop applying to it.
    pub(super) fn check_renamed_zone(&self, old: &str, new: &str) -> Result<()> {
        let is_lost = |rule: &&PriceRule| rule.names_zone(old) && !rule.names_zone(new);
        let Some(rule) = self.0.iter().find(is_lost) else { return Ok(()) };
        Err(Code::CONFLICT.error(format!(
            "the price rule {:?} names the zone {old:?}, which would become {new:?}; \
             first make the rule name both, as in: zone in [{old:?}, {new:?}]",
            rule.name
        )))
    }
}

#[derive(Default)]
pub(super) struct Compiled {
    rules: Vec<CompiledRule>,
    sources: Vec<PriceRule>,
    reads: BTreeSet<&'static str>,
    /// The most evaluation steps that one ticket takes.
    pub(super) steps: usize,
    unknown_value: Option<Error>,
}

struct CompiledRule {
    name: String,
    when: Option<Expression<Ticket>>,
    price: Expression<Ticket>,
}

impl RuleSet for PriceRules {
    const KIND: &'static str = "pricing";
    type Compiled = Compiled;

    fn compile(&self) -> Result<Compiled> {
        rules::check_count(self.0.len())?;
        let mut compiled = Compiled { sources: self.0.clone(), ..Compiled::default() };
        for (index, rule) in self.0.iter().enumerate() {
            let compile = |field: &str, source: &str, expected: &Type| {
                Expression::compile(
                    &format!("rules[{index}].{field}"),
                    source,
                    &VARIABLES,
                    expected,
                )
            };
            let name = rules::rule_name(index, &rule.name)?;
            let when = rule.when.as_deref().filter(|source| !source.trim().is_empty());
            let when = when.map(|source| compile("when", source, &Type::Bool)).transpose()?;
            let price = compile("price", &rule.price, &Type::Int)?;
            for expression in when.iter().chain([&price]) {
                compiled.reads.extend(expression.reads());
                compiled.steps += expression.steps();
                if let Some(error) = &expression.unknown_value {
                    compiled.unknown_value.get_or_insert_with(|| error.clone());
                }
            }
            compiled.rules.push(CompiledRule { name, when, price });
        }
        Ok(compiled)
    }

    fn check_draft(compiled: &Compiled) -> Result<()> {
        compiled.unknown_value.clone().map_or(Ok(()), Err)
    }
}

/// What one rule does to a ticket.
#[derive(PartialEq)]
pub(super) enum Effect {
    Sets(i64),
    /// Its condition is false.
    DoesNotApply,
    /// It would replace the zone's own price with a lower one for all zones.
    Skipped,
    Fails(&'static str),
}

impl Effect {
    fn raises(&self, price: i64) -> bool {
        matches!(self, Self::Sets(new) if *new > price)
    }
}

impl Compiled {
    pub(super) fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    pub(super) fn reads(&self, variable: &str) -> bool {
        self.reads.contains(variable)
    }

    pub(super) fn names_zone(&self, zone: &str) -> bool {
        self.reads("zone") && self.sources.iter().any(|rule| rule.names_zone(zone))
    }

    /// Whether pricing needs a read of the trip from the cluster.
    pub(super) fn reads_occupancy(&self) -> bool {
        self.reads("occupancy_percent") || self.reads("seats_left")
    }

    pub(super) fn reads_stops(&self) -> bool {
        self.reads("origin") || self.reads("destination")
    }

    pub(super) fn names_stop(&self, stop: &str) -> bool {
        self.rules.iter().any(|rule| rule.names_stop(stop))
    }

    /// Applies the rules in order. The first that fails or has lost its stop ends the sale.
    pub(super) fn price(
        &self,
        mut ticket: Ticket,
        mut observe: impl FnMut(&str, &Effect),
    ) -> Result<i64, NoPrice> {
        ticket.price = ticket.base_price;
        let mut lost_zone = None;
        let mut has_own_surcharge = false;
        for (rule, source) in self.rules.iter().zip(&self.sources) {
            let effect = rule.apply(&ticket);
            observe(&rule.name, &effect);
            rule.check_stops(&ticket, &effect)?;
            if !ticket.former_zones.is_empty() {
                if source.names_zone(&ticket.zone) {
                    has_own_surcharge |= effect.raises(ticket.price);
                } else if lost_zone.is_none() {
                    lost_zone = rule.lost_surcharge(source, &ticket, &effect);
                }
            }
            match effect {
                Effect::Sets(price) => ticket.price = price,
                Effect::DoesNotApply | Effect::Skipped => {}
                Effect::Fails(error) => {
                    return Err(NoPrice::RuleFailed { rule: rule.name.clone(), error });
                }
            }
        }
        // A surcharge for the zone's present name replaces the one for its former name.
        match lost_zone {
            Some(cause) if !has_own_surcharge => Err(cause),
            _ => Ok(ticket.price),
        }
    }
}

impl CompiledRule {
    fn apply(&self, ticket: &Ticket) -> Effect {
        match self.when.as_ref().map_or(Ok(true), |when| when.test(ticket)) {
            Ok(true) => {}
            Ok(false) => return Effect::DoesNotApply,
            Err(error) => return Effect::Fails(error),
        }
        match self.compute(ticket) {
            Ok(price) if self.undercuts(ticket, price) => Effect::Skipped,
            Ok(price) => Effect::Sets(price),
            Err(error) => Effect::Fails(error),
        }
    }

    fn compute(&self, ticket: &Ticket) -> Result<i64, &'static str> {
        Ok(self.price.compute(ticket)?.clamp(0, MAX_PRICE))
    }

    /// Whether its result is a price for all zones, and below the zone's own.
    fn undercuts(&self, ticket: &Ticket, price: i64) -> bool {
        if !ticket.has_own_price || price >= ticket.price || self.reads("zone") {
            return false;
        }
        // A discount follows the fare. A fixed price or a cap is the same in the dearest zone.
        let dearest = Ticket { price: MAX_PRICE, base_price: MAX_PRICE, ..ticket.clone() };
        self.compute(&dearest) == Ok(price)
    }

    /// Fails if it knows a stop only by a former name, and would have another effect under that.
    fn check_stops(&self, ticket: &Ticket, effect: &Effect) -> Result<(), NoPrice> {
        let lost = |present: &String, former: &[String]| {
            let known = former.iter().find(|name| self.names_stop(name))?;
            if self.names_stop(present) { None } else { Some((known.clone(), present.clone())) }
        };
        let origin = lost(&ticket.origin, &ticket.former_origins);
        let destination = lost(&ticket.destination, &ticket.former_destinations);
        let Some((former, present)) = destination.clone().or_else(|| origin.clone()) else {
            return Ok(());
        };
        let mut before = ticket.clone();
        if let Some((name, _)) = origin {
            before.origin = name;
        }
        if let Some((name, _)) = destination {
            before.destination = name;
        }
        if self.apply(&before) == *effect {
            return Ok(());
        }
        Err(NoPrice::LostStop { rule: self.name.clone(), former, present })
    }

    /// Set if it raises the price only under a former name of the zone.
    fn lost_surcharge(
        &self,
        source: &PriceRule,
        ticket: &Ticket,
        effect: &Effect,
    ) -> Option<NoPrice> {
        let former = ticket.former_zones.iter().find(|name| source.names_zone(name))?;
        let before = self.apply(&Ticket { zone: former.clone(), ..ticket.clone() });
        if before == *effect || !before.raises(ticket.price) {
            return None;
        }
        Some(NoPrice::LostZone { rule: self.name.clone(), former: former.clone() })
    }

    fn expressions(&self) -> impl Iterator<Item = &Expression<Ticket>> {
        self.when.iter().chain([&self.price])
    }

    fn reads(&self, variable: &str) -> bool {
        self.expressions().any(|it| it.reads().any(|name| name == variable))
    }

    fn names_stop(&self, stop: &str) -> bool {
        let reads_stops = self.reads("origin") || self.reads("destination");
        reads_stops && self.expressions().any(|it| it.quotes(stop))
    }
}

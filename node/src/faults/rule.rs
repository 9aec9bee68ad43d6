//! A fault rule: its scope, effect and expiry.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use actors::ids::{BuyerId, HoldId, TripId};
use actors::seat_map::{BodyRef, CommandRef, OpRef};
use actors::telemetry::metrics;
use proto::commands::CommandKind;
use proto::pb::{self, Problem, order_fault_request::Effect as Wire};

use super::Injection;
use crate::wire::{self, RoutedRef};

/// Allowed fault duration.
const FOR_MS: RangeInclusive<u64> = 1..=600_000;

/// Allowed reply delay.
const DELAY_MS: RangeInclusive<u64> = 1..=60_000;

/// Allowed interval between leader changes.
const EVERY_MS: RangeInclusive<u64> = 200..=60_000;

/// The `per_mille` value that matches every command.
const ALL: u32 = 1_000;

/// Maximum number of holds tracked for a buyer. Commands on further holds do not match.
const MAX_TRACKED_HOLDS: usize = 65_536;

/// An active fault.
#[derive(Debug)]
pub(super) struct Rule {
    pub(super) id: u64,
    pub(super) ends: Instant,
    pub(super) hits: u64,
    wire: pb::OrderFaultRequest,
    trip: Option<TripId>,
    command: Option<&'static str>,
    buyer: Option<BuyerId>,
    /// The holds of `buyer` seen so far.
    holds: BTreeSet<HoldId>,
    per_mille: u32,
    effect: Effect,
}

#[derive(Clone, Copy, Debug)]
enum Effect {
    Commands(Injection),
    Leaders(Duration),
}

/// Parameters of a leader-change fault.
#[derive(Clone, Debug)]
pub(crate) struct ChangeLeaders {
    /// Restricts the fault to this trip's shard.
    pub(crate) trip: Option<TripId>,
    /// Interval between transfers.
    pub(crate) every: Duration,
}

impl Rule {
    /// Validates a request and creates a rule that starts now.
    pub(super) fn read(id: u64, wire: pb::OrderFaultRequest) -> Result<Self, Problem> {
        let scope = wire.scope.clone().unwrap_or_default();
        let effect =
            wire.effect.ok_or_else(|| Problem::invalid("effect", "an effect is required"))?;
        let effect = match effect {
            Wire::DelayAnswers(delay) => {
                let by = within("delay_answers.ms", delay.ms, DELAY_MS)?;
                Effect::Commands(Injection::Late(by))
            }
            Wire::LoseAnswers(_) => Effect::Commands(Injection::Lost),
            Wire::RefuseOverloaded(_) => Effect::Commands(Injection::Overloaded),
            Wire::ChangeLeaders(change) => {
                let narrow = !scope.command.is_empty() || !scope.buyer_id.is_empty();
                if narrow || scope.per_mille != 0 {
                    let why = "leader changes can be scoped only by trip";
                    return Err(Problem::invalid("scope", why));
                }
                Effect::Leaders(within("change_leaders.every_ms", change.every_ms, EVERY_MS)?)
            }
        };
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        let per_mille = match scope.per_mille {
            0 => ALL,
            share if share <= ALL => share,
            share => {
                let why = format!("must be between 1 and {ALL}, got {share}");
                return Err(Problem::invalid("scope.per_mille", why));
            }
        };
        Ok(Self {
            id,
            ends: Instant::now() + within("for_ms", wire.for_ms, FOR_MS)?,
            hits: 0,
            trip: given(&scope.trip_id).map(|trip| wire::trip_id(&trip)).transpose()?,
            command: given(&scope.command).map(|name| command_named(&name)).transpose()?,
            buyer: given(&scope.buyer_id).map(|buyer| wire::buyer_id(&buyer)).transpose()?,
            holds: BTreeSet::new(),
            per_mille,
            effect,
            wire,
        })
    }

    /// Converts the rule to protobuf.
    pub(super) fn to_wire(&self) -> pb::OrderedFault {
        let left = self.ends.saturating_duration_since(Instant::now()).as_millis();
        pb::OrderedFault {
            fault_id: self.id,
            order: Some(self.wire.clone()),
            left_ms: u64::try_from(left).unwrap_or(u64::MAX),
            met: self.hits,
        }
    }

    pub(super) fn change_leaders(&self) -> Option<ChangeLeaders> {
        let Effect::Leaders(every) = self.effect else { return None };
        Some(ChangeLeaders { trip: self.trip.clone(), every })
    }

    /// Returns the rule's effect if it matches the command.
    pub(super) fn evaluate(
        &mut self,
        RoutedRef { trip, command }: &RoutedRef<'_>,
    ) -> Option<Injection> {
        let Effect::Commands(injection) = self.effect else { return None };
        let fits = self.trip.as_ref().is_none_or(|wanted| wanted == trip)
            && self.matches_buyer(command)
            && self.command.is_none_or(|wanted| wanted == command.body.kind().label());
        let chosen = || self.per_mille == ALL || rand::random_range(0..ALL) < self.per_mille;
        (fits && chosen()).then_some(injection)
    }

    fn matches_buyer(&mut self, command: &CommandRef<'_>) -> bool {
        let Some(wanted) = &self.buyer else { return true };
        if let Some(buyer) = command.body.buyer() {
            let is_theirs = buyer == wanted.borrowed();
            if is_theirs && self.holds.len() < MAX_TRACKED_HOLDS {
                self.holds.insert(command.id.into());
            }
            return is_theirs;
        }
        hold(&command.body).is_some_and(|hold| self.holds.contains(&hold))
    }
}

fn within(field: &str, ms: u64, allowed: RangeInclusive<u64>) -> Result<Duration, Problem> {
    if allowed.contains(&ms) {
        return Ok(Duration::from_millis(ms));
    }
    let (min, max) = allowed.into_inner();
    Err(Problem::invalid(field, format!("must be between {min} and {max}, got {ms}")))
}

fn command_named(name: &str) -> Result<&'static str, Problem> {
    // The steps of a bundle are how a fault reaches the confirm of a journey or an exchange.
    let known = metrics::NAMES.iter().copied().chain([CommandKind::BundleStep.label()]);
    known.clone().find(|known| *known == name).ok_or_else(|| {
        let names: Vec<&str> = known.collect();
        let why = format!("unknown command {name:?}; expected one of: {}", names.join(", "));
        Problem::invalid("scope.command", why)
    })
}

/// The existing hold that a command refers to.
fn hold(body: &BodyRef<'_>) -> Option<HoldId> {
    match &body.op {
        OpRef::Extend(about) => Some(about.hold),
        OpRef::BeginPayment(about) => Some(about.hold),
        OpRef::Confirm(about) => Some(about.hold),
        OpRef::Release(about) => Some(about.hold),
        OpRef::Cancel(about) => Some(about.hold),
        OpRef::Swap(about) => Some(about.hold),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use actors::ids::CommandId;
    use actors::seat_map::{Command, CommandBody, Confirm, HoldQuantity, Span, ZoneRef};
    use proto::ids::ZoneNo;

    use super::*;
    use crate::wire::Routed;

    fn rule(scope: pb::FaultScope) -> Rule {
        let effect = Some(Wire::LoseAnswers(pb::LoseAnswers {}));
        let wire = pb::OrderFaultRequest { scope: Some(scope), effect, for_ms: 1_000 };
        Rule::read(1, wire).unwrap()
    }

    fn id(number: u128) -> CommandId {
        CommandId::from_u128(number).unwrap()
    }

    fn held(trip: &str, buyer: &str, number: u128) -> Routed {
        let body = CommandBody::HoldQuantity(HoldQuantity {
            buyer: BuyerId::new(buyer).unwrap(),
            zone: ZoneRef::Number(ZoneNo::new(0)),
            quantity: 1,
            legs: Span::Whole,
            ttl_ms: 0,
        });
        Routed { trip: TripId::new(trip).unwrap(), command: Command { id: id(number), body } }
    }

    fn confirmed(trip: &str, number: u128) -> Routed {
        let hold = id(number).into();
        let body = CommandBody::Confirm(Confirm { hold, fence: None, late: None });
        Routed { trip: TripId::new(trip).unwrap(), command: Command { id: id(99), body } }
    }

    #[test]
    fn buyer_scope_matches_later_commands_on_the_hold() {
        let mut rule = rule(pb::FaultScope {
            trip_id: "t".into(),
            command: "confirm".into(),
            buyer_id: "ann".into(),
            per_mille: 0,
        });
        assert_eq!(rule.evaluate(&held("t", "ann", 1).borrowed()), None, "only confirms match");
        assert_eq!(rule.evaluate(&held("t", "bob", 2).borrowed()), None);
        assert_eq!(rule.evaluate(&confirmed("t", 2).borrowed()), None);
        assert_eq!(rule.evaluate(&confirmed("u", 1).borrowed()), None, "another trip");
        assert_eq!(rule.evaluate(&confirmed("t", 1).borrowed()), Some(Injection::Lost));
    }

    #[test]
    fn per_mille_sets_the_fraction_of_matches() {
        let mut rule = rule(pb::FaultScope { per_mille: 250, ..Default::default() });
        let met = (1..=4_000)
            .filter(|&n| rule.evaluate(&held("t", "ann", n).borrowed()).is_some())
            .count();
        assert!((800..1_200).contains(&met), "{met}");
    }

    #[test]
    fn invalid_requests_name_the_field() {
        let lose = || Some(Wire::LoseAnswers(pb::LoseAnswers {}));
        let scope = |command: &str, per_mille| {
            Some(pb::FaultScope { command: command.into(), per_mille, ..Default::default() })
        };
        let request = |scope, effect, for_ms| pb::OrderFaultRequest { scope, effect, for_ms };
        let delay = |ms| Some(Wire::DelayAnswers(pb::DelayAnswers { ms }));
        let change = |every_ms| Some(Wire::ChangeLeaders(pb::ChangeLeaders { every_ms }));
        let cases = [
            (request(None, None, 1), "effect"),
            (request(None, lose(), 0), "for_ms"),
            (request(None, lose(), 600_001), "for_ms"),
            (request(None, delay(0), 1), "delay_answers.ms"),
            (request(None, change(100), 1), "change_leaders.every_ms"),
            (request(scope("hold", 0), change(500), 1), "scope"),
            (request(scope("buy", 0), lose(), 1), "scope.command"),
            (request(scope("hold", 1_001), lose(), 1), "scope.per_mille"),
        ];
        for (wire, field) in cases {
            let problem = Rule::read(1, wire).unwrap_err();
            assert_eq!(problem.field, field, "{}", problem.message);
        }
    }
}

//! An organisation's limits and risk rules as they are saved.

use base::config::fraud::Decision;
use base::error::Result;
use sales::admission::limits::BuyerLimits;
use sales::rules::{self, Expression, RuleSet, Type};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::facts::{Facts, VARIABLES};

#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"name": "Large order", "when": "amount > 50000", "decision": "review"}))]
pub(super) struct RiskRule {
    name: String,
    /// A CEL condition.
    when: String,
    decision: Decision,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Policy {
    pub(super) limits: BuyerLimits,
    pub(super) rules: Vec<RiskRule>,
}

#[derive(Default)]
pub(super) struct Compiled {
    pub(super) limits: BuyerLimits,
    rules: Vec<(String, Expression<Facts>, Decision)>,
}

impl RuleSet for Policy {
    const KIND: &'static str = "fraud";
    type Compiled = Compiled;

    fn compile(&self) -> Result<Compiled> {
        self.limits.validate()?;
        rules::check_count(self.rules.len())?;
        let mut compiled = Compiled { limits: self.limits, rules: Vec::new() };
        for (index, rule) in self.rules.iter().enumerate() {
            let name = rules::rule_name(index, &rule.name)?;
            let field = format!("rules[{index}].when");
            let when = Expression::compile(&field, &rule.when, &VARIABLES, &Type::Bool)?;
            compiled.rules.push((name, when, rule.decision));
        }
        Ok(compiled)
    }
}

impl Compiled {
    pub(super) fn has_rules(&self) -> bool {
        !self.rules.is_empty()
    }

    /// The first rule that matches decides, so `allow` rules can make exceptions. A rule that fails
    /// leaves the decision to a review. An unverified address or number allows nothing.
    pub(super) fn decide(&self, facts: &Facts) -> Option<(Decision, String)> {
        let verified = facts.verified();
        let test = |when: &Expression<Facts>, decision| -> Result<bool, &str> {
            Ok(when.test(facts)? && (decision != Decision::Allow || when.test(&verified)?))
        };
        self.rules.iter().find_map(|(name, when, decision)| match test(when, *decision) {
            Ok(matched) => matched.then(|| (*decision, name.clone())),
            Err(reason) => {
                metrics::counter!("rule_failures_total", "kind" => "fraud").increment(1);
                Some((Decision::Review, format!("{name}: {reason}")))
            }
        })
    }
}

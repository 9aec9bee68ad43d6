//! What the checks of one phase have found.

use std::collections::BTreeMap;

use super::rule::Rule;
use super::text::printable;

/// The result for the purchases of one phase.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Comparison {
    /// What does not match, as printable text.
    pub mismatches: Vec<(Rule, String)>,
    /// Whether the service is still working on an order.
    pub is_pending: bool,
    /// How many items each rule was checked for.
    checked: BTreeMap<Rule, usize>,
}

impl Comparison {
    /// Whether nothing is left that the service could put right.
    pub(super) fn is_settled(&self) -> bool {
        !self.is_pending && self.mismatches.iter().all(|(rule, _)| *rule == Rule::RetryUnderNewId)
    }

    pub(super) fn has(&self, wanted: Rule) -> bool {
        self.mismatches.iter().any(|(rule, _)| *rule == wanted)
    }

    pub(super) fn checked(&self, rule: Rule) -> usize {
        self.checked.get(&rule).copied().unwrap_or(0)
    }

    pub(super) fn count(&mut self, rule: Rule, items: usize) {
        *self.checked.entry(rule).or_default() += items;
    }

    pub(super) fn add(&mut self, rule: Rule, text: &str) {
        self.mismatches.push((rule, printable(text)));
    }
}

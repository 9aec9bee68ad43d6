//! Which sale rules an update changes.
//!
//! # Example
//! A trip has a buyer limit. An update that names `no_single_gaps` keeps the limit. One that only
//! gives `no_single_gaps` a value is refused, because its caller may not expect to lose the limit.

use proto::pb::SaleRules;

use super::open::Rules;
use super::policy::TripPolicy;

/// All sale rules of a trip.
type AllRules = (Rules, TripPolicy);

/// How an update's rules relate to those of the trip. All but `All` need cluster version 8.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RuleScope {
    /// They replace all rules.
    #[default]
    All,
    /// These rules change, and the others keep their value.
    Named(RuleSet),
    /// The caller gave only these a value. The update replaces all rules, but is refused if that
    /// resets one that the trip has set.
    Given(RuleSet),
}

/// Some sale rules. Bit `n` stands for the rule at index `n` of [`SaleRules::FIELDS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RuleSet(pub(crate) u32);

impl RuleSet {
    /// Every rule.
    pub const ALL: Self = Self((1 << SaleRules::FIELDS.len()) - 1);

    /// The rules with these field names.
    ///
    /// # Errors
    /// The first name that no rule has.
    pub fn of<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<Self, &'a str> {
        let mut bits = 0;
        for name in names {
            let index = SaleRules::FIELDS.iter().position(|&field| field == name).ok_or(name)?;
            bits |= 1_u32 << index;
        }
        Ok(Self(bits))
    }

    pub(crate) fn names(self) -> impl Iterator<Item = &'static str> {
        let fields = SaleRules::FIELDS.iter().enumerate();
        fields.filter(move |(index, _)| (self.0 >> index) & 1 == 1).map(|(_, &name)| name)
    }

    /// The rules `old`, with these taken from `new`.
    pub(crate) fn merge(self, mut old: AllRules, new: &AllRules) -> AllRules {
        for name in self.names() {
            copy_rule(name, new, &mut old);
        }
        old
    }

    /// The other rules that are set in `old` and have another value in `new`, if there are any.
    pub(crate) fn find_resets(self, old: &AllRules, new: &AllRules) -> Option<Self> {
        let defaults = AllRules::default();
        let mut resets = 0;
        for index in 0..SaleRules::FIELDS.len() {
            let rule = Self(1 << index);
            let differs_in = |other: &AllRules| rule.merge(old.clone(), other) != *old;
            let is_given = self.0 & rule.0 != 0;
            let is_set = differs_in(&defaults);
            if !is_given && is_set && differs_in(new) {
                resets |= rule.0;
            }
        }
        (resets != 0).then_some(Self(resets))
    }
}

fn copy_rule(name: &str, from: &AllRules, (rules, policy): &mut AllRules) {
    match name {
        "sale_opens_at_ms" => rules.sale_opens_at = from.0.sale_opens_at,
        "sale_closes_at_ms" => rules.sale_closes_at = from.0.sale_closes_at,
        "max_seats_per_buyer" => rules.max_seats_per_buyer = from.0.max_seats_per_buyer,
        "max_seats_per_hold" => rules.max_seats_per_hold = from.0.max_seats_per_hold,
        "min_hold_ttl_ms" => rules.ttl_min_ms = from.0.ttl_min_ms,
        "default_hold_ttl_ms" => rules.ttl_default_ms = from.0.ttl_default_ms,
        "max_hold_ttl_ms" => rules.ttl_max_ms = from.0.ttl_max_ms,
        "max_payment_window_ms" => rules.payment_window_ms = from.0.payment_window_ms,
        "hold_cap_ms" => rules.hold_cap_ms = from.0.hold_cap_ms,
        "late" => rules.late = from.0.late,
        "close_at_departure" => policy.close_at_departure = from.1.close_at_departure,
        "close_offset_ms" => policy.close_offset_ms = from.1.close_offset_ms,
        "entitlements" => policy.entitlements = from.1.entitlements,
        "companion_needs_accessible" => {
            policy.companion_needs_accessible = from.1.companion_needs_accessible
        }
        "archive_after_ms" => policy.archive_after_ms = from.1.archive_after_ms,
        "whole_units" => policy.whole_units = from.1.whole_units,
        "no_single_gaps" => policy.no_single_gaps = from.1.no_single_gaps,
        _ => unreachable!("{name} is not a sale rule"),
    }
}

//! The sale rules by name, as `TripUpdate.rule_fields` lists them.

use crate::pb::{OpenTripRequest, SaleRules, TripUpdate};

/// The bit of `entitlements` that makes a node of 0.5.0 refuse a request that it would misread: an
/// update of only some rules or with patches, or a new trip with suspensions.
const PARTIAL_MARK: u32 = 1 << 31;

macro_rules! fields {
    ($($field:ident),* $(,)?) => {
        impl SaleRules {
            /// The field names of all rules. Log entries store a rule by its index here.
            pub const FIELDS: &[&str] = &[$(stringify!($field)),*];

            /// The names of the rules that are not at their zero value.
            #[must_use]
            pub fn set_fields(&self) -> Vec<&'static str> {
                let zero = Self::default();
                let fields = [$((stringify!($field), self.$field != zero.$field)),*];
                fields.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect()
            }

            /// The named rules, with all others at their zero value.
            fn only(&self, names: &[String]) -> Self {
                let zero = Self::default();
                let source = |field: &str| {
                    if names.iter().any(|name| name == field) { *self } else { zero }
                };
                Self { $($field: source(stringify!($field)).$field),* }
            }
        }
    };
}

fields!(
    sale_opens_at_ms,
    sale_closes_at_ms,
    max_seats_per_buyer,
    max_seats_per_hold,
    min_hold_ttl_ms,
    default_hold_ttl_ms,
    max_hold_ttl_ms,
    max_payment_window_ms,
    hold_cap_ms,
    late,
    close_at_departure,
    close_offset_ms,
    entitlements,
    companion_needs_accessible,
    archive_after_ms,
    whole_units,
    no_single_gaps,
);

impl SaleRules {
    /// Whether they have every value that a trip never lacks, as the rules that `GetTrip` returns do.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        let durations = [
            self.min_hold_ttl_ms,
            self.default_hold_ttl_ms,
            self.max_hold_ttl_ms,
            self.max_payment_window_ms,
            self.hold_cap_ms,
        ];
        self.late != 0 && !durations.contains(&0)
    }
}

impl TripUpdate {
    /// An update of the named rules. Each name is a field of [`SaleRules`].
    #[must_use]
    pub fn of_rules(rules: SaleRules, names: &[&str]) -> Self {
        let rule_fields = names.iter().map(|&name| name.to_owned()).collect();
        Self { rules: Some(rules), rule_fields, ..Self::default() }
    }

    /// An update that replaces all rules. Those at their zero value return to their default.
    #[must_use]
    pub fn of_all_rules(rules: SaleRules) -> Self {
        Self::of_rules(rules, SaleRules::FIELDS)
    }

    /// Sets the fields that keep a node of 0.5.0 from doing other than the caller meant.
    #[doc(hidden)]
    pub fn guard_rules(&mut self) {
        self.knows_selection_rules = true;
        let is_named = |&field: &&str| self.rule_fields.iter().any(|name| name == field);
        let is_partial = !self.rule_fields.is_empty() && !SaleRules::FIELDS.iter().all(is_named);
        if is_partial || self.has_patches() {
            self.rules.get_or_insert_default().entitlements |= PARTIAL_MARK;
        }
    }

    /// `rules` as the caller gave them, before [`Self::guard_rules`] marked them for patches.
    #[doc(hidden)]
    #[must_use]
    pub fn given_rules(&self) -> Option<SaleRules> {
        let mut rules = self.rules?;
        let is_marked = self.has_patches() && rules.entitlements & PARTIAL_MARK != 0;
        if !is_marked {
            return Some(rules);
        }
        rules.entitlements &= !PARTIAL_MARK;
        (rules != SaleRules::default()).then_some(rules)
    }

    /// The values of the rules in `rule_fields`. All others are zero.
    #[doc(hidden)]
    #[must_use]
    pub fn named_rules(&self) -> SaleRules {
        let mut rules = self.rules.unwrap_or_default().only(&self.rule_fields);
        rules.entitlements &= !PARTIAL_MARK;
        rules
    }
}

impl OpenTripRequest {
    /// Marks a request with suspensions, so that no node opens its trip on sale.
    #[doc(hidden)]
    pub fn guard_suspensions(&mut self) {
        if !self.suspensions.is_empty() {
            self.rules.get_or_insert_default().entitlements |= PARTIAL_MARK;
        }
    }

    /// `rules` as the caller gave them, before [`Self::guard_suspensions`].
    #[doc(hidden)]
    #[must_use]
    pub fn given_rules(&self) -> SaleRules {
        let mut rules = self.rules.unwrap_or_default();
        if !self.suspensions.is_empty() {
            rules.entitlements &= !PARTIAL_MARK;
        }
        rules
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_update_of_some_rules_is_marked_for_older_nodes() {
        let rules = SaleRules { entitlements: 4, whole_units: true, ..SaleRules::default() };
        let mut some = TripUpdate::of_rules(rules, &["entitlements"]);
        some.guard_rules();
        assert_eq!(some.rules.unwrap().entitlements, 4 | PARTIAL_MARK);
        assert_eq!(some.named_rules(), SaleRules { entitlements: 4, ..SaleRules::default() });

        let mut all = TripUpdate::of_all_rules(rules);
        all.guard_rules();
        assert_eq!(all.rules, Some(rules));
    }

    #[test]
    fn an_update_with_patches_is_marked_and_keeps_its_rules() {
        let rules = SaleRules { entitlements: 4, ..SaleRules::default() };
        for rules in [None, Some(rules)] {
            let update = TripUpdate { rules, ..TripUpdate::default() };
            let mut update = update.with_other_zone("First", "Standard");
            update.guard_rules();
            assert_ne!(update.rules.unwrap().entitlements & PARTIAL_MARK, 0);
            assert_eq!(update.given_rules(), rules);
        }
    }
}

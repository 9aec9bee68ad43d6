//! The output of the `payments` command, and its check against the orders.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::comparison::Comparison;
use super::orders::{Id, Order, State, parse_list};
use super::rule::Rule;

const EXAMPLE: &str = r#"[] or [{"order": "17", "trip": "t", "kind": "charge", "amount": 1200}]"#;

/// Money that has moved.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(expecting = "a payment")]
pub(super) struct Payment {
    pub(super) order: Id,
    pub(super) trip: String,
    kind: Kind,
    amount: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Charge,
    Refund,
}

impl Payment {
    /// Negative for a refund.
    pub(super) fn signed_amount(&self) -> i128 {
        let amount = i128::from(self.amount);
        if self.kind == Kind::Charge { amount } else { -amount }
    }
}

impl std::fmt::Display for Payment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = if self.kind == Kind::Charge { "charge" } else { "refund" };
        write!(f, "order {} has a {kind} of {}", self.order.0, self.amount)
    }
}

pub(super) fn parse_payments(output: &[u8]) -> Result<Vec<Payment>, String> {
    parse_list(output, EXAMPLE)
}

/// Checks each finished order of a script, and each payment whose order is not listed.
pub(super) fn check(orders: &[Order], payments: &[Payment], found: &mut Comparison) {
    use Rule::{ChargeNotRefunded, ChargedTwice, RefundedTwice, TicketWithoutCharge};
    let ids = orders.iter().map(|it| &it.id).chain(payments.iter().map(|it| &it.order.0));
    for id in BTreeSet::from_iter(ids) {
        // A journey is listed once for each of its trips.
        let listed = Vec::from_iter(orders.iter().filter(|order| order.id == *id));
        if listed.iter().any(|order| order.state == State::Pending) {
            continue;
        }
        for rule in [TicketWithoutCharge, ChargedTwice, ChargeNotRefunded, RefundedTwice] {
            found.count(rule, 1);
        }
        let account = Account::of(payments.iter().filter(|payment| payment.order.0 == *id));
        let paid = listed.iter().find(|order| order.state == State::Paid);
        let kept = account.charged - account.refunded;
        let price = account.price();
        let rule = match paid {
            _ if kept < 0 => RefundedTwice,
            _ if kept > price => ChargedTwice,
            Some(_) if kept == 0 => TicketWithoutCharge,
            // Less than the price is a cancellation fee.
            None if kept > 0 && kept == price => ChargeNotRefunded,
            _ => continue,
        };
        let order = paid.or(listed.first());
        let order = order.map_or_else(|| format!("order {id} is not listed"), |it| it.to_string());
        let Account { charged, refunded, .. } = account;
        found.add(rule, &format!("{order}; {charged} was charged and {refunded} refunded"));
    }
}

/// The sums of one order.
#[derive(Default)]
struct Account<'a> {
    charged: i128,
    refunded: i128,
    /// A journey may have one charge for each trip.
    largest_charges: BTreeMap<&'a str, i128>,
}

impl<'a> Account<'a> {
    fn of(payments: impl Iterator<Item = &'a Payment>) -> Self {
        let mut account = Self::default();
        for payment in payments {
            let amount = i128::from(payment.amount);
            if payment.kind == Kind::Refund {
                account.refunded += amount;
            } else {
                account.charged += amount;
                let largest = account.largest_charges.entry(&payment.trip).or_default();
                *largest = amount.max(*largest);
            }
        }
        account
    }

    fn price(&self) -> i128 {
        self.largest_charges.values().sum()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::service::parse_orders;

    /// Positive amounts are charges, and negative ones refunds.
    fn findings(state: Option<&str>, amounts: &[i64]) -> Vec<Rule> {
        let order = state.map(|state| json!({"id": 7, "trip": "t", "state": state, "seats": []}));
        let payments = amounts.iter().map(|amount| {
            let kind = if *amount > 0 { "charge" } else { "refund" };
            json!({"order": "7", "trip": "t", "kind": kind, "amount": amount.abs()})
        });
        let orders = parse_orders(&serde_json::to_vec(&Vec::from_iter(order)).unwrap()).unwrap();
        let payments = serde_json::to_vec(&Vec::from_iter(payments)).unwrap();
        let mut found = Comparison::default();
        check(&orders, &parse_payments(&payments).unwrap(), &mut found);
        found.mismatches.into_iter().map(|(rule, _)| rule).collect()
    }

    #[test]
    fn each_balance_gets_its_finding() {
        use Rule::*;
        let cases: &[(Option<&str>, &[i64], &[Rule])] = &[
            (Some("paid"), &[1200], &[]),
            (Some("paid"), &[1200, 1200, -1200], &[]),
            (Some("refunded"), &[1200, -1200], &[]),
            (Some("refunded"), &[1200, -1000], &[]),
            (Some("unpaid"), &[], &[]),
            (Some("pending"), &[1200, 1200], &[]),
            (None, &[1200, -1200], &[]),
            (Some("paid"), &[1200, 1200], &[ChargedTwice]),
            (Some("paid"), &[], &[TicketWithoutCharge]),
            (Some("paid"), &[1200, -1200], &[TicketWithoutCharge]),
            (Some("unpaid"), &[1200], &[ChargeNotRefunded]),
            (Some("refunded"), &[1200, 1200, -1200], &[ChargeNotRefunded]),
            (None, &[1200], &[ChargeNotRefunded]),
            (Some("refunded"), &[1200, -1200, -1200], &[RefundedTwice]),
            (Some("refunded"), &[-1200], &[RefundedTwice]),
        ];
        for (state, amounts, expected) in cases {
            assert_eq!(findings(*state, amounts), *expected, "{state:?} with {amounts:?}");
        }
    }

    #[test]
    fn bad_payments_name_their_cause() {
        let payment = r#"[{"order": 7, "trip": "t", "kind": "charge", "amount": 5}]"#;
        for (from, to, cause) in [
            ("5", "-5", "invalid value: integer `-5`"),
            ("5", "0.5", "invalid type: floating point"),
            ("charge", "capture", "unknown variant `capture`"),
            ("trip", "tour", "missing field `trip`"),
        ] {
            let error = parse_payments(payment.replace(from, to).as_bytes()).unwrap_err();
            assert!(error.contains(cause), "{to}: {error}");
        }
    }
}

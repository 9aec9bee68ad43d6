//! The amounts that the provider can charge (<https://docs.stripe.com/currencies>).

use std::cmp::Reverse;

use base::config::{Config, ProviderName};
use base::error::{Code, Error, Result};
use base::money;

const AMOUNT_NOT_PAYABLE: Code = Code::new("AMOUNT_NOT_PAYABLE", 422);
/// Stripe's amounts have at most eight digits.
const STRIPE_MAXIMUM: i64 = 99_999_999;

/// In ISO 4217 minor units.
#[derive(Clone, Copy)]
pub struct Chargeable {
    step: i64,
    minimum: i64,
    maximum: i64,
}

impl Chargeable {
    pub(crate) const ANY: Self = Self { step: 1, minimum: 0, maximum: i64::MAX };

    fn of(config: &Config, currency: &str) -> Result<Self> {
        if config.payments.provider != Some(ProviderName::Stripe) {
            return Ok(Self::ANY);
        }
        let step = match currency {
            "BHD" | "JOD" | "KWD" | "OMR" | "TND" => 10,
            "MGA" => 100,
            // Stripe documents UGX both with and without decimals, and no unit for the others.
            "UGX" | "CLF" | "IQD" | "LYD" | "UYI" | "UYW" => {
                return Err(Error::invalid("currency", format!("{currency} cannot be charged")));
            }
            _ => 1,
        };
        // Stripe allows more digits in these currencies, depending on the payment method.
        let has_maximum = !matches!(currency, "COP" | "HUF" | "IDR" | "INR" | "JPY" | "LBP");
        let maximum = if has_maximum { from_stripe(STRIPE_MAXIMUM, currency) } else { i64::MAX };
        Ok(Self { step, minimum: stripe_minimum(currency), maximum })
    }

    /// For prices that are only shown. [`check_order`] refuses an unsupported currency.
    pub fn or_any(config: &Config, currency: &str) -> Self {
        Self::of(config, currency).unwrap_or(Self::ANY)
    }

    /// Rounds down, but not to zero, so that each ticket can be charged and refunded.
    pub fn round(self, price: i64) -> i64 {
        if price == 0 { 0 } else { (price - price % self.step).max(self.step) }
    }

    /// Divides the price in proportion to the weights, or equally if all are zero. The shares add
    /// up to the price: those that rounding has cut most, and then the first, get the remainder.
    pub(crate) fn shares(self, price: i64, weights: &[i64]) -> Vec<i64> {
        let is_equal = weights.iter().all(|&weight| weight == 0);
        let weight = |&weight: &i64| if is_equal { 1 } else { i128::from(weight) };
        let weights: Vec<i128> = weights.iter().map(weight).collect();
        let steps: i128 = (price / self.step).into();
        let total: i128 = weights.iter().sum();
        let mut shares: Vec<i128> = weights.iter().map(|&it| steps * it / total).collect();
        let mut order = Vec::from_iter(0..shares.len());
        order.sort_by_key(|&index| Reverse(steps * weights[index] % total));
        let remainder = steps - shares.iter().sum::<i128>();
        for &index in order.iter().take(remainder as usize) {
            shares[index] += 1;
        }
        shares.into_iter().map(|share| share as i64 * self.step).collect()
    }

    fn objection(self, amount: i64, currency: &str) -> Result<Option<String>> {
        let (rule, limit) = match amount {
            _ if amount < self.minimum => ("at least", self.minimum),
            _ if amount > self.maximum => ("at most", self.maximum),
            _ if amount % self.step != 0 => ("multiples of", self.step),
            _ => return Ok(None),
        };
        let limit = money::format(limit, currency)?;
        let amount = money::format(amount, currency)?;
        Ok(Some(format!("the payment provider charges {rule} {limit}, not {amount}")))
    }
}

/// Checks a price that is about to be published.
pub(crate) fn check_price(config: &Config, currency: &str, base: u32, per_leg: u32) -> Result<()> {
    let limits = Chargeable::of(config, currency)?;
    // With a price per leg, longer rides can reach the minimum.
    let part = Chargeable { minimum: 0, ..limits };
    let objection = if per_leg == 0 { limits } else { part }.objection(base.into(), currency)?;
    let objection = objection.or(part.objection(per_leg.into(), currency)?);
    objection.map_or(Ok(()), |reason| Err(Error::invalid("prices", reason)))
}

pub(crate) fn check_order(config: &Config, currency: &str, total: i64) -> Result<()> {
    let objection = Chargeable::of(config, currency)?.objection(total, currency)?;
    objection.map_or(Ok(()), |reason| Err(AMOUNT_NOT_PAYABLE.error(reason)))
}

/// For a reservation. The cluster gives the better refusal for an excessive quantity.
pub(crate) fn check_minimum(config: &Config, currency: &str, total: i64) -> Result<()> {
    let is_enough = total == 0 || total >= Chargeable::of(config, currency)?.minimum;
    if is_enough { Ok(()) } else { check_order(config, currency, total) }
}

/// In any other currency, the minimum depends on the exchange rate to the account's currency.
fn stripe_minimum(currency: &str) -> i64 {
    match currency {
        "GBP" => 30,
        "AUD" | "BRL" | "CAD" | "CHF" | "EUR" | "INR" | "JPY" | "NZD" | "SGD" | "USD" => 50,
        "AED" | "MYR" | "PLN" | "RON" => 200,
        "DKK" => 250,
        "NOK" | "SEK" => 300,
        "HKD" => 400,
        "MXN" | "THB" => 1000,
        "CZK" => 1500,
        "HUF" => 17_500,
        _ => 1,
    }
}

/// A number of Stripe's units, and the number of minor units that it is worth.
fn stripe_ratio(currency: &str) -> (i64, i64) {
    match currency {
        "ISK" | "isk" => (100, 1),
        "MGA" | "mga" => (1, 100),
        _ => (1, 1),
    }
}

pub(super) fn to_stripe(amount: i64, currency: &str) -> i64 {
    let (stripe, minor) = stripe_ratio(currency);
    amount.saturating_mul(stripe) / minor
}

pub(super) fn from_stripe(amount: i64, currency: &str) -> i64 {
    let (stripe, minor) = stripe_ratio(currency);
    amount.saturating_mul(minor) / stripe
}

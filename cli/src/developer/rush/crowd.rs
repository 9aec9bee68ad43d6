//! When buyers arrive, and how their checkouts end.

use std::f64::consts::{E, SQRT_2};
use std::time::Duration;

use clap::value_parser;

use crate::base::failure::Failure;
use crate::base::value;

const HOLD_TTL_WITH_ABANDONMENT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct Crowd {
    /// Buyers that arrive per second. Default: as many as the shop takes.
    #[arg(long, value_name = "BUYERS", value_parser = value_parser!(u32).range(1..))]
    arrival_rate: Option<u32>,
    /// Share of buyers that reserve and never pay. Their seats return when the hold expires.
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = percent)]
    abandon: u8,
    /// Share of paying buyers whose first card is declined. They pay with a second one.
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = percent)]
    decline: u8,
    /// Lifetime of a reservation, and its payment window. Default: 30s with --abandon, otherwise
    /// those of any trip.
    #[arg(long, value_name = "DURATION", value_parser = hold_ttl)]
    hold_ttl: Option<Duration>,
}

/// What a buyer does after reserving.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Checkout {
    Pay,
    PayAfterDecline,
    AbandonReservation,
    AbandonPayment,
}

fn percent(text: &str) -> Result<u8, String> {
    let number = text.strip_suffix('%').unwrap_or(text).parse().ok().filter(|&it| it <= 100);
    number.ok_or_else(|| "must be a whole percentage from 0 to 100".to_owned())
}

fn hold_ttl(text: &str) -> Result<Duration, String> {
    let ttl = value::duration(text)?;
    let allowed = Duration::from_secs(1)..=Duration::from_hours(1);
    if allowed.contains(&ttl) { Ok(ttl) } else { Err("must be from 1s to 1h".to_owned()) }
}

impl Crowd {
    pub(super) fn validate(self, buyers: u32, time_limit: Duration) -> Result<(), Failure> {
        match self.arrival_time(buyers as usize - 1) {
            Some(last) if last >= time_limit => {
                let message = format!("the last buyer would arrive after {} s", last.as_secs());
                Err(Failure::usage(message).hint("raise --arrival-rate or --time-limit"))
            }
            _ => Ok(()),
        }
    }

    /// Counted from the start of the sale. `None` without a rate.
    pub(super) fn arrival_time(self, buyer: usize) -> Option<Duration> {
        self.arrival_rate.map(|rate| Duration::from_secs(buyer as u64) / rate)
    }

    pub(super) fn abandons(self) -> bool {
        self.abandon > 0
    }

    pub(super) fn hold_ttl(self) -> Option<Duration> {
        self.hold_ttl.or(self.abandons().then_some(HOLD_TTL_WITH_ABANDONMENT))
    }

    /// Multiples of an irrational number spread the shares evenly over arrivals and party sizes,
    /// and are the same in every run.
    pub(super) fn checkout(self, buyer: usize) -> Checkout {
        let draw = |step: f64| ((buyer + 1) as f64 * step).fract() * 100.0;
        if draw(SQRT_2) < f64::from(self.abandon) / 2.0 {
            Checkout::AbandonReservation
        } else if draw(SQRT_2) < f64::from(self.abandon) {
            Checkout::AbandonPayment
        } else if draw(E) < f64::from(self.decline) {
            Checkout::PayAfterDecline
        } else {
            Checkout::Pay
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shares_hold_for_each_party_size() {
        let crowd = Crowd { abandon: 20, decline: 25, ..Crowd::default() };
        for first in 0..4 {
            for (checkout, expected) in [
                (Checkout::AbandonReservation, 100),
                (Checkout::AbandonPayment, 100),
                (Checkout::PayAfterDecline, 200),
            ] {
                let buyers = (first..4000).step_by(4);
                let count = buyers.filter(|&it| crowd.checkout(it) == checkout).count();
                assert!(count.abs_diff(expected) <= 10, "{count} instead of {expected}");
            }
        }
    }
}

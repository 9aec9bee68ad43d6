//! What a new booking must cost. Once it is paid, another invariant keeps its price.

use anyhow::{Result, ensure};
use serde_json::json;

use shop_invariants::Fare;

use super::observation::Observation;
use super::world::World;
use crate::app::buyer::Booking;
use crate::app::org::FARE;

pub(super) const INVARIANT: &str = "a booking has the price of its class";
/// Below every ordinary fare. Under one rule, no two fares of the model have the same price.
pub(super) const SAVER: i64 = 777;
/// A discount on two legs, but not on one.
pub(super) const FLEX: i64 = 1400;
pub(super) const THROUGH_FARES: [i64; 2] = [999, 2001];
const ORDINARY_FARES: [i64; 4] = [1250, FARE, THROUGH_FARES[0], THROUGH_FARES[1]];
pub(super) const SEASON: i64 = 2501;

/// The organisation's only price rule.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Rule {
    #[default]
    Unchanged,
    Surcharge,
    Double,
    Half,
    HalfForChildren,
    Free,
}

impl Rule {
    fn expression(self) -> &'static str {
        match self {
            Self::Unchanged => "price",
            Self::Surcharge => "price + 400",
            Self::Double => "price * 2",
            Self::Half => "price / 2",
            Self::HalfForChildren => "passenger == 'child' ? price / 2 : price",
            Self::Free => "0",
        }
    }

    fn price(self, base: i64, passenger: &str) -> i64 {
        match self {
            Self::Surcharge => base + 400,
            Self::Double => base * 2,
            Self::Half => base / 2,
            Self::HalfForChildren if passenger == "child" => base / 2,
            Self::Unchanged | Self::HalfForChildren => base,
            Self::Free => 0,
        }
    }

    /// Whether all tickets have the price that follows from one of the base fares.
    fn explains(self, booking: &Booking, bases: &[i64]) -> bool {
        let fares = || booking.fares.iter();
        bases.iter().any(|&base| fares().all(|it| it.price == self.price(base, &it.passenger)))
    }
}

#[derive(Default)]
pub(super) struct Prices {
    rule: Rule,
    /// The others that were in force since the last check.
    earlier_rules: Vec<Rule>,
}

impl Prices {
    pub(super) fn forget_earlier_rules(&mut self) {
        self.earlier_rules.clear();
    }

    /// For the response that has created the booking, which comes before any waiver.
    pub(super) fn check_new(&self, booking: &Booking) -> Result<()> {
        ensure!(has_price(booking, self.rule), "{booking:?} under the rule {:?}", self.rule);
        Ok(())
    }

    /// Tickets may keep the prices of `old` ones, one for one. The others cost what new ones do.
    pub(super) fn check_changed(&self, old: &Booking, new: &Booking) -> Result<()> {
        let mut left = old.fares.clone();
        let mut added = new.clone();
        if limited(old.fare_class.as_deref()) != limited(new.fare_class.as_deref()) {
            left.clear();
        }
        for fare in &mut added.fares {
            for old in &mut left {
                if (&old.passenger, old.price) == (&fare.passenger, fare.price) {
                    let kept = old.quantity.min(fare.quantity);
                    old.quantity -= kept;
                    fare.quantity -= kept;
                }
            }
        }
        added.fares.retain(|fare| fare.quantity > 0);
        let total: i64 = new.fares.iter().map(|it| it.price * i64::from(it.quantity)).sum();
        ensure!(new.amount == total, "the fares of {new:?} do not add up");
        self.check_new(&added)
    }

    /// For a booking that was made at some time since the last check, such as a waitlist offer.
    fn check_unseen(&self, booking: &Booking) -> Result<()> {
        let rules = Vec::from_iter(self.earlier_rules.iter().copied().chain([self.rule]));
        let is_right = |rule: &Rule| has_price(booking, *rule);
        ensure!(rules.iter().any(is_right), "{booking:?} under one of the rules {rules:?}");
        Ok(())
    }
}

pub(super) async fn set_rule(world: &mut World<'_>, rule: Rule) -> Result<()> {
    let all = json!({"name": "All", "when": "true", "price": rule.expression()});
    world.org.staff.put("operator/pricing", json!({"rules": [all]})).await?.ok()?;
    let earlier = std::mem::replace(&mut world.prices.rule, rule);
    world.prices.earlier_rules.push(earlier);
    Ok(())
}

fn has_price(booking: &Booking, rule: Rule) -> bool {
    let class = limited(booking.fare_class.as_deref());
    if booking.payment_method.as_deref() == Some("complimentary") {
        return class.is_none() && booking.amount == 0;
    } else if booking.season_title.is_some() {
        let is_single = |it: &Fare| {
            ORDINARY_FARES
                .iter()
                .any(|&base| it.single_price == Some(rule.price(base, &it.passenger)))
        };
        return class.is_none()
            && booking.fares.iter().all(|it| it.price <= SEASON && is_single(it));
    }
    match class {
        Some("saver") => rule.explains(booking, &[SAVER]),
        Some(_) => rule.explains(booking, &[FLEX]),
        None => rule.explains(booking, &ORDINARY_FARES),
    }
}

fn limited(class: Option<&str>) -> Option<&str> {
    class.filter(|class| !["", "regular"].contains(class))
}

/// Each booking names the class of its hold. Those that no response has shown get priced too.
pub(super) fn match_classes(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in &now.sales {
        let booking = &sale.booking;
        if world.sales.iter().all(|known| known.booking.id != booking.id) {
            world.prices.check_unseen(booking)?;
        }
        if let Some(hold) = now.holds.get(&sale.hold_key()) {
            let held = limited(Some(&hold.fare_class));
            ensure!(held == limited(booking.fare_class.as_deref()), "{booking:?} has {hold:?}");
        }
    }
    Ok(())
}

//! Why a ticket has no price, in words for staff and for buyers.

use base::error::{Code, Error};
use client_sdk::pb;

pub(super) const NOT_FOR_SALE: Code = Code::new("NOT_FOR_SALE", 409);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NoPrice {
    /// The route's table lacks the ride, and no price of the trip can replace it.
    NoFare,
    /// The table's fare for all zones is above the zone's own price on the trip.
    BelowTable,
    RuleFailed {
        rule: String,
        error: &'static str,
    },
    /// The rule would give another price if the stop still had its former name.
    LostStop {
        rule: String,
        former: String,
        present: String,
    },
    /// The rule would raise the price if the zone still had its former name.
    LostZone {
        rule: String,
        former: String,
    },
    /// The request has used up its steps. The ticket may well have a price.
    TooMuchWork,
}

impl NoPrice {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Self::NoFare => "no_fare",
            Self::BelowTable => "below_table",
            Self::RuleFailed { .. } => "rule_failed",
            Self::LostStop { .. } => "lost_stop",
            Self::LostZone { .. } => "lost_zone",
            Self::TooMuchWork => "too_much_work",
        }
    }

    /// The cause and the way forward, for staff.
    pub(crate) fn advice(&self) -> String {
        match self {
            Self::NoFare => {
                "the route's fare table has no fare for this zone; add one, or 0 for a free ride"
                    .to_owned()
            }
            Self::BelowTable => "the zone's own price is below the table's fare for all zones; \
                give the zone a fare in the table"
                .to_owned(),
            Self::RuleFailed { rule, error } => {
                format!("the price rule \"{rule}\" fails: {error}; correct the rule")
            }
            Self::LostStop { rule, former, present } => format!(
                "the price rule \"{rule}\" names the stop {former}, which is now {present}; \
                 name {present} in the rule"
            ),
            Self::LostZone { rule, former } => format!(
                "the price rule \"{rule}\" knows this zone only as {former}, unlike other rules; \
                 add its present name to the rule"
            ),
            Self::TooMuchWork => "the price rules are too much work; shorten them".to_owned(),
        }
    }

    /// What a buyer is told. It leaves out the seller's rules.
    pub fn refusal(&self, zone: &str) -> Error {
        if *self == Self::TooMuchWork {
            let message = "too many zones and passenger types to price at once; reserve fewer";
            return Code::from(pb::Code::TooLarge).error(message);
        }
        let message = format!("this ticket in {zone} is not for sale, because it has no price");
        NOT_FOR_SALE.error(message).detail("zone", zone).detail("reason", self.code())
    }
}

pub(crate) fn is_refusal(error: &Error) -> bool {
    error.code == NOT_FOR_SALE
}

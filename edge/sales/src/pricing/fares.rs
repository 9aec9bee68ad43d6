//! Passenger types, and the prices of a booking's tickets.

use base::store::columns::{from_json, stored_as, to_json};
use base::store::text_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Price rules decide what each type pays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Passenger {
    #[default]
    Adult,
    Child,
    Student,
    Senior,
}
text_enum!(Passenger);

impl Passenger {
    pub(super) const ALL: [Self; 4] = [Self::Adult, Self::Child, Self::Student, Self::Senior];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Adult => "adult",
            Self::Child => "child",
            Self::Student => "student",
            Self::Senior => "senior",
        }
    }
}

/// Consecutive tickets of the same kind.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Fare {
    pub passenger: Passenger,
    pub zone: String,
    pub quantity: u32,
    /// Of one ticket, in minor units.
    pub price: i64,
    /// On a date of a season ticket: what one such ticket cost when this date was bought alone.
    /// Absent if the seller refunds single dates at their share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub single_price: Option<i64>,
}

/// In the order of the seats.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Fares(pub Vec<Fare>);
stored_as!(Fares, String, to_json, from_json);

impl Fares {
    pub fn quantity(&self) -> u32 {
        self.0.iter().map(|fare| fare.quantity).sum()
    }

    /// Gives tickets the prices of `earlier` ones of the same zone and passenger type, one for one.
    pub(crate) fn with_prices_of(self, earlier: &Self) -> Self {
        let mut left = earlier.0.clone();
        let mut fares = Vec::new();
        for mut fare in self.0 {
            for old in &mut left {
                let quantity = old.quantity.min(fare.quantity);
                if quantity > 0 && old.passenger == fare.passenger && old.zone == fare.zone {
                    fares.push(Fare { quantity, ..old.clone() });
                    old.quantity -= quantity;
                    fare.quantity -= quantity;
                }
            }
            fares.extend((fare.quantity > 0).then_some(fare));
        }
        Self(fares)
    }

    /// The cluster refuses any quantity that could saturate.
    pub fn total(&self) -> i64 {
        let amounts = self.0.iter().map(|fare| fare.price.saturating_mul(fare.quantity.into()));
        amounts.fold(0, i64::saturating_add)
    }
}

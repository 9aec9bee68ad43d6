//! Passenger types, and the prices of a booking's tickets.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::store::columns::{from_json, stored_as, to_json};
use crate::store::text_enum;

/// Price rules decide what each type pays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Passenger {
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
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub(crate) struct Fare {
    pub(super) passenger: Passenger,
    pub(super) zone: String,
    pub(super) quantity: u32,
    /// Of one ticket, in minor units.
    pub(super) price: i64,
}

/// In the order of the seats.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
pub(crate) struct Fares(pub(super) Vec<Fare>);
stored_as!(Fares, String, to_json, from_json);

impl Fares {
    pub(crate) fn quantity(&self) -> u32 {
        self.0.iter().map(|fare| fare.quantity).sum()
    }

    /// The cluster refuses any quantity that could saturate.
    pub(crate) fn total(&self) -> i64 {
        let amounts = self.0.iter().map(|fare| fare.price.saturating_mul(fare.quantity.into()));
        amounts.fold(0, i64::saturating_add)
    }

    pub(crate) fn passengers(&self) -> impl Iterator<Item = Passenger> {
        self.0.iter().flat_map(|fare| std::iter::repeat_n(fare.passenger, fare.quantity as usize))
    }
}
